"""Describe a running term from today on, which is what views show unless they are asked about a date.

Rooms and hours that only past meetings had are left out, and what holds for every remaining meeting is presented as
holding for the whole term. A section that was moved from today therefore appears in its new room alone, not as split
between two rooms. Never use these results to answer a question about a past date.
"""

from collections.abc import Iterable
from datetime import date, timedelta
from functools import lru_cache

from projections.rooms.domain.dated_times import DatedTimes, RoomPlacement, times_on
from projections.rooms.domain.meeting_times import (
    Hours,
    has_weeks_per_meeting,
    hours_from_spans,
    is_weekly,
    spans_of,
    weeks_in,
)
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import WHOLE_DAYS, Times, union
from projections.rooms.domain.placements import whole_meetings
from projections.rooms.domain.requested_dates import resolve_dates, spans_overlapping
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar, requested_times


def today_if_running(calendar: TermCalendar | None, today: date | None) -> date | None:
    """Return `today` if the term is running and has past days. None means that views show the whole term."""
    return today if today is not None and calendar is not None and calendar.has_past_days(today) else None


def searched_hours(hours: Hours, calendar: TermCalendar | None, today: date | None) -> Hours:
    """Limit a search for free rooms to today onward, as a request would be. Stated weeks and dates are not limited."""
    if calendar is None or weeks_in(hours) or today_if_running(calendar, today) is None:
        return hours
    spans = spans_overlapping(spans_of(hours or WHOLE_DAYS), calendar.days(today))
    return hours_from_spans(spans, bool(hours)) if spans else hours


def first_remaining_day(hours: Hours, calendar: TermCalendar | None, today: date, minute: int) -> date:
    """Return tomorrow if today's meetings have ended by `minute` and later ones remain, and otherwise `today`."""
    meetings = times_on(Times.of(hours), hours, calendar, today)
    tomorrow = today + timedelta(days=1)
    if calendar is None or not meetings or meetings[-1][1] > minute:
        return today
    return tomorrow if requested_times(calendar, hours).overlaps(calendar.days(tomorrow)) else today


def are_meetings_over(hours: Hours, calendar: TermCalendar | None, now: Moment) -> bool:
    """Return whether the last meeting at `hours` has ended. A request without meeting times or dates never ends."""
    if calendar is None or not hours:
        return False
    meetings = calendar.occurrences(requested_times(calendar, hours))
    return bool(meetings) and Moment(meetings[-1].day, meetings[-1].end) <= now


def remaining_requirements(requirements: Requirements, calendar: TermCalendar | None, today: date) -> Requirements:
    """Return the requirements that request a denied section's meetings from `today` on, or all if none remains.

    Stated weeks, days and dates are booked even if they are over, so they have to be cut short.
    """
    if not requirements.hours:
        return requirements
    requirements = requirements._replace(since=str(today))
    if calendar is None or not (requirements.weeks or requirements.first or requirements.dates):
        return requirements
    meetings = calendar.occurrences(requested_times(calendar, requirements.times))
    if not meetings or not meetings[0].day < today <= meetings[-1].day:
        return requirements
    if requirements.dates:
        return requirements._replace(dates=tuple(span for span in requirements.dates if span[0] >= str(today)))
    return requirements._replace(first=str(today))


def without_ended_meetings(requirements: Requirements, calendar: TermCalendar | None, now: Moment) -> Requirements:
    """Cut `remaining_requirements` short again after they got other hours, which may be earlier in this week."""
    try:
        resolved = resolve_dates(requirements, calendar)
    except InvalidDates:  # no meeting falls within their dates
        return requirements
    first_day = first_remaining_day(resolved.times, calendar, now.day, now.minute)
    if requirements.since > str(first_day):
        return requirements
    return remaining_requirements(resolved, calendar, first_day)


def upcoming_times(when: DatedTimes, requirements: Requirements, today: date | None) -> DatedTimes | None:
    """Describe some of a request's times from `today` on, or return None if they are over. A closure passes ANY."""
    if today_if_running(when.calendar, today) is None:
        return when
    is_pattern = requirements.schedule and not requirements.first and (is_weekly(when.hours) or not requirements.dates)
    return _upcoming_times(when, requirements._replace(schedule=()).times if is_pattern else when.hours, today)


def upcoming_placements(
    placements: Iterable[RoomPlacement], requirements: Requirements, today: date | None
) -> list[RoomPlacement]:
    """Apply `upcoming_times` to each placement, and drop those that are over."""
    described = ((room, upcoming_times(dated_times, requirements, today)) for room, dated_times in placements)
    return [RoomPlacement(room, dated_times) for room, dated_times in described if dated_times is not None]


@lru_cache(maxsize=8_192)
def _upcoming_times(when: DatedTimes, pattern: Hours, today: date) -> DatedTimes | None:
    """`pattern` is the request's latest weekly pattern, without its earlier hours and exceptions."""
    calendar, hours = when.calendar, when.hours
    assert calendar is not None
    remaining_times = calendar.days(today)
    placed_times = when.times & remaining_times
    needed_times = requested_times(calendar, hours) & remaining_times
    if not placed_times:
        return None
    if pattern != hours and requested_times(calendar, pattern) & remaining_times == needed_times:
        hours = pattern
    elif has_weeks_per_meeting(hours) and is_weekly(hours):
        # A meeting of the pattern stays even if its last dates are cancelled, or it would seem to take place then.
        current = {span[:2] for span in spans_of(pattern)} if pattern != hours else set()
        spans = (span for span in spans_of(hours) if span[:2] in current or needed_times.overlaps(Times((span,))))
        hours = hours_from_spans(tuple(spans), True)
    if placed_times == needed_times:
        return DatedTimes(Times.of(hours), hours, calendar)
    if not hours:
        return DatedTimes(when.stored, hours, calendar)
    meetings = (Times((span,)) for span in spans_of(hours))
    stored_times = union(meeting for meeting in meetings if meeting.overlaps(placed_times))
    if (stored_times & needed_times) - placed_times:  # dates will be shown, so each must be a whole, real meeting
        stored_times -= whole_meetings(hours, stored_times - when.stored)
    return DatedTimes(stored_times, hours, calendar)
