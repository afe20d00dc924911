"""The occupancy of the rooms that are allocated or closed by the hour."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache, reduce
from itertools import pairwise
from operator import or_

from es.codec import Plain
from projections.rooms.domain.catalog import positions_in
from projections.rooms.domain.meeting_times import (
    ALL_WEEKS,
    DAYS,
    SLOTS_A_DAY,
    SLOTS_A_WEEK,
    Hours,
    Span,
    Weeks,
    each_week,
    has_weeks_per_meeting,
    meetings,
    slots_in_common,
    weeks_in,
)
from projections.rooms.domain.periods import Times, named_weeks
from projections.rooms.domain.term_calendar import TermCalendar, requested_times


@lru_cache(maxsize=4_096)
def _boundaries_of(hours: Hours) -> int:
    """Return a bitmask of the slots at which the meetings begin or end."""
    boundaries = 0
    for start, end in meetings(hours):
        boundaries |= 1 << start | 1 << end
    return boundaries


@lru_cache(maxsize=2_048)
def _boundaries_of_spans(spans: tuple[Span, ...]) -> int:
    return _boundaries_of(tuple(slot for span in spans for slot in span[:2]))


def _interval_at(slot: int, boundaries: int) -> int:
    """Return the interval that contains a slot: the last boundary at or before it."""
    return (boundaries & (2 << slot) - 1).bit_length() - 1


@lru_cache(maxsize=4_096)
def _intervals_during(hours: Hours, boundaries: int) -> tuple[int, ...]:
    """Return the intervals that overlap the meetings."""
    intervals: list[int] = []
    for start, end in meetings(hours):
        first = _interval_at(start, boundaries)
        intervals += _slots_in(boundaries >> first & (1 << end - first) - 1, first)
    return tuple(intervals)


@lru_cache(maxsize=2_048)
def _dated_intervals(spans: tuple[Span, ...], boundaries: int) -> tuple[tuple[Weeks, tuple[int, ...]], ...]:
    """Return the weeks of each span, and the intervals that overlap it."""
    return tuple((weeks, _intervals_during((start, end), boundaries)) for start, end, weeks in spans)


def _slots_in(slot_mask: int, first: int) -> Sequence[int]:
    """Return the slots of a bitmask whose lowest bit stands for the slot `first`."""
    if not slot_mask & slot_mask + 1:  # with irregular meeting times, every slot soon becomes a boundary
        return range(first, first + slot_mask.bit_length())
    return [first + offset for offset in positions_in(slot_mask)]


class Timetable:
    """The occupancy, in five-minute slots, of the rooms that are allocated by the hour.

    `rooms` is the bitmask of all such rooms. Weekly meetings, and requests for some weeks of a term without dates, are
    indexed by week. Everything else is dated: it is stored with the weeks in which it takes effect under `calendar`.

    The starts and ends of the entries divide the week into intervals, each identified by its first slot. Most
    sections share their times with others, so a booking covers about a tenth as many intervals as slots.
    """

    __slots__ = (
        "_allocation_counts",
        "_boundaries",
        "_dated_rooms",
        "_rooms_by_week",
        "_rooms_in_any_week",
        "calendar",
        "rooms",
    )

    def __init__(self, calendar: TermCalendar | None = None) -> None:
        self.rooms = 0
        self.calendar = calendar
        self._dated_rooms: dict[int, dict[Weeks, int]] = {}
        """The rooms that dated entries occupy, by interval and set of weeks."""
        self._rooms_by_week: defaultdict[Weeks, dict[int, int]] = defaultdict(dict)
        """The occupied rooms by week and interval. Week 0 holds the allocations that apply every week."""
        self._rooms_in_any_week: dict[int, int] = {}
        """The union of all individual weeks by interval, which speeds up requests that need every week."""
        self._boundaries = 1
        """A bitmask of slot 0 and of the slots at which an entry begins or ends, or once did."""
        self._allocation_counts: Counter[int] = Counter()
        """The number of allocations of each single room, keyed by position (bits would collide in the hash table)."""

    def free_at(self, hours: Hours) -> int:
        """Return the bitmask of the rooms allocated by the hour that are free at all of the given times."""
        if not self._is_indexed(hours):
            return self.free_during(requested_times(self.calendar, hours))
        occupied_rooms = self._rooms_in_spans(requested_times(self.calendar, hours)) if self._dated_rooms else 0
        weeks = weeks_in(hours)
        by_week = map(self._rooms_by_week.get, each_week(weeks)) if weeks else (self._rooms_in_any_week,)
        for by_interval in (self._rooms_by_week.get(0), *by_week):
            if by_interval:
                for interval in _intervals_during(hours, self._boundaries):
                    occupied_rooms |= by_interval.get(interval, 0)
        return self.rooms & ~occupied_rooms

    def free_during(self, times: Times) -> int:
        """Return the rooms allocated by the hour that are free at `times`, a result of
        `term_calendar.times_within_term`.
        """
        occupied_rooms = self._rooms_in_spans(times)
        for week, by_interval in self._rooms_by_week.items():
            for weeks, intervals in _dated_intervals(times.spans, self._boundaries):
                day = intervals[-1] // SLOTS_A_DAY  # only an empty interval can begin on an earlier day
                class_weeks = ALL_WEEKS if self.calendar is None else self.calendar.class_days[day]
                if (week or class_weeks) & weeks:
                    for interval in intervals:
                        occupied_rooms |= by_interval.get(interval, 0)
        return self.rooms & ~occupied_rooms

    def _rooms_in_spans(self, times: Times) -> int:
        """Return the rooms that are occupied at `times` by the entries that are not indexed."""
        occupied_rooms = 0
        for weeks, intervals in _dated_intervals(times.spans, self._boundaries):
            for by_weeks in map(self._dated_rooms.get, intervals):
                if by_weeks:
                    for occupied_weeks in by_weeks:
                        if occupied_weeks & weeks:
                            occupied_rooms |= by_weeks[occupied_weeks]
        return occupied_rooms

    def taken_throughout(self, span: Span) -> int:
        """Return rooms that one booking occupies at some time of `span` in each of its weeks."""
        start, end, weeks = span
        day, occupied_rooms = start // SLOTS_A_DAY, 0
        for interval in _intervals_during((start, end), self._boundaries):
            for occupied_weeks, rooms in self._dated_rooms.get(interval, {}).items():
                if not weeks & ~occupied_weeks:
                    occupied_rooms |= rooms
        if self.calendar is None or not weeks & ~self.calendar.class_days[day]:
            weekly = self._rooms_by_week.get(0, {})
            for interval in _intervals_during((start, end), self._boundaries):
                occupied_rooms |= weekly.get(interval, 0)
        return occupied_rooms

    def average_occupied(self, rooms: int, hours: Hours) -> float:
        """Return how many of `rooms` are occupied on average during `hours` of the class days.

        A term without dates ends with the last week that an entry names. Another thread may change the timetable.
        """
        room_slots: defaultdict[tuple[int, Weeks], int] = defaultdict(int)
        rooms_by_week = self._rooms_by_week.copy()
        for start, end in pairwise(positions_in(self._boundaries)):
            day = start // SLOTS_A_DAY
            slot_count = slots_in_common((start, end), hours)
            indexed = [(week or ALL_WEEKS, by_interval.get(start, 0)) for week, by_interval in rooms_by_week.items()]
            for weeks, occupied_rooms in (*indexed, *self._dated_rooms.get(start, {}).copy().items()):
                if occupied_rooms:
                    room_slots[day, weeks] += slot_count * (occupied_rooms & rooms).bit_count()

        if self.calendar is None:
            last_week = max((named_weeks(weeks).bit_length() for _, weeks in room_slots), default=0) or 1
            class_days = ((1 << last_week) - 1,) * len(DAYS)
        else:
            class_days = self.calendar.class_days
        occupied = sum(count * (weeks & class_days[day]).bit_count() for (day, weeks), count in room_slots.items())
        total = sum((end - start) * class_days[start // SLOTS_A_DAY].bit_count() for start, end in meetings(hours))
        return occupied / total if total else 0.0

    def take_during(self, rooms: int, times: Times) -> None:
        """Add a placement or a closure, asserting that none of its rooms is occupied at these times."""
        assert not rooms & self.rooms & ~self.free_during(times), "a room is granted twice at the same hour"
        self.take_unchecked(rooms, times)

    def take_unchecked(self, rooms: int, times: Times) -> None:
        """Like `take_during`, for rooms that the caller has found free."""
        self._occupy_spans(rooms, times)
        self._increment_allocations(rooms)

    def _occupy_spans(self, rooms: int, times: Times) -> None:
        if not rooms:
            return
        if new_boundaries := _boundaries_of_spans(times.spans) & ~self._boundaries:
            self._split_intervals(new_boundaries)
        for weeks, intervals in _dated_intervals(times.spans, self._boundaries):
            for interval in intervals:
                try:
                    self._dated_rooms[interval][weeks] |= rooms
                except KeyError:
                    self._dated_rooms.setdefault(interval, {})[weeks] = rooms

    def vacate_during(self, rooms: int, times: Times) -> int:
        """Remove what `take_during` added, and return those of its rooms that have no other allocation."""
        for weeks, intervals in _dated_intervals(times.spans, self._boundaries) if rooms else ():
            for interval in intervals:
                by_weeks = self._dated_rooms[interval]
                assert by_weeks[weeks] & rooms == rooms, "an allocation released a room that it does not have"
                by_weeks[weeks] ^= rooms
                if not by_weeks[weeks]:
                    del by_weeks[weeks]
                if not by_weeks:
                    del self._dated_rooms[interval]
        return self._decrement_allocations(rooms)

    def _is_indexed(self, hours: Hours) -> bool:
        if self.calendar is None:
            return not has_weeks_per_meeting(hours)
        days = self.calendar.class_days
        return not weeks_in(hours) and (all(days) or all(days[start // SLOTS_A_DAY] for start, _ in meetings(hours)))

    def take(self, rooms: int, hours: Hours) -> None:
        """Add an allocation, asserting that none of its rooms is already occupied at these times (requirement A14)."""
        if not rooms:
            return
        if not self._is_indexed(hours):
            self.take_during(rooms, requested_times(self.calendar, hours))
            return
        assert not rooms & self.rooms & ~self.free_at(hours), "a room is granted twice at the same hour"
        self._occupy_intervals(rooms, hours)
        self._increment_allocations(rooms)

    def _occupy_intervals(self, rooms: int, hours: Hours) -> None:
        if new_boundaries := _boundaries_of(hours) & ~self._boundaries:
            self._split_intervals(new_boundaries)
        week_entries = (
            (*self._occupancy_maps_for_weeks(hours), self._rooms_in_any_week)
            if weeks_in(hours)
            else (self._rooms_by_week[0],)
        )
        for by_interval in week_entries:
            for interval in _intervals_during(hours, self._boundaries):
                by_interval[interval] = by_interval.get(interval, 0) | rooms

    def with_calendar(
        self, calendar: TermCalendar, allocations: Iterable[tuple[int, Hours]], placements: Iterable[tuple[int, Times]]
    ) -> tuple[Timetable, int]:
        """Return the timetable for another calendar, and the rooms that it would occupy twice at the same time.

        `allocations` and `placements` list all entries, as for `take` and `take_during`. They may be merged.
        """
        timetable = Timetable(calendar)
        conflicts = 0
        timetable.rooms = self.rooms
        timetable._allocation_counts = self._allocation_counts.copy()
        timetable._boundaries = self._boundaries
        unindexed = list(placements)
        for rooms, hours in allocations:
            if timetable._is_indexed(hours):
                conflicts |= rooms & ~timetable.free_at(hours)
                timetable._occupy_intervals(rooms, hours)
            else:
                unindexed.append((rooms, requested_times(calendar, hours)))
        for rooms, times in unindexed:
            conflicts |= rooms & ~timetable.free_during(times)
            timetable._occupy_spans(rooms, times)
        return timetable, conflicts

    def _split_intervals(self, new_boundaries: int) -> None:
        """Begin an interval at each of these slots, with the rooms that are occupied in that slot."""
        for slot in positions_in(new_boundaries):
            old_interval = _interval_at(slot, self._boundaries)
            for by_interval in (*self._rooms_by_week.values(), self._rooms_in_any_week):
                if old_interval in by_interval:
                    by_interval[slot] = by_interval[old_interval]
            if old_interval in self._dated_rooms:
                self._dated_rooms[slot] = self._dated_rooms[old_interval].copy()
        self._boundaries |= new_boundaries

    def vacate_rooms(self, rooms: int, hours: Hours) -> int:
        """Remove an allocation, and return those of its rooms that have no other allocation."""
        if not rooms:
            return 0
        if not self._is_indexed(hours):
            return self.vacate_during(rooms, requested_times(self.calendar, hours))
        intervals = _intervals_during(hours, self._boundaries)
        for by_interval in self._occupancy_maps_for_weeks(hours):
            for interval in intervals:
                assert by_interval[interval] & rooms == rooms, "an allocation released a room that it does not have"
                by_interval[interval] ^= rooms
        if weeks_in(hours):
            weekly = [by_interval for week, by_interval in self._rooms_by_week.items() if week]
            for interval in intervals:
                self._rooms_in_any_week[interval] = reduce(or_, (each.get(interval, 0) for each in weekly))
        return self._decrement_allocations(rooms)

    def _increment_allocations(self, room_mask: int) -> None:
        for room in positions_in(room_mask):
            self._allocation_counts[room] += 1
        self.rooms |= room_mask

    def _decrement_allocations(self, room_mask: int) -> int:
        unused_rooms = 0
        for room in positions_in(room_mask):
            self._allocation_counts[room] -= 1
            if not self._allocation_counts[room]:
                unused_rooms |= 1 << room
        self.rooms ^= unused_rooms
        return unused_rooms

    def _occupancy_maps_for_weeks(self, hours: Hours) -> Sequence[dict[int, int]]:
        """Return the occupancy map (interval to rooms) of each term week in which the meetings take place."""
        return [self._rooms_by_week[week] for week in each_week(weeks_in(hours)) or (0,)]

    def copy(self) -> Timetable:
        """Return an independent copy for trying out changes."""
        duplicate = Timetable(self.calendar)
        duplicate._dated_rooms = {interval: by_weeks.copy() for interval, by_weeks in self._dated_rooms.items()}
        duplicate.rooms = self.rooms
        duplicate._rooms_in_any_week = self._rooms_in_any_week.copy()
        duplicate._allocation_counts = self._allocation_counts.copy()
        duplicate._boundaries = self._boundaries
        duplicate._rooms_by_week.update((week, by_interval.copy()) for week, by_interval in self._rooms_by_week.items())
        return duplicate

    def to_plain(self, size: int) -> Plain:
        """Return each occupied slot with its bitmask of rooms, encoded in `size` bytes.

        Slots that apply every week come first, followed by those of week 1, week 2 and so on.
        """
        return tuple(
            (week.bit_length() * SLOTS_A_WEEK + slot, rooms.to_bytes(size, "big"))
            for week, by_interval in sorted(self._rooms_by_week.items())
            for slot, rooms in self._occupied_slots(by_interval)
        )

    def _occupied_slots(self, by_interval: dict[int, int]) -> Iterator[tuple[int, int]]:
        """Yield each occupied slot of an occupancy map with its rooms, in order."""
        for start, end in pairwise(positions_in(self._boundaries)):
            if rooms := by_interval.get(start):
                for slot in range(start, end):
                    yield slot, rooms
