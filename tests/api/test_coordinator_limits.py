"""A coordinator changes their own faculty's bookings and nothing else.

The cluster uses no keys, so its servers accept every command: only the pages can refuse. With keys, the servers check
the faculty again (tests/security).
"""

import re
from typing import NamedTuple
from urllib.parse import urlencode
from uuid import uuid4

import pytest

from tests.api.browser import Browser
from tests.api.page_routes import page_routes, urls_of
from tests.api.writing import writer as writer
from tests.process.running_cluster import wait_for

SETTINGS = {"AULARIO_SECURITY": "none"}
MONDAY = "2026-09-07"
SECTIONS = "Faculty,Course,Students,Hours\n"
PREVIEW_PATHS = ("/aulas/corregir/", "/pedir/lista/", "/periodos/lista/")


class Attempt(NamedTuple):
    """A request to a route. Its URL and fields are templates for the values of a `Scene`."""

    method: str
    url: str
    fields: str = ""
    file: str = ""


MEETING = f"solicitud={{booking}}&fecha={MONDAY}&hora=08:00&aula={{room}}"
CORRECTION = "periodo={term}&motivo=test"
NEW_REQUEST = "facultad={faculty}&periodo={term}&id={id}&programa={course}&salones=1&cuando=FR 08:00-10:00"

FOR_OWN_FACULTY = {
    "book": Attempt(
        "POST",
        "/pedir/aula",
        "facultad={faculty}&periodo={term}&id={id}&titulo=Talk&aula=A-3&fecha=2026-09-11&desde=14:00&hasta=15:00",
    ),
    "request": Attempt("POST", "/pedir", f"{NEW_REQUEST}&entendido=FR 08:00-10:00"),
    "hold": Attempt("POST", "/pedir/antes", f"{NEW_REQUEST}&entendido=FR 08:00-10:00"),
    "answer": Attempt("POST", "/solicitudes/{held}/respuesta", "respuesta=si"),
    "approve": Attempt("POST", "/solicitudes/respuestas", "solicitud={pending}&respuesta=si"),
    "release": Attempt("POST", "/solicitudes/{booking}/liberar", "motivo=test"),
    "dismiss": Attempt("POST", "/solicitudes/{denied}/descartar"),
    "answer a question": Attempt("POST", "/solicitudes/{questioned}/pregunta", "respuesta=mine"),
    "take an offer": Attempt("POST", "/solicitudes/{denied}/oferta", "id={id}&oferta={offer}"),
    "undo an offer": Attempt("POST", "/solicitudes/{taken_offer}/deshacer"),
    "amend": Attempt("POST", "/solicitudes/{booking}/cambiar", "inscritos=12"),
    "amend by link": Attempt("GET", "/solicitudes/{booking}/cambiar", "inscritos=12"),
    "change hours": Attempt("POST", "/solicitudes/{booking}/horas", "cuando=TH 08:00-10:00"),
    "change the lecturer": Attempt("POST", "/solicitudes/{booking}/docentes", "cuentas=eva@example.edu"),
    "find a room": Attempt("GET", "/solicitudes/{unplaced}/aula"),
    "cancel a meeting": Attempt("GET", "/reunion/cancelar", MEETING),
    "cancel later meetings": Attempt("GET", "/reunion/cancelar", f"{MEETING}&alcance=siguientes"),
    "restore a meeting": Attempt("GET", "/reunion/restaurar", MEETING.replace("{booking}", "{cancelled}")),
    "move a meeting": Attempt("GET", "/reunion/mover", f"{MEETING}&destino=A-3"),
    "reschedule a meeting": Attempt("GET", "/reunion/horario", f"{MEETING}&vista=1&desde=16:00&hasta=17:00"),
    "move": Attempt("POST", "/aulas/corregir", f"{CORRECTION}&accion=mover&aula={{room}}&elegida=A-3&hasta=2026-09-30"),
    "undo": Attempt("GET", "/registro/{amendment}/deshacer"),
    "undo a release": Attempt("POST", "/registro/{release}/restablecer"),
    "undo an import": Attempt("POST", "/importaciones/{import_id}/deshacer"),
    "import": Attempt("POST", "/pedir/lista", "periodo={term}", SECTIONS + "{faculty},Law,10,Fr 12-14"),
    "import a change": Attempt("POST", "/pedir/lista", "periodo={term}", SECTIONS + "{faculty},{course},10,Fr 12-14"),
    "send an operator's import": Attempt("POST", "/pedir/lista/{import_key}"),
}
"""What a coordinator may do to the bookings of their own faculty, and not to those of another."""

