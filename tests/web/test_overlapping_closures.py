"""A room that is closed twice for overlapping dates and reopened early, and closures between terms on the pages."""

import pytest

from tests.web.two_terms import SETTINGS as SETTINGS
from tests.web.two_terms import (
    YEAR,
    book,
    close_the_year_while_it_is_opened,
    closure_form,
    days_in,
    site_with_two_terms,
)

ROOF = "“roof” (Ash, December 1 to February 12)"
PAINTING = "“painting” (Ash, February 1 to 26)"


@pytest.fixture
def site(tmp_path):
    with site_with_two_terms(tmp_path) as site:
        yield site


def close(site, first, last, reason, room="Ash"):
    dates = "--from", first, "--until", last
    site.run("room", "close", room, *dates, "--reason", reason, "--move", "--across-terms", "--yes")


def close_twice(site):
    """The year stores the first closure, and Spring the second."""
    close(site, "2026-12-01", "2027-02-12", "roof")
    close(site, "2027-02-01", "2027-02-26", "painting")


def preview(browse, action, first, last, term="Fall", language="en", rooms=("Ash",)):
    """Preview a closure, or the reopening that lifts every closure on its dates."""
    page = browse(closure_form(action, rooms, term, desde=first, hasta=last, motivo="works"), language=language)
    for name in page.texts("#closures label"):
        page.check(name)
    page.submit()
    return page


def test_reopening_names_the_closures_of_every_term_and_can_spare_one(site, browse, check_look):
    close_twice(site)
    check_look(preview(browse, "reabrir", "2027-01-25", "2027-02-12", language="es"), "reopening-two-closures")
    page = preview(browse, "reabrir", "2027-01-25", "2027-02-12")
    check_look(page, "reopening-two-closures")
    assert page.texts("#lifted li") == [
        f"{PAINTING}; it remains in force February 13 to 26",
        f"{ROOF}; it remains in force December 1 to January 24",
    ]
    assert page.texts("#steps li") == [
        "Reopen Ash in term Spring, closed for “painting”: February 1, 2027 to February 12, 2027.",
        "Reopen Ash, closed for “roof”: January 25, 2027 to February 12, 2027.",
        "Move one section of term Spring back.",
    ]

    page.click("Back")
    check_look(page, "reopening-choice")
    page.uncheck(page.text("#closures label:last-child"))
    page.submit()
    page.click("Reopen, and move it back")
    assert page.text("#summary") == "Done. One section moved back."
    assert page.text("#lifted p") == "One closure was lifted:"
    assert page.texts("#lifted li") == [f"{ROOF}; it remains in force December 1 to January 24"]
    assert days_in(site, "Ash", "Chemistry")[:2] == ["2027-01-26", "2027-03-02"]


def test_a_reopening_asks_which_closure_ends_and_leaves_a_move_by_hand(site, visit):
    close(site, "2026-11-09", "2026-11-30", "painting")
    close(site, "2026-11-16", "2026-11-17", "asbestos")
    site.run("room", "move", "Elm", "Oak", "--on", "2026-11-23", "--reason", "piano")
    page = visit(closure_form("reabrir", ["Ash"]), language="en")

    def press(name):
        with page.expect_navigation():
            page.get_by_role("button", name=name).click()

    press("Preview")
    assert page.inner_text("p.error") == "Several closures cover these dates. Check those to lift."
    page.locator("#closures").get_by_label("painting").check()
    press("Preview")
    press("Reopen, and move it back")
    assert days_in(site, "Ash", "Algebra")[-4:] == ["2026-11-09", "2026-11-30", "2026-12-07", "2026-12-14"]
    assert days_in(site, "Oak", "Algebra") == ["2026-11-23"]


def test_an_outdated_preview_loses_its_button(site, browse):
    closing = preview(browse, "cerrar", "2026-11-09", "2026-11-20")
    steps = preview(browse, "cerrar", "2026-11-09", "2027-01-08")
    urls = closing.url, steps.url
    assert book(site, "Talk", "Fall", "2026-11-10 14-15", "Ash") == "ACCEPTED"
    steps.submit()
    closing.submit()
    assert "changed while the page was open" in closing.text(".refusal")
    assert "Talk" in closing.text("main")
    for url in urls:
        assert not browse(url).count("main button.main")

    closing.submit()
    reopening = preview(browse, "reabrir", "2026-11-09", "2026-11-20")
    close(site, "2026-11-16", "2026-11-17", "asbestos")
    reopening.submit()
    assert "Go back, and preview it again" in reopening.text(".refusal")
    assert not reopening.count("main button.main")


