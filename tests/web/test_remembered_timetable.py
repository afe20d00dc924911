"""A student's timetable in a phone's browser, which remembers its address."""

import pytest
from playwright.sync_api import expect

from tests.web.requesters import open_term, proxied_site

CLASSES = """Course,Section,Students,Hours
Algebra,A,30,Mo We 8-10
Latin,B,30,Mo 9-11
Botany,A,30,Fr 8-10
Drawing,A,30,Th 8-10
"""
BOTH = "/horario/semana?grupo=Algebra+A&grupo=Latin+B"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("c")
    with proxied_site(directory / "c") as site:
        open_term(site)
        (directory / "list.csv").write_text(CLASSES)
        site.run("import", directory / "list.csv", "--faculty", 1, "--yes")
        site.wait_for_newest_event()
        yield site


def focus(page, selector):
    """Reach an element with the Tab key."""
    page.wait_for_load_state()
    for _ in range(60):
        page.keyboard.press("Tab")
        if page.evaluate("selector => document.activeElement.matches(selector)", selector):
            return
    pytest.fail(f"the Tab key does not reach {selector}")


def follow(page, selector, text=""):
    focus(page, selector)
    page.keyboard.type(text)
    with page.expect_navigation():
        page.keyboard.press("Enter")


def add(page, text):
    follow(page, "#site-search", text)
    follow(page, ".add-class")


def expect_remembered(page, sections):
    page.goto("/horario")
    follow(page, "#my-timetable")
    expect(page.locator("#sections b")).to_have_text(sections)


def test_student_collects_classes_by_keyboard_and_finds_them_again(site, visit):
    page = visit("/horario", width=390, signed_in=False)
    expect(page.locator("#my-timetable")).to_be_hidden()
    add(page, "algebra")
    add(page, "latin")
    expect_remembered(page, ["Algebra A", "Latin B"])
    focus(page, "#subscription summary")
    page.keyboard.press("Enter")
    expect(page.get_by_role("link", name="Suscribirse")).to_be_visible()
    expect(page.get_by_role("button", name="Copiar el enlace")).to_be_visible()
    visit.check_look(page, "student-timetable")
    follow(page, "#site-search", "a")
    visit.check_look(page, "student-search")
    expect_remembered(page, ["Algebra A", "Latin B"])
    follow(page, ".remove-class")
    expect_remembered(page, ["Latin B"])
    follow(page, ".remove-class")
    page.wait_for_load_state()
    expect(page.locator("#my-timetable")).to_be_hidden()


def test_another_week_does_not_replace_the_timetable(visit):
    page = visit(BOTH, signed_in=False)
    page.goto("/horario/semana?grupo=Botany+A&grupo=Drawing+A")
    follow(page, ".remove-class")
    add(page, "botany")
    expect_remembered(page, ["Algebra A", "Latin B", "Botany A"])
    page.goto("/horario/semana?grupo=Drawing+A")
    follow(page, "#keep")
    expect_remembered(page, ["Algebra A", "Latin B", "Botany A", "Drawing A"])
    page.goto(BOTH)
    follow(page, "#keep")
    expect_remembered(page, ["Algebra A", "Latin B"])


def test_older_search_adds_to_the_current_timetable(visit):
    page = visit(BOTH, signed_in=False)
    page.goto("/horario/buscar?q=botany&grupo=Algebra+A", wait_until="commit")
    page.wait_for_url("**/buscar?q=botany&grupo=Algebra+A&grupo=Latin+B")
    follow(page, ".add-class")
    expect_remembered(page, ["Algebra A", "Latin B", "Botany A"])


def test_classes_added_in_other_tabs_are_kept(visit):
    page = visit(BOTH, signed_in=False)
    follow(page, "#site-search", "botany")
    other_tab = page.context.new_page()
    other_tab.goto(BOTH)
    follow(other_tab, "#site-search", "drawing")
    other_tab.click(".add-class", button="middle")
    page.wait_for_url("**&grupo=Drawing+A")
    follow(page, ".add-class")
    expect_remembered(page, ["Algebra A", "Latin B", "Drawing A", "Botany A"])