FOR_OPERATORS = {
    "swap": Attempt("POST", "/aulas/corregir", f"{CORRECTION}&accion=cambiar&aula=A-1&elegida=A-2&vista=1"),
    "close a room": Attempt("POST", "/aulas/corregir", f"{CORRECTION}&accion=cerrar&elegida={{room}}&mudar=1&vista=1"),
    "reopen a room": Attempt("POST", "/aulas/corregir", f"{CORRECTION}&accion=reabrir&elegida=A-3&visto={{closure}}"),
    "confirm an operator's preview": Attempt("POST", "/aulas/corregir/{preview_key}", "motivo=test"),
    "confirm an operator's steps": Attempt("POST", "/aulas/corregir/pasos/{steps_key}"),
    "undo a swap": Attempt("GET", "/registro/{swap}/deshacer"),
    "undo a closure": Attempt("GET", "/registro/{closure}/deshacer"),
    "import for both faculties": Attempt(
        "POST", "/pedir/lista", "periodo={term}", SECTIONS + "1,Law,10,Fr 12-14\n2,Law,10,Fr 12-14"
    ),
    "import an exam grid": Attempt(
        "POST", "/pedir/examenes", "periodo={term}", "Days,From,Date,Start,End\nMo,8:00,2026-12-10,15:00,17:00"
    ),
    "import rooms": Attempt("POST", "/periodos/lista", "periodo={term}", "Room,Seats\nA-1,30\nA-2,40\nA-3,60\nB-1,10"),
    "send an operator's rooms": Attempt("POST", "/periodos/lista/{rooms_key}"),
    "edit a room": Attempt("POST", "/aulas/editar?periodo={term}&aula=A-1", "puestos=35"),
    "set dates": Attempt("POST", "/periodos/fechas?periodo={term}", "desde=2026-08-31&hasta=2026-12-11"),
    "set rules": Attempt(
        "POST", "/periodos/reglas?periodo={term}", "status=everyone&notice_hours=1&answer_days=2&pending_max=3"
    ),
    "open the next term": Attempt("POST", "/periodos/nuevo", "periodo={term}-next&origen={term}"),
    "choose the current term": Attempt("POST", "/periodos/actual", "periodo={term}"),
    "close the term": Attempt("POST", "/periodos/cerrar", "periodo={term}&nombre={term}&cancela=1"),
}

WITHOUT_BOOKINGS = {
    "/entrar", "/salir", "/idioma", "/registro/comprobar", "/sistema/accesos", "/sistema/programas",
    "/aulas/calendario", "/mi-semana/calendario", "/pedir/lista/{key}/facultades",
    "/pedir/lista/{key}/periodo", "/periodos/reglas/entre-periodos",
}  # fmt: skip
"""The forms that send no booking command. The test of every route still submits them, except the sign-out."""

WITHOUT_NAMED_BOOKINGS = {"/hoy/reservar"}
"""The forms that select the user's own bookings themselves, so that there is nothing to refuse."""


@pytest.fixture(scope="module")
def operator(api):
    assert api.cluster.config.security == "none"
    return Browser(api)


@pytest.fixture(scope="module")
def coordinator(operator):
    return operator.invite("Luis", "coordinador", 1)


