"""Weekly timetables of rooms, programs and buildings."""

import pytest

from projections.rooms.commands import CloseTerm
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges, week_texts
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.columns import CLOSED
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.timetable import timetable_extent, titles_of_courses, weekly_timetable
from projections.rooms.queries.utilization import UtilizationQuery
from tests.unit.rooms.driver import Driver

TERM = "2025-2"


@pytest.fixture
def history() -> RequestHistory:
    """Build a closed term in which two groups of the program Física shared room A1, and Arte had B1 all week."""
    rooms = [Room("A1", "classroom", "A", 45), Room("A2", "classroom", "A", 45), Room("B1", "classroom", "B", 90)]
    driver = Driver(RoomsMachine(Catalog.of(rooms)))
    driver.begin_epoch()
    two_days = parse_meeting_times(["MO 08:00-09:50", "WE 08:00-09:50"])
    driver.allocate("t1", 1, 0, program="Física", fit=Requirements(45, hours=two_days, group="01"))
    driver.allocate(
        "t2", 1, 0, program="Física", fit=Requirements(40, hours=parse_meeting_times(["MO 10:00-24:00"]), group="02")
    )
    driver.allocate("t3", 1, 0, program="Arte", program_id=2, fit=Requirements(90))
    driver.do(CloseTerm(TERM, "operator:ana", drops_meetings=True))
    return RequestHistory.of(driver.batches)


def test_room_timetable_remains_available_after_the_term_is_closed(history: RequestHistory) -> None:
    meetings = [
        (meeting.day, meeting.start, meeting.end, meeting.program, meeting.group, meeting.seats)
        for meeting in weekly_timetable(history, TERM, room="A1")
    ]
    assert meetings == [
        (0, 480, 590, "Física", "01", 45),
        (0, 600, 1440, "Física", "02", 40),
        (2, 480, 590, "Física", "01", 45),
    ]
    assert weekly_timetable(history, TERM, history.seq) == []


def test_timetable_is_filtered_by_program_or_building(history: RequestHistory) -> None:
    assert {meeting.room.id for meeting in weekly_timetable(history, TERM, program="Física")} == {"A1"}
    [arte] = weekly_timetable(history, TERM, building="B")
    assert (arte.program, arte.day, arte.minutes) == ("Arte", None, 24 * 60)
    assert len(weekly_timetable(history, TERM)) == 4


def test_term_reports_its_range_of_meeting_times_and_its_programs(history: RequestHistory) -> None:
    assert timetable_extent(history, TERM) == (480, 24 * 60, 3)
    assert list(titles_of_courses(history.bookings(TERM, (CLOSED,)))) == ["Arte", "Física"]
    assert timetable_extent(history, "2031-1") is None


def test_timetable_and_utilization_account_for_each_requests_weeks() -> None:
    driver = Driver(RoomsMachine(Catalog.of([Room("A1", "classroom", "A", 40)])))
    driver.begin_epoch()
    monday = parse_meeting_times(["MO 08:00-12:00"])
    for transaction_id, seats, weeks in (("t1", 40, "1-3"), ("t2", 20, "4")):
        driver.allocate(transaction_id, 1, 0, fit=Requirements(seats, hours=monday, weeks=parse_week_ranges([weeks])))
    history = RequestHistory.of(driver.batches)
    assert [week_texts(meeting.weeks) for meeting in weekly_timetable(history, TERM)] == [["1-3"], ["4"]]
    usage = UtilizationQuery(history, TERM, monday).overall()
    assert (usage.open, usage.used, usage.filled) == (240, 240, (3 * 40 + 20) / 160)
