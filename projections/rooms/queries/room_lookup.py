"""Find a room by any name that it has had, in any term.

A term records only its own renames. A room that a list adds is the one that last had its name in any term, unless the
list already has that room under another name. This links a room's names across terms.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from operator import itemgetter
from typing import NamedTuple

from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.history.records import TermRoomHistory
from projections.rooms.history.store import RequestHistory


class FoundRoom(NamedTuple):
    """The result of `find_room`.

    requested_name  the name that was looked up, as the log spells it
    name            the room's name today
    names_by_term   its latest name in each term that has ever listed it. If a term removed it and added it under
                    another name, the removed names follow
    """

    requested_name: str
    name: str
    names_by_term: Mapping[str, Sequence[str]]

    def name_in(self, term: str) -> str | None:
        return next(iter(self.names_by_term.get(term, ())), None)

    def position_in(self, term: TermRoomHistory) -> int | None:
        name = self.name_in(term.name)
        return None if name is None else term.position_of(name)


def find_room(history: RequestHistory, text: str, term: str | None = None) -> FoundRoom | None:
    """Return the room with a current or former name. Case and accents matter only between rooms.

    A name that several rooms have had means the last of them. In `term` and in open terms, a name on the term's list
    always means that room.
    """
    index = _get_index(history)
    name = index.find_spelling(text, term)
    if name is None:
        return None
    listing_terms = [each for each in index.listed_names if name in index.listed_names[each]]
    room = index.rooms_by_term[term][name] if term in listing_terms else index.rooms_by_name[name]
    open_terms = [each for each in index.listed_names if history.terms[each].closed_seq is None]
    names_by_term = dict(room.names_by_term)
    is_name_in_closed_term = term in listing_terms and term not in open_terms
    for each in () if is_name_in_closed_term else listing_terms:
        if each in open_terms and name not in names_by_term.get(each, ()):
            names_by_term[each] = (name,)
    names_in_use = {names_by_term[each][0] for each in open_terms if each in names_by_term}
    current_name = next((each for each in (name, *reversed(room.names)) if each in names_in_use), room.names[-1])
    return FoundRoom(name, current_name, names_by_term)


def find_name_in_term(history: RequestHistory, term: str, text: str) -> str:
    """Return a term's name for the room that `find_room` finds, or `text` if the term never had that room."""
    room = find_room(history, text, term)
    return (room and room.name_in(term)) or text


def find_former_names(history: RequestHistory, term: str) -> dict[str, str]:
    """Return the id of a term's room for each of its earlier names, except those that now mean another room."""
    index = _get_index(history)
    listed_names = index.listed_names.get(term, ())
    room_ids = {}
    for room_id, room in index.rooms_by_term.get(term, {}).items():
        if len(room.names) > 1 and room_id in listed_names and room_id in room.names:
            for name in room.names[: room.names.index(room_id)]:
                if name not in listed_names and index.rooms_by_name[name] is room:
                    room_ids[name] = room_id
    return room_ids


class _KnownRoom(NamedTuple):
    """`names` has all of a room's names, in the order in which it last took them."""

    names: Sequence[str]
    names_by_term: Mapping[str, Sequence[str]]


class _Index(NamedTuple):
    """`rooms_by_name` has the last room to take each name. `rooms_by_term` includes removed rooms."""

    rooms_by_name: Mapping[str, _KnownRoom]
    rooms_by_term: Mapping[str, Mapping[str, _KnownRoom]]
    listed_names: Mapping[str, frozenset[str]]
    spellings: Mapping[str, Sequence[str]]

    def find_spelling(self, text: str, term: str | None) -> str | None:
        """Return the name that a text means, or None if it is unknown or could mean several rooms."""
        if text in self.rooms_by_name:
            return text
        names = self.spellings.get(normalize_name(text), ())
        listed = [name for name in names if name in self.listed_names.get(term or "", ())]
        current = [name for name in names if self.rooms_by_name[name].names[-1] == name]
        candidates = listed or current or names
        return candidates[0] if len(candidates) == 1 else None


def _get_index(history: RequestHistory) -> _Index:
    terms = list(history.terms.values())  # a copy, because another thread may apply an event
    return _build_index(tuple((term, len(term.catalog_change_seqs)) for term in terms))


