"""Closures that go beyond their term, or concern several terms, on the pages and the command line."""

import json
from datetime import date
from urllib.request import ProxyHandler, Request, build_opener

import pytest

from ops.web.actions.commands import CommandSender
from tests.process.running_cluster import WITHIN_S, aulario
from tests.web.two_terms import SETTINGS as SETTINGS
from tests.web.two_terms import YEAR, book, closure_form, days_in, import_courses, open_term, site_with_two_terms

WINTER = {"desde": "2026-12-01", "hasta": "2027-02-12"}
CLOSE = "room", "close", "Ash", "--reason", "new roof"
CLOSE_FOR_WINTER = *CLOSE, "--from", "2026-12-01", "--until", "2027-02-12", "--across-terms"
ALGEBRA_DAYS = ["2026-12-07", "2026-12-14"]
CHEMISTRY_DAYS = ["2027-01-19", "2027-01-26", "2027-02-02", "2027-02-09"]


@pytest.fixture
def site(tmp_path):
    with site_with_two_terms(tmp_path) as site:
        yield site


def preview(browse, action, rooms, language="en", **fields):
    page = browse(closure_form(action, rooms, **fields), language=language)
    page.submit()
    return page


def put_correction(site, token, **body):
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
    request = Request(f"{site.url}/api/corrections/c1", json.dumps(body).encode(), headers, method="PUT")
    with build_opener(ProxyHandler({})).open(request, timeout=WITHIN_S) as response:
        return json.load(response)


def event_count(site):
    return site.rows("log", "tail", "-n", 1)[0]["seq"]


def refusal_of(site, *arguments):
    """Run a command that must fail without changing anything, and return what it printed."""
    count = event_count(site)
    process = aulario(*arguments, "--dir", site.cluster.directory)
    assert process.returncode != 0
    assert event_count(site) == count
    return process.stdout + process.stderr


def test_closing_a_building_for_the_winter_moves_both_terms_and_opens_the_year(site, browse, check_look):
    count = event_count(site)
    check_look(preview(browse, "cerrar", ["Ash", "Elm"], "es", **WINTER), "closure-steps")
    page = preview(browse, "cerrar", ["Ash", "Elm"], **WINTER)
    assert page.texts("#steps li") == [
        "Take one section of term Fall out of the rooms.",
        "Take one section of term Spring out of the rooms.",
        "Close Ash, Elm: December 1, 2026 to February 12, 2027.",
    ]
    assert event_count(site) == count

    page.click("Close, and move 2 sections")
    assert page.text("#summary") == "Done. 2 sections got other rooms."
    # Elm is the first choice for a class in Ash, but it closes too.
    assert days_in(site, "Oak", "Algebra") == ALGEBRA_DAYS
    assert days_in(site, "Oak", "Chemistry") == CHEMISTRY_DAYS
    assert book(site, "Talk", "Spring", "2027-02-12 14-15", "Elm") == "DENIED"
    assert book(site, "Talk", "Spring", "2027-02-15 14-15", "Elm") == "ACCEPTED"
    open_term(site, "Winter", "2027-01-04", "2027-01-15")
    assert book(site, "Talk", "Winter", "2027-01-05 14-15", "Ash") == "DENIED"


def test_reopening_early_from_today_brings_back_the_classes_that_have_not_met_yet(site, browse):
    site.run(*CLOSE_FOR_WINTER, "--move", "--yes")
    site.cluster.set_time("2027-01-27 09:00")
    assert "December 1 to February 12 (new roof)" in browse("/aulas?aula=Ash", language="en").text("#detail")
    page = browse("/hoy", language="en")
    page.goto(page.find("#closed_room-action")["href"])
    page.click("Reopen")
    page.fill("Reason", "finished")
    page.submit()
    page.click("Reopen, and move it back")
    assert days_in(site, "Elm", "Chemistry") == CHEMISTRY_DAYS[:2]
    assert days_in(site, "Elm", "Algebra") == ALGEBRA_DAYS
    assert book(site, "Talk", "Spring", "2027-01-28 14-15", "Ash") == "ACCEPTED"


def test_reopening_without_dates_ends_the_closure_but_not_a_later_one(site, browse):
    site.run(*CLOSE_FOR_WINTER, "--move", "--yes")
    site.run(*CLOSE, "--from", "2027-07-01", "--until", "2027-07-09", "--across-terms")
    preview(browse, "reabrir", ["Ash"]).click("Reopen only")
    assert days_in(site, "Elm", "Chemistry") == CHEMISTRY_DAYS
    assert book(site, "Talk", "Spring", "2027-02-12 14-15", "Ash") == "ACCEPTED"
    assert book(site, "Talk", YEAR, "2027-07-02 14-15", "Ash") == "DENIED"

    site.run("room", "reopen", "Ash", "--reason", "not needed")
    assert book(site, "Talk", YEAR, "2027-07-02 14-15", "Ash") == "ACCEPTED"


