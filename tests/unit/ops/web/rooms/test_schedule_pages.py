"""The day grid and the week with real dates."""

import re
from datetime import date, timedelta
from html import unescape
from urllib.parse import parse_qsl, urlsplit

import pytest

from ops.cluster.sign_in_codes import create_sign_in_code
from ops.services.bookings.correction_effects import build_exact_amendment
from ops.web.authentication import UserSessions
from ops.web.rooms.pages.schedules import day as day_module
from projections.rooms.commands import CloseTerm, PlacementChange, Release
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requested_dates import without_meetings
from projections.rooms.queries.placements import PlacementQuery
from tests.unit.ops.web.dated_site import DETAILS, Site
from tests.unit.ops.web.dated_site import set_clock as set_clock
from tests.unit.rooms import spring_campus
from tests.unit.rooms.spring_campus import FROM_TODAY, OPERATOR, TERM, TODAY, SpringCampus, on

MONDAY = "2027-03-15"


@pytest.fixture
def campus():
    campus = SpringCampus()
    campus.book("algebra", seats=15, details=DETAILS)
    return campus


@pytest.fixture
def site(campus, tmp_path):
    return Site(campus, tmp_path)


def site_with_rooms(rooms, monkeypatch, tmp_path):
    monkeypatch.setattr(spring_campus, "ROOMS", Catalog.in_given_order(rooms))
    return Site(SpringCampus(), tmp_path)


def lines(site, url):
    """Return the markup of each room of a day grid, or of each day of a week, by its name."""
    parts = re.split(r"<div class=\"room-row\"|<section data-column", site.get(url))[1:]
    return {unescape(re.search(r">([^<]+)</a>", part)[1]): part for part in parts}


def entries(site, url):
    """Return the kind and tooltip of the entries of each room or day that has any."""
    pattern = r'class="entry is-(\w+)[^>]*><[^>]* title="([^"]*)"'
    found = {name: re.findall(pattern, markup) for name, markup in lines(site, url).items()}
    return {name: [f"{kind}: {unescape(title)}" for kind, title in items] for name, items in found.items() if items}


def queries(markup, path):
    urls = (urlsplit(unescape(href)) for href in re.findall(r'href="([^"]*)"', markup))
    return [dict(parse_qsl(url.query)) for url in urls if url.path == path and url.query]


def offered_times(site, url, room):
    return [f"{query['desde']}-{query['hasta']}" for query in queries(lines(site, url)[room], "/pedir/aula")]


def test_rooms_opens_with_the_grid_only_if_the_term_has_meeting_times(tmp_path):
    site = Site(SpringCampus(), tmp_path)
    site.campus.book("all-week", hours=())
    assert 'id="plan"' in site.get("/aulas")
    site.campus.book("algebra")
    assert "Wednesday, March 10" in site.text("/aulas")
    for query in ("vista=mapa", "aula=A1", "cuando=Mo 8-10", "estado=free"):
        assert 'id="plan"' in site.get(f"/aulas?{query}")


@pytest.mark.slow
def test_grid_agrees_with_the_list_of_meetings_on_every_date(campus, site):
    campus.book("botany", hours=parse_meeting_times(["MO 09:00-11:00", "TH 14:00-15:15"]), first="2027-03-01")
    campus.book("exam", hours=(), dates=(("2027-03-22", 480, 600),))
    campus.move("algebra", "A1", "A3", on(MONDAY))
    campus.amend("botany", on("2027-03-18"), dates=(("2027-03-19", 600, 675),))
    campus.amend("botany", on("2027-03-29"), cancels=True)
    campus.book("ended", hours=parse_meeting_times(["TU 08:00-09:00"]))
    campus.do(Release("ended", 1, OPERATOR, "ended", since=TODAY))
    site.read_log()
    query, total = PlacementQuery(site.follower.history, TERM), 0
    for offset in range(47):
        day = date(2027, 2, 22) + timedelta(offset)
        drawn = [
            (room, *map(int, times))
            for room, markup in lines(site, f"/aulas?fecha={day}").items()
            for times in re.findall(r"is-(?:weekly|single) sh(\d+) sm(\d+) eh(\d+) em(\d+)", markup)
        ]
        expected = [(one.room, *divmod(one.start, 60), *divmod(one.end, 60)) for one in query.meetings_on(day)]
        assert sorted(drawn) == sorted(expected), day
        total += len(drawn)
    assert total == 6 + 9 + 1 + 3


