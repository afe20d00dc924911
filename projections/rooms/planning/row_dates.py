"""Compare the dates of an imported row with those of its existing request, and amend one to match the other."""

from datetime import date
from functools import lru_cache

from projections.rooms.commands import Amendment
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.meeting_times import is_weekly
from projections.rooms.domain.origin import stated_times
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.requested_dates import has_past_meeting, resolve_dates, week_numbering_calendar
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar, requested_times


def remaining_meetings(times: Requirements, current: Requirements, calendar: TermCalendar | None, since: str) -> Times:
    """Return the meetings from `since` on that `stated_times` would mean for the request that now has `current`."""
    meetings = _meeting_times(
        _without_unusable_dates(times, current, calendar), week_numbering_calendar(current, calendar)
    )
    return meetings & date_scope(calendar, since).times


def was_rounded_to_weeks(row: Requirements, current: Requirements) -> bool:
    """Return whether a request has a row's hours and weeks but no dates, as earlier releases imported it."""
    has_dates = current.first or current.last or current.dates or (current.skips_breaks and current.weeks)
    return not has_dates and (row.hours, row.weeks) == (current.hours, current.weeks)


def with_new_times(
    amendment: Amendment, row: Requirements, current: Requirements, calendar: TermCalendar | None, since: str
) -> Amendment:
    """Make an amendment give a request the times of a row. It has only the newer fields that it needs."""
    row = _without_unusable_dates(row, current, calendar)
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


def limit_row_from_today(row: Requirements, calendar: TermCalendar | None, since: str) -> Requirements:
    """Limit a row that replaces an allocation to today onward, because the past meetings keep their rooms."""
    today = date_scope(calendar, since).first
    if today is None or calendar is None or not (row.weeks or row.first):
        return row
    if not has_past_meeting(row.times, calendar, today) or not _has_meeting_from(row, calendar, today):
        return row
    if row.dates:
        return row._replace(dates=tuple(meeting for meeting in row.dates if meeting[0] >= since))
    return row._replace(first=max(row.first, since))


def is_over(row: Requirements, calendar: TermCalendar, day: date) -> bool:
    """Return whether a row has meetings, and all of them are before `day`."""
    return bool(_meeting_times(stated_times(row), calendar)) and not _has_meeting_from(row, calendar, day)


def _without_unusable_dates(row: Requirements, current: Requirements, calendar: TermCalendar | None) -> Requirements:
    """Leave out a row's dates if neither the term nor its request has a first day from which to count them."""
    if calendar is None and not current.term_start and row.has_extended_fields:
        return row._replace(first="", last="", dates=(), schedule=())
    return row


def _has_meeting_from(row: Requirements, calendar: TermCalendar, day: date) -> bool:
    return _meeting_times(stated_times(row), calendar).overlaps(calendar.days(day))


@lru_cache(maxsize=4_096)
def _meeting_times(times: Requirements, calendar: TermCalendar | None) -> Times:
    try:
        return requested_times(calendar, resolve_dates(times, calendar).times)
    except InvalidDates:
        return NEVER
