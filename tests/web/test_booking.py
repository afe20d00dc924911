"""Book a room with the short form, and change its meetings from their panel."""

from __future__ import annotations

import json

import pytest
from playwright.sync_api import Page, expect

from nodes.rooms import principals
from nodes.rooms.wire.schema import ProgramRequest
from nodes.transport.curve import security_of
from nodes.transport.sockets import context
from ops.rooms.services.submit import ask_faculty
from ops.web.rooms.pages.booking import WAITING
from projections.rooms.domain.requirements import Requirements
from tests.process.running_cluster import aulario, wait_for
from tests.web.site import Site, Visitor

SETTINGS = {"AULARIO_NOW": "2026-10-14 09:00"}


@pytest.fixture(scope="module", autouse=True)
def running_term(site: Site) -> None:
    site.run("term", "dates", site.cluster.config.term, "2026-08-24", "2026-11-13")
    site.run("request", "--faculty", 1, "Danza", 1, 0, "--when", "Tue 10-12", "--need", "B01-C01", "--whole-term")


def click(page: Page, name: str) -> None:
    page.locator("main").get_by_role("button", name=name).or_(page.get_by_role("link", name=name)).click()


def book_without_javascript(page: Page) -> None:
    """Submit the booking form. After a slow reply, only the waiting page's button leads to the result."""

    def has_result() -> bool:
        if WAITING in page.url:
            page.locator("#again button").click()
        return WAITING not in page.url

    page.locator("button.main").click()
    wait_for(has_result, "the result of the booking")


def confirm(page: Page, effects: list[str]) -> None:
    expect(page.locator("#effects li")).to_have_text(effects)
    page.locator("button.main").click()
    expect(page.locator("#summary")).to_have_text("Hecho.")
    expect(page.locator("#effects li")).to_have_text(effects)


def rooms_of(site: Site, program: str) -> list[list[str]]:
    output = aulario("allocations", "--dir", site.cluster.directory, "-o", "json").stdout
    return [row["classrooms"] for row in map(json.loads, output.splitlines()) if row["program"] == program]


def test_event_is_booked_cancelled_and_restored(site: Site, visit: Visitor) -> None:
    page = visit("/hoy")
    page.locator("nav a[href='/pedir/aula']").click()
    page.wait_for_url("**/pedir/aula?*")  # also waits for the script that moves the end along with the start
    for name, value in {"titulo": "Defensa <b>", "fecha": "2026-11-03", "desde": "11:00", "personas": "30"}.items():
        page.locator(f"#{name}").fill(value)
    expect(page.locator("#hasta")).to_have_value("12:00")
    expect(page.locator("#count")).to_have_text("Hay 379 aulas adecuadas libres.")
    page.get_by_role("radio", name="B01-C04").check()
    expect(page.locator("h1")).to_have_text("Reservar B01-C04")
    visit.check_look(page, "book")
    page.locator("#titulo").press("Enter")
    expect(page.locator("h1")).to_have_text("Defensa <b> en B01-C04")
    visit.check_look(page, "meeting")

    click(page, "Cancelar sesión")
    confirm(page, ["Ya no se reúne: 3 de noviembre, 11:00–12:00, en B01-C04."])
    visit.check_look(page, "meeting-cancelled")
    assert rooms_of(site, "Defensa <b>") == []
    click(page, "Deshacer")
    confirm(page, ["Ahora se reúne: 3 de noviembre, 11:00–12:00, en B01-C04."])
    assert rooms_of(site, "Defensa <b>") == [["B01-C04"]]
    site.run("audit", "check")


def test_room_that_was_taken_meanwhile_is_not_replaced_by_another(site: Site, visit: Visitor) -> None:
    page = visit("/pedir/aula?aula=B02-C01&fecha=2026-10-21&desde=14:00&titulo=Coro", java_script_enabled=False)
    site.run("request", "--faculty", 2, "Rival", 1, 0, "--when", "Oct 21 14-15", "--need", "B02-C01")
    page.locator("button.main").click()
    expect(page.get_by_role("alert")).to_contain_text("B02-C01 no está libre a esta hora el 21 de octubre.")
    assert rooms_of(site, "Coro") == []

    page.get_by_role("radio", name="B01-C05").check()
    with page.expect_request(lambda request: request.method == "POST") as submission:
        book_without_javascript(page)
    expect(page.locator("h1")).to_have_text("Coro en B01-C05")

    def resubmit() -> str | None:
        url = page.request.fetch(submission.value).url
        return None if WAITING in url else url

    assert wait_for(resubmit, "the result of a repeated submission") == page.url
    assert rooms_of(site, "Coro") == [["B01-C05"]]


def test_series_is_moved_and_rescheduled_without_javascript(visit: Visitor) -> None:
    query = "aula=B01-C01&fecha=2026-10-20&desde=14:00&titulo=Taller&repetir=semanal"
    page = visit(f"/pedir/aula?{query}", java_script_enabled=False)
    book_without_javascript(page)
    click(page, "Cambiar la hora")
    page.locator("#desde").fill("11:00")
    page.locator("button.main").click()
    expect(page.get_by_role("alert")).to_contain_text("B01-C01 no está libre a la nueva hora.")
    page.get_by_role("radio", name="B01-C03").check()
    page.locator("button.main").click()
    confirm(
        page,
        [
            "Ya no se reúne: 20 de octubre, 14:00–15:00, en B01-C01.",
            "Ahora se reúne: 20 de octubre, 11:00–15:00, en B01-C03.",
        ],
    )
    click(page, "Ver la sesión")
    expect(page.locator("h1")).to_have_text("Taller en B01-C03")

    click(page, "27 de octubre, 14:00")
    page.get_by_role("radio", name="todas las siguientes").check()
    click(page, "Mover a otra aula")
    page.get_by_role("radio", name="B01-C05").check()
    page.locator("button.main").click()
    confirm(page, ["B01-C05 en lugar de B01-C01, 27 de octubre al 10 de noviembre."])


def test_event_keeps_its_room_against_a_rival_and_is_moved_by_a_closure(site: Site, visit: Visitor) -> None:
    page = visit("/pedir/aula?aula=B03-C01&fecha=2026-10-22&desde=14:00&titulo=Charla", java_script_enabled=False)
    book_without_javascript(page)
    expect(page.locator("h1")).to_have_text("Charla en B03-C01")

    # What a second form sends if it checked the room just before the first one booked it.
    config, requirements = site.cluster.config, Requirements(dates=(("2026-10-22", 14 * 60, 15 * 60),))
    rival = ProgramRequest("Tarde", 1, 0, None, "late", fit=requirements, planned="B03-C01", planned_only=True)
    endpoint, security = config.faculty(1).endpoint, security_of(config, principals.program(1))
    with context() as sockets:
        response, _ = ask_faculty(rival, 1, endpoint, config.timing.answer_ms, security, sockets)
    assert (response.code, response.receipt) == ("NOT_FREE", None)

    site.run("room", "close", "B03-C01", "--on", "2026-10-22", "--reason", "leak", "--move")
    [[room]] = rooms_of(site, "Charla")
    assert room != "B03-C01"
