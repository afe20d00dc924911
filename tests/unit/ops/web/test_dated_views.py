"""The reading routes, pages and chat in a running term: past meetings, overlapping terms and details."""

import json
import re

import pytest

from ops.config import time_zone
from ops.text.translations import get_translations
from ops.web.chat.program_schedule import ProgramScheduleCache
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.commands import Change, CloseTerm, OpenTerm
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from tests.unit.ops.web.dated_site import DETAILS, Site, release
from tests.unit.ops.web.dated_site import set_clock as set_clock
from tests.unit.rooms import ruled_campus, spring_campus
from tests.unit.rooms.spring_campus import FROM_TODAY, OPERATOR, TERM, TODAY, SpringCampus, on

pytestmark = pytest.mark.slow


@pytest.fixture
def campus():
    campus = SpringCampus()
    campus.book("algebra", seats=15, details=DETAILS)
    return campus


@pytest.fixture
def site(campus, tmp_path):
    return Site(campus, tmp_path)


def grow(campus):
    campus.move("algebra", "A1", "A2", FROM_TODAY)
    campus.amend("algebra", FROM_TODAY, seats=35)


def test_day_view_shows_the_original_room_and_enrollment_of_past_meetings(campus, site, set_clock):
    grow(campus)
    assert (site.classes("A1", "2027-03-15"), site.classes("A2", "2027-03-15")) == ([], [("algebra", 35)])
    campus.set_log_time(TODAY)
    for change in (
        lambda: None,
        lambda: release(campus),
        lambda: campus.do(CloseTerm(TERM, OPERATOR, drops_meetings=True)),
    ):
        change()
        assert (site.classes("A1", "2027-03-08"), site.classes("A2", "2027-03-08")) == ([("algebra", 15)], [])
    assert site.classes("A2", "2027-03-15") == []


def test_api_lists_omit_past_meetings_unless_requested(campus, site):
    def rows(query=""):
        return [(row["room"], row["seats"], row["weeks"]) for row in site.api(f"/meetings?{query}")["meetings"]]

    grow(campus)
    assert rows() == [("A2", 35, None)]
    assert site.api("/requests")["requests"][0]["rooms"] == ["A2"]
    assert [room["state"] for room in site.api("/rooms")["rooms"]] == ["free", "shared", "free"]
    assert rows("whole_term=true") == [("A1", 15, "1-3"), ("A2", 35, "4, 6-7")]
    release(campus)
    assert rows() == rows("from=2027-03-09") == []
    assert rows("whole_term=true") == rows("from=2027-03-08") == [("A1", 15, "1-3")]
    assert site.free("free_at=2027-03-08 08:00-09:00") == (TERM, ["A2", "A3"])
    assert "not within the term" in site.api("/meetings?from=2027-05-01", 422)["detail"]


def test_meetings_pagination_is_stable_across_midnight(campus, site, set_clock):
    campus.book("exam", hours=(), dates=((TODAY, 600, 660),))
    campus.book("zoology", hours=parse_meeting_times(["FR 08:00-09:00"]))
    next_url = site.api("/meetings?limit=2")["next"]
    set_clock("2027-03-11")
    assert [row["group"] for row in json.loads(site.get(next_url))["meetings"]] == ["zoology"]


def test_cached_responses_are_refreshed_when_the_date_changes(campus, site, set_clock):
    campus.book("exam", hours=(), dates=((TODAY, 600, 660),), seats=60)
    schedules = ProgramScheduleCache(site.follower, RoomMapBuilder(site.follower, site.config), [])

    def mentions_exam():
        return [
            site.api("/rooms")["rooms"][2]["state"] == "shared",
            "exam" in site.get("/api/meetings"),
            "exam" in site.get("/api/day?room=A3"),
            "exam" in site.get("/aulas/semana?aula=A3&hojas=1"),
            "room classroom shared" in site.get("/aulas?vista=mapa").partition("aula=A2")[2],
            "exam" in str(schedules.get_schedule("Sistemas", get_translations("en"))),
        ]

    assert mentions_exam() == [True] * 6
    set_clock("2027-03-11 09:00")
    assert mentions_exam() == [False] * 6


