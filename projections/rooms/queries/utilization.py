"""Compute the time and seat utilization of a term's rooms."""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cache
from itertools import pairwise
from typing import Final, NamedTuple

from projections.rooms.domain.catalog import Room, positions_in
from projections.rooms.domain.meeting_times import WORKING_HOURS, Hours
from projections.rooms.domain.periods import ALWAYS, NEVER, Times
from projections.rooms.history.records import TermRoomHistory
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.available_hours import TypicalWeek, closed_times, counted_days, listed_times
from projections.rooms.queries.room_uses import occupants
from projections.rooms.queries.seat_demands import BookedRoom, seat_demands

_SIZE_LIMITS: Final = (0, 20, 40, 60, 100, 200)
"""The most seats of a room in each size group but the last. A room of unknown size has 0."""


class RoomUsage(NamedTuple):
    """The part of a single room's available times that one of a faculty's allocations occupies.

    Every available room also has one entry without a faculty, so that unused rooms are counted.

    filled     the fraction of seats requested; None if their number or the capacity is unknown
    enrolled   the same for the students who are actually enrolled
    shared     true if the room is allocated by the hour
    mobile     true for a classroom that serves as a lab
    """

    room: Room
    faculty: str | None
    times: Times = NEVER
    duration: int = 0
    filled: float | None = None
    enrolled: float | None = None
    shared: bool = False
    mobile: bool = False


class Utilization(NamedTuple):
    """The utilization of a set of rooms. Times are minutes per week, summed over the rooms.

    open             the available time
    used             the part of `open` that is occupied
    known            the part of `used` for which the seats requested and the capacity are known
    filled           the fraction of seats requested during `known`; None if `known` is 0
    enrolled_known   the part of `used` for which the students enrolled and the capacity are known
    enrolled         the fraction of seats that those students fill; None if `enrolled_known` is 0
    """

    rooms: int
    open: float
    used: float
    known: float
    filled: float | None
    enrolled_known: float = 0
    enrolled: float | None = None

    @property
    def used_fraction(self) -> float:
        """The fraction of the available time that is used."""
        return self.used / self.open if self.open else 0.0

    @property
    def enrolled_known_fraction(self) -> float | None:
        """The fraction of the used time that `enrolled` describes; None if no time is used."""
        return self.enrolled_known / self.used if self.used else None


