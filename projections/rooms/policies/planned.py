"""The policy for a request that names the room which a plan chose for it (`planning.planner`)."""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache

from projections.rooms.domain.catalog import LAB, Catalog
from projections.rooms.domain.requirements import Requirements
from projections.rooms.policies.base import RoomSelection
from projections.rooms.policies.best_fit import available_rooms


def planned_room(
    catalog: Catalog, free: int, classrooms: int, labs: int, fit: Requirements, room: str
) -> RoomSelection | None:
    """Select the room with the id `room`, or return None if another policy must decide the request.

    The request must be for one room, and that room must be free and meet every requirement. A classroom may serve as a
    lab, but not the reverse.
    """
    position = _positions_by_id(catalog).get(room)
    if classrooms + labs != 1 or position is None:
        return None
    if not available_rooms(catalog, free, fit) >> position & 1:
        return None
    if catalog.rooms[position].kind == LAB:
        return RoomSelection((), (position,), ()) if labs else None
    return RoomSelection((), (), (position,)) if labs else RoomSelection((position,), (), ())


@lru_cache(maxsize=16)
def _positions_by_id(catalog: Catalog) -> Mapping[str, int]:
    return {room: position for position, room in enumerate(catalog.ids)}
