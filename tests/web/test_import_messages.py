"""What the pages say about an import's denials, its undo, and rows that the user may not book."""

import re

import pytest
from playwright.sync_api import expect

from tests.web.client import Upload
from tests.web.denied_sections import SETTINGS as SETTINGS
from tests.web.denied_sections import book_event as book_event
from tests.web.denied_sections import import_list as import_list
from tests.web.denied_sections import term as term

HEADER = "Faculty,Course,Students,Hours\n"


@pytest.fixture
def preview(browse, visit, term):
    def open_preview(rows, *principals, language):
        client = browse(f"/pedir/lista?periodo={term}", *principals, language=language)
        client.upload("#archivo", Upload("courses.csv", (HEADER + rows).encode()))
        client.submit()
        return visit.show(client)

    return open_preview


def imports_of(page, term):
    return page.locator(".imports", has=page.locator("h2", has_text=re.compile(rf"\b{term}\b")))


@pytest.mark.parametrize(("language", "reason"), [("en", "the largest has 120"), ("es", "tiene 120")])
def test_find_a_room_says_that_every_room_is_too_small(visit, term, import_list, language, reason):
    import_list(f"{HEADER}1,Choir,200,Tu 10-12\n")
    page = visit(f"/hoy?periodo={term}", language=language)
    page.click("#no_room-action")
    expect(page.locator("main")).to_contain_text(reason)
    expect(page.locator("main")).not_to_contain_text(re.compile("room short|faltaba un aula"))


@pytest.mark.parametrize(
    ("language", "reopened"),
    [("en", "One request without a room reopened"), ("es", "Una solicitud sin aula reabierta")],
)
def test_undo_does_not_count_a_denial_as_a_reinstated_booking(
    site, visit, term, import_list, tmp_path, language, reopened
):
    rows = "1,Art,20,Mo 8-10\n1,Law,20,We 8-10\n"
    import_list(f"{HEADER}{rows}1,Choir,200,Tu 10-12\n")
    (tmp_path / "list.csv").write_text(HEADER + rows)
    site.run("import", tmp_path / "list.csv", "--term", term, "--release-missing", "--yes")
    page = visit("/periodos", language=language)
    imports_of(page, term).locator("a[href$=deshacer]").first.click()
    expect(page.locator("#undo-counts li")).to_have_text([reopened])


@pytest.mark.parametrize(("language", "result"), [("en", "3 booked, 1 without a room"), ("es", "^3 .*, 1 sin aula$")])
def test_terms_counts_each_section_of_a_replanned_import_once(site, term, preview, book_event, language, result):
    page = preview("1,Choir,200,Mo 8-10\n1,Art,20,Tu 8-10\n1,Law,110,We 10-12\n1,Zoo,20,Th 8-10\n", language=language)
    book_event("2026-10-28")  # Law is denied, and the new plan books it around that date
    page.click(".decision button")
    expect(page.locator("#progress .warning")).to_be_visible()
    page.click(".decision button")
    expect(page.locator("#progress a[href$=deshacer]")).to_be_visible()
    page.goto(f"{site.url}/periodos")
    assert re.match(result, imports_of(page, term).locator("tbody td:nth-child(3)").inner_text())


@pytest.mark.parametrize(("language", "text"), [("en", "may not book rooms"), ("es", "no puede reservar aulas")])
def test_coordinator_is_told_to_remove_the_rows_of_another_faculty(preview, language, text):
    page = preview("1,Art,20,Mo 8-10\n2,Law,20,We 8-10\n", "faculty:1", "program:1/*", language=language)
    expect(page.locator(".decision")).to_contain_text(text)
    expect(page.locator(".decision button")).to_have_count(0)
