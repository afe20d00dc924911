"""/aulas: the live room map, and each room's current and earlier holders (R12 to R14)."""

import base64
import re
from itertools import combinations

import pytest
from playwright.sync_api import Browser, Page, expect

from tests.web.site import Site, Visitor

STATES = ("free", "held", "taken", "taken mobile", "shared", "closed")


@pytest.fixture(scope="module", autouse=True)
def two_owners(site: Site) -> None:
    """Allocate the first rooms to Física, release them, and allocate them to Química."""
    ask(site, "Física", "t1")
    site.run("release", "t1", "--faculty", 1, "--reason", "sin estudiantes")
    ask(site, "Química", "t2")


def ask(site: Site, program: str, name: str) -> None:
    """Request seven classrooms and two labs from the command line."""
    site.run("request", "--faculty", 1, program, 7, 2, "--transaction-id", name)


def test_command_line_request_updates_an_open_room_map(site: Site, visit: Visitor) -> None:
    page = visit("/aulas?aula=B01-C01")
    expect(page.locator("#live")).to_have_text("En vivo")
    page.locator("main [type=search]").focus()
    ask(site, "Biología", "t3")
    expect(page.locator("#plan .room.taken")).to_have_count(18)
    expect(page.locator("#plan").get_by_title("Biología")).to_have_count(9)
    expect(page.locator("#summary")).to_have_text("Quedan libres 366 aulas y 56 laboratorios.")
    expect(page.locator("[data-state=taken]")).to_have_text("18 ocupadas")
    expect(page.locator("main [type=search]")).to_be_focused()


def test_selected_room_details_update_live_while_the_map_is_filtered_by_hour(site: Site, visit: Visitor) -> None:
    request = "request", "Danza", 1, 0, "--faculty", 1, "--term", "2031-1", "--need"
    site.run(*request, "B09-C01")
    page = visit("/aulas?periodo=2031-1&cuando=Lu+8-10&aula=B09-C02")
    expect(page.locator("#detail dd").first).to_have_text("libre")
    site.run(*request, "B09-C02")
    expect(page.locator("#detail")).to_contain_text("Danza")


def test_room_detail_shows_current_and_earlier_holders(browse, visit):
    room_map = visit("/aulas")
    room_map.get_by_title("B01-C01,").click()
    expect(room_map.locator("#detail dl")).to_contain_text("Química")
    assert room_map.url.endswith("?aula=B01-C01")

    page = browse(room_map.url)
    assert "La solicitud era de 7 aulas y 2 laboratorios." in page.text("#detail .why")
    current, earlier = page.texts("#detail ol li")
    assert re.search("Química.*reservada", current) and re.search("Física.*cancelada", earlier)
    page.click("Ver la solicitud")
    assert page.text("h1") == "Química recibió 9 aulas"
    page.click("Evento ")
    assert "Química recibió" in page.text("#moment aside h2")


def test_search_and_filter_survive_a_reload(visit: Visitor) -> None:
    page = visit("/aulas")
    page.locator("main [type=search]").fill("quimica")
    matching_rooms = page.locator("#plan .room:not(.away)")
    expect(matching_rooms).to_have_count(9)
    expect(page.locator("#summary")).to_have_text("No queda ninguna aula libre.")
    page.locator("[data-state=free]").click()
    expect(matching_rooms).to_have_count(0)
    page.locator("[data-state=taken]").click()
    expect(matching_rooms).to_have_count(9)
    page.reload()
    expect(matching_rooms).to_have_count(9)
    expect(page.locator("main [type=search]")).to_have_value("quimica")
    expect(page.locator("#summary")).to_have_text("No queda ninguna aula libre.")


def test_room_map_is_one_tab_stop_with_arrow_key_navigation(visit: Visitor) -> None:
    page = visit("/aulas")
    expect(page.locator("#plan a[tabindex='0']")).to_have_count(1)
    page.locator("[data-state=mobile]").focus()
    page.keyboard.press("Tab")
    key_presses = (
        ("ArrowRight", "C02"),
        ("ArrowDown", "C27"),
        ("ArrowUp", "C02"),
        ("Home", "C01"),
        ("Alt+ArrowRight", "C01"),
    )
    for key, room in key_presses:
        page.keyboard.press(key)
        expect(page.locator("#plan a:focus")).to_have_attribute("title", re.compile(f"^B01-{room},"))
    page.keyboard.press("Enter")
    expect(page.locator("#detail h2")).to_have_text("B01-C01")
    page.keyboard.press("Tab")
    expect(page.get_by_role("link", name="Ver como tabla")).to_be_focused()


def test_map_table_and_csv_have_the_same_room_counts(browse):
    page = browse("/aulas")
    states = {"free": "libre", "taken": "ocupada"}
    map_counts = {state: page.count(f"#plan .{state}") for state in states}
    page.click("Ver como tabla")
    assert page.count("#rooms tbody tr") == sum(map_counts.values()) == 440
    assert {state: page.count("#rooms tbody tr", word) for state, word in states.items()} == map_counts
    assert len(page.click("Descargar CSV").text.splitlines()) - 1 == 440


