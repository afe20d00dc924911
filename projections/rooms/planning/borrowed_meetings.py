"""Find the meetings of a row that is served by a booking which was made for other rows.

Such a row is a finished part of a class, or states a meeting that was rescheduled by hand. Its rooms are those of its
own meetings, which need not be the booking's current ones.
"""

from projections.rooms.domain.origin import stated_times
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.term_calendar import TermCalendar, requested_times
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.planning.matching.comparison_results import RowComparison
from projections.rooms.planning.matching.meeting_edits import Meetings, booked_meetings, listed_meetings
from projections.rooms.planning.term_bookings import ImportHistory, TermBooking
from projections.rooms.state.term import Term


def find_borrowed_times(comparison: RowComparison, term: Term, history: ImportHistory) -> Times | None:
    """Return such a row's times in the booking, which are empty if they were cancelled. Return None for other rows."""
    booking = comparison.booking
    calendar = term.calendar
    if booking is None or calendar is None:
        return None
    was_withdrawn = booking.is_released and booking.outcome.seq in history.withdrawn
    was_corrected = booking.is_active and booking.outcome.now is not None
    is_changed = comparison.amendment or comparison.room_amendment
    if not was_withdrawn and (is_changed or not was_corrected):
        return None
    stated = stated_times(comparison.request.requirements)
    meetings = listed_meetings(stated, calendar)
    times = requested_times(calendar, stated.times)
    if was_withdrawn:
        past = booking.past_times(term)
        if not _have_taken_place(meetings, booking, past, calendar):
            return None
        return (times & past) or past  # the row may have other hours on those days
    if not meetings or not meetings.isdisjoint(listed_meetings(booking.origin.times, calendar)):
        return None
    if not meetings.isdisjoint(booked_meetings(booking.outcome.hours, calendar)):
        return times
    return NEVER if meetings.issubset(history.cancelled_dates.get(booking.outcome.seq, ())) else None


def rooms_of_borrowed_times(times: Times, booking: TermBooking, term: Term) -> tuple[str, ...]:
    if booking.is_active:
        return booking.rooms_during(term, times)
    past = term.past[booking.request.faculty_id, request_id_of(booking.request.transaction_id)]
    return term.catalog.names(tuple(room for room, placed, _ in past.placements if placed.overlaps(times)))


def _have_taken_place(meetings: Meetings, booking: TermBooking, past: Times, calendar: TermCalendar) -> bool:
    """Return whether a released booking met on all those days of `meetings` for which it was booked."""
    past_days = {meeting.day for meeting in calendar.occurrences(past)}
    booked_days = {meeting.day for meeting in booked_meetings(booking.outcome.hours, calendar)}
    own_days = booked_days.intersection(meeting.day for meeting in meetings)
    return bool(own_days) and own_days <= past_days
