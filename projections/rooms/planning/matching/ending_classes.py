"""Internal: recognize the last meetings of weekly classes in a list that omits the meetings that are over.

Such rows are as short as an exam's, and a class's weekdays can become separate rows. `RowPairing` would take them for
new events, so they are paired first.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Sequence

from projections.rooms.domain.limits import EXAM_WEEKS_MAX
from projections.rooms.domain.origin import stated_times
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar, parse_date
from projections.rooms.planning.matching.list_row import ListRow, room_kind
from projections.rooms.planning.matching.meeting_edits import Meetings, booked_meetings, listed_meetings, with_meetings
from projections.rooms.planning.matching.unstated_fields import is_exam, states_field
from projections.rooms.planning.row_dates import is_short_event
from projections.rooms.planning.term_bookings import TermBooking


class EndingClasses:
    """Pair short rows with the classes of their list that have begun, in a term that is running on `since`.

    `joined` gets, by index, the rows that became part of another row of their class, each with that row.
    """

    def __init__(self, calendar: TermCalendar, since: str) -> None:
        self._calendar = calendar
        self._since = since
        self.joined: dict[int, ListRow] = {}

    def pair(self, rows: Sequence[ListRow], bookings: Sequence[TermBooking]) -> None:
        """Set `booking` or `former` in such rows. If they show that the list is one of classes, mark all its rows."""
        groups: dict[TermBooking, list[ListRow]] = {}
        for section_rows, section_bookings in _short_sections(rows, bookings):
            groups |= self._assign_rows(section_rows, section_bookings)
        has_weekly_rows = not all(is_short_event(row.origin.times) for row in rows)
        repeats = sum(self._count_repeats(group, booking) for booking, group in groups.items())
        is_last_weeks = not has_weekly_rows and 2 * repeats >= len(rows)
        if is_last_weeks:
            for row in rows:
                row.origin = row.origin._replace(is_beside_classes=True)
        for booking, group in groups.items():
            if is_last_weeks or self._cannot_be_exam(group, booking, has_weekly_rows=has_weekly_rows):
                self._pair_group(group, booking)

    def _cannot_be_exam(self, rows: Sequence[ListRow], booking: TermBooking, *, has_weekly_rows: bool) -> bool:
        """Return whether rows continue a class even in a list that may have its exam instead."""
        listed = self._coming(*rows)
        imported = self._coming(booking)
        if not has_weekly_rows:
            return listed == imported and all(_values(row) == _values(booking) for row in rows)
        has_same_weeks = len(self._weeks(listed)) > 1 and self._later_weeks(listed) >= self._later_weeks(imported)
        return listed == imported or has_same_weeks

    def _assign_rows(
        self, rows: Sequence[ListRow], bookings: Sequence[TermBooking]
    ) -> dict[TermBooking, list[ListRow]]:
        """Return the rows that may continue each class of one section. What is unclear is left to `RowPairing`."""
        classes = [booking for booking in bookings if self._is_ending_class(booking)]
        if not classes:
            return {}
        events = [booking for booking in bookings if booking not in classes]
        event_meetings = set(map(self._coming, events))
        listed = self._coming(*rows)
        has_moved_event = any(self._coming(each) - listed for each in events if not is_exam(each.origin))
        groups = defaultdict(list)
        for row in rows:
            meetings = self._coming(row)
            has_begun = meetings != listed_meetings(row.origin.times, self._calendar)
            if meetings in event_meetings or (has_begun and is_short_event(row.origin.times)):
                continue
            alike = [each for each in classes if _has_same_kind(row, each)]
            candidates = [each for each in alike if meetings & self._coming(each)]
            if not candidates and not has_moved_event:  # it has new hours, if a class lacks a meeting in its weeks
                weeks = self._weeks(meetings)
                candidates = [each for each in alike if weeks & self._weeks(self._coming(each) - listed)]
            if len(candidates) == 1:
                groups[candidates[0]].append(row)
        return groups

    def _is_ending_class(self, booking: TermBooking) -> bool:
        origin = booking.origin
        # A replacement in the last weeks was never requested for more.
        is_class = booking.was_weekly or (origin.is_beside_classes and bool(origin.replaces))
        if not is_class:
            return False
        coming = self._coming(booking)
        return bool(coming) and len(self._later_weeks(coming)) <= EXAM_WEEKS_MAX

    def _count_repeats(self, rows: Sequence[ListRow], booking: TermBooking) -> int:
        """Count the rows that together repeat exactly the coming meetings of a weekly class."""
        if self._coming(*rows) != self._coming(booking):
            return 0
        if is_short_event(booking.origin.times):
            # A change in its last weeks leaves a class weekly, unless that made it begin later or end earlier.
            weeks = self._weeks(booked_meetings(booking.outcome.hours, self._calendar))
            requested = self._weeks(booked_meetings(booking.request.requirements.times, self._calendar))
            if len(weeks) <= EXAM_WEEKS_MAX or max(self._weeks(self._coming(booking))) < max(requested, default=0):
                return 0
        return len(rows)

    def _pair_group(self, rows: Sequence[ListRow], booking: TermBooking) -> None:
        first, *others = rows
        if others and not self._join(first, others):
            for row in rows:
                row.former = [booking]
        else:
            first.booking = booking

    def _join(self, first: ListRow, others: Sequence[ListRow]) -> bool:
        """Give a row the meetings of the others, and return whether one booking can serve them all."""
        if any(_values(row) != _values(first) for row in others):
            return False
        try:
            requirements = with_meetings(first.request.requirements, self._coming(first, *others), self._calendar)
        except InvalidDates:  # they overlap
            return False
        first.request = first.request._replace(fit=requirements)
        first.origin = first.origin._replace(times=stated_times(requirements))
        self.joined |= {row.index: first for row in others}
        return True

    def _coming(self, *items: ListRow | TermBooking) -> Meetings:
        return frozenset().union(*(listed_meetings(item.origin.times, self._calendar, self._since) for item in items))

    def _weeks(self, meetings: Meetings) -> set[int]:
        return {self._calendar.week_of(meeting.day) for meeting in meetings}

    def _later_weeks(self, meetings: Meetings) -> set[int]:
        """Leave out this week, in which a class's old or new weekday may be over."""
        return self._weeks(meetings) - {self._calendar.week_of(parse_date(self._since))}


def _short_sections(
    rows: Sequence[ListRow], bookings: Sequence[TermBooking]
) -> Iterable[tuple[list[ListRow], list[TermBooking]]]:
    """Return the rows and bookings of each section that lacks a weekly row or a weekly booking."""
    weekly = {_section(row) for row in rows if not is_short_event(row.origin.times)}
    weekly &= {_section(booking) for booking in bookings if not is_short_event(booking.origin.times)}
    sections = defaultdict[Hashable, tuple[list[ListRow], list[TermBooking]]](lambda: ([], []))
    for row in rows:
        if _section(row) not in weekly:
            sections[_section(row)][0].append(row)
    for booking in bookings:
        if _section(booking) in sections:
            sections[_section(booking)][1].append(booking)
    return sections.values()


def _section(item: ListRow | TermBooking) -> Hashable:
    return item.request.faculty_id, item.names


def _has_same_kind(row: ListRow, booking: TermBooking) -> bool:
    return room_kind(row) == room_kind(booking) or not states_field(row, booking, "rooms")


def _values(item: ListRow | TermBooking) -> Hashable:
    origin = item.origin
    return origin.seats, origin.needs, origin.details, origin.accounts, origin.room, item.request.room_counts
