"""Summarize who occupies a term's rooms, grouped by meeting times.

A large term has tens of thousands of allocations but only hundreds of distinct times, so tests for overlap are done
once per group.
"""

from collections.abc import Iterable
from functools import cache
from typing import NamedTuple

from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.term_calendar import requested_times
from projections.rooms.history.records import OccupiedRoom, TermRoomHistory
from projections.rooms.history.store import RequestHistory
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
        self._history = history
        self._term = term
        self._seq = seq
        groups, self.waiting = history.occupant_groups(term, seq)
        self.groups = [OccupantGroup(*group) for group in groups]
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
        rooms &= self.occupied_during(hours)
        find_conflicts = self._history.conflict_finder(self._term, self._seq, hours)
        for position in self._history.used_positions(self._term, self._seq):
            if self._term.catalog.bits[position] & rooms:
                yield from reversed(list(find_conflicts(position)))
