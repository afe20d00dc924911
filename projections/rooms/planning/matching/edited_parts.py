"""Find the meetings that a section's other bookings have although their rows do not list them.

Such meetings were moved by hand, or took place before the row got new hours. A row must not book them a second time.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Mapping, Sequence

from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.series import occurrence_of
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.planning.matching.comparison_results import RowComparison
from projections.rooms.planning.matching.list_row import ListRow, room_kind
from projections.rooms.planning.matching.meeting_edits import (
    Meetings,
    booked_meetings,
    listed_meetings,
    meetings_after,
    meetings_overlap,
)
from projections.rooms.planning.matching.regrouping import Section, sections_of
from projections.rooms.planning.matching.unstated_fields import is_exam
from projections.rooms.planning.term_bookings import TermBooking


class EditedParts:
    """The corrected bookings that stay after an import, by section. `unlisted` are those that stay without a row."""

    def __init__(
        self,
        calendar: TermCalendar,
        since: str,
        rows: Sequence[ListRow],
        compared: Mapping[int, RowComparison],
        unlisted: Iterable[TermBooking],
    ) -> None:
        self._calendar = calendar
        self._since = str(date_scope(calendar, since).first or "")
        self._compared = compared
        self._parts: dict[Hashable, dict[TermBooking, ListRow | None]] = defaultdict(dict)
        for booking in unlisted:
            self._add(booking, None)
        for row in rows:
            comparison = compared[row.index]
            if comparison.booking is not None and comparison.same_as is None:
                self._add(comparison.booking, row)
            elif comparison.conflict and row.booking is not None:
                # The refused row may have a new faculty or name, which its section's other rows share.
                self._add(row.booking, None, sections_of(row))

    def find_past_holder(self, row: ListRow) -> TermBooking | None:
        """Return the booking in which all meetings of a new row took place, before that booking got other times."""
        for booking in self._other_parts(row) if row.is_unpaired else ():
            meetings = listed_meetings(row.origin.times, self._calendar)
            if not meetings or str(max(meetings).day) >= self._since:
                return None
            booked = booked_meetings(booking.outcome.hours, self._calendar)
            if meetings <= booked - listed_meetings(booking.origin.times, self._calendar):
                return booking
        return None

    def find_overlapped(self, row: ListRow) -> TermBooking | None:
        """Return a booking with a meeting that was moved by hand, and that one of a row's new meetings overlaps."""
        parts = self._other_parts(row)
        if not parts:
            return None
        new_meetings = self._added_meetings(row)
        for booking, own_row in parts.items():
            # `MovedMeetingMatcher` lets a row share a single moved meeting that it states exactly.
            added = new_meetings.difference(map(occurrence_of, booking.outcome.fit.dates))
            if not added:
                continue
            listed = listed_meetings((own_row or booking).origin.times, self._calendar, self._since)
            if meetings_overlap(added, listed):
                continue  # the list itself has parallel classes
            amendment = self._compared[own_row.index].amendment if own_row else None
            planned = meetings_after(amendment, booking.outcome.fit, self._calendar, self._since)
            if meetings_overlap(added, planned):
                return booking
        return None

    def _add(self, booking: TermBooking, row: ListRow | None, new_sections: Sequence[Section] = ()) -> None:
        # A request by hand for a denied row, which records its room counts, can have other times from the start.
        may_be_edited = booking.outcome.now is not None or booking.origin.room_counts
        if booking.is_active and booking.has_origin and may_be_edited:
            for section in (*sections_of(booking), *new_sections):
                self._parts[section, room_kind(booking), is_exam(booking)][booking] = row

    def _other_parts(self, row: ListRow) -> dict[TermBooking, ListRow | None]:
        parts: dict[TermBooking, ListRow | None] = {}
        for section in sections_of(row) if self._parts else ():
            parts |= self._parts.get((section, room_kind(row), is_exam(row)), {})
        comparison = self._compared[row.index]
        for own in filter(None, (comparison.booking, *comparison.former)):
            parts.pop(own, None)
        return parts

    def _added_meetings(self, row: ListRow) -> Meetings:
        comparison = self._compared[row.index]
        if comparison.booking is None:
            meetings = listed_meetings(row.origin.times, self._calendar, self._since)
        else:
            meetings = meetings_after(comparison.amendment, comparison.booking.outcome.fit, self._calendar, self._since)
        for own in filter(None, (comparison.booking, *comparison.former)):
            meetings -= booked_meetings(own.outcome.hours, self._calendar)
        return meetings
