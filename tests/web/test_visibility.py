"""Every route, download, feed and stream shows each kind of reader exactly the personal data that the manual lists."""

import re
from collections import defaultdict
from contextlib import suppress
from io import BytesIO
from itertools import islice
from urllib.parse import urlencode
from zipfile import ZipFile, is_zipfile

import pytest
from starlette.routing import Route
from websockets.sync.client import connect

from ops.config.directory import config_in_force
from ops.errors import USAGE
from ops.log.reader import open_log_readonly
from ops.web import process
from ops.web.api.app import ENDPOINTS
from ops.web.live.log_follower import LogFollower
from projections.rooms.personal_data import DIGEST, FIELDS, NOT_PERSONAL, ByKey, DataClass, rewrite_event
from tests.api.client import event_stream, streamed_events
from tests.api.feeds import grants_of
from tests.api.page_routes import PARAMETER, urls_of
from tests.waiting import WITHIN_S
from tests.web.client import Client
from tests.web.planted_markers import ANA, BO, DAY, DRAFT, HEIR, MARKER, ROOMS, STRANGER, TEACHER, MarkedCluster
from tests.web.requesters import TERM, ProxyClient, proxied_site


def markers(names):
    return {f"mk{name}1" for name in names.split()}


PUBLISHED = markers("title seminar reading former later")
NOTES_TO_FACULTY = {
    1: markers("ill pendingnote declinednote seminarnote away remark formernote refusednote laternote"),
    2: markers("endednote quit readingnote"),
}
OF_LECTURER = {
    ANA: markers("ana pending pendingnote declined declinednote answer seminarnote away move"),
    BO: markers("bo ended endednote quit readingnote"),
    HEIR: markers("heir refused laternote"),  # and none of the notes and answers from before the removal
    TEACHER: markers("teacher ill"),
    STRANGER: markers("stranger"),
}
OF_STAFF = markers(
    "colleague substitute leave instructor contact list reinstated draft closure formeranswer sis sign bound value "
    "recipient deferred erased erasedname leftlist leftname lefttimes leftcell"
)
EVERYTHING = PUBLISHED.union(OF_STAFF, *NOTES_TO_FACULTY.values(), *OF_LECTURER.values())

READERS = {
    "visitor": PUBLISHED,
    **{account: PUBLISHED | own for account, own in OF_LECTURER.items()},
    "luis@example.edu": EVERYTHING - NOTES_TO_FACULTY[2],
    "marta@example.edu": EVERYTHING - NOTES_TO_FACULTY[1],
    "auditor": EVERYTHING,
    "registrar@example.edu": EVERYTHING,
}
TOKEN_PRINCIPALS = {
    "visitor": ["visitor"],
    "luis@example.edu": ["faculty:1", "program:1/*"],
    "marta@example.edu": ["faculty:2", "program:2/*"],
    "auditor": ["auditor:local"],
    "registrar@example.edu": ["operator:local"],
}
SEARCHES = (
    "/horario?q={text}&fecha={day}",
    "/horario/buscar?q={text}",
    "/aulas?q={text}&fecha={day}",
    "/aulas/buscar?q={text}",
    "/solicitudes?programa={text}",
    "/api/requests?text={text}",
)


@pytest.fixture(scope="module")
def marked(tmp_path_factory):
    with proxied_site(tmp_path_factory.mktemp("c")) as site:
        cluster = MarkedCluster(site)
        coordinator = site.browse("/", "faculty:2", "program:2/*")
        headers = {"Cookie": "; ".join(f"{name}={value}" for name, value in coordinator.cookies.items())}
        url = f"{site.url.replace('http', 'ws')}/vivo?from={coordinator.find('body')['data-place']}"
        with connect(url, origin=site.url, additional_headers=headers, proxy=None, max_queue=None) as updates:
            cluster.plant()
            cluster.live_updates = [updates.recv(WITHIN_S)]
            with suppress(TimeoutError):
                while True:
                    cluster.live_updates.append(updates.recv(timeout=0))
        yield cluster


