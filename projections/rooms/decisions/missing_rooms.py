"""Determine which rooms a rescheduled section needs for its new meetings, and which ones it should prefer."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from projections.rooms.decisions.requested_changes import AffectedAllocation
from projections.rooms.decisions.scratch_occupancy import FreeRooms
from projections.rooms.domain.meeting_times import SLOTS_A_DAY, Hours, Span, spans_of
from projections.rooms.domain.periods import NEVER, Times, union
from projections.rooms.domain.placements import Placement, times_by_overlap_count, unchanged_meetings, whole_meetings
from projections.rooms.domain.requested_dates import spans_outside


class MissingRoom(NamedTuple):
    preferred: int | None
    times: Times
    as_lab: bool


def missing_rooms(scratch: FreeRooms, section: AffectedAllocation) -> Iterator[MissingRoom]:
    """Yield each room that a section lacks for its new meetings.

    Rooms that served all its old meetings already serve the new ones. A new meeting that replaces an old one on the
    same date inherits that meeting's other rooms, or its lack of them, so that exceptions for single dates survive.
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
    needed_times = defaultdict[Placement, Times](Times)
    inheriting = NEVER
    for new_meeting, old_meeting in (
        _pair_with_old_meetings(old_hours, new_hours) if stored_request.fit.hours and section.fit.hours else ()
    ):
        inheriting |= Times((new_meeting,))
        for placement in partial:
            needed_times[placement] |= Times.of_spans(
                [(*new_meeting[:2], new_meeting[2] & placement.times.weeks_during(*old_meeting))]
            )
    # Meetings that used to fall in a break take place if the request no longer skips breaks.
    in_breaks = scratch.effective_times(new_times, new_hours) - scratch.effective_times(old_times, old_hours)
    partial.sort(key=lambda placement: -(placement.times & reference).slot_count)
    levels = times_by_overlap_count(placement.times & reference for placement in partial)
    for placement, placed_times in zip(partial, levels, strict=False):
        placed_times |= union(other.times for other in partial) - reference
        needed_times[placement] |= ((new_times - unchanged_times) | (in_breaks - placed_times)) - inheriting
    for placement in partial:
        if needed_times[placement]:
            yield MissingRoom(placement.room, needed_times[placement], placement.as_lab)


def _pair_with_old_meetings(old_hours: Hours, new_hours: Hours) -> Iterator[tuple[Span, tuple[int, int]]]:
    """Pair each new meeting with the start and end of the nearest meeting on the same date that it replaces."""
    unchanged_times = unchanged_meetings(old_hours, new_hours)
    replaced_spans = spans_outside(spans_of(old_hours), unchanged_times)
    for start, end, weeks in spans_outside(spans_of(new_hours), unchanged_times):
        same_day = [span for span in replaced_spans if span[0] // SLOTS_A_DAY == start // SLOTS_A_DAY]
        for old_start, old_end, old_weeks in sorted(same_day, key=lambda span: abs(span[0] - start)):
            if weeks & old_weeks:
                yield (start, end, weeks & old_weeks), (old_start, old_end)
                weeks &= ~old_weeks
