"""Find the rooms that have two names in overlapping terms.

Terms share a room only under exactly the same name, so a room with two names can be booked twice. Two names belong to
one room if they have the same spelling, or the same building and number, or if any term once renamed one to the other.
Names that one list contains together are always different rooms. Two rooms that only resemble each other count as one
until someone renames one of them, lists both, or replaces one with the other in a term and denies that it is a rename.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, lru_cache
from itertools import combinations, pairwise
from typing import Final, NamedTuple

from ops.services.terms.resembling_rooms import find_resembling_rooms
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.limits import CATALOGS_MAX
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.records import TermRoomHistory
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.years import is_year

_NUMBERS: Final = re.compile(r"\d+")
_WORDS: Final = re.compile(r"[^\W_]+")


class RoomsOfTerm(NamedTuple):
    """An open term's rooms and dates, as they are or as a change would leave them."""

    name: str
    catalog: Catalog
    calendar: TermCalendar | None
    is_year: bool = False

    def overlaps(self, other: RoomsOfTerm) -> bool:
        if self.name == other.name or self.calendar is None or other.calendar is None:
            return False
        return self.calendar.overlaps(other.calendar)


class NameMatch(NamedTuple):
    """One room's names in two lists. With `is_part`, one is a joined room like `A+B` whose list lacks its parts.

    With `is_possible`, the rooms only resemble each other, so neither may be renamed without asking.
    """

    room: str
    other_room: str
    is_part: bool = False
    is_possible: bool = False


class NameConflict(NamedTuple):
    """The rooms that two terms name differently."""

    term: RoomsOfTerm
    other_term: RoomsOfTerm
    matches: Sequence[NameMatch]


class Rename(NamedTuple):
    room: Room
    new_name: str


@dataclass(frozen=True)
class RoomNames:
    """The room lists of the open terms, and the renames of all terms, oldest first.

    `replacements` has each list of every term, together with the list that it replaced, if any.
    """

    terms: Mapping[str, RoomsOfTerm] = field(default_factory=dict)
    renames: tuple[Rename, ...] = ()
    replacements: tuple[tuple[Catalog, ...], ...] = ()

    @staticmethod
    def of(history: RequestHistory) -> RoomNames:
        terms = {}
        logged_renames: list[tuple[int, Rename]] = []
        replacements: list[tuple[Catalog, ...]] = []
        for name, term in list(history.terms.items()):  # a copy, because another thread may apply an event
            catalogs = [term.catalog_at(seq) for seq in (term.opened_seq, *term.catalog_change_seqs)]
            replacements += [(catalogs[0],), *pairwise(catalogs)]
            logged_renames += _logged_renames(term)
            if term.closed_seq is None:
                terms[name] = RoomsOfTerm(name, term.catalog, term.calendar_at(history.seq), is_year(history, name))
        logged_renames.sort(key=lambda entry: entry[0])
        return RoomNames(terms, tuple(rename for _, rename in logged_renames), tuple(replacements))

    def with_terms(self, *terms: RoomsOfTerm) -> RoomNames:
        new_terms = {term.name: term for term in terms}
        replaced = [(self.terms[name].catalog, term.catalog) for name, term in new_terms.items() if name in self.terms]
        return replace(self, terms={**self.terms, **new_terms}, replacements=(*self.replacements, *replaced))

    def with_renames(self, renames: Iterable[Rename]) -> RoomNames:
        return replace(self, renames=(*self.renames, *renames))

    def overlapping(self, term: RoomsOfTerm) -> list[RoomsOfTerm]:
        return [other for other in self.terms.values() if other.overlaps(term)]

    def conflicts(self) -> list[NameConflict]:
        """Return each two overlapping terms that name a room differently."""
        conflicts = []
        for term, other in combinations(self.terms.values(), 2):
            if term.overlaps(other) and (matches := self.matches(term.catalog, other.catalog)):
                conflicts.append(NameConflict(term, other, matches))
        return conflicts

    def matches(self, catalog: Catalog, other: Catalog) -> list[NameMatch]:
        """Return the rooms that two lists name differently."""
        if catalog.catalog_id == other.catalog_id or catalog.is_sample or other.is_sample:
            return []
        candidates = _find_matches(catalog, other, self.renames)
        matches = [match for match in candidates if match.is_part or not self._are_listed_together(match)]
        return matches + self._possible_matches(catalog, other, matches)

    def _possible_matches(self, catalog: Catalog, other: Catalog, matches: Sequence[NameMatch]) -> list[NameMatch]:
        # Lists without a common room belong to separate campuses.
        if rooms_by_name(catalog).keys().isdisjoint(rooms_by_name(other)):
            return []
        matched_names = {match.room for match in matches} | {match.other_room for match in matches}
        rooms = [room for room in rooms_only_in(catalog, other) if room.id not in matched_names]
        other_rooms = [room for room in rooms_only_in(other, catalog) if room.id not in matched_names]
        # The current lists usually settle it, and there can be thousands of earlier ones.
        if not find_resembling_rooms(rooms, other_rooms, self._lists):
            return []
        lists = [*self._lists, *map(_names_in, self.replacements)]
        return [NameMatch(*names, is_possible=True) for names in find_resembling_rooms(rooms, other_rooms, lists)]

    def _are_listed_together(self, match: NameMatch) -> bool:
        return any(match.room in rooms and match.other_room in rooms for rooms in self._lists)

    @cached_property
    def _lists(self) -> list[Mapping[str, Room]]:
        return [rooms_by_name(term.catalog) for term in self.terms.values()]


