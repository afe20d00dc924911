"""A student's timetable in a phone's browser, which remembers its address."""

import pytest
from playwright.sync_api import expect

from tests.web.requesters import open_term, proxied_site

CLASSES = """Course,Section,Title,Students,Hours,Taught with
Algebra,A,Rings,30,Mo We 8-10,
Latin,B,Virgil,30,Mo 9-11,
Botany,A,Ferns,30,Fr 8-10,
Drawing,A,Hands,30,Th 8-10,
CS 330,01,Machine Learning,10,Tu 8-10,K17
STA 330,01,Statistical Learning,10,Tu 8-10,K17
MAT 101,01,Calculus,20,Mo 14-16,
MAT 101,02,Calculus,20,Mo 16-18,
"""
EXAMS = "Course,Title,Students,Date,Hours\nMAT 101,Midterm,20,2026-08-27,18-20\n"
BOTH = "/horario/semana?grupo=Algebra+A&grupo=Latin+B"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("c")
    with proxied_site(directory / "c") as site:
        open_term(site)
        (directory / "list.csv").write_text(CLASSES)
        site.run("import", directory / "list.csv", "--faculty", 1, "--cross-listed", "--yes")
        (directory / "exams.csv").write_text(EXAMS)
        site.run("import", directory / "exams.csv", "--faculty", 1, "--list", "exams", "--yes")
        site.wait_for_newest_event()
        yield site


def focus_by_tab(page, selector):
    """Reach an element with the Tab key."""
    page.wait_for_load_state()
    for _ in range(60):
        page.keyboard.press("Tab")
        if page.evaluate("selector => document.activeElement.matches(selector)", selector):
            return
    pytest.fail(f"the Tab key does not reach {selector}")


def focus_directly(page, selector):
    page.wait_for_load_state()
    page.locator(selector).first.focus()


def follow(page, selector, text="", reach=focus_directly):
    reach(page, selector)
    page.keyboard.type(text)
    with page.expect_navigation():
        page.keyboard.press("Enter")


def add(page, text, reach=focus_directly):
    follow(page, "#site-search", text, reach)
    follow(page, ".add-class", reach=reach)


def open_with_timetable(visit):
    page = visit(BOTH, signed_in=False)
    follow(page, "#keep")
    return page


def wait_for_cookie(page):
    page.wait_for_function("""() => {
        const own = new URLSearchParams(localStorage.getItem("aulario-timetable"));
        return localStorage.getItem("aulario-timetable-mirror") === String(own);
    }""")


def forget_storage(page):
    """Do what Safari does after a week without a visit."""
    page.goto("/horario/static/icon.svg")
    page.evaluate("localStorage.clear()")


def expect_nothing_remembered(page):
    page.goto("/horario")
    wait_for_cookie(page)
    expect(page.locator("#my-timetable")).to_be_hidden()


def expect_remembered(page, sections):
    page.goto("/horario")
    wait_for_cookie(page)
    follow(page, "#my-timetable")
    expect(page.locator("#sections b")).to_have_text(sections)


def test_student_collects_classes_by_keyboard_and_finds_them_again(site, visit):
    page = visit("/horario", width=390, signed_in=False)
    expect(page.locator("#my-timetable")).to_be_hidden()
    add(page, "algebra", focus_by_tab)
    add(page, "latin")
    page.goto("/horario")
    follow(page, "#my-timetable", reach=focus_by_tab)
    expect(page.locator("#sections b")).to_have_text(["Algebra A", "Latin B"])
    focus_by_tab(page, "#subscription summary")
    page.keyboard.press("Enter")
    expect(page.get_by_role("link", name="Suscribirse")).to_be_visible()
    expect(page.get_by_role("button", name="Copiar el enlace")).to_be_visible()
    visit.check_look(page, "student-timetable")
    follow(page, "#site-search", "a")
    visit.check_look(page, "student-search")
    expect_remembered(page, ["Algebra A", "Latin B"])
    follow(page, ".remove-class", reach=focus_by_tab)
    expect_remembered(page, ["Latin B"])
    follow(page, ".remove-class")
    page.wait_for_load_state()
    expect(page.locator("#my-timetable")).to_be_hidden()


def test_another_week_does_not_replace_the_timetable(visit):
    page = open_with_timetable(visit)
    page.goto("/horario/semana?grupo=Botany+A&grupo=Drawing+A")
    follow(page, ".remove-class")
    add(page, "botany")
    expect_remembered(page, ["Algebra A", "Latin B", "Botany A"])
    page.goto("/horario/semana?grupo=Drawing+A")
    follow(page, "#keep")
    expect_remembered(page, ["Algebra A", "Latin B", "Botany A", "Drawing A"])
    page.goto(BOTH)
    follow(page, "#keep", reach=focus_by_tab)
    expect_remembered(page, ["Algebra A", "Latin B"])


