"""Compute the time and seat utilization of a term's rooms."""

from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from fractions import Fraction
from functools import cache
from itertools import pairwise
from typing import Final, NamedTuple

from projections.rooms.domain.catalog import Room, positions_in
from projections.rooms.domain.meeting_times import (
    DAYS,
    SLOT_MINUTES,
    SLOTS_A_DAY,
    WORKING_HOURS,
    Hours,
    is_weekly,
    slots_in_common,
)
from projections.rooms.domain.periods import ALWAYS, NEVER, Times, named_weeks
from projections.rooms.domain.requested_dates import times_by_enrollment
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.room_uses import occupants, uses_in_other_terms

_SLOTS_AN_HOUR: Final = 60 // SLOT_MINUTES
_SIZE_LIMITS: Final = (0, 20, 40, 60, 100, 200)
"""The most seats of a room in each size group but the last. A room of unknown size has 0."""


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
    def used_fraction(self) -> float:
        """The fraction of the available time that is used."""
        return self.used / self.open if self.open else 0.0


class UtilizationQuery:
    """Utilization queries for a term's current allocations or, if it is closed, its final ones.

    Only time within `hours` counts. Closed rooms and pending proposals are excluded, and the past meetings of released
    requests are included. Meetings, placements, enrollments and closures limited to some weeks are prorated over the
    term. A term without dates is assumed to end with the last week that any of them names. The closures of
    overlapping terms count, but their bookings do not. Raise KeyError for an unknown term.
    """

    def __init__(self, past: RequestHistory, term: str, hours: Hours = WORKING_HOURS) -> None:
        proration = self._proration = _Proration(past, term, hours)
        self._timed_usages = list(_room_usages(past, term, proration))
        self.stays: Sequence[RoomUsage] = [usage for usage, _ in self._timed_usages]
        """The use of each room by each allocation."""
        self._closed_minutes = proration.closed_minutes()
        self._weekly_minutes = SLOT_MINUTES * slots_in_common(hours, hours)
        self._rooms = {usage.room for usage in self.stays}

    def overall(self) -> Utilization:
        """Return the combined utilization of all rooms."""
        return self._utilization(self.stays, self._rooms)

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
        """Return the average fraction of open rooms in use, by weekday (Monday is 0) and hour of the day.

        Days within breaks do not count, and hours without an open room are omitted.
        """
        proration = self._proration
        used = proration.slots_by_hour(times for _, times in self._timed_usages)
        available = proration.slots_by_hour(proration.open_times(self._rooms))
        return {divmod(hour, 24): used[hour] / slots for hour, slots in sorted(available.items()) if slots}

    def by_faculty(self) -> Mapping[str, Utilization]:
        """Return the utilization by faculty, largest first.

        Each faculty is measured against the available time of all rooms, so the shares add up to the overall share.
        """
        faculties = self._group_by(lambda usage: usage.faculty)
        utilization_by_faculty = {
            name: self._utilization(usages, self._rooms) for name, usages in faculties.items() if name is not None
        }
        return dict(sorted(utilization_by_faculty.items(), key=lambda item: (-item[1].used, item[0])))

    def _group_by[Key: Hashable](self, key: Callable[[RoomUsage], Key]) -> Mapping[Key, Sequence[RoomUsage]]:
        groups: defaultdict[Key, list[RoomUsage]] = defaultdict(list)
        for usage in self.stays:
            groups[key(usage)].append(usage)
        return groups

    def _utilization(self, usages: Sequence[RoomUsage], open_rooms: Collection[Room]) -> Utilization:
        seat_samples = [
            (usage.minutes, usage.minutes * usage.room.seats, usage.filled)
            for usage in usages
            if usage.filled is not None
        ]
        seats = sum(seats for _, seats, _ in seat_samples)
        return Utilization(
            rooms=len({usage.room for usage in usages}),
            open=sum(self._weekly_minutes - self._closed_minutes.get(room.id, 0) for room in open_rooms),
            used=sum(usage.minutes for usage in usages),
            known=sum(minutes for minutes, _, _ in seat_samples),
            filled=sum(seats * fill_ratio for _, seats, fill_ratio in seat_samples) / seats if seats else None,
        )


