"""Find the rooms of a building by any name that the building has had.

The log records no renames of buildings. A former name means the building that now has most of its rooms.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import lru_cache
from operator import itemgetter

from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.name_matching import name_sort_key, normalize_name
from projections.rooms.history.records import TermRoomHistory
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.room_lookup import find_name_in_term, find_room


def find_building_rooms(
    history: RequestHistory, map_builder: RoomMapBuilder, name: str, terms: Iterable[str], hidden_terms: Collection[str]
) -> tuple[str, list[Room]]:
    """Return a building's name and its rooms in any of `terms`, each as the first of these terms lists it.

    The list is empty if the building is unknown.
    """
    rooms_by_current_name: dict[str, Room] = {}
    for term in dict.fromkeys(terms):
        if term in hidden_terms:
            continue
        rooms = map_builder.catalog(term).current_rooms
        building = _find_listed_name(rooms, name) or _find_new_name(history, term, rooms, name, hidden_terms)
        for room in rooms:
            if room.building == building:
                found = find_room(history, room.id, term)
                rooms_by_current_name.setdefault(found.name if found else room.id, room)
    found_rooms = list(rooms_by_current_name.values())
    listed_name = found_rooms[0].building if found_rooms else name
    return listed_name, sorted(found_rooms, key=lambda room: name_sort_key(room.id))


def _find_listed_name(rooms: Sequence[Room], name: str) -> str | None:
    buildings = dict.fromkeys(room.building for room in rooms)
    if name in buildings:
        return name
    wanted = normalize_name(name)
    return next((building for building in buildings if normalize_name(building) == wanted), None)


def _find_new_name(
    history: RequestHistory, term: str, rooms: Sequence[Room], name: str, hidden_terms: Collection[str]
) -> str | None:
    visible_terms = [each for each in history.terms.values() if each.name not in hidden_terms]
    index = _last_rooms_by_building(tuple((each, len(each.catalog_change_seqs)) for each in visible_terms))
    former_ids = index.get(normalize_name(name), ())
    ids = {find_name_in_term(history, term, room_id) for room_id in former_ids}
    room_counts = Counter(room.building for room in rooms if room.id in ids)
    return next((building for building, count in room_counts.items() if 2 * count > len(former_ids)), None)


@lru_cache(maxsize=2)  # one for visitors and one for staff
def _last_rooms_by_building(change_counts: tuple[tuple[TermRoomHistory, int], ...]) -> Mapping[str, Sequence[str]]:
    """Return the ids of each building's rooms in the last room list that had the building."""
    room_lists: list[tuple[int, TermRoomHistory]] = []
    for term, count in change_counts:
        room_lists += [(seq, term) for seq in (term.opened_seq, *term.catalog_change_seqs[:count])]
    last_rooms: dict[str, Sequence[str]] = {}
    for seq, term in sorted(room_lists, key=itemgetter(0)):
        ids_by_building: dict[str, list[str]] = {}
        for room in term.catalog_at(seq).current_rooms:
            ids_by_building.setdefault(room.building, []).append(room.id)
        last_rooms |= {normalize_name(building): ids for building, ids in ids_by_building.items()}
    return last_rooms
