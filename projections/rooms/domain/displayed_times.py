"""Restate stored times for readers: in real weeks, and with an exchanged day's own weekday.

A meeting that repeats keeps its weekday. The results are only for display: they must not select stored times.
"""

from functools import reduce
from operator import or_

from projections.rooms.domain.meeting_times import ALL_WEEKS, Hours, Span, hours_from_spans, is_weekly, spans_of
from projections.rooms.domain.periods import Period, Times
from projections.rooms.domain.requested_dates import merged_spans, weekly_summary
from projections.rooms.domain.requirements import Assignments, Requirements
from projections.rooms.domain.term_calendar import TermCalendar


def displayed_span(span: Span, calendar: TermCalendar | None) -> Span:
    start, end, weeks = span
    if calendar is None or not calendar.exchanges or weeks in (0, ALL_WEEKS):
        return span
    real_spans = calendar.exchange_spans([span])
    if len(real_spans) == 1:
        return real_spans[0]
    return start, end, reduce(or_, (real_weeks for _, _, real_weeks in real_spans))


def displayed_times(times: Hours, calendar: TermCalendar | None) -> Hours:
    """Restate times in the format of `Requirements.times`."""
    if calendar is None or not calendar.exchanges:
        return times
    spans = spans_of(times)
    displayed = tuple(displayed_span(span, calendar) for span in spans)
    return times if displayed == spans else hours_from_spans(merged_spans(displayed), is_weekly(times))


def real_periods(period: Period, calendar: TermCalendar | None) -> tuple[Period, ...]:
    """Restate a stored period exactly, for programs that expand its weekdays and weeks to dates."""
    if calendar is None or not calendar.exchanges:
        return (period,)
    stored_times = Times.of(period.times)
    real_times = Times.of_spans(calendar.exchange_spans(stored_times.spans))
    return (period,) if real_times == stored_times else real_times.periods()


def real_assignments(requirements: Requirements, calendar: TermCalendar | None) -> Assignments:
    assignments = []
    for account, hours, weeks in requirements.assignments:
        assignments += [(account, *period) for period in real_periods(Period(hours, weeks), calendar)]
    return tuple(assignments)


def exported_hours(requirements: Requirements, calendar: TermCalendar | None) -> Hours:
    """Return the weekly hours for an export, which another term may import.

    The `hours` of a Monday class that is listed by date include Tuesday if one of its dates is an exchanged Tuesday.
    """
    if calendar is None or not calendar.exchanges or not requirements.dates or is_weekly(requirements.times):
        return requirements.hours
    hours, _ = weekly_summary(spans_of(displayed_times(requirements.times, calendar)), calendar.without_breaks())
    return hours
