"""Match the rows that state a meeting which was moved there by hand, so that it gets no second room.

The meeting stays in its class's booking. Only if the import takes it out of that booking does the row book it.
"""

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Mapping, Sequence
from typing import NamedTuple

from projections.rooms.commands import Amendment
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.instructors import instructors_of
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import span_on_date
from projections.rooms.domain.series import occurrence_of
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.planning.matching.comparison_results import Conflict, RowComparison
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.meeting_edits import (
    Meetings,
    amend_to_meetings,
    booked_meetings,
    listed_meetings,
    meetings_after,
    with_meetings,
)
from projections.rooms.planning.matching.regrouping import Section, sections_of
from projections.rooms.planning.matching.row_changes import ACCOUNTS, ROOM, SEATS, FieldChange
from projections.rooms.planning.matching.unstated_fields import is_exam
from projections.rooms.planning.term_bookings import TermBooking
from projections.rooms.state.term import Term


class MeetingInstructors(NamedTuple):
    """The accounts that a row names for a moved meeting of another row's booking."""

    row: ListRow
    booking: TermBooking
    meeting: Occurrence
    accounts: tuple[str, ...]


class MovedMeetingMatcher:
    """The moved meetings of a term with dates, given what an import does with their bookings.

    `handovers` gets, by a row's index, the meetings that it takes over, each with the index of the row that loses it.
    `instructors` gets the accounts that rows name for the meetings that stay in their bookings.
    """

    def __init__(
        self,
        term: Term,
        since: str,
        bookings: Iterable[TermBooking],
        compared: Mapping[int, RowComparison],
        released: Collection[TermBooking],
        cancelled_dates: Mapping[int, Collection[Occurrence]],
    ) -> None:
        assert term.calendar is not None
        self._term = term
        self._calendar = term.calendar
        self._since = str(date_scope(term.calendar, since).first or "")
        self._compared = compared
        self._released = set(released)
        self.handovers: dict[int, dict[Occurrence, int]] = defaultdict(dict)
        self.instructors: list[MeetingInstructors] = []
        self._holders: dict[Hashable, dict[Occurrence, TermBooking]] = defaultdict(dict)
        self._changing_rows: dict[TermBooking, int] = {}
        self._new_sections: dict[TermBooking, list[Section]] = {}
        for index, comparison in compared.items():
            # A section's further rows have its new name or faculty, even if its booking does not get them.
            request = comparison.request
            for booking in comparison.former:
                if request.names[1:] == booking.names[1:]:
                    self._new_sections[booking] = [(request.faculty_id, request.names[0])]
            if comparison.amendment or not comparison.conflict:
                self._changing_rows |= dict.fromkeys(comparison.former, index)
        active = [booking for booking in bookings if booking.is_active]
        # Cancelled meetings come first, so that a meeting which takes place at the same time overrides them.
        for booking in filter(self._goes_on, active):
            self._add_moved_meetings(booking, cancelled_dates.get(booking.outcome.seq, ()))
        for booking in active:
            self._add_moved_meetings(booking, list(map(occurrence_of, booking.outcome.fit.dates)))

    def match(self, row: ListRow) -> RowComparison:
        """Return a row's comparison, changed so that the moved meetings that it states have one booking each."""
        comparison = self._compared[row.index]
        if comparison.conflict or comparison.same_as is not None or not self._holders:
            return comparison
        holders = self._find_holders(row, comparison)
        if not holders:
            return comparison
        staying = frozenset(meeting for meeting, booking in holders.items() if self._stays(meeting, booking))
        leaving = frozenset(holders) - staying
        for meeting in sorted(staying):
            self._add_instructors(row, meeting, holders[meeting])
        for meeting in leaving:
            if holders[meeting] in self._changing_rows:
                self.handovers[row.index][meeting] = self._changing_rows[holders[meeting]]
        if comparison.booking is not None:
            return self._amend(comparison, comparison.booking, staying, leaving)
        request = comparison.request
        first = min(holders)
        rooms = self._rooms_of(first, holders[first])
        if not staying:
            if len(rooms) == 1 and not request.keeps_room:
                request = request._replace(room=rooms[0], keeps_room=True)
            return comparison._replace(request=request)
        others = self._meetings_of(row) - staying
        if others:
            request = request._replace(fit=with_meetings(request.requirements, others, self._calendar))
            return comparison._replace(request=request)
        if comparison.former:  # a replacement needs its request
            return comparison
        return RowComparison(row.request, holders[first], corrections=self._differences(row, holders[first], rooms))

    def _add_instructors(self, row: ListRow, meeting: Occurrence, booking: TermBooking) -> None:
        accounts = instructors_of(row.request.requirements, meeting, self._calendar)
        if accounts and str(meeting.day) >= self._since and self._meets(booking, meeting):
            self.instructors.append(MeetingInstructors(row, booking, meeting, accounts))

    def _add_moved_meetings(self, booking: TermBooking, dates: Collection[Occurrence]) -> None:
        if not dates:
            return
        for meeting in set(dates) - listed_meetings(booking.origin.times, self._calendar):
            for section in self._sections_of(booking):
                self._holders[section, booking.room_counts][meeting] = booking

    def _sections_of(self, booking: TermBooking) -> list[Section]:
        return [*sections_of(booking), *self._new_sections.get(booking, ())]

    def _meetings_of(self, row: ListRow) -> Meetings:
        """A row for the whole term begins today. Others are booked as they are stated."""
        times = row.origin.times
        return listed_meetings(times, self._calendar, "" if times.weeks or times.first else self._since)

    def _find_holders(self, row: ListRow, comparison: RowComparison) -> dict[Occurrence, TermBooking]:
        """Return those meetings of a row that were moved there within another booking of its sections."""
        moved = self._holders.get((sections_of(row)[0], row.request.room_counts))
        if not moved:
            return {}
        meetings = self._meetings_of(row)
        if comparison.booking is not None:  # what is booked twice already may be a parallel class
            meetings -= booked_meetings(comparison.booking.outcome.hours, self._calendar)
        holders = {}
        for meeting in meetings.intersection(moved):
            booking = moved[meeting]
            if _are_class_and_exam(row, booking):
                continue
            if not self._meets(booking, meeting) and any(self._meets(each, meeting) for each in comparison.former):
                continue  # the meeting was booked twice, and the other one was cancelled
            names = {name for _, name in self._sections_of(booking)}
            if booking not in comparison.former and names.issuperset(row.names):
                holders[meeting] = booking
        return holders

    def _stays(self, meeting: Occurrence, booking: TermBooking) -> bool:
        if str(meeting.day) < self._since:
            return True
        if not self._goes_on(booking):
            return False
        if booking not in self._changing_rows or not self._meets(booking, meeting):
            return True
        amendment = self._compared[self._changing_rows[booking]].amendment
        return meeting in self._meetings_after(amendment, booking)

    def _goes_on(self, booking: TermBooking) -> bool:
        """Return whether the import neither releases nor replaces a booking."""
        if booking not in self._changing_rows:
            return booking not in self._released
        return self._compared[self._changing_rows[booking]].booking is booking

    def _meets(self, booking: TermBooking, meeting: Occurrence) -> bool:
        return meeting in booked_meetings(booking.outcome.hours, self._calendar)

    def _meetings_after(self, amendment: Amendment | None, booking: TermBooking) -> Meetings:
        return meetings_after(amendment, booking.outcome.fit, self._calendar, self._since)

    def _amend(
        self, comparison: RowComparison, booking: TermBooking, staying: Meetings, leaving: Meetings
    ) -> RowComparison:
        """Change a row that has a booking of its own, for its other dates."""
        planned = self._meetings_after(comparison.amendment, booking)
        meetings = (planned - staying) | leaving
        if meetings == planned or not booking.is_active:
            return comparison
        if not meetings:
            # The booking would have no meeting left.
            return comparison._replace(
                booking=None, amendment=None, room_amendment=None, conflict=Conflict.HAND_BOOKING
            )
        amendment = amend_to_meetings(comparison.amendment or Amendment(*booking.request.key), meetings)
        return comparison._replace(amendment=amendment, former=comparison.former or [booking])

    def _rooms_of(self, meeting: Occurrence, booking: TermBooking) -> tuple[str, ...]:
        return booking.rooms_during(self._term, Times.of_spans([span_on_date(*meeting, self._calendar)]))

    def _differences(self, row: ListRow, booking: TermBooking, rooms: Sequence[str]) -> list[FieldChange]:
        """Return what a row asks for in vain, because its meeting keeps the values of the class."""
        differences = []
        seats = booking.outcome.fit.seats
        if row.origin.seats > seats and booking not in self._changing_rows:
            differences.append(FieldChange(SEATS, seats, row.origin.seats))
        if row.origin.room not in ("", *rooms):
            differences.append(FieldChange(ROOM, rooms, (row.origin.room,)))
        accounts = row.request.requirements.accounts
        if not set(accounts).issubset(booking.outcome.fit.accounts) and booking not in self._changing_rows:
            differences.append(FieldChange(ACCOUNTS, booking.outcome.fit.accounts, accounts))
        return differences


def _are_class_and_exam(row: ListRow, booking: TermBooking) -> bool:
    """Return whether one is a section's class and the other its exam, which need a room each."""
    if not row.is_short or (row.origin.is_beside_classes and row.origin.list_name == booking.origin.list_name):
        return is_exam(booking)
    if is_exam(booking):
        return False
    # A list of a few dates may also have a class's last meetings, so an exam needs its own booking or title.
    has_exam_booking = row.booking is not None and is_exam(row.booking)
    title = dict(row.origin.details).get("title")
    return has_exam_booking or title not in (None, dict(booking.origin.details).get("title"))