def test_kinds_of_entries_differ_in_more_than_color(campus, site):
    campus.book("talk", hours=(), dates=((MONDAY, 600, 660),), seats=30, details=(("title", "Open day"),))
    campus.amend("algebra", FROM_TODAY, seats=500)
    campus.correct(closes=("A3",), **on(MONDAY))
    url = f"/aulas?fecha={MONDAY}"
    assert entries(site, url) == {
        "A1": ["problem: Sistemas algebra, 8:00–10:00, 500 people, 20 seats, Rings, Noether <i>, 500 people"],
        "A2": ["single: Open day, 10:00–11:00, Sistemas talk, 30 people"],
        "A3": ["closed: Closed, all day, test"],
    }
    rooms = lines(site, url)
    assert "⚠" in rooms["A1"] and "◆" in rooms["A2"] and "<i>" not in rooms["A1"]
    assert entries(site, "/aulas?fecha=2027-03-08")["A1"][0].startswith("weekly")


def test_free_slots_offer_an_hour_and_never_overlap_a_meeting(campus, site):
    campus.book("botany", hours=parse_meeting_times(["MO 10:55-13:30"]), seats=15)
    campus.book("zoology", hours=parse_meeting_times(["MO 14:15-16:45"]), seats=15)
    url = f"/aulas?fecha={MONDAY}&puestos=12"
    assert offered_times(site, url, "A1") == ["10:00-10:55", "13:30-14:15", "17:00-18:00"]
    assert queries(lines(site, url)["A2"], "/pedir/aula")[0] == {
        "periodo": TERM,
        "aula": "A2",
        "fecha": MONDAY,
        "desde": "08:00",
        "hasta": "09:00",
        "personas": "12",
    }
    number = str(site.follower.history.decided[0])
    assert queries(site.get(url), "/reunion")[0] == {
        "solicitud": number,
        "fecha": MONDAY,
        "hora": "08:00",
        "aula": "A1",
    }


def test_past_times_closed_terms_and_readers_get_no_booking_links(campus, site):
    assert offered_times(site, f"/aulas?fecha={TODAY}", "A2")[0] == "09:00-10:00"
    assert offered_times(site, "/aulas?fecha=2027-03-09", "A2") == []
    operator = site.headers["cookie"]
    reader = UserSessions(site.config, site.directory).sign_in(create_sign_in_code(site.directory, "auditor:local"))
    site.headers["cookie"] = f"aulario-http={reader}"
    assert offered_times(site, f"/aulas?fecha={MONDAY}", "A2") == []
    site.headers["cookie"] = operator
    campus.set_log_time(TODAY)
    campus.do(CloseTerm(TERM, OPERATOR, drops_meetings=True))
    assert offered_times(site, f"/aulas?fecha={MONDAY}", "A2") == []
    assert list(entries(site, "/aulas?fecha=2027-03-08")) == ["A1"]


@pytest.mark.parametrize("query", [f"{TERM}&fecha={MONDAY}", f"{TERM}&fecha=2027-06-01", f"undated&fecha={MONDAY}"])
def test_grid_says_that_its_term_is_closed(campus, site, query):
    campus.book("other", term="undated")
    assert "is closed" not in site.text(f"/aulas?periodo={query}")
    for term in (TERM, "undated"):
        campus.do(CloseTerm(term, OPERATOR, drops_meetings=True))
    assert "is closed." in site.text(f"/aulas?periodo={query}")


@pytest.mark.parametrize(
    ("start", "end"), [("07:00", "08:00"), ("09:55", "10:30"), ("10:00", "12:05"), ("13:00", "14:00")]
)
def test_free_interval_finds_the_same_rooms_as_the_api(campus, site, start, end):
    campus.book("botany", hours=parse_meeting_times(["MO 12:00-13:00"]), seats=30)
    campus.correct(closes=("A3",), at=(Period(parse_meeting_times(["MO 10:00-11:00"])),))
    _, expected = site.free(f"free_at={MONDAY} {start}-{end}")
    url = f"/aulas?fecha={MONDAY}&desde={start}&hasta={end}"
    assert list(lines(site, url)) == expected
    assert re.search(rf"\b{len(expected)} rooms? (is|are) free", site.text(url))
    assert all(f"{start}-{end}" in offered_times(site, url, room) for room in expected)


def test_nearest_free_times_are_offered_if_no_room_is_free(campus, site):
    campus.book("large", hours=parse_meeting_times(["MO 09:00-16:30"]), seats=60)
    text = site.text(f"/aulas?fecha={MONDAY}&puestos=60&desde=14:00&hasta=15:00")
    assert "No matching room is free 14:00–15:00" in text
    assert re.findall(r"(\S+) · 1 room", text) == ["8:00–9:00", "16:30–17:30", "17:00–18:00"]