class Reading:
    """Fetches pages and API routes as one reader, and records where each marker appeared."""

    def __init__(self, marked, reader):
        self.marked, self.places = marked, defaultdict(set)
        site = marked.site
        if reader == "visitor":
            self.browser = Client(site.url, "en")
        else:
            self.browser = site.browse("/", "auditor:local") if reader == "auditor" else ProxyClient(site, reader)
        self.token = marked.lecturer_tokens.get(reader) or marked.api.token(*TOKEN_PRINCIPALS[reader])

    def fetch(self, url):
        if url.startswith("/api/"):
            content = self.marked.api.call("GET", url.removeprefix("/api"), token=self.token).content
        else:
            content = self.browser.get(url).content
        if is_zipfile(BytesIO(content)):
            workbook = ZipFile(BytesIO(content))
            content = b"".join(map(workbook.read, workbook.namelist()))
        return self.record(url, content.decode(errors="replace").replace("\r\n ", ""))  # calendars fold their lines

    def record(self, place, text):
        found = set(MARKER.findall(text))
        for marker in found:
            self.places[marker].add(place)
        return found

    def read_pages(self, numbers, seqs):
        directory = self.marked.site.cluster.directory
        config = config_in_force(directory)
        routes = [route for app in process._build_apps(directory, config, LogFollower(config)) for route in app.routes]
        paths = {route.path for route in routes if isinstance(route, Route) and "GET" in route.methods}
        values = defaultdict(lambda: ["1"], number=numbers, seq=seqs["Corrected"])
        for path in sorted(paths):
            queries = [
                {},
                {"periodo": DRAFT, "fecha": DAY, "aula": "A-1"},
                {"periodo": TERM, "fecha": DAY, "aula": "A-5"},
            ]
            if PARAMETER.search(path):
                queries = [{"otra": "A-4"}]
            elif path.startswith("/reunion"):
                queries = [{"solicitud": number, "fecha": DAY} for number in numbers]
            elif path == "/registro":
                queries += [
                    {"evento": seq, "antes": seq + 1} for kind in ("Corrected", "Released") for seq in seqs[kind]
                ]
            elif path.endswith(("/semana", "/semana.ics")):
                queries += [{"periodo": TERM, "fecha": DAY, "aula": room} for room in ROOMS]
            elif path == "/pedir/aula":
                queries += [{"repite": number} for number in numbers]
            elif path == "/pedir":
                queries += [{"id": "again", "detalles_de": number} for number in numbers]
            for url in urls_of(path, values):
                for query in queries:
                    self.fetch(f"{url}?{urlencode(query)}")

    def read_api(self, last_seq):
        queries_by_path = {"/day": [{"room": room} for room in ROOMS], "/days": [{"building": "A"}]}
        for endpoint in ENDPOINTS:
            if endpoint.method == "GET":
                for query in queries_by_path.get(endpoint.path, [{}]):
                    query |= {"date": DAY} if query else {}
                    for url in urls_of(f"/api{endpoint.path}", defaultdict(lambda: ["1"])):
                        self.fetch(f"{url}?{urlencode(query)}")
                        self.fetch(f"{url}?{urlencode(query | {'term': DRAFT})}")
        arguments = dict.fromkeys(("faculty", "program", "room", "at")) | {"term": TERM, "include_ended": True}
        bookings = self.marked.api.call("PUT", "/client/bookings", {"arguments": arguments}, token=self.token)
        assert bookings.status in (200, 403)
        self.record("the Python client", bookings.content.decode())
        with event_stream(self.marked.api, token=self.token) as stream:
            if stream.status == 200:
                self.record("stream", str(list(islice(streamed_events(stream), last_seq))))

    def read_own_feed(self):
        page = self.browser.post("/mi-semana/calendario").text
        for path in set(re.findall(r"/calendario/\w+\.ics", page)):
            self.fetch(path)

    def markers_that_searches_match(self, candidates):
        matched = set()
        for search in SEARCHES:
            unmatched_result = self.fetch(search.format(text="mknothing", day=DAY))
            for marker in candidates:
                if self.fetch(search.format(text=marker[:-1], day=DAY)) != unmatched_result:
                    matched.add(marker)
        return matched


@pytest.mark.timeout(400)  # reading every route takes over two minutes on a busy machine
@pytest.mark.parametrize("reader", READERS)
def test_each_reader_finds_exactly_their_markers(marked, reader):
    seqs = defaultdict(list)
    for event in (events := marked.site.rows("log", "export")):
        seqs[event["type"]].append(event["seq"])
    reading, expected = Reading(marked, reader), READERS[reader]
    reading.read_pages(list(map(str, seqs["Reserved"])), seqs)
    reading.read_own_feed()
    on_pages = set(reading.places)
    reading.read_api(len(events))
    searched = markers(
        "pending draft pendingnote seminarnote readingnote formernote laternote remark contact instructor"
    )
    matched = reading.markers_that_searches_match(searched)

    assert {marker: places for marker, places in reading.places.items() if marker not in expected} == {}
    assert set(reading.places) == expected
    assert matched == searched & expected
    notes = set().union(*NOTES_TO_FACULTY.values())
    assert on_pages & notes == expected & notes


def test_commands_and_an_auditors_token_read_everything(marked):
    assert set(MARKER.findall(marked.site.run("log", "export"))) == EVERYTHING
    token = marked.site.run("web", "token", "new", "warehouse", "--as", "auditor:local").strip()
    assert marked.api.call("GET", "/events", token=token).json["events"][:40] == marked.site.rows("log", "export")[:40]
    assert set(MARKER.findall(marked.api.call("GET", "/events", token=token).content.decode())) == EVERYTHING


