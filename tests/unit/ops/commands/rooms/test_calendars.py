"""Calendar files in both formats, the time zone rule, and the commands for feeds."""

import asyncio
import re
import tomllib
from datetime import date

import pytest
from dateutil.parser import parse
from starlette.requests import Request

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from ops.config.directory import config_in_force
from ops.config.time_zone import set_display_zone
from ops.services.calendars.calendar_files import render_dated_calendar, render_weekly_calendar
from ops.services.calendars.calendar_sections import select_feed_sections, select_sections
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.schedules import calendars
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.commands import Amendment, Change, CloseTerm, SetTermDates
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import Requirements
from tests.api.feeds import find_feed
from tests.unit.ops.command import aulario, json_lines
from tests.unit.ops.commands.rooms.calendar_parser import displayed_meetings, events_of
from tests.unit.rooms.fall_campus import ANA, FALL, MO_WE, TERM, TWO_WEEKS, FallCampus, october

MONDAYS = ["08-31", "09-14", "09-21", "09-28", "10-05", "10-12", "10-19", "10-26", "11-02", "11-09", "11-16", "11-23",
           "11-30", "12-07", "12-14"]  # fmt: skip
"""The Mondays of FALL without Labor Day. New York's daylight saving time ends on November 1."""


@pytest.fixture(autouse=True)
def new_york():
    set_display_zone("America/New_York")
    yield
    set_display_zone(None)


def dated(campus, **filters):
    return events_of(render_dated_calendar([select_sections(campus.history, TERM, **filters)]))


def weekly(campus, first=FALL.first, last=FALL.last, **filters):
    return events_of(render_weekly_calendar(select_sections(campus.history, TERM, **filters), first, last))


def amend(campus, *hours):
    campus.correct(amendments=(Amendment(1, "Algebra", hours=parse_meeting_times(hours)),))


def painted():
    """Return a term in which Algebra meets on Mondays at 12:00 in A-1, which is closed from October 12 to 23."""
    campus = FallCampus(40, 40)
    campus.book("Algebra", "MO 12:00-13:00", group="A")
    campus.close("A-1", TWO_WEEKS)
    return campus


def room_on(day):
    return "A-2" if day in ("10-12", "10-19") else "A-1"


def test_calendar_has_one_utc_event_per_meeting_with_the_room_of_that_date():
    events = dated(painted(), program="Algebra")
    assert displayed_meetings(events) == [(f"{day} {16 if day < '11' else 17}", room_on(day)) for day in MONDAYS]
    [moved] = (event for uid, event in events.items() if re.fullmatch(r"Algebra-\d+-20261012-1", uid))
    assert (moved["DTSTART"], moved["DTEND"], moved["SUMMARY"]) == ("20261012T160000Z", "20261012T170000Z", "Algebra A")
    assert not any("RRULE" in event for event in events.values())


def test_the_weekly_format_excludes_holidays_and_gives_moved_dates_their_own_events():
    events = weekly(painted())
    assert displayed_meetings(events) == [(f"{day} 12", room_on(day)) for day in MONDAYS]
    series, *_ = uids = sorted(events)
    assert re.fullmatch(r"Algebra-\d+-720-780", series)
    assert uids == [series, f"{series}-20261012", f"{series}-20261019"]
    assert events[series]["EXDATE"] == "20260907T120000,20261012T120000,20261019T120000"


def test_calendar_date_range_options_cannot_extend_beyond_the_term_dates():
    campus = FallCampus(40)
    campus.book("Algebra", "MO 12:00-13:00")
    campus.book("Exam", "TU 09:00-10:00", weeks=["7"])
    two_weeks = displayed_meetings(weekly(campus, october(6), october(19)))
    assert [start for start, _ in two_weeks] == ["10-12 12", "10-13 09", "10-19 12"]
    assert displayed_meetings(weekly(campus, date(2020, 1, 1), date(2030, 1, 1))) == displayed_meetings(weekly(campus))
    assert weekly(campus, date(2027, 1, 1), date(2027, 2, 1)) == {}


