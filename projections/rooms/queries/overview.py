"""Build the overview that the start page and `aulario today` show."""

from datetime import date
from typing import NamedTuple

from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.availability import Availability, DayAvailability
from projections.rooms.queries.pending_decisions import PendingDecisions, pending_decisions
from projections.rooms.queries.years import is_year


class Overview(NamedTuple):
    """A term as seen on the date `today`.

    `day` is that date's availability or, if it is outside the term, that of the term's first or last day.
    """

    term: str
    today: date
    availability: Availability
    day: DayAvailability
    pending: PendingDecisions
    has_requests: bool = False
    is_closed: bool = False

    @property
    def calendar(self) -> TermCalendar | None:
        return self.availability.calendar


def terms_on(
    history: RequestHistory, day: date, preferred: str | None, *, with_closed: bool = False, with_years: bool = False
) -> list[str]:
    """Return the open terms whose dates contain `day`: `preferred` first, and then the others, newest first.

    Every question about a date that names no term is answered from these. `with_closed` appends closed terms, and
    `with_years` then appends years.
    """
    terms = []
    for term in reversed(history.terms.values()):
        calendar = term.calendar_at(history.seq)
        if calendar is None or day not in calendar:
            continue
        if with_closed or term.closed_seq is None:
            terms.append(term)
    terms.sort(key=lambda term: (term.closed_seq is not None, term.name != preferred))
    years = [term.name for term in terms if term.name != preferred and is_year(history, term.name)]
    names = [term.name for term in terms if term.name not in years]
    return [*names, *years] if with_years else names


def overview_of(history: RequestHistory, term: str, today: date, minute: int = 0) -> Overview:
    """Return the overview of an open or closed term. Raises KeyError for any other."""
    availability = Availability.of(history, term)
    return empty_overview(term, availability, today)._replace(
        pending=pending_decisions(history, term, availability, today, minute),
        has_requests=any(history.bookings(term)),
        is_closed=history.terms[term].closed_seq is not None,
    )


def empty_overview(term: str, availability: Availability, today: date) -> Overview:
    """Return the overview of a term without requests, such as a configured term that has not been opened."""
    day = availability.free_rooms_on(nearest_day(availability.calendar, today))
    return Overview(term, today, availability, day, PendingDecisions())


def nearest_day(calendar: TermCalendar | None, day: date) -> date:
    """Return the day of the term that is nearest to `day`."""
    return day if calendar is None else min(max(day, calendar.first), calendar.last)
