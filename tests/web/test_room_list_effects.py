"""A room list that removes a booked room, or a feature that a class requires."""

import pytest
from playwright.sync_api import expect

from tests.web.denied_sections import SETTINGS as SETTINGS
from tests.web.denied_sections import import_list as import_list
from tests.web.denied_sections import term as term

HEADER = "Room,Building,Seats,Equipment\n"


def preview_rooms(visit, term, rows, language):
    page = visit("/periodos", language=language)
    page.fill("#periodo", term)
    page.set_input_files("#archivo", {"name": "rooms.csv", "mimeType": "text/csv", "buffer": (HEADER + rows).encode()})
    with page.expect_navigation():
        page.get_by_role("button", name={"en": "Preview", "es": "Vista previa"}[language]).click()
    return page


@pytest.mark.parametrize(("language", "title"), [("en", "cannot be saved"), ("es", "No se puede guardar")])
def test_preview_names_every_class_of_a_removed_room(visit, term, import_list, language, title):
    import_list("Faculty,Course,Students,Hours\n1,History,110,Tu 10-12\n1,Health,101,We 10-12\n", code=0)
    page = preview_rooms(visit, term, f"{term}-1,{term},48,\n", language)
    expect(page.locator("#occupied")).to_contain_text(title)
    expect(page.locator("#occupied")).to_contain_text(f"{term}-2: History, Health")
    expect(page.locator("#send")).to_have_count(0)


@pytest.mark.parametrize(("language", "problem"), [("en", "lacks projector"), ("es", "no tiene projector")])
def test_class_whose_room_lost_a_feature_is_under_today_until_it_moves(site, visit, term, language, problem):
    options = "--faculty", 1, "--term", term, "--need", "projector"
    site.run("request", "Cinema", 1, 0, "--when", "Tu 10-12", *options)
    page = preview_rooms(visit, term, f"{term}-1,{term},48,projector\n{term}-2,{term},120,\n", language)
    with page.expect_navigation():
        page.click("#send button.main")
    page.goto(f"/hoy?periodo={term}")
    expect(page.locator("#lacks_feature")).to_contain_text(f"Cinema: {term}-2 {problem}")
    assert [row["kind"] for row in site.rows("today", "--term", term)] == ["lacks_feature"]
    with page.expect_navigation():
        page.click("#lacks_feature-action")
    page.check(f"[name=destino][value={term}-1]")
    for _ in ("preview", "confirm"):
        with page.expect_navigation():
            page.click("main button.main")
    page.goto(f"/hoy?periodo={term}")
    expect(page.locator("#lacks_feature")).to_have_count(0)