@pytest.mark.parametrize("calendar", [dated, weekly])
def test_a_rooms_calendar_has_only_the_dates_in_that_room(calendar):
    for room in ("A-1", "A-2"):
        events = calendar(painted(), room=room)
        assert [start[:5] for start, _ in displayed_meetings(events)] == [
            day for day in MONDAYS if room_on(day) == room
        ]
        assert not any("STATUS" in event for event in events.values())


@pytest.mark.parametrize("calendar", [dated, weekly])
def test_importing_the_file_after_each_change_leaves_exactly_the_current_meetings(calendar):
    campus = FallCampus(40, 40)
    campus.book("Algebra", *MO_WE)
    swap_mondays = {"at": (Period(parse_meeting_times(MO_WE[:1])),), "changes": (Change(1, "Algebra", "A-1", "A-2"),)}
    imported = calendar(campus)
    for change in (
        lambda: campus.close("A-1", TWO_WEEKS),
        campus.undo,
        lambda: campus.correct(**swap_mondays),
        campus.undo,
        lambda: amend(campus, "MO 09:00-10:00", "WE 09:00-10:00"),
        lambda: amend(campus, "MO 09:00-10:00", "WE 08:00-10:00", "WE 14:00-15:00"),
        lambda: amend(campus, "FR 14:00-15:00"),
        lambda: amend(campus, *MO_WE),
    ):
        before = displayed_meetings(imported)
        change()
        for uid, event in calendar(campus).items():
            if uid not in imported or int(event["SEQUENCE"]) > int(imported[uid]["SEQUENCE"]):
                imported[uid] = event
        query = campus.query
        in_utc = calendar is dated
        expected = [
            (f"{day:%m-%d} {start // 60 + in_utc * (4 if day.month < 11 else 5):02}", room)
            for day, start, _, room, _ in query.meetings(query.sections)
        ]
        assert before != displayed_meetings(imported) == expected


@pytest.mark.parametrize("calendar", [dated, weekly])
def test_changing_meeting_times_keeps_event_uids_and_cancels_removed_meetings(calendar):
    campus = FallCampus(40)
    campus.book("Algebra", "MO 08:00-09:00", "WE 10:00-11:00")
    before = calendar(campus)
    amend(campus, "WE 07:00-08:00")
    after = calendar(campus, room="A-1")
    assert after.keys() == before.keys()
    for uid, event in after.items():
        was_monday = parse(before[uid]["DTSTART"]).weekday() == 0
        assert (event.get("STATUS"), event["SEQUENCE"]) == ("CANCELLED" if was_monday else None, "1")
        assert (event["DTSTART"] == before[uid]["DTSTART"]) == was_monday


def test_changing_term_dates_increments_the_icalendar_sequence():
    campus = painted()
    [(uid, before), *_] = sorted(weekly(campus).items())
    campus.dates(last="2026-12-11")
    assert int(weekly(campus)[uid]["SEQUENCE"]) == int(before["SEQUENCE"]) + 1


@pytest.mark.parametrize("calendar", [dated, weekly])
def test_a_meeting_without_a_room_says_so_in_its_location(calendar):
    campus = FallCampus(40)
    campus.book("Algebra", "MO 12:00-13:00")
    campus.close("A-1", TWO_WEEKS, allow_unplaced=True)
    meetings = displayed_meetings(calendar(campus))
    assert [start[:5] for start, room in meetings if room == "Sin aula / No room"] == ["10-12", "10-19"]


@pytest.mark.parametrize("calendar", [dated, weekly])
def test_calendar_of_an_all_week_booking_shows_another_room_during_a_closure(calendar):
    campus = FallCampus(40, 40)
    campus.book("Office")
    campus.close("A-1", FALL.periods(october(12), october(13)))
    days = displayed_meetings(calendar(campus))
    assert len(days) == 110
    assert [start for start, room in days if room != "A-1"] == ["10-12 00", "10-13 00"]


def test_cross_listed_sections_appear_under_every_name():
    campus = FallCampus(40)
    campus.book("CHEM 3400", "MO 12:00-13:00", group="A", also=("BIOL 3560 B",))
    assert {event["SUMMARY"] for event in dated(campus, program="BIOL 3560").values()} == {"CHEM 3400 A / BIOL 3560 B"}
    assert dated(campus, program="BIOL") == {}


