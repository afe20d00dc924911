"""Internal: find the bookings, steps and occupants of a history by number, id, term, room or event."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from itertools import compress
from operator import itemgetter

from projections.rooms.domain.meeting_times import Hours, has_weeks_per_meeting, hours_overlap
from projections.rooms.domain.periods import ALWAYS, Times
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.term_calendar import is_weekly, requested_times, times_within_term
from projections.rooms.history.booking import Booking, Step
from projections.rooms.history.columns import KINDS, NOTE, RESULTS, RequestColumns
from projections.rooms.history.records import (
    OccupiedRoom,
    RoomReassignment,
    TermRoomHistory,
)


class HistoryLookups(RequestColumns):
    """The lookups of `RequestHistory`. They return bookings as they were after event `at`, by default the latest."""

    def booking(self, row: int, at: int | None = None) -> Booking:
        """Return the booking of a `Booking.row` or `OccupiedRoom.row`."""
        return Booking(self, row, self.seq if at is None else at)

    def booking_by_number(self, number: int, at: int | None = None) -> Booking:
        """Raise KeyError if event `number` decided no request."""
        if (row := self.row_of(number)) is None:
            raise KeyError(number)
        return self.booking(row, at)

    def find_booking(self, number: int | None) -> Booking | None:
        """Like `booking_by_number`, but return None if there is no such booking."""
        row = None if number is None else self.row_of(number)
        return None if row is None else self.booking(row)

    def bookings_with_id(self, transaction_id: str, faculty_id: int | None = None) -> list[Booking]:
        """Return the bookings with a transaction id, oldest first. Other faculties and later terms may reuse it."""
        bookings = map(self.booking, self.rows_with_id(transaction_id))
        return [booking for booking in bookings if faculty_id in (None, booking.faculty_id)]

    def bookings(self, term: str, states: Collection[str] = RESULTS, after: int = 0) -> Iterator[Booking]:
        """Yield a term's bookings that are now in one of `states` and have a number above `after`, oldest first."""
        if (term_history := self.terms.get(term)) is None:
            return
        first = self.row_count_until(max(term_history.opened_seq, after))
        end = self.row_count_until(term_history.closed_seq or self.seq)
        is_wanted = self.result[first:end].translate(bytes(state in states for state in RESULTS).ljust(256, b"\0"))
        for row in compress(range(first, end), is_wanted):
            if self.term_of(row) == term:
                yield Booking(self, row, self.seq)

    def bookings_in_rooms(
        self, term: TermRoomHistory, positions: Iterable[int] | None = None, at: int | None = None
    ) -> list[Booking]:
        """Return the bookings that were ever given a room at these catalog positions, or any room, oldest first."""
        marks: set[int] = set()
        for position in term.used_positions() if positions is None else positions:
            marks.update(term.given.get(position, ()))
            marks.update(reassignment.mark for reassignment in term.moved.get(position, ()))
        seq = self.seq if at is None else at
        return [Booking(self, row, seq) for row in sorted({mark // 2 for mark in marks})]

    def revised_bookings(self, term: str, at: int | None = None) -> list[Booking]:
        """Return a term's bookings that a correction has ever moved or amended, oldest first."""
        return [self.booking(row, at) for row in sorted(self.versions) if self.term_of(row) == term]

    @property
    def has_revisions(self) -> bool:
        return bool(self.versions)

    def past_bookings(self, term: str, at: int | None = None) -> list[Booking]:
        """Return a term's released bookings that keep the rooms of their past meetings, in order of release."""
        bookings = (self.booking(row, at) for row in self.dated_releases if self.term_of(row) == term)
        return [booking for booking in bookings if booking.past_placements]

    def steps_at(self, seq: int) -> list[Step]:
        """Return the step of each booking that event `seq` names. An event of a whole term names none."""
        rows = [self.subjects[seq - 1]] if self.kinds[seq - 1] else sorted(self._rows_by_correction.get(seq, ()))
        return [self.booking(row).step_at(seq) for row in rows]

    def event_seqs(
        self, last: int | None = None, types: Collection[str] | None = None, faculty_ids: Collection[int] | None = None
    ) -> Iterator[int]:
        """Yield the events up to `last`, newest first, optionally only of these types and these faculties' requests."""
        # Requests cause nearly all events, so skipping them by kind is what makes a search for other types fast.
        is_wanted_kind = [types is None or name in types for name in KINDS]
        is_wanted_kind[NOTE] = faculty_ids is None
        is_wanted = self.kinds[:last].translate(bytes(is_wanted_kind).ljust(256, b"\0"))
        index = len(is_wanted)
        while (index := is_wanted.rfind(1, 0, index)) >= 0:
            if faculty_ids is not None and self.requester_of(self.subjects[index]).faculty_id not in faculty_ids:
                continue
            if types is None or self.event_type(index + 1) in types:
                yield index + 1

    # -- occupants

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
        occupant_hours, calendar = (parameters.fit or ANY).times, self.terms[parameters.term].calendar_at(seq)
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

    def room_occupants(
        self, term: TermRoomHistory, seq: int, rooms: Collection[str] | None = None
    ) -> Iterator[OccupiedRoom]:
        """Yield the occupants of a term's rooms after event `seq`. A room shared by the hour may have several.

        `rooms` limits the result to these single rooms and the joined rooms that contain them.
        """
        catalog_rooms = term.catalog_at(seq).rooms
        for position in (position for position in term.used_positions() if position < len(catalog_rooms)):
            room = catalog_rooms[position]
            if rooms is None or room.id in rooms or (room.parts and any(part in rooms for part in room.parts)):
                for mark in self.occupant_marks(term, position, seq):
                    yield self.occupant_of_mark(position, mark, seq)

    def occupant_marks(self, term: TermRoomHistory, position: int, seq: int) -> list[int]:
        """Return the occupants of one room after event `seq` as marks (see `TermRoomHistory`), oldest first."""
        proposal_marks, ended_seqs = term.given.get(position, ()), self.ended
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
