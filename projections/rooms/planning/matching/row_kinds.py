"""Keep the rows of a list of classes from the bookings of a list of exams, and the reverse.

A row *follows* a booking that it continues if that is safe for a list of its kind. It then counts as short or long
like that booking, so that `RowPairing` finds the booking whatever the row's length.
"""

from collections import defaultdict
from collections.abc import Hashable, Sequence
from functools import cached_property

from projections.rooms.domain.limits import EXAM_WEEKS_MAX
from projections.rooms.domain.meeting_times import SLOTS_A_DAY, hours_overlap
from projections.rooms.planning.booking_kinds import is_exam_booking, may_be_tests
from projections.rooms.planning.imported_request import CALENDAR_DATES
from projections.rooms.planning.matching.continued_bookings import (
    Continuation,
    Evidence,
    ListedMeetings,
    Meetings,
    have_same_values,
)
from projections.rooms.planning.matching.list_kinds import Kind, ListKind
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.unstated_fields import is_exam
from projections.rooms.planning.row_dates import is_short_event
from projections.rooms.planning.term_bookings import TermBooking


class RowKinds:
    """The bookings that the rows of a list follow, and the others that they may still get."""

    def __init__(self, rows: Sequence[ListRow], list_kind: ListKind, meetings: ListedMeetings) -> None:
        self._rows = rows
        self._list = list_kind
        self._meetings = meetings
        self._followed = {row: self._choose_continuations(row) for row in list_kind.continuations}

    def mark_rows(self) -> None:
        """Record whether each row counts as short, and whether its origin must show that it is among classes."""
        has_classes = self._list.has_classes
        for row in self._rows:
            is_short = is_short_event(row.origin.times)
            is_among_classes = has_classes
            if followed := self._followed.get(row):
                row.counts_as_short = followed[0].booking.is_short
                is_among_classes |= followed[0].booking.is_class
            elif not has_classes:
                row.counts_as_short = True
            if is_among_classes and (is_short or row.counts_as_short):
                row.origin = row.origin._replace(is_beside_classes=True)

    def last_rows_of_classes(self) -> list[tuple[list[ListRow], TermBooking]]:
        """Return the groups of short rows that have the remaining meetings of exactly one class, each with it."""
        groups = defaultdict[Hashable, list[ListRow]](list)
        for row, followed in self._followed.items():
            if len(followed) == 1 and followed[0].booking.is_class and followed[0].has_only_short_rows:
                groups[followed[0], row.request.faculty_id, row.names].append(row)
        found = []
        for rows in groups.values():
            booking = self._followed[rows[0]][0].booking
            others = [each for each in self._list.candidates[rows[0]] if each is not booking and not each.is_exam]
            if not self._meetings.coming(*rows) & self._meetings.coming(*others):
                found.append((rows, booking))
        return found

    def may_change(self, row: ListRow, booking: TermBooking) -> bool:
        """Return False if a row could get a booking of the other list only by a guess."""
        # Without an origin, it is unknown which list made a booking.
        if not booking.has_origin or any(each.booking is booking for each in self._followed.get(row, ())):
            return True
        if booking.is_short and self._has_only_new_hours(row, booking):
            return True
        if self._list.has_classes:
            return self._may_class_row_change(row, booking)
        return self._may_exam_row_change(row, booking)

    def is_in_doubt(self, booking: TermBooking) -> bool:
        """Return whether another reading of the list would change or release a booking that it does not cover."""
        if booking in self._bookings_beside_new_rows:
            return True
        if self._list.has_classes:
            return not booking.is_exam
        return self._list.kind == Kind.UNSURE and bool(self._rows)

    def is_at_risk(self, row: ListRow, booking: TermBooking | None) -> bool:
        """Return whether a new or changed row gets a booking that the faculty's other list would cover."""
        if not self._list.may_be_second_list or (booking is not None and not booking.is_exam):
            return False
        if not is_exam_booking(row.origin, (booking or row).request.requirements):
            return True
        # It may be a class's last meeting, which a list of exams would now release.
        is_unsure = booking is None and self._list.kind == Kind.UNSURE
        return is_unsure and self._list.continues_class_list(row) and self._list.has_exam_bookings

    def _choose_continuations(self, row: ListRow) -> list[Continuation]:
        """Return what a row follows. If a class and its exam fit equally, the list's kind decides."""
        has_classes = self._list.has_classes
        is_followed = self._is_followed_by_class_row if has_classes else self._is_followed_by_exam_row
        continuations = self._list.continuations[row]
        found = [each for each in continuations if each.evidence == Evidence.FORMER_READING or is_followed(row, each)]
        own = [each for each in found if each.booking.is_exam != has_classes]
        return own or found

    def _is_followed_by_class_row(self, row: ListRow, continuation: Continuation) -> bool:
        if not continuation.booking.is_class:
            return continuation.evidence == Evidence.MEETINGS
        if not continuation.has_only_short_rows:
            return not is_short_event(row.origin.times)  # a short row beside its class's own row is an exam
        if continuation.evidence >= Evidence.WEEKS:
            return True
        # With so little evidence, the row may also be an exam, or the moved date of a short course.
        has_other_booking = any(_is_beside_classes(each.booking) for each in self._list.continuations[row])
        is_ending = len(self._meetings.later_weeks(continuation.imported)) <= EXAM_WEEKS_MAX
        listed_days = _days_of(continuation.listed)
        imported_days = _days_of(continuation.imported)
        if self._list.has_long_rows or has_other_booking or not is_ending:
            is_only_moved = continuation.evidence == Evidence.LAST_WEEK and have_same_values(row, continuation.booking)
            is_same_meeting = listed_days == imported_days or (is_only_moved and not has_other_booking)
            return is_same_meeting and continuation.has_form_of_booking
        return self._list.kind == Kind.CLASSES or listed_days <= imported_days

    def _is_followed_by_exam_row(self, row: ListRow, continuation: Continuation) -> bool:
        """A list that may have exams takes no meeting from a class that merely resembles its row."""
        booking = continuation.booking
        looks_like_class = not (is_short_event(row.origin.times) and may_be_tests(row.origin.times))
        if booking.is_exam or (self._list.kind == Kind.UNSURE and looks_like_class):
            return continuation.evidence >= Evidence.WEEKS
        if continuation.evidence < Evidence.MEETINGS:
            return False
        shared_count = len(continuation.listed & continuation.imported)
        if booking.may_be_tests and shared_count > 1:  # they may have been stored as a class because of their number
            return True
        if continuation.listed != continuation.imported:
            return False
        # An exam in a class's last meeting needs its own room if it has another size or title.
        return shared_count > 1 or not booking.is_class or have_same_values(row, booking)

    def _has_only_new_hours(self, row: ListRow, booking: TermBooking) -> bool:
        """Return whether a row repeats a booking's days and values at overlapping hours, so that one room must do."""
        has_same_days = _days_of(self._meetings.whole(row)) == _days_of(self._meetings.whole(booking))
        overlaps = hours_overlap(row.origin.times.hours, booking.origin.times.hours)
        return has_same_days and overlaps and have_same_values(row, booking)

    def _may_class_row_change(self, row: ListRow, booking: TermBooking) -> bool:
        if not booking.is_exam:
            return self._list.kind == Kind.CLASSES or not row.is_short
        if not (is_exam(booking) and may_be_tests(booking.origin.times)):
            return True  # it is a short course, which may have been imported on its own
        if self._meetings.coming(booking) and not self._meetings.coming(row):
            return False  # a class that is over must not cost its coming exam the room
        # A class's make-up date is not its exam, unless the list has exams too, or is the faculty's only one.
        return self._follows_exam or not self._list.running_classes

    def _may_exam_row_change(self, row: ListRow, booking: TermBooking) -> bool:
        if booking.is_exam:
            # In a class's last week, a row at a new time could move either the class or its exam.
            may_be_class = self._list.kind == Kind.UNSURE and self._list.continues_class_list(row)
            return not may_be_class or bool(self._meetings.whole(row) & self._meetings.whole(booking))
        if not booking.is_class:
            return self._may_be_excerpt
        # `RowPairing` recognizes a course that a column of weeks has cut short.
        is_cut_short = is_short_event(row.origin.times) and CALENDAR_DATES not in (row.request.stated or ())
        looks_like_exam = is_exam(row) and may_be_tests(row.origin.times)
        return not looks_like_exam or (is_cut_short and not booking.is_short)

    @cached_property
    def _follows_exam(self) -> bool:
        return any(each.booking.is_exam for followed in self._followed.values() for each in followed)

    @cached_property
    def _may_be_excerpt(self) -> bool:
        """Whether the rows may correct a list of classes, because most sections have a short booking from there."""
        sections = {row.names for row, found in self._list.candidates.items() if any(map(_is_beside_classes, found))}
        return not self._follows_exam and 2 * len(sections) > len({row.names for row in self._rows})

    @cached_property
    def _bookings_beside_new_rows(self) -> set[TermBooking]:
        """The other list's short bookings that a new row could have moved. Read this after pairing the rows."""
        found: set[TermBooking] = set()
        for row, bookings in self._list.candidates.items():
            if row.is_unpaired and row.is_short and not self._followed.get(row):
                found.update(each for each in bookings if not each.is_class and not self.may_change(row, each))
        return found


def _is_beside_classes(booking: TermBooking) -> bool:
    """Return whether a booking is an exam, a make-up date or a short course in a list of classes."""
    return not (booking.is_exam or booking.is_class)


def _days_of(meetings: Meetings) -> set[tuple[int, int]]:
    return {(meeting.week, meeting.start // SLOTS_A_DAY) for meeting in meetings}
