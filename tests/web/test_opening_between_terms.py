"""An operator opens the time between terms, and coordinators and lecturers book it."""

from urllib.parse import urlencode
from uuid import uuid4

import pytest

from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import OpenRequest
from tests.web.fall_and_spring import ROOMS, YEAR, add_term, fall_and_spring, terms_of
from tests.web.requesters import linked_requester

COORDINATOR = "faculty:1", "program:1/*"
NEXT_YEAR = "Year 2027-08-30"
WINTER = "December 19, 2026 to January 17, 2027"


@pytest.fixture
def site(tmp_path_factory):
    with fall_and_spring(tmp_path_factory.mktemp("c")) as running:
        yield running


def save_rules(site, status=None, **fields):
    page = site.browse("/periodos", language="en")
    page.click(page.find("#between-terms").link("Edit the rules"))
    if status:
        page.check(f"[name=status][value={status}]")
    for name, value in fields.items():
        page.fill(f"#{name}", value)
    page.submit()
    return page


def set_dates(site, term, first, last):
    page = site.browse(f"/periodos/fechas?periodo={term}", language="en")
    page.fill("#desde", first)
    page.fill("#hasta", last)
    page.submit()
    return page


def rules_of(site, year):
    return site.rows("term", "rules", year)[0]["rules"]


def form_url(day, **fields):
    values = {"titulo": "Talk", "fecha": day, "desde": "18:00", "hasta": "20:00", "facultad": "1", "aula": "Oak"}
    return f"/pedir/aula?{urlencode(values | fields)}"


def test_terms_has_one_row_for_all_years_and_viewing_opens_none(site, check_look):
    page = site.browse("/periodos", language="en")
    assert page.texts("#between-terms td") == ["Between terms", "", "", WINTER, "Published · Edit the rules"]
    page.click(page.find("#between-terms").link("Edit the rules"))
    assert page.texts("#gaps li") == [WINTER]
    assert terms_of(site) == ["Fall", "Spring"]

    add_term(site, "Next fall", "2027-09-06", "2027-12-17")
    page = save_rules(site, "everyone")
    assert page.text("#gaps h2") == "Open dates" and page.texts("#gaps li") == [WINTER, "May 8 to September 5, 2027"]
    check_look(site.browse(page.url), "between-terms")
    assert terms_of(site)[-2:] == [YEAR, NEXT_YEAR]
    page.goto("/periodos")
    assert page.count("#terms tbody tr") == 4 and "Year" not in page.text("main")
    assert "Open to everyone" in page.text("#between-terms")


def test_lecturer_asks_while_no_term_takes_requests_and_a_coordinator_approves(site):
    lecturer = linked_requester(site, "ana@example.edu")
    assert lecturer.goto(form_url("2027-01-12")).status == 404
    save_rules(site, "everyone", hours="Mo-Fr 9-21")
    lecturer.goto("/pedir/aula")
    assert (lecturer.value("Date"), lecturer.value("From")) == ("2026-12-21", "09:00")
    lecturer.goto(form_url("2027-01-12"))
    lecturer.submit()
    assert "enviada" in lecturer.url

    coordinator = site.browse("/", *COORDINATOR, language="en")
    coordinator.click("Review")
    coordinator.click("Approve")
    lecturer.reload()
    assert lecturer.text("h1") == "Talk in Oak" and len(site.rows("allocations", "--term", YEAR)) == 1


def test_refusal_names_the_open_dates_and_who_can_book_others(site):
    save_rules(site, "everyone")
    lecturer = linked_requester(site, "ana@example.edu")
    for url, field, problem, remedy in (
        (form_url("2027-02-02"), "fecha", "You cannot book February 2, 2027.", "ask your faculty's coordinator."),
        (form_url("2027-06-15"), "fecha", "You cannot book June 15, 2027.", "ask an operator."),
        (form_url("2027-01-12", repetir="semanal", ultimo="2027-01-19"), "ultimo", "January 19", "ask an operator."),
    ):
        lecturer.goto(url)
        lecturer.submit()
        error = lecturer.text(f"#{field}-error")
        assert problem in error and f"{WINTER} (Between terms)" in error and error.endswith(remedy)
        assert lecturer.count("[name=aula][type=radio]") == 0


def test_series_between_terms_ends_with_its_gap(site):
    save_rules(site, "faculties")
    page = site.browse(form_url("2026-12-22", repetir="semanal"), *COORDINATOR, language="en")
    assert page.value("Until") == "2027-01-17"
    page.submit()
    assert "Oak is booked for 4 meetings" in page.text("main")

    page.click("Change the time")
    page.fill("Date", "2027-01-19")
    page.submit()
    assert f"Choose dates within {WINTER}" in page.text("main")


def test_schedule_offers_only_the_days_of_a_gap(site):
    save_rules(site, "everyone")
    lecturer = linked_requester(site, "ana@example.edu")
    lecturer.goto("/aulas?fecha=2027-01-12")
    assert lecturer.count("main a[href^='/pedir/aula?']") > 0
    lecturer.goto("/aulas?fecha=2027-06-15")
    assert lecturer.count("main a[href^='/pedir/aula?']") == 0


def test_new_dates_open_a_year_only_once_the_status_is_open(site):
    add_term(site, "Next fall")
    set_dates(site, "Next fall", "2027-09-06", "2027-12-17")
    assert terms_of(site) == ["Fall", "Spring", "Next fall"]
    set_dates(site, "Next fall", "2027-08-30", "2027-12-17")
    save_rules(site, "everyone", notice_hours="5")
    assert NEXT_YEAR not in terms_of(site)
    set_dates(site, "Next fall", "2027-09-06", "2027-12-17")
    assert rules_of(site, NEXT_YEAR) == rules_of(site, YEAR) | {"open_to": "everyone", "notice_hours": 5}

    save_rules(site, "published")
    assert [rules_of(site, year)["open_to"] for year in (YEAR, NEXT_YEAR)] == ["operators"] * 2


