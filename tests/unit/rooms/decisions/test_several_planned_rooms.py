"""A request that names several rooms gets all of them or none, and keeps its seats when a room is replaced."""

import pytest

from projections.rooms.commands import Amendment, Change, CorrectPlacements
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver

SEATS = {"small": 20, "east": 100, "west": 120, "hall": 200, "spare": 210}
ROOMS = [
    *(Room(name, "classroom", "A", seats, ("desks",)) for name, seats in SEATS.items()),
    Room("bare", "classroom", "A", 205),
    Room("lab", "lab", "A", 30, ("desks",)),
    Room("both", "classroom", "A", 220, ("desks",), ("east", "west")),
]
EXAM = Requirements(needs=("desks",), hours=parse_meeting_times(["MO 08:00-10:00"]), details=(("headcount", "300"),))


@pytest.fixture
def driver():
    driver = Driver(RoomsMachine(Catalog.in_given_order(ROOMS)))
    driver.begin_epoch()
    return driver


def book(driver, name, *rooms, counts=None, fit=EXAM):
    options = {"planned": rooms[0], "also_planned": rooms[1:], "planned_only": True, "accept": True}
    return driver.reserve(name, *(counts or (len(rooms), 0)), term="fall", fit=fit, **options)


def correct(driver, **fields):
    return driver.do(CorrectPlacements(f"c{len(driver.batches)}", "fall", "operator:ana", "test", **fields))


def test_all_rooms_are_booked_once(driver):
    result = book(driver, "exam", "hall", "east", "lab", counts=(2, 1))
    assert (result.classrooms, result.labs) == (("east", "hall"), ("lab",))
    assert book(driver, "exam", "hall", "east", "lab", counts=(2, 1)) == result


@pytest.mark.parametrize(
    "rooms", ["east hall", "east east", "east both", "both west", "east bare", "east lab", "east unknown"]
)
def test_nothing_is_logged_if_one_room_is_unavailable(driver, rooms):
    book(driver, "rival", "hall")
    batches = len(driver.batches)
    assert book(driver, "exam", *rooms.split()).code == "NOT_FREE"
    assert len(driver.batches) == batches


def test_number_of_rooms_must_match(driver):
    assert book(driver, "exam", "east", "hall", counts=(1, 0)).code == "BAD_FIELD"
    assert book(driver, "exam", "east", counts=(2, 0)).code == "NOT_FREE"


@pytest.mark.parametrize("cause", ["closure", "new time", "lost room"])
def test_replacement_has_the_features_and_enough_seats(driver, cause):
    book(driver, "exam", "east", "hall")
    if cause == "closure":
        result = correct(driver, closes=("hall",), changes=(Change(1, "exam", "hall", None),))
    elif cause == "new time":
        tuesday = parse_meeting_times(["TU 08:00-10:00"])
        book(driver, "rival", "hall", fit=Requirements(hours=tuesday))
        result = correct(driver, amendments=(Amendment(1, "exam", hours=tuesday),))
    else:
        correct(driver, closes=("hall",), changes=(Change(1, "exam", "hall", ""),))
        result = correct(driver, changes=(Change(1, "exam", "", None),))
    assert [change.to for change in result.changes] == ["spare"]