def test_a_class_that_two_closures_displaced_in_turn_stays_in_its_first_room(site):
    site.run(*CLOSE_FOR_WINTER, "--move", "--yes")
    site.run("room", "close", "Elm", "--until", "2027-02-12", "--move", "--across-terms", "--reason", "paint")
    assert days_in(site, "Oak", "Chemistry") == CHEMISTRY_DAYS
    for room in ("Ash", "Elm"):
        site.run("room", "reopen", room, "--return", "--reason", "finished")
    assert days_in(site, "Ash", "Chemistry")[:4] == CHEMISTRY_DAYS


def test_counts_of_a_closure_and_its_reopening_agree_with_their_buttons(site, browse):
    import_courses(site, "Spring", "Chemistry,A,30,Tu 8-10,Ash", "Physics,A,30,Tu 8-10,Elm", "Law,A,30,Tu 8-10,Oak")
    assert browse(closure_form("cerrar", ["Oak"])).texts("legend") == ["South", "North"]
    page = preview(browse, "cerrar", ["Ash"], **WINTER)
    assert "One section finds no room for some or all meetings. 4 meetings lose their room." in page.text("#summary")
    page.click("Close, and move one section")
    page = preview(browse, "reabrir", ["Ash"], desde="2027-02-01")
    page.click("Reopen, and move it back")
    assert page.text("#summary") == "Done. One section moved back. One of them still has no room for other meetings."


def test_a_closure_in_two_years_is_stored_in_both_and_reopened_in_both(site):
    [result] = site.rows(*CLOSE, "--from", "2027-08-20", "--until", "2027-09-10", "--across-terms", "--yes")
    next_year = "Year 2027-08-30"
    assert [step["semester"] for step in result["steps"]] == [YEAR, next_year, YEAR, next_year]
    assert book(site, "Talk", YEAR, "2027-08-29 14-15", "Ash") == "DENIED"
    assert book(site, "Talk", next_year, "2027-08-30 14-15", "Ash") == "DENIED"
    site.run("room", "reopen", "Ash", "--all", "--reason", "not needed")
    assert book(site, "Talk", YEAR, "2027-08-29 14-15", "Ash") == "ACCEPTED"
    assert book(site, "Talk", next_year, "2027-09-10 14-15", "Ash") == "ACCEPTED"


def test_a_closure_within_the_next_term_needs_no_year(site):
    [result] = site.rows(*CLOSE, "--from", "2027-02-01", "--move", "--across-terms")
    assert [step["semester"] for step in result["steps"]] == ["Spring"]
    assert days_in(site, "Ash", "Chemistry") == CHEMISTRY_DAYS[:2]


def test_a_closure_from_today_leaves_another_terms_meeting_that_has_ended(site, browse):
    open_term(site, "Block", "2026-11-02", "2026-11-13")
    import_courses(site, "Block", "Drawing,A,30,We 8-10,Ash")
    site.cluster.set_time("2026-11-04 11:00")
    page = preview(browse, "cerrar", ["Ash"])
    page.submit()
    assert page.text("#summary").startswith("Done.")
    assert days_in(site, "Ash", "Drawing") == ["2026-11-04"]
    assert days_in(site, "Elm", "Drawing") == ["2026-11-11"]
    assert book(site, "Talk", "Block", "2026-11-04 14-15", "Ash") == "DENIED"


def test_a_class_without_a_room_can_take_an_alternative_unless_another_takes_it_too(site, browse):
    import_courses(site, "Spring", "Chemistry,A,30,Tu 8-10,Ash", "Physics,A,30,Tu 8-10,Elm", "Law,A,30,Tu 8-10,Oak")
    page = preview(browse, "cerrar", ["Ash", "Elm"], **WINTER)
    count = event_count(site)
    page.select("Room to use instead for Chemistry A", "Fir")
    page.select("Room to use instead for Physics A", "Fir")
    page.submit()
    assert page.text("[role=alert]").startswith("Nothing was changed")
    assert event_count(site) == count

    page.select("Room to use instead for Physics A", "Fir")
    page.submit()
    assert days_in(site, "Fir", "Physics") == CHEMISTRY_DAYS
    assert days_in(site, "Ash", "Chemistry")[0] == "2027-02-16"


def test_a_years_booking_that_loses_its_room_is_listed_under_today(site, browse):
    site.run("room", "close", "Fir", "--on", "2027-01-05", "--reason", "paint", "--across-terms", "--yes")
    choir = {"first": date(2026, 11, 5), "last": date(2027, 3, 25)}
    assert book(site, "Choir", YEAR, "Th 18-20", "Ash", **choir) == "ACCEPTED"
    preview(browse, "cerrar", ["Ash"], desde="2026-12-01", hasta="2026-12-04").submit()
    assert "Choir" in browse("/hoy", language="en").text("#no_room_on_some_dates")