class _Proration:
    """Convert times within a term to average minutes per week, counting only those within `hours`."""

    def __init__(self, history: RequestHistory, term: str, hours: Hours) -> None:
        term_history = self._term = history.terms[term]
        seq = term_history.last_seq or history.seq
        self._hours = hours
        self._closures = dict(term_history.closures_at(seq))
        for use in uses_in_other_terms(history, term_history, seq):
            for position in positions_in(use.rooms) if use.holder is None else ():
                self._closures[position] = self._closures.get(position, NEVER) | use.times
        if (calendar := term_history.calendar_at(seq)) is not None:
            self._term_days = calendar.term_days
            self._class_days = calendar.class_days
            return
        week_masks = []
        placement_times = []
        for position, row, is_pending, _ in history.room_occupants(term_history, seq):
            if not is_pending:
                booking = history.booking(row, seq)
                week_masks.append(booking.requirements.weeks)
                if booking.revision_seqs or booking.requirements.schedule:
                    placement_times.append(booking.times_in(position))
        for times in (*placement_times, *self._closures.values()):
            week_masks += [named_weeks(weeks) for _, _, weeks in times.spans]
        self._term_days = self._class_days = ((1 << max((1, *map(int.bit_length, week_masks)))) - 1,) * len(DAYS)

    def minutes(self, times: Times, *, class_days_only: bool = False) -> int:
        days = self._class_days if class_days_only else self._term_days
        total = Fraction()
        for start, end, weeks in times.spans:
            if possible_weeks := days[start // SLOTS_A_DAY]:
                slots = slots_in_common((start, end), self._hours)
                total += Fraction(slots * (weeks & possible_weeks).bit_count(), possible_weeks.bit_count())
        return int(SLOT_MINUTES * total)

    def slots_by_hour(self, room_times: Iterable[Times]) -> Counter[int]:
        """Sum the slots on all class days, by hour of the week."""
        totals = Counter[int]()
        spans = Counter(span for times in room_times for span in times.spans)
        for (start, end, weeks), room_count in spans.items():
            day_count = (weeks & self._class_days[start // SLOTS_A_DAY]).bit_count()
            for hour in range(start // _SLOTS_AN_HOUR, (end - 1) // _SLOTS_AN_HOUR + 1):
                part = max(start, hour * _SLOTS_AN_HOUR), min(end, (hour + 1) * _SLOTS_AN_HOUR)
                totals[hour] += room_count * day_count * slots_in_common(part, self._hours)
        return totals

    def open_times(self, rooms: Iterable[Room]) -> list[Times]:
        open_times = {self._term.catalog.ids[room]: ALWAYS - times for room, times in self._closures.items()}
        return [open_times.get(room.id, ALWAYS) for room in rooms]

    def closed_minutes(self) -> Mapping[str, int]:
        """Return the minutes lost by each room that is closed for less than the whole term."""
        ids = self._term.catalog.ids
        return {ids[room]: self.minutes(times) for room, times in self._closures.items() if times != ALWAYS}


def _room_usages(history: RequestHistory, term: str, proration: _Proration) -> Iterator[tuple[RoomUsage, Times]]:
    term_history = history.terms[term]
    seq = term_history.last_seq or history.seq
    catalog = term_history.catalog_at(seq)
    usable = catalog.every & ~term_history.closed_rooms_at(seq)
    rooms = {catalog.ids[position]: catalog.rooms[position] for position in positions_in(usable)}
    for room in rooms.values():
        yield RoomUsage(room, None), NEVER
    uses = list(occupants(history, term_history, seq, with_past=True, until_closing=True))
    rooms_by_row = defaultdict[int, list[tuple[Room, Times]]](list)
    for occupant, dated_times in uses:
        rooms_by_row[occupant.row].append((catalog.rooms[occupant.position], dated_times.stored))
    minutes_of = cache(proration.minutes)  # most sections meet at a few standard times
    for (position, row, waits, is_mobile), dated_times in uses:
        if waits:
            continue
        booking = history.booking(row)
        assigned_room, requirements = catalog.rooms[position], booking.requirements
        is_shared = bool(requirements.hours) or dated_times.stored != ALWAYS
        demands: Iterable[tuple[float, Times]]
        if booking.headcount:
            demands = _headcount_shares(booking.headcount, rooms_by_row[row], assigned_room, dated_times.stored)
        else:
            demands = times_by_enrollment(requirements, dated_times.stored, dated_times.calendar)
        for seats, times in demands:
            minutes = minutes_of(times, class_days_only=is_weekly(dated_times.hours))
            fill_ratio = min(seats / assigned_room.seats, 1.0) if seats and assigned_room.seats else None
            for part in assigned_room.parts or (assigned_room.id,):
                if part in rooms:  # the room of a past meeting may have been removed since
                    yield RoomUsage(rooms[part], booking.faculty, minutes, fill_ratio, is_shared, is_mobile), times


def _headcount_shares(
    headcount: int, uses: Iterable[tuple[Room, Times]], room: Room, times: Times
) -> list[tuple[float, Times]]:
    """Divide a room's `times` by its share of the people, who spread over the booking's simultaneous rooms by size."""
    parts = [(0, times)]  # each with the total seats of the booking's rooms
    for other_room, other_times in uses:
        together = [(seats + other_room.seats, part & other_times) for seats, part in parts]
        apart = [(seats, part - other_times) for seats, part in parts]
        parts = [(seats, part) for seats, part in together + apart if part]
    return [(headcount * room.seats / seats if seats else 0, part) for seats, part in parts]
