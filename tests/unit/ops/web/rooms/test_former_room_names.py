"""Pages, commands and the API accept a room's former name, and give its new one."""

import re
from html import unescape

import pytest

from projections.rooms.commands import OpenTerm
from tests.unit.ops.command import aulario
from tests.unit.ops.log.stored_timetable import store
from tests.unit.ops.web.dated_site import Site
from tests.unit.ops.web.dated_site import set_clock as set_clock
from tests.unit.rooms.spring_campus import OPERATOR, ROOMS, TERM, SpringCampus

MONDAY = "2027-03-15"
NOTE = "Curie Hall is now called Noether."


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """Algebra meets in A1, which became Curie Hall and then Noether."""
    campus = SpringCampus()
    campus.book("algebra")
    for old, new in (("A1", "Curie Hall"), ("Curie Hall", "Noether")):
        rooms = ROOMS.rooms[0]._replace(id=new), *ROOMS.rooms[1:]
        campus.do(OpenTerm(f"to {new}", TERM, rooms, OPERATOR, ((old, new),)))
    return Site(campus, tmp_path_factory.mktemp("site"))


@pytest.mark.parametrize(
    "path",
    [
        f"/aulas/semana?fecha={MONDAY}&aula=",
        "/aulas/semana?vista=tipica&aula=",
        f"/aulas?fecha={MONDAY}&q=",
        "/aulas?vista=mapa&aula=",
        "/aulas?vista=mapa&q=",
        "/registro?aula=",
    ],
)
def test_page_shows_the_room(site, path):
    text = site.text(f"{path}Curie Hall")
    assert NOTE in text and "algebra" in text
    assert "is now called" not in site.text(f"{path}Noether")


def test_calendar_and_downloads(site):
    assert NOTE in site.text("/aulas/calendario?aula=Curie Hall")
    for path in ("/aulas/semana.csv?aula=", "/aulas/semana.ics?aula=", "/api/calendar.ics?room="):
        assert "algebra" in site.get(f"{path}A1")


def test_search(site):
    assert NOTE in site.text(site.redirect("/aulas/buscar?q=curie hall").replace("+", " "))
    assert "Noether formerly Curie Hall" in site.text("/aulas/buscar?q=curie")


def test_log_links_to_the_schedule_of_the_room(site):
    page = site.get(f"/registro?aula=A1&fecha={MONDAY}")
    [url] = re.findall(r'<a href="([^"]+)">See who has Noether', page)
    assert "algebra" in site.text(unescape(url))


def test_api(site):
    day = site.api(f"/day?room=A1&date={MONDAY}")
    assert (day["room"], len(day["classes"])) == ("Noether", 1)
    assert [row["room"] for row in site.api("/meetings?room=curie hall")["meetings"]] == ["Noether"]


@pytest.mark.parametrize("name", ["A1", "Curie Hall", "Noether"])
def test_api_reads_the_past_under_any_name(site, name):
    seq = site.campus.batches[-2].last_seq
    assert [row["room"] for row in site.api(f"/meetings?room={name}&as_of={seq}")["meetings"]] == ["Curie Hall"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "room week ROOM LOG --term spring",
        f"room week ROOM LOG --on {MONDAY}",
        "room week ROOM LOG --term spring -o ics",
        "explain ROOM LOG",
        "allocations LOG --room ROOM",
        "replay LOG --room ROOM",
        "log export LOG --room ROOM -o table",
    ],
)
def test_command(site, tmp_path, command):
    store(tmp_path / "log", site.campus.batches)
    words = [{"ROOM": "Curie Hall", "LOG": tmp_path / "log"}.get(word, word) for word in command.split()]
    result = aulario(*words, environ={"TZ": "America/Bogota"})
    assert f"note: {NOTE}" in result.stderr
    assert "algebra" in result.stdout
