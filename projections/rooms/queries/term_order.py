"""Choose the term for a page or a booking that names none.

Pages follow the calendar. The current term never advances by itself, because a nightly import would then send one
term's list into the next.
"""

from collections.abc import Collection
from datetime import date

from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.years import is_year, open_years


def open_terms(history: RequestHistory, current: str) -> dict[str, TermCalendar | None]:
    """Return the open terms, but no years: the current term, published terms by first day, then drafts."""
    calendars = {}
    for name, term in reversed(history.terms.items()):
        if term.closed_seq is None and (name == current or not is_year(history, name)):
            calendars[name] = term.calendar_at(history.seq)

    def rank(name: str) -> tuple[bool, bool, date]:
        calendar = calendars[name]
        return name != current, not history.is_published(name), calendar.first if calendar else date.max

    return {name: calendars[name] for name in sorted(calendars, key=rank)}


def dated_terms(history: RequestHistory, current: str) -> dict[str, TermCalendar]:
    """Return those of `open_terms` that have dates."""
    return {name: calendar for name, calendar in open_terms(history, current).items() if calendar is not None}


def upcoming_terms(history: RequestHistory, current: str, today: date) -> list[str]:
    """Return those of `open_terms` that have not ended. A term without dates ends when a newer one becomes current."""
    current_seq = history.terms[current].opened_seq if current in history.terms else history.seq + 1
    names = []
    for name, calendar in open_terms(history, current).items():
        has_ended = calendar.last < today if calendar else history.terms[name].opened_seq < current_seq
        if not has_ended:
            names.append(name)
    return names


def possibly_upcoming_terms(history: RequestHistory, current: str, today: date) -> list[str]:
    """Like `upcoming_terms`, but until the current term is open, nothing shows that a term without dates is older."""
    if current in history.terms:
        return upcoming_terms(history, current, today)
    return [name for name, dates in open_terms(history, current).items() if dates is None or today <= dates.last]


def upcoming_years(history: RequestHistory, today: date) -> list[str]:
    """Return those of `open_years` that have not ended."""
    return [name for name, calendar in open_years(history).items() if today <= calendar.last]


def term_containing(
    history: RequestHistory, current: str, first: date, last: date, hidden_terms: Collection[str] = ()
) -> str | None:
    """Return the first of `dated_terms` that contains both days, or else the year that does, or None."""
    for name, calendar in (dated_terms(history, current) | open_years(history)).items():
        if first in calendar and last in calendar and name not in hidden_terms:
            return name
    return None
