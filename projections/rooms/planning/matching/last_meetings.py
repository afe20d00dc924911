"""Pair the last meetings of a class, in a list that omits the meetings that are over.

The reader keeps rows with different weeks apart, so each weekday of such a class can become a row of its own.
"""

from collections.abc import Sequence

from projections.rooms.domain.origin import stated_times
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar
from projections.rooms.planning.matching.continued_bookings import have_same_values
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.meeting_edits import listed_meetings, with_meetings
from projections.rooms.planning.term_bookings import TermBooking


def pair_last_rows(rows: Sequence[ListRow], booking: TermBooking, calendar: TermCalendar, since: str) -> bool:
    """Let the first of a class's rows stand for all, and return whether it does. Otherwise `RowPairing` divides it."""
    first, *others = rows
    if others and not _join(first, others, calendar, since):
        return False
    # A new name, faculty or CRN needs the stricter tests of `RowPairing`.
    has_other_crn = first.request.has_crn and booking.origin.row_id not in ("", first.origin.row_id)
    if (first.request.faculty_id, first.names) == (booking.request.faculty_id, booking.names) and not has_other_crn:
        first.booking = booking
    return True


def _join(first: ListRow, others: Sequence[ListRow], calendar: TermCalendar, since: str) -> bool:
    """Give a row the meetings of the others, and return whether one booking can serve them all."""
    if not all(have_same_values(row, first) and row.request.room_counts == first.request.room_counts for row in others):
        return False
    meetings = frozenset().union(*(listed_meetings(row.origin.times, calendar) for row in (first, *others)))
    if not meetings or str(min(meetings).day) < since:  # the list omits nothing, so it divides the class on purpose
        return False
    try:
        requirements = with_meetings(first.request.requirements, meetings, calendar)
    except InvalidDates:  # they overlap
        return False
    first.request = first.request._replace(fit=requirements)
    first.origin = first.origin._replace(times=stated_times(requirements))
    return True
