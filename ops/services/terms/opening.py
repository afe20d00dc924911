"""Open a term, or replace its rooms."""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from es.name_validation import find_name_error
from ops.config.time_zone import today
from ops.services.errors import InvalidInput
from ops.text.room_differences import changed_values_in_words
from ops.text.translations import Translations
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.headcount import unseated_people
from projections.rooms.domain.name_matching import find_similar_term, normalize_name
from projections.rooms.domain.requested_dates import seats_during
from projections.rooms.domain.years import first_day_in_name
from projections.rooms.events import SAMPLES_REPLACED
from projections.rooms.history.columns import RELEASED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.catalog_preview import (
    CatalogPreview,
    find_blocked_rooms,
    preview_catalog,
    requests_losing_rooms,
)
from projections.rooms.queries.event_log import EventLogReader
from projections.rooms.queries.lost_features import has_feature
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.queries.requests import RequestLifecycle, RequestQuery
from projections.rooms.queries.years import is_year


class TermRoomList(NamedTuple):
    """The rooms that a term is to have. `renamed` has pairs of old and new names."""

    term: str
    catalog: Catalog
    renamed: tuple[tuple[str, str], ...] = ()


class RoomListEffects(NamedTuple):
    """A room list's changes, which are None for a new term, and the requests that lose their sample rooms."""

    changes: CatalogPreview | None
    losing: Sequence[RequestLifecycle]
    lines_by_kind: Mapping[str, Sequence[str]]


def check_new_term_name(history: RequestHistory, term: str) -> None:
    """Raise InvalidInput if a name is invalid, or could be mistaken for that of an existing term."""
    if find_name_error(term):
        raise InvalidInput("term", "new_term.bad_name")
    check_name_is_not_reserved(history, term)
    if existing_term := find_similar_term(term, history.terms):
        raise InvalidInput("term", "new_term.exists", {"term": existing_term})


def check_name_is_not_reserved(history: RequestHistory, term: str) -> None:
    """Raise InvalidInput if a new term would be mistaken for a year."""
    if term not in history.terms and first_day_in_name(term) is not None:
        raise InvalidInput("term", "new_term.reserved")


def find_source_term(history: RequestHistory) -> str:
    """Return the term whose rooms and rules a new one is offered, or ""."""
    names = (name for name, term in reversed(history.terms.items()) if not term.catalog.is_sample)
    return next((name for name in names if not is_year(history, name)), "")


def preview_room_list(history: RequestHistory, rooms: TermRoomList, translate: Translations) -> RoomListEffects:
    losing = map(RequestQuery(history).lifecycle_of, requests_losing_rooms(history, *rooms))
    changes = preview_catalog(history, *rooms)
    lines = {}
    if changes is not None:
        lines = _describe_changes(history, rooms.term, rooms.catalog, changes.renamed, translate)
    return RoomListEffects(changes, list(filter(None, losing)), lines)


def _describe_changes(
    history: RequestHistory, term: str, catalog: Catalog, new_ids: Mapping[str, str], translate: Translations
) -> dict[str, list[str]]:
    """Return the lines of each kind of change, by its key in the translation table `terms`."""
    old = {}
    for room in history.terms[term].catalog.current_rooms:
        old[new_ids.get(room.id, room.id)] = room._replace(parts=tuple(new_ids.get(part, part) for part in room.parts))
    new = {room.id: room for room in catalog.current_rooms}
    kept_names = [name for name in new if name in old]
    differences = {name: "; ".join(changed_values_in_words(old[name], new[name], translate)) for name in kept_names}
    changes = {
        "renamed": [f"{old_id} → {new_id}" for old_id, new_id in new_ids.items()],
        "new": [name for name in new if name not in old],
        "missing": [name for name in old if name not in new],
        "changed": [f"{name}: {text}" for name, text in differences.items() if text],
        "unsuited": list(_unsuited_classes(history, term, catalog, new_ids, translate)),
        "occupied": list(_occupied_rooms(history, term, catalog, new_ids)),
    }
    return {kind: lines for kind, lines in changes.items() if lines}


