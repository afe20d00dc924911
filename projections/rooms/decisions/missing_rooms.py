"""Determine which rooms a rescheduled section needs for its new meetings, and which ones it should prefer."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from projections.rooms.decisions.requested_changes import AffectedAllocation
from projections.rooms.decisions.scratch_occupancy import FreeRooms
from projections.rooms.domain.meeting_times import SLOTS_A_DAY, Hours, Span, spans_of
from projections.rooms.domain.periods import NEVER, Times, union
from projections.rooms.domain.placements import Placement, coverage, unchanged_meetings, whole_meetings
from projections.rooms.domain.requested_dates import outside


class MissingRoom(NamedTuple):
    preferred: int | None
    times: Times
    as_lab: bool


def missing_rooms(scratch: FreeRooms, section: AffectedAllocation) -> Iterator[MissingRoom]:
    """Yield each room that a section lacks for its new meetings.

    Rooms that served all its old meetings already serve the new ones. A new meeting that replaces an old one on the
    same date inherits that meeting's other rooms, or its lack of them, so that exceptions for single dates survive.
    """
    stored, before, after = section.stored, section.stored.hours, section.fit.times
    old_times, new_times = Times.of(before), Times.of(after)
    unchanged = unchanged_meetings(before, after)
    # The rooms of the meetings that change are the best guide for the new ones, unless no meeting changes.
    reference = whole_meetings(before, section.scope)
    if not scratch.in_effect(reference, before):
        reference = old_times
    if not any(placement.times.overlaps(reference) for placement in section.original):
        if times := new_times - section.untouched:
            granted = stored.classrooms + stored.labs + stored.mobile
            yield from (MissingRoom(None, times, room not in stored.classrooms) for room in granted)
        return
    partial = [placement for placement in section.original if placement.times != old_times]
    needed = defaultdict[Placement, Times](Times)
    inheriting = NEVER
    for new_meeting, old_meeting in _successors(before, after) if stored.fit.hours and section.fit.hours else ():
        inheriting |= Times((new_meeting,))
        for placement in partial:
            needed[placement] |= Times.of_spans(
                [(*new_meeting[:2], new_meeting[2] & placement.times.weeks_during(*old_meeting))]
            )
    # Meetings that used to fall in a break take place if the request no longer skips breaks.
    in_breaks = scratch.in_effect(new_times, after) - scratch.in_effect(old_times, before)
    partial.sort(key=lambda placement: -(placement.times & reference).slot_count)
    levels = coverage(placement.times & reference for placement in partial)
    for placement, placed in zip(partial, levels, strict=False):
        placed |= union(other.times for other in partial) - reference
        needed[placement] |= ((new_times - unchanged) | (in_breaks - placed)) - inheriting
    for placement in partial:
        if needed[placement]:
            yield MissingRoom(placement.room, needed[placement], placement.as_lab)


def _successors(before: Hours, after: Hours) -> Iterator[tuple[Span, tuple[int, int]]]:
    """Pair each new meeting with the start and end of the nearest meeting on the same date that it replaces."""
    unchanged = unchanged_meetings(before, after)
    replaced = outside(spans_of(before), unchanged)
    for start, end, weeks in outside(spans_of(after), unchanged):
        same_day = [span for span in replaced if span[0] // SLOTS_A_DAY == start // SLOTS_A_DAY]
        for old_start, old_end, old_weeks in sorted(same_day, key=lambda span: abs(span[0] - start)):
            if weeks & old_weeks:
                yield (start, end, weeks & old_weeks), (old_start, old_end)
                weeks &= ~old_weeks
