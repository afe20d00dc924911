"""No public page or calendar, nor any of its headers, reveals a private change. Only availability may differ."""

from difflib import unified_diff
from urllib.parse import parse_qs, urlsplit

import pytest

from ops.web import server
from ops.web.routes import Access
from projections.rooms.commands import Amendment, Answer, Release, Reserve, SetTermRules
from projections.rooms.directory import events
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.left_out_rows import LeftOutRow
from projections.rooms.domain.attribution import PROXY, Attribution
from projections.rooms.domain.requirements import CLASS_BOOKING, Requirements
from projections.rooms.history.store import RequestHistory
from tests.api.page_routes import urls_of
from tests.unit.rooms.spring_campus import FROM_TODAY, OPERATOR, TERM, TODAY, on
from tests.web.public_site import DAY, crawl
from tests.web.student_campus import StudentCampus

pytestmark = pytest.mark.slow

RUIZ = "ruiz@example.edu"
LECTURER = Attribution(RUIZ, PROXY, role="requester")
COORDINATOR = Attribution("carla@example.edu", PROXY, role="faculty:1")

EXEMPT_ROUTES = {
    "/status": "It gives monitors the log's position, and the proxy does not open it.",
    "/salir": "It has no content, and its cookie expires at the real time.",
    "/calendario/{code}.ics": "It needs a secret from staff.",
}
PATH_VALUES = {"rest": ["static/style.css", "none"], "name": ["use/student.md"]}
NAMES = "Algebra A", "Soil A", "Field A", "Secret A", "Later A"
QUERIES = [
    *(f"fecha={DAY}&{query}" for query in ("", "desde=8", "desde=16", "puestos=13", "periodo=draft")),
    *(f"q={text}" for text in ("a", "algebra", "field", "secret", "ruiz", "13")),
    *(f"programa={name}" for name in ("Algebra", "Secret", "Later")),
    *(f"aula={room}" for room in ("A1", "A2", "A3")),
    *(f"grupo={name}" for name in NAMES),
    *(f"grupo={name}~{term}" for name in ("Algebra A", "Secret A") for term in ("spring~1", "spring~2", "draft~1")),
    "q=a&" + "&".join(f"grupo={name}" for name in NAMES),
    "q=a&grupo=Secret A2",
    "docente=Dr Secret",
    "edificio=A",
]
"""Every public route gets each of these, so a new route is compared without being listed."""
PATHS_WITHOUT_SCHEDULES = "/entrar", "/horario/ayuda", "/horario/guardado", "/horario/static", "/horario/none"
"""To save time, paths that begin like this get only the first query."""


class WatchedCampus(StudentCampus):
    """It has a class with an exam and a make-up class, a cross-listed one, a short one, and one without a room."""

    def __init__(self, directory):
        with pytest.MonkeyPatch.context() as patch:
            check, self._routes = server.check_access_declared, []
            patch.setattr(server, "check_access_declared", lambda *args: self._routes.extend(args[0]) or check(*args))
            super().__init__(directory)
        self.set_log_time("2027-03-09 08:00")
        self.do(SetTermRules("rules", TERM, OPERATOR, open_to="everyone"))
        self.add("Algebra A", "MO 08:00-10:00", seats=10, accounts=(RUIZ,), details=(("title", "Rings"),))
        self.add("Latin B", "MO 10:00-12:00", also=("Classics C",))
        self.add("Field A", dates=(("2027-03-16", 600, 660),))
        self.add("Large A", "TU 08:00-09:00", seats=50)
        self.add("Soil A", "MO 14:00-16:00", seats=90)
        self.add("Algebra A", transaction_id="exam", dates=(("2027-03-17", 600, 660),))
        self.ask("make-up", "Algebra A", "2027-03-18", room="A2")
        self.do(Answer("make-up", 1, True, COORDINATOR))
        self.move("Latin B", "A1", "A2", on(DAY))
        self.set_log_time("2027-03-10 08:00")

    def ask(self, transaction_id, title, day=DAY, room="A3", note="Secret note"):
        [booking] = RequestHistory.of(self.batches).bookings_with_id("Algebra A")
        details = ((CLASS_BOOKING, str(booking.number)), ("note", note))
        fit = Requirements(dates=((day, 960, 1020),), details=details)
        request = Reserve(transaction_id, 1, "Science", 0, title, TERM, 1, 0, fit=fit, planned=room, by_name=True)
        self.do(request._replace(attribution=LECTURER))

    def public_replies(self):
        replies, urls = {}, []
        for route in self._routes:
            if route.access is not Access.PUBLIC or route.path in EXEMPT_ROUTES:
                continue
            for path in urls_of(route.path, PATH_VALUES):
                if "GET" in route.methods:
                    queries = QUERIES[:1] if path.startswith(PATHS_WITHOUT_SCHEDULES) else QUERIES
                    urls += [f"{path}?{query}" for query in queries]
                for method in route.methods - {"GET", "HEAD"}:
                    replies[f"{method} {path}"] = self.site.send(path, method)
        return replies | crawl(self.site, urls)


