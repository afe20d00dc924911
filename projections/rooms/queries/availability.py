"""Query which rooms are free: on each hour of a day, or for the meetings of a section."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import date
from typing import Final, NamedTuple

from projections.rooms.domain.catalog import Catalog, Room, positions_in
from projections.rooms.domain.dated_times import whole_day_span
from projections.rooms.domain.meeting_times import SLOT_MINUTES, SLOTS_A_DAY
from projections.rooms.domain.name_matching import name_sort_key
from projections.rooms.domain.periods import Times
from projections.rooms.domain.term_calendar import TermCalendar, times_within_term
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.occupancy import Occupancy
from projections.rooms.queries.room_uses import RoomUse, terms_overlapping, uses_in_terms

USUAL_HOURS: Final = range(8, 20)
_SLOTS_AN_HOUR: Final = 60 // SLOT_MINUTES


class HourlyRooms(NamedTuple):
    """The rooms of one building, or of all if `building` is None, and those that are free for each whole hour."""

    building: str | None
    rooms: Sequence[Room]
    free: Mapping[int, Sequence[Room]]


class DayAvailability(NamedTuple):
    """The free rooms of a day, by hour from 0 to 23.

    hours       the hours worth showing: USUAL_HOURS, extended to the first and last meeting of the day
    buildings   largest first
    in_use      for each hour, the number of rooms that are allocated or held for any part of it
    """

    day: date
    hours: range
    total: HourlyRooms
    buildings: Sequence[HourlyRooms]
    in_use: Sequence[int]


class Availability:
    """When the rooms of a term are allocated, held or closed. A new instance has only free rooms.

    `other_terms` names the overlapping terms that use some of the rooms.
    """

    def __init__(self, catalog: Catalog, calendar: TermCalendar | None) -> None:
        self.catalog = catalog
        self.calendar = calendar
        self.other_terms: Sequence[str] = ()
        # Bitmasks of rooms by times. Many sections have the same times, which keeps these small.
        self._used_rooms_by_times: defaultdict[Times, int] = defaultdict(int)
        self._closed_rooms_by_times: defaultdict[Times, int] = defaultdict(int)
        self._taken_rooms_by_weekly_time: dict[tuple[int, int], Mapping[int, int]] = {}

    @classmethod
    def of(cls, history: RequestHistory, term: str) -> Availability:
        """Read a term's current state or, if it is closed, its final state. Raises KeyError for an unknown term."""
        term_history = history.terms[term]
        seq = term_history.last_seq or history.seq
        self = cls(term_history.catalog_at(seq), term_history.calendar_at(seq))
        occupancy = Occupancy(history, term_history, seq)
        for use in occupancy.other_uses:
            times = use.times
            if use.holder is not None and use.term == term:
                times -= history.booking(use.holder.row).dropped_times
            self._add_use(use, times)
        self.other_terms = [*dict.fromkeys(use.term for use in occupancy.other_uses if use.term != term)]
        for (position, row, _, _), rooms in occupancy.groups:
            booking = history.booking(row, seq)
            times = booking.dated_times(booking.times_in(position) - history.booking(row).dropped_times).times
            self._used_rooms_by_times[times] |= rooms
        for position, times in term_history.closures_at(seq).items():
            self._closed_rooms_by_times[times_within_term(self.calendar, times)] |= 1 << position
        return self

    @classmethod
    def of_new_term(cls, history: RequestHistory, catalog: Catalog, calendar: TermCalendar) -> Availability:
        """Return what a term with these rooms and dates would find free, if it were opened now."""
        self = cls(catalog, calendar)
        terms = terms_overlapping(history, calendar, history.seq)
        for use in uses_in_terms(history, terms, catalog, calendar, history.seq):
            self._add_use(use, use.times)
        return self

    def _add_use(self, use: RoomUse, times: Times) -> None:
        rooms_by_times = self._closed_rooms_by_times if use.holder is None else self._used_rooms_by_times
        rooms_by_times[times] |= use.rooms & self.catalog.every

    def free_during(self, wanted: Times) -> int:
        """Return the bitmask of the rooms that are free at all these times."""
        free_mask = self.catalog.every
        for times, rooms in (*self._used_rooms_by_times.items(), *self._closed_rooms_by_times.items()):
            if free_mask & rooms and times.overlaps(wanted):
                free_mask &= ~rooms
        return free_mask

    def closed_during(self, wanted: Times) -> int:
        """Return the bitmask of the rooms that are closed at any of these times."""
        closed_mask = 0
        for times, rooms in self._closed_rooms_by_times.items():
            if times.overlaps(wanted):
                closed_mask |= rooms
        return closed_mask

    def free_for_meeting(self, meeting: Times) -> int:
        """Like `free_during`, but much faster if it is called for many dates of the same weekly times."""
        free_mask = self.catalog.every
        for start, end, wanted_weeks in meeting.spans:
            for weeks, rooms in self._taken_rooms_by_weeks(start, end).items():
                if weeks & wanted_weeks:
                    free_mask &= ~rooms
        return free_mask

    def _taken_rooms_by_weeks(self, start: int, end: int) -> Mapping[int, int]:
        if (start, end) not in self._taken_rooms_by_weekly_time:
            rooms_by_weeks = defaultdict[int, int](int)
            for times, rooms in (*self._used_rooms_by_times.items(), *self._closed_rooms_by_times.items()):
                rooms_by_weeks[times.weeks_during(start, end)] |= rooms
            self._taken_rooms_by_weekly_time[start, end] = rooms_by_weeks
        return self._taken_rooms_by_weekly_time[start, end]

    def free_rooms_on(self, day: date) -> DayAvailability:
        """Return the free rooms on a day of the term. Without dates, a room must be free on that weekday every week."""
        used_by_hour = self._room_masks_by_hour(self._used_rooms_by_times, day)
        closed_by_hour = self._room_masks_by_hour(self._closed_rooms_by_times, day)
        free = [
            self.catalog.every & ~(used_rooms | closed_rooms)
            for used_rooms, closed_rooms in zip(used_by_hour, closed_by_hour, strict=True)
        ]
        rooms_used_all_day = self.catalog.every
        for rooms in used_by_hour:
            rooms_used_all_day &= rooms
        busy_hours = [*USUAL_HOURS, *(hour for hour, rooms in enumerate(used_by_hour) if rooms & ~rooms_used_all_day)]
        positions = sorted(
            positions_in(self.catalog.every), key=lambda position: name_sort_key(self.catalog.ids[position])
        )
        by_building: defaultdict[str, list[int]] = defaultdict(list)
        for position in positions:
            by_building[self.catalog.rooms[position].building].append(position)
        names = sorted(by_building, key=lambda name: (-len(by_building[name]), name_sort_key(name)))
        return DayAvailability(
            day,
            range(min(busy_hours), max(busy_hours) + 1),
            self._hourly_rooms(None, positions, free),
            [self._hourly_rooms(name, by_building[name], free) for name in names],
            [rooms.bit_count() for rooms in used_by_hour],
        )

    def _room_masks_by_hour(self, rooms_by_times: Mapping[Times, int], day: date) -> list[int]:
        midnight, _, week = whole_day_span(day, self.calendar)
        rooms_by_hour = [0] * 24
        for times, rooms in rooms_by_times.items():
            for start, end, weeks in times.spans:
                if weeks & week and midnight <= start < midnight + SLOTS_A_DAY:
                    for hour in range((start - midnight) // _SLOTS_AN_HOUR, (end - 1 - midnight) // _SLOTS_AN_HOUR + 1):
                        rooms_by_hour[hour] |= rooms
        return rooms_by_hour

    def _hourly_rooms(self, building: str | None, positions: Sequence[int], free: Sequence[int]) -> HourlyRooms:
        rooms = self.catalog.rooms
        by_hour = {}
        for hour, mask in enumerate(free):
            by_hour[hour] = [rooms[position] for position in positions if mask >> position & 1]
        return HourlyRooms(building, [rooms[position] for position in positions], by_hour)