def test_older_search_adds_to_the_current_timetable(visit):
    page = open_with_timetable(visit)
    page.goto("/horario/buscar?q=botany&grupo=Algebra+A", wait_until="commit")
    page.wait_for_url("**/buscar?q=botany&grupo=Algebra+A&grupo=Latin+B")
    follow(page, ".add-class")
    expect_remembered(page, ["Algebra A", "Latin B", "Botany A"])


def test_classes_added_in_other_tabs_are_kept(visit):
    page = open_with_timetable(visit)
    follow(page, "#site-search", "botany")
    other_tab = page.context.new_page()
    other_tab.goto(BOTH)
    follow(other_tab, "#site-search", "drawing")
    other_tab.click(".add-class", button="middle")
    page.wait_for_url("**&grupo=Drawing+A*")
    follow(page, ".add-class")
    expect_remembered(page, ["Algebra A", "Latin B", "Drawing A", "Botany A"])


def test_opening_a_week_saves_nothing(visit):
    page = visit(BOTH, signed_in=False)
    follow(page, "#site-search", "MAT 101 02")
    follow(page, "#classes p a")
    add(page, "MAT 101 01")
    expect_remembered(page, ["MAT 101 01"])


def test_opening_a_week_without_scripts_adds_nothing(visit):
    page = visit("/horario/buscar?q=MAT+101+02", signed_in=False, java_script_enabled=False)

    def press(selector, text=""):
        page.fill("#site-search", text)
        with page.expect_navigation():
            page.locator(selector).first.click()

    press("#classes p a")
    for text in ("MAT 101 01", "latin"):
        press(".site-search button", text)
        press(".add-class")
    expect(page.locator("#sections b")).to_have_text(["MAT 101 01", "Latin B"])


@pytest.mark.parametrize("steps_back", [1, 2], ids=["week", "search"])
def test_back_does_not_restore_a_removed_class(visit, steps_back):
    page = visit("/horario", signed_in=False)
    add(page, "algebra")
    follow(page, "#site-search", "latin")
    follow(page, "#my-timetable")
    follow(page, ".remove-class")
    page.go_back()
    if steps_back == 1:
        add(page, "latin")
    else:
        page.evaluate("setTimeout(() => history.back())")
        page.wait_for_url("**/buscar?q=latin")
        follow(page, ".add-class")
    expect_remembered(page, ["Latin B"])


def test_cookie_restores_the_timetable_but_no_removed_class(visit):
    page = open_with_timetable(visit)
    wait_for_cookie(page)
    forget_storage(page)
    expect_remembered(page, ["Algebra A", "Latin B"])
    follow(page, ".remove-class")
    wait_for_cookie(page)
    # The first attempts to delete the cookie fail, so it still has the last class.
    page.route("**/guardado", lambda route: route.fulfill(status=429))
    follow(page, ".remove-class")
    page.wait_for_load_state()
    expect(page.locator("#my-timetable")).to_be_hidden()
    assert page.context.cookies()
    page.unroute("**/guardado")
    expect_nothing_remembered(page)
    forget_storage(page)
    expect_nothing_remembered(page)


def test_timetable_that_release_0_11_saved_has_each_class_once(visit):
    page = visit("/horario/static/icon.svg", signed_in=False)
    page.evaluate("localStorage.setItem('aulario-timetable', '?grupo=Algebra+A&grupo=Latin+B')")
    page.goto("/horario")
    follow(page, "#site-search", "algebra")
    expect(page.locator("#classes li > a")).to_have_text(["En mi horario"])
    follow(page, "#classes p a")
    page.wait_for_load_state()
    expect(page.locator("#keep")).to_be_hidden()
    follow(page, ".remove-class")
    add(page, "botany")
    wait_for_cookie(page)
    forget_storage(page)
    expect_remembered(page, ["Latin B", "Botany A"])
    expect(page.locator("#sections li > span")).to_have_text(["Latin B Virgil", "Botany A Ferns"])


def test_search_lists_sections_before_their_exam_which_cannot_be_added(visit):
    page = visit("/horario/buscar?q=MAT+101", signed_in=False)
    expect(page.locator("#classes li > p b")).to_have_text(["MAT 101 01", "MAT 101 02", "MAT 101"])
    expect(page.locator(".add-class")).to_have_count(2)
    follow(page, "#classes li:last-child p a")
    expect(page.locator("#schedule")).to_contain_text("Midterm")
    expect(page.locator("#keep")).to_have_count(0)
    add(page, "MAT 101")
    expect(page.locator("#schedule .entry b")).to_have_text(["MAT 101 01", "◆ Midterm"])


def test_cross_listed_class_is_found_and_shown_by_its_second_title(visit):
    page = visit("/horario", signed_in=False)
    follow(page, "#site-search", "statistical")
    expect(page.locator("#classes")).to_contain_text("Machine Learning / Statistical Learning")
    expect(page.locator("#schedules li")).to_have_text(["STA 330 Statistical Learning"])
    follow(page, ".add-class")
    expect(page.locator("#sections li > span")).to_have_text(["STA 330 01 Statistical Learning"])
    expect(page.locator("#schedule .entry")).to_contain_text("STA 330 01: Statistical Learning")