@lru_cache(maxsize=2)
def _build_index(change_counts: tuple[tuple[TermRoomHistory, int], ...]) -> _Index:
    lists = [(term.opened_seq, term) for term, _ in change_counts]
    for term, count in change_counts:
        lists += [(seq, term) for seq in term.catalog_change_seqs[:count]]
    builder = _IndexBuilder()
    for seq, term in sorted(lists, key=itemgetter(0)):
        builder.apply_list(term.name, term.catalog_at(seq), term.renames_at(seq))
    return builder.build()


@dataclass(eq=False)
class _TrackedRoom:
    names: list[str]
    terms: set[str] = field(default_factory=set)
    listing_terms: set[str] = field(default_factory=set)
    merged_into: _TrackedRoom | None = None

    def resolve(self) -> _TrackedRoom:
        return self if self.merged_into is None else self.merged_into.resolve()


class _IndexBuilder:
    """Follow rooms through the lists of all terms, in the order of the log."""

    def __init__(self) -> None:
        self._catalogs: dict[str, Catalog] = {}
        self._by_name: dict[str, _TrackedRoom] = {}
        self._by_term: dict[str, dict[str, _TrackedRoom]] = {}

    def apply_list(self, term: str, catalog: Catalog, new_ids: Mapping[str, str]) -> None:
        old = self._catalogs.get(term)
        self._catalogs[term] = catalog
        if old is not None and not new_ids and (old.ids, old.missing) == (catalog.ids, catalog.missing):
            return
        rooms = self._by_term.setdefault(term, {})
        names = dict.fromkeys(room.id for room in catalog.current_rooms)
        kept_names = set[str]()
        for room in old.current_rooms if old else ():
            if (name := new_ids.get(room.id, room.id)) in names:
                kept_names.add(name)
            else:
                rooms[room.id].resolve().listing_terms.discard(term)
        renamed = {new_id: rooms.pop(old_id) for old_id, new_id in new_ids.items()}
        for old_id, new_id in new_ids.items():
            if new_id in rooms and old_id in catalog.ids:  # a removed room had the new name, and takes the old one
                rooms[old_id] = rooms[new_id]
            rooms[new_id] = renamed[new_id]
            self._rename_room(term, renamed[new_id].resolve(), new_id)
        self._add_rooms(term, [name for name in names if name not in kept_names])

    def _rename_room(self, term: str, room: _TrackedRoom, name: str) -> None:
        other = self._by_name.get(name, room).resolve()
        # Another term may have got the new name first, without a recorded rename.
        if other is not room and term not in other.terms and room.listing_terms.isdisjoint(other.listing_terms):
            other.merged_into = room
            room.names = [*other.names, *room.names]
            room.terms |= other.terms
            room.listing_terms |= other.listing_terms
        room.names = [*(each for each in dict.fromkeys(room.names) if each != name), name]
        self._by_name[name] = room

    def _add_rooms(self, term: str, names: Iterable[str]) -> None:
        rooms = self._by_term[term]
        # If a list has both names of a renamed room, the former name belongs to a new room.
        for name in sorted(names, key=self._is_former_name):
            known = rooms.get(name) or self._by_name.get(name)
            room = None if known is None else known.resolve()
            if room is None or term in room.listing_terms:
                room = _TrackedRoom([name])
            elif name not in room.names:
                room.names.append(name)
            room.terms.add(term)
            room.listing_terms.add(term)
            rooms[name] = self._by_name[name] = room

    def _is_former_name(self, name: str) -> bool:
        return name in self._by_name and self._by_name[name].resolve().names[-1] != name

    def build(self) -> _Index:
        listed_names = {
            term: frozenset(room.id for room in catalog.current_rooms) for term, catalog in self._catalogs.items()
        }
        names_by_room: dict[_TrackedRoom, dict[str, list[str]]] = {}
        for term, rooms in self._by_term.items():
            for name, room in rooms.items():
                names = names_by_room.setdefault(room.resolve(), {}).setdefault(term, [])
                names.insert(0 if name in listed_names[term] else len(names), name)
        known_rooms: dict[_TrackedRoom, _KnownRoom] = {}

        def freeze(rooms: Mapping[str, _TrackedRoom]) -> dict[str, _KnownRoom]:
            frozen = {}
            for name, tracked in rooms.items():
                room = tracked.resolve()
                frozen[name] = known_rooms.setdefault(room, _KnownRoom(room.names, names_by_room.get(room, {})))
            return frozen

        spellings: dict[str, list[str]] = {}
        for name in self._by_name:
            spellings.setdefault(normalize_name(name), []).append(name)
        rooms_by_term = {term: freeze(rooms) for term, rooms in self._by_term.items()}
        return _Index(freeze(self._by_name), rooms_by_term, listed_names, spellings)
