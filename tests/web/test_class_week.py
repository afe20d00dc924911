"""Students find a class's exams and make-up classes, and the registrar sees whom publishing or a break affects."""

import re
from urllib.parse import urlencode

import pytest
from icalendar import Calendar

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
