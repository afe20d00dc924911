"""One table of changes to a booking, each made with the command, on the page and through the API.

The course meets on Tuesdays from 9 to 10, and on Thursdays from 12 to 13 and from 15 to 16. It is Tuesday afternoon.
"""

import shlex
from typing import NamedTuple
from urllib.parse import urlencode

import pytest

from tests.api.writing import writer as writer
from tests.process.running_cluster import aulario
from tests.web.site import Site

SETTINGS = {"AULARIO_NOW": "2026-12-01 15:00"}
HOURS = ["TU 09:00-10:00", "TH 12:00-13:00", "TH 15:00-16:00"]
REMAINING = "12-03 12, 12-03 15, 12-08 09, 12-10 12, 12-10 15, 12-15 09, 12-17 12, 12-17 15"


class Intent(NamedTuple):
    """A change as each front end takes it, and its result. `page` is None if no form can express the change."""

    command: str
    page: str | dict | None
    """The path of a step for one meeting, or the fields to type into the form of the whole booking."""
    api: dict
    amendment: dict | None = None
    removed: str = ""
    added: str = ""
    room: str = "A-1"
    """The room of the added meetings."""
    fields: dict | None = None
    """The values that change in the list of requests."""
    refusal: str = ""
    after: tuple[str, ...] = ()
    """Earlier intents."""


INTENTS = {
    "cancel one of a day's two meetings": Intent(
        "release ID --on 2026-12-10 --during 'Th 15-16' --reason ill",
        "cancelar?fecha=2026-12-10&hora=15:00",
        {"on": "2026-12-10", "during": "Th 15-16"},
        {"cancel": True},
        removed="12-10 15",
    ),
    "move one of a day's two meetings": Intent(
        "change ID --on 2026-12-10 --during 'Th 12-13' --when 'Dec 11 8-9'",
        "horario?fecha=2026-12-10&hora=12:00&vista=1&dia=2026-12-11&desde=08:00&hasta=09:00",
        {"on": "2026-12-10", "during": "Th 12-13"},
        {"dates": ["2026-12-11 08:00-09:00"]},
        removed="12-10 12",
        added="12-11 08",
    ),
    "move a meeting without choosing which": Intent(
        "change ID --on 2026-12-10 --when 'Dec 11 8-9'",
        None,
        {"on": "2026-12-10"},
        {"dates": ["2026-12-11 08:00-09:00"]},
        refusal="has 2 meetings on 2026-12-10",
    ),
    "move a meeting onto another": Intent(
        "change ID --on 2026-12-08 --when 'Dec 10 12-14'",
        "horario?fecha=2026-12-08&hora=09:00&vista=1&dia=2026-12-10&desde=12:00&hasta=14:00",
        {"on": "2026-12-08"},
        {"dates": ["2026-12-10 12:00-14:00"]},
        refusal="two meetings",
    ),
    "give one meeting another room": Intent(
        "room move A-1 A-2 --on 2026-12-08 --reason exam",
        "mover?fecha=2026-12-08&hora=09:00&aula=A-1&destino=A-2",
        {"on": "2026-12-08", "changes": [{"room": "A-1", "to": "A-2"}]},
        removed="12-08 09",
        added="12-08 09",
        room="A-2",
    ),
    "end the series": Intent(
        "release ID --from 2026-12-15 --reason over",
        "cancelar?fecha=2026-12-15&hora=09:00&alcance=siguientes",
        {"from": "2026-12-15"},
        {"cancel": True},
        removed="12-15 09, 12-17 12, 12-17 15",
        fields={"until": "2026-12-14"},
    ),
    "restore a cancelled meeting": Intent(
        "change ID --restore --on 2026-12-10 --during 'Th 15-16'",
        "restaurar?fecha=2026-12-10&hora=15:00",
        {"on": "2026-12-10", "during": "Th 15-16"},
        {"restore": True},
        after=("cancel one of a day's two meetings", "move one of a day's two meetings"),
        added="12-10 15",
    ),
    "restore a moved meeting": Intent(
        "change ID --restore --on 2026-12-10",
        "restaurar?fecha=2026-12-10&hora=12:00",
        {"on": "2026-12-10"},
        {"restore": True},
        after=("move one of a day's two meetings",),
        removed="12-11 08",
        added="12-10 12",
    ),
    "new hours spare this morning and keep a cancellation": Intent(
        "change ID --when 'Tu 17-18, Th 12-13, Th 16-17'",
        {"#cuando": "Tu 17-18, Th 12-13, Th 16-17"},
        {},
        {"hours": ["TU 17:00-18:00", "TH 12:00-13:00", "TH 16:00-17:00"]},
        after=("cancel one of a day's two meetings",),
        removed="12-03 15, 12-08 09, 12-15 09, 12-17 15",
        added="12-03 16, 12-08 17, 12-15 17, 12-17 16",
    ),
    "a larger enrollment": Intent(
        "change ID --seats 35",
        {"#inscritos": "35"},
        {},
        {"seats": 35},
        removed=REMAINING,
        added=REMAINING,
        room="A-2",
        fields={"seats": 35},
    ),
    "a new feature": Intent(
        "change ID --need pc",
        {"#necesita": "pc"},
        {},
        {"needs": ["pc"]},
        removed=REMAINING,
        added=REMAINING,
        room="A-3",
    ),
    "a new name and title": Intent(
        "change ID --name Light --detail title=Lenses",
        {"#nombre": "Light", "#titulo": "Lenses"},
        {},
        {"name": "Light", "details": {"title": "Lenses"}},
        fields={"name": "Light", "details": {"title": "Lenses"}},
    ),
    "a title for one date": Intent(
        "change ID --on 2026-12-08 --when 10-11 --detail title=Midterm",
        None,
        {"on": "2026-12-08"},
        {"dates": ["2026-12-08 10:00-11:00"], "details": {"title": "Midterm"}},
        refusal="details apply to all",
    ),
    "an enrollment for a date without a meeting": Intent(
        "change ID --on 2026-12-09 --seats 35",
        None,
        {"on": "2026-12-09"},
        {"seats": 35},
        refusal="has no meeting",
    ),
}


