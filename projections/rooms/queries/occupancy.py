"""Summarize who occupies a term's rooms, grouped by meeting times.

A large term has tens of thousands of allocations but only hundreds of distinct times, so tests for overlap are done
once per group.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from functools import cache
from typing import NamedTuple

from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.term_calendar import requested_times
from projections.rooms.history.store import OccupiedRoom, RequestHistory, TermRoomHistory
from projections.rooms.queries.room_uses import RoomUse, past_uses, uses_in_other_terms


class OccupantGroup(NamedTuple):
    """Occupants that have their rooms at the same times as `example`. `rooms` is a bitmask of single rooms."""

    example: OccupiedRoom
    rooms: int


class Occupancy:
    """A term's occupants after event `seq`.

    `waiting` holds the rows of the pending proposals. `other_uses` holds the past meetings of released requests, and
    what overlapping terms do with the same rooms.
    """

    def __init__(self, history: RequestHistory, term: TermRoomHistory, seq: int) -> None:
        self._history, self._term, self._seq = history, term, seq
        self.waiting: set[int] = set()
        examples: dict[Hashable, OccupiedRoom] = {}
        masks: dict[Hashable, int] = {}
        parameters, parameter_indexes, answered_seqs, versions_by_row = (
            history.wishes.values,
            history.wish,
            history.answered,
            history.versions,
        )
        for position in term.used_positions():
            bits = term.catalog.bits[position]
            for mark in history.occupant_marks(term, position, seq):
                row = mark // 2
                requirements = parameters[parameter_indexes[row]].fit
                key = (position, row, None) if row in versions_by_row else requirements and requirements.times
                if key in masks:
                    masks[key] |= bits
                else:
                    masks[key], examples[key] = bits, history.occupant_of_mark(position, mark, seq)
                if not 0 < answered_seqs[row] <= seq:
                    self.waiting.add(row)
        self.groups = [OccupantGroup(examples[key], room_mask) for key, room_mask in masks.items()]
        self.other_uses = [*past_uses(history, term, seq), *uses_in_other_terms(history, term, seq)]

    def occupied_during(self, hours: Hours) -> int:
        """Return the bitmask of the single rooms whose occupants conflict with a request for `hours`."""
        rooms = 0
        for group in self.groups:
            if self._history.is_occupying(group.example, self._seq, hours):
                rooms |= group.rooms
        for use in self.conflicting_uses(hours):
            rooms |= use.rooms
        return rooms

    def conflicting_uses(self, hours: Hours) -> list[RoomUse]:
        """Return those of `other_uses` that conflict with a request for `hours`."""
        if not self.other_uses:
            return []
        overlaps = cache(requested_times(self._term.calendar_at(self._seq), hours).overlaps)
        return [use for use in self.other_uses if overlaps(use.times)]

    def conflicting_occupants(self, hours: Hours, rooms: int = -1) -> Iterable[OccupiedRoom]:
        """Yield the term's own occupants that conflict with a request for `hours` in any of the single `rooms`."""
        history, term, seq = self._history, self._term, self._seq
        rooms &= self.occupied_during(hours)
        positions = (position for position in term.used_positions() if term.catalog.bits[position] & rooms)
        conflicts = history.conflict_predicate(seq, hours)
        for position in positions:
            for mark in history.occupant_marks(term, position, seq):
                if conflicts(position, mark):
                    yield history.occupant_of_mark(position, mark, seq)
