"""Internal: decide whether a list has classes or exams, and what follows from that.

A faculty can send both as two lists with the same name, or with none. Neither list may take or release the other's
bookings. The rules, in order:

1. A booking keeps its list (`booking_kinds`).
2. Rows continue bookings (`continued_bookings`), and those bookings decide the list's kind.
3. A row counts as short or long like the booking that it continues, so that `RowPairing` finds that booking.
4. A list covers only the bookings of its kind. If its kind is unsure, it covers none.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Sequence
from enum import Enum, auto
from functools import cached_property
from itertools import chain

from projections.rooms.domain.limits import EXAM_WEEKS_MAX, TEST_WEEKS_MAX
from projections.rooms.domain.meeting_times import SLOTS_A_DAY, is_weekly
from projections.rooms.domain.origin import Origin
from projections.rooms.planning.booking_kinds import is_exam_booking, may_be_tests
from projections.rooms.planning.imported_request import CALENDAR_DATES
from projections.rooms.planning.matching.continued_bookings import (
    Continuation,
    Evidence,
    ListedMeetings,
    Meetings,
    SectionBookings,
    find_continuations,
    have_same_values,
    weeks_of,
)
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.pairing_pool import Item
from projections.rooms.planning.matching.unstated_fields import is_exam
from projections.rooms.planning.row_dates import is_short_event
from projections.rooms.planning.term_bookings import TermBooking


class Kind(Enum):
    CLASSES = auto()
    EXAMS = auto()
    UNSURE = auto()


class ListKind:
    """The `kind` of a list, given the imported bookings that its rows may continue.

    `has_classes` means that the rows are paired as classes. An unsure list can be paired either way. `is_class_export`
    means that further rows, which need no pairing, have weekly classes.
    """

    def __init__(
        self,
        rows: Sequence[ListRow],
        bookings: Sequence[TermBooking],
        meetings: ListedMeetings,
        *,
        is_class_export: bool,
    ) -> None:
        self._rows = rows
        self._bookings = bookings
        self._meetings = meetings
        self._sections = SectionBookings(rows, bookings)
        self._followed: dict[ListRow, list[Continuation]] = {}
        is_plain = is_class_export or self._has_plain_series()
        self._candidates = self._find_candidates(is_plain)
        self._continuations = find_continuations(self._candidates, meetings)
        self._exam_rows = {row for row in self._candidates if self._continues_only_exams(row)}
        self._long_rows = [row for row in rows if not is_short_event(row.origin.times) and row not in self._exam_rows]
        self._has_long_rows = is_class_export or bool(self._long_rows)
        self.kind = Kind.CLASSES if is_plain else self._decide()
        self.has_classes = self.kind == Kind.CLASSES or (self.kind == Kind.UNSURE and self._repeats_class_list())

    def mark_rows(self) -> None:
        """Record whether each row counts as short, and whether its origin must show that it is among classes."""
        for row in self._rows:
            is_short = is_short_event(row.origin.times)
            followed = self._choose_continuations(row) if row in self._continuations else []
            if followed:
                self._followed[row] = followed
                row.counts_as_short = followed[0].booking.is_short
            elif not self.has_classes:
                row.counts_as_short = True
            is_among_classes = self.has_classes or any(_is_class(each.booking) for each in followed)
            if is_among_classes and (is_short or row.is_short):
                row.origin = row.origin._replace(is_beside_classes=True)

    def last_rows_of_classes(self) -> list[tuple[list[ListRow], TermBooking]]:
        """Return the groups of short rows that have the remaining meetings of exactly one class, each with it."""
        groups = defaultdict[Hashable, list[ListRow]](list)
        for row, followed in self._followed.items():
            if len(followed) == 1 and _is_class(followed[0].booking) and _has_only_short_rows(followed[0]):
                groups[followed[0], row.request.faculty_id, row.names].append(row)
        found = []
        for rows in groups.values():
            booking = self._followed[rows[0]][0].booking
            others = [each for each in self._candidates[rows[0]] if each is not booking and not each.is_exam]
            if not self._meetings.coming(*rows) & self._meetings.coming(*others):
                found.append((rows, booking))
        return found

    def may_change(self, row: ListRow, booking: TermBooking) -> bool:
        """Return False if a row could get a booking of the other list only by a guess."""
        if not booking.has_origin or any(each.booking is booking for each in self._followed.get(row, ())):
            return True
        if self.has_classes and not booking.is_exam:
            return self.kind == Kind.CLASSES or not row.is_short
        if self.has_classes:
            # A class's make-up date is not its exam, unless the list has exams too, or is the faculty's only one.
            return not is_exam(booking) or self._continues_exam or not self._running_classes
        if booking.is_exam:
            # In a class's last week, a row at a new time could move either the class or its exam.
            may_be_class = self.kind == Kind.UNSURE and self._continues_class_list(row)
            return not may_be_class or bool(self._meetings.whole(row) & self._meetings.whole(booking))
        if _is_class(booking):
            # `RowPairing` recognizes a course that a column of weeks has cut short.
            is_cut_short = is_short_event(row.origin.times) and CALENDAR_DATES not in (row.request.stated or ())
            return (is_cut_short and not booking.is_short) or not (is_exam(row) and may_be_tests(row.origin.times))
        return self._may_correct_class_list

    def covers(self, booking: TermBooking) -> bool:
        """Return whether a booking is missing if the list has no row for it."""
        if self.kind == Kind.EXAMS:
            return booking.is_exam
        if self.kind == Kind.UNSURE or booking.is_exam:
            return False
        # Without long rows, the list could also have the exams in some classes' last meetings.
        return self._has_long_rows or self._last_week(booking) <= self._last_listed_week

    def is_in_doubt(self, booking: TermBooking) -> bool:
        """Return whether another reading of the list would change or release a booking that it does not cover."""
        if booking in self._bookings_beside_new_rows:
            return True
        if self.has_classes:
            return not booking.is_exam
        return self.kind == Kind.UNSURE and bool(self._rows)

    def is_stored_as_class(self, row: ListRow, booking: TermBooking | None) -> bool:
        """Return whether a new or changed row of a second list gets a booking that the list of classes covers."""
        if not self._is_second_list or (booking is not None and not booking.is_exam):
            return False
        return not is_exam_booking(row.origin, (booking or row).request.requirements)

    # -- The kind of the list

    def _has_plain_series(self) -> bool:
        """Return whether a weekly series shows that the list has classes, which spares comparing most rows."""
        series = (row for row in self._rows if _is_series(row.origin))
        return any(not any(each.is_exam for each in self._sections.of(row)) for row in series)

    def _find_candidates(self, is_plain: bool) -> dict[ListRow, list[TermBooking]]:
        rows = self._rows
        if is_plain:  # only the sections that have something short need a closer look
            names: set[str] = set()
            for item in chain[Item](rows, self._bookings):
                if 0 < item.origin.times.weeks.bit_count() <= TEST_WEEKS_MAX:
                    names.update(item.names)
            rows = [row for row in rows if not names.isdisjoint(row.names)]
        return {row: bookings for row in rows if (bookings := self._sections.of(row))}

    def _decide(self) -> Kind:
        """The first rule that fits applies."""
        if any(_is_series(row.origin) for row in self._long_rows):
            return Kind.CLASSES
        exam_count = len(self._exam_rows)
        class_count = sum(map(self._continues_class_list, self._continuations))
        has_two_meetings = any(len(each.listed) > 1 for each in self._continued_classes.values())
        is_mostly_classes = self._continues_half(self._continued_classes) and class_count > exam_count
        if is_mostly_classes and (self._long_rows or has_two_meetings) and not self._may_be_only_tests:
            return Kind.CLASSES
        if self._long_rows:
            # A first list of classes can include the exams that were imported before it.
            is_first_class_list = not self._running_classes and not self._has_only_test_dates
            may_be_exams = exam_count > 0 and not is_first_class_list
            if may_be_exams:
                return Kind.EXAMS if exam_count >= class_count else Kind.UNSURE
            if self._may_be_only_tests or any(map(self._is_far_shorter_than_class, self._long_rows)):
                return Kind.UNSURE
            return Kind.CLASSES
        return Kind.UNSURE if class_count > exam_count or not self._rows else Kind.EXAMS

    def _continues_only_exams(self, row: ListRow) -> bool:
        found = self._evident_continuations(row)
        # Rows at other hours may be a class that has its exam's weeks.
        is_evident = any(each.evidence == Evidence.MEETINGS for each in found) or may_be_tests(row.origin.times)
        return bool(found) and is_evident and all(each.booking.is_exam for each in found)

    def _continues_class_list(self, row: ListRow) -> bool:
        return any(not each.booking.is_exam for each in self._evident_continuations(row))

    def _evident_continuations(self, row: ListRow) -> list[Continuation]:
        return [each for each in self._continuations.get(row, ()) if each.evidence >= Evidence.LAST_WEEK]

    @cached_property
    def _running_classes(self) -> set[TermBooking]:
        faculty_ids = {row.request.faculty_id for row in self._rows}
        own = [each for each in self._bookings if each.request.faculty_id in faculty_ids and not each.is_released]
        return {booking for booking in own if _is_class(booking) and self._meetings.coming(booking)}

    @cached_property
    def _continued_classes(self) -> dict[TermBooking, Continuation]:
        """The running classes that the rows continue, if no exam could do the same by chance."""
        found = {}
        for continuations in self._continuations.values():
            for each in continuations:
                if each.booking not in self._running_classes or each.evidence < Evidence.WEEKS:
                    continue
                if each.listed >= each.imported or not _may_be_exams_in_meetings(each):
                    found[each.booking] = each
        return found

    def _continues_half(self, continued: Collection[TermBooking]) -> bool:
        return bool(continued) and 2 * len(continued) >= len(self._running_classes)

    @property
    def _has_only_test_dates(self) -> bool:
        return all(may_be_tests(row.origin.times) for row in self._long_rows)

    @cached_property
    def _may_be_only_tests(self) -> bool:
        """Whether the list has a few dates in each row, and continues none of the classes that have more."""
        longer = {each for each in self._running_classes if not _began_like_tests(each)}
        return bool(longer) and longer.isdisjoint(self._continued_classes) and self._has_only_test_dates

    def _is_far_shorter_than_class(self, row: ListRow) -> bool:
        if self._evident_continuations(row):
            return False
        week_count = len(weeks_of(self._meetings.coming(row)))
        classes = [booking for booking in self._candidates.get(row, ()) if _is_class(booking)]
        return any(2 * week_count < len(weeks_of(self._meetings.coming(booking))) for booking in classes)

    def _repeats_class_list(self) -> bool:
        """Return whether the list continues half of the classes in their own form, as dates or as series."""
        continued = [booking for booking, each in self._continued_classes.items() if _has_form_of_booking(each)]
        return self._continues_half(continued) and not self._may_be_only_tests

    # -- The bookings that the rows get

    def _choose_continuations(self, row: ListRow) -> list[Continuation]:
        """Return those of a row's continuations that it follows, given the list's kind."""
        is_followed = self._is_followed_by_classes if self.has_classes else self._is_followed_by_exams
        found = [each for each in self._continuations[row] if is_followed(row, each)]
        own = [each for each in found if each.booking.is_exam != self.has_classes]
        return own or found

    def _is_followed_by_classes(self, row: ListRow, continuation: Continuation) -> bool:
        booking = continuation.booking
        evidence = continuation.evidence
        if not _is_class(booking):
            return evidence == Evidence.MEETINGS
        if not _has_only_short_rows(continuation):
            return not is_short_event(row.origin.times)  # a short row beside its class's own row is an exam
        if evidence >= Evidence.WEEKS:
            return True
        # With so little evidence, the row may also be an exam, or the moved date of a short course.
        others = [each for each in self._continuations[row] if not _is_class(each.booking) and not each.booking.is_exam]
        is_ending = len(self._meetings.later_weeks(continuation.imported)) <= EXAM_WEEKS_MAX
        if self._has_long_rows or others or not is_ending:
            has_same_days = _days_of(continuation.listed) == _days_of(continuation.imported)
            return has_same_days and _has_form_of_booking(continuation)
        return self.kind == Kind.CLASSES or _days_of(continuation.listed) <= _days_of(continuation.imported)

    def _is_followed_by_exams(self, row: ListRow, continuation: Continuation) -> bool:
        """A list that may have exams takes no meeting from a class that merely resembles its row."""
        booking = continuation.booking
        if booking.is_exam:
            return continuation.evidence >= Evidence.WEEKS
        is_long = not is_short_event(row.origin.times)
        if self.kind == Kind.UNSURE and (is_long or _has_series_form(continuation)):
            return continuation.evidence >= Evidence.WEEKS
        if continuation.evidence < Evidence.MEETINGS:
            return False
        shared_count = len(continuation.listed & continuation.imported)
        if _began_like_tests(booking) and shared_count > 1:
            return True
        is_repeated = continuation.listed == continuation.imported
        # An exam in a class's last meeting needs its own room if it has another size or title.
        return is_repeated and (shared_count > 1 or not _is_class(booking) or have_same_values(row, booking))

    @cached_property
    def _continues_exam(self) -> bool:
        return any(each.booking.is_exam for followed in self._followed.values() for each in followed)

    @cached_property
    def _may_correct_class_list(self) -> bool:
        """Whether the rows may be an excerpt of a list of classes: most have a short booking from there."""
        excerpt = {row.names for row, found in self._candidates.items() if any(map(_is_beside_classes, found))}
        return not self._continues_exam and 2 * len(excerpt) > len({row.names for row in self._rows})

    @cached_property
    def _bookings_beside_new_rows(self) -> set[TermBooking]:
        """The other list's short bookings that a new row could have moved."""
        found: set[TermBooking] = set()
        for row, bookings in self._candidates.items():
            if row.is_unpaired and row.is_short:
                found.update(each for each in bookings if not _is_class(each) and not self.may_change(row, each))
        return found

    @cached_property
    def _is_second_list(self) -> bool:
        """Whether the faculty's classes seem to come from another list."""
        if self.has_classes and any(_is_series(row.origin) for row in self._long_rows):
            return False
        continued = self._continued_classes
        is_class_list = self.kind == Kind.CLASSES and self._continues_half(continued)
        return not is_class_list and len(self._running_classes) > len(continued)

    @cached_property
    def _last_listed_week(self) -> int:
        return max(weeks_of(self._meetings.whole(*self._rows)), default=0)

    def _last_week(self, booking: TermBooking) -> int:
        return max(weeks_of(self._meetings.whole(booking)), default=0)