class Course:
    """A booking. The methods named after a front end make a change, and return the text of a refusal."""

    def __init__(self, writer):
        self._writer, self._api, self._corrections = writer, writer.api, 0
        self._id = writer.request("optics", program="Optics", seats=20, hours=HOURS, whole_term=True)["id"]

    def command(self, intent):
        words = shlex.split(intent.command.replace("ID", self._id))
        options = ("--faculty", 1) if words[0] == "release" else ("--term", self._writer.term)
        process = aulario(*words, *options, "--dir", self._api.directory)
        return process.stdout + process.stderr if process.returncode else ""

    def page(self, intent):
        number, site = self.request()["seq"], Site(self._api.cluster)
        if isinstance(intent.page, str):
            page = site.browse(f"/reunion/{intent.page}&solicitud={number}", language="en")
        elif "#cuando" in intent.page:  # only the link of an offer has this field
            query = urlencode({field.removeprefix("#"): text for field, text in intent.page.items()})
            page = site.browse(f"/solicitudes/{number}/cambiar?{query}", language="en")
        else:
            page = site.browse(f"/solicitudes/{number}/cambiar", language="en")
            for field, text in intent.page.items():
                page.fill(field, text)
            page.submit()
        if page.response.status != 200 or page.count("[role=alert]"):
            return page.text("main")
        page.submit()
        assert page.text("#summary") == "Done."
        return ""

    def api(self, intent):
        key, writer = {"faculty_id": 1, "transaction_id": self._id}, self._writer
        body = intent.api | {"term": writer.term, "reason": "test"}
        body["changes"] = [key | change for change in body.get("changes", ())]
        body["amendments"] = [key | intent.amendment] if intent.amendment else []
        self._corrections += 1
        reply = self._api.call("PUT", f"/corrections/{self._id}-{self._corrections}", body, token=writer.token)
        assert reply.status in (200, 422), reply.content
        return reply.json.get("detail", "")

    def request(self):
        [request] = self._api.get("/requests", term=self._writer.term)["requests"]
        return request

    def meetings(self):
        """Return the start and the room of each meeting in the calendar feed."""
        feed = self._api.call("GET", f"/calendar.ics?term={self._writer.term}").content.decode().replace("\r\n ", "")
        meetings = set()
        for block in feed.split("BEGIN:VEVENT")[1:]:
            event = dict(line.split(":", 1) for line in block.strip().splitlines())
            if event.get("STATUS") != "CANCELLED":
                start = event["DTSTART"]
                meetings.add((f"{start[4:6]}-{start[6:8]} {start[9:11]}", event["LOCATION"].split()[0].rstrip("\\,")))
        return meetings


def in_room(starts, room):
    return {(start, room) for start in starts.split(", ") if start}


@pytest.mark.parametrize(
    ("name", "front_end"),
    [
        (name, front_end)
        for name, intent in INTENTS.items()
        for front_end in ("command", "page", "api")
        if getattr(intent, front_end) is not None
    ],
)
def test_every_front_end_gives_the_same_result(writer, name, front_end):
    course, intent = Course(writer), INTENTS[name]
    for earlier in intent.after:
        assert course.api(INTENTS[earlier]) == ""
    before, seq = course.meetings(), writer.last_seq()
    assert in_room(intent.removed, "A-1") <= before

    refusal = getattr(course, front_end)(intent)

    if intent.refusal:
        assert intent.refusal in refusal
        assert writer.last_seq() == seq
    else:
        assert refusal == ""
    assert course.meetings() == before - in_room(intent.removed, "A-1") | in_room(intent.added, intent.room)
    assert (intent.fields or {}).items() <= course.request().items()


def test_api_answers_a_repeated_restore_and_a_repeated_cancellation_like_the_first(writer):
    key = {"faculty_id": 1, "transaction_id": writer.request("art")["id"]}
    for name in ("cancel", "restore"):
        body = {"on": "2026-12-07", "amendments": [key | {name: True}]}
        first = writer.correct(name, **body)
        assert first["receipt"] is not None
        assert writer.correct(name, **body) == first
    problem = writer.correct("again", status=422, **body)
    assert "no cancelled or moved meeting" in problem["detail"]


def test_api_refuses_to_cancel_meetings_in_a_term_without_dates(writer, tmp_path):
    writer.term += "-draft"
    (tmp_path / "rooms.csv").write_text("Room,Seats\nD-1,30\n")
    writer.api.run("term", "open", writer.term, "--rooms", tmp_path / "rooms.csv", "--yes")
    key = {"faculty_id": 1, "transaction_id": writer.request("art")["id"]}
    assert "dates" in writer.correct("cancel", status=422, amendments=[key | {"cancel": True}])["detail"]
