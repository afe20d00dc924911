"""Tell a class's last meetings from its exam, within one list.

A row *follows* a booking that it continues. It then counts as short or long like that booking, so that `RowPairing`
finds the booking whatever the row's length.
"""

from collections import defaultdict
from collections.abc import Hashable, Sequence
from itertools import chain

from projections.rooms.domain.booking_kinds import is_short_event, may_be_tests
from projections.rooms.domain.limits import EXAM_WEEKS_MAX, TEST_WEEKS_MAX
from projections.rooms.domain.meeting_times import SLOTS_A_DAY, hours_overlap, is_weekly
from projections.rooms.planning.matching.continued_bookings import (
    Continuation,
    Evidence,
    ListedMeetings,
    Meetings,
    SectionBookings,
    find_continuations,
    have_same_values,
)
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.pairing_pool import Item
from projections.rooms.planning.term_bookings import TermBooking


class RowKinds:
    """The `bookings` of a list that its rows follow."""

    def __init__(self, rows: Sequence[ListRow], bookings: Sequence[TermBooking], meetings: ListedMeetings) -> None:
        self._rows = rows
        self._meetings = meetings
        faculty_ids = {row.request.faculty_id for row in rows}
        self._has_long_rows = any(
            not (is_short_event(row.origin.times) or may_be_tests(row.origin.times)) for row in rows
        )
        self._has_classes = self._has_long_rows or any(
            booking.is_class and booking.request.faculty_id in faculty_ids for booking in bookings
        )
        sections = SectionBookings(rows, bookings)
        self._candidates = {row: sections.of(row) for row in _rows_to_compare(rows, bookings)}
        self._continuations = find_continuations(self._candidates, meetings)
        self._followed = {
            row: [each for each in continuations if self._is_followed(row, each)]
            for row, continuations in self._continuations.items()
        }

    @property
    def misread_bookings(self) -> dict[ListRow, list[TermBooking]]:
        """By row, the bookings that an earlier release made from it with other weeks."""
        found = {}
        for row, continuations in self._continuations.items():
            if bookings := [each.booking for each in continuations if each.evidence == Evidence.FORMER_READING]:
                found[row] = bookings
        return found

    def mark_rows(self, *, is_unnamed: bool) -> None:
        """Record whether each row counts as short. Without the mark, an unnamed row would belong to `UNNAMED_EXAMS`."""
        for row in self._rows:
            if followed := self._followed.get(row):
                row.counts_as_short = followed[0].booking.is_short
            elif not self._has_classes:
                row.counts_as_short = True
            if (self._has_classes or is_unnamed) and (row.counts_as_short or is_short_event(row.origin.times)):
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
            others = [each for each in self._candidates[rows[0]] if each is not booking and not each.is_exam]
            if not self._meetings.coming(*rows) & self._meetings.coming(*others):
                found.append((rows, booking))
        return found

    def _is_followed(self, row: ListRow, continuation: Continuation) -> bool:
        booking = continuation.booking
        if continuation.evidence == Evidence.FORMER_READING:
            return True
        if not booking.is_class:
            return continuation.evidence == Evidence.MEETINGS
        if are_tests_of_class(row, booking):
            return False
        if not continuation.has_only_short_rows:
            return not is_short_event(row.origin.times)  # a short row beside its class's own row is an exam
        if continuation.evidence >= Evidence.WEEKS:
            return True
        # With so little evidence, the row may also be an exam, or the moved date of a short course.
        has_other_booking = any(not each.booking.is_class for each in self._continuations[row])
        is_ending = len(self._meetings.later_weeks(continuation.imported)) <= EXAM_WEEKS_MAX
        if is_ending and not (self._has_long_rows or has_other_booking):
            return True
        is_only_moved = continuation.evidence == Evidence.LAST_WEEK and have_same_values(row, booking)
        has_same_days = _days_of(continuation.listed) == _days_of(continuation.imported)
        return (has_same_days or (is_only_moved and not has_other_booking)) and continuation.has_form_of_booking


def are_tests_of_class(row: ListRow, booking: TermBooking) -> bool:
    """Return whether a row has a few dates, and none at the hours of a weekly class. It must not replace the class."""
    listed, booked = row.origin.times, booking.origin.times
    is_series = booking.has_origin and is_weekly(booked.times) and not booking.is_short
    return (
        is_series
        and not is_weekly(listed.times)
        and may_be_tests(listed)
        and not hours_overlap(listed.hours, booked.hours)
    )


def _rows_to_compare(rows: Sequence[ListRow], bookings: Sequence[TermBooking]) -> list[ListRow]:
    """Return the rows of sections with a short row or booking, and those that were read differently before."""
    names: set[str] = set()
    for item in chain[Item](rows, bookings):
        if 0 < item.origin.times.weeks.bit_count() <= TEST_WEEKS_MAX:
            names.update(item.names)
    return [row for row in rows if row.request.former_times or not names.isdisjoint(row.names)]


def _days_of(meetings: Meetings) -> set[tuple[int, int]]:
    return {(meeting.week, meeting.start // SLOTS_A_DAY) for meeting in meetings}