def test_year_without_any_requestable_room_is_open_only_to_faculties(site):
    assert "No term has a room" in save_rules(site, "everyone", request_rooms="Gym").text(".error")
    site.run("term", "between", "--open-to", "everyone", "--request-rooms", "Oak")
    site.cluster.set_time("2027-02-01 09:00")
    sender = Sender(site.cluster.config)
    for term in ("Spring", "Next fall"):
        assert sender.send(OpenRequest(str(uuid4()), term, ROOMS[:2]), OPERATOR).receipt
    site.run("term", "dates", "Next fall", "2027-09-06", "2027-12-17")
    assert [rules_of(site, year)["open_to"] for year in (YEAR, NEXT_YEAR)] == ["everyone", "faculties"]


def test_command_shows_and_sets_the_status(site):
    gap = {"first": "2026-12-19", "last": "2027-01-17"}
    assert site.rows("term", "between")[0]["gaps"] == [gap | {"open": False}]
    [result] = site.rows("term", "between", "--open-to", "faculties")
    assert (result["rules"]["open_to"], result["gaps"]) == ("faculties", [gap | {"open": True}])


def test_status_needs_a_term_with_dates_and_an_operator(tmp_path_factory):
    with fall_and_spring(tmp_path_factory.mktemp("c"), fall_dates=()) as site:
        assert "First set the dates of the current term, Fall" in save_rules(site, "everyone").text("[role=alert]")
        coordinator = site.browse("/periodos", *COORDINATOR)
        assert coordinator.post("/periodos/reglas/entre-periodos", {"status": "everyone"}).status == 403
        assert terms_of(site) == ["Fall", "Spring"]


def test_make_up_class_between_terms_is_in_its_class_s_week(site):
    site.run("request", "Algebra", 1, 0, "--faculty", 1, "--when", "Tu 10-12", "--account", "ana@example.edu")
    site.run("term", "between", "--open-to", "everyone", "--without-approval", "Oak")
    lecturer = linked_requester(site, "ana@example.edu")
    lecturer.goto(form_url("2027-01-12", titulo="Algebra"))
    lecturer.submit()
    assert "18:00" in site.browse("/aulas/semana?grupo=Algebra&fecha=2027-01-12", language="en").text("main")


def test_terms_that_ended_over_a_year_ago_are_behind_a_link(site):
    add_term(site, "Old", "2025-01-20", "2025-05-09")
    add_term(site, "Last", "2025-09-01", "2025-12-19")
    page = site.browse("/periodos", language="en")
    assert page.texts("#terms td:first-child a") == ["Last", "Spring", "Fall", "Between terms"]
    page.click("Show earlier terms")
    assert "Old" in page.texts("#terms td:first-child a") and not page.links("Show earlier terms")


def test_new_dates_name_the_bookings_between_terms_that_they_cover(site):
    for title, day in (("Early", "2027-01-05"), ("Late", "2027-01-12"), ("June", "2027-06-15")):
        site.browse(form_url(day, titulo=title)).submit()
    page = set_dates(site, "Spring", "2027-01-11", "2027-05-07")
    assert "One booking that was made between terms now falls within Spring: Late." in page.text("main")
    [warning] = site.rows("term", "dates", "Spring", "2027-01-11", "2027-06-25")[0]["warnings"]
    assert "within Spring: June." in warning


def test_room_is_edited_and_closed_from_the_shown_week_on(site):
    save_rules(site, "faculties")
    week = "/aulas/semana?aula=Oak&fecha=2027-01-12"
    page = site.browse(week, language="en")
    page.click("Edit the room")
    page.fill("Seats", "10")
    page.submit()
    page.submit()
    seats = {term: site.rows("room", "list", "--term", term)[-1]["seats"] for term in ("Fall", "Spring", YEAR)}
    assert seats == {"Fall": 40, "Spring": 10, YEAR: 10}

    page.goto(week)
    page.click("Close")
    assert page.value("From") == "2027-01-12" and "Fall" not in page.text("main")
    page.fill("Until", "2027-01-19")
    page.fill("Reason", "Painting")
    page.submit()
    page.submit()
    for day, is_free in (("2027-01-11", True), ("2027-01-12", False), ("2027-01-19", False), ("2027-01-20", True)):
        page.goto(form_url(day))
        assert ("Oak is closed" not in page.text("#rooms")) == is_free


def test_failed_step_names_the_saved_years_and_a_repeat_finishes(site):
    add_term(site, "Next fall", "2027-09-06", "2027-12-17")
    add_term(site, NEXT_YEAR)
    # The year cannot get its dates while it has all rooms at the time of this class.
    site.run("request", "Algebra", 1, 0, "--faculty", 1, "--when", "Mo 8-10", "--term", "Next fall")
    [fair] = site.rows("request", "Fair", 3, 0, "--faculty", 1, "--term", NEXT_YEAR)
    page = save_rules(site, "everyone")
    problem = page.text("[role=alert]")
    assert problem.startswith("The rules were saved for Between terms (2026–2027). The rules were not saved for")
    assert "Year" not in problem and "Not open yet" in page.texts("#gaps li")[1]

    site.run("release", fair["transaction_id"], "--faculty", 1, "--reason", "mistake")
    page.submit()
    assert page.texts("#gaps li") == [WINTER, "May 8 to September 5, 2027"]
