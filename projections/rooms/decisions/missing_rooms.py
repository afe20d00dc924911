"""Determine which rooms a rescheduled section needs for its new meetings, and which ones it should prefer."""

from collections.abc import Iterator
from typing import NamedTuple

from projections.rooms.decisions.requested_changes import AffectedAllocation
from projections.rooms.decisions.scratch_occupancy import FreeRooms
from projections.rooms.domain.meeting_times import spans_of
from projections.rooms.domain.periods import Times, union
from projections.rooms.domain.placements import times_by_overlap_count, unchanged_meetings, whole_meetings
from projections.rooms.domain.predecessors import Predecessors, find_predecessors, successors_of
from projections.rooms.domain.requested_dates import spans_outside


class MissingRoom(NamedTuple):
    """`is_optional` means that the meetings lacked this room before, so the change succeeds without it."""

    preferred: int | None
    times: Times
    as_lab: bool
    is_optional: bool = False


def missing_rooms(scratch: FreeRooms, section: AffectedAllocation) -> Iterator[MissingRoom]:
    """Yield each room that a section lacks for its new meetings.

    Rooms that served all its old meetings already serve the new ones. Otherwise a new meeting prefers the rooms of the
    meeting that it continues, so that exceptions for single dates survive, or else the section's usual rooms.
    """
    stored_request, old_hours, new_hours = section.stored, section.stored.hours, section.fit.times
    old_times = Times.of(old_hours)
    new_times = Times.of(new_hours)
    unchanged_times = unchanged_meetings(old_hours, new_hours)
    # The rooms of the meetings that change are the best guide for the new ones, unless no meeting changes.
    reference = whole_meetings(old_hours, section.scope)
    if not scratch.effective_times(reference, old_hours):
        reference = old_times
    if not any(placement.times.overlaps(reference) for placement in section.original):
        if times := new_times - section.untouched_meetings:
            for room in stored_request.classrooms + stored_request.labs + stored_request.mobile:
                # Only its first rooms tell how a headcount was divided.
                yield MissingRoom(room if section.headcount else None, times, room not in stored_request.classrooms)
        return
    partial = [placement for placement in section.original if placement.times != old_times]
    if not partial:
        return
    new_meetings = new_times - unchanged_times
    predecessors = _predecessors_of_new_meetings(section)
    old_meetings = scratch.effective_times(old_times, old_hours)
    placed = union(placement.times for placement in partial)
    # A meeting that was cancelled, or had no room because it fell in a break, has nothing to pass on.
    continuing = successors_of(predecessors, old_meetings | placed)
    needed_times = {placement: successors_of(predecessors, placement.times) for placement in partial}
    inherited_levels = times_by_overlap_count(times for times in needed_times.values() if times)
    # Meetings that used to fall in a break take place if the request no longer skips breaks.
    in_breaks = scratch.effective_times(new_times, new_hours) - old_meetings
    partial.sort(key=lambda placement: -(placement.times & reference & old_meetings).slot_count)
    levels = times_by_overlap_count(placement.times & reference for placement in partial)
    gaps = []
    for index, (placement, placed_times) in enumerate(zip(partial, levels, strict=False)):
        placed_times |= placed - reference
        needed_times[placement] |= (new_meetings | (in_breaks - placed_times)) - continuing
        lacking = continuing - union(inherited_levels[index:])
        if not section.headcount:  # its number of rooms varies by date, and `ExamSeating` fills its gaps
            gaps.append(MissingRoom(placement.room, lacking, placement.as_lab, is_optional=True))
    for placement in partial:
        if needed_times[placement]:
            yield MissingRoom(placement.room, needed_times[placement], placement.as_lab)
    yield from (gap for gap in gaps if gap.times)


def _predecessors_of_new_meetings(section: AffectedAllocation) -> Predecessors:
    regular, actual = find_predecessors(section.stored.fit, section.fit, section.calendar)
    unchanged_times = unchanged_meetings(section.stored.hours, section.fit.times)
    new_spans = spans_outside(spans_of(section.fit.times), unchanged_times)
    new_weeks = {(start, end): weeks for start, end, weeks in new_spans}
    predecessors = {}
    for (start, end, week), predecessor in {**regular, **actual}.items():
        if new_weeks.get((start, end), 0) & week:
            predecessors[start, end, week] = predecessor
    return predecessors
