"""The rows of the table under *Terms*. All years share one row."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from ops.config.time_zone import today
from ops.services.terms.between_terms import between_terms_rules
from ops.services.terms.term_rules import status_of
from ops.web.live.log_follower import LogFollower
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.domain.years import YEAR_LENGTH, Gap
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.room_status import CLOSED, SHARED, STATES, TAKEN
from projections.rooms.queries.term_order import upcoming_years
from projections.rooms.queries.years import gaps_between_terms


class TermRow(NamedTuple):
    """A row in the list of terms. Closed rooms are not counted, and rooms shared by the hour count as taken."""

    name: str
    rooms: int
    taken_rooms: int
    state: str
    calendar: TermCalendar | None
    has_meeting_times: bool = False


class BetweenTermsRow(NamedTuple):
    """`year` is the first year that has not ended, or "" if there is none yet."""

    gaps: Sequence[Gap]
    status: str
    year: str
    rooms: int


def recent_terms(terms: Iterable[str], map_builder: RoomMapBuilder) -> set[str]:
    """Return the terms that are listed without a request for earlier ones."""
    oldest_last_day = today() - YEAR_LENGTH
    recent = {map_builder.current_term}
    for term in terms:
        calendar = map_builder.calendar(term)
        if calendar is None or oldest_last_day <= calendar.last:
            recent.add(term)
    return recent


def term_row(
    name: str, follower: LogFollower, map_builder: RoomMapBuilder, *, counts_past_use: bool = False
) -> TermRow:
    term = follower.history.terms.get(name)
    calendar = map_builder.calendar(name)
    state = "not_begun"
    if term is not None:
        state = "open" if term.closed_seq is None else "closed"
    # A map of rooms is expensive, and nobody decides anything by that of a term that is over.
    if calendar is not None and calendar.last < today() and not counts_past_use:
        return TermRow(name, len(map_builder.catalog(name).single_rooms), 0, state, calendar)
    counts = map_builder.get_room_map(name).count_by_state()
    total = sum(counts[room_state] for room_state in STATES if room_state != CLOSED)
    has_meeting_times = map_builder.grid_extent(name) is not None
    return TermRow(name, total, counts[TAKEN] + counts[SHARED], state, calendar, has_meeting_times)


def between_terms_row(history: RequestHistory) -> BetweenTermsRow:
    year = next(iter(upcoming_years(history, today())), "")
    rooms = len(history.terms[year].catalog.single_rooms) if year else 0
    status = status_of(between_terms_rules(history)._replace(published=True))
    return BetweenTermsRow(gaps_between_terms(history, today()), status, year, rooms)