def test_filters_select_rooms_by_text_building_seats_and_features(monkeypatch, tmp_path):
    rooms = [
        Room("N1", "classroom", "North", 20, ("projector",)),
        Room("N2", "classroom", "North", 50, ("projector", "piano")),
        Room("S1", "lab", "South", 50),
    ]
    site = site_with_rooms(rooms, monkeypatch, tmp_path)
    site.campus.book("álgebra", seats=15, details=DETAILS)
    for query, expected in {
        "q=ALGEBRA": ["N1"],
        "q=rings": ["N1"],
        "q=noether": ["N1"],
        "q=lab": ["S1"],
        "q=n2": ["N2"],
        "q=none": [],
        "edificio=North": ["N1", "N2"],
        "puestos=50": ["N2", "S1"],
        "necesita=projector": ["N1", "N2"],
        "necesita=projector&necesita=piano": ["N2"],
        "edificio=North&puestos=30&desde=8": ["N2"],
    }.items():
        assert list(lines(site, f"/aulas?fecha={MONDAY}&{query}")) == expected, query
    assert "fecha=2027-03-16&amp;necesita=piano" in site.get(f"/aulas?fecha={MONDAY}&necesita=piano")


@pytest.mark.parametrize(
    ("query", "message"),
    [
        ("desde=25:00", "“25:00” is not a time"),
        ("desde=14:00&hasta=13:00", "must be later than the start"),
        ("hasta=13:00", "Enter the time from which"),
        ("puestos=many", "whole number"),
    ],
)
def test_invalid_filter_is_reported(site, query, message):
    assert message in site.text(f"/aulas?fecha={MONDAY}&{query}")


def test_dates_outside_the_term_lead_back_to_it(site):
    assert "Go to Friday, April 9" in site.text("/aulas?fecha=2027-06-01")
    assert lines(site, "/aulas?fecha=2027-06-01") == {}
    for text in ("tomorrow", "9999-12-31"):
        assert "is not a date" in site.get(f"/aulas?fecha={text}", 400)


def test_pages_keep_buildings_together(monkeypatch, tmp_path):
    monkeypatch.setattr(day_module, "PAGE_ROOMS", 3)
    names = ["A1", "A2", "B1", "B2", "C1", "C2", "C3", "C10"]
    site = site_with_rooms([Room(name, "classroom", name[0], 20) for name in names], monkeypatch, tmp_path)
    pages = [list(lines(site, f"/aulas?fecha={MONDAY}&pagina={number}")) for number in (1, 2, 3, 4)]
    assert pages == [["A1", "A2"], ["B1", "B2"], ["C1", "C2", "C3"], ["C10"]]


def test_joined_room_and_its_parts_block_each_other(monkeypatch, tmp_path):
    rooms = [Room(name, "classroom", "A", 30) for name in ("A1", "A2")]
    site = site_with_rooms([*rooms, Room("A1+A2", "classroom", "A", 60, parts=("A1", "A2"))], monkeypatch, tmp_path)
    site.campus.book("large", seats=55)
    site.campus.book("small", hours=parse_meeting_times(["MO 10:00-11:00"]), needs=("A1",))
    assert list(lines(site, f"/aulas?fecha={MONDAY}&desde=09:00")) == []
    assert list(lines(site, f"/aulas?fecha={MONDAY}&desde=10:00")) == ["A2"]


def test_grid_and_week_include_an_overlapping_term(campus, site):
    campus.set_dates("summer", "2027-04-05", "2027-05-28")
    campus.book("botany", term="summer", hours=parse_meeting_times(["MO 10:00-12:00"]), seats=15)
    assert len(entries(site, "/aulas?fecha=2027-04-05")["A1"]) == 2
    assert "Term summer" in site.text(f"/aulas?periodo={TERM}&fecha=2027-05-03")
    assert len(entries(site, "/aulas/semana?aula=A1&fecha=2027-04-07")["Monday 5"]) == 2


def week(site, day, subject="aula=A1"):
    found = entries(site, f"/aulas/semana?{subject}&fecha={day}")
    return [f"{name} {entry.partition(', Rings')[0]}" for name, items in found.items() for entry in items]


def test_closure_shows_only_on_its_dates_and_the_class_says_where_it_went(campus, site):
    campus.correct(closes=("A1",), changes=(PlacementChange(1, "algebra", "A1", "A2"),), **on(MONDAY))
    assert week(site, "2027-03-17") == [
        "Monday 15 closed: Closed, all day, test",
        "Monday 15 changed: Sistemas algebra, 8:00–10:00, Moved to A2",
    ]
    assert week(site, MONDAY, "programa=Sistemas") == [
        "Monday 15 weekly: Sistemas algebra, 8:00–10:00, A2 instead of A1"
    ]
    assert week(site, "2027-03-29") == ["Monday 29 weekly: Sistemas algebra, 8:00–10:00"]
    assert "closed" not in site.text("/aulas/semana?aula=A1&fecha=2027-03-29")
    campus.undo()
    assert week(site, MONDAY) == ["Monday 15 weekly: Sistemas algebra, 8:00–10:00"]


