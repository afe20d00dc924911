"""Find the bookings that a list's rows continue, whether they are classes or exams.

A row's length does not show its kind, because tests gain dates and classes run out of them. Its meetings do.
"""

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Sequence
from dataclasses import dataclass
from enum import IntEnum
from functools import cached_property
from typing import NamedTuple, TypeAlias

from projections.rooms.domain.booking_kinds import is_short_event, may_be_tests
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.meeting_times import is_weekly
from projections.rooms.domain.periods import Times
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.planning.matching.list_row import ListRow, room_kind
from projections.rooms.planning.matching.pairing_pool import Item
from projections.rooms.planning.matching.regrouping import is_same_room_kind
from projections.rooms.planning.matching.row_identity import RowIds, course_code
from projections.rooms.planning.row_dates import remaining_meetings
from projections.rooms.planning.term_bookings import TermBooking


class WeekMeeting(NamedTuple):
    """A meeting by its week and its slots in that week, which also serves a term without dates."""

    week: int
    start: int
    end: int


Meetings: TypeAlias = frozenset[WeekMeeting]


class Evidence(IntEnum):
    """Why rows continue a booking, from the weakest reason to the strongest."""

    SOME_WEEK = 1
    """They lie in a week in which the booking has lost a meeting, like any new exam beside a missing class."""
    LAST_WEEK = 2
    """They have its remaining weeks, but one side has a single meeting."""
    WEEKS = 3
    MEETINGS = 4
    FORMER_READING = 5
    """An earlier release made the booking from these rows, whose weeks it misread."""


@dataclass(slots=True, eq=False)
class Continuation:
    """A booking, the rows that continue it, and the `listed` and `imported` coming meetings of the two sides."""

    booking: TermBooking
    rows: Sequence[ListRow]
    evidence: Evidence
    listed: Meetings
    imported: Meetings

    @property
    def has_only_short_rows(self) -> bool:
        return all(is_short_event(row.origin.times) for row in self.rows)

    @property
    def has_form_of_booking(self) -> bool:
        """Whether both sides are weekly series, or both have single dates."""
        is_series = is_weekly(self.booking.origin.times.times)
        return all(is_weekly(row.origin.times.times) == is_series for row in self.rows)


class ListedMeetings:
    """The meetings of rows, and of bookings as they were last imported."""

    def __init__(self, calendar: TermCalendar | None, since: str) -> None:
        self._calendar = calendar
        self._since = since
        self._cache: dict[Hashable, Meetings] = {}
        today = date_scope(calendar, since).first
        self._this_week = calendar.week_of(today) if calendar and today else None

    def whole(self, *items: Item) -> Meetings:
        return frozenset().union(*(self._meetings(item, "") for item in items))

    def coming(self, *items: Item) -> Meetings:
        return frozenset().union(*(self._meetings(item, self._since) for item in items))

    def times(self, item: Item, since: str = "") -> Times:
        return remaining_meetings(item.origin.times, item.request.requirements, self._calendar, since)

    def later_weeks(self, meetings: Meetings) -> set[int]:
        """Leave out this week, in which a class's old or new weekday may be over."""
        return weeks_of(meetings) - {self._this_week}

    def _meetings(self, item: Item, since: str) -> Meetings:
        key = item.origin.times, item.request.requirements.term_start, since
        if key not in self._cache:
            self._cache[key] = _split(self.times(item, since))
        return self._cache[key]


