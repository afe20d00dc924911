"""Find the term or year for a list whose dates all lie outside the term for which it was read."""

from collections.abc import Sequence
from datetime import date, timedelta
from typing import NamedTuple

from nodes.config.cluster import ClusterConfig
from ops.lists.courses.rows_outside_term import OutsideMeeting, RowsOutsideTerm
from ops.services.errors import InvalidInput
from ops.services.imports.permissions import operator_of
from ops.services.plans import Actor
from ops.services.terms.years import Year, years_for
from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.periods import Times
from projections.rooms.domain.term_rules import OPERATORS
from projections.rooms.domain.years import first_day_in_name
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.term_order import dated_terms
from projections.rooms.queries.years import open_years


class OtherTerm(NamedTuple):
    """A term or year that contains all of a list's dates. `missing_year` is set if it must be opened first."""

    name: str
    missing_year: Year | None = None


def find_other_term(
    history: RequestHistory, config: ClusterConfig, rows: RowsOutsideTerm, list_name: str, today: date
) -> OtherTerm:
    """Return the term that already has the list, or else the first with its dates. Raises InvalidInput."""
    first = rows.first
    last = rows.last
    candidates = []
    for name, calendar in (dated_terms(history, config.current_term) | open_years(history)).items():
        if first in calendar and last in calendar:
            candidates.append(name)
    if candidates:
        # In another term, the rows would be booked a second time.
        counts = {name: _count_booked(history, name, rows.meetings, list_name, today) for name in candidates}
        return OtherTerm(max(candidates, key=counts.__getitem__))
    years = years_for(history, config, first, last, today)
    if not years:
        raise InvalidInput("", "imports.outside.no_term")
    if len(years) > 1:
        raise InvalidInput("", "imports.outside.two_years", {"day": years[0].calendar.last + timedelta(days=1)})
    return OtherTerm(years[0].name, years[0])


def _count_booked(
    history: RequestHistory, term: str, meetings: Sequence[OutsideMeeting], list_name: str, today: date
) -> tuple[int, int]:
    """Count a term's imported exams of the rows' sections: those on the rows' dates, and those that lie ahead.

    An exam that is over, on another date, belongs to an earlier list.
    """
    listed_meetings = set(meetings)
    listed_sections = {(meeting.faculty_id, meeting.section) for meeting in meetings}
    same_count = 0
    upcoming_count = 0
    for booking in history.bookings(term, [CONFIRMED]):
        origin = booking.origin
        if origin is None or origin.list_name != list_name or not is_short_event(origin.times):
            continue
        names = [name for name in booking.registered_names if (booking.faculty_id, name) in listed_sections]
        for occurrence in booking.dated_times(Times.of(booking.hours)).occurrences() if names else ():
            same_count += OutsideMeeting(booking.faculty_id, names[0], occurrence.day) in listed_meetings
            upcoming_count += occurrence.day >= today
    return same_count, upcoming_count


def is_year_closed_to(history: RequestHistory, actor: Actor, term: str) -> bool:
    """Return whether a term is a year, perhaps a missing one, in which only an operator other than `actor` can book."""
    if first_day_in_name(term) is None or operator_of(actor) is not None:
        return False
    rules = history.rules(term)
    return term not in open_years(history) or (rules is not None and rules.open_to == OPERATORS)
