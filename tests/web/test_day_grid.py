"""The day grid and the dated week in a browser: layout, keyboard, live updates and accessibility."""

import pytest
from playwright.sync_api import expect

from tests.web.site import Site, Visitor

SETTINGS = {"AULARIO_NOW": "2035-10-17 09:00"}
TERM = "2035-2"
TUESDAY = f"/aulas?periodo={TERM}&fecha=2035-10-23"


@pytest.fixture(scope="module", autouse=True)
def term(site: Site, tmp_path_factory: pytest.TempPathFactory) -> None:
    rooms = tmp_path_factory.mktemp("rooms") / "rooms.csv"
    rooms.write_text(
        "id,kind,building,seats,projector\nA1,classroom,A,30,yes\nA2,classroom,A,60,\nB1,classroom,B,90,\n"
    )
    site.run("term", "open", TERM, "--rooms", rooms, "--yes")
    site.run("term", "dates", TERM, "2035-08-27", "2035-12-07")
    book(site, "Álgebra", "Tu 9:30-11", "A1")
    book(site, "Botánica", "Tu 10-12", "B1")
    site.run("room", "close", "B1", "--on", "2035-10-23", "--move", "--reason", "pintura", "--term", TERM)


def book(site: Site, course: str, when: str, room: str) -> None:
    site.run("request", course, 1, 0, "--faculty", 1, "--term", TERM, "--when", when, "--prefer", room)


def test_meeting_is_drawn_between_its_hours_and_listed_on_a_phone(visit: Visitor) -> None:
    page = visit(TUESDAY)
    # One script finds and measures all three, because a live update may replace the grid between two calls.
    box, nine, eleven = page.evaluate(
        """() => {
            const hours = document.querySelectorAll(".hour-scale span");
            const meeting = document.querySelector('.day-grid a[title^="Álgebra"]');
            return [meeting, hours[1], hours[3]].map((element) => element.getBoundingClientRect().toJSON());
        }"""
    )
    assert box["x"] == pytest.approx(nine["x"] + nine["width"] / 2, abs=3)
    assert box["x"] + box["width"] == pytest.approx(eleven["x"], abs=3)
    visit.check_look(page, "day-grid")
    page.set_viewport_size({"width": 390, "height": 844})
    page.locator("#buildings a").first.click()
    expect(page.locator(".room-row").first.locator("li:visible")).to_contain_text(
        ["Libre 8:00–9:30", "9:30–11:00", "Libre 11:00–18:00"]
    )


def test_grid_is_one_tab_stop_and_keeps_the_focus_during_a_live_update(site: Site, visit: Visitor) -> None:
    page = visit(TUESDAY)
    expect(page.locator(".day-grid a:not([tabindex='-1'])")).to_have_count(1)
    page.get_by_role("link", name="A1", exact=True).focus()
    for key in ("ArrowRight", "ArrowDown"):
        page.keyboard.press(key)
    slot = page.get_by_role("link", name="Reservar A2, 8:00–9:00")
    expect(slot).to_be_focused()
    book(site, "Cálculo", "Tu 16-17", "A2")  # other tests expect A1 to be free, and A2 at 14:00
    expect(page.locator(".day-grid")).to_contain_text("Cálculo")
    expect(slot).to_be_focused()
    expect(page.locator(".day-grid a:not([tabindex='-1'])")).to_have_count(1)


def test_free_room_is_found_without_javascript(browse):
    page = browse(TUESDAY)
    page.fill("Puestos", "40")
    page.fill("Libre desde", "14:00")
    page.click("Mostrar")
    assert "aula=A2&fecha=2035-10-23&desde=14:00&hasta=15:00&personas=40" in page.find(".is-wanted a")["href"]


def test_week_of_a_closed_room_says_where_its_class_went(browse, check_look):
    page = browse(TUESDAY)
    page.click("B1")
    assert "Trasladada a A2" in page.text(".entry.is-changed")
    check_look(page, "dated-week")
    page.click("Semana siguiente")
    assert "Botánica 10:00–12:00" in page.text(".entry")