@lru_cache(maxsize=64)
def rooms_by_name(catalog: Catalog) -> Mapping[str, Room]:
    return {room.id: room for room in catalog.current_rooms}


def _names_in(catalogs: Iterable[Catalog]) -> set[str]:
    return {name for catalog in catalogs for name in rooms_by_name(catalog)}


def rooms_only_in(catalog: Catalog, other: Catalog) -> list[Room]:
    """Return the single rooms whose names another list lacks. Terms share a joined room through its parts."""
    other_names = rooms_by_name(other)
    return [room for room in catalog.single_rooms if room.id not in other_names]


def parts_in_name(name: str) -> list[str]:
    return [part.strip() for part in name.split("+")]


@lru_cache(maxsize=1_024)
def find_evident_renames(old: Catalog, new: Catalog) -> tuple[Rename, ...]:
    """Return the rooms that a new list changes only by adding words to their names, or by dropping some.

    The log records a rename only in a term with bookings, and only if the operator names it. Without this, `Oak` could
    become `Oak Hall` unnoticed in a draft.
    """
    if old.is_sample:
        return ()
    added_rooms = defaultdict[object, list[tuple[str, set[str]]]](list)
    for room in rooms_only_in(new, old):
        added_rooms[_properties_of(room)].append((room.id, _words_of(room.id)))
    renames = []
    for room in rooms_only_in(old, new):
        words = _words_of(room.id)
        similar_rooms = added_rooms[_properties_of(room)]
        new_names = [name for name, new_words in similar_rooms if words <= new_words or new_words <= words]
        if len(new_names) == 1:
            renames.append(Rename(room, new_names[0]))
    # A room that is divided has several new names, and rooms that are merged have the same one. Neither is renamed.
    counts = Counter(rename.new_name for rename in renames)
    return tuple(rename for rename in renames if counts[rename.new_name] == 1)


def _properties_of(room: Room) -> tuple[object, ...]:
    return room.kind, room.building, room.seats, *_NUMBERS.findall(normalize_name(room.id))


def _words_of(name: str) -> set[str]:
    return set(_WORDS.findall(normalize_name(name))) or {name}


def _logged_renames(term: TermRoomHistory) -> Iterator[tuple[int, Rename]]:
    """Yield each rename in a term, with the event that made it."""
    former_positions = tuple(term.former.items())
    for seq in term.catalog_change_seqs:
        for rename in _renames_between(term.catalog_at(seq - 1), term.catalog_at(seq), former_positions):
            yield seq, rename


@lru_cache(maxsize=CATALOGS_MAX)  # Today reads every change of a list, so a smaller cache would never be hit
def _renames_between(old: Catalog, new: Catalog, former_positions: tuple[tuple[str, int], ...]) -> tuple[Rename, ...]:
    if old.is_sample:
        return ()
    renames = {rename.room.id: rename for rename in find_evident_renames(old, new)}
    for name, position in former_positions:
        # A term without bookings takes a list in its own order, so a position may since belong to another room.
        had_name = old.ids[position : position + 1] == (name,)
        if had_name and position < len(new.ids) and name not in rooms_by_name(new):
            renames[name] = Rename(old.rooms[position], new.ids[position])
    return tuple(rename for name, rename in renames.items() if name != rename.new_name)


@lru_cache(maxsize=256)  # Today asks on every load
def _find_matches(catalog: Catalog, other: Catalog, renames: tuple[Rename, ...]) -> tuple[NameMatch, ...]:
    former_keys = _former_keys(renames)
    other_rooms = defaultdict[str, list[tuple[str, bool]]](list)
    for room in rooms_only_in(other, catalog):
        for key, is_part in _keys_with_parts(room, former_keys):
            other_rooms[key].append((room.id, is_part))
    matches: dict[tuple[str, str], bool] = {}
    for room in rooms_only_in(catalog, other):
        for key, is_part in _keys_with_parts(room, former_keys):
            for other_name, is_other_part in other_rooms[key]:
                matches.setdefault((room.id, other_name), is_part or is_other_part)
    return tuple(NameMatch(*names, is_part) for names, is_part in matches.items())


def _former_keys(renames: Iterable[Rename]) -> Mapping[str, set[str]]:
    """Return the keys of each renamed room's earlier names, by its normalized name."""
    former_keys: dict[str, set[str]] = {}
    for room, new_name in renames:
        keys = _keys_of(room, former_keys)
        former_keys.setdefault(normalize_name(new_name), set()).update(keys)
    return former_keys


def _keys_with_parts(room: Room, former_keys: Mapping[str, set[str]]) -> Iterator[tuple[str, bool]]:
    """Yield a single room's keys, and then those of the parts in a name like `A+B`, each with whether it is a part."""
    for key in sorted(_keys_of(room, former_keys)):
        yield key, False
    parts = parts_in_name(room.id)
    if len(parts) > 1 and all(parts):
        for part in parts:
            for key in sorted(_keys_of(room._replace(id=part), former_keys)):
                yield key, True


def _keys_of(room: Room, former_keys: Mapping[str, set[str]]) -> set[str]:
    """Return a room's normalized name, its building and number, and the same of its former names."""
    building = normalize_name(room.building)
    parts = sorted(map(normalize_name, parts_in_name(room.id)))
    numbers = sorted(part.removeprefix(f"{building} ").removeprefix(f"{building}-") for part in parts)
    keys = {"+".join(parts), "+".join(f"{building} {number}" for number in numbers)}
    return keys | former_keys.get(normalize_name(room.id), set())