def change_private_details(campus):
    campus.amend("Algebra A", FROM_TODAY, seats=13)
    campus.amend("Algebra A", {}, details=(("contact", "Secret"), ("instructor", "Dr Secret"), ("note", "Secret")))
    campus.amend("Algebra A", on(DAY), accounts=("secret@example.edu",))
    campus.amend("make-up", {}, details=(("note", "Another secret"),))
    campus.correct(amendments=(Amendment(1, "Latin B", seats=77),), allow_unplaced=True)  # too many for any room
    campus.add("Soil A", "MO 14:00-16:00", seats=95, transaction_id="larger")


def make_requests_that_fail(campus):
    campus.ask("declined", "Secret talk")
    campus.do(Answer("declined", 1, False, COORDINATOR, "Secret reason"))
    campus.ask("withdrawn", "Algebra A")
    campus.do(Answer("withdrawn", 1, False, LECTURER))
    for name in ("Algebra A", "Field A", "Secret A", "Later A"):
        campus.add(name, "SU 20:00-22:00", transaction_id=f"held {name}", also=("Secret A2",), accept=False)
        campus.reject(f"held {name}")
        campus.add(name, "TU 08:00-09:00", transaction_id=f"denied {name}", seats=50, is_imported=False)


def edit_drafts(campus):
    campus.set_dates("draft", "2027-09-06", "2027-12-17")
    campus.publish(False, term="draft")
    for name in ("Algebra A", "Secret A"):
        campus.add(name, "MO 08:00-10:00", transaction_id=f"draft {name}", term="draft")
    campus.do(SetTermRules("hide", TERM, OPERATOR, open_to="faculties", published=False))
    campus.move("Algebra A", "A1", "A3", FROM_TODAY)
    campus.undo()
    campus.correct(amendments=(Amendment(1, "Algebra A", name="Secret A"),))
    campus.undo()
    campus.add("Later A", "FR 08:00-10:00", transaction_id="dropped")
    campus.do(Release("dropped", 1, OPERATOR, "Secret reason"))
    campus.do(SetTermRules("show", TERM, OPERATOR, open_to="everyone", published=True))


def change_people(campus):
    for number, event in enumerate(
        (
            events.RolesAssigned("secret@example.edu", ("faculty:1",)),
            events.SubjectBound(RUIZ, "ab" * 32),
            events.PersonRemoved("secret@example.edu"),
            events.ErasureOrdered("secret@example.edu", ("Dr Secret",)),
            events.RowsLeftOut(TERM, 1, "Secret list", (LeftOutRow(1, "Secret A", "Mo 8-10"),)),
        )
    ):
        campus.do(ChangeDirectory(f"people {number}", event, OPERATOR))


def change_in_public(campus):
    campus.move("Algebra A", "A1", "A2", on("2027-03-29"))
    campus.amend("Algebra A", on(DAY), cancels=True)
    campus.add("Later A", "TH 08:00-10:00")


def assert_same_replies(expected, actual):
    differences = []
    for url in sorted(expected.keys() & actual.keys()):
        if expected[url] != actual[url]:
            lines = ([*map(str, reply.headers), *reply.text.splitlines()] for reply in (expected[url], actual[url]))
            differences.append("\n".join([url, *unified_diff(*lines, n=0, lineterm="")]))
    assert not differences, "\n".join(differences[:3])
    assert expected.keys() == actual.keys()


@pytest.fixture(autouse=True)
def clock(monkeypatch):
    monkeypatch.setenv("AULARIO_NOW", f"{TODAY} 09:00")


def test_private_changes_show_neither_at_once_nor_with_later_public_ones(tmp_path):
    campus, unchanged = WatchedCampus(tmp_path), WatchedCampus(tmp_path)
    before = campus.public_replies()
    assert sum("BEGIN:VEVENT" in reply.text and bool(reply.etag) for reply in before.values()) > 10
    for change in (change_private_details, make_requests_that_fail, edit_drafts, change_people):
        change(campus)
    assert_same_replies(before, campus.public_replies())
    change_in_public(campus)
    change_in_public(unchanged)
    assert_same_replies(unchanged.public_replies(), campus.public_replies())


def test_held_room_shows_only_that_it_is_unavailable(tmp_path):
    campus, other = WatchedCampus(tmp_path), WatchedCampus(tmp_path)
    before = campus.public_replies()
    campus.ask("held", "Secret talk")
    other.add("Algebra A", transaction_id="held", dates=((DAY, 960, 1020),), seats=55, also=("Secret A",), accept=False)
    after = campus.public_replies()
    changed_urls = {url for url in before.keys() & after.keys() if before[url] != after[url]}
    assert changed_urls
    for url in changed_urls:
        path, query = urlsplit(url)[2:4]
        assert path.rstrip("/") == "/horario" or (path, parse_qs(query).get("aula")) == ("/horario/semana", ["A3"]), url
    # Two requests that share only their room and time look the same.
    assert_same_replies(after, other.public_replies())
