"""Compare two catalogs of a term, room by room."""

from collections.abc import Mapping
from typing import NamedTuple

from projections.rooms.domain.catalog import Catalog, Room


class RoomDifference(NamedTuple):
    """A room before and after a new list. `old` is None for an added room, and `new` for a removed one."""

    old: Room | None
    new: Room | None


def compare_catalogs(old: Catalog, new: Catalog, new_ids: Mapping[str, str]) -> list[RoomDifference]:
    """Return the changed rooms, then the added and the removed ones. `new_ids` has the renamed rooms by old id."""
    unmatched = {new_ids.get(room.id, room.id): room for room in old.current_rooms}
    changed = []
    added = []
    for room in new.current_rooms:
        old_room = unmatched.pop(room.id, None)
        if old_room is None:
            added.append(RoomDifference(None, room))
        elif old_room != room and _normalize_room(old_room, new_ids) != _normalize_room(room, {}):
            changed.append(RoomDifference(old_room, room))
    return changed + added + [RoomDifference(room, None) for room in unmatched.values()]


def _normalize_room(room: Room, new_ids: Mapping[str, str]) -> Room:
    """Renaming a part does not change a joined room, and neither does the order of any of a room's values."""
    parts = sorted(new_ids.get(part, part) for part in room.parts)
    return room._replace(
        labels=tuple(sorted(room.labels)),
        parts=tuple(parts),
        kept_for=tuple(sorted(room.kept_for)),
        departments=tuple(sorted(room.departments)),
    )
