"""Copy the changes in a term's room list to the later terms and to the years."""

from collections.abc import Sequence
from datetime import date, timedelta

from nodes.config.cluster import ClusterConfig
from nodes.rooms.configured_machine import configured_calendars
from ops.errors import REFUSED
from ops.services.errors import InvalidInput
from ops.services.terms.opening import TermRoomList, find_source_term
from ops.services.terms.room_changes import RoomRevision, apply_room_changes, find_room_changes
from ops.services.terms.term_dates import find_term_calendar
from projections.rooms.domain.catalog import Catalog, CatalogInvalid
from projections.rooms.domain.limits import LABELS_MAX
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.term_order import dated_terms, possibly_upcoming_terms
from projections.rooms.queries.years import open_years


def find_compared_term(history: RequestHistory, term: str) -> str:
    """Return the term with whose rooms a new list for `term` is compared, or "" if no term has real rooms."""
    if term in history.terms and not history.terms[term].catalog.is_sample:
        return term
    return find_source_term(history)


def plan_later_terms(
    history: RequestHistory,
    config: ClusterConfig,
    rooms: TermRoomList,
    today: date,
    renames: Sequence[TermRoomList] = (),
    since: date | None = None,
) -> list[TermRoomList]:
    """Return the lists that give the changed rooms to other terms.

    The result includes `renames`, the lists that rename rooms in other terms, so that each term has one list.
    No list adds or removes a room. Terms that end before `since`, or else before the term begins, stay as they are.
    Raises InvalidInput.
    """
    compared_term = find_compared_term(history, rooms.term)
    if not compared_term:
        return list(renames)
    changes = find_room_changes(history.terms[compared_term].catalog, rooms.catalog, rooms.renamed)
    steps = {step.term: step for step in renames}
    own_calendar = find_term_calendar(history, rooms.term, configured_calendars(config))
    first_day = since or (own_calendar.first if own_calendar else date.max)
    for name in _later_terms(history, config, rooms.term, today, first_day):
        old_list = steps.get(name, TermRoomList(name, history.terms[name].catalog))
        term_changes = changes
        if earlier := _rooms_in_earlier_gap(history, config, name, today, first_day):
            term_changes = [change.limited_to(earlier) for change in changes]
        new_list = _with_changes(old_list, term_changes)
        if new_list.catalog is not old_list.catalog:
            steps[name] = new_list
    return list(steps.values())


def _later_terms(history: RequestHistory, config: ClusterConfig, term: str, today: date, first_day: date) -> list[str]:
    """Return the other terms that get the changes, and then the years that have not ended."""
    last_days = {}
    for name in possibly_upcoming_terms(history, config.current_term, today):
        calendar = history.terms[name].calendar_at(history.seq)
        last_days[name] = calendar.last if calendar else date.max
    names = [name for name in sorted(last_days, key=last_days.__getitem__) if last_days[name] >= first_day]
    names += [name for name, calendar in open_years(history).items() if calendar.last >= today]
    return [name for name in names if name != term]


def _rooms_in_earlier_gap(
    history: RequestHistory, config: ClusterConfig, name: str, today: date, first_day: date
) -> Catalog | None:
    """If a year still has a gap before `first_day`, return the rooms of the last term before that day.

    A year has one list for all its gaps, so a room that grows in Spring would otherwise grow in December too.
    """
    year = open_years(history).get(name)
    if year is None:
        return None
    terms = dated_terms(history, config.current_term)
    gap_day = max(today, year.first)
    while running := next((calendar for calendar in terms.values() if gap_day in calendar), None):
        gap_day = running.last + timedelta(days=1)
    if gap_day > year.last or gap_day >= first_day:
        return None
    earlier_terms = [term for term, calendar in terms.items() if calendar.last < first_day]
    return history.terms[max(earlier_terms, key=lambda term: terms[term].last, default=name)].catalog


def _with_changes(rooms: TermRoomList, changes: Sequence[RoomRevision]) -> TermRoomList:
    try:
        catalog = apply_room_changes(rooms.catalog, changes)
    except CatalogInvalid:
        raise InvalidInput("", "later_terms.too_large", kind=REFUSED) from None
    for room in catalog.current_rooms:
        if len(room.labels) > LABELS_MAX:
            raise InvalidInput("", "later_terms.too_many_features", {"room": room.id, "most": LABELS_MAX}, REFUSED)
    return rooms._replace(catalog=catalog)
