"""Track when the rooms of a term that are allocated by the hour are occupied."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from functools import reduce
from operator import or_

from es.codec import Plain
from projections.rooms.domain.meeting_times import SLOTS_A_WEEK, Hours, slots, weeks_in
from projections.rooms.weeks import Weeks, each_week


class Timetable:
    """The occupancy, slot by slot, of rooms that are allocated by the hour.

    `rooms` is the bitmask of all such rooms.
    """

    __slots__ = ("_allocations", "_any_week", "_taken", "rooms")

    def __init__(self) -> None:
        self.rooms = 0
        self._taken: defaultdict[Weeks, dict[int, int]] = defaultdict(dict)
        """The occupied rooms by week and slot. Week 0 holds the allocations that apply every week."""
        self._any_week: dict[int, int] = {}
        """The union of all individual weeks by slot, which speeds up requests that need every week."""
        self._allocations: Counter[int] = Counter()
        """The number of allocations of each single room, keyed by the room's bit."""

    def free_at(self, hours: Hours) -> int:
        """Return the shared rooms that are free at all of the given times."""
        taken, weeks = 0, weeks_in(hours)
        by_week = map(self._taken.get, each_week(weeks)) if weeks else (self._any_week,)
        for by_slot in filter(None, (self._taken.get(0), *by_week)):
            for slot in slots(hours):
                taken |= by_slot.get(slot, 0)
        return self.rooms & ~taken

    def take(self, rooms: int, hours: Hours) -> None:
        """Add an allocation, asserting that none of its rooms is already occupied at these times (A14)."""
        assert not rooms & self.rooms & ~self.free_at(hours), "a room is granted twice at the same hour"
        own = self._week_entries(hours)
        for by_slot in (*own, self._any_week) if weeks_in(hours) else own:
            for slot in slots(hours):
                by_slot[slot] = by_slot.get(slot, 0) | rooms
        self._allocations.update(_single_bits(rooms))
        self.rooms |= rooms

    def leave(self, rooms: int, hours: Hours) -> int:
        """Remove an allocation, and return those of its rooms that have no other allocation."""
        for by_slot in self._week_entries(hours):
            for slot in slots(hours):
                assert by_slot[slot] & rooms == rooms, "an allocation released a room that it does not have"
                by_slot[slot] ^= rooms
        if weeks_in(hours):
            weekly = [by_slot for week, by_slot in self._taken.items() if week]
            for slot in slots(hours):
                self._any_week[slot] = reduce(or_, (by_slot.get(slot, 0) for by_slot in weekly))
        self._allocations.subtract(_single_bits(rooms))
        unused = sum(room for room in _single_bits(rooms) if not self._allocations[room])
        self.rooms ^= unused
        return unused

    def _week_entries(self, hours: Hours) -> Sequence[dict[int, int]]:
        """Return the entries of `_taken` for the weeks in which `hours` apply."""
        return [self._taken[week] for week in each_week(weeks_in(hours)) or (0,)]

    def copy(self) -> Timetable:
        """Return an independent copy for trying out changes."""
        other = Timetable()
        other.rooms, other._any_week, other._allocations = self.rooms, self._any_week.copy(), self._allocations.copy()
        other._taken.update((week, by_slot.copy()) for week, by_slot in self._taken.items())
        return other

    def to_plain(self, size: int) -> Plain:
        """Return each occupied slot with its bitmask of rooms, encoded in `size` bytes.

        Slots that apply every week come first, followed by those of week 1, week 2 and so on.
        """
        return tuple(
            (week.bit_length() * SLOTS_A_WEEK + slot, rooms.to_bytes(size, "big"))
            for week, by_slot in sorted(self._taken.items()) for slot, rooms in sorted(by_slot.items()) if rooms
        )  # fmt: skip


def _single_bits(rooms: int) -> Iterator[int]:
    while rooms:
        yield rooms & -rooms
        rooms &= rooms - 1