class Scene(dict):
    """The values for the attempts on one faculty's bookings. Each is set up when an attempt first needs it.

    On Mondays, faculty 1 has room A-1 and faculty 2 has A-2.
    """

    def __init__(self, writer, operator, faculty):
        super().__init__(term=writer.term, faculty=faculty, room=f"A-{faculty}", course=f"Course {faculty}")
        self._writer, self._operator = writer, operator
        self._token = writer.api.token(f"faculty:{faculty}", f"program:{faculty}/*")
        self["booking"] = self._request("booking", program=self["course"], seats=10)

    def __missing__(self, name):
        self[name] = getattr(self, f"_{name}")()
        return self[name]

    def _id(self):
        return uuid4()

    def _import_id(self):
        row = {"faculty": self["faculty"], "program": f"Imported {self['faculty']}", "hours": "Su 8-10"}
        return self._writer.send_list([row], token=self._token)["import_id"]

    def _questioned(self):
        """Import a class, and then change its enrollment both by hand and in the list."""
        api, course = self._writer.api, f"Asked {self['faculty']}"

        def send_list(seats):
            text = f"{SECTIONS}{self['faculty']},{course},{seats},Su 12-14".encode()
            return api.call("PUT", f"/terms/{self['term']}/sections?force=true", text, token=self._token).json[
                "sections"
            ][0]

        api.run("change", send_list(10)["transaction_id"], "--seats", 11)
        send_list(12)
        return api.get("/requests", term=self["term"], program=course)["requests"][0]["seq"]

    def _denied(self):
        return self._request("denied", classrooms=3)

    def _offer(self):
        return re.search(r'name="oferta" value="(\w+)"', self._operator.page(f"/solicitudes/{self['denied']}"))[1]

    def _taken_offer(self):
        reply = self._operator.post(f"/solicitudes/{self['denied']}/oferta", id=str(uuid4()), oferta=self["offer"])
        return re.search(r"\d+", reply.headers["Location"])[0]

    def _cancelled(self):
        carry_out(self._operator, FOR_OWN_FACULTY["cancel a meeting"], self)
        return self["booking"]

    def _held(self):
        self._request("known", hours=["TU 08:00-10:00"])  # only a known program can hold rooms
        return self._request("held", hours=["WE 08:00-10:00"], hold=True)

    def _pending(self):
        request_id = self._writer.ask_as_requester("pending", self["faculty"])
        return next(row["seq"] for row in self._writer.api.get("/requests")["requests"] if row["id"] == request_id)

    def _unplaced(self):
        number = self._request("unplaced", hours=[f"SA 0{self['faculty']}:00-0{self['faculty']}:30"], seats=60)
        dates = "elegida=A-3&desde=2026-10-01&hasta=2026-10-07"
        self._correct(f"accion=cerrar&{dates}&mudar=1&vista=1")
        self._correct(f"accion=reabrir&{dates}")
        return number

    def _closure(self):
        return self._correct("accion=cerrar&elegida=A-3&desde=2026-12-01")

    def _amendment(self):
        carry_out(self._operator, Attempt("POST", "/solicitudes/{booking}/cambiar", "inscritos=11"), self)
        return self._writer.last_seq()

    def _release(self):
        carry_out(self._operator, FOR_OWN_FACULTY["release"], self)
        return self._writer.last_seq()

    def _swap(self):
        return self._correct("accion=cambiar&aula=A-1&elegida=A-2&desde=2026-11-02&hasta=2026-11-02")

    def _preview_key(self):
        return self._key_of(Attempt("POST", "/solicitudes/{booking}/cambiar", "inscritos=13"))

    def _steps_key(self):
        """A reopening with a date beyond the term is previewed as steps."""
        fields = f"{CORRECTION}&accion=reabrir&elegida=A-3&hasta=2027-01-31&visto={{closure}}"
        return self._key_of(Attempt("POST", "/aulas/corregir", fields))

    def _import_key(self):
        return self._key_of(FOR_OWN_FACULTY["import"])

    def _rooms_key(self):
        return self._key_of(FOR_OPERATORS["import rooms"])

    def _key_of(self, attempt):
        return send(self._operator, attempt, self).headers["Location"].rpartition("/")[2]

    def _request(self, name, **fields):
        """Send a request, and return its number."""
        seq, body = self._writer.last_seq(), {"program": "Art", "term": self["term"], "hours": ["MO 08:00-10:00"]}
        path = f"/faculties/{self['faculty']}/requests/{self['term']}-{name}"
        assert self._writer.api.call("PUT", path, body | fields, token=self._token).status == 200
        return next(
            event["seq"] for event in events_after(self._writer, seq) if event["type"] in ("Reserved", "Denied")
        )

    def _correct(self, fields):
        seq = self._writer.last_seq()
        carry_out(self._operator, Attempt("POST", "/aulas/corregir", f"{CORRECTION}&{fields}"), self)
        [event] = events_after(self._writer, seq)
        return event["seq"]


def fields_of(attempt, scene):
    return dict(pair.split("=") for pair in attempt.fields.format_map(scene).split("&") if pair)


def send(browser, attempt, scene):
    url, fields = attempt.url.format_map(scene), fields_of(attempt, scene)
    if attempt.file:
        return browser.upload(url, attempt.file.format_map(scene), **fields)
    return browser.post(url, **fields) if attempt.method == "POST" else browser.get(f"{url}?{urlencode(fields)}")


def confirm_preview(browser, reply):
    """If a reply leads to a preview, confirm it, whether or not it shows a button. Return the last reply."""
    url = reply.headers.get("Location", "")
    if not url.startswith(PREVIEW_PATHS):
        return reply
    if url.startswith("/pedir/lista/"):
        browser.post(url, cambios="reemplazar")
    return browser.post(url, motivo="test")


def carry_out(browser, attempt, scene):
    return confirm_preview(browser, send(browser, attempt, scene))


def events_after(writer, seq):
    return [event for event in writer.events_after(seq) if event["type"] != "Expired"]


def assert_changes_something(writer, browser, attempt, scene):
    prepare(attempt, scene)
    seq = writer.last_seq()
    reply = carry_out(browser, attempt, scene)
    assert reply.status == 303
    # Lists are sent in the background, and other forms wait only briefly for the cluster.
    wait_for(lambda: events_after(writer, seq), f"an event after the redirect to {reply.headers['Location']}")


def prepare(attempt, scene):
    for template in attempt[1:]:
        template.format_map(scene)


