"""Placements: the rooms of an allocation, each with the times at which the allocation has it.

These functions define what a `Corrected` event means. They do not consult the term's calendar, so placements follow
from the events alone. Changing them would change the meaning of stored logs.
"""

from collections.abc import Iterable, Sequence
from functools import lru_cache
from itertools import pairwise
from typing import Any, NamedTuple, TypeAlias

from projections.rooms.domain.catalog import LAB, Catalog
from projections.rooms.domain.meeting_times import Hours, spans_of
from projections.rooms.domain.periods import ALWAYS, NEVER, Period, Times


class Placement(NamedTuple):
    """A room, by catalog position, and the times at which an allocation has it. `as_lab` is the room's purpose."""

    room: int
    times: Times
    as_lab: bool = False

    def to_plain(self) -> tuple[Any, ...]:
        return self.room, self.times.spans, self.as_lab

    @staticmethod
    def from_plain(plain: Sequence[Any]) -> Placement:
        return Placement(plain[0], Times(plain[1]), plain[2])


Placements: TypeAlias = tuple[Placement, ...]
"""The placements of one allocation, sorted by room, with at most one for each room."""

Selection: TypeAlias = tuple[tuple[int, ...], tuple[int, ...], tuple[int, ...]]
"""The positions of classrooms, labs, and classrooms used as labs."""


class Move(NamedTuple):
    """At `times`, an allocation leaves `room` and gets `to`. Either may be None."""

    room: int | None
    to: int | None
    times: Times
    as_lab: bool = False


def initial_placements(rooms: Selection, hours: Hours) -> Placements:
    """Return the placements of an allocation that has all its rooms at all its times."""
    classrooms, labs, mobile_labs = rooms
    times = Times.of(hours)
    return tuple(Placement(room, times, room not in classrooms) for room in sorted(classrooms + labs + mobile_labs))


def times_in_room(placements: Placements, room: int) -> Times:
    return next((placement.times for placement in placements if placement.room == room), NEVER)


def selection_of(catalog: Catalog, placements: Iterable[Placement]) -> Selection:
    """Return every room of the placements, by purpose."""
    classrooms: list[int] = []
    labs: list[int] = []
    mobile_labs: list[int] = []
    for room, _, as_lab in placements:
        if not as_lab:
            classrooms.append(room)
        elif catalog.rooms[room].kind == LAB:
            labs.append(room)
        else:
            mobile_labs.append(room)
    return tuple(classrooms), tuple(labs), tuple(mobile_labs)


@lru_cache(maxsize=1_024)  # the sections that one correction moves have few distinct times
def whole_meetings(hours: Hours, times: Times) -> Times:
    """Return the meetings of a request that overlap `times`. A request without hours is divided at any time."""
    if not hours:
        return times
    return Times.of_spans((start, end, weeks & times.weeks_during(start, end)) for start, end, weeks in spans_of(hours))


def meetings_within(hours: Hours, times: Times) -> Times:
    """Return the meetings of a request that lie wholly within `times`."""
    all_times = Times.of(hours)
    return all_times - whole_meetings(hours, all_times - times)


def meeting_periods(hours: Hours, times: Times) -> tuple[Period, ...]:
    """Express some of a request's meetings as periods, such that no meeting overlaps two of them.

    `Times.periods` would cut meetings that overlap on different dates into pieces, each of which selects the whole.
    """
    meetings = sorted((start, end, weeks & times.weeks_during(start, end)) for start, end, weeks in spans_of(hours))
    meetings = [meeting for meeting in meetings if meeting[2]]
    if all(earlier[1] <= later[0] for earlier, later in pairwise(meetings)):
        return times.periods()
    return tuple(period for meeting in meetings for period in Times((meeting,)).periods())


def move_during(placements: Placements, hours: Hours, room: int | None, to: int | None, times: Times) -> Move:
    """Return the move of those meetings in `room` that overlap `times`. Its times are empty if there are none."""
    affected_times = Times.of(hours) if times == ALWAYS else whole_meetings(hours, times)
    if room is None:
        return Move(None, to, affected_times)
    for placed_room, placed_times, as_lab in placements:
        if placed_room == room:
            return Move(room, to, affected_times & placed_times, as_lab)
    return Move(room, to, NEVER)


def apply_moves(placements: Placements, moves: Sequence[Move]) -> Placements:
    """Apply moves simultaneously. A room that the allocation still has at other times keeps its purpose."""
    rooms = {placement.room: placement for placement in placements}
    for room, _, times, _ in moves:
        if room is not None:
            rooms[room] = Placement(room, rooms[room].times - times, rooms[room].as_lab)
    rooms = {room: placement for room, placement in rooms.items() if placement.times}
    for _, destination, times, as_lab in moves:
        if destination is not None:
            existing_placement = rooms.get(destination)
            rooms[destination] = (
                Placement(destination, times, as_lab)
                if existing_placement is None
                else existing_placement._replace(times=existing_placement.times | times)
            )
    return tuple(rooms[room] for room in sorted(rooms))


def unchanged_meetings(before: Hours, after: Hours) -> Times:
    """Return the meetings that an amendment from the times `before` to `after` leaves as they are."""
    if before == after:
        return Times.of(after)
    old_weeks = {(start, end): weeks for start, end, weeks in spans_of(before)}
    return Times.of_spans((start, end, weeks & old_weeks.get((start, end), 0)) for start, end, weeks in spans_of(after))


def reschedule_placements(placements: Placements, before: Hours, after: Hours) -> Placements:
    """Apply an amendment of the times.

    A room that served all meetings serves all new ones. Any other room keeps only its unchanged meetings.
    """
    if before == after:
        return placements
    old_times = Times.of(before)
    new_times = Times.of(after)
    unchanged_times = unchanged_meetings(before, after)
    adjusted_placements = (
        placement._replace(times=new_times if placement.times == old_times else placement.times & unchanged_times)
        for placement in placements
    )
    return tuple(placement for placement in adjusted_placements if placement.times)


def times_by_overlap_count(sets: Iterable[Times], earlier: Iterable[Times] = ()) -> list[Times]:
    """Return the times that are in at least one of the sets, those in at least two, and so on while there are any.

    `earlier` is the result for further sets.
    """
    levels = list(earlier)
    for times in sets:
        if levels and levels[-1] == times == levels[0]:  # the common case of many rooms with the same times
            levels.append(times)
            continue
        carry = times
        for index, level in enumerate(levels):
            levels[index], carry = level | carry, level & carry
        if carry:
            levels.append(carry)
    return levels


def unplaced_times(placements: Placements, hours: Hours) -> Times:
    """Return the times at which an allocation has no room, or fewer rooms than at its other times."""
    levels = times_by_overlap_count(placement.times for placement in placements)
    return Times.of(hours) - (levels[-1] if levels else NEVER)


def remaining_after_release(placements: Placements, released: Times) -> Placements:
    """Return the placements of the meetings that took place before a release from some day on."""
    remaining_placements = (placement._replace(times=placement.times - released) for placement in placements)
    return tuple(placement for placement in remaining_placements if placement.times)
