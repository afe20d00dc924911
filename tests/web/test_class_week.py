"""Students find a class's exams and make-up classes, and the registrar sees whom publishing or a break affects."""

import re
from urllib.parse import urlencode

import pytest
from icalendar import Calendar
from playwright.sync_api import expect

from tests.web.requesters import TERM, ask, linked_requester, open_term, proxied_site

CLASSES = """Course,Section,Title,Students,Hours,Room,accounts
GEO 210,A,Física del Suelo,30,Mo We 8-9,A-1,ana@example.edu
GEO 210,B,Física del Suelo,30,Tu 8-9,A-1,ben@example.edu
ART 100,A,Drawing,30,Fr 8-9,A-1,eva@example.edu
"""
EXAMS = """Course,Section,Title,Students,Date,Start,End
GEO 210,,Final exam,310,2026-11-26,09:00,10:00
GEO 210,B,Quiz,30,2026-11-27,09:00,10:00
ART 100,,Portfolio review,70,2026-11-25,09:00,10:00
"""
ENDS_EARLY = "--until", "2026-09-30"
"""The tests share a term, and one counts the meetings that a break in October cancels."""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("c")
    with proxied_site(directory / "c") as site:
        open_term(site)
        for text, options in ((CLASSES, ()), (EXAMS, ("--spread", "--list", "exams"))):
            (directory / "list.csv").write_text(text, encoding="utf-8")
            site.run("import", directory / "list.csv", "--faculty", 1, *options, "--yes")
        site.run("request", "GEO 210", 1, 0, "--faculty", 1, "--when", "Th 18-19")
        yield site


def public_page(site, path, language="en", **query):
    site.wait_for_newest_event()
    return site.browse(f"/horario{path}?{urlencode(query)}", language=language, signed_in=False)


def calendar_rooms(page, day):
    events = Calendar.from_ical(page.click("Download").content).walk("VEVENT")
    return [event["LOCATION"] for event in events if f"{event.start:%F}" == day]


def test_week_shows_only_approved_requests_of_the_lecturer_with_the_name_of_the_class(site):
    for account, room, title, is_approved in (
        ("ana", "A-21", "geo 210 a", True),
        ("ana", "A-22", "GEO 210 A", False),
        ("ana", "A-23", "Office hours", True),
        ("ben", "A-24", "GEO 210 A", True),
    ):
        url = ask(linked_requester(site, f"{account}@example.edu"), room, title, fecha="2026-08-28")
        if is_approved:
            site.browse(url).submit()
    for subject in ({"grupo": "GEO 210 A"}, {"programa": "GEO 210"}):
        page = public_page(site, "/semana", **subject)
        [card] = page.texts(".entry.is-single")
        assert "A-21" in card
        assert "example.edu" not in page.response.text
        assert calendar_rooms(page, "2026-08-28") == ["A-21"]
    for query in ("suelo", "geo 210 a"):
        results = public_page(site, "/buscar", q=query).text("#classes")
        assert results.count("A-21") == 1
        assert "A-22" not in results and "A-23" not in results
    assert "A-24" not in public_page(site, "/buscar", q="suelo").text("#classes")
    assert "A-22" not in site.browse("/aulas/semana?grupo=GEO 210 A").text("#schedule")
    assert not public_page(site, "/semana", grupo="GEO 210 B").count(".entry.is-single")
    section = next(row for row in site.rows("allocations") if (row["program"], row.get("group")) == ("GEO 210", "A"))
    site.run("change", section["transaction_id"], "--account", "luis@example.edu", "--whole-term")
    assert "A-21" in public_page(site, "/semana", grupo="GEO 210 A").text(".entry.is-single")


def test_exam_of_the_course_is_one_card_with_all_its_rooms(site, check_look):
    page = public_page(site, "/semana", grupo="GEO 210 A", fecha="2026-11-26")
    assert page.texts(".entry b") == ["GEO 210 A", "GEO 210 A", "◆ Final exam"]
    assert calendar_rooms(page, "2026-11-26")
    closed, *kept = re.split("[,;] ", page.texts(".entry.is-single .entry-details span")[0])
    assert len(kept) >= 6

    site.run("room", "close", closed, "--on", "2026-11-26", "--move", "--reason", "leak")
    page = public_page(site, "/semana", "es", grupo="GEO 210 B", fecha="2026-11-26")
    assert page.texts(".entry b") == ["GEO 210 B", "◆ Final exam", "◆ Quiz"]
    card = page.find(".entry", "Final exam")
    assert card.text("em").endswith(f"en lugar de {closed}")
    assert set(kept) < set(re.split("[,;] ", card.texts(".entry-details span")[0]))
    check_look(page, "class-week")
    links = card.find_all(".entry-room a")
    assert {name.partition(" (")[0] for name in kept} < {link.text() for link in links}
    page.click(links[-1])
    assert page.text("h1") == links[-1].text() and page.count(".entry", "Final exam")