def _occupied_rooms(history: RequestHistory, term: str, new: Catalog, new_ids: Mapping[str, str]) -> Iterator[str]:
    for room, numbers in find_blocked_rooms(history, term, new, new_ids).items():
        yield f"{room}: {', '.join(history.booking_by_number(number).name for number in numbers)}"


def _unsuited_classes(
    history: RequestHistory, term: str, new: Catalog, new_ids: Mapping[str, str], translate: Translations
) -> Iterator[str]:
    """Yield a line for each class that loses needed seats or features. Shortages that it already has are omitted."""
    old = history.terms[term].catalog
    for section in PlacementQuery(history, term).sections:
        problems, old_rooms, new_rooms = [], {}, {}
        for old_id, when in section.placements:
            name = new_ids.get(old_id, old_id)
            remaining_times = when.times & when.calendar.days(today()) if when.calendar else when.times
            if name not in new.ids or not remaining_times:
                continue
            old_position = old.ids.index(old_id)
            position = new.ids.index(name)
            old_room = old.rooms[old_position]
            room = new.rooms[position]
            old_seats, seats = old_room.seats, room.seats
            old_rooms[old_room] = new_rooms[room] = remaining_times
            students = seats_during(section.fit, remaining_times, when.calendar)
            if 0 < seats < students and seats != old_seats:  # 0 is an unknown capacity
                problems.append(translate("imports.room_too_small", room=name, students=students, seats=seats))
            for feature in section.fit.needs:
                if normalize_name(feature) == normalize_name(old_id):  # the class asked for this very room
                    continue
                if has_feature(old, old_position, feature) and not has_feature(new, position, feature):
                    problems.append(translate("terms.lacks_feature", room=name, feature=feature))
        headcount = history.booking_by_number(section.request).headcount
        before = max(unseated_people(headcount, old_rooms), default=0)
        after = max(unseated_people(headcount, new_rooms), default=0)
        if after > before:
            problems.append(translate("today.unseated", count=after, people=headcount))
        if problems:
            yield f"{section.name} ({'; '.join(problems)})"


def ends_import_undo(history: RequestHistory, rooms: TermRoomList) -> bool:
    """Return whether a list changes a term in which undoing an import could still reinstate released bookings."""
    term = history.terms.get(rooms.term)
    if term is None or set(term.catalog.current_rooms) == set(rooms.catalog.current_rooms):
        return False
    last_change_seq = max((term.opened_seq, *term.catalog_change_seqs, *term.date_change_seqs))
    for booking in history.bookings(rooms.term, [RELEASED]):
        if booking.ended_seq <= last_change_seq or booking.release is None or not booking.release.by_import:
            continue
        if booking.release.is_reversible:  # it outlasts a new list, unless that changes the booking's own rooms
            continue
        # An undo withdraws an import's bookings in the same way, but cannot itself be undone.
        attribution = history.attribution(booking.ended_seq)
        if attribution is not None and attribution.import_id:
            return True
    return False


def allocations_released_by(seq: int, history: RequestHistory) -> Sequence[RequestLifecycle]:
    """Return the allocations released by the command that ended with event `seq`.

    The releases directly precede the events that store the catalog and assign it to the term.
    """
    log = EventLogReader(history)
    requests = RequestQuery(history)
    released_requests = []
    for event in map(log.event, range(seq - 1, 0, -1)):
        assert event is not None, "the log has no gaps"
        if event.type == "CatalogAdopted":
            continue
        lifecycle = requests.lifecycle_of(event.request) if event.type == "Released" and event.request else None
        if lifecycle is None or lifecycle.ended is None or lifecycle.ended.reason != SAMPLES_REPLACED:
            break
        released_requests.append(lifecycle)
    return released_requests[::-1]
