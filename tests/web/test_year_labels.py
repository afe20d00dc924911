"""Pages call a year "Between terms". Only addresses, hidden fields and the log's events have its name."""

import re
from urllib.parse import urlencode

import pytest

from tests.web.requesters import COORDINATOR, OPERATOR, TERM, ProxyClient, ask_through_api, proxied_site

pytestmark = pytest.mark.slow

YEAR, NEXT_YEAR = "Year 2026-08-03", "Year 2027-08-02"
IN_TERM, BETWEEN_TERMS = "2026-11-04 07:00", "2027-01-06 07:00"
LECTURER, VISITOR = "ana@example.edu", ""
IN_THE_YEAR = """Course,Students,Date,Start,End,Room,accounts
Talk,30,2027-01-06,10:00,12:00,Oak,ana@example.edu
Choir,30,2026-11-04,18:00,19:00,Oak,
Fair,30,2027-01-07,10:00,12:00,Elm,ana@example.edu
"""

PAGES = (
    "/hoy",
    "/hoy?ver=no_room",
    "/aulas",
    "/aulas?vista=mapa",
    "/aulas?vista=mapa&aula=Ash",
    "/aulas/tabla",
    "/aulas/buscar?q=Talk",
    "/aulas/semana?aula=Ash",
    "/aulas/semana?programa=Talk",
    "/aulas/semana?aula=Oak&vista=tipica",
    "/aulas/semana?programa=Talk&vista=tipica",
    "/aulas/semana?edificio=Main&hojas=1",
    "/aulas/calendario?aula=Oak",
    "/aulas/semana.ics?aula=Oak",
    "/reparto",
    "/solicitudes",
    "/pedir",
    "/pedir/aula",
    "/pedir/aula?fecha=2027-01-12&repetir=semanal&ultimo=2027-09-07",
    "/pedir/lista",
    "/periodos",
    "/periodos/fechas",
    "/periodos/reglas",
    "/periodos/reglas/entre-periodos",
    "/registro",
    "/mi-semana",
    "/mi-semana/anteriores",
    "/horario",
    "/horario/buscar?q=Talk",
    "/horario/pantalla?aula=Oak",
    "/horario/semana?aula=Oak",
    "/horario/semana.ics?aula=Oak",
)
"""Each is opened without a term and with the year. Add a page here."""

BOOKING_PAGES = ("", "?otra=Ash", "/cambiar", "/liberar", "/descartar", "/docentes", "/aula")
"""The suffixes of the pages that are opened for every booking."""

LOG_EVENTS = "#events, #moment"
_YEAR_NAME = re.compile(r".{0,60}(?:Year 20\d\d|year's calendar|calendario del año).{0,60}")


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """The year has a closure, bookings with and without a room, a pending request and a denied one."""
    directory = tmp_path_factory.mktemp("c")
    rooms, courses = directory / "rooms.csv", directory / "list.csv"
    rooms.write_text("Room,Building,Seats\nOak,Main,40\nElm,Main,40\nAsh,Main,40\n")
    courses.write_text(IN_THE_YEAR)
    with proxied_site(directory / "c") as site:
        for term, first, last in (
            (TERM, "2026-08-03", "2026-11-27"),
            ("Spring", "2027-01-20", "2027-05-07"),
            (YEAR, "2026-08-03", "2027-08-01"),
            (NEXT_YEAR, "2027-08-02", "2028-07-30"),
        ):
            site.run("term", "open", term, "--rooms", rooms, "--yes")
            site.run("term", "dates", term, first, last)
            site.run("term", "rules", term, "--open-to", "everyone")
        site.run("import", courses, "--term", YEAR, "--faculty", 1, "--keep-rooms", "--yes")
        closure = "room", "close", "--term", YEAR, "--reason", "roof", "--yes"
        site.run(*closure, "Ash", "--from", "2026-11-02", "--until", "2027-02-12")
        site.run(*closure, "Elm", "--on", "2027-01-07", "--move", "--allow-unplaced")
        site.run("request", "Summit", 3, 0, "--faculty", 1, "--when", "2027-01-08 9-10", "--term", YEAR, code=1)
        site.run("request", "Congress", 3, 0, "--faculty", 1, "--when", "2026-11-10 9-10", code=1)
        ask_through_api(site, LECTURER, "Oak", "Defense", "2027-01-11")
        site.wait_for_newest_event()
        yield site


def visible_text(page, response):
    """Return what a reader sees or hears of the current page, or the name and content of a download."""
    if response.filename:
        return f"{response.filename} {response.text}"
    for events in page.find_all(LOG_EVENTS) if "/registro" in page.url else ():
        events.node.decompose()
    texts = [page.node.text(separator=" ")]
    for name in ("title", "aria-label", "placeholder", "alt"):
        texts += [element[name] for element in page.find_all(f"[{name}]")]
    return " ".join(texts)


def addresses(site):
    yield f"/hoy/reservar?{urlencode({'periodo': YEAR})}"
    for path in PAGES:
        yield path
        yield f"{path}{'&' if '?' in path else '?'}{urlencode({'periodo': YEAR})}"
    for link in sorted(set(re.findall(r"/solicitudes/\d+", site.browse("/solicitudes").response.text))):
        yield from (link + suffix for suffix in BOOKING_PAGES)


@pytest.mark.parametrize(("now", "language"), [(IN_TERM, "es"), (BETWEEN_TERMS, "en")])
@pytest.mark.parametrize("user", [OPERATOR, COORDINATOR, LECTURER, VISITOR])
def test_no_page_shows_the_name_of_a_year(site, user, now, language):
    site.cluster.set_time(now)
    page = ProxyClient(site, user, language=language) if user else site.browse("/horario", signed_in=False)
    found, shown = {}, set()
    for address in addresses(site):
        response = page.goto(address)
        assert response.status < 500, address
        if response.status == 200:
            shown.add(re.sub(r".periodo=.*", "", address))
        if match := _YEAR_NAME.search(visible_text(page, response)):
            found[address] = match[0]
    assert found == {}
    assert shown >= (set(PAGES) if user == OPERATOR else {"/horario"})


@pytest.mark.parametrize("path", ["/solicitudes?q=", "/aulas?vista=mapa"])
def test_list_of_terms_distinguishes_years_by_their_dates(site, check_look, path):
    page = site.browse(path, language="en")
    label = "Between terms (2026–2027)"
    assert page.find("select[name=periodo] option", label)["value"] == YEAR
    check_look(site.browse(f"{path}&{urlencode({'periodo': YEAR})}"), f"year-in-{path[1:6]}")


def test_terms_page_lists_the_imports_of_a_year_under_its_label(site):
    [heading] = site.browse("/periodos", language="en").texts(".imports h2")
    assert heading == "Imports: Between terms (2026–2027)"


def test_command_keeps_the_name_of_a_year(site):
    assert f"closed in term {YEAR}" in site.run("room", "week", "Ash", "--term", TERM)
