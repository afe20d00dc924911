"""Find the rooms that a term's list removes, but that can still be booked between terms.

They are never removed from another list: one past booking would block that, and it would delete their closures.
"""

from collections.abc import Sequence
from datetime import date, timedelta
from typing import NamedTuple

from nodes.config.cluster import ClusterConfig
from nodes.rooms.configured_machine import configured_calendars
from ops.services.errors import InvalidInput
from ops.services.terms.later_terms import find_compared_term
from ops.services.terms.opening import TermRoomList
from ops.services.terms.room_names import rooms_by_name, rooms_only_in
from ops.services.terms.term_dates import find_term_calendar
from ops.services.terms.years import Year, years_for
from projections.rooms.domain.name_matching import find_renamed_rooms
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.term_order import dated_terms
from projections.rooms.queries.years import open_years


class ProposedClosure(NamedTuple):
    """A closure that keeps removed rooms from being booked. `term` is a term or year that still lists them."""

    term: str
    rooms: Sequence[str]
    first: date
    last: date


def find_removed_rooms(history: RequestHistory, rooms: TermRoomList) -> list[str]:
    """Return the single rooms that a new list omits. Closing a joined room would also close its parts."""
    compared_term = find_compared_term(history, rooms.term)
    if not compared_term:
        return []
    old = history.terms[compared_term].catalog
    new_names = find_renamed_rooms(old, rooms.catalog, rooms.renamed)
    return [room.id for room in rooms_only_in(old, rooms.catalog) if room.id not in new_names]


def propose_closures(
    history: RequestHistory, config: ClusterConfig, term: str, removed_rooms: Sequence[str], today: date
) -> list[ProposedClosure]:
    """Return closures from the first day of `term` to the end of the last year that lists each room."""
    first = max(_first_day_of(history, config, term), today)
    remaining = list(removed_rooms)
    closures = []
    for year in reversed(_years_from(history, config, first, today)):
        listing_term = year.source or year.name
        if listing_term == term or history.terms[listing_term].closed_seq is not None:
            continue
        listed = rooms_by_name(history.terms[listing_term].catalog)
        if names := [name for name in remaining if name in listed]:
            closures.append(ProposedClosure(listing_term, names, first, year.calendar.last))
            remaining = [name for name in remaining if name not in listed]
    return closures


def _first_day_of(history: RequestHistory, config: ClusterConfig, term: str) -> date:
    """A term without dates counts as last, so that the closure does not displace the classes of the other terms."""
    if calendar := find_term_calendar(history, term, configured_calendars(config)):
        return calendar.first
    last_days = [calendar.last for calendar in dated_terms(history, config.current_term).values()]
    return max(last_days, default=date.min) + timedelta(days=1)


def _years_from(history: RequestHistory, config: ClusterConfig, first: date, today: date) -> list[Year]:
    """Return the open years that end on or after a day, or else the year that a booking on that day would open."""
    years = [Year(calendar) for calendar in open_years(history).values() if calendar.last >= first]
    try:
        return years or years_for(history, config, first, first, today)
    except InvalidInput:  # the day is too far ahead for a year
        return []
