"""Find who occupies a term's rooms after an event."""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Sequence
from itertools import chain
from operator import itemgetter

from projections.rooms.domain.meeting_times import Hours, has_weeks_per_meeting, hours_overlap, is_weekly
from projections.rooms.domain.periods import ALWAYS, Times
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.term_calendar import requested_times, times_within_term
from projections.rooms.history.columns import RequestColumns
from projections.rooms.history.records import (
    OccupiedRoom,
    RoomReassignment,
    TermRoomHistory,
)


class RoomOccupants(RequestColumns):
    """The methods of `RequestHistory` that read the index by room (see `TermRoomHistory`)."""

    def occupied_hours(self, holder: OccupiedRoom, seq: int) -> Sequence[Hours]:
        """Return when an occupant uses its room after event `seq`, in the format of `Requirements.times`.

        This is the request's own times unless it has the room for only some of them.
        """
        parameters = self.parameters_at(holder.row, seq)
        hours = (parameters.fit or ANY).times
        times = self.placed_times(holder.row, holder.position, seq) if holder.row in self.versions else None
        if times is None or times == Times.of(hours):
            if not has_weeks_per_meeting(hours):
                return (hours,)
            times = Times.of(hours)
        calendar = self.terms[parameters.term].calendar_at(seq)
        return [period.times for period in times_within_term(calendar, times, is_weekly(hours)).periods()]

    def is_occupying(self, holder: OccupiedRoom, seq: int, hours: Hours) -> bool:
        """Return whether an occupant kept a request for `hours` from getting its room after event `seq`."""
        parameters = self.parameters_at(holder.row, seq)
        occupant_hours = (parameters.fit or ANY).times
        calendar = self.terms[parameters.term].calendar_at(seq)
        if not hours or (calendar is None and holder.row not in self.versions):
            return hours_overlap(occupant_hours, hours)
        times = (
            self.placed_times(holder.row, holder.position, seq)
            if holder.row in self.versions
            else Times.of(occupant_hours)
        )
        if not occupant_hours and times == ALWAYS:
            return True
        return times_within_term(calendar, times, is_weekly(occupant_hours)).overlaps(requested_times(calendar, hours))

    def conflict_predicate(self, seq: int, hours: Hours) -> Callable[[int, int], bool]:
        """Return `is_occupying` as a function of a position and a mark of one term. It tests equal times only once."""
        known: dict[Hours, bool] = {}

        def conflicts(position: int, mark: int) -> bool:
            if mark // 2 in self.versions:
                return self.is_occupying(self.occupant_of_mark(position, mark, seq), seq, hours)
            requirements = self.wishes.values[self.wish[mark // 2]].fit or ANY
            if (times := requirements.times) not in known:
                known[times] = self.is_occupying(self.occupant_of_mark(position, mark, seq), seq, hours)
            return known[times]

        return conflicts

    def used_positions(self, term: TermRoomHistory, seq: int) -> list[int]:
        """Return the positions of the rooms that may have occupants, in the order that they had after event `seq`."""
        return term.used_positions(self.row_count_until(seq))

    def room_occupants(
        self, term: TermRoomHistory, seq: int, rooms: Collection[str] | None = None
    ) -> Iterator[OccupiedRoom]:
        """Yield the occupants of a term's rooms after event `seq`. A room shared by the hour may have several.

        `rooms` limits the result to these single rooms and the joined rooms that contain them.
        """
        catalog_rooms = term.catalog_at(seq).rooms
        for position in (position for position in self.used_positions(term, seq) if position < len(catalog_rooms)):
            room = catalog_rooms[position]
            if rooms is None or room.id in rooms or (room.parts and any(part in rooms for part in room.parts)):
                for mark in self.occupant_marks(term, position, seq):
                    yield self.occupant_of_mark(position, mark, seq)

    def conflict_finder(self, term: TermRoomHistory, seq: int, hours: Hours) -> Callable[[int], Iterator[OccupiedRoom]]:
        """Return a function that yields the occupants of a position that conflict with `hours`, newest first."""
        conflicts = self.conflict_predicate(seq, hours)

        def find_conflicts(position: int) -> Iterator[OccupiedRoom]:
            for mark in reversed(self.occupant_marks(term, position, seq)):
                if not hours or conflicts(position, mark):
                    yield self.occupant_of_mark(position, mark, seq)

        return find_conflicts

    def occupant_groups(self, term: TermRoomHistory, seq: int) -> tuple[list[tuple[OccupiedRoom, int]], set[int]]:
        """Return an occupant and a room mask for each distinct meeting times, and the rows of pending proposals."""
        examples: dict[Hashable, OccupiedRoom] = {}
        masks: dict[Hashable, int] = defaultdict(int)
        pending_rows = set()
        for position in self.used_positions(term, seq):
            bits = term.catalog.bits[position]
            for mark in self.occupant_marks(term, position, seq):
                row = mark // 2
                requirements = self.wishes[self.wish[row]].fit
                key = (position, row, None) if row in self.versions else requirements and requirements.times
                if key not in examples:
                    examples[key] = self.occupant_of_mark(position, mark, seq)
                masks[key] |= bits
                if not 0 < self.answered[row] <= seq:
                    pending_rows.add(row)
        return [(examples[key], mask) for key, mask in masks.items()], pending_rows

    def room_assignments(self, term: TermRoomHistory, position: int) -> Iterator[tuple[int, OccupiedRoom]]:
        """Yield each event that gave the room at `position` to a request, with that occupant."""
        proposals = ((self.decided[mark // 2], mark) for mark in term.given.get(position, ()))
        for seq, mark in chain(proposals, term.reassignment_marks(position)):
            yield seq, self.occupant_of_mark(position, mark, seq)

    def occupant_marks(self, term: TermRoomHistory, position: int, seq: int) -> list[int]:
        """Return the occupants of one room after event `seq` as marks (see `TermRoomHistory`), oldest first."""
        proposal_marks = term.given.get(position, ())
        ended_seqs = self.ended
        end = len(proposal_marks) if seq >= self.seq else bisect_left(proposal_marks, 2 * self.row_count_until(seq))
        reassignments: Sequence[RoomReassignment] = term.moved.get(position, ())
        if reassignments:
            reassignments = reassignments[: bisect_right(reassignments, seq, key=itemgetter(0))]
        if position in term.shared:
            marks = (
                _shared_room_occupants(proposal_marks[:end], reassignments) if reassignments else proposal_marks[:end]
            )
        else:
            marks = self._latest_occupant(proposal_marks[end - 1 : end], reassignments)
        if self.reinstatements:
            return [mark for mark in marks if not self.ending_seq_at(mark // 2, seq)]
        return [mark for mark in marks if not 0 < ended_seqs[mark // 2] <= seq]

    def occupant_of_mark(self, position: int, mark: int, seq: int) -> OccupiedRoom:
        """Describe a result of `occupant_marks`."""
        return OccupiedRoom(position, mark // 2, not 0 < self.answered[mark // 2] <= seq, bool(mark % 2))

    def _latest_occupant(
        self, proposal_marks: Sequence[int], reassignments: Sequence[RoomReassignment]
    ) -> Sequence[int]:
        """Return the latest request that was given a room for the whole week, by proposal or correction, if any.

        The request is returned as an integer: twice its index, plus one if it uses the room as a mobile lab.
        """
        if reassignments and (not proposal_marks or reassignments[-1].seq > self.decided[proposal_marks[0] // 2]):
            return [reassignments[-1].mark] if reassignments[-1].is_given else ()
        return proposal_marks


def _shared_room_occupants(proposal_marks: Sequence[int], reassignments: Sequence[RoomReassignment]) -> Iterable[int]:
    """Return the requests assigned to a room that is allocated by the hour, except those moved out by a correction.

    Each request is returned as an integer: twice its index, plus one if it uses the room as a mobile lab.
    """
    marks = dict.fromkeys(proposal_marks)
    for reassignment in reassignments:
        if reassignment.is_given:
            marks[reassignment.mark] = None
        else:
            del marks[reassignment.mark]
    return marks
