"""Book a room with the short form, and change its meetings from its page."""

from copy import copy

import pytest
from playwright.sync_api import expect

from nodes.rooms.clients.sender import Sender
from nodes.rooms.wire.messages import ProgramRequest
from projections.rooms.domain.requirements import Requirements
from tests.web.client import Client
from tests.web.site import Site

SETTINGS = {"AULARIO_NOW": "2026-10-14 09:00"}


@pytest.fixture(scope="module", autouse=True)
def running_term(site: Site) -> None:
    site.run("term", "dates", site.cluster.config.term, "2026-08-24", "2026-11-13")
    site.run("request", "--faculty", 1, "Danza", 1, 0, "--when", "Tue 10-12", "--need", "B01-C01", "--whole-term")


def confirm(page: Client, effects: list[str]) -> None:
    assert page.texts("#effects li") == effects
    page.submit()
    assert page.text("#summary") == "Hecho."
    assert page.texts("#effects li") == effects


def rooms_of(site: Site, program: str) -> list[list[str]]:
    return [row["classrooms"] for row in site.rows("allocations") if row["program"] == program]


def test_event_is_booked_cancelled_and_restored(site, browse, visit):
    form = visit(browse("/hoy").find("nav a[href='/pedir/aula']")["href"])
    form.locator("#facultad").select_option("1")
    for name, value in {"titulo": "Defensa <b>", "fecha": "2026-11-03", "desde": "11:00", "personas": "30"}.items():
        form.locator(f"#{name}").fill(value)
    expect(form.locator("#hasta")).to_have_value("12:00")
    expect(form.locator("#count")).to_have_text("Hay 379 aulas adecuadas libres.")
    form.get_by_role("radio", name="B01-C04").check()
    expect(form.locator("h1")).to_have_text("Reservar B01-C04")
    visit.check_look(form, "book")
    form.locator("#titulo").press("Enter")
    expect(form.locator("h1")).to_have_text("Defensa <b> en B01-C04")
    visit.check_look(form, "meeting")

    page = browse(form.url)
    page.click("Cancelar…")
    confirm(page, ["Ya no se reúne: 3 de noviembre, 11:00–12:00, en B01-C04."])
    visit.check_look(page, "meeting-cancelled")
    assert rooms_of(site, "Defensa <b>") == []
    page.click("Deshacer")
    confirm(page, ["Ahora se reúne: 3 de noviembre, 11:00–12:00, en B01-C04."])
    assert rooms_of(site, "Defensa <b>") == [["B01-C04"]]
    site.run("audit", "check")


def test_title_is_shown_but_not_stored_as_a_program(site, browse):
    page = browse("/pedir/aula?facultad=1&aula=B04-C01&fecha=2026-10-23&desde=14:00&titulo=Homenaje a Ana")
    page.submit()
    paths = (
        "/solicitudes",
        "/aulas/semana?aula=B04-C01&fecha=2026-10-23",
        "/aulas/semana?programa=Homenaje a Ana&fecha=2026-10-23",
    )
    for url in (page.url, *paths):
        text = browse(url).text("main")
        assert "Homenaje a Ana" in text and "(events)" not in text
    registered = [line for line in site.run("log", "export").splitlines() if "ProgramRegistered" in line]
    assert registered and not any("Homenaje" in line for line in registered)


def test_list_recognizes_a_class_that_was_booked_on_the_form(site, browse, tmp_path):
    browse("/pedir/aula?facultad=1&aula=B04-C02&fecha=2026-10-19&desde=14:00&titulo=Cerámica&repetir=semanal").submit()
    (courses := tmp_path / "courses.csv").write_text("Course,Hours\nCerámica,Mo 14-15\n")
    site.run("import", courses, "--faculty", 1, "--yes")
    assert rooms_of(site, "Cerámica") == [["B04-C02"]]


def test_room_that_was_taken_meanwhile_is_not_replaced_by_another(site, browse):
    page = browse("/pedir/aula?facultad=1&aula=B02-C01&fecha=2026-10-21&desde=14:00&titulo=Coro")
    site.run("request", "--faculty", 2, "Rival", 1, 0, "--when", "Oct 21 14-15", "--need", "B02-C01")
    page.submit()
    assert "B02-C01 no está libre a esta hora el 21 de octubre." in page.text("[role=alert]")
    assert rooms_of(site, "Coro") == []

    page.check("B01-C05")
    same_form = copy(page)
    page.submit()
    assert page.text("h1") == "Coro en B01-C05"
    assert same_form.submit().url == page.url
    assert rooms_of(site, "Coro") == [["B01-C05"]]


def test_series_is_moved_and_rescheduled_without_javascript(browse):
    page = browse("/pedir/aula?facultad=1&aula=B01-C01&fecha=2026-10-20&desde=14:00&titulo=Taller&repetir=semanal")
    page.submit()
    page.click("Cambiar la hora")
    page.fill("#desde", "11:00")
    page.submit()
    assert "B01-C01 no está libre a la nueva hora." in page.text("[role=alert]")
    page.check("B01-C03")
    page.submit()
    confirm(
        page,
        [
            "Ya no se reúne: 20 de octubre, 14:00–15:00, en B01-C01.",
            "Ahora se reúne: 20 de octubre, 11:00–15:00, en B01-C03.",
        ],
    )
    page.click("Ver la reserva")
    assert page.text("h1") == "Taller en B01-C03"

    page.click("27 de octubre 14:00")
    page.check("todas las siguientes")
    page.click("Mover a otra aula")
    page.check("B01-C05")
    page.submit()
    confirm(page, ["B01-C05 en lugar de B01-C01, 27 de octubre al 10 de noviembre."])


def test_event_keeps_its_room_against_a_rival_and_is_moved_by_a_closure(site, browse):
    page = browse("/pedir/aula?facultad=1&aula=B03-C01&fecha=2026-10-22&desde=14:00&titulo=Charla")
    page.submit()
    assert page.text("h1") == "Charla en B03-C01"

    # What a second form sends if it checked the room just before the first one booked it.
    config, requirements = site.cluster.config, Requirements(dates=(("2026-10-22", 14 * 60, 15 * 60),))
    rival = ProgramRequest("Tarde", 1, 0, None, "late", fit=requirements, planned="B03-C01", planned_only=True)
    response = Sender(config).request_rooms(1, rival)
    assert (response.code, response.receipt) == ("NOT_FREE", None)

    site.run("room", "close", "B03-C01", "--on", "2026-10-22", "--reason", "leak", "--move")
    [[room]] = rooms_of(site, "Charla")
    assert room != "B03-C01"
