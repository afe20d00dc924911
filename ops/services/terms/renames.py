"""Check a term's new room list against the other terms, and rename its rooms in those too."""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from typing import NamedTuple

from es.name_validation import is_name
from nodes.config.cluster import ClusterConfig
from nodes.rooms.configured_machine import configured_calendars
from ops.config.time_zone import today
from ops.errors import REFUSED
from ops.services.errors import InvalidInput
from ops.services.terms.name_conflicts import TwoRoomNames, added_conflicts, term_in_words
from ops.services.terms.opening import TermRoomList
from ops.services.terms.room_names import (
    NameConflict,
    NameMatch,
    Rename,
    RoomNames,
    RoomsOfTerm,
    find_evident_renames,
    parts_in_name,
    rooms_by_name,
)
from ops.text.translations import Translations, get_translations
from projections.rooms.domain.catalog import Catalog, CatalogInvalid
from projections.rooms.domain.name_matching import find_renamed_rooms, normalize_name
from projections.rooms.domain.years import YEAR_LENGTH
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.term_order import possibly_upcoming_terms, upcoming_years
from projections.rooms.queries.years import is_year


class RenameStep(NamedTuple):
    """Another term with its rooms renamed, and the old and new name of each."""

    term: RoomsOfTerm
    renamed: Mapping[str, str]

    @property
    def rooms(self) -> TermRoomList:
        return TermRoomList(self.term.name, self.term.catalog, tuple(self.renamed.items()))

    def describe(self, translate: Translations, *, for_command: bool = False) -> str:
        renames = ", ".join(f"{old} → {new}" for old, new in self.renamed.items())
        term = term_in_words(self.term, translate, for_command=for_command)
        return translate("room_names.step", term=term, renames=renames)


class RoomNameTaken(InvalidInput):
    """A room cannot get a name, because another room of `term` has it."""

    def __init__(self, term: RoomsOfTerm, room: str, new_name: str, other_room: str) -> None:
        super().__init__("name", "room_names.taken", {"room": room, "name": new_name, "other": other_room}, REFUSED)
        self.term = term

    def text(self, translate: Translations | None = None, name_field: Callable[[str], str] = str) -> str:
        for_command = translate is None
        translate = translate or get_translations("en")
        return translate(self.key, **self.values, term=term_in_words(self.term, translate, for_command=for_command))


