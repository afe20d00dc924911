"""Read a list for a term with dates, and list the days on which its rows are booked."""

from datetime import date, timedelta

from ops.lists.list_options import ListOptions, TermDetails
from ops.lists.requests import read_list
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.term_calendar import TermCalendar, requested_times

FALL = TermCalendar(date(2035, 9, 3), date(2035, 12, 14))
"""Fifteen weeks from a Monday, which are the calendar weeks 36 to 50."""

WINTER = TermCalendar(date(2026, 10, 12), date(2027, 2, 5))
"""Seventeen weeks across the end of a year of 53 weeks: the calendar weeks 42 to 53, and 1 to 5."""


def read(content, calendar=FALL, answers=None, **options):
    data = content.encode() if isinstance(content, str) else content
    return read_list(data, ListOptions("T", {1: "Arts"}, 1, details=TermDetails(calendar), **options), answers)


def days(parsed_file, calendar=FALL):
    """Return the days of each course's meetings, in order."""
    found = {}
    for request in parsed_file.requests:
        times = requested_times(calendar, resolve_dates(request.requirements, calendar).times)
        meetings = [meeting.day for meeting in calendar.occurrences(times)]
        found[request.program] = sorted([*found.get(request.program, ()), *meetings])
    return found


def in_weeks(weeks, weekday=0, calendar=FALL):
    """Return a weekday's dates in some weeks of a term that begins on a Monday."""
    return [calendar.first + timedelta(weeks=week - 1, days=weekday) for week in weeks]


def errors(parsed_file):
    return [error.code for error in parsed_file.row_errors]


def notes(parsed_file):
    return [note.code for note in parsed_file.notes]
