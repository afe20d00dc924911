"""Find the rooms of two lists that could be one room under unrelated names."""

from collections import defaultdict
from collections.abc import Container, Iterable, Sequence

from projections.rooms.domain.catalog import Room
from projections.rooms.domain.name_matching import normalize_name


def find_resembling_rooms(
    rooms: Iterable[Room], other_rooms: Iterable[Room], lists: Sequence[Container[str]]
) -> list[tuple[str, str]]:
    """Pair each room with one of the same kind, building and seats, unless one of `lists` has both names."""
    # Rooms that are in the same lists are interchangeable. Keeping only the first avoids comparing all pairs.
    candidates = defaultdict[object, dict[frozenset[int], str]](dict)
    for room in other_rooms:
        candidates[_outline_of(room)].setdefault(_lists_with(room, lists), room.id)
    pairs = []
    for room in rooms:
        own_lists = _lists_with(room, lists)
        for other_lists, other_name in candidates[_outline_of(room)].items():
            if own_lists.isdisjoint(other_lists):
                pairs.append((room.id, other_name))
                break
    return pairs


def _outline_of(room: Room) -> tuple[object, ...]:
    return room.kind, normalize_name(room.building), room.seats


def _lists_with(room: Room, lists: Sequence[Container[str]]) -> frozenset[int]:
    return frozenset(index for index, names in enumerate(lists) if room.id in names)
