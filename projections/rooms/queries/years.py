"""Internal: recognize years, the terms that take the bookings and closures that fit in no other term."""

from __future__ import annotations

from datetime import date, timedelta
from functools import lru_cache
from typing import Final

from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar, parse_date
from projections.rooms.history.store import RequestHistory

YEAR_LENGTH: Final = timedelta(weeks=52)
_PREFIX: Final = "Year "


def year_name(first: date) -> str:
    return f"{_PREFIX}{first}"


def last_day_of_year(first: date) -> date:
    return first + YEAR_LENGTH - timedelta(days=1)


@lru_cache(maxsize=256)  # pages ask several times about every term
def first_day_in_name(name: str) -> date | None:
    """Return the date in a name of the reserved form `Year YYYY-MM-DD`, or None for any other name."""
    if not name.startswith(_PREFIX):
        return None
    try:
        return parse_date(name.removeprefix(_PREFIX))
    except InvalidDates:
        return None


def is_year(history: RequestHistory, name: str) -> bool:
    """Return whether a term is a year. A year has no dates until the last step of its opening."""
    first = first_day_in_name(name)
    if first is None or name not in history.terms or name == history.directory.current_term:
        return False
    calendar = history.terms[name].calendar_at(history.seq)
    return calendar is None or (calendar.first == first and calendar.last == last_day_of_year(first))


def open_years(history: RequestHistory) -> dict[str, TermCalendar]:
    """Return the dates of the years that can take bookings, earliest first."""
    years = {}
    for name in sorted(name for name in history.terms if is_year(history, name)):
        term = history.terms[name]
        calendar = term.calendar_at(history.seq)
        if term.closed_seq is None and calendar is not None:
            years[name] = calendar
    return years
