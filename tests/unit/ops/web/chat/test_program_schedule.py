"""The schedule above a program's chat, and the announcements of room changes."""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

import pytest

from nodes.config.cluster import single_host_config
from ops.chat.bootstrap import ChatLocation
from ops.text.translations import get_translations
from ops.web.chat import program_schedule as module
from ops.web.chat.program_schedule import ProgramScheduleCache, ScheduleDay
from ops.web.chat.room_announcer import ANNOUNCED_TYPES, RoomAnnouncer
from ops.web.live.log_follower import LogFollower
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.commands import Amendment, Change, CloseTerm, Correct, CorrectPlacements, Release
from projections.rooms.domain.attribution import PROXY, Attribution
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import DAYS, parse_meeting_times, parse_week_ranges
from projections.rooms.domain.requirements import Requirements
from projections.rooms.machine import RoomsMachine
from tests.unit.ops.web.mail.campus import FACULTY, Campus
from tests.unit.rooms.driver import Driver

ROOMS = [Room(f"A{number}", "classroom", "A", 45) for number in range(1, 5)] + [Room("203", "lab", "Ciencias", 20)]
TERM = "2025-2"
ANA = "operator:ana"


@pytest.fixture
def campus(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> tuple[Driver, LogFollower, ProgramScheduleCache]:
    monkeypatch.setattr(module, "SHARE", 0)
    config = single_host_config(tmp_path, cluster_id="campus")
    follower, driver = LogFollower(config), Driver(RoomsMachine(Catalog.of(ROOMS)))
    driver.begin_epoch()
    return driver, follower, ProgramScheduleCache(follower, RoomMapBuilder(follower, config), ["Arte"])


def follow(driver: Driver, follower: LogFollower) -> None:
    for batch in driver.batches:
        if batch.first_seq > follower.history.seq:
            follower.history.apply(batch)


@pytest.fixture
def now(campus: tuple[Driver, LogFollower, ProgramScheduleCache]) -> Callable[[str], Sequence[ScheduleDay] | None]:
    """Return a function that lists the schedule days that a group's chat page shows before it is expanded."""

    def visible_days(group: str) -> Sequence[ScheduleDay] | None:
        driver, follower, rooms = campus
        follow(driver, follower)
        schedule = rooms.get_schedule(group, get_translations("en"))
        return None if schedule is None else schedule.now

    return visible_days


def test_schedule_follows_allocations_corrections_and_releases(
    campus: tuple[Driver, LogFollower, ProgramScheduleCache], now: Callable[[str], Sequence[ScheduleDay] | None]
) -> None:
    driver = campus[0]
    assert now("Avisos") is None
    assert not campus[2].is_program("Avisos")
    assert now("Arte") == []
    driver.reserve("waits", 1, 0, program_id=3, program="Física")
    assert now("Física") == [], "it is only proposed"
    driver.allocate("t1", 3, 1)
    assert now("Sistemas") == [("All week", [("", "A2–A4; 203 (Ciencias)", "")])]
    driver.do(Correct("c1", TERM, ANA, "flood", ("A3",), (), (Change(1, "t1", "A3", ""),)))
    assert now("Sistemas") == [("All week", [("", "A2, A4; 203 (Ciencias)", "")])]
    driver.do(Release("t1", 1, "faculty:1", ""))
    assert now("Sistemas") == []
    driver.do(CloseTerm(TERM, ANA, drops_meetings=True))
    assert now("Sistemas") == []


def test_schedule_starts_with_the_current_class(
    campus: tuple[Driver, LogFollower, ProgramScheduleCache], monkeypatch: pytest.MonkeyPatch
) -> None:
    driver, follower, rooms = campus
    every_day = parse_meeting_times([f"{day} 08:00-09:50" for day in DAYS])
    driver.allocate("t1", 2, 0, fit=Requirements(hours=every_day, group="02", weeks=parse_week_ranges(["1-7"])))
    driver.allocate(
        "t2", 1, 0, fit=Requirements(hours=parse_meeting_times([f"{day} 07:00-08:00" for day in DAYS]), group="01")
    )
    follow(driver, follower)

    def days_at(hour: int, minute: int) -> tuple[Sequence[ScheduleDay], Sequence[ScheduleDay]]:
        monkeypatch.setenv("AULARIO_NOW", f"2025-08-04 {hour:02}:{minute:02}")
        schedule = rooms.get_schedule("Sistemas", get_translations("en"))
        assert schedule is not None
        return schedule.now, schedule.later

    first, second = ("7:00–8:00", "A1", "section 01"), ("8:00–9:50, weeks 1–7", "A1, A2", "section 02")
    assert days_at(7, 59)[0] == [("Today, Monday 4", [first, second]), ("Tuesday 5", [first, second])]
    now, later = days_at(8, 0)
    assert now == [("Today, Monday 4", [second]), ("Tuesday 5", [first, second])]
    names = ["Wednesday 6", "Thursday 7", "Friday 8", "Saturday 9", "Sunday 10", "Monday 11"]
    assert [day.name for day in later] == names
    assert later[-1].lines == [first]


def test_an_instructors_note_for_the_faculty_is_not_announced(tmp_path: Path) -> None:
    driver, eva = Campus(), Attribution("eva@example.edu", PROXY, role="requester")
    driver.book_course(accounts=(eva.name,))
    command = CorrectPlacements("c", "2026-2", FACULTY, "surgery", first="2026-10-12", last="2026-10-12")
    driver.run(command._replace(amendments=(Amendment(1, "Calculus", cancels=True),), attribution=eva))
    config = single_host_config(tmp_path, cluster_id="campus")
    follower = LogFollower(config)
    follow(driver, follower)
    announcer = RoomAnnouncer(follower, RoomMapBuilder(follower, config), ChatLocation(config, tmp_path, tmp_path))
    [event] = follower.log.events(types=ANNOUNCED_TYPES, limit=1)
    message = announcer._announcements_by_group(event, get_translations("en"))["Calculus"]
    assert [text in message for text in ("October 12", "surgery", eva.name)] == [True, False, False]


def test_each_change_is_announced_in_the_readers_language(
    campus: tuple[Driver, LogFollower, ProgramScheduleCache], tmp_path: Path
) -> None:
    driver, follower, _ = campus
    location = ChatLocation(single_host_config(tmp_path, cluster_id="chat"), tmp_path, tmp_path)
    announcer = RoomAnnouncer(
        follower, RoomMapBuilder(follower, single_host_config(tmp_path, cluster_id="campus")), location
    )

    def announcements(language: str = "en") -> Mapping[str, str]:
        """Return the latest announcement for each group."""
        follow(driver, follower)
        [event] = follower.log.events(types=ANNOUNCED_TYPES, limit=1)
        return announcer._announcements_by_group(event, get_translations(language))

    for group, hours in (("01", "MO 08:00-09:50"), ("02", "TU 08:00-09:50"), ("03", "WE 08:00-09:50")):
        driver.allocate(group, 1, 0, fit=Requirements(hours=parse_meeting_times([hours]), group=group))
    assert announcements() == {"Sistemas": "Sistemas 03 has A1, Wed 8:00–9:50"}
    assert announcements("es") == {"Sistemas": "Sistemas 03 tiene A1, Mi 8:00–9:50"}
    driver.allocate("t2", 1, 1, program_id=2, program="Arte")
    assert announcements() == {"Arte": "Arte has A2; 203 (Ciencias), all week"}
    driver.reserve("t3", 400, 0, program_id=2, program="Arte")
    assert announcements() == {"Arte": "There were not enough rooms for Arte, all week"}
    moved = (Change(1, group, "A1", "A4") for group in ("01", "02", "03"))
    driver.do(Correct("c1", TERM, ANA, "flood", ("A1",), (), (*moved, Change(1, "t2", "A2", ""))))
    assert announcements() == {
        "Sistemas": "Sistemas 01, 02, 03: A4 instead of A1",
        "Arte": "Arte: A2 released",
    }
    driver.do(Release("01", 1, ANA, "canceled"))
    assert announcements() == {"Sistemas": "Sistemas 01 no longer has A4, Mon 8:00–9:50"}
    driver.allocate("t4", 1, 0, term="2026-1", fit=Requirements(group="Algebra 01"))
    assert announcements() == {"Sistemas": "In term 2026-1:\nAlgebra 01 has A1, all week"}
    driver.do(CloseTerm("2026-1", ANA, drops_meetings=True))
    assert announcements() == {"Avisos": "Term 2026-1 is over."}

    asyncio.run(announcer._fill_translation_cache())  # as after a start
    for earlier, in_english in (
        (
            "Sistemas 01, 02, 03: A4 en lugar de A1",
            "Sistemas 01, 02, 03: A4 instead of A1",
        ),
        (
            "En el periodo 2026-1:\nSistemas 01 tiene A1, Lu 8:00–9:50",
            "In term 2026-1:\nSistemas 01 has A1, Mon 8:00–9:50",
        ),
    ):
        assert announcer.translate_announcement(earlier, "en") == in_english
