"""Book a room for dates in another term, between terms or across them, and for a class."""

from urllib.parse import urlencode
from uuid import uuid4

import pytest
from playwright.sync_api import expect

from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import OpenRequest
from tests.web.fall_and_spring import ROOMS, YEAR, add_term, fall_and_spring, terms_of
from tests.web.requesters import linked_requester

COORDINATOR = "faculty:1", "program:1/*"


@pytest.fixture
def site(tmp_path_factory):
    with fall_and_spring(tmp_path_factory.mktemp("c")) as running:
        yield running


def form_url(day, **fields):
    values = {"titulo": "Talk", "fecha": day, "desde": "18:00", "hasta": "20:00", "facultad": "1", "aula": "Oak"}
    return f"/pedir/aula?{urlencode(values | fields)}"


def open_form(site, day, *principals, **fields):
    return site.browse(form_url(day, **fields), *principals, language="en")


def book(site, day, **fields):
    page = open_form(site, day, **fields)
    page.submit()
    assert "is booked" in page.text("main")
    return page


def test_only_a_valid_booking_opens_its_year(site, check_look):
    page = open_form(site, "2027-01-06", aula="")
    assert page.text("#count") == "3 suitable rooms are free." and "calendar" not in page.text("main")
    page.press_enter("Title")
    assert terms_of(site) == ["Fall", "Spring"]
    check_look(site.browse(page.url), "book-between-terms")

    page.check("[name=aula][value=Oak]")
    page.submit()
    assert "Oak is booked" in page.text("main") and "Between terms" in page.text("main")
    assert terms_of(site) == ["Fall", "Spring", YEAR]

    later = open_form(site, "2027-06-15")
    later.fill("Date", "2027-02-02")
    later.submit()
    assert later.text(".lead").endswith("Spring")


def test_series_across_terms_ignores_breaks_and_needs_a_room_that_is_free_in_both(site, check_look):
    site.run("term", "dates", "Fall", "2026-08-31", "2026-12-18", "--pause", "2026-11-23..2026-11-27 Recess")
    book(site, "2026-12-01", aula="Elm")
    book(site, "2027-03-02")
    page = open_form(site, "2026-11-03", titulo="Choir", repetir="semanal", ultimo="2027-03-30")
    assert "also meets during the terms' breaks" in page.text("#across-terms")
    assert page.text("#count") == "One suitable room is free."
    check_look(site.browse(page.url), "book-in-year")
    page.submit()
    problem = page.text("#rooms [role=alert]")
    assert problem.startswith("Oak is not free at this time on March 2.") and problem.endswith("Nothing was booked.")
    assert "Ash is booked for 22 meetings" in book(
        site, "2026-11-03", aula="Ash", repetir="semanal", ultimo="2027-03-30"
    ).text("main")


def test_dates_that_no_year_can_take_are_explained_and_open_nothing(site):
    for day, until, message in (
        ("2027-08-03", "2027-09-28", "End it by August 29, 2027, and make a second booking from August 30, 2027."),
        ("2207-01-06", "", "January 6, 2207 is more than 5 years ahead"),
        ("2025-01-06", "", "January 6, 2025 is not within the term, August 31, 2026 to December 18, 2026. Choose a"),
    ):
        page = open_form(site, day, repetir="semanal", ultimo=until)
        page.submit()
        assert message in page.text(".error")
    assert terms_of(site) == ["Fall", "Spring"]


def test_interrupted_opening_is_finished(site):
    assert Sender(site.cluster.config).send(OpenRequest(str(uuid4()), YEAR, ROOMS), OPERATOR).receipt
    book(site, "2027-01-06")
    assert terms_of(site) == ["Fall", "Spring", YEAR]


def test_only_operators_book_between_terms_until_they_open_it(site):
    site.run("term", "rules", "Fall", "--open-to", "everyone")
    coordinator = open_form(site, "2027-01-06", *COORDINATOR)
    coordinator.submit()
    assert terms_of(site) == ["Fall", "Spring"]
    book(site, "2027-01-07")
    lecturer = linked_requester(site, "ana@example.edu")
    for page in (coordinator, lecturer):
        page.goto(form_url("2027-01-06", periodo=YEAR))
        page.submit()
        assert "ask an operator" in page.text("#fecha-error")


def test_no_year_is_offered_while_the_current_term_has_no_dates(tmp_path_factory):
    with fall_and_spring(tmp_path_factory.mktemp("c"), fall_dates=()) as site:
        assert "Term Fall has no dates yet" in open_form(site, "2027-01-06").text("main")
        assert "first set the dates of the current term" in open_form(site, "2027-01-06", periodo="Spring").text("main")


def test_form_proposes_the_first_date_that_its_user_can_book(site):
    add_term(site, "Summer")
    for today, path, proposed in (
        ("2027-01-06", "/pedir/aula", "2027-01-06"),
        ("2027-01-06", "/pedir/aula?periodo=Spring", "2027-01-18"),
        ("2027-01-06", "/pedir/aula?periodo=Fall", "2027-01-06"),
        ("2027-05-20", "/pedir/aula", "2027-05-20"),
    ):
        site.cluster.set_time(f"{today} 09:00")
        assert site.browse(path, language="en").value("Date") == proposed
    site.cluster.set_time("2027-01-06 09:00")
    assert site.browse("/pedir/aula", *COORDINATOR, language="en").value("Date") == "2027-01-18"


