"""Find the years in the log, and the gaps in which they can be open to faculties and lecturers."""

from datetime import date

from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.domain.years import Gap, describes_year, find_gaps, first_day_in_name
from projections.rooms.history.store import RequestHistory


def is_year(history: RequestHistory, name: str) -> bool:
    if first_day_in_name(name) is None or name not in history.terms:
        return False
    return describes_year(name, history.terms[name].calendar_at(history.seq), history.directory.current_term)


def open_years(history: RequestHistory) -> dict[str, TermCalendar]:
    """Return the dates of the years that can take bookings, earliest first."""
    years = {}
    for name in sorted(name for name in history.terms if is_year(history, name)):
        term = history.terms[name]
        calendar = term.calendar_at(history.seq)
        if term.closed_seq is None and calendar is not None:
            years[name] = calendar
    return years


def gaps_between_terms(history: RequestHistory, today: date) -> list[Gap]:
    """Return the gaps between the open terms, including drafts, as the primary sees them."""
    calendars = []
    for name, term in history.terms.items():
        if term.closed_seq is None and not is_year(history, name) and (calendar := term.calendar_at(history.seq)):
            calendars.append(calendar)
    return find_gaps(calendars, today)
