"""Propose the changes of a joined room that follow from those of its parts."""

from collections.abc import Sequence

from ops.services.terms.later_terms import find_compared_term
from ops.services.terms.opening import TermRoomList
from ops.services.terms.room_changes import RoomRevision, apply_room_changes, find_room_changes
from ops.text.room_differences import changed_values_in_words
from ops.text.translations import Translations
from projections.rooms.domain.catalog import SEATS_MAX, Catalog, Room
from projections.rooms.domain.name_matching import find_renamed_rooms, normalize_name
from projections.rooms.history.store import RequestHistory


def propose_joined_changes(old: Catalog, rooms: TermRoomList, *, losses_only: bool = False) -> list[RoomRevision]:
    """Return a change for each joined room that keeps its seats or features although a new list changes its parts.

    These are only proposals, because a joined room need not be the sum of its parts.
    """
    changes = {change.new.id: change for change in find_room_changes(old, rooms.catalog, rooms.renamed)}
    new_names = find_renamed_rooms(old, rooms.catalog, rooms.renamed)
    old_rooms = {new_names.get(room.id, room.id): room for room in old.current_rooms}
    new_rooms = {room.id: room for room in rooms.catalog.current_rooms}
    proposals = []
    for joined in rooms.catalog.current_rooms:
        part_changes = [changes[part] for part in joined.parts if part in changes]
        if not part_changes or joined.id not in old_rooms:
            continue
        parts = [new_rooms[part] for part in joined.parts]
        seats = joined.seats
        if seats == old_rooms[joined.id].seats:
            seats = _proposed_seats(joined, parts, part_changes)
        labels = _without_lost_features(joined, parts, part_changes)
        if losses_only:
            seats = min(seats, joined.seats)
        else:
            labels += _gained_features(joined, part_changes)
        if (proposed := joined._replace(seats=seats, labels=labels)) != joined:
            proposals.append(RoomRevision(joined, proposed))
    return proposals


def find_outdated_joined_rooms(history: RequestHistory, rooms: TermRoomList) -> list[RoomRevision]:
    """Return the losses that a file gives to parts, but not to their joined rooms.

    The user must correct the file or confirm it. A change that is not in the file would be reverted by the next import.
    """
    if compared_term := find_compared_term(history, rooms.term):
        return propose_joined_changes(history.terms[compared_term].catalog, rooms, losses_only=True)
    return []


def with_joined_changes(rooms: TermRoomList, changes: Sequence[RoomRevision]) -> TermRoomList:
    return rooms._replace(catalog=apply_room_changes(rooms.catalog, changes))


def describe_joined_change(change: RoomRevision, translate: Translations) -> str:
    return f"{change.new.id}: {', '.join(changed_values_in_words(change.old, change.new, translate))}"


def _proposed_seats(joined: Room, parts: Sequence[Room], part_changes: Sequence[RoomRevision]) -> int:
    if not joined.seats:  # 0 is an unknown capacity
        return 0
    difference = sum(new.seats - old.seats for old, new in part_changes if old.seats and new.seats)
    # Whatever one part loses, the others can still be used.
    fewest = min(joined.seats, max(part.seats for part in parts))
    return min(max(joined.seats + difference, fewest), SEATS_MAX)


def _without_lost_features(
    joined: Room, parts: Sequence[Room], part_changes: Sequence[RoomRevision]
) -> tuple[str, ...]:
    lost = {normalize_name(label) for change in part_changes for label in change.old.labels}
    lost -= {normalize_name(label) for part in parts for label in part.labels}
    return tuple(label for label in joined.labels if normalize_name(label) not in lost)


def _gained_features(joined: Room, part_changes: Sequence[RoomRevision]) -> tuple[str, ...]:
    gained: dict[str, str] = {}
    for old, new in part_changes:
        known = set(map(normalize_name, (*old.labels, *joined.labels)))
        for label in new.labels:
            if normalize_name(label) not in known:
                gained.setdefault(normalize_name(label), label)
    return tuple(gained.values())
