"""Renaming a room in its form or through a list, and the questions that the preview asks."""

import pytest

from tests.web.room_lists import edit_form, open_year, room_in_terms, room_list, seats, term_open, upload
from tests.web.two_terms import SETTINGS as SETTINGS
from tests.web.two_terms import YEAR, book, days_in, site_with_two_terms

TODAY = "2026-11-04"


@pytest.fixture
def site(tmp_path):
    with site_with_two_terms(tmp_path) as site:
        yield site


def press(page, name):
    with page.expect_navigation():
        page.get_by_role("button", name=name).click()


def test_form_and_list_rename_a_room_before_the_time_between_terms_is_open(site, visit):
    page = visit("/aulas/editar?periodo=Fall&aula=Ash", language="en")
    page.fill("#nombre", "Elm")
    press(page, "Preview")
    assert "Elm is another room in term Fall" in page.inner_text("#nombre-error")
    page.fill("#nombre", "Curie Hall")
    press(page, "Preview")
    assert "In term Spring: Ash → Curie Hall" in page.inner_text("#other-terms")
    press(page, "Save the changes")
    assert page.inner_text("h1") == "Curie Hall"

    rooms = room_list(Ash=None, Gauss="40,,").replace("Gauss,South", "Gauss,North")
    page = visit("/periodos", language="en")
    page.fill("#periodo", "Fall")
    page.set_input_files("#archivo", {"name": "rooms.csv", "mimeType": "text/csv", "buffer": rooms.encode()})
    press(page, "Preview")
    page.select_option("#renombra-1", label="Gauss is the new name of Curie Hall")
    press(page, "Use these rooms for term Fall")
    open_year(site)
    assert (set(seats(site, "Gauss")), seats(site, "Curie Hall")) == ({"Fall", "Spring", YEAR}, {})
    assert days_in(site, "Gauss", "Algebra") and days_in(site, "Gauss", "Chemistry")


def test_list_renames_an_unbooked_room_with_its_new_features(site, check_look):
    open_year(site)
    page = upload(site, "Fall", room_list(Oak=None, Hopper="40,projector,"))
    check_look(page, "rename-question")
    assert page.post(page.url, {"posteriores": "1"}).status == 400
    page.select("#renombra-1", "Hopper is the new name of Oak")
    page.submit()
    labels = {term: room.labels for term, room in room_in_terms(site, "Hopper").items()}
    assert labels == dict.fromkeys(("Fall", "Spring", YEAR), ("projector",))


def test_renamed_room_cannot_be_booked_under_both_names(site):
    page = upload(site, "Fall", room_list(Oak=None, Hopper="40,,"))
    page.select("#renombra-1", "Hopper is the new name of Oak")
    page.submit()
    open_year(site)
    when = "2027-02-03 14-15"
    assert book(site, "Talk", YEAR, when, "Hopper") == "ACCEPTED"
    for name in ("Hopper", "Oak"):
        site.run("request", name, 1, 0, "--faculty", 1, "--term", "Spring", "--when", when, "--need", name, code=1)


def test_unexpected_answers_are_previewed_before_they_are_saved(site):
    page = upload(site, "Fall", room_list(Oak=None, Fir=None, Hopper="40,,"))
    page.select("#renombra-1", "Hopper is the new name of Fir")
    page.submit()
    assert (page.count("#revised"), "Fir → Hopper" in page.text("#other-terms")) == (1, True)
    page.select("#renombra-1", "Oak was removed, not renamed")
    page.submit()
    assert (page.count("#other-terms"), seats(site, "Hopper")) == (0, {})
    page.submit()
    assert (set(seats(site, "Hopper")), set(seats(site, "Oak"))) == ({"Fall"}, {"Spring"})

    rows = [f"{name} Hall,{building},40" for name, building in [("Ash", "North"), ("Elm", "North"), ("Oak", "South")]]
    page = upload(site, "Spring", "\n".join(["Room,Building,Seats", *rows, "Fir Hall,South,10"]))
    assert page.submit().status == 400
    page.select("#resto", "They were renamed as shown")
    page.submit()
    assert set(seats(site, "Ash Hall")) == {"Fall", "Spring"}


def test_form_changes_only_what_its_user_changed(site):
    first, second, third = (edit_form(site, "Elm", TODAY) for _ in range(3))
    first.fill("#nombre", "Curie")
    first.fill("#caracteristicas", "wheelchair")
    second.fill("#puestos", "38")
    for page in (first, second):
        page.submit()
        assert page.count("#overwritten") == 0
        page.submit()
    assert {(room.seats, room.labels) for room in room_in_terms(site, "Curie").values()} == {(38, ("wheelchair",))}
    third.fill("#puestos", "30")
    third.submit()
    assert "seats 40 → 38" in third.text("#overwritten")


def test_preview_asks_about_the_joined_room_of_a_changed_part(site):
    joined = {"Oak+Fir": "50,,"}
    for term in ("Fall", "Spring"):
        term_open(site, term, room_list(**joined))
    page = upload(site, "Fall", room_list(Oak="35,,", **joined))
    assert "Oak+Fir: seats 50 → 45" in page.text("#joined-rooms")
    assert page.post(page.url).status == 400
    page.check("[name=unidas]")
    page.submit()
    for new_seats, changes_joined, expected in (("30", False, 50), ("20", True, 40)):
        page = edit_form(site, "Oak", TODAY)
        page.fill("#puestos", new_seats)
        page.submit()
        if not changes_joined:
            page.uncheck("[name=unidas]")
        page.submit()
        assert seats(site, "Oak+Fir") == {"Fall": expected, "Spring": expected}