def test_resubmitted_form_gets_its_booking_after_a_term_took_the_date(site):
    page = open_form(site, "2027-06-15")
    form = page.url
    page.submit()
    booked = page.url
    add_term(site, "Summer", "2027-06-07", "2027-07-30")
    page.goto(form)
    page.submit()
    assert page.url == booked


def test_until_follows_the_term_of_the_date_unless_it_was_changed(site, visit):
    page = open_form(site, "2026-11-03", repetir="semanal")
    page.fill("Date", "2027-04-06")
    page.submit()
    assert "Oak is booked for 5 meetings" in page.text("main")

    form = visit(form_url("2026-11-03", repetir="semanal"), language="en")
    form.locator("#fecha").fill("2027-02-02")
    expect(form.locator("#ultimo")).to_have_value("2027-05-07")
    form.locator("#ultimo").fill("2027-03-30")
    form.locator("#fecha").fill("2026-11-03")
    expect(form.locator("#rooms .when")).to_have_text("22 meetings, November 3 to March 30")


def test_booking_in_a_year_is_moved_cancelled_and_booked_again(site, check_look):
    page = book(site, "2027-01-06")
    page.click("Change the time")
    page.fill("Date", "2027-02-03")
    page.submit()
    page.submit()
    assert page.text("#summary") == "Done."
    page.goto("/solicitudes")
    page.click("Talk")
    assert "February 3" in page.text("#meeting-title")
    check_look(site.browse(page.url), "booking-in-year")
    page.click("Cancel…")
    page.submit()
    page.click("Undo")
    page.submit()
    assert page.texts("#effects li") == ["Now meets February 3, 18:00–20:00, in Oak."]
    page.goto("/solicitudes")
    page.click("Talk")
    page.goto(f"{page.url}/liberar")
    page.fill("#motivo", "postponed")
    page.submit()
    page.goto("/solicitudes")
    page.click("Talk")
    page.click("Book again")
    page.submit()
    assert "Oak is booked" in page.text("main")
    assert YEAR not in site.browse("/pedir").texts("#periodo option")


def test_meeting_or_series_that_would_leave_its_term_leads_to_a_separate_booking(site, check_look):
    page = book(site, "2026-12-01", repetir="semanal")
    booking = page.url
    page.click("Change the time")
    assert page.field("Date")["max"] is None
    page.fill("Date", "2027-01-05")
    page.fill("To", "21:00")
    page.submit()
    check_look(page, "reschedule-outside-term")
    page.click("Book the new date")
    assert [page.value(name) for name in ("Title", "Date", "To", "Repeat")] == ["Talk", "2027-01-05", "21:00", ""]

    page.goto(booking)
    page.click("Edit the booking")
    check_look(site.browse(page.url), "edit-booking-later-dates")
    page.click("Book later dates separately")
    assert [page.value(name) for name in ("Date", "Repeat")] == ["2026-12-22", "semanal"]


def test_exam_with_a_class_is_in_the_week_of_that_class_only(site, tmp_path, visit):
    courses = tmp_path / "courses.csv"
    courses.write_text("Course,Section,Students,Hours,Room\nAlgebra,A,30,Mo 8-10,Elm\nAlgebra,B,30,Tu 8-10,Elm\n")
    site.run("import", courses, "--faculty", 1, "--keep-rooms", "--yes")
    book(site, "2026-11-11", titulo="Algebra A review")
    page = open_form(site, "2026-11-12", titulo="Midterm", clase="Algebra Z")
    assert page.texts("#classes option") == ["Algebra", "Algebra A", "Algebra B"]
    page.submit()
    assert "“Algebra Z” is not among the classes" in page.text("#clase-error")
    page = book(site, "2026-11-12", titulo="Midterm", clase="algebra a")
    assert page.text(".subtitle") == "Midterm"
    book(site, "2026-11-13", titulo="Final", clase="Algebra")

    def titles(section):
        text = site.browse(f"/aulas/semana?grupo={section}&fecha=2026-11-12").text("main")
        return [title for title in ("review", "Quiz", "Midterm", "Final") if title in text]

    assert (titles("Algebra A"), titles("Algebra B")) == (["Midterm", "Final"], ["Final"])
    [section] = [row for row in site.rows("allocations") if row.get("group") == "B"]
    site.run("change", section["transaction_id"], "--faculty", 1, "--name", "Honors")
    book(site, "2026-11-10", titulo="Quiz", clase="Honors")
    assert (titles("Algebra A"), titles("Honors")) == (["Midterm", "Final"], ["Quiz", "Final"])
    after_term = book(site, "2027-01-06", titulo="Resit", clase="Algebra A")
    assert (after_term.text("h1"), after_term.text(".subtitle")) == ("Algebra A in Oak", "Resit")
    weeks = {name: site.browse(f"/aulas/semana?grupo={name}&fecha=2027-01-06") for name in ("Algebra A", "Honors")}
    assert [name for name, week in weeks.items() if "Resit" in week.text("main")] == ["Algebra A"]
    after_term.goto(f"/solicitudes/{after_term.find('[name=solicitud]')['value']}/liberar")
    after_term.fill("#motivo", "postponed")
    after_term.submit()
    after_term.click("Book again")
    after_term.submit()
    assert after_term.text(".subtitle") == "Resit"

    form = visit(form_url("2027-02-02", facultad=""), language="en")
    form.locator("#fecha").fill("2026-11-19")
    expect(form.locator("#classes option")).to_have_count(3)
    form.locator("#clase").fill("Algebra A")
    form.locator("#clase").press("Tab")
    expect(form.locator("#facultad")).to_have_value("1")
