"""Give a booking the times that its question shows for the list, as the next import would."""

from collections import Counter
from enum import StrEnum

from projections.rooms.commands import Amendment
from projections.rooms.decisions.blocking_requests import suitable_rooms
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.headcount import headcount_as_seats
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.questions import Question
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.series import Series, occurrence_of
from projections.rooms.domain.term_calendar import requested_times
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.matching.answers import has_asked_value
from projections.rooms.planning.matching.comparison_results import Conflict
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.meeting_edits import (
    booked_meetings,
    is_booked_by_date,
    listed_meetings,
    times_after,
)
from projections.rooms.planning.matching.row_changes import DATES, HOURS
from projections.rooms.planning.matching.row_merger import RowMerger
from projections.rooms.planning.term_bookings import TermBooking
from projections.rooms.queries.availability import Availability
from projections.rooms.state.outcomes import CONFIRMED, TransactionOutcome
from projections.rooms.state.term import Term


class TimesObstacle(StrEnum):
    """Why only an import can apply the list's times."""

    MANY_DATES = "many_dates"
    NEW_BOOKING = "new_booking"
    PAST_DATES = "past_dates"
    EDITED_MEETINGS = "edited_meetings"
    NO_ROOM = "no_room"


def amendment_to_listed_times(
    history: RequestHistory, booking: Booking, question: Question, now: Moment
) -> Amendment | TimesObstacle:
    """The question must be about hours or dates. The amendment's origin has the list's times, and the old question."""
    fields = [field for field in (HOURS, DATES) if field in question.all_digests]
    listed = question.listed[0]
    if not all(has_asked_value(question, field, listed) for field in fields):  # it has only the first and last date
        return TimesObstacle.MANY_DATES
    current = _as_term_booking(booking)
    row = ListRow(0, current.request, current.names, current.origin._replace(times=listed.times))
    since = str(now.day)
    merger = RowMerger(_term_without_bookings(booking), since, completes_details=False, corrects_rounding=False)
    if merger.needs_new_request(row, current, fields):
        return TimesObstacle.NEW_BOOKING
    origin = current.origin._replace(times=merger.merged_times(row, current.origin.times, fields, current))
    amendment = merger.amendment(row, current, fields, origin)
    if amendment.cancels or merger.adds_past_meetings(amendment, current):
        return TimesObstacle.PAST_DATES
    hours = times_after(amendment, booking.requirements, booking.calendar, since)
    # An import would ask before it reverses such an edit, unless this question is already about that.
    if question.cause != Conflict.FAILED_CHECK and _loses_meeting_edit(booking, origin.times, hours, since):
        return TimesObstacle.EDITED_MEETINGS
    requirements = current.outcome.fit._replace(seats=listed.seats or current.outcome.fit.seats)
    return amendment if _has_free_rooms(history, booking, requirements, hours, since) else TimesObstacle.NO_ROOM


def _as_term_booking(booking: Booking) -> TermBooking:
    """Its request states only the dates, so that the row changes nothing but times."""
    origin = booking.origin
    assert origin is not None, "it holds the question"
    counts = booking.parameters.classrooms, booking.parameters.labs
    first_requirements = booking.at(0).requirements
    request = ImportedRequest(0, booking.transaction_id, booking.faculty_id, booking.program, *counts)
    request = request._replace(fit=first_requirements, stated=frozenset({DATES})).as_listed()
    requirements = headcount_as_seats(booking.requirements) if request.is_spread else booking.requirements
    outcome = TransactionOutcome(CONFIRMED, booking.answered_seq, 0, 0, *counts, partial=False, fit=requirements)
    return TermBooking(request, outcome, request.names, origin, is_imported=True, has_origin=True)


def _term_without_bookings(booking: Booking) -> Term:
    term = Term(booking.term.name, 0, booking.term.catalog)
    if booking.calendar is not None:
        term.set_calendar(booking.calendar, ())
    return term


def _loses_meeting_edit(booking: Booking, listed: Requirements, hours: Hours, since: str) -> bool:
    """Return whether the new `hours` would drop a moved meeting, or fill a week that has a cancelled one."""
    calendar = booking.calendar
    current = booking.requirements
    if calendar is None:
        return False
    meetings = booked_meetings(hours, calendar, since)
    moved = [] if is_booked_by_date(current) else [occurrence_of(span) for span in current.dates if span[0] >= since]
    if not meetings.issuperset(moved):
        return True
    booked_counts = Counter(calendar.week_of(each.day) for each in meetings)
    listed_counts = Counter(calendar.week_of(each.day) for each in listed_meetings(listed, calendar, since))
    cancelled = Series.of(current, calendar).cancelled_meetings
    weeks = [calendar.week_of(each.day) for each in cancelled if str(each.day) >= since]
    return any(booked_counts[week] >= listed_counts[week] > 0 for week in weeks)


def _has_free_rooms(
    history: RequestHistory, booking: Booking, requirements: Requirements, hours: Hours, since: str
) -> bool:
    calendar = booking.calendar
    catalog = booking.term.catalog
    wanted = requested_times(calendar, hours) & date_scope(calendar, since).times
    availability = Availability.of(history, booking.term.name)
    suitable = suitable_rooms(catalog, booking.faculty_id, requirements, is_lab=booking.parameters.labs > 0)
    own_rooms = {placement.room for placement in booking.placements}
    free_mask = availability.free_during(wanted)
    free_count = 0
    for position, parts in enumerate(catalog.bits):
        if position in own_rooms:  # its old meetings may overlap the new ones
            free_count += not parts & ~availability.free_during(wanted - booking.times_in(position))
        elif suitable >> position & 1:
            free_count += not parts & ~free_mask
    return free_count >= max(booking.room_count, 1)
