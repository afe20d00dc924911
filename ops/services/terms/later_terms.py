"""Copy the changes in a term's room list to the later terms and to the years."""

from collections.abc import Sequence
from datetime import date

from nodes.config.cluster import ClusterConfig
from nodes.rooms.configured_machine import configured_calendars
from ops.errors import REFUSED
from ops.services.errors import InvalidInput
from ops.services.terms.opening import TermRoomList, find_source_term
from ops.services.terms.room_changes import RoomRevision, apply_room_changes, find_room_changes
from ops.services.terms.term_dates import find_term_calendar
from projections.rooms.domain.catalog import CatalogInvalid
from projections.rooms.domain.limits import LABELS_MAX
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.term_order import upcoming_terms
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
    """Return the lists that give the changed rooms to other terms, to be sent in order and before `rooms`.

    The result includes `renames`, the lists that rename rooms in other terms, so that each term needs one command.
    No list adds or removes a room. Terms that end before `since`, or else before the term begins, stay as they are.
    Raises InvalidInput.
    """
    compared_term = find_compared_term(history, rooms.term)
    if not compared_term:
        return list(renames)
    changes = find_room_changes(history.terms[compared_term].catalog, rooms.catalog, rooms.renamed)
    steps = {step.term: step for step in renames}
    for name in _later_terms(history, config, rooms.term, today, since):
        old_list = steps.get(name, TermRoomList(name, history.terms[name].catalog))
        new_list = _with_changes(old_list, changes)
        if new_list.catalog is not old_list.catalog:
            steps[name] = new_list
    # Once the compared term has the changes, a repeated attempt no longer finds them.
    return sorted(steps.values(), key=lambda step: step.term == compared_term)


def _later_terms(
    history: RequestHistory, config: ClusterConfig, term: str, today: date, since: date | None
) -> list[str]:
    """Return the other terms that get the changes, and then the years that have not ended."""
    own_calendar = find_term_calendar(history, term, configured_calendars(config))
    own_first = since or (own_calendar.first if own_calendar else date.max)
    last_days = {}
    for name in upcoming_terms(history, config.current_term, today):
        calendar = history.terms[name].calendar_at(history.seq)
        last_days[name] = calendar.last if calendar else date.max
    names = [name for name in sorted(last_days, key=last_days.__getitem__) if last_days[name] >= own_first]
    names += [name for name, calendar in open_years(history).items() if calendar.last >= today]
    return [name for name in names if name != term]


def _with_changes(rooms: TermRoomList, changes: Sequence[RoomRevision]) -> TermRoomList:
    try:
        catalog = apply_room_changes(rooms.catalog, changes)
    except CatalogInvalid:
        raise InvalidInput("", "later_terms.too_large", kind=REFUSED) from None
    for room in catalog.current_rooms:
        if len(room.labels) > LABELS_MAX:
            raise InvalidInput("", "later_terms.too_many_features", {"room": room.id, "most": LABELS_MAX}, REFUSED)
    return rooms._replace(catalog=catalog)