def test_the_rooms_of_one_building_can_be_printed(visit: Visitor) -> None:
    page = visit("/aulas")
    page.locator("main [type=search]").fill("b02")
    expect(page.locator("[data-state=free]")).to_have_text("44 libres")
    page.get_by_role("link", name="Ver como tabla").click()
    expect(page.locator("#rooms tbody tr")).to_have_count(44)


def test_states_can_be_told_apart_without_colours(browser: Browser, visit: Visitor) -> None:
    page = visit("/aulas")
    page.context.new_cdp_session(page).send("Emulation.setEmulatedVisionDeficiency", {"type": "achromatopsia"})
    canvas = browser.new_page()
    cell = page.get_by_title("B01-C20,")
    for theme, forced in (("light", "none"), ("dark", "none"), ("light", "active"), ("dark", "active")):
        page.emulate_media(color_scheme=theme, forced_colors=forced)  # type: ignore[arg-type]
        greys = {}
        for state in STATES:
            cell.evaluate("(cell, state) => { cell.className = `room classroom ${state}`; }", state)
            greys[state] = greys_of(canvas, cell.screenshot())
        for first_state, second_state in combinations(STATES, 2):
            different = sum(abs(a - b) > 40 for a, b in zip(greys[first_state], greys[second_state], strict=True))
            assert different > len(greys[first_state]) / 25, (
                f"{first_state} and {second_state} look alike ({theme}, forced colours: {forced})"
            )
    canvas.close()


def greys_of(canvas: Page, picture: bytes) -> list[int]:
    """Return the brightness of each pixel, from 0 to 255."""
    greys: list[int] = canvas.evaluate(
        """async (data) => {
            const image = await createImageBitmap(await (await fetch(data)).blob());
            const drawing = new OffscreenCanvas(image.width, image.height).getContext("2d");
            drawing.drawImage(image, 0, 0);
            return [...drawing.getImageData(0, 0, image.width, image.height).data].filter((_, at) => at % 4 === 1);
        }""",
        f"data:image/png;base64,{base64.b64encode(picture).decode()}",
    )
    return greys


def test_time_filter_updates_while_typing_and_printed_door_signs_show_times(site: Site, visit: Visitor) -> None:
    for when in ("Lu 8:00-8:50", "Ma 10:10-11:00", "Sa 21:00-21:50"):
        section = "--when", when, "--group", "Grupo 01", "--seats", 35, "--term", "2031-7", "--need", "B08-C01"
        site.run("request", "Introducción a la programación", 1, 0, "--faculty", 1, *section)
    page = visit("/aulas?periodo=2031-7&vista=mapa")
    when = page.locator('[name="cuando"]')
    when.press_sequentially("Lu 9-10")
    expect(page.locator("#plan a.free")).to_have_count(440)
    expect(page.locator('[data-state="free"] b')).to_have_text("440")
    expect(when).to_be_focused()
    expect(page.locator("a.found").first).to_have_attribute("href", re.compile("cuando=Lu"))
    when.fill("")
    expect(page.locator("#plan a.shared")).to_have_count(1)
    page.goto("/aulas/semana?periodo=2031-7&aula=B08-C01")
    page.emulate_media(media="print")
    page.set_viewport_size({"width": 703, "height": 1032})  # A4 without its margins
    is_whole = """spans => spans.map(span => {
        const own = span.getBoundingClientRect(), box = span.parentElement.getBoundingClientRect();
        return own.bottom <= box.bottom + 1 && own.right <= box.right + 1;
    })"""
    assert page.locator(".lines span", has_text=re.compile("–|Grupo")).evaluate_all(is_whole) == [True] * 6


def test_open_day_grid_becomes_the_map_after_the_first_request_for_the_whole_week(site, visit):
    site.run("term", "dates", "2040-1", "2040-01-09", "2040-04-27")
    page = visit("/aulas?periodo=2040-1")
    expect(page.locator("#live")).to_have_text("En vivo")
    expect(page.locator(".day-grid")).to_be_visible()
    site.run("request", "Danza", 1, 0, "--faculty", 1, "--term", "2040-1", "--need", "B10-C30")
    expect(page.locator("#plan .room.taken")).to_have_count(1)


def test_table_breaks_no_ordinary_word_to_make_room_for_a_long_text(visit: Visitor) -> None:
    page = visit("/aulas/tabla")
    page.set_viewport_size({"width": 1280, "height": 800})
    count_lines = """cells => {
        cells[2].textContent = "classroom";
        cells[4].textContent = "a long text ".repeat(40);
        cells[5].textContent = "x".repeat(200);
        const text = document.createRange();
        text.selectNodeContents(cells[2]);
        return [text.getClientRects().length, document.documentElement.scrollWidth];
    }"""
    assert page.locator("#rooms tbody tr:first-child td").evaluate_all(count_lines) == [1, 1280]