def test_feeds_and_live_updates_have_only_published_texts(marked):
    found, grants = set(), grants_of(marked.site.cluster.directory)
    for room in ROOMS:
        path = grants.create_feed("room", room).path
        found.update(MARKER.findall(Client(marked.site.url).get(path).text.replace("\r\n ", "")))
    assert found == PUBLISHED
    assert marked.live_updates and not MARKER.search(str(marked.live_updates))


def test_every_personal_field_has_a_marker(marked, tmp_path):
    planted = set()

    def note(field, text):
        if MARKER.search(text) or field.data_class is DIGEST or text == "registrar@example.edu":
            planted.add((field.record, field.name))
        return text

    marked.site.run("backup", tmp_path / "backup")
    with open_log_readonly(tmp_path / "backup" / "log") as log:
        for batch in log.batches(1):
            for entry in batch.entries:
                rewrite_event(entry, note)
    for record, fields in FIELDS.items():
        for name, content in fields.items():
            if isinstance(content, DataClass | ByKey) and content is not NOT_PERSONAL:
                assert (record, name) in planted, "plant a marker in planted_markers.py"


def test_a_withheld_note_leaves_the_rest_of_its_event(marked):
    complete = marked.api.get("/events")["events"]
    filtered = marked.api.call("GET", "/events", token=marked.api.token("faculty:2")).json["events"][: len(complete)]
    withheld = []
    for event, other in zip(complete, filtered, strict=True):
        for name in event["body"].keys() - other["body"].keys():
            withheld.append((event["type"], name))
            del event["body"][name]
        for amendment in event["body"].get("amendments", ()):
            amendment.pop("details", None)
        assert event == other
    assert set(withheld) == {("Reserved", "details"), ("Corrected", "reason")}


def test_a_visitors_token_serves_a_door_sign_and_a_search_and_nothing_else(marked):
    api, token = marked.api, marked.site.run("web", "token", "new", "door-signs", "--as", "visitor").strip()

    def get(path):
        return api.call("GET", path, token=token)

    [for_staff] = api.get("/day", room="A-5", date=DAY)["classes"]
    assert for_staff.pop("faculty")
    assert get(f"/day?room=A-5&date={DAY}").json["classes"] == [for_staff]
    free_rooms = f"/rooms?term={TERM}&free_at={DAY}+14:00-15:00"
    assert get(free_rooms).json["rooms"] == api.call("GET", free_rooms).json["rooms"] != []
    assert not any(row.keys() & {"faculty", "seats"} for row in get(f"/meetings?term={TERM}").json["meetings"])
    assert get(f"/meetings?term={TERM}&program=mkpending1").status == 404
    assert [get(f"{path}term={DRAFT}").status for path in ("/rooms?", "/meetings?", "/day?room=A-1&")] == [404] * 3

    statuses = {
        (endpoint.method, endpoint.path): api.call(
            endpoint.method, PARAMETER.sub("1", endpoint.path), token=token
        ).status
        for endpoint in ENDPOINTS
    }
    allowed = {path for (_, path), status in statuses.items() if status != 403}
    assert allowed == {"/day", "/days", "/rooms", "/meetings", "/openapi.json"}
    marked.site.run("web", "token", "new", "mixed", "--as", "visitor", "--as", "faculty:1", code=USAGE)
    marked.site.run("web", "link", "--as", "visitor", code=USAGE)


def test_a_door_sign_follows_the_publication_of_a_term(marked):
    token, query = marked.api.token("visitor"), f"/day?room=A-1&date={DAY}"

    def titles_after_publishing(option):
        marked.site.run("term", "rules", DRAFT, option)
        marked.api.wait_for_newest_event()
        return [meeting.get("title") for meeting in marked.api.call("GET", query, token=token).json["classes"]]

    try:
        assert "mkdraft1" in titles_after_publishing("--publish")
    finally:
        assert "mkdraft1" not in titles_after_publishing("--no-publish")


def test_the_page_proposes_a_visitors_token_and_grants_no_more_than_its_user_reads(marked):
    account = "coordinator@example.edu"
    marked.site.run("people", "add", account, "--as", "faculty:2")
    page = ProxyClient(marked.site, account, "/sistema/programas")
    assert page.texts("#permisos option")[0] == "Visitor (only the timetable)"
    page.fill("#token-name", "proposed")
    page.click("Create a token")
    assert list(map(str, marked.api.tokens.named("proposed").principals)) == ["visitor"]
    for principal in ("auditor:local", "faculty:1", "program:1/*", "requester"):
        assert page.post("/sistema/programas", {"nombre": "wider", "como": principal}).status == 403
    marked.site.run("audit", "check")
