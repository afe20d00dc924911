"""A campus of four rooms, on which assigning rooms in file order wastes the only room with computers."""

from projections.rooms.commands import OpenTerm
from projections.rooms.domain.catalog import CLASSROOM, LAB, Room, default_catalog
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver

TERM = "2025-2"
MONDAY = parse_meeting_times(["MO 08:00-10:00"])
ROOMS = (
    Room("computers", CLASSROOM, "A", 30, ("pc",)),
    Room("plain", CLASSROOM, "A", 40, ()),
    Room("large", CLASSROOM, "A", 90, ()),
    Room("lab", LAB, "A", 30, ()),
)


def campus(local_time=None, rooms=ROOMS) -> Driver:
    driver = Driver(RoomsMachine(default_catalog(), local_time=local_time))
    driver.begin_epoch()
    driver.do(OpenTerm("open", TERM, rooms, "operator:ana"))
    return driver