def test_date_queries_use_the_terms_that_contain_the_date(campus, site, set_clock):
    campus.set_dates("summer", "2027-04-05", "2027-05-28")
    campus.book("botany", term="summer", hours=parse_meeting_times(["MO 10:00-12:00"]), seats=15)
    assert [name for name, _ in site.classes("A1", "2027-04-05")] == ["algebra", "botany"]
    assert site.free("free_at=2027-04-05 10:00-11:00") == (TERM, ["A2", "A3"])
    assert site.free("free_at=May 3 10-11") == ("summer", ["A2", "A3"])
    assert '<option value="summer" selected>' in site.get("/aulas?cuando=May 3 10-11")
    assert "periodo=summer&amp;fecha=2027-05-03" in site.get("/hoy?fecha=2027-05-03")
    set_clock("2027-04-09 12:00")
    assert site.api("/day?room=A1")["next"]["term"] == "summer"
    set_clock("2027-05-03 10:30")
    sign = site.api("/day?room=A1")
    assert (sign["term"], sign["now"]["group"]) == ("summer", "botany")
    assert site.free("free_for=30") == ("summer", ["A2", "A3"])
    assert site.free(f"free_for=30&term={TERM}") == (TERM, ["A2", "A3"])
    assert site.api("/rooms")["term"] == TERM


def test_details_are_searchable_but_public_views_show_only_the_title(site):
    [request] = site.api("/requests?text=noether")["requests"]
    assert request["details"] == site.api("/meetings")["meetings"][0]["details"] == dict(DETAILS)
    assert site.api("/requests?text=hilbert")["requests"] == []
    assert "Noether &lt;i&gt;" in site.get(f"/solicitudes/{request['seq']}")
    assert "algebra" in site.text("/solicitudes?programa=noether")
    schedule = ProgramScheduleCache(site.follower, RoomMapBuilder(site.follower, site.config), [])
    for public in (
        site.get("/api/day?room=A1&date=2027-03-15"),
        site.get("/aulas/semana?aula=A1&hojas=1"),
        site.announcement(),
        str(schedule.get_schedule("Sistemas", get_translations("en"))),
    ):
        assert "Rings" in public and "Noether" not in public


def test_log_and_chat_describe_cancellations_releases_and_unsatisfiable_rows(campus, site):
    campus.amend("algebra", on("2027-03-15"), dates=(("2027-03-16", 540, 600),))
    assert site.announcement().splitlines() == [
        "algebra (Rings) does not meet March 15, 8:00–10:00",
        "algebra (Rings) now meets March 16, 9:00–10:00: A1",
    ]
    assert "no longer meets March 15, 8:00–10:00" in site.text("/registro")
    release(campus)
    assert site.announcement() == "algebra (Rings) no longer meets from March 10"
    assert "no longer uses A1 from March 10" in site.text("/registro")
    campus.book("choir", seats=500, origin=(("key", "choir"),))
    assert site.announcement().startswith("No room is suitable for choir")
    campus.correct(dismisses=((1, "choir"),))
    log = site.text("/registro")
    assert "no room of the term is suitable" in log and "Sistemas choir: dismissed without a room" in log