class RoomListChange:
    """A term's new room list, compared with the lists of the other terms."""

    def __init__(self, history: RequestHistory, config: ClusterConfig, rooms: TermRoomList) -> None:
        self._history = history
        self._rooms = rooms
        names = RoomNames.of(history)
        # A closed term gets no dates here, so that the primary reports its refusal.
        first_dates = None if rooms.term in history.terms else configured_calendars(config).get(rooms.term)
        self._old_term = names.terms.get(rooms.term, RoomsOfTerm(rooms.term, rooms.catalog, first_dates))
        self._term = self._old_term._replace(catalog=rooms.catalog)
        self._other_terms = _terms_sharing_names(history, config, names, self._term)
        self._new_names = self._find_certain_renames()
        self._before = names.with_renames(self._find_renames())
        self._after = self._before.with_terms(self._term)

    def _find_certain_renames(self) -> dict[str, str]:
        """Return the renames that the operator has confirmed, or that only add or drop the building's name."""
        listed = rooms_by_name(self._term.catalog)
        new_names = {old: new for old, new in self._rooms.renamed if old != new and new in listed and old not in listed}
        if self._old_term.catalog.is_sample:
            return new_names
        return find_renamed_rooms(self._old_term.catalog, self._term.catalog, self._rooms.renamed) | new_names

    def _find_renames(self) -> list[Rename]:
        renames = {
            rename.room.id: rename for rename in find_evident_renames(self._old_term.catalog, self._term.catalog)
        }
        # Only another term may have the old name, as when this one is new, or was renamed alone.
        lists = [rooms_by_name(term.catalog) for term in (self._old_term, *self._other_terms)]
        for old_name, new_name in self._new_names.items():
            if room := next((rooms[old_name] for rooms in lists if old_name in rooms), None):
                renames[old_name] = Rename(room, new_name)
        return list(renames.values())

    def plan(self, *, all_terms: bool) -> tuple[TermRoomList, list[RenameStep]]:
        """Return this term's list, and the renames in other terms. Raises InvalidInput.

        With `all_terms`, the other terms also get the list's names for the rooms that they already name differently.
        """
        _check_names_are_free(self._old_term, dict(self._rooms.renamed))
        steps = self._other_steps(all_terms=all_terms)
        if conflicts := self._added_conflicts(steps):
            if all_terms:
                raise TwoRoomNames(conflicts[0])
            self.plan(all_terms=True)  # raises the error for a conflict that the option would not resolve
            raise TwoRoomNames(conflicts[0], "room_names.rename_everywhere")
        return self.own_rooms(all_terms=all_terms), steps

    def _added_conflicts(self, steps: Iterable[RenameStep]) -> list[NameConflict]:
        changed_terms = {step.term.name: step.term for step in steps} | {self._term.name: self._term}
        return list(added_conflicts(self._before, self._before.with_terms(*changed_terms.values()), changed_terms))

    def own_rooms(self, *, all_terms: bool) -> TermRoomList:
        """Return this term's list with all its renames, so that its rooms keep their bookings and closures."""
        old = self._old_term.catalog
        new_names = self._names_for(old, all_terms=all_terms) | self._new_names
        new_names = _reordered_joined_names(old, self._term.catalog) | new_names
        return self._rooms._replace(renamed=tuple(new_names.items()))

    def _other_steps(self, *, all_terms: bool) -> list[RenameStep]:
        steps = []
        for other in self._other_terms:
            if new_names := self._names_for(other.catalog, all_terms=all_terms):
                rooms = rename_rooms(self._history, TermRoomList(other.name, other.catalog), new_names)
                steps.append(RenameStep(other._replace(catalog=rooms.catalog), dict(rooms.renamed)))
        return steps

    def _names_for(self, catalog: Catalog, *, all_terms: bool) -> dict[str, str]:
        """Return the new names of a catalog's rooms. A renamed room may have an even older name there."""
        rooms = rooms_by_name(catalog)
        new_names = {old: new for old, new in self._new_names.items() if old in rooms}
        pending_names = set(self._new_names.values()) - set(new_names.values())
        for old, new in _new_names(self._after.matches(catalog, self._term.catalog)).items():
            if all_terms or new in pending_names:
                new_names.setdefault(old, new)
        return _new_joined_names(catalog, self._term.catalog, new_names) | new_names


def _terms_sharing_names(
    history: RequestHistory, config: ClusterConfig, names: RoomNames, term: RoomsOfTerm
) -> list[RoomsOfTerm]:
    """Return the other terms that must have the same names, because they overlap or a future year could link them."""
    # A year that is opened from today on can overlap any term that has ended within the last 52 weeks.
    recent = possibly_upcoming_terms(history, config.current_term, today() - YEAR_LENGTH)
    recent += upcoming_years(history, today())
    found = {term.name: term} | {name: other for name, other in names.terms.items() if name in recent}
    pending = list(found.values())
    while pending:
        overlapping = [other for other in names.overlapping(pending.pop()) if other.name not in found]
        found |= {other.name: other for other in overlapping}
        pending += overlapping
    return [other for other in found.values() if other.name != term.name and not other.catalog.is_sample]


def with_present_names(history: RequestHistory, config: ClusterConfig, rooms: TermRoomList) -> TermRoomList:
    """Rename the rooms that a term's first list, which may be a copy of an old one, has under former names.

    The result's `renamed` has only these rooms. Raises InvalidInput.
    """
    unchanged = rooms._replace(renamed=())
    if rooms.term in history.terms and not history.terms[rooms.term].catalog.is_sample:
        return unchanged
    names = RoomNames.of(history)
    other_terms = _terms_sharing_names(history, config, names, RoomsOfTerm(rooms.term, rooms.catalog, None))
    catalogs = [term.catalog for term in other_terms] or _last_closed_catalogs(history)
    names_in_use = {name for catalog in catalogs for name in rooms_by_name(catalog)}
    latest_names: dict[tuple[str, str], str] = {}
    for room, new_name in reversed(names.renames):
        latest_names.setdefault((room.building, room.id), latest_names.get((room.building, new_name), new_name))
    free_names = names_in_use - rooms_by_name(rooms.catalog).keys()
    intended_names = {new for _, new in rooms.renamed}
    new_names = {}
    for room in rooms.catalog.single_rooms:
        new_name = latest_names.get((room.building, room.id), "")
        if new_name in free_names and room.id not in names_in_use and room.id not in intended_names:
            new_names[room.id] = new_name
    return rename_rooms(history, rooms, new_names) if new_names else unchanged


