"""Who has which room on which day, from when to when."""

from __future__ import annotations

import pytest

from projections.rooms.commands import CloseTerm
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import hours_of, week_texts, weeks_of
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.timetable import opening_of, programs_in, week_of
from projections.rooms.queries.utilization import UtilizationQuery
from tests.unit.rooms.driver import Driver

TERM = "2025-2"


@pytest.fixture
def past() -> RequestHistory:
    """A1 is shared by two groups of Física, B1 is Arte's all week, and then the term is closed."""
    rooms = [Room("A1", "classroom", "A", 45), Room("A2", "classroom", "A", 45), Room("B1", "classroom", "B", 90)]
    driver = Driver(RoomsMachine(Catalog.of(rooms)))
    driver.begin_epoch()
    twice = hours_of(["MO 08:00-09:50", "WE 08:00-09:50"])
    driver.allocate("t1", 1, 0, program="Física", fit=Requirements(45, hours=twice, group="01"))
    driver.allocate("t2", 1, 0, program="Física", fit=Requirements(40, hours=hours_of(["MO 10:00-24:00"]), group="02"))
    driver.allocate("t3", 1, 0, program="Arte", program_id=2, fit=Requirements(90))
    driver.do(CloseTerm(TERM, "operator:ana"))
    return RequestHistory.of(driver.batches)


def test_the_week_of_a_room_stays_when_its_term_is_closed(past: RequestHistory) -> None:
    found = [(one.day, one.start, one.end, one.program, one.group, one.seats) for one in week_of(past, TERM, room="A1")]
    assert found == [
        (0, 480, 590, "Física", "01", 45), (0, 600, 1440, "Física", "02", 40), (2, 480, 590, "Física", "01", 45),
    ]  # fmt: skip
    assert week_of(past, TERM, past.seq) == []


def test_a_program_and_a_building_have_a_week(past: RequestHistory) -> None:
    assert {one.room.id for one in week_of(past, TERM, program="Física")} == {"A1"}
    [arte] = week_of(past, TERM, building="B")
    assert (arte.program, arte.day, arte.minutes) == ("Arte", None, 24 * 60)
    assert len(week_of(past, TERM)) == 4


def test_a_term_says_from_when_to_when_it_has_meetings(past: RequestHistory) -> None:
    assert opening_of(past, TERM) == (480, 24 * 60, 3)
    assert programs_in(past, TERM) == ["Arte", "Física"]
    assert opening_of(past, "2031-1") is None


def test_a_room_is_used_in_the_weeks_of_its_requests() -> None:
    driver = Driver(RoomsMachine(Catalog.of([Room("A1", "classroom", "A", 40)])))
    driver.begin_epoch()
    monday = hours_of(["MO 08:00-12:00"])
    for transaction_id, seats, weeks in (("t1", 40, "1-3"), ("t2", 20, "4")):
        driver.allocate(transaction_id, 1, 0, fit=Requirements(seats, hours=monday, weeks=weeks_of([weeks])))
    chronicle = RequestHistory.of(driver.batches)
    assert [week_texts(one.weeks) for one in week_of(chronicle, TERM)] == [["1-3"], ["4"]]
    use = UtilizationQuery(chronicle, TERM, monday).whole()
    assert (use.open, use.used, use.filled) == (240, 240, (3 * 40 + 20) / 160)
