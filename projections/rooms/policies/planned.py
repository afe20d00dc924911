"""The policy for a request that names the room which a plan chose for it (`planning.solver.planner`)."""

from collections.abc import Mapping, Sequence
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


def planned_rooms(
    catalog: Catalog, free: int, classrooms: int, labs: int, fit: Requirements, rooms: Sequence[str]
) -> RoomSelection | None:
    """Select all of `rooms`, or return None. The first `classrooms` of them serve as classrooms, the rest as labs."""
    if len(rooms) != classrooms + labs:
        return None
    selection = RoomSelection((), (), ())
    for index, room in enumerate(rooms):
        as_lab = index >= classrooms
        if (added := planned_room(catalog, free, int(not as_lab), int(as_lab), fit, room)) is None:
            return None
        free &= ~catalog.bits[_positions_by_id(catalog)[room]]  # a joined room excludes its parts, and vice versa
        selection = RoomSelection(*(tuple(sorted(old + new)) for old, new in zip(selection, added, strict=True)))
    return selection


@lru_cache(maxsize=16)
def _positions_by_id(catalog: Catalog) -> Mapping[str, int]:
    return {room: position for position, room in enumerate(catalog.ids)}