def test_no_page_shows_weeks_beyond_the_term(campus, site):
    campus.book("late", hours=parse_meeting_times(["TU 08:00-10:00"]), since=TODAY, skips_breaks=True)
    campus.amend("algebra", FROM_TODAY, hours=parse_meeting_times(["MO 09:00-11:00"]))
    campus.amend("algebra", on("2027-03-15"), cancels=True)
    campus.correct(closes=("A3",), **FROM_TODAY)
    requests = [f"/solicitudes/{row['seq']}" for row in site.api("/requests")["requests"]]
    events = [f"/registro?evento={seq}" for seq in range(1, site.follower.history.seq + 1)]
    for url in (
        "/hoy",
        "/aulas?aula=A1",
        "/aulas?aula=A3&cuando=Mo 9-10",
        "/aulas/tabla",
        "/aulas/semana?aula=A1",
        "/aulas/semana?edificio=A",
        "/aulas/semana?programa=Sistemas",
        "/aulas/semana.csv",
        "/solicitudes",
        "/reparto",
        "/api/meetings",
        "/api/meetings?whole_term=true",
        *requests,
        *events,
    ):
        assert not re.search(r"\b\d+[-–]53\b|\b\d+\+", site.text(url)), url


def test_joined_room_has_a_timetable_and_a_calendar(monkeypatch, tmp_path):
    rooms = [Room(name, "classroom", "A", 30) for name in ("A1", "A2")]
    joined = Room("A1+A2", "classroom", "A", 60, parts=("A1", "A2"))
    monkeypatch.setattr(spring_campus, "ROOMS", Catalog.in_given_order([*rooms, joined]))
    site = Site(SpringCampus(), tmp_path)
    site.campus.book("large", seats=55)
    for url in ("/api/meetings?room=", "/api/calendar.ics?room=", "/aulas/semana?aula=", "/aulas/semana.ics?aula="):
        assert "large" in site.get(f"{url}A1%2BA2")


def test_room_query_falls_back_to_the_configured_term_if_the_current_term_lacks_it(campus, site, set_clock):
    campus.do(OpenTerm("open", "summer", (Room("B1", "classroom", "B", 20),), OPERATOR))
    campus.set_dates("summer", "2027-05-03", "2027-05-28")
    set_clock("2027-05-03 10:30")
    assert [site.api(f"/day?room={room}")["term"] for room in ("A1", "B1")] == [TERM, "summer"]
    assert [site.free(f"free_for=30&building={building}")[0] for building in "AB"] == [TERM, "summer"]


def test_chat_announces_no_booking_of_a_requester(tmp_path):
    campus = ruled_campus.RuledCampus()
    site = Site(campus, tmp_path)
    campus.book("course", ruled_campus.on(ruled_campus.NEXT_WEEK), room="A2")
    campus.ask("talk")
    campus.answer("talk")
    assert site.announcements() == {}
    campus.correct(changes=(Change(1, "talk", "A1", "A2"), Change(1, "course", "A2", "A1")))
    assert list(site.announcements()) == ["Algebra"]


def test_chat_shows_nothing_of_a_term_that_is_being_prepared(tmp_path, set_clock):
    set_clock(ruled_campus.NOW)
    campus, english = ruled_campus.RuledCampus(open_to="operators"), get_translations("en")
    site = Site(campus, tmp_path)

    def schedule():
        site.read_log()
        cache = ProgramScheduleCache(site.follower, RoomMapBuilder(site.follower, site.config), ())
        return cache.get_schedule("Algebra", english).now

    campus.book("course", ruled_campus.weekly("TH 10:00-12:00"), by=ruled_campus.REGISTRAR)
    assert (site.announcements(), schedule()) == ({}, [])
    campus.set_rules(open_to="faculties")
    assert schedule()


def test_calendars_are_refused_while_the_zone_is_unknown(site, set_clock, monkeypatch):
    monkeypatch.setattr("time.tzname", ("UTC", "UTC"))
    time_zone.set_display_zone(None)
    for url in ("/api/calendar.ics?room=A1", "/aulas/semana.ics?aula=A1"):
        assert "time zone" in site.get(url, 409)
    assert 'id="no-zone"' in site.get("/hoy")
    time_zone.set_logged_zone("America/Bogota")
    assert "DTSTART:20270315T130000Z" in site.get("/aulas/semana.ics?aula=A1")
    assert 'id="no-zone"' not in site.get("/hoy")
