"""Compare the dates of an imported row with those of its existing request, and amend one to match the other."""

from __future__ import annotations

from datetime import date
from functools import lru_cache

from projections.rooms.commands import Amendment
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.requested_dates import counting_calendar, has_met, resolve_dates
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar, is_weekly, requested_times


def has_same_times(
    row: Requirements, current: Requirements, original: Requirements, calendar: TermCalendar | None, since: str
) -> bool:
    """Return whether a request has a row's meetings from `since` on. `original` is the request as it was first sent.

    Meetings that were cancelled or moved by hand, and a start that was merely the day of the import, do not count.
    """
    row, is_series = _storable(row, current, calendar), is_weekly(current.times)
    if current.dates and not (is_series or original.dates or row.dates):
        current = original  # an event whose dates were changed by hand
    if not row.dates and (row.hours, row.weeks) != (current.hours, current.weeks):
        return False
    if not (row.is_extended or current.is_extended):
        return True
    calendar, days = counting_calendar(current, calendar), date_scope(calendar, since).times
    if row.dates:
        return _stated_times(_times_only(row), calendar) & days == requested_times(calendar, current.times) & days
    stated_requirements = _times_only(current)
    if is_series:
        stated_requirements = stated_requirements._replace(
            dates=(), last=current.last if row.last or original.last else ""
        )
    return _stated_times(_times_only(row), calendar) & days == _stated_times(stated_requirements, calendar) & days


def was_rounded(row: Requirements, current: Requirements) -> bool:
    """Return whether a request has a row's hours and weeks but no dates, as earlier releases imported it."""
    has_dates = current.first or current.last or current.dates or (current.skips_breaks and current.weeks)
    return not has_dates and (row.hours, row.weeks) == (current.hours, current.weeks)


def with_new_times(
    amendment: Amendment, row: Requirements, current: Requirements, calendar: TermCalendar | None, since: str
) -> Amendment:
    """Make an amendment give a request the times of a row. It has only the newer fields that it needs."""
    row = _storable(row, current, calendar)
    if row.dates:
        first = date_scope(calendar, since).for_request(current, calendar).first
        dates = tuple(meeting for meeting in row.dates if meeting[0] >= str(first or ""))
        return amendment._replace(dates=dates) if dates else amendment._replace(cancels=True)
    has_new_weeks = row.weeks != current.weeks  # they replace the first and last day
    is_series = is_weekly(row.times)
    needs_flag = row.weeks and (is_series or (is_weekly(current.times) and not has_new_weeks))
    return amendment._replace(
        hours=row.hours,
        weeks=row.weeks,
        first=row.first if row.first or (current.first and not has_new_weeks) else None,
        last=row.last if row.last or (current.last and not has_new_weeks) else None,
        skips_breaks=is_series if needs_flag else None,
    )


def without_past(row: Requirements, calendar: TermCalendar | None, since: str) -> Requirements:
    """Limit a row that replaces an allocation to today onward, because the past meetings keep their rooms."""
    today = date_scope(calendar, since).first
    if today is None or calendar is None or not (row.weeks or row.first):
        return row
    if not has_met(row.times, calendar, today) or not _meets_from(row, calendar, today):
        return row
    if row.dates:
        return row._replace(dates=tuple(meeting for meeting in row.dates if meeting[0] >= since))
    return row._replace(first=max(row.first, since))


def _storable(row: Requirements, current: Requirements, calendar: TermCalendar | None) -> Requirements:
    """Leave out a row's dates if neither the term nor its request has a first day from which to count them."""
    if calendar is None and not current.term_start and row.is_extended:
        return row._replace(first="", last="", dates=(), schedule=())
    return row


def _meets_from(row: Requirements, calendar: TermCalendar, day: date) -> bool:
    return _stated_times(_times_only(row), calendar).overlaps(calendar.days(day))


def _times_only(requirements: Requirements) -> Requirements:
    return Requirements(
        hours=requirements.hours, weeks=requirements.weeks, skips_breaks=is_weekly(requirements.times),
        first=requirements.first, last=requirements.last, dates=requirements.dates,
    )  # fmt: skip


@lru_cache(maxsize=4_096)
def _stated_times(requirements: Requirements, calendar: TermCalendar | None) -> Times:
    try:
        return requested_times(calendar, resolve_dates(requirements, calendar).times)
    except InvalidDates:
        return NEVER