class UtilizationQuery:
    """Utilization queries for a term's current allocations or, if it is closed, its final ones.

    A room is available within `hours` on the term's class days, while it is in the term's list and not closed. Only
    available time can count as used, so every figure describes the same days and hours.

    Pending proposals are excluded, and the past meetings of released requests are included. The closures of
    overlapping terms count, but their bookings do not. Raise KeyError for an unknown term.
    """

    def __init__(
        self, history: RequestHistory, term: str, hours: Hours = WORKING_HOURS, building: str | None = None
    ) -> None:
        term_history = history.terms[term]
        seq = term_history.last_seq or history.seq
        catalog = term_history.catalog_at(seq)
        closures = closed_times(history, term_history, seq)
        days = counted_days(history, term_history, seq, closures)
        booked_rooms = list(_booked_rooms(history, term_history, seq))
        self._week = TypicalWeek(days, hours)
        self._duration = cache(self._week.duration)  # most sections meet at a few standard times
        self._available: dict[Room, Times] = {}
        for position, listed in listed_times(history, term_history, seq, booked_rooms).items():
            room = catalog.rooms[position]
            times = (days & listed) - closures.get(position, NEVER)
            if times and building in (None, room.building):
                self._available[room] = times
        self.stays: Sequence[RoomUsage] = list(self._room_usages(term_history, seq, booked_rooms))
        """The use of each room by each allocation."""

    def overall(self) -> Utilization:
        """Return the combined utilization of all rooms."""
        return self._utilization(self.stays, self._available)

    def by_room(self) -> Mapping[Room, Utilization]:
        """Return the utilization of each room, in catalog order."""
        return {
            room: self._utilization(usages, {room}) for room, usages in self._group_by(lambda usage: usage.room).items()
        }

    def by_building(self) -> Mapping[str, Utilization]:
        """Return the utilization of each building, in catalog order."""
        buildings = self._group_by(lambda usage: usage.room.building)
        return {name: self._utilization(usages, {usage.room for usage in usages}) for name, usages in buildings.items()}

    def by_size(self) -> Mapping[str, Utilization]:
        """Return the utilization by range of seats, smallest first. Rooms of unknown size are under ""."""
        ranges = [f"{smaller + 1}\N{EN DASH}{limit}" for smaller, limit in pairwise(_SIZE_LIMITS)]
        names = ["", *ranges, f"{_SIZE_LIMITS[-1] + 1}+"]
        groups = sorted(self._group_by(lambda usage: bisect_left(_SIZE_LIMITS, usage.room.seats)).items())
        return {names[index]: self._utilization(usages, {usage.room for usage in usages}) for index, usages in groups}

    def by_hour(self) -> Mapping[tuple[int, int], float]:
        """Return the fraction of the available time that is used, by weekday (Monday is 0) and hour of the day.

        A date counts under the weekday whose classes meet on it. Hours without an available room are omitted.
        """
        used = self._week.durations_by_hour(usage.times for usage in self.stays)
        available = self._week.durations_by_hour(self._available.values())
        return {divmod(hour, 24): used[hour] / total for hour, total in sorted(available.items()) if total}

    def by_faculty(self) -> Mapping[str, Utilization]:
        """Return the utilization by faculty, largest first.

        Each faculty is measured against the available time of all rooms, so the shares add up to the overall share.
        """
        faculties = self._group_by(lambda usage: usage.faculty)
        utilization_by_faculty = {
            name: self._utilization(usages, self._available) for name, usages in faculties.items() if name is not None
        }
        return dict(sorted(utilization_by_faculty.items(), key=lambda item: (-item[1].used, item[0])))

    def _room_usages(self, term: TermRoomHistory, seq: int, booked_rooms: Sequence[BookedRoom]) -> Iterator[RoomUsage]:
        catalog = term.catalog_at(seq)
        for room in self._available:
            yield RoomUsage(room, None)
        counted = defaultdict[int, list[Times]](list)
        demands = seat_demands(booked_rooms, term.calendar_at(seq))
        # A new list of rooms can let others book over a released booking's past meetings. Such hours count once.
        for booked, demand in sorted(demands, key=lambda pair: bool(pair[0].booking.ended_seq)):
            booking = booked.booking
            is_shared = bool(booked.requirements.hours) or booked.times != ALWAYS
            for position in positions_in(catalog.bits[booked.position]):
                room = catalog.rooms[position]
                if (available := self._available.get(room)) is None:
                    continue
                times = demand.times & available
                for other_times in counted[position] if booking.ended_seq else ():
                    if times.overlaps(other_times):
                        times -= other_times
                counted[position].append(times)
                yield RoomUsage(
                    room=room,
                    faculty=booking.faculty,
                    times=times,
                    duration=self._duration(times),
                    filled=demand.requested,
                    enrolled=demand.enrolled,
                    shared=is_shared,
                    mobile=booked.is_mobile,
                )

    def _group_by[Key: Hashable](self, key: Callable[[RoomUsage], Key]) -> Mapping[Key, Sequence[RoomUsage]]:
        groups: defaultdict[Key, list[RoomUsage]] = defaultdict(list)
        for usage in self.stays:
            groups[key(usage)].append(usage)
        return groups

    def _utilization(self, usages: Sequence[RoomUsage], available_rooms: Collection[Room]) -> Utilization:
        minutes = self._week.minutes
        known, filled = _average_fill((usage, usage.filled) for usage in usages)
        enrolled_known, enrolled = _average_fill((usage, usage.enrolled) for usage in usages)
        return Utilization(
            rooms=len({usage.room.id for usage in usages}),
            open=minutes(sum(self._duration(self._available[room]) for room in available_rooms)),
            used=minutes(sum(usage.duration for usage in usages)),
            known=minutes(known),
            filled=filled,
            enrolled_known=minutes(enrolled_known),
            enrolled=enrolled,
        )


def _booked_rooms(history: RequestHistory, term: TermRoomHistory, seq: int) -> Iterator[BookedRoom]:
    rooms = term.catalog_at(seq).rooms
    for (position, row, waits, is_mobile), when in occupants(history, term, seq, with_past=True, until_closing=True):
        if not waits:
            booking = history.booking(row, seq)
            yield BookedRoom(booking, booking.requirements, position, rooms[position], when.stored, is_mobile)


def _average_fill(fractions: Iterable[tuple[RoomUsage, float | None]]) -> tuple[int, float | None]:
    """Return the duration of the known fractions, and their average, weighted by duration and seats."""
    duration = offered = 0
    taken = 0.0
    for usage, fraction in fractions:
        if fraction is not None:
            seat_time = usage.duration * usage.room.seats
            duration += usage.duration
            offered += seat_time
            taken += seat_time * fraction
    return duration, taken / offered if offered else None