def _last_closed_catalogs(history: RequestHistory) -> list[Catalog]:
    """Return the list of the term that was closed last, if any. It has the latest names while no term is open."""
    terms = list(history.terms.values())  # a copy, because another thread may apply an event
    catalogs = {term.closed_seq: term.catalog for term in terms if term.closed_seq and not term.catalog.is_sample}
    return [catalogs[max(catalogs)]] if catalogs else []


def rename_rooms(history: RequestHistory, rooms: TermRoomList, new_names: Mapping[str, str]) -> TermRoomList:
    """Return a list with some of its rooms renamed, and the joined rooms that contain them. Raises InvalidInput."""
    calendar = history.terms[rooms.term].calendar_at(history.seq) if rooms.term in history.terms else None
    _check_names_are_free(RoomsOfTerm(rooms.term, rooms.catalog, calendar, is_year(history, rooms.term)), new_names)
    new_names = _new_joined_names(rooms.catalog, rooms.catalog, new_names) | dict(new_names)
    for name in new_names.values():
        if not is_name(name):
            raise InvalidInput("name", "room_names.joined_too_long", {"name": name}, REFUSED)
    try:
        return rooms._replace(catalog=_renamed_catalog(rooms.catalog, new_names), renamed=tuple(new_names.items()))
    except CatalogInvalid:
        raise InvalidInput("name", "room_names.too_large", kind=REFUSED) from None


def _check_names_are_free(term: RoomsOfTerm, new_names: Mapping[str, str]) -> None:
    """Raise RoomNameTaken if a room of a term would get another room's name, or another spelling of that."""
    rooms = rooms_by_name(term.catalog)
    owners = {normalize_name(name): name for name in rooms}
    for old, new in new_names.items():
        if old not in rooms:
            continue
        key = normalize_name(new)
        owner = new if new in rooms else owners.setdefault(key, old)
        # A list may have two rooms whose names differ only in spelling, and both can be respelled.
        if owner != old and (new in rooms or key != normalize_name(old)):
            raise RoomNameTaken(term, old, new, owner)


def _new_names(matches: Iterable[NameMatch]) -> dict[str, str]:
    """Return the new name of each room that matches exactly one other."""
    pairs = [(match.room, match.other_room) for match in matches if not (match.is_part or match.is_possible)]
    counts = Counter(name for pair in pairs for name in pair)
    return {old: new for old, new in pairs if counts[old] == counts[new] == 1}


def _new_joined_names(catalog: Catalog, listed: Catalog, new_names: Mapping[str, str]) -> dict[str, str]:
    """Return the new names of the joined rooms whose parts are renamed, preferably as `listed` has them."""
    listed_names = {frozenset(room.parts): room.id for room in listed.current_rooms if room.parts}
    joined_names: dict[str, str] = {}
    for room in catalog.current_rooms:
        parts = tuple(new_names.get(part, part) for part in room.parts)
        if parts == room.parts:
            continue
        name_from_parts = "+".join(new_names.get(part, part) for part in parts_in_name(room.id))
        new_name = listed_names.get(frozenset(parts), name_from_parts)
        if new_name not in rooms_by_name(catalog) and new_name not in joined_names.values():
            joined_names[room.id] = new_name
    return joined_names


def _reordered_joined_names(catalog: Catalog, listed: Catalog) -> dict[str, str]:
    """Return the new names of the joined rooms that keep their parts, such as `B+A` for `A+B`."""
    old_rooms = rooms_by_name(catalog)
    added = {frozenset(room.parts): room.id for room in listed.current_rooms if room.parts and room.id not in old_rooms}
    removed = (room for room in catalog.current_rooms if room.id not in rooms_by_name(listed))
    return {room.id: added[frozenset(room.parts)] for room in removed if frozenset(room.parts) in added}


def _renamed_catalog(catalog: Catalog, new_names: Mapping[str, str]) -> Catalog:
    rooms = []
    for room in catalog.current_rooms:
        parts = tuple(new_names.get(part, part) for part in room.parts)
        rooms.append(room._replace(id=new_names.get(room.id, room.id), parts=parts))
    return Catalog.in_given_order(rooms)
