"""Find the rooms that a new list may have renamed. Only its user can tell that from a removal and an addition."""

import re
from collections import defaultdict, deque
from collections.abc import Callable, Hashable, Sequence
from itertools import chain, islice
from typing import Final, NamedTuple

from ops.services.terms.opening import TermRoomList
from ops.services.terms.room_names import find_evident_renames, rooms_only_in
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.name_matching import find_renamed_buildings, find_renamed_rooms, normalize_name
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.room_lookup import find_former_names

_ALTERNATIVES_MAX: Final = 10
_NUMBERS: Final = re.compile(r"\d+")


class RenameQuestion(NamedTuple):
    """A removed and an added room that may be one. `alternatives` pair either of them with another room.

    With `is_former_name`, the removed room once had the added one's name, so the list may be outdated.
    """

    old: str
    new: str
    alternatives: Sequence[tuple[str, str]]
    is_former_name: bool = False

    @property
    def choices(self) -> list[tuple[str, str]]:
        return [(self.old, self.new), *self.alternatives]


def find_rename_questions(history: RequestHistory, rooms: TermRoomList) -> list[RenameQuestion]:
    """Pair the rooms that a list removes with added ones of the same kind and building, the most similar first."""
    term = history.terms.get(rooms.term)
    if term is None or term.closed_seq is not None or term.catalog.is_sample:
        return []
    known = find_renamed_rooms(term.catalog, rooms.catalog, rooms.renamed)
    known_names = set(known.values())
    new_buildings = find_renamed_buildings(term.catalog, rooms.catalog, known)
    removed = [
        room._replace(building=new_buildings.get(room.building, room.building))
        for room in rooms_only_in(term.catalog, rooms.catalog)
        if room.id not in known
    ]
    added = [room for room in rooms_only_in(rooms.catalog, term.catalog) if room.id not in known_names]

    pairing = _Pairing(removed, added)
    # The log goes before any resemblance, or an outdated list would offer two similar rooms each other's names.
    present_names = find_former_names(history, rooms.term)
    for former_name, present_name in present_names.items():
        pairing.add(present_name, former_name)
    for rename in find_evident_renames(term.catalog, rooms.catalog):
        pairing.add(rename.room.id, rename.new_name)
    pairing.match(lambda room: (*_place_of(room), _numbers_of(room)))
    pairing.match(lambda room: (*_place_of(room), room.seats))
    pairing.match(_place_of)
    # A building that the list no longer has may have been renamed together with all its rooms.
    buildings = {room.building for room in rooms.catalog.current_rooms}
    pairing.removed = {name: room for name, room in pairing.removed.items() if room.building not in buildings}
    pairing.match(lambda room: (room.kind, _numbers_of(room)))
    pairing.match(lambda room: (room.kind, room.seats))
    if len(pairing.removed) == len(pairing.added) == 1:
        pairing.match(lambda room: room.kind)
    questions = _with_alternatives(pairing.pairs, removed, added)
    return [each._replace(is_former_name=present_names.get(each.new) == each.old) for each in questions]


class _Pairing:
    """The rooms that are not paired yet, and the added room for each of the others."""

    def __init__(self, removed: Sequence[Room], added: Sequence[Room]) -> None:
        self.removed = {room.id: room for room in removed}
        self.added = {room.id: room for room in added}
        self.pairs: dict[str, Room] = {}

    def add(self, old: str, new: str) -> None:
        if old in self.removed and new in self.added:
            del self.removed[old]
            self.pairs[old] = self.added.pop(new)

    def match(self, key_of: Callable[[Room], Hashable]) -> None:
        """Pair the rooms that have the same key, in the order of their lists."""
        candidates = defaultdict[Hashable, deque[str]](deque)
        for room in self.added.values():
            candidates[key_of(room)].append(room.id)
        for room in list(self.removed.values()):
            if names := candidates[key_of(room)]:
                self.add(room.id, names.popleft())


def _with_alternatives(pairs: dict[str, Room], removed: Sequence[Room], added: Sequence[Room]) -> list[RenameQuestion]:
    # Each paired room has a question of its own.
    unpaired_names = _names_by_place([room for room in removed if room.id not in pairs])
    added_names = _names_by_place(added)
    questions = []
    for room in removed:
        if (new := pairs.get(room.id)) is not None:
            other_old = ((name, new.id) for name in unpaired_names[_place_of(room)])
            other_new = ((room.id, name) for name in added_names[_place_of(new)] if name != new.id)
            alternatives = list(islice(chain(other_old, other_new), _ALTERNATIVES_MAX))
            questions.append(RenameQuestion(room.id, new.id, alternatives))
    return questions


def _names_by_place(rooms: Sequence[Room]) -> defaultdict[tuple[str, str], list[str]]:
    names = defaultdict[tuple[str, str], list[str]](list)
    for room in rooms:
        names[_place_of(room)].append(room.id)
    return names


def _place_of(room: Room) -> tuple[str, str]:
    return room.kind, room.building


def _numbers_of(room: Room) -> tuple[str, ...]:
    """Return the numbers in a room's name, or the whole name if it has none."""
    name = normalize_name(room.id)
    return tuple(_NUMBERS.findall(name)) or (name,)