def test_cancelled_and_rescheduled_meetings_are_told_apart(campus, site):
    campus.amend("algebra", on("2027-03-29"), cancels=True)
    campus.amend("algebra", on(MONDAY), dates=(("2027-03-16", 540, 600),))
    campus.amend("algebra", on("2027-03-16"), dates=(("2027-03-18", 600, 660),))
    assert week(site, MONDAY) == [
        "Monday 15 changed: Sistemas algebra, 8:00–10:00, Moved to Thursday, March 18, 10:00–11:00",
        "Tuesday 16 changed: Sistemas algebra, 9:00–10:00, Moved to Thursday, March 18, 10:00–11:00",
        "Thursday 18 weekly: Sistemas algebra, 10:00–11:00",
    ]
    assert week(site, "2027-03-29") == ["Monday 29 changed: Sistemas algebra, 8:00–10:00, Cancelled"]
    assert offered_times(site, "/aulas?fecha=2027-03-29", "A1")[0] == "08:00-09:00"


def test_cancelled_single_booking_frees_its_room_and_stays_visible(campus, site):
    campus.book("talk", hours=(), dates=(("2027-03-16", 600, 660),), seats=15)
    site.read_log()
    booked = site.follower.history.parameters_of(1).fit
    cancelled = without_meetings(booked, PlacementQuery(site.follower.history, TERM).calendar)
    campus.correct(amendments=(build_exact_amendment((1, "talk"), booked, cancelled),), exact=True)
    assert entries(site, "/aulas?fecha=2027-03-16&desde=10:00")["A1"][0].startswith("changed: Sistemas talk")
    assert "has no room" not in site.text("/aulas?fecha=2027-03-16")


def test_permanent_move_is_announced_for_two_weeks(campus, site):
    campus.move("algebra", "A1", "A2", FROM_TODAY)
    assert week(site, "2027-03-08") == ["Monday 8 weekly: Sistemas algebra, 8:00–10:00"]
    assert week(site, MONDAY) == ["Monday 15 changed: Sistemas algebra, 8:00–10:00, Moved to A2"]
    assert week(site, "2027-03-29") == []


def test_meeting_without_a_room_is_listed_above_the_grid(campus, site):
    campus.book("large", seats=60)
    campus.correct(
        closes=("A3",), changes=(PlacementChange(1, "large", "A3", None),), allow_unplaced=True, **on(MONDAY)
    )
    assert "1 meeting has no room on this day 8:00–10:00 Sistemas large" in site.text(f"/aulas?fecha={MONDAY}")
    assert "has no room" not in site.text("/aulas?fecha=2027-03-29")


def test_week_of_an_instructor_includes_shared_courses(campus, site):
    campus.book(
        "botany", hours=parse_meeting_times(["TU 10:00-11:00"]), details=(("instructor", "Ruiz, Ana; Noether <i>"),)
    )
    assert list(entries(site, f"/aulas/semana?docente=Noether <i>&fecha={MONDAY}")) == ["Monday 15", "Tuesday 16"]
    assert list(entries(site, f"/aulas/semana?docente=Ruiz, Ana&fecha={MONDAY}")) == ["Tuesday 16"]
    assert queries(site.get("/aulas/semana?de=ruiz"), "/aulas/semana")[-1]["docente"] == "Ruiz, Ana"
    assert queries(site.get("/aulas/semana?de=rings"), "/aulas/semana")[-1]["programa"] == "Sistemas"
    site.get("/aulas/semana?docente=Hilbert", 404)


def test_week_without_meetings_names_the_break_and_the_next_meeting(site):
    text = site.text("/aulas/semana?programa=Sistemas&fecha=2027-03-23")
    assert "Spring break" in text and "Go to Monday, March 29" in text


def test_week_of_a_building_leads_to_the_grid(site):
    assert "Monday, March 15" in site.text("/aulas/semana?edificio=A&dia=MO")
    site.get("/aulas/semana?edificio=Z", 404)


@pytest.mark.slow
def test_free_room_on_the_map_and_in_the_table_can_be_booked_for_the_searched_date(site):
    for url in ("/aulas?aula=A2&cuando=Mar 15 8-9", "/aulas/tabla?cuando=Mar 15 8-9"):
        assert queries(site.get(url), "/pedir/aula")[0] == {
            "periodo": TERM,
            "aula": "A2",
            "fecha": MONDAY,
            "desde": "08:00",
            "hasta": "09:00",
        }
