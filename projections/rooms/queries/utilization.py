"""Compute the time and seat utilization of a term's rooms."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple, TypeVar

from projections.rooms.domain.catalog import Room, positions_in
from projections.rooms.domain.meeting_times import DAYS, SLOT_MINUTES, Hours, hours_of, slots_in_common
from projections.rooms.domain.requirements import ANY
from projections.rooms.history.store import RequestHistory

WORKING_HOURS: Final = hours_of(f"{day} 08:00-20:00" for day in DAYS[:5])

_Key = TypeVar("_Key", bound=Hashable)


class RoomUsage(NamedTuple):
    """The minutes per week that one of a faculty's allocations occupies a single room.

    Every usable room also has one entry without a faculty, so that unused rooms are counted.

    filled   the fraction of seats needed; None if the enrollment or capacity is unknown
    shared   true if the room is allocated by the hour
    mobile   true for a classroom that serves as a lab
    """

    room: Room
    faculty: str | None
    minutes: int = 0
    filled: float | None = None
    shared: bool = False
    mobile: bool = False


class Utilization(NamedTuple):
    """The utilization of a set of rooms. Times are minutes per week, summed over the rooms.

    open     the available time
    used     the occupied time
    known    the part of `used` for which enrollment and capacity are known
    filled   the fraction of seats needed during `known`; None if `known` is 0
    """

    rooms: int
    open: int
    used: int
    known: int
    filled: float | None

    @property
    def share(self) -> float:
        """The fraction of the available time that is used."""
        return self.used / self.open if self.open else 0.0


class UtilizationQuery:
    """Utilization queries for a term's current allocations or, if it is closed, its final ones.

    Only time within `hours` counts. Closed rooms and pending proposals are excluded. Meetings limited to some weeks are
    prorated over the term, which is assumed to end with the last week that any request names. Raise KeyError for an
    unknown term.
    """

    def __init__(self, past: RequestHistory, term: str, hours: Hours = WORKING_HOURS) -> None:
        self.stays: Sequence[RoomUsage] = list(_stays(past, term, hours))
        self._minutes = SLOT_MINUTES * slots_in_common(hours, hours)
        self._rooms = sum(one.faculty is None for one in self.stays)

    def whole(self) -> Utilization:
        """Return the combined utilization of all rooms."""
        return self._use(self.stays, self._rooms)

    def by_room(self) -> Mapping[Room, Utilization]:
        """Return the utilization of each room, in catalog order."""
        return {room: self._use(stays, 1) for room, stays in self._grouped(lambda one: one.room).items()}

    def by_building(self) -> Mapping[str, Utilization]:
        """Return the utilization of each building, in catalog order."""
        buildings = self._grouped(lambda one: one.room.building)
        return {name: self._use(stays, len({one.room for one in stays})) for name, stays in buildings.items()}

    def by_faculty(self) -> Mapping[str, Utilization]:
        """Return the utilization by faculty, largest first.

        Each faculty is measured against the available time of all rooms, so the shares add up to the overall share.
        """
        faculties = self._grouped(lambda one: one.faculty)
        uses = {name: self._use(stays, self._rooms) for name, stays in faculties.items() if name is not None}
        return dict(sorted(uses.items(), key=lambda one: (-one[1].used, one[0])))

    def _grouped(self, key: Callable[[RoomUsage], _Key]) -> Mapping[_Key, Sequence[RoomUsage]]:
        groups: defaultdict[_Key, list[RoomUsage]] = defaultdict(list)
        for stay in self.stays:
            groups[key(stay)].append(stay)
        return groups

    def _use(self, stays: Sequence[RoomUsage], open_rooms: int) -> Utilization:
        known = [(one.minutes, one.minutes * one.room.seats, one.filled) for one in stays if one.filled is not None]
        seats = sum(seats for _, seats, _ in known)
        return Utilization(
            rooms=len({one.room for one in stays}),
            open=open_rooms * self._minutes,
            used=sum(one.minutes for one in stays),
            known=sum(minutes for minutes, _, _ in known),
            filled=sum(seats * filled for _, seats, filled in known) / seats if seats else None,
        )


def _stays(history: RequestHistory, term: str, hours: Hours) -> Iterator[RoomUsage]:
    found = history.terms[term]
    seq = found.last_seq or history.seq
    catalog = found.catalog_at(seq)
    usable = catalog.every & ~found.closed_at(seq)
    rooms = {catalog.ids[position]: catalog.rooms[position] for position in positions_in(usable)}
    for room in rooms.values():
        yield RoomUsage(room, None)
    held = [holder for holder in history.holders(found, seq) if not holder.waits]
    weeks = max(((history.wish_of(holder.row).fit or ANY).weeks.bit_length() for holder in held), default=0)
    for position, row, _, mobile in held:
        given, fit = catalog.rooms[position], history.wish_of(row).fit or ANY
        minutes = SLOT_MINUTES * slots_in_common(fit.hours, hours)
        if fit.weeks:
            minutes = minutes * fit.weeks.bit_count() // weeks
        filled = min(fit.seats / given.seats, 1.0) if fit.seats and given.seats else None
        faculty = history.faculties[history.asker_of(row).faculty_id]
        for part in given.parts or (given.id,):
            yield RoomUsage(rooms[part], faculty, minutes, filled, bool(fit.hours), mobile)
