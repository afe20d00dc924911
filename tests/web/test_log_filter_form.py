"""/registro: the form that selects events."""

import pytest
from playwright.sync_api import expect


@pytest.mark.parametrize("language", ["es", "en"])
def test_form_selects_an_import_and_the_changes_to_past_meetings(site, visit, check_look, tmp_path, language):
    (file := tmp_path / "list.csv").write_text(
        "Faculty,Course,Students,Hours\n1,Logic,20,Mo 8-10\n1,Choir,20,Tu 8-10\n"
    )
    site.run("import", file, "--term", f"imported-{language}", "--yes")
    page = visit("/registro", language=language)
    page.locator("#importacion").select_option(index=1)
    page.locator(".log-filters button").click()
    for course in ("Logic", "Choir"):
        expect(page.locator("#events tbody tr", has_text=course)).to_have_count(1)
    check_look(page, "log-of-import")
    page.locator("[name=pasadas]").check()
    page.locator(".log-filters button").click()
    expect(page.locator("#events tbody tr")).to_have_count(0)
    expect(page.locator("[name=pasadas]")).to_be_checked()