def _is_series(origin: Origin) -> bool:
    return is_weekly(origin.times.times) and not is_short_event(origin.times) and not may_be_tests(origin.times)


def _is_class(booking: TermBooking) -> bool:
    # A replacement in a class's last weeks was never requested for more.
    return booking.was_weekly or (booking.origin.is_beside_classes and bool(booking.origin.replaces))


def _is_beside_classes(booking: TermBooking) -> bool:
    """Return whether a booking is an exam, a make-up date or a short course in a list of classes."""
    return not (booking.is_exam or _is_class(booking))


def _began_like_tests(booking: TermBooking) -> bool:
    return may_be_tests(booking.origin.times) and may_be_tests(booking.request.requirements)


def _has_only_short_rows(continuation: Continuation) -> bool:
    return all(is_short_event(row.origin.times) for row in continuation.rows)


def _may_be_exams_in_meetings(continuation: Continuation) -> bool:
    """Return whether rows have only one meeting of a class, or only a few single dates of a weekly series."""
    is_series = is_weekly(continuation.booking.origin.times.times)
    has_few_dates = _has_only_short_rows(continuation) and not _has_form_of_booking(continuation)
    return len(continuation.listed) == 1 or (is_series and has_few_dates)


def _has_series_form(continuation: Continuation) -> bool:
    return not any(may_be_tests(row.origin.times) for row in continuation.rows)


def _has_form_of_booking(continuation: Continuation) -> bool:
    is_series = is_weekly(continuation.booking.origin.times.times)
    return all(is_weekly(row.origin.times.times) == is_series for row in continuation.rows)


def _days_of(meetings: Meetings) -> set[tuple[int, int]]:
    return {(meeting.week, meeting.start // SLOTS_A_DAY) for meeting in meetings}
