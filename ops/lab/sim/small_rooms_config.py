"""A tiny configuration of the rooms application, so that simulations exhaust its rooms and limits."""

from datetime import date, timedelta

from es.machine import has_short_deadlines
from es.testing.cluster import SimulatedCluster
from projections.rooms.domain.catalog import CLASSROOM, LAB, Catalog, Room
from projections.rooms.domain.limits import Quotas
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.machine import RoomsMachine

HOLD_MS = 800
"""A short hold time, so that proposals expire within a schedule."""

CATALOG = Catalog.of(
    Room(f"{building}-{kind[0].upper()}{number}", kind, building, 30)
    for building in ("B1", "B2")
    for kind, count in ((CLASSROOM, 7), (LAB, 2))
    for number in range(count)
)
"""A catalog small enough that labs run out, classrooms serve as mobile labs and requests are denied."""

JOINED = Catalog.of(
    [
        *(Room(f"B1-C{number}", CLASSROOM, "B1", 20 + 5 * number, ("beamer",) * (number % 2)) for number in range(5)),
        *(Room(f"B2-C{number}", CLASSROOM, "B2", 30) for number in range(3)),
        Room("B1-L0", LAB, "B1", 20),
        Room("B2-L0", LAB, "B2", 25, ("beamer",)),
        Room("B1-C0+1", CLASSROOM, "B1", 50, (), ("B1-C0", "B1-C1")),
        Room("B1-C1+2", CLASSROOM, "B1", 55, ("beamer",), ("B1-C1", "B1-C2")),
    ]
)
"""A catalog with room features and two joined rooms that share a part."""

BOUNDS = Quotas(holds_max=9)
"""A low limit on holds, so that BUSY replies occur."""

MONDAY = date(2027, 2, 22)

CALENDARS = {
    f"term-{number}": TermCalendar(MONDAY + timedelta((0, 6, -5)[number % 4]), MONDAY + timedelta(weeks=14))
    for number in range(64)
    if number % 4 < 3
}
"""The dates of three terms in four. They overlap, and begin on a Monday, a Sunday and a Wednesday."""


def create_small_state_machine() -> RoomsMachine:
    """Return the rooms state machine, configured with the small test catalog."""
    return RoomsMachine(CATALOG, hold_ms=HOLD_MS, bounds=BOUNDS)


def create_joined_rooms_machine() -> RoomsMachine:
    """Return the rooms state machine, configured with rooms that can be combined and terms that overlap."""
    return RoomsMachine(JOINED, hold_ms=HOLD_MS, bounds=BOUNDS, calendars=CALENDARS)


def has_no_held_rooms(cluster: SimulatedCluster) -> bool:
    """Return whether no serving primary has rooms on hold for an unanswered proposal."""
    replicas = [cluster.nodes[name].replica for name in cluster.serving_primaries()]
    machines = (machine for replica in replicas if replica for machine in replica.node.fold.machines.values())
    return not any(map(has_short_deadlines, machines))
