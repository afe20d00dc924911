"""Decide whether a list has classes or exams, and which bookings it therefore covers.

A faculty can send both as two lists with the same name, or with none. Neither list may take or release the other's
bookings. The rules, in order:

1. A booking keeps its list (`booking_kinds`).
2. Rows continue bookings (`continued_bookings`), and those bookings decide the list's kind.
3. A list covers only the bookings of its kind. If its kind is unsure, it covers none.
4. A row counts as short or long like the booking that it continues (`row_kinds`).

Rows continue a booking of their section if they have half of its meetings, its first meetings, or its remaining weeks
at other hours. Past meetings that a list omits do not count. An exam stays one while it gains dates, up to six weeks.

A list has classes if it has a weekly row of four weeks or more, or continues at least half of the running classes. It
has exams if it continues mostly exams, or has only new rows of at most three weeks. It is unsure if it fits both.

For example, a list has a row for each date, omits past meetings, and its classes meet weekly for ten weeks. In week 9,
each class has two rows, which continue its booking, so the list has classes. In week 10, each has one row, which could
also be a final exam in its last meeting, so the list is unsure.

If a list has two readings, this module and `row_kinds` keep the bookings of both:

- It gives each class one last meeting, like finals. A class that leaves the list, drops a meeting or changes its
  weekday keeps its old booking, and a cross-listed class keeps a section that leaves.
- It cuts a weekly class to its last date, and changes its size or title, like an exam. The row gets a second room.
- It has only short rows, and lacks most classes, or a class that ends after the list's last week, like exams in some
  classes' last meetings. Those classes are not missing.
- It lacks most classes, and gives a section up to six dates at new times, fewer than its class has weeks, like a
  series of tests. The dates get a new booking, and the class stays.
- It has mostly exams without titles of their own in the only week that their classes have left, like those classes at
  new times. No exam is missing, and one that moves into that week is booked on both dates.
- It has a new short row for a section whose short booking came from the other list, like a new date for that booking.
  Both are booked.
"""

from collections.abc import Collection, Sequence
from enum import Enum, auto
from functools import cached_property
from itertools import chain

from projections.rooms.domain.limits import TEST_WEEKS_MAX
from projections.rooms.domain.meeting_times import is_weekly
from projections.rooms.planning.booking_kinds import has_consecutive_weeks, may_be_tests
from projections.rooms.planning.matching.continued_bookings import (
    Continuation,
    Evidence,
    ListedMeetings,
    SectionBookings,
    find_continuations,
    have_same_values,
    title_of,
    weeks_of,
)
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.pairing_pool import Item
from projections.rooms.planning.row_dates import is_short_event
from projections.rooms.planning.term_bookings import TermBooking


class Kind(Enum):
    CLASSES = auto()
    EXAMS = auto()
    UNSURE = auto()