class SectionBookings:
    """Find the bookings of a row's section by name or, if the name is new, by course code or stable id."""

    def __init__(self, rows: Sequence[ListRow], bookings: Sequence[TermBooking]) -> None:
        self._rows = rows
        self._bookings = bookings
        self._by_name = defaultdict[str, list[TermBooking]](list)
        for booking in bookings:
            for name in booking.names:
                self._by_name[name].append(booking)

    def of(self, row: ListRow) -> list[TermBooking]:
        named = [booking for name in row.names for booking in self._by_name.get(name, ())]
        faculty_id = row.request.faculty_id
        found = [each for each in named if each.request.faculty_id == faculty_id or len(each.names) > 1]
        if not found and self._by_other_key:
            found = [booking for key in self._other_keys(row) for booking in self._by_other_key.get(key, ())]
        elif len(found) < len(named):  # a part that was over stayed with the section's former faculty
            left = [booking for key in self._other_keys(row) for booking in self._by_other_key.get(key, ())]
            found += [booking for booking in left if booking.names == row.names]
        return [booking for booking in dict.fromkeys(found) if is_same_room_kind(row, booking)]

    @cached_property
    def _ids(self) -> RowIds:
        return RowIds(self._rows, self._bookings)

    @cached_property
    def _by_other_key(self) -> dict[Hashable, list[TermBooking]]:
        """The bookings whose sections the list does not name, and may have renamed or given to another faculty."""
        listed = {(row.request.faculty_id, name) for row in self._rows for name in row.names}
        faculty_ids = {faculty_id for faculty_id, _ in listed}
        bookings = defaultdict[Hashable, list[TermBooking]](list)
        for booking in self._bookings:
            faculty_id = booking.request.faculty_id
            if faculty_id in faculty_ids and (faculty_id, booking.names[0]) not in listed:
                for key in self._other_keys(booking):
                    bookings[key].append(booking)
        return bookings

    def _other_keys(self, item: Item) -> list[Hashable]:
        request = item.request
        keys: list[Hashable] = [(course_code(request.program), request.requirements.group)]
        if row_id := self._ids.stable_id(item):
            keys.append(row_id)
        return keys


def find_continuations(
    candidates: dict[ListRow, list[TermBooking]], meetings: ListedMeetings
) -> dict[ListRow, list[Continuation]]:
    """Return what each row continues among its candidates. If that is unclear, a row has several continuations.

    Former readings go first, and then shared meetings. Only the rows and meetings that remain are compared by
    their weeks.
    """
    section_rows = defaultdict[TermBooking, list[ListRow]](list)
    for row, bookings in candidates.items():
        for booking in bookings:
            section_rows[booking].append(row)
    unlisted = {booking: meetings.coming(booking) - meetings.coming(*rows) for booking, rows in section_rows.items()}

    found: dict[TermBooking, Continuation] = {}
    for booking, rows in section_rows.items():
        if misread_rows := _find_misread_rows(booking, rows, candidates, meetings):
            found[booking] = _continuation(booking, misread_rows, Evidence.FORMER_READING, meetings)
    corrected = {row for continuation in found.values() for row in continuation.rows}
    for booking in found:
        del section_rows[booking]

    sharing_rows = defaultdict[TermBooking, list[ListRow]](list)
    for row, bookings in candidates.items():
        others = [] if row in corrected else [booking for booking in bookings if booking not in found]
        for booking in _closest_bookings(row, others, unlisted, meetings):
            sharing_rows[booking].append(row)
    for booking, rows in sharing_rows.items():
        if _shares_enough(rows, booking, meetings):
            found[booking] = _continuation(booking, rows, Evidence.MEETINGS, meetings)

    settled = {row for continuation in found.values() for row in continuation.rows}
    for booking, rows in section_rows.items():
        vacated_weeks = weeks_of(unlisted[booking])
        moved = [row for row in rows if row not in settled and vacated_weeks & weeks_of(meetings.coming(row))]
        if booking in found:
            # One weekday may get new hours while the others stay. An unrelated row is more likely an exam.
            moved = [row for row in moved if weeks_of(meetings.coming(row)) <= vacated_weeks and not booking.is_short]
            if moved:
                found[booking] = _continuation(booking, [*found[booking].rows, *moved], Evidence.MEETINGS, meetings)
        elif moved:
            found[booking] = _continuation(booking, moved, _evidence_of_weeks(moved, booking, meetings), meetings)

    by_row = defaultdict[ListRow, list[Continuation]](list)
    for continuation in found.values():
        for row in continuation.rows:
            by_row[row].append(continuation)
    return by_row


def have_same_values(one: Item, other: Item) -> bool:
    """Return whether two rows, or a row and a booking's last import, differ at most in their times."""
    return _values(one) == _values(other)


def title_of(item: Item) -> str:
    return dict(item.origin.details).get("title", "")


def weeks_of(meetings: Iterable[WeekMeeting]) -> set[int]:
    return {meeting.week for meeting in meetings}


