"""The search in the header, for staff, requesters and visitors, and the public calendar file."""

from urllib.parse import urlencode

import pytest
from icalendar import Calendar

from tests.process.running_cluster import aulario, find_free_base_port
from tests.web.in_process import in_process_cluster
from tests.web.requesters import ask, linked_requester
from tests.web.site import Site

SETTINGS = {"AULARIO_NOW": "2026-10-13 09:00"}
TERM = "Fall & Winter"
ROOMS = "Room,Building,Seats\nA-1,Main,40\nA-2,Main,40\nHall,Main,120\n"
COURSES = """Faculty,Course,Section,Title,Students,Hours,Room,Instructor
1,CDAE 2990,A,Food Systems,30,Tu Th 11:40-12:55,A-1,Noether
1,CDAE 2990,B,Food Systems,30,Fr 8-9,A-1,
1,CDAE 1000,A,Markets,30,Tu Th 7-8,A-1,
1,CDAE 1010,A,Trade,30,Tu Th 15-16,A-1,
1,HIST 101,A,World History,110,Tu 10-12,Hall,
1,HLTH 110,A,Public Health,101,Tu 10-12,Hall,
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("c")
    assert aulario("init", "--dir", directory, "--faculties", 1, "--base-port", find_free_base_port()).returncode == 0
    with (directory / "aulario.toml").open("a") as file:
        file.write("\n[web]\npublic_timetable = true\n")
    (directory / "rooms.csv").write_text(ROOMS)
    (directory / "courses.csv").write_text(COURSES)
    with in_process_cluster(directory, settings=SETTINGS) as cluster:
        site = Site(cluster)
        for term, first, last in (("Spring", "2027-01-11", "2027-04-30"), (TERM, "2026-10-05", "2026-11-13")):
            site.run("term", "open", term, "--rooms", directory / "rooms.csv", "--yes")
            site.run("term", "dates", term, first, last)
        site.run("term", "rules", TERM, "--open-to", "everyone")
        site.run("term", "rules", "Spring", "--open-to", "operators")
        site.run("import", directory / "courses.csv", "--term", TERM, "--keep-rooms", "--yes", code=1)
        request = "request", "--faculty", 1
        site.run(*request, "Secret draft", 1, 0, "--term", "Spring", "--when", "Mo 8-9")
        site.run(*request, "Secret party", 1, 0, "--term", TERM, "--when", "Tu 10-12", "--seats", 99, code=1)
        ask(linked_requester(site, "eva@example.edu"), "A-2", "Secret viva", fecha="2026-10-21")
        for section, action in (("CDAE 2990 A", "Move to another room"), ("CDAE 1010 A", "Cancel")):
            page = site.browse(f"/aulas/buscar?q={section}", language="en")
            page.click(page.find("#classes p a"))
            page.click(page.find("#meeting button", action))
            if page.count("[value=A-2]"):
                page.check("[value=A-2]")
                page.submit()
            page.submit()
        yield site


def search(page, text):
    page.fill("#site-search", text)
    page.press_enter("#site-search")
    return [" ".join(found.texts("p")) for found in page.find_all("#classes li")]


@pytest.fixture(params=["staff", "requester", "visitor"])
def page(request, site):
    if request.param == "requester":
        return linked_requester(site, "ana@example.edu")
    is_staff = request.param == "staff"
    return site.browse("/hoy" if is_staff else "/horario", language="en", signed_in=is_staff)


def test_classes_are_listed_with_their_next_meetings(page):
    search(page, "cdae")
    assert page.texts("#classes p a") == ["CDAE 1000 A", "CDAE 1010 A", "CDAE 2990 A", "CDAE 2990 B"]
    assert page.find("#classes li", "Trade").texts("p + div p") == [
        "Today, 15:00–16:00 · Cancelled",
        "Thursday, October 15, 15:00–16:00 · A-1 (Main)",
        "Tuesday, October 20, 15:00–16:00 · A-1 (Main)",
    ]
    assert page.find("#classes li", "2990 A").texts("p + div p")[0] == "Today, 11:40–12:55 · A-2 (Main), moved"
    assert search(page, "food sys") == search(page, "cdae2990")
    page.click(page.find_all("#classes p a")[0])
    assert page.text("h1").startswith("CDAE 2990 A")


def test_cancelled_meetings_on_later_days_are_listed(site, browse):
    request = "request", "--faculty", 1, "--term", TERM
    site.run(*request, "Optics", 1, 0, "--when", "We Fr 18-19", "--need", "Hall", "--transaction-id", "optics")
    site.run("release", "optics", "--faculty", 1, "--from", "2026-10-14", "--until", "2026-10-23", "--reason", "strike")
    site.run(*request, "Concert", 1, 0, "--when", "2026-10-17 18-19")
    page = browse("/hoy", language="en")
    search(page, "optic")
    assert page.texts("#classes p + div p") == [
        "Tomorrow, 18:00–19:00 · Cancelled",
        "Friday, October 16, 18:00–19:00 · Cancelled",
        "Wednesday, October 21, 18:00–19:00 · Cancelled",
        "Wednesday, October 28, 18:00–19:00 · Hall (Main)",
    ]
    search(page, "concer")
    page.click(page.find("#classes p a"))
    page.click(page.find("#meeting button", "Cancel"))
    page.submit()
    assert search(page, "concer") == ["Concert Saturday, October 17, 18:00–19:00 · Cancelled"]


def test_imported_section_without_a_room_is_found(page):
    (line,) = search(page, "HLTH 110")
    assert line.startswith("HLTH 110 A Public Health Today, 10:00–12:00 · no room yet")


def test_rooms_are_listed_and_a_whole_name_leads_to_the_week(page):
    search(page, "a-")
    assert {"A-1", "A-2"} <= set(page.texts("#schedules a"))
    search(page, "hall")
    assert page.text("h1") == "Hall"
    search(page, "<xq>")
    assert page.text("h1") == "Results for “<xq>”"
    assert "No class or room matches" in page.text("main")


def test_only_staff_and_owners_find_what_is_not_public(site, browse):
    staff = browse("/hoy", language="en")
    search(staff, "secret")
    assert sorted(staff.texts("#classes p a")) == ["Secret draft", "Secret party", "Secret viva"]
    assert search(staff, "noeth")[0].startswith("CDAE 2990 A")
    assert search(linked_requester(site, "eva@example.edu"), "secret") == [
        "Secret viva Wednesday, October 21, 14:00–15:00 · A-2 (Main), not confirmed"
    ]
    for page in (linked_requester(site, "ana@example.edu"), browse("/horario", language="en", signed_in=False)):
        for text in ("secret", "noeth", "eva@", "requests", "viva"):
            assert not search(page, text) and not page.count("#schedules"), text
        assert page.goto(f"{page.url.partition('?')[0]}?periodo=Spring&q=secret").status == 404


def test_class_of_another_term_names_its_term(browse):
    assert search(browse("/hoy", language="en"), "draft")[0].startswith("Secret draft Spring ")


def test_student_on_a_phone_sees_the_room_after_one_search_without_scrolling(visit):
    page = visit("/horario", language="en", width=390, signed_in=False)
    is_on_screen = "element => scrollY === 0 && element.getBoundingClientRect().bottom <= innerHeight / 2"
    assert page.locator("#site-search").evaluate(is_on_screen)
    page.fill("#site-search", "cdae 2990")
    page.keyboard.press("Enter")
    assert page.get_by_text("A-2 (Main), moved").evaluate(is_on_screen)


def test_public_week_offers_the_calendar_of_its_section(site, browse):
    page = browse("/horario", language="en", signed_in=False)
    search(page, "CDAE 2990 A")
    page.click(page.find("#classes p a"))
    file = page.click("Download")
    events = Calendar.from_ical(file.content).walk("VEVENT")
    meetings = sorted((f"{event.start:%m-%d}", event["LOCATION"]) for event in events)
    days = ("10-15", "10-20", "10-22", "10-27", "10-29", "11-03", "11-05", "11-10", "11-12")
    assert meetings == [("10-13", "A-2 (Main)"), *((day, "A-1 (Main)") for day in days)]
    assert len({event["UID"] for event in events}) == len(events)
    transaction_ids = {row["transaction_id"] for row in site.rows("allocations", "--term", TERM)}
    assert not any(text in file.text for text in ("Noether", *transaction_ids))
    for query in ({"aula": "A-2", "periodo": "Spring"}, {"programa": "Secret party"}, {"docente": "Noether"}):
        assert page.get(f"/horario/semana.ics?{urlencode(query)}").status == 404
    assert "Secret" not in page.get("/horario/semana.ics?aula=A-2").text


@pytest.mark.parametrize("language", ["es", "en"])
def test_look(browse, check_look, language):
    check_look(browse("/aulas/buscar?q=a", language=language), "search")
    for path, name in (("/buscar?q=cdae", "search"), ("", "day"), ("/semana?programa=CDAE 2990", "week")):
        check_look(browse(f"/horario{path}", language=language, signed_in=False), f"public-{name}")
