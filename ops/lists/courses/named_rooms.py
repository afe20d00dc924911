"""Look up the rooms that a list names for its sections, in one column or as a building and a room."""

from collections.abc import Iterable, Sequence
from functools import cache

from ops.lists.files.tables import Row
from ops.lists.list_options import TermDetails
from ops.lists.rooms import prefix_with_building
from ops.lists.tables.cells import is_placeholder, split_labels
from ops.lists.tables.columns import cell_at
from ops.words import words_in
from projections.rooms.domain.catalog import NO_BUILDING, Room
from projections.rooms.domain.name_matching import normalize_name


class RoomFinder:
    """Find a term's rooms by the names that a list has for them, which may predate a rename."""

    def __init__(self, details: TermDetails) -> None:
        rooms = details.catalog.rooms if details.catalog else ()
        rooms_by_id = {room.id: room for room in rooms}
        self._present_names = _RoomSpellings(rooms_by_id.items())
        self._former_names = _RoomSpellings((old, rooms_by_id[new]) for old, new in details.renamed_rooms.items())
        self._normalized_building_names = {normalize_name(room.building) for room in rooms}
        self.rooms_in = cache(self._find_rooms_in_cell)

    def room_ids(self, rows: Sequence[Row], rooms: Sequence[int], buildings: Sequence[int]) -> tuple[str, ...]:
        """Return the rooms that rows name in the columns `rooms`, beside the columns `buildings`."""
        ids: dict[str, None] = {}
        for row in rows:
            building_cells = tuple(cell_at(row, index) for index in buildings)
            for index in rooms:
                ids.update((room.id, None) for room in self.rooms_in(cell_at(row, index), building_cells))
        return tuple(ids)

    def _find_rooms_in_cell(self, cell: str, buildings: tuple[str, ...] = ()) -> Sequence[Room]:
        """Return the room that a cell names or, if it is a list, those of its rooms that the term has."""
        named_buildings = [building for building in buildings if not is_placeholder(building)]
        if room := self._find_room(cell, named_buildings):
            return [room]
        rooms = [self._find_room(name, named_buildings) for name in split_labels(cell)]
        return [room for room in rooms if room]

    def _find_room(self, name: str, buildings: Sequence[str]) -> Room | None:
        if is_placeholder(name):
            return None
        for building in buildings:
            if room := self._find_exact(prefix_with_building(building, name)):
                return room
        room = self._find_exact(name)
        # Room 101 of a building that the term lacks is not the term's room 101.
        is_number_in_building = buildings and name[0].isdigit()
        if room and is_number_in_building and room.building != NO_BUILDING:
            return None
        return room

    def has_building(self, name: str) -> bool:
        return normalize_name(name) in self._normalized_building_names

    def _find_exact(self, name: str) -> Room | None:
        return self._present_names.find(name) or self._former_names.find(name)


class _RoomSpellings:
    """Rooms by name, in any spelling, and with or without their building."""

    def __init__(self, named_rooms: Iterable[tuple[str, Room]]) -> None:
        plain_names = list(named_rooms)
        names = [(prefix_with_building(room.building, name), room) for name, room in plain_names] + plain_names
        self._rooms_by_spelling = {normalize_name(name): room for name, room in names}
        self._rooms_by_words: dict[tuple[str, ...], Room | None] = {}
        for name, room in names:
            if self._rooms_by_words.setdefault(words := tuple(words_in(name)), room) != room:
                self._rooms_by_words[words] = None  # `1.10` and `1-10` are different rooms

    def find(self, name: str) -> Room | None:
        return self._rooms_by_spelling.get(normalize_name(name)) or self._rooms_by_words.get(tuple(words_in(name)))
