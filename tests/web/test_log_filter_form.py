"""/registro: the form that selects events."""

import pytest
from playwright.sync_api import expect

HAS_CONFIGURED_ROOMS = True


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


def test_former_name_leads_from_the_log_and_the_search_to_the_room(site, visit, tmp_path):
    """The room has no bookings, and a later list changes more rooms than an event shows at first."""
    term = "--term", "renamed"
    file = tmp_path / "rooms.csv"
    names = [f"E-{number}" for number in range(1, 15)]
    file.write_text("Room,Seats\n" + "".join(f"{name},30\n" for name in names))
    site.run("term", "open", "renamed", "--rooms", file, "--yes")
    site.run("term", "dates", "renamed", "2044-09-05", "2044-12-16")
    site.run("room", "edit", "E-2", "--name", "Hopper Room", *term, "--yes")
    names[1] = "Hopper Room"
    file.write_text("Room,Seats\n" + "".join(f"{name},41\n" for name in names))
    site.run("term", "open", "renamed", "--rooms", file, "--yes")

    page = visit("/registro?aula=E-2", language="en")
    expect(page.locator("#events")).to_contain_text("E-2 was renamed to Hopper Room")
    page.locator("#further-changes summary").click()
    expect(page.get_by_text("E-14: seats 30 → 41")).to_be_visible()
    page.locator("[name=fecha]").fill("2044-10-03")
    with page.expect_navigation():
        page.locator(".log-filters button").click()
    with page.expect_navigation():
        page.get_by_text("See who has Hopper Room").click()
    expect(page.locator("h1")).to_have_text("Hopper Room")

    page = visit("/aulas/buscar?periodo=renamed&q=E-2", language="en")
    expect(page.locator("#former-name")).to_have_text("E-2 is now called Hopper Room.")