@pytest.fixture
def scenes(writer, operator):
    """Return the scenes of the coordinator's own faculty and of the other one."""
    return Scene(writer, operator, faculty=1), Scene(writer, operator, faculty=2)


def assert_refused(writer, browser, attempt, scene):
    prepare(attempt, scene)
    seq = writer.last_seq()
    assert carry_out(browser, attempt, scene).status == 403
    assert events_after(writer, seq) == []


@pytest.mark.parametrize("attempt", FOR_OWN_FACULTY.values(), ids=FOR_OWN_FACULTY)
def test_coordinator_acts_for_own_faculty_only(writer, coordinator, scenes, attempt):
    own, other = scenes
    assert_refused(writer, coordinator, attempt, other)
    assert_changes_something(writer, coordinator, attempt, own)


@pytest.mark.parametrize("attempt", FOR_OPERATORS.values(), ids=FOR_OPERATORS)
def test_coordinator_is_refused_what_only_an_operator_may_do(writer, operator, coordinator, scenes, attempt):
    own, _ = scenes
    assert_refused(writer, coordinator, attempt, own)
    assert_changes_something(writer, operator, attempt, own)


def test_coordinators_import_does_not_replace_another_facultys_section_of_the_same_name(writer, coordinator, scenes):
    seq = writer.last_seq()
    attempt = Attempt("POST", "/pedir/lista", "periodo={term}", SECTIONS + "1,Course 2,10,Fr 12-14")
    carry_out(coordinator, attempt, scenes[0])
    wait_for(lambda: any(event["type"] == "Confirmed" for event in events_after(writer, seq)), "the new booking")
    assert set(re.findall(r"'faculty_id': (\d+)", str(events_after(writer, seq)))) == {"1"}


def settled_page(browser, url):
    wait_for(lambda: "<progress" not in browser.page(url), "the import")
    return browser.page(url)


def test_import_is_previewed_again_for_another_role_and_after_a_correction(writer, operator, coordinator):
    url = operator.upload("/pedir/lista", SECTIONS + "1,Law,10,Fr 12-14", periodo=writer.term).headers["Location"]
    operator.post(url)
    [number] = set(re.findall(r'href="/solicitudes/(\d+)"', settled_page(operator, url)))
    url = operator.upload("/pedir/lista", SECTIONS + "1,Law,20,Fr 12-14", periodo=writer.term).headers["Location"]
    seq = writer.last_seq()
    coordinator.post(url)
    assert "out of date" in settled_page(coordinator, url)
    carry_out(operator, Attempt("POST", f"/solicitudes/{number}/cambiar", "inscritos=15"), {})
    assert [event["type"] for event in events_after(writer, seq)] == ["Corrected"]
    coordinator.post(url)
    assert "1 conflicting" in settled_page(coordinator, url)
    assert len(events_after(writer, seq)) == 1


def test_every_form_has_an_attempt(api):
    attempts = (*FOR_OWN_FACULTY.values(), *FOR_OPERATORS.values())
    tried = {re.sub(r"\{.*?\}", "*", attempt.url.partition("?")[0]) for attempt in attempts if attempt.method == "POST"}
    forms = {path for method, path in page_routes(api.directory) if method != "GET"} - WITHOUT_BOOKINGS
    assert {re.sub(r"\{.*?\}", "*", path) for path in forms - WITHOUT_NAMED_BOOKINGS} == tried


def test_no_route_lets_a_coordinator_change_another_facultys_booking(api, writer, coordinator, scenes):
    """Send every route the fields of all attempts, since a link can lead to a preview too."""
    _, scene = scenes
    fields = {"oferta": scene["offer"]}  # before the other attempts close the rooms that it offers
    for attempt in (*FOR_OPERATORS.values(), *FOR_OWN_FACULTY.values()):
        fields |= fields_of(attempt, scene)
    parameters = {
        "number": [scene[name] for name in ("booking", "denied", "held", "unplaced")],
        "seq": [scene[name] for name in ("amendment", "swap", "closure")],
        "import_id": [scene["import_id"]],
        "key": [scene[name] for name in ("preview_key", "import_key", "rooms_key")],
    }
    seq, any_values = writer.last_seq(), {"code": ["x"], "name": ["x"], "format": ["csv"]}
    for method, path in page_routes(api.directory):
        if path == "/salir":
            continue  # the remaining routes would be tried without a session
        for url in urls_of(path, any_values | parameters):
            if method == "GET":
                reply = coordinator.get(f"{url}?{urlencode(fields)}")
            else:
                reply = coordinator.post(f"{url}?periodo={writer.term}", **fields)
            assert confirm_preview(coordinator, reply).status < 500, (method, url)
    assert coordinator.get("/sesion").status == 204
    assert events_after(writer, seq) == []
