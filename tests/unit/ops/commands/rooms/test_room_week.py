"""`aulario room week` with its calendar files, and `aulario room use`."""

import subprocess
from datetime import date, datetime, timedelta
from pathlib import Path

import pytest
from dateutil.rrule import rrulestr
from icalendar import Calendar

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.requirements import Requirements
from projections.rooms.machine import RoomsMachine
from tests.unit.ops.command import aulario, json_lines
from tests.unit.rooms.driver import Driver

pytestmark = pytest.mark.slow

PROGRAM = "Cálculo; I, " + "ñ" * 60
SUMMER_TIME = ("--from", "2026-03-04", "--to", "2026-04-30")
"""Clocks change in America on 8 March, and in Europe on the 29th."""


@pytest.fixture(scope="module")
def campus(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Create a cluster with four rooms.

    One program uses A1 and A2 on three days, and another uses A1 on Mondays. B1 is allocated all week, and C1 in
    some weeks only.
    """
    directory = tmp_path_factory.mktemp("campus")
    assert aulario("init", "--dir", directory).returncode == 0
    driver = Driver(RoomsMachine(Catalog.of(Room(name, "classroom", name[0], 45) for name in ("A1", "A2", "B1", "C1"))))
    driver.begin_epoch()
    hours = parse_meeting_times(["MO 08:00-09:50", "WE 08:00-09:50", "FR 22:00-24:00"])
    driver.allocate("t,1", 2, 0, program=PROGRAM, fit=Requirements(45, hours=hours, group="02"))
    driver.allocate(
        "t2", 1, 0, program_id=2, program="=Arte", fit=Requirements(hours=parse_meeting_times(["MO 09:50-12:00"]))
    )
    driver.allocate("t3", 1, 0, program_id=3, program="Música")
    requirements = Requirements(
        20,
        ("C1",),
        hours=parse_meeting_times(["TU 08:00-10:00", "TH 08:00-10:00"]),
        weeks=parse_week_ranges(["2-3", "5"]),
    )
    driver.allocate("t4", 1, 0, program_id=4, program="Taller", fit=requirements)
    log = LmdbLog.open(directory / "server-a")
    log.write(LogWrite(driver.batches, commit_seq=driver.batches[-1].last_seq))
    log.close()
    return directory


def week(campus: Path, *words: str) -> subprocess.CompletedProcess[str]:
    return aulario("room", "week", *words, "--dir", campus, "--term", "2025-2")


def test_the_week_of_a_room_is_listed_by_day_and_hour(campus: Path) -> None:
    rows = json_lines(week(campus, "a1", "-o", "json").stdout)
    assert [(row["day"], row["start"], row["end"], row["group"], row["seats"]) for row in rows] == [
        ("MO", "08:00", "09:50", "02", 45),
        ("MO", "09:50", "12:00", None, None),
        ("WE", "08:00", "09:50", "02", 45),
        ("FR", "22:00", "24:00", "02", 45),
    ]
    assert "all week" in week(campus, "--building", "B").stdout
    assert ",'=Arte," in week(campus, "--program", "=arte", "-o", "csv").stdout
    assert week(campus, "A9").stderr.endswith("Error: there is no room A9\n")


def test_meetings_in_a_calendar_keep_their_time_when_clocks_change(campus: Path) -> None:
    text = week(campus, "A1", "-o", "ics", *SUMMER_TIME).stdout
    meetings = []
    for event in Calendar.from_ical(text).walk("VEVENT"):
        length = event.decoded("dtend") - event.decoded("dtstart")
        repeated = rrulestr(event["rrule"].to_ical().decode(), dtstart=event.decoded("dtstart"))
        meetings += [(start, start + length) for start in {event.decoded("dtstart"), *repeated}]
    days = [date(2026, 3, 4) + timedelta(days) for days in range(58)]
    midnight = {day: datetime(day.year, day.month, day.day) for day in days}  # noqa: DTZ001
    expected = {0: [(480, 590), (590, 720)], 2: [(480, 590)], 4: [(1320, 1440)]}
    assert sorted(meetings) == [
        (midnight[day] + timedelta(minutes=start), midnight[day] + timedelta(minutes=end))
        for day in days
        for start, end in expected.get(day.weekday(), ())
    ]


def test_calendar_merges_days_and_rooms_into_one_event_and_escapes_names(campus: Path) -> None:
    command = campus, "--program", PROGRAM, "-o", "ics"
    text = week(*command, *SUMMER_TIME).stdout
    late, early = sorted(Calendar.from_ical(text).walk("VEVENT"), key=lambda event: str(event["uid"]))
    assert early["summary"] == late["summary"] == f"{PROGRAM} 02"
    assert (early["location"], early["rrule"]["byday"], late["rrule"]["byday"]) == ("A1, A2", ["MO", "WE"], ["FR"])
    assert r"SUMMARY:Cálculo\; I\, ñ" in text
    assert max(len(line.encode()) for line in text.splitlines()) <= 75
    two_days = week(*command, "--from", "2026-03-03", "--to", "2026-03-05").stdout
    assert [event["uid"] for event in Calendar.from_ical(two_days).walk("VEVENT")] == [early["uid"]]
    assert week(*command, "--from", "2026-03-03").returncode == 2


def test_a_room_for_the_whole_week_is_one_event_from_the_first_day_to_the_last(campus: Path) -> None:
    text = week(campus, "B1", "-o", "ics", *SUMMER_TIME).stdout
    [event] = Calendar.from_ical(text).walk("VEVENT")
    assert (event.decoded("dtstart"), event.decoded("dtend")) == (date(2026, 3, 4), date(2026, 5, 1))


@pytest.mark.parametrize("first_day", ["2026-08-05", "2026-08-02"])
def test_calendar_includes_only_the_booked_weeks(campus: Path, first_day: str) -> None:
    """The term begins on a Wednesday or on the Sunday before it, and ends on the day of the last Wednesday class."""
    assert json_lines(week(campus, "C1", "-o", "json").stdout)[0]["weeks"] == "2-3, 5"
    text = week(campus, "C1", "-o", "ics", "--from", first_day, "--to", "2026-09-02").stdout
    [event] = Calendar.from_ical(text).walk("VEVENT")
    rule = "\n".join(f"{name}:{event[name].to_ical().decode()}" for name in ("rrule", "exdate"))
    days = [start.strftime("%m-%d %H") for start in rrulestr(rule, dtstart=event.decoded("dtstart"))]
    assert days == ["08-11 08", "08-13 08", "08-18 08", "08-20 08", "09-01 08"]


def test_room_use_counts_only_the_selected_hours(campus: Path) -> None:
    use = "room", "use", "--dir", campus, "--term", "2025-2"
    process = aulario(*use)
    assert "\n4 rooms: 30 % of the hours are used, and 86.3 % of their seats are requested then\n" in process.stderr
    row = "B1,B,classroom,45,12,12,100,,12,,0\n"
    assert row in aulario(*use, "--by", "room", "--when", "Saturday 8-20", "-o", "csv").stdout


def test_a_calendar_without_meetings_still_has_a_component(campus: Path) -> None:
    one_sunday = week(campus, "A2", "-o", "ics", "--from", "2026-03-08", "--to", "2026-03-08")
    assert [part.name for part in Calendar.from_ical(one_sunday.stdout).subcomponents] == ["VTIMEZONE"]