def test_cancelled_exam_stays_in_the_week(site):
    page = site.browse("/aulas/buscar?q=portfolio", language="en")
    page.click(page.find("#classes p a"))
    page.click(page.find("#meeting button", "Cancel"))
    page.submit()
    week = public_page(site, "/semana", grupo="ART 100 A", fecha="2026-11-25")
    assert week.find(".entry", "Portfolio review").text("em") == "Cancelled"


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("geo 210 exam", ["GEO 210"]),
        ("EXAM, geo210", ["GEO 210"]),
        ("suelo fisi b", ["GEO 210 B"]),
        ("rawin", ["ART 100 A"]),
        ("drawing exam", []),
        ("geo xam", []),
        ("geo ana", []),
        ("- -", []),
    ],
)
def test_search_matches_the_beginnings_of_words(site, query, expected):
    assert public_page(site, "/buscar", q=query).texts("#classes p a") == expected


def test_day_is_filtered_word_by_word(site):
    assert public_page(site, "", q="suelo geo").texts(".is-match b") == ["GEO 210 A"]


def test_name_of_a_room_leads_to_its_week_although_its_words_match_a_class(site):
    assert public_page(site, "/buscar", q="a 1").text("h1") == "A-1"


def test_publishing_gives_the_address_for_students(site, check_look):
    page = site.browse(f"/periodos/reglas?periodo={TERM}")
    page.check("[value=draft]")
    page.submit()
    assert "no lo ven" in page.text("#visibility")
    assert not page.count("#visibility a")
    page.check("[value=everyone]")
    page.submit()
    assert "GEO 210 A" in site.browse(page.text("#visibility a"), signed_in=False).text("main")
    check_look(page, "published")


def test_break_in_a_running_term_is_previewed(site, check_look):
    page = site.browse(f"/periodos/fechas?periodo={TERM}")
    page.fill("#pausa", 'Paro "<b>"')
    page.fill("#inicio", "2026-10-05")
    page.fill("#fin", "2026-10-07")
    page.click("Agregar receso")
    assert page.text("#date-effects h2") == "Este receso cancela 3 clases de 2 grupos."
    assert "el correo no está configurado" in page.text("#date-effects")
    check_look(page, "break-preview")
    page.click("Volver a las fechas")
    assert not page.count("#breaks")
    page.click("Agregar receso")
    page.submit()
    assert 'Paro "<b>"' in page.text("#breaks")
    assert page.text("#effects summary").startswith("2 grupos")


def test_term_with_meeting_times_has_no_redundant_figures(site):
    page = site.browse("/periodos", language="en")
    assert "taken" not in page.text("#terms").lower()
    page.click("Utilization")
    assert page.texts("#shares th") == ["Faculty", "Rooms"]


def book(site, name, room, when, *options):
    """Book section 01 of a course, and return its transaction id."""
    transaction = f"{name}-{room}"
    site.run(
        "request", name, 1, 0, "--faculty", 1, "--group", "01", "--need", room, "--when", when,
        "--transaction-id", transaction, "--new", *options,
    )  # fmt: skip
    return transaction


def cancel(site, transaction, *options):
    site.run("release", transaction, "--faculty", 1, "--reason", "Away", *options)


def test_cancellations_stay_where_students_saw_the_meeting(site, visit):
    first = book(
        site, "Optics", "A-41", "Tu 11-12", "--from", "2026-09-01", *ENDS_EARLY, "--account", "olga@example.edu"
    )
    cancel(site, first, "--on", "2026-09-01")
    site.run("room", "move", "A-41", "A-42", "--from", "2026-09-02", "--reason", "Noise")
    site.run("change", first, "--on", "2026-09-15", "--when", "2026-09-16 11-12")
    cancel(site, first, "--on", "2026-09-16")
    lecturer = linked_requester(site, "olga@example.edu")
    url = ask(lecturer, "A-43", "Optics 01", fecha="2026-09-17")
    site.browse(url).submit()
    lecturer.goto(url)
    lecturer.click(lecturer.find("#cancel button"))

    page = visit.show(public_page(site, "/semana", grupo="Optics 01", fecha="2026-09-01"))
    expect(page.locator(".entry em")).to_have_text(["Cancelled"])
    for notes in (["A-42 instead of A-41"], ["Cancelled"] * 3):
        with page.expect_navigation():
            page.get_by_role("link", name="Next week").click()
        expect(page.locator(".entry em")).to_have_text(notes)
    room = public_page(site, "/semana", aula="A-43", fecha="2026-09-17")
    assert room.text(".entry em") == "Cancelled" and "Optics" not in room.response.text