def test_a_feed_continues_into_the_next_term():
    campus = painted()
    campus.do(SetTermDates("spring", "2027-1", ANA, first="2027-01-11", last="2027-01-17"))
    campus.reserve(
        "next", 1, 0, term="2027-1", fit=Requirements(hours=parse_meeting_times(["TU 08:00-09:00"])), program_id=9
    )
    assert (
        len(events_of(render_dated_calendar(select_feed_sections(campus.history, "room", "A-1")))) == 13
    )  # not yet accepted
    campus.accept("next")
    assert len(events_of(render_dated_calendar(select_feed_sections(campus.history, "room", "A-1")))) == 14
    campus.do(CloseTerm(TERM, ANA, drops_meetings=True))
    assert displayed_meetings(
        events_of(render_dated_calendar(select_feed_sections(campus.history, "room", "A-1")))
    ) == [("01-12 13", "A-1")]


def in_zone(zone):
    return {"TZ": zone, "LC_ALL": "C.UTF-8"}  # LC_ALL makes the command start a new interpreter, which reads TZ


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """Create a cluster with the UTC time zone and the log that `painted` builds."""
    directory, batches = tmp_path_factory.mktemp("cluster"), painted().batches
    assert aulario("init", "--dir", directory, environ=in_zone("UTC")).returncode == 0
    log = LmdbLog.open(directory / "server-a")
    log.write(LogWrite(batches, commit_seq=batches[-1].last_seq))
    log.close()
    return directory


@pytest.mark.slow
def test_init_stores_the_local_time_zone_in_the_configuration(tmp_path):
    assert aulario("init", "--dir", tmp_path, environ=in_zone("America/Bogota")).returncode == 0
    assert tomllib.loads((tmp_path / "aulario.toml").read_text())["time_zone"] == "America/Bogota"


@pytest.mark.slow
def test_calendar_is_refused_if_no_time_zone_is_configured(cluster):
    command = "room", "week", "--program", "algebra", "-o", "ics", "--term", TERM, "--dir", cluster
    process = aulario(*command, environ=in_zone("UTC"))
    assert (process.returncode, process.stdout, "aulario term zone" in process.stderr) == (1, "", True)
    process = aulario(*command, environ={"AULARIO_TIME_ZONE": "America/New_York"})
    assert "DTSTART:20260831T160000Z" in process.stdout and "warning" not in process.stderr


@pytest.mark.slow
def test_a_feed_is_created_listed_and_revoked_and_its_code_is_not_stored(cluster):
    def calendar(*words):
        return aulario("web", "calendar", *words, "--dir", cluster)

    for invalid_arguments in ((), ("A-9",), ("A-1", "--building", "A")):
        assert calendar("new", *invalid_arguments).returncode == 2
    [code] = re.findall(r"^http://127\.0\.0\.1:\d+/calendario/([0-9a-f]{32})\.ics\n\Z", calendar("new", "a-1").stdout)
    [feed_row] = json_lines(calendar("list", "-o", "json").stdout)
    feed = find_feed(cluster, code)
    assert (feed_row["id"], feed_row["kind"], feed_row["name"]) == (feed.id, feed.subject, feed.name)
    assert feed_row["name"] == "A-1"
    [feed_file] = (cluster / "web/calendars").iterdir()
    assert code not in feed_file.name + feed_file.read_text()
    assert calendar("revoke", feed_row["id"]).returncode == 0
    assert find_feed(cluster, code) is None
    assert calendar("revoke", feed_row["id"]).returncode == 2


@pytest.mark.slow
def test_a_feed_is_unavailable_until_the_log_has_been_read(cluster):
    """An empty calendar would make subscribers delete their meetings."""
    config = config_in_force(cluster)
    follower = LogFollower(config)
    routes = calendars.build_routes(follower, RoomMapBuilder(follower, config))
    [feed] = (route.endpoint for route in routes if route.path.startswith("/calendario/"))
    request = Request({"type": "http", "headers": [], "path_params": {"code": "0" * 32}})
    assert asyncio.run(feed(request)).status_code == 503
