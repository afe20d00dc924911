"""Restate stored times for readers, so that a meeting on an exchanged day has that day's own weekday and week.

A meeting that repeats keeps its weekday. The results are only for display: they must not select stored times.
"""

from projections.rooms.domain.meeting_times import (
    SLOTS_A_DAY,
    Hours,
    Span,
    hours_from_spans,
    is_weekly,
    spans_of,
    week_mask,
)
from projections.rooms.domain.real_week import real_weekday
from projections.rooms.domain.requested_dates import merged_spans
from projections.rooms.domain.term_calendar import TermCalendar


def displayed_span(span: Span, calendar: TermCalendar | None) -> Span:
    start, end, weeks = span
    if calendar is None or not calendar.exchanges or weeks.bit_count() != 1:
        return span
    weekday = start // SLOTS_A_DAY
    day = calendar.date_of(weeks.bit_length(), weekday)
    if not calendar.is_exchanged(day):
        return span
    offset = (real_weekday(day) - weekday) * SLOTS_A_DAY
    return start + offset, end + offset, week_mask([calendar.week_of(day)])


def displayed_times(times: Hours, calendar: TermCalendar | None) -> Hours:
    """Restate times in the format of `Requirements.times`."""
    if calendar is None or not calendar.exchanges:
        return times
    spans = spans_of(times)
    displayed = tuple(displayed_span(span, calendar) for span in spans)
    return times if displayed == spans else hours_from_spans(merged_spans(displayed), is_weekly(times))