def test_cancelled_exam_is_not_taken_for_its_class(site, visit):
    book(site, "Statics", "A-44", "We 11-12", *ENDS_EARLY)
    book(site, "Statics", "A-45", "2026-09-09 15-16", "--detail", "title=Statics quiz")
    site.run("room", "move", "A-45", "A-46", "--on", "2026-09-09", "--reason", "Noise")
    staff = site.browse("/aulas/buscar?q=statics+quiz", language="en")
    staff.click(staff.find("#classes p a"))
    booking_url = staff.url
    staff.click(staff.find("#meeting button", "Cancel"))
    staff.submit()
    staff.goto(booking_url)
    assert staff.text("h1") == "Statics quiz (Statics 01) was cancelled"

    page = visit.show(public_page(site, "/semana", grupo="Statics 01", fecha="2026-09-09"))
    expect(page.locator(".entry.is-changed b")).to_have_text(["Statics quiz"])
    expect(page.locator(".entry.is-weekly b")).to_have_text(["Statics 01"])
    for room, count in (("A-45", 0), ("A-46", 1)):
        assert public_page(site, "/semana", aula=room, fecha="2026-09-09").count(".entry") == count
    events = Calendar.from_ical(public_page(site, "/semana", grupo="Statics 01").click("Download").content).events
    [notice] = [event for event in events if "STATUS" in event]
    assert (notice["SUMMARY"], notice["LOCATION"]) == ("Cancelada / Cancelled: Statics quiz (Statics 01)", "A-46")


def test_requested_room_is_unavailable_and_is_forgotten_after_an_approval_elsewhere(site, visit):
    book(site, "Acoustics", "A-47", "Mo 12-13", *ENDS_EARLY, "--account", "ivo@example.edu")
    lecturer = linked_requester(site, "ivo@example.edu")
    url = ask(lecturer, "A-48", "Acoustics 01", fecha="2026-09-10", desde="15:00", hasta="16:00")
    page = visit.show(public_page(site, "", q="A-48", fecha="2026-09-10", desde="14:00"))
    expect(page.locator(".free-until")).to_have_text("Free until 15:00")
    expect(page.locator(".unavailable-time")).to_have_attribute("title", "Not available 15:00–16:00")
    expect(page.locator(".unavailable-time")).to_be_visible()
    assert not page.locator(".no-meetings").count() and "Acoustics" not in page.content()

    site.run("approve", url.rpartition("/")[2], "--room", "A-49")
    week = public_page(site, "/semana", grupo="Acoustics 01", fecha="2026-09-10")
    assert week.texts(".entry-room") == ["A-47", "A-49"] and "A-48" not in week.response.text
    assert not public_page(site, "/semana", aula="A-48", fecha="2026-09-10").count(".entry")
    lecturer.goto("/mi-semana?fecha=2026-09-10")
    assert lecturer.text("#day-2026-09-10").endswith("A-49 instead of A-48")


def test_student_is_told_the_building_and_that_a_whole_class_is_cancelled(site, visit):
    transaction = book(site, "Rhetoric", "Senate", "Tu 18-19")
    site.run("room", "move", "Senate", "Study", "--on", "2026-09-01", "--reason", "Leak")
    week = public_page(site, "/semana", grupo="Rhetoric 01", fecha="2026-09-01")
    assert week.text(".entry em") == "Study (Library) instead of Senate (Hall)"
    assert calendar_rooms(week, "2026-09-01") == ["Study (Library)"]
    for link in ("#next-class strong a", ".entry a"):
        page = visit.show(public_page(site, "/semana", grupo="Rhetoric 01"))
        expect(page.locator(link)).to_contain_text("Senate (Hall)")
        with page.expect_navigation():
            page.locator(link).click()
        expect(page.locator("h1")).to_have_text("Senate")

    cancel(site, transaction, "--whole-term")
    page = visit.show(public_page(site, "/semana", grupo="Rhetoric 01", fecha="2026-08-25"))
    expect(page.locator("#sections li > span")).to_have_text("Rhetoric 01 Cancelled")
    expect(page.locator(".entry em")).to_have_text(["Cancelled"])
    assert public_page(site, "/buscar", q="rhetoric").texts("#classes p + div b")[0] == "Cancelled"
