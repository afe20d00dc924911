"""The first pages on a phone, and the search for a free room. It is Tuesday, 13 October 2026, at 10:22."""

import pytest
from playwright.sync_api import expect

from tests.process.running_cluster import aulario, find_free_base_port
from tests.web.in_process import in_process_cluster
from tests.web.requesters import linked_requester
from tests.web.site import WIDTHS, Site

SETTINGS = {"AULARIO_NOW": "2026-10-13 10:22"}
TERM, BUILDINGS = "2026-2", [f"Hall {number}" for number in range(1, 16)]
# In each building, room A is in use, B has only a short break, C is free until 13:10, and D for the rest of the day.
HOURS = {"A": "Tu 10:00-11:15", "B": "Tu 10:45-12:00", "C": "Tu 13:10-14:00", "D": "Tu 9:00-10:20"}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("c")
    assert aulario("init", "--dir", directory, "--faculties", 1, "--base-port", find_free_base_port()).returncode == 0
    with (directory / "aulario.toml").open("a") as file:
        file.write("\n[web]\npublic_timetable = true\n")
    rooms, courses = ["Room,Building,Seats"], ["Faculty,Course,Students,Hours,Room"]
    for number, building in enumerate(BUILDINGS, 1):
        for letter, hours in HOURS.items():
            rooms.append(f"{letter}{number},{building},40")
            courses.append(f"1,Course {letter}{number},30,{hours},{letter}{number}")
    (directory / "rooms.csv").write_text("\n".join(rooms))
    (directory / "courses.csv").write_text("\n".join(courses))
    with in_process_cluster(directory, settings=SETTINGS) as cluster:
        site = Site(cluster)
        site.run("term", "open", TERM, "--rooms", directory / "rooms.csv", "--yes")
        site.run("term", "dates", TERM, "2026-10-05", "2026-11-13")
        site.run("import", directory / "courses.csv", "--term", TERM, "--keep-rooms", "--yes")
        site.run("term", "rules", TERM, "--open-to", "faculties", "--hours", "Tu 7-22")
        site.wait_for_newest_event()
        yield site


def test_student_finds_a_free_room_in_two_taps(visit):
    page = visit("/horario", language="en", width=390, signed_in=False)
    expect(page.locator("#buildings b")).to_have_text(BUILDINGS)
    expect(page.locator(".day-grid")).to_be_hidden()
    expect(page.get_by_role("link", name="Free now")).to_be_in_viewport()
    page.get_by_role("link", name="Free now").click()
    page.get_by_role("link", name="Hall 2 2 free rooms").click()
    rooms = ["C2 40 seats Free until 13:10", "D2 40 seats Free until 22:00"]
    expect(page.locator(".room-row")).to_have_text(rooms, use_inner_text=True)
    expect(page.get_by_text("Free until 22:00")).to_be_in_viewport()


def test_wide_screen_keeps_the_grid(visit):
    page = visit("/horario", language="en", signed_in=False)
    expect(page.locator(".day-grid")).to_be_visible()
    expect(page.locator("#buildings")).to_be_hidden()


def test_keyboard_hint_is_shown_only_on_a_wide_screen_with_a_mouse(visit):
    page = visit("/horario", language="en", signed_in=False)
    hint = page.get_by_text("The arrow keys")
    expect(hint).to_be_visible()
    page.set_viewport_size({"width": 390, "height": WIDTHS[390]})
    expect(hint).to_be_hidden()
    for width in WIDTHS:
        page = visit("/horario", language="en", width=width, signed_in=False, has_touch=True, is_mobile=True)
        expect(page.locator("#keys")).to_have_css("display", "none")


def test_no_room_is_free_now_outside_the_opening_hours(site, browse):
    site.cluster.set_time("2026-10-13 06:00")
    page = browse("/horario?desde=ahora", language="en", signed_in=False)
    assert not page.count(".room-row")
    assert page.texts(".other-times a")[0] == "7:00–7:30 · 60 rooms"


def test_free_now_is_offered_only_during_the_term(site, browse):
    site.cluster.set_time("2026-09-01 10:00")
    assert not browse("/horario", signed_in=False).count("#free-now")


@pytest.mark.parametrize("path", ["/horario", "/aulas", "/solicitudes", "/registro"])
def test_first_page_is_at_most_three_screens_long(visit, path):
    page = visit(path, language="en", width=390)
    assert page.evaluate("document.documentElement.scrollHeight") <= 3 * WIDTHS[390]


def test_long_list_unfolds(visit):
    page = visit("/solicitudes", language="en", width=390)
    expect(page.locator("tbody tr:visible")).to_have_count(6)
    page.get_by_text("Show more").click()
    expect(page.locator("tbody tr:visible")).to_have_count(25)
    expect(page.locator("#older")).to_be_visible()


def test_lecturer_reaches_the_timetable_while_no_term_accepts_requests(site):
    page = linked_requester(site, "ana@example.edu")
    assert page.texts("header nav a") == ["My week", "Timetable", "Free now", "Ask for a room"]
    page.click(page.find("header nav a", "Ask for a room"))
    assert "This term does not accept requests" in page.text("main") and page.count(".day-grid")


def test_look(browse, check_look):
    check_look(browse("/horario?rol=no", signed_in=False), "buildings")
    check_look(browse("/horario?desde=ahora&edificio=Hall 1", signed_in=False), "free-now")