def _continuation(
    booking: TermBooking, rows: Sequence[ListRow], evidence: Evidence, meetings: ListedMeetings
) -> Continuation:
    return Continuation(booking, rows, evidence, meetings.coming(*rows), meetings.coming(booking))


def _find_misread_rows(
    booking: TermBooking,
    rows: Sequence[ListRow],
    candidates: dict[ListRow, list[TermBooking]],
    meetings: ListedMeetings,
) -> list[ListRow]:
    """Return the rows from which an earlier release made a booking, and that have no booking of their own yet."""
    times = booking.origin.times.hours, booking.origin.times.weeks
    # Tests at their class's hours have its former reading too, but usually a title of their own.
    misread = [row for row in rows if times in row.request.former_times and title_of(row) == title_of(booking)]
    misread = [row for row in misread if row.origin.list_name == booking.origin.list_name]
    if not misread:
        return []

    def is_unchanged(row: ListRow, other: TermBooking) -> bool:
        return meetings.whole(row) == meetings.whole(other) and have_same_values(row, other)

    def has_own_booking(row: ListRow) -> bool:
        return any(is_unchanged(row, other) for other in candidates[row])

    if any(is_unchanged(row, booking) for row in rows):
        return []
    return [row for row in misread if not has_own_booking(row)]


def _closest_bookings(
    row: ListRow, bookings: Sequence[TermBooking], unlisted: dict[TermBooking, Meetings], meetings: ListedMeetings
) -> list[TermBooking]:
    """Return the bookings that share most with a row. A class and the exam in its last meeting can share equally."""
    listed = meetings.whole(row)
    scores = {}
    for booking in bookings:
        if shared := listed & meetings.whole(booking):
            is_identical = row.origin.times == booking.origin.times and not booking.is_exam
            scores[booking] = len(shared), not unlisted[booking], have_same_values(row, booking), is_identical
    best = max(scores.values(), default=None)
    return [booking for booking, score in scores.items() if score == best]


def _shares_enough(rows: Sequence[ListRow], booking: TermBooking, meetings: ListedMeetings) -> bool:
    """Return whether rows and a booking share half of their meetings, or one side is the other's beginning."""
    shared = meetings.whole(*rows) & meetings.whole(booking)
    # A past meeting that only one side has was probably omitted.
    listed = shared | meetings.coming(*rows)
    imported = shared | meetings.coming(booking)
    if booking.is_exam and not all(may_be_tests(row.origin.times) for row in rows):
        listed = meetings.whole(*rows)  # a class that is over is no exam, even if one took place in its meeting
    if not shared & meetings.coming(booking) and listed != shared and imported != shared:
        return False
    if 2 * len(shared) >= len(listed | imported):
        return True
    shorter, longer = sorted((sorted(listed), sorted(imported)), key=len)
    if shorter != longer[: len(shorter)]:
        return False
    if len(shorter) > 1:
        return True
    # An exam can take the place of a class's next meeting.
    if len(listed) == 1:
        return not is_weekly(booking.origin.times.times)
    return all(may_be_tests(row.origin.times) for row in rows)


def _evidence_of_weeks(rows: Sequence[ListRow], booking: TermBooking, meetings: ListedMeetings) -> Evidence:
    listed = meetings.coming(*rows)
    imported = meetings.coming(booking)
    # A new class has the weeks of its section's exams too, but many others as well.
    is_far_longer = booking.is_short and len(weeks_of(listed)) > len(weeks_of(imported)) + 1
    if is_far_longer or not meetings.later_weeks(imported) <= weeks_of(listed):
        return Evidence.SOME_WEEK
    return Evidence.WEEKS if min(len(listed), len(imported)) > 1 else Evidence.LAST_WEEK


def _values(item: Item) -> Collection[Hashable]:
    origin = item.origin
    return item.names, origin.seats, origin.needs, origin.details, origin.accounts, origin.room, room_kind(item)


def _split(times: Times) -> Meetings:
    meetings = []
    for start, end, weeks in times.spans:
        meetings += [WeekMeeting(index + 1, start, end) for index in range(weeks.bit_length()) if weeks >> index & 1]
    return frozenset(meetings)
