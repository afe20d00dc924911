"""Build the overview that the start page and `aulario today` show."""

from __future__ import annotations

from datetime import date
from typing import NamedTuple

from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.availability import Availability, DayAvailability
from projections.rooms.queries.pending_decisions import PendingDecisions, pending_decisions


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


def current_term(history: RequestHistory, today: date, default: str) -> str:
    """Return `default`, unless its dates exclude `today` and those of another open term include it."""
    calendars = {name: term.calendar_at(history.seq) for name, term in history.terms.items() if term.closed_seq is None}
    current_terms = [name for name, calendar in calendars.items() if calendar is not None and today in calendar]
    return (
        current_terms[-1]
        if current_terms and calendars.get(default) is not None and default not in current_terms
        else default
    )


def overview_of(history: RequestHistory, term: str, today: date) -> Overview:
    """Return the overview of an open or closed term. Raises KeyError for any other."""
    availability = Availability.of(history, term)
    return empty_overview(term, availability, today)._replace(
        pending=pending_decisions(history, term, availability, today),
        has_requests=any(request.term == term for request in history.wishes.values),
        is_closed=history.terms[term].closed_seq is not None,
    )


def empty_overview(term: str, availability: Availability, today: date) -> Overview:
    """Return the overview of a term without requests, such as a configured term that has not been opened."""
    day = availability.on(nearest_day(availability.calendar, today))
    return Overview(term, today, availability, day, PendingDecisions())


def nearest_day(calendar: TermCalendar | None, day: date) -> date:
    """Return the day of the term that is nearest to `day`."""
    return day if calendar is None else min(max(day, calendar.first), calendar.last)