def test_a_refused_step_leaves_the_rooms_open_and_a_new_preview_has_the_rest(site, browse, monkeypatch, check_look):
    send = CommandSender.send_admin_command

    async def send_after_a_colleague(self, role, request, *arguments):
        if getattr(request, "closes", ()):
            monkeypatch.setattr(CommandSender, "send_admin_command", send)
            book(site, "Talk", "Spring", "2027-01-20 14-15", seats=30)
        return await send(self, role, request, *arguments)

    page = preview(browse, "cerrar", ["Ash", "Elm"], **WINTER)
    monkeypatch.setattr(CommandSender, "send_admin_command", send_after_a_colleague)
    page.submit()
    assert "the rooms are still open" in page.text("#summary")
    assert page.texts("#steps b")[:2] == ["Done."] * 2
    assert "Talk" in page.text("#steps .problem")
    check_look(browse(page.url), "closure-stopped")

    undo = browse(page.links("Undo")[0]["href"], language="en")
    undo.submit()
    assert days_in(site, "Oak", "Algebra") == []

    page.click("Back to the form")
    page.submit()
    assert page.texts("#steps li") == [
        "Take one section of term Fall out of the rooms.",
        "Take one section of term Spring out of the rooms.",
        "Close Ash, Elm: December 1, 2026 to February 12, 2027.",
    ]
    assert "Chemistry" not in page.text("main")
    page.submit()
    assert days_in(site, "Oak", "Talk") == ["2027-01-20"]
    assert preview(browse, "cerrar", ["Ash", "Elm"], **WINTER).text("#summary").startswith("The rooms are already")


def test_a_booking_made_after_the_preview_stops_the_closure_before_its_first_step(site, browse):
    page = preview(browse, "cerrar", ["Ash"], **WINTER)
    book(site, "Talk", "Spring", "2027-01-20 14-15", "Ash")
    count = event_count(site)
    page.submit()
    assert page.text("[role=alert]").startswith("Nothing was changed")
    assert page.value("Until") == WINTER["hasta"]
    assert event_count(site) == count


def test_bad_closures_name_their_problem_and_change_nothing(site, browse):
    count = event_count(site)
    for fields, problem in [
        ({"desde": "2027-01-05"}, "2027-01-05 is in no term"),
        ({"hasta": "2099-01-05"}, "more than 5 years ahead"),
        ({"desde": "2027-01-05", "hasta": "2026-12-28"}, "is before the start date"),
        ({"desde": "2027-01-05", "hasta": "2027-01-06", "durante": "Fri 8-10"}, "on a weekday that these dates do not"),
        (WINTER | {"quedan": "1"}, "in use by Algebra A, Chemistry A"),
    ]:
        assert problem in preview(browse, "cerrar", ["Ash"], **fields).text("[role=alert]")
    assert event_count(site) == count
    assert "add --across-terms" in refusal_of(site, *CLOSE, "--until", "2027-02-12", "--move")
    assert "add --yes" in refusal_of(site, *CLOSE_FOR_WINTER, "--move")
    assert "no room Yew" in refusal_of(site, *CLOSE_FOR_WINTER, "Yew", "--move", "--yes")
    assert "Add --allow-unplaced" in refusal_of(site, *CLOSE_FOR_WINTER, "Elm", "Oak", "--move", "--yes")
    assert "repeat it without them" in refusal_of(site, *CLOSE_FOR_WINTER, "--transaction-id", "t1")


def test_a_dry_run_lists_the_steps_and_the_new_rooms(site):
    count = event_count(site)
    [result] = site.rows(*CLOSE_FOR_WINTER, "--move", "--dry-run")
    assert [(step["semester"], step["status"]) for step in result["steps"]] == [
        (term, "planned") for term in (YEAR, "Fall", "Spring", YEAR)
    ]
    assert len(result["sections"]) == 2
    assert event_count(site) == count


def test_reopen_acts_on_the_term_that_has_the_closure_and_names_one_that_remains(site):
    open_term(site, "Block", "2026-11-09", "2026-11-20")
    reopen = "room", "reopen", "Oak", "--reason", "finished"
    site.run("room", "close", "Oak", "--term", "Block", "--reason", "new floor")
    site.run(*reopen)
    assert book(site, "Talk", "Fall", "2026-11-10 14-15", "Oak") == "ACCEPTED"

    for term in ("Block", "Fall"):
        site.run("room", "close", "Oak", "--term", term, "--from", "2026-11-16", "--reason", "new floor")
    output = site.run(*reopen, "--closure", event_count(site))
    assert "Oak stays closed by term Block, November 16 to 20" in output
    assert "Oak open" not in output
    token = site.run("web", "token", "new", "sis", "--as", "operator:local").strip()
    assert (
        "Oak stays closed by term Block"
        in put_correction(site, token, term="Fall", reopens=["Oak"], reason="done")["warning"]
    )
    site.run(*reopen, "--across-terms")
    assert book(site, "Talk", "Fall", "2026-11-17 14-15", "Oak") == "ACCEPTED"


def test_closing_a_room_that_the_year_has_removed_is_refused(site, tmp_path):
    site.run("room", "close", "Oak", "--reason", "paint", "--on", "2027-01-05", "--across-terms", "--yes")
    (tmp_path / "year.csv").write_text("Room,Seats\nOak,40\n")
    site.run("term", "open", YEAR, "--rooms", tmp_path / "year.csv", "--yes")
    refusal = refusal_of(site, *CLOSE_FOR_WINTER, "--move", "--yes")
    assert "Traceback" not in refusal
    assert "no room" in refusal and "Ash" in refusal
