"""The week of the wall calendar, which a term's exchanged days do not affect.

These functions name dates and lay them out. To select stored times by a date, use `TermCalendar`.
"""

from datetime import date, timedelta
from typing import Final

from projections.rooms.domain.meeting_times import DAYS

_SATURDAY: Final = 5


def real_weekday(day: date) -> int:
    """Return a date's own weekday, with 0 for Monday."""
    return day.weekday()


def weekday_code(day: date) -> str:
    """Return the name of a date's own weekday in DAYS."""
    return DAYS[day.weekday()]


def is_weekend(day: date) -> bool:
    return day.weekday() >= _SATURDAY


def start_of_week(day: date, first_weekday: int = 0) -> date:
    """Return the first date of the week that contains a date. By default, weeks begin on Monday."""
    return day - timedelta((day.weekday() - first_weekday) % len(DAYS))


def next_weekday(first: date, weekday: int) -> date:
    """Return the first date with a weekday from `first` on."""
    return first + timedelta((weekday - first.weekday()) % len(DAYS))


def iso_week(day: date) -> int:
    return day.isocalendar().week
