"""Find a term's allocations by room, program or schedule, without unpacking their stored outcomes."""

from collections.abc import Iterable, Iterator
from functools import lru_cache
from typing import NamedTuple

from projections.rooms.domain.meeting_times import Hours, weeks_in
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import Requirements


class ScheduleKey(NamedTuple):
    """The part of a request that determines how new term dates affect it. Many requests share one.

    `hours` is `Requirements.times`. The other fields are set only if those are limited to some weeks.
    """

    hours: Hours
    is_all_day: bool = False
    has_own_start: bool = False
    has_own_end: bool = False
    dates: tuple[str, ...] = ()
    term_start: str = ""


weekly_schedule = lru_cache(maxsize=1_024)(ScheduleKey)


def schedule_of(requirements: Requirements) -> ScheduleKey:
    hours = requirements.times
    if not weeks_in(hours):
        return weekly_schedule(hours)
    return ScheduleKey(
        hours,
        is_all_day=not requirements.hours,
        has_own_start=bool(requirements.first),
        has_own_end=bool(requirements.last or requirements.weeks),
        dates=tuple(day for day, _, _ in requirements.dates),
        term_start=requirements.term_start,
    )


class AllocationIndex:
    """The lookup keys of a term's allocations, in no defined order. Snapshots omit the index and rebuild it.

    To save memory, allocations for all week are only listed, and are candidates in every search. They do not share
    rooms, so a term has few of them.
    """

    __slots__ = ("all_week", "by_program", "by_schedule")

    def __init__(self) -> None:
        self.all_week: list[bytes] = []
        self.by_program: dict[tuple[int, int], list[bytes]] = {}
        """The keys by faculty id and program id."""
        self.by_schedule: dict[ScheduleKey, dict[bytes, int]] = {}
        """For each schedule and key, the bitmask of the rooms that the allocation has at all its times."""

    def add(self, key: bytes, program: tuple[int, int], schedule: ScheduleKey, rooms: int) -> None:
        if not schedule.hours:
            self.all_week.append(key)
            return
        self.by_program.setdefault(program, []).append(key)
        self.by_schedule.setdefault(schedule, {})[key] = rooms

    def set_rooms(self, key: bytes, schedule: ScheduleKey, rooms: int) -> None:
        """Update a moved allocation. Removing and adding it would search all the keys of its program."""
        if schedule.hours:
            self.by_schedule[schedule][key] = rooms

    def remove(self, key: bytes, program: tuple[int, int], schedule: ScheduleKey) -> None:
        if not schedule.hours:
            self.all_week.remove(key)
            return
        self.by_program[program].remove(key)
        if not self.by_program[program]:
            del self.by_program[program]
        del self.by_schedule[schedule][key]
        if not self.by_schedule[schedule]:
            del self.by_schedule[schedule]

    def candidates_of_program(self, program: tuple[int, int]) -> list[bytes]:
        return self.all_week + self.by_program.get(program, [])

    def candidates_in_rooms(self, rooms: int) -> set[bytes]:
        keys = set(self.all_week)
        for rooms_by_key in self.by_schedule.values():
            for key, allocated_rooms in rooms_by_key.items():
                if allocated_rooms & rooms:
                    keys.add(key)
        return keys


def merge_room_masks(masks: Iterable[int]) -> list[int]:
    """Merge the rooms of entries with the same times into one bitmask, and those that occur twice into a second.

    Two entries can have the same room and times while all those times are outside the term.
    """
    once = twice = 0
    for mask in masks:
        twice |= once & mask
        once |= mask
    return [once, twice] if twice else [once]


def merge_equal_times(entries: Iterable[tuple[int, Times]]) -> Iterator[tuple[int, Times]]:
    """Merge (rooms, times) pairs with equal times, so that a timetable is updated once for all their rooms."""
    rooms_by_times: dict[Times, int] = {}
    for rooms, times in entries:
        merged_rooms = rooms_by_times.get(times, 0)
        if merged_rooms & rooms:  # a room's second entry must be checked and counted too
            yield rooms, times
        else:
            rooms_by_times[times] = merged_rooms | rooms
    for times, rooms in rooms_by_times.items():
        yield rooms, times