def test_the_forms_about_rooms_refuse_a_coordinator_before_they_are_filled_in(site, browse):
    coordinator = browse("/", "faculty:1")
    assert coordinator.get(closure_form("mover", ["Ash"])).status == 200
    for url in (closure_form("cerrar", ["Ash"]), closure_form("reabrir", ["Ash"]), "/periodos/cerrar?periodo=Fall"):
        assert coordinator.get(url).status == 403


def test_the_booking_form_says_that_a_room_is_closed(site, browse):
    close(site, "2026-11-09", "2026-11-20", "painting", "Oak")
    page = browse(
        "/pedir/aula?periodo=Fall&aula=Oak&fecha=2026-11-10&facultad=1&desde=14:00&hasta=15:00", language="en"
    )
    assert "Oak is closed at this time on" in page.text("main")
    assert "not free" not in page.text("main")


def test_undoing_a_closure_between_terms_moves_the_sections_of_both_terms_back(site, browse):
    dates = "--from", "2026-12-01", "--until", "2027-02-12"
    [result] = site.rows("room", "close", "Ash", *dates, "--reason", "roof", "--move", "--across-terms", "--yes")
    page = browse(f"/registro/{result['steps'][-1]['seq']}/deshacer", language="en")
    page.submit()
    assert page.text("#summary") == "Done. 2 sections moved back."


def test_reopening_within_one_term_names_only_what_is_still_closed_on_its_dates(site, browse):
    close(site, "2026-11-09", "2026-11-20", "floor")
    close(site, "2026-11-16", "2026-11-27", "lights")
    close(site, "2026-12-07", "2026-12-11", "windows")
    close(site, "2026-11-16", "2026-11-27", "other room", "Oak")
    page = preview(browse, "reabrir", "2026-11-16", "2026-11-27")
    lifted = [
        "“floor” (Ash, November 9 to 20); it remains in force November 9 to 15",
        "“lights” (Ash, November 16 to 27)",
    ]
    assert page.texts("#lifted li") == lifted
    page.submit()
    assert page.text("#summary") == "Done. One section moved back."
    assert page.texts("#lifted li") == lifted

    close(site, "2026-11-16", "2026-11-20", "heating")
    assert preview(browse, "reabrir", "2026-11-09", "2026-11-27").texts("#lifted li") == [
        "“floor” (Ash, November 9 to 15)",
        "“heating” (Ash, November 16 to 20)",
    ]


def test_the_command_names_the_closures_that_it_lifts(site):
    close_twice(site)
    reopen = "room", "reopen", "Ash", "--reason", "finished", "--from", "2027-02-08", "--until", "2027-02-12"
    [result] = site.rows(*reopen, "--across-terms", "--all", "--dry-run")
    lifted = [(closure["semester"], closure["reason"]) for closure in result["lifted_closures"]]
    assert lifted == [("Spring", "painting"), (YEAR, "roof")]

    output = " ".join(site.run(*reopen, "--term", "Spring", "--closure", result["lifted_closures"][0]["seq"]).split())
    assert f"{PAINTING}; it remains in force February 1 to 7 and February 13 to 26" in output
    assert "“roof”" not in output
    assert f"{ROOF}; it remains in force December 1 to February 7" in " ".join(site.run(*reopen).split())


@pytest.mark.parametrize(
    ("outer", "inner", "dates"),
    [
        (("2026-11-09", "2026-11-27"), ("2026-11-16", "2026-11-20"), "November 9 to 27"),
        (("2026-12-01", "2027-02-12"), ("2027-01-04", "2027-01-08"), "December 1 to February 12"),
    ],
)
def test_a_closure_within_another_says_that_it_is_recorded_too(site, browse, check_look, outer, inner, dates):
    close(site, *outer, "roof")
    page = preview(browse, "cerrar", *inner, rooms=["Ash", "Fir"])
    assert page.texts("#covering li") == [f"“roof” (Ash, {dates})"]
    assert "is recorded too" in page.text("#covering")
    check_look(preview(browse, "cerrar", *inner, language="es"), f"closure-within-another-{inner[0]}")
    assert not preview(browse, "cerrar", inner[0], "2027-02-19").count("#covering")


