"""Find the requests that occupied the suitable rooms which another request could not get."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import chain
from typing import Final, NamedTuple

from projections.rooms.domain.catalog import Catalog, positions_in
from projections.rooms.domain.meeting_times import Hours, do_meet, in_weeks, meetings
from projections.rooms.domain.requirements import ANY
from projections.rooms.history.store import RequestDetails, RequestHistory, RoomHolder
from projections.rooms.policies.best_fit import index_of

SHOWN_MAX: Final = 5


class BlockingRequest(NamedTuple):
    """A request that occupied a room.

    `hours` holds its conflicting meetings, and is empty if it had the room all week.
    """

    request: int
    program: str
    group: str
    hours: Hours

    @property
    def called(self) -> str:
        """The program's name, followed by the section if there is one."""
        return f"{self.program} {self.group}".rstrip()


class UnavailableRooms(NamedTuple):
    """Rooms that were occupied by the same requests. `by` is empty if the rooms were closed."""

    rooms: Sequence[str]
    by: Sequence[BlockingRequest]


def taken_for(
    past: RequestHistory, catalog: Catalog, holders: Sequence[RoomHolder], wish: RequestDetails, rooms: int
) -> tuple[Sequence[UnavailableRooms], int]:
    """Return the occupants of up to SHOWN_MAX of the suitable `rooms`, and the number of rooms left out.

    `holders` lists the holders of all rooms at the time of the decision.
    """
    fit, rows = wish.fit or ANY, defaultdict[int, list[int]](list)
    for holder in holders:
        if do_meet(past.hours(holder.row), fit.times):
            for position in positions_in(catalog.bits[holder.position]):
                rows[position].append(holder.row)
    found, apart = defaultdict[tuple[int, ...], list[str]](list), list(_non_overlapping(catalog, rooms, wish))
    for room in apart[:SHOWN_MAX]:
        by = {row: None for position in positions_in(catalog.bits[room]) for row in rows[position]}
        found[tuple(by)].append(catalog.ids[room])
    shown = [
        UnavailableRooms(ids, sorted((_occupant(past, row, fit.times) for row in by), key=_occupant_order))
        for by, ids in found.items()
    ]
    return shown, len(apart[SHOWN_MAX:])


def _non_overlapping(catalog: Catalog, rooms: int, wish: RequestDetails) -> Iterator[int]:
    """Yield non-overlapping rooms in the order in which a policy would choose them."""
    index, used = index_of(catalog), 0
    if not wish.labs:
        rooms &= ~index.labs
    of_kind = index.labs if not wish.classrooms else 0
    place = index.everywhere
    order = place.by_seats if wish.fit and wish.fit.seats else place.positions
    for position in sorted(order, key=lambda one: (index.joined >> one & 1, not of_kind >> one & 1)):
        if rooms >> position & 1 and not catalog.bits[position] & used:
            used |= catalog.bits[position]
            yield position


def _occupant(past: RequestHistory, row: int, wanted: Hours) -> BlockingRequest:
    fit = past.wish_of(row).fit or ANY
    conflicts = chain.from_iterable(meeting for meeting in meetings(fit.hours) if do_meet(meeting, wanted))
    return BlockingRequest(past.decided[row], past.program_of(row), fit.group, in_weeks(tuple(conflicts), fit.weeks))


def _occupant_order(occupant: BlockingRequest) -> tuple[Hours, int]:
    return occupant.hours, occupant.request