class ListKind:
    """The `kind` of a list, given the imported bookings that its rows may continue.

    `is_class_export` means that further rows, which need no pairing, have weekly classes.

    - `has_classes`: the rows are paired as classes. An unsure list can be paired either way
    - `candidates`: by row, the bookings of its section
    - `continuations`: by row, those of them that it continues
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
        self._is_plain = is_class_export or any(map(self._is_series_without_exam, rows))
        compared_rows = self._rows_to_compare() if self._is_plain else rows
        self.candidates = {row: self._sections.of(row) for row in compared_rows}
        self.continuations = find_continuations(self.candidates, meetings)
        self.kind = Kind.CLASSES if self._is_plain else self._decide()
        self.has_classes = self.kind == Kind.CLASSES or (self.kind == Kind.UNSURE and self._repeats_class_list())

    @property
    def misread_bookings(self) -> dict[ListRow, list[TermBooking]]:
        """By row, the bookings that an earlier release made from it with other weeks."""
        found = {}
        for row, continuations in self.continuations.items():
            if bookings := [each.booking for each in continuations if each.evidence == Evidence.FORMER_READING]:
                found[row] = bookings
        return found

    @property
    def has_long_rows(self) -> bool:
        return self._is_plain or bool(self._long_rows)

    @cached_property
    def running_classes(self) -> set[TermBooking]:
        """The classes of the list's faculties that have coming meetings."""
        faculty_ids = {row.request.faculty_id for row in self._rows}
        own = [each for each in self._bookings if each.request.faculty_id in faculty_ids and not each.is_released]
        return {booking for booking in own if booking.is_class and self._meetings.coming(booking)}

    @cached_property
    def has_exam_bookings(self) -> bool:
        faculty_ids = {row.request.faculty_id for row in self._rows}
        return any(each.is_exam and each.request.faculty_id in faculty_ids for each in self._bookings)

    @cached_property
    def may_be_second_list(self) -> bool:
        """Whether the faculty's classes seem to come from another list."""
        if self._is_plain or (self.has_classes and any(map(_is_series, self._long_rows))):
            return False
        is_class_list = self.kind == Kind.CLASSES and self._is_half_of_classes(self._continued_classes)
        return not is_class_list and len(self.running_classes) > len(self._continued_classes)

    def covers(self, booking: TermBooking) -> bool:
        """Return whether a booking is missing if the list has no row for it."""
        if self.kind == Kind.EXAMS:
            return booking.is_exam
        if self.kind == Kind.UNSURE or booking.is_exam:
            return False
        # Without long rows, the list could also have the exams in some classes' last meetings.
        return self.has_long_rows or max(weeks_of(self._meetings.whole(booking)), default=0) <= self._last_week

    def continues_class_list(self, row: ListRow) -> bool:
        """Return whether a row continues a booking that came from a list of classes."""
        return any(not each.booking.is_exam for each in self._evident_continuations(row))

    def _is_series_without_exam(self, row: ListRow) -> bool:
        """One such row shows that the list has classes, which spares comparing most rows."""
        return _is_series(row) and not any(booking.is_exam for booking in self._sections.of(row))

    def _rows_to_compare(self) -> list[ListRow]:
        """Return the rows of sections with a short row or booking, and those that were read differently before."""
        names: set[str] = set()
        for item in chain[Item](self._rows, self._bookings):
            if 0 < item.origin.times.weeks.bit_count() <= TEST_WEEKS_MAX:
                names.update(item.names)
        return [row for row in self._rows if row.request.former_times or not names.isdisjoint(row.names)]

    def _decide(self) -> Kind:
        """The first rule that fits applies."""
        if any(map(_is_series, self._long_rows)):
            return Kind.CLASSES
        exam_count = len(self._exam_rows)
        class_count = sum(map(self.continues_class_list, self.continuations))
        continued = self._continued_classes
        is_mostly_classes = self._is_half_of_classes(continued) and class_count > exam_count
        # Finals can take the place of each class's last meeting, but hardly of two.
        has_several_meetings = self._long_rows or any(len(each.listed) > 1 for each in continued.values())
        if is_mostly_classes and has_several_meetings and not self._may_be_only_tests:
            return Kind.CLASSES
        if not self._long_rows:
            return Kind.UNSURE if not self._rows or self._may_have_last_meetings(class_count) else Kind.EXAMS
        # A first list of classes can include the exams that were imported before it.
        is_first_class_list = not self.running_classes and not self._has_only_test_dates
        if exam_count and not is_first_class_list:
            return Kind.EXAMS if exam_count >= class_count else Kind.UNSURE
        if self._may_be_only_tests or any(map(self._is_far_shorter_than_class, self._long_rows)):
            return Kind.UNSURE
        return Kind.CLASSES

    def _may_have_last_meetings(self, class_count: int) -> bool:
        """Return whether a list of short rows resembles the end of the classes at least as much as the exams."""
        moved_count = sum(map(self._may_be_moved_class, self._exam_rows))
        class_count += moved_count
        # A single meeting in a class's last week is weak evidence for an exam, because the class has that week too.
        exam_count = sum(self._shares_meetings(row) for row in self._exam_rows) - moved_count
        return class_count > 0 and class_count >= exam_count

    def _shares_meetings(self, row: ListRow) -> bool:
        return any(each.evidence >= Evidence.MEETINGS for each in self.continuations[row])

    def _may_be_moved_class(self, row: ListRow) -> bool:
        """An unsure list books a class's last meeting on a new day as an exam. That must not settle its next import."""
        weeks = weeks_of(self._meetings.coming(row))
        for booking in self.candidates[row]:
            is_in_its_weeks = bool(weeks) and weeks <= weeks_of(self._meetings.whole(booking))
            is_ending = self._meetings.later_weeks(self._meetings.coming(booking)) <= weeks
            if booking.is_class and is_in_its_weeks and is_ending and have_same_values(row, booking):
                return True
        return False

    def _repeats_class_list(self) -> bool:
        """Return whether the list continues half of the classes in their own form, as dates or as series."""
        continued = [booking for booking, each in self._continued_classes.items() if each.has_form_of_booking]
        return self._is_half_of_classes(continued) and not self._may_be_only_tests

    def _is_half_of_classes(self, continued: Collection[TermBooking]) -> bool:
        return bool(continued) and 2 * len(continued) >= len(self.running_classes)

    def _evident_continuations(self, row: ListRow) -> list[Continuation]:
        found = []
        for each in self.continuations.get(row, ()):
            # One date in a class's last week is its exam if it has another title.
            is_last_week = each.evidence == Evidence.LAST_WEEK and title_of(row) == title_of(each.booking)
            if is_last_week or each.evidence >= Evidence.WEEKS:
                found.append(each)
        return found

    @cached_property
    def _exam_rows(self) -> set[ListRow]:
        """The rows that continue exams, and nothing else."""
        rows = set()
        for row in self.continuations:
            found = self._evident_continuations(row)
            # A long row at other hours may be a class that has its exam's weeks.
            is_certain = may_be_tests(row.origin.times) or self._shares_meetings(row)
            if found and is_certain and all(each.booking.is_exam for each in found):
                rows.add(row)
        return rows

    @cached_property
    def _long_rows(self) -> list[ListRow]:
        return [row for row in self._rows if not is_short_event(row.origin.times) and row not in self._exam_rows]

    @cached_property
    def _continued_classes(self) -> dict[TermBooking, Continuation]:
        """The running classes that the rows continue, if exams could hardly do the same by chance."""
        found = {}
        for each in chain.from_iterable(self.continuations.values()):
            is_evident = each.booking in self.running_classes and each.evidence >= Evidence.WEEKS
            if is_evident and not _may_be_exams_of_class(each):
                found[each.booking] = each
        return found

    @property
    def _has_only_test_dates(self) -> bool:
        return all(may_be_tests(row.origin.times) for row in self._long_rows)

    @cached_property
    def _may_be_only_tests(self) -> bool:
        """Whether the list has a few dates in each row, and continues none of the classes that meet more often."""
        longer = {booking for booking in self.running_classes if not booking.may_be_tests}
        if self._long_rows and not any(has_consecutive_weeks(row.origin.times) for row in self._long_rows):
            longer.update(booking for booking in self.running_classes if has_consecutive_weeks(booking.origin.times))
        return bool(longer) and longer.isdisjoint(self._continued_classes) and self._has_only_test_dates

    def _is_far_shorter_than_class(self, row: ListRow) -> bool:
        """Return whether a row that continues nothing has under half the coming weeks of its section's class."""
        if self._evident_continuations(row):
            return False
        week_count = len(weeks_of(self._meetings.coming(row)))
        classes = [booking for booking in self.candidates.get(row, ()) if booking.is_class]
        return any(2 * week_count < len(weeks_of(self._meetings.coming(booking))) for booking in classes)

    @cached_property
    def _last_week(self) -> int:
        return max(weeks_of(self._meetings.whole(*self._rows)), default=0)


def _is_series(row: ListRow) -> bool:
    times = row.origin.times
    return is_weekly(times.times) and not is_short_event(times) and not may_be_tests(times)


def _may_be_exams_of_class(continuation: Continuation) -> bool:
    """Return whether rows that continue a class could as well be its exams."""
    if continuation.evidence == Evidence.FORMER_READING or continuation.listed >= continuation.imported:
        return False
    has_only_short_rows = continuation.has_only_short_rows
    # Tests can fill a class's last weeks, but a class rarely changes its hours and its other values at once.
    has_same_values = all(have_same_values(row, continuation.booking) for row in continuation.rows)
    if continuation.evidence == Evidence.WEEKS and has_only_short_rows and not has_same_values:
        return True
    is_series = is_weekly(continuation.booking.origin.times.times)
    has_few_dates = has_only_short_rows and not continuation.has_form_of_booking
    return len(continuation.listed) == 1 or (is_series and has_few_dates)
