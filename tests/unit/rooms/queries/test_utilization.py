"""Room utilization: the share of time in use and of seats filled."""

import pytest

from projections.rooms.commands import CloseTerm, Correct
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.utilization import Utilization, UtilizationQuery
from tests.unit.rooms.driver import Driver

TERM = "2025-2"
DAY = parse_meeting_times(["MO 08:00-18:00"])


@pytest.fixture
def driver() -> Driver:
    """Return a driver in which rooms A1 and A2 can be joined, C1 is closed, and C2 has an unknown capacity."""
    rooms = [Room(name, "classroom", name[0], 40) for name in ("A1", "A2", "B1", "C1")]
    rooms += [Room("C2", "classroom", "C", 0), Room("A1+A2", "classroom", "A", 80, parts=("A1", "A2"))]
    driver = Driver(RoomsMachine(Catalog.in_given_order(rooms)))
    driver.begin_epoch()
    return driver


def utilization_of(driver: Driver) -> UtilizationQuery:
    history = RequestHistory.of(driver.batches)
    return UtilizationQuery(history, TERM, DAY)


def test_utilization_counts_only_opening_hours_and_known_enrollments(driver: Driver) -> None:
    driver.allocate("t1", 1, 0, fit=Requirements(60, hours=parse_meeting_times(["MO 16:00-20:00", "TU 08:00-10:00"])))
    hour = parse_meeting_times(["MO 08:00-09:00"])
    driver.allocate("t2", 1, 0, faculty_id=2, faculty="Artes", fit=Requirements(needs=("B1",), hours=hour))
    driver.allocate("t3", 1, 0, fit=Requirements(10, ("B1",), hours=parse_meeting_times(["MO 09:00-12:00"])))
    driver.allocate("t4", 1, 0, fit=Requirements(needs=("C2",)))
    driver.do(Correct("c1", TERM, "operator:ana", "flood", closes=("C1",)))
    driver.reserve("t5", 1, 0, fit=Requirements(needs=("B1",), hours=parse_meeting_times(["MO 12:00-13:00"])))
    query = utilization_of(driver)
    assert query.by_building() == {
        "A": Utilization(2, 1_200, 240, 240, 60 / 80),
        "B": Utilization(1, 600, 240, 180, 10 / 40),
        "C": Utilization(1, 600, 600, 0, None),
    }
    assert {room.id: usage.used for room, usage in query.by_room().items()} == {
        "A1": 120,
        "A2": 120,
        "B1": 240,
        "C2": 600,
    }
    assert {name: (usage.rooms, usage.used) for name, usage in query.by_faculty().items()} == {
        "Ingeniería": (4, 1_020),
        "Artes": (1, 60),
    }
    assert query.overall().used_fraction == 1_080 / 2_400


def test_closing_a_term_does_not_change_its_utilization(driver: Driver) -> None:
    driver.allocate("t1", 1, 0, fit=Requirements(30))
    usage_before = utilization_of(driver).overall()
    driver.do(CloseTerm(TERM, "operator:ana", drops_meetings=True))
    assert utilization_of(driver).overall() == usage_before == Utilization(5, 3_000, 600, 600, 30 / 40)


def test_a_headcount_is_spread_over_its_rooms(driver: Driver) -> None:
    driver.allocate("exam", 2, 0, fit=Requirements(needs=("A",), hours=DAY, details=(("headcount", "60"),)))
    assert utilization_of(driver).by_building()["A"] == Utilization(2, 1_200, 1_200, 1_200, 60 / 80)


def test_rooms_of_unknown_size_have_their_own_group(driver: Driver) -> None:
    driver.allocate("t1", 1, 0)
    assert {name: group.rooms for name, group in utilization_of(driver).by_size().items()} == {"": 1, "21–40": 4}
