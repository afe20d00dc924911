"""Check a term's new room list against the overlapping terms, and rename its rooms in those too."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from es.replication.fold import Fold
from nodes.config.cluster import ClusterConfig
from nodes.rooms.configured_machine import configured_calendars
from nodes.rooms.wire.messages import OpenRequest
from ops.services.bookings.correction_effects import apply_command
from ops.services.plans import CommandPlan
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
    rooms_only_in,
)
from ops.text.translations import Translations
from projections.rooms.commands import OpenTerm, Result
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.name_matching import guess_renamed_rooms
from projections.rooms.history.store import RequestHistory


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


class RefusedStep(NamedTuple):
    term: str
    refusal: Result


class RoomListChange:
    """A term's new room list, compared with the lists of the terms that overlap it."""

    def __init__(self, history: RequestHistory, config: ClusterConfig, rooms: TermRoomList) -> None:
        self._rooms = rooms
        names = RoomNames.of(history)
        # A closed term gets no dates here, so that the primary reports its refusal.
        first_dates = None if rooms.term in history.terms else configured_calendars(config).get(rooms.term)
        self._old_term = names.terms.get(rooms.term, RoomsOfTerm(rooms.term, rooms.catalog, first_dates))
        self._term = self._old_term._replace(catalog=rooms.catalog)
        self._before = names.with_renames(self._find_renames(names))
        self._after = self._before.with_terms(self._term)

    def _find_renames(self, names: RoomNames) -> list[Rename]:
        renames = {
            rename.room.id: rename for rename in find_evident_renames(self._old_term.catalog, self._term.catalog)
        }
        # Only another term may have the old name, as when this one is new, or was renamed alone.
        lists = [rooms_by_name(term.catalog) for term in (self._old_term, *names.linked(self._term))]
        for old_name, new_name in self._rooms.renamed:
            if room := next((rooms[old_name] for rooms in lists if old_name in rooms), None):
                renames[old_name] = Rename(room, new_name)
        return list(renames.values())

    def added_conflicts(self) -> list[NameConflict]:
        """Return the pairs of names that the list would add if no other term were changed."""
        return list(added_conflicts(self._before, self._after, [self._term.name]))

    def plan(self, *, all_terms: bool) -> tuple[TermRoomList, list[RenameStep]]:
        """Return this term's list, and the renames in other terms. Raises TwoRoomNames.

        Send the renames first: until this term has its list, a repeated attempt still sees what the list renames.
        """
        if not all_terms and not self.added_conflicts():
            return self._rooms, []
        steps = self.other_steps()
        changed_terms = {step.term.name: step.term for step in steps} | {self._term.name: self._term}
        for conflict in added_conflicts(self._before, self._before.with_terms(*changed_terms.values()), changed_terms):
            raise TwoRoomNames(conflict)
        if not all_terms:
            raise TwoRoomNames(self.added_conflicts()[0], "room_names.rename_everywhere")
        return self._own_rooms(), steps

    def possible_renames(self) -> dict[str, str]:
        """Guess the new names of the rooms that the list removes, but that an overlapping term still has."""
        old = self._old_term.catalog
        new = self._term.catalog
        if old.is_sample:
            return {}
        other_names = set[str]()
        for term in self._before.overlapping(self._term):
            other_names.update(rooms_by_name(term.catalog))
        shared_names = [room.id for room in rooms_only_in(old, new) if room.id in other_names]
        return guess_renamed_rooms(old, new, dict(self._own_rooms().renamed), shared_names)

    def _own_rooms(self) -> TermRoomList:
        """Return this term's list with all known renames, so that its rooms keep their bookings and closures."""
        old = self._old_term.catalog
        new_names = _new_names(self._after.matches(old, self._term.catalog)) | dict(self._rooms.renamed)
        new_names = _new_joined_names(old, self._term.catalog, new_names) | new_names
        return self._rooms._replace(renamed=tuple(new_names.items()))

    def other_steps(self) -> list[RenameStep]:
        """Return the renames that give the linked terms the names in the list."""
        steps = []
        for other in self._after.linked(self._term):
            if new_names := _new_names(self._after.matches(other.catalog, self._term.catalog)):
                new_names |= _new_joined_names(other.catalog, self._term.catalog, new_names)
                steps.append(RenameStep(other._replace(catalog=_renamed_catalog(other.catalog, new_names)), new_names))
        return steps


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


def _renamed_catalog(catalog: Catalog, new_names: Mapping[str, str]) -> Catalog:
    rooms = []
    for room in catalog.current_rooms:
        parts = tuple(new_names.get(part, part) for part in room.parts)
        rooms.append(room._replace(id=new_names.get(room.id, room.id), parts=parts))
    return Catalog.in_given_order(rooms)


def find_refused_step(state: Fold, plans: Sequence[CommandPlan[OpenRequest]]) -> RefusedStep | None:
    """Dry-run room lists in order. This changes `state`, so it must be a copy that the caller has rebuilt."""
    for plan in plans:
        answer = apply_command(state, OpenTerm(**plan.command._asdict(), actor=str(plan.role)), None)
        if isinstance(answer, Result):
            return RefusedStep(plan.command.term, answer)
    return None
