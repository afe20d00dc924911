"""Schedules and their addresses follow the calendar, and show a year's bookings and closures on every date."""

from dataclasses import replace
from urllib.parse import urlencode, urlsplit

import pytest
from icalendar import Calendar

from nodes.config.web_interfaces import WebInterfaceConfig
from ops.lab.scratch_directory import find_free_base_port
from tests.api.client import Api
from tests.web.client import Client
from tests.web.in_process import web_server
from tests.web.requesters import TERM, ask, linked_requester, proxied_site

pytestmark = pytest.mark.slow

FALL, SPRING, DRAFT, YEAR = TERM, "Spring", "Intersession", "Year 2026-08-03"
NOVEMBER, JANUARY, FEBRUARY = "2026-11-04 07:00", "2027-01-06 07:00", "2027-02-03 07:00"
FACULTY = "faculty:1", "program:1/*"
CLASSES = {
    FALL: ("Algebra,A,30,Fr 8-10,Oak,ana@example.edu", "Botany,A,30,Tu 8-10,Elm,"),
    SPRING: ("Algebra,A,30,Fr 10-12,Elm,ana@example.edu", "Chemistry,A,30,Th 8-10,Oak,"),
    DRAFT: ("Secret,A,30,Mo Tu We Th Fr 16-17,Oak,",),
}
IN_THE_YEAR = """Course,Section,Title,Students,Date,Start,End,Room,accounts
Talk,,,30,2027-01-06,10:00,12:00,Oak,ana@example.edu
Choir,,,30,2026-11-04,18:00,19:00,Oak,
Botany,,Resit,30,2027-01-08,09:00,11:00,Elm,
Chemistry,A,Make-up,30,2027-06-03,09:00,10:00,Elm,
Recital,,,10,2027-02-03,09:00,10:00,Loft,
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """Fall is the current term, Spring is published, and the year closes Ash from November to February."""
    directory = tmp_path_factory.mktemp("c")
    rooms, courses = directory / "rooms.csv", directory / "list.csv"
    with proxied_site(directory / "c") as site:
        for term, first, last, rules in (
            (FALL, "2026-08-03", "2026-11-27", ("--open-to", "everyone")),
            (SPRING, "2027-01-20", "2027-05-07", ("--open-to", "everyone")),
            (DRAFT, "2027-01-11", "2027-01-15", ("--open-to", "operators")),
            (YEAR, "2026-08-03", "2027-08-01", ("--open-to", "operators", "--publish")),
        ):
            rooms.write_text("Room,Seats\nOak,40\nElm,40\nAsh,40\n" + ("Loft,10\n" if term == YEAR else ""))
            site.run("term", "open", term, "--rooms", rooms, "--yes")
            site.run("term", "dates", term, first, last)
            if term == YEAR:
                courses.write_text(IN_THE_YEAR)
            else:
                courses.write_text("\n".join(("Course,Section,Students,Hours,Room,accounts", *CLASSES[term])))
            site.run("import", courses, "--term", term, "--faculty", 1, "--keep-rooms", "--yes")
            site.run("term", "rules", term, *rules)
        site.run(
            "room", "close", "Ash", "--term", YEAR, "--from", "2026-11-02", "--until", "2027-02-12", "--reason", "roof"
        )
        make_up = ask(linked_requester(site, "ana@example.edu"), "Elm", "Algebra A", fecha="2026-08-27")
        site.browse(make_up).submit()
        site.wait_for_newest_event()
        yield site


@pytest.fixture(scope="module")
def api(site):
    return Api(site.cluster)


def public_page(site, now, path="", language="en", **query):
    site.cluster.set_time(now)
    return site.browse(f"/horario{path}?{urlencode(query)}", language=language, signed_in=False)


def staff_page(site, now, path, language="en"):
    site.cluster.set_time(now)
    return site.browse(path, language=language)


def shown_date(page):
    return page.value("[name=fecha]")


def events_of(response):
    assert response.status == 200
    return Calendar.from_ical(response.content).walk("VEVENT")


def places(response):
    return {f"{event.start:%F} {event['LOCATION']}" for event in events_of(response)}


def feed(site, *subject):
    url = site.run("web", "calendar", "new", *subject).strip()
    site.wait_for_newest_event()
    return site.browse("/horario", signed_in=False).get(urlsplit(url).path)


def test_day_grid_between_terms_shows_today_with_the_bookings_and_closures_of_the_year(site, check_look):
    page = public_page(site, JANUARY)
    assert shown_date(page) == "2027-01-06"
    assert page.text(".page-head .lead").startswith("Between terms. Term Spring runs from January 20")
    assert "Talk" in page.find(".room-row", "Oak").text()
    assert "Closed" in page.find(".room-row", "Ash").text()
    assert YEAR not in page.response.text
    check_look(public_page(site, JANUARY, language="es"), "day-between-terms")


def test_without_a_year_for_today_pages_open_on_the_nearest_day_of_a_term(site):
    assert shown_date(public_page(site, "2026-07-15 07:00")) == "2026-08-03"


@pytest.mark.parametrize("path", ["/aulas", "/aulas/semana?aula=Elm"])
def test_only_an_operator_can_book_a_free_time_between_terms(site, path):
    page = staff_page(site, JANUARY, path)
    url = page.find_all(".slot a")[0]["href"]
    assert "fecha=2027-01-06" in url
    assert "periodo" not in url
    assert "Outside the term" not in page.text()
    assert YEAR not in page.text()
    assert not site.browse(path, *FACULTY).count(".slot a")


def test_lecturer_is_told_that_requests_are_not_taken_between_terms(site):
    site.cluster.set_time(JANUARY)
    page = linked_requester(site, "ana@example.edu")
    page.goto("/aulas")
    assert "Rooms cannot be requested for this date." in page.text(".page-head")
    assert not page.count(".slot a")


def test_week_in_which_a_term_begins_has_the_rules_of_each_day(site):
    site.cluster.set_time(JANUARY)
    page = site.browse("/aulas/semana?aula=Elm&fecha=2027-01-18", *FACULTY, language="en")
    assert [bool(day.count(".slot a")) for day in page.find_all("[data-column]")] == [False, False, True, True, True]


def test_operator_can_book_a_date_that_has_no_year_yet(site, check_look):
    path = "/aulas?fecha=2027-09-01&desde=10:00"
    page = staff_page(site, JANUARY, path, "es")
    assert page.find("#book")["href"] == "/pedir/aula?fecha=2027-09-01&desde=10:00&hasta=11:00"
    check_look(page, "day-without-a-year")
    assert not site.browse(path, *FACULTY).count("#book")
    assert not site.browse("/aulas").count("#book")


@pytest.mark.parametrize("now", [NOVEMBER, JANUARY, FEBRUARY])
def test_closure_of_the_year_is_in_every_week_and_leads_to_the_year(site, now):
    page = staff_page(site, now, "/aulas/semana?aula=Ash")
    assert page.text(".closure-note") == "Ash is closed: November 2 to February 12 (roof)"
    assert "periodo=Year+2026-08-03" in page.find_all(".entry.is-closed a")[0]["href"]


@pytest.mark.parametrize(
    ("now", "room", "name"), [(NOVEMBER, "Oak", "Choir"), (JANUARY, "Oak", "Talk"), (FEBRUARY, "Loft", "Recital")]
)
def test_week_door_sign_and_feed_of_a_room_show_the_bookings_of_the_year(site, api, now, room, name):
    assert name in public_page(site, now, "/semana", aula=room).text("#schedule")
    assert [meeting["program"] for meeting in api.get("/day", room=room)["classes"]] == [name]
    for response in (feed(site, room), site.browse("/horario").get(f"/horario/semana.ics?aula={room}")):
        summaries = {event["SUMMARY"] for event in events_of(response)}
        assert name in summaries
        assert "Secret A" not in summaries


def test_printed_door_sign_lists_the_bookings_and_closures_of_the_year(site):
    notes = {
        room: staff_page(site, NOVEMBER, f"/aulas/semana?aula={room}&vista=tipica").texts(".closure")
        for room in ("Oak", "Ash", "Elm")
    }
    assert notes == {
        "Oak": ["Choir: November 4, 18:00–19:00"],
        "Ash": ["Closed, November 4 to 27"],
        "Elm": [],
    }


def test_visitor_sees_the_year_but_not_the_draft_that_contains_today(site, api):
    now = "2027-01-13 07:00"
    assert "Secret" in staff_page(site, now, "/aulas").text("#schedule")
    for page in (
        public_page(site, now),
        public_page(site, now, "/semana", aula="Oak"),
        public_page(site, now, "/buscar", q="A"),
    ):
        assert page.response.status == 200
        assert "Secret" not in page.response.text
        assert DRAFT not in page.response.text
    for path in ("/semana", "/semana.ics"):
        assert public_page(site, now, path, grupo="Secret A").response.status == 404
    visitor = api.token("visitor")
    for path in ("/day?room=Oak", "/rooms?free_for=30", "/rooms?free_at=2027-01-13+10:00-11:00"):
        reply = api.call("GET", path, token=visitor)
        assert reply.status == 200
        assert b"Secret" not in reply.content
        assert DRAFT.encode() not in reply.content


@pytest.mark.parametrize(("day", "start", "end"), [("2027-01-06", "10:00", "11:00"), ("2026-11-04", "18:00", "19:00")])
def test_search_for_a_free_room_omits_what_the_year_has_booked_or_closed(site, api, day, start, end):
    now = f"{day} {start}"
    free = {"Elm", "Loft"} if day == "2027-01-06" else {"Elm"}
    assert set(public_page(site, now, fecha=day, desde=start).texts(".room-name h3")) == free
    for search in ({"free_at": f"{day} {start}-{end}"}, {"free_for": 30}):
        reply = api.get("/rooms", **search)
        assert {row["room"] for row in reply["rooms"]} == free
        assert reply["term"] == FALL
    assert api.get("/rooms")["term"] == FALL
    page = staff_page(site, now, f"/aulas?{urlencode({'cuando': f'{day} {start}-{end}'})}")
    assert page.count(".room.free[href]") == len(free)


def test_saved_addresses_of_a_class_follow_the_calendar(site):
    results = public_page(site, NOVEMBER, "/buscar", q="Algebra A")
    weeks = [f"/horario/semana?grupo=Algebra+A~{term}~1" for term in (FALL, SPRING)]
    assert [link["href"] for link in results.find_all("#classes p a")] == weeks
    assert [link["href"] for link in results.find_all(".add-class")] == [f"{week}&propio=si" for week in weeks]
    week = public_page(site, NOVEMBER, "/semana", grupo="Algebra A", periodo=FALL, fecha="2026-10-01")
    assert week.link("This week")["href"] == "/horario/semana?grupo=Algebra+A"
    assert week.link("Download")["href"] == "/horario/semana.ics?grupo=Algebra+A&completo=si"
    assert public_page(site, NOVEMBER, "/buscar", q="Oak").url.endswith("/horario/semana?aula=Oak")
    assert public_page(site, NOVEMBER).find(".entry a", "Choir")["href"] == "/horario/semana?programa=Choir"


@pytest.mark.parametrize(
    ("now", "section", "day", "button", "entry"),
    [
        (NOVEMBER, "Algebra A", "2026-11-04", "This week", "Oak"),
        (JANUARY, "Algebra A", "2027-01-22", "Upcoming", "Elm"),
        (FEBRUARY, "Algebra A", "2027-02-03", "This week", "Elm"),
        (NOVEMBER, "Chemistry A", "2027-01-21", "Upcoming", "Oak"),
        ("2027-06-01 07:00", "Chemistry A", "2027-06-03", "This week", "Make-up"),
        (JANUARY, "Botany A", "2027-01-08", "This week", "Resit"),
        ("2027-09-01 07:00", "Algebra A", "2026-11-27", "End of term", "Oak"),
    ],
)
def test_week_of_a_class_opens_on_this_week_or_on_its_next_meeting(site, now, section, day, button, entry):
    page = public_page(site, now, "/semana", grupo=section)
    assert shown_date(page) == day
    assert page.text("#home-week") == button
    assert entry in page.text(".entry")


def test_week_of_a_class_that_has_ended_leads_to_its_last_meeting(site, check_look):
    page = public_page(site, FEBRUARY, "/semana", grupo="Botany A")
    assert shown_date(page) == "2027-02-03"
    page.click("Go to Friday, January 8")
    assert "Resit" in page.text(".entry")
    check_look(public_page(site, JANUARY, "/semana", "es", grupo="Algebra A"), "class-between-terms")


def test_calendar_of_a_class_joins_those_of_its_terms(site):
    page = public_page(site, JANUARY)

    def uids(**query):
        response = page.get(f"/horario/semana.ics?{urlencode({'grupo': 'Algebra A', **query})}")
        return sorted(event["UID"] for event in events_of(response))

    fall, spring = uids(periodo=FALL), uids(periodo=SPRING)
    assert (len(fall), len(spring)) == (15, 16)
    assert uids() == sorted({*fall, *spring})
    assert "2027-01-08 Elm" in places(page.get("/horario/semana.ics?grupo=Botany+A"))
    assert "2027-01-08 Elm" not in places(page.get(f"/horario/semana.ics?grupo=Botany+A&periodo={FALL}"))


def test_calendar_stays_valid_after_the_only_term_of_its_class_is_closed(site, tmp_path):
    rooms = tmp_path / "rooms.csv"
    rooms.write_text("Room,Seats\nPool,40\n")
    site.run("term", "open", "Summer", "--rooms", rooms, "--yes")
    site.run("term", "dates", "Summer", "2027-10-04", "2027-10-08")
    site.run("request", "Diving", 1, 0, "--faculty", 1, "--when", "Mo 8-9", "--term", "Summer")
    site.wait_for_newest_event()
    page = site.browse("/horario", signed_in=False)
    assert len(events_of(page.get("/horario/semana.ics?programa=Diving"))) == 1
    site.run("term", "close", "Summer", "--drop-meetings", "--yes")
    site.wait_for_newest_event()
    assert events_of(page.get("/horario/semana.ics?programa=Diving")) == []
    assert page.get("/horario/semana.ics?programa=Divng").status == 404


def test_feed_of_a_course_has_its_make_up_classes(site):
    response = feed(site, "--program", "Algebra")
    assert "2026-08-27 Elm" in places(response)
    assert places(response) == places(site.browse("/horario").get("/horario/semana.ics?programa=Algebra"))


def test_my_week_groups_classes_by_term(site, check_look):
    site.cluster.set_time(NOVEMBER)
    page = linked_requester(site, "ana@example.edu")
    page.goto("/mi-semana")
    lines = page.texts("#bookings :is(h3, li > a)")
    assert lines == [FALL, "Algebra A", "Algebra A", SPRING, "Algebra A", "Between terms", "Talk"]
    check_look(page, "my-week-by-term")


def test_utilization_subtracts_the_closures_of_the_year_but_not_its_bookings(site, check_look):
    page = staff_page(site, NOVEMBER, "/reparto?por=aula")
    figures = {row.texts("td")[0]: row.texts("td")[3:5] for row in page.find_all("#use tbody tr")}
    # Ash is closed for the last 4 of 17 weeks, and Oak's hours are those of Algebra alone.
    assert (figures["Ash"][0], figures["Oak"]) == ("45.9", ["60", "1.6"])
    assert "are not counted" in page.text("#overlap")
    page = staff_page(site, JANUARY, "/reparto", "es")
    assert page.text("main > p.small:first-of-type") == SPRING
    check_look(page, "utilization-with-a-year")


def test_calendar_of_a_class_is_unavailable_without_a_log(site, tmp_path):
    config = site.cluster.config
    servers = tuple(replace(server, data=tmp_path / server.name) for server in config.servers)
    port = find_free_base_port(2)
    interface = WebInterfaceConfig("b", f"http://127.0.0.1:{port + 1}", port, None, is_required=True)
    with web_server(site.cluster.directory, replace(config, servers=servers), interface):
        response = Client(interface.url).get("/horario/semana.ics?grupo=Algebra+A")
    assert (response.status, response.headers["Retry-After"]) == (503, "60")


@pytest.mark.parametrize(("day", "name"), [("2026-11-04", "Choir"), ("2027-01-06", "Talk")])
def test_command_lists_the_bookings_of_the_year_on_a_date(site, day, name):
    assert name in site.run("room", "week", "Oak", "--on", day)