def test_a_closure_within_another_terms_closure_is_recorded_and_named(site, browse):
    close(site, "2026-12-01", "2027-02-12", "roof")
    page = preview(browse, "cerrar", "2027-02-01", "2027-02-05")
    assert not page.count("#covering")
    page.submit()
    assert "“works” (Ash, February 1 to 5)" in preview(browse, "reabrir", "2027-01-25", "2027-02-12").texts(
        "#lifted li"
    )


def test_today_counts_a_room_with_two_closures_once(site, browse):
    close_twice(site)
    site.cluster.set_time("2027-01-19 09:00")
    assert "1 room is or will be closed" in browse("/hoy", language="en").text("main")


def test_a_closure_within_the_next_term_can_be_reopened_from_its_result(browse):
    page = preview(browse, "cerrar", "2027-02-01", "2027-02-26")
    page.submit()
    page.click("Reopen")
    page.submit()
    assert page.texts("#lifted li") == ["“works” (Ash, February 1 to 26)"]


def test_the_first_listed_step_shows_that_the_year_could_not_be_opened(site, browse, monkeypatch):
    page = preview(browse, "cerrar", "2026-12-01", "2027-02-12")
    close_the_year_while_it_is_opened(site, monkeypatch)
    page.submit()
    states = [text.partition(":")[0] for text in page.texts("#steps b")]
    assert states == ["Failed", "Not done.", "Not done."]
    assert "Year" not in page.text("main")


def test_pages_of_closures_call_a_year_between_terms(site, browse):
    close(site, "2027-07-01", "2027-07-02", "paint", "Fir")
    assert book(site, "Talk", YEAR, "2027-01-05 14-15", "Ash") == "ACCEPTED"
    form = browse(closure_form("cerrar", ["Ash"], YEAR), language="en")
    assert form.text("#default-dates") == "Without “Until”, the closure ends on August 29, 2027."
    single = preview(browse, "cerrar", "2027-01-04", "2027-01-08", YEAR)
    assert "week" not in single.text("main")  # a year's weeks mean nothing to a user
    steps = preview(browse, "cerrar", "2026-12-01", "2027-01-08")
    assert steps.texts("main h2")[:2] == ["Term Fall", "Between terms"]
    for page in (form, single, steps):
        assert "Between terms" in page.text("main")
        assert "year" not in page.text("main").lower()


def test_a_move_into_a_room_that_a_year_has_closed_is_refused_in_the_pages_words(site, browse):
    page = browse(closure_form("mover", ["Ash"], destino="Oak"), language="en")
    close(site, "2026-12-01", "2027-02-12", "roof", "Oak")
    page.submit()
    assert "Oak is closed on 2026-12-07" in page.text("[role=alert]")


def test_undoing_a_closure_moves_its_sections_back(browse):
    page = preview(browse, "cerrar", "2026-11-09", "2026-11-20")
    page.submit()
    page.click("Undo")
    assert page.text("#summary") == "One section moves back. Nothing has changed yet."
    page.submit()
    assert page.text("#summary") == "Done. One section moved back."


def test_the_rooms_to_add_are_one_tab_stop_with_a_search(visit):
    page = visit(closure_form("cerrar", ["Ash"]), language="en")
    press = page.keyboard.press
    page.get_by_text("Add rooms").focus()
    for key in ("Enter", "Tab", "Tab", "ArrowDown", "ArrowDown", "Space", "Tab", "Tab"):
        press(key)
    assert page.evaluate("document.activeElement.name") == "motivo"
    assert page.inner_text("#chosen") == "Ash, Elm"

    page.get_by_label("Find a room or building").fill("sóuth fi")
    for key in ("Enter", "Tab", "Space"):
        press(key)
    assert page.locator("#room-checkboxes :is(label, button):visible").all_inner_texts() == ["Fir"]
    visit.check_look(page, "closure-room-search")
    page.get_by_role("button", name="Preview").click()
    page.get_by_role("heading", name="Close Ash, Elm, Fir").wait_for()
