"""Years, the terms that take the bookings that fit in no other term, and the gaps between terms."""

from collections.abc import Iterable
from datetime import date, timedelta
from typing import Final, NamedTuple

from projections.rooms.domain.periods import Times, union
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar, parse_date
from projections.rooms.domain.term_rules import OPERATORS, TERM_NOT_OPEN, RuleViolation

YEAR_LENGTH: Final = timedelta(weeks=52)
GAP_MAX: Final = timedelta(weeks=26)
"""In a longer gap, a term is probably missing, and its rooms must stay free."""

_PREFIX: Final = "Year "
_DAY: Final = timedelta(days=1)


class Gap(NamedTuple):
    """Days between two terms, including both ends."""

    first: date
    last: date


def year_name(first: date) -> str:
    return f"{_PREFIX}{first}"


def last_day_of_year(first: date) -> date:
    return first + YEAR_LENGTH - _DAY


def first_day_in_name(name: str) -> date | None:
    """Return the date in a name of the reserved form `Year YYYY-MM-DD`, or None for any other name."""
    if not name.startswith(_PREFIX):
        return None
    try:
        return parse_date(name.removeprefix(_PREFIX))
    except InvalidDates:
        return None


def describes_year(name: str, calendar: TermCalendar | None, current_term: str | None) -> bool:
    """Return whether a term with this name and calendar is a year. A year gets its dates last when it is opened."""
    first = first_day_in_name(name)
    if first is None or name == current_term:
        return False
    return calendar is None or (calendar.first == first and calendar.last == last_day_of_year(first))


def find_gaps(terms: Iterable[TermCalendar], today: date) -> list[Gap]:
    """Return the gaps from `today` on. Each ends before one of the terms, so the time after the last term is no gap."""
    gaps = []
    first = today
    for term in sorted(terms, key=lambda term: term.first):
        if first < term.first <= first + GAP_MAX:
            gaps.append(Gap(first, term.first - _DAY))
        first = max(first, term.last + _DAY)
    return gaps


def gaps_within(year: TermCalendar | None, gaps: Iterable[Gap]) -> list[Gap]:
    """Return the parts of the gaps that lie in a year. A year without dates has none."""
    if year is None:
        return []
    parts = (Gap(max(first, year.first), min(last, year.last)) for first, last in gaps)
    return [part for part in parts if part.first <= part.last]


def check_within_gaps(times: Times, year: TermCalendar | None, gaps: Iterable[Gap]) -> RuleViolation | None:
    """Return the violation if some of these times in a year are outside its gaps, where only operators may book."""
    open_gaps = gaps_within(year, gaps)
    if year is not None:
        times &= year.days(year.first, year.last)
        times -= union(year.days(first, last) for first, last in open_gaps)
    if not times:
        return None
    open_dates = [f"{first}..{last}" for first, last in open_gaps]
    return RuleViolation(TERM_NOT_OPEN, {"open_to": OPERATORS, "open_dates": open_dates})
