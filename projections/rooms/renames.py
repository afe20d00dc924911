"""Detect rooms that were renamed in a term's new room list."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Final

from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.name_matching import spelling

_NUMBERS: Final = re.compile(r"\d+")
_WORDS: Final = re.compile(r"[^\W_]+")


def renamed(before: Catalog, listed: Catalog, said: Iterable[tuple[str, str]] = ()) -> dict[str, str]:
    """Return the definite renames as a map from old to new room ids.

    A rename is definite if the operator listed it in `said`, or if the ids differ only in a building-name prefix. The
    importer adds that prefix when several buildings use the same room number (`nodes.rooms.lists.rooms`).
    """
    removed, new = _differing(before, listed)
    found: dict[str, str] = {}
    for old, now in said:
        if old in removed and now in new and now not in found.values():
            found[old] = now
    numbers = {(room.building, _number(room)): name for name, room in new.items() if name not in found.values()}
    for old, room in removed.items():
        if old not in found and (building_and_number := (room.building, _number(room))) in numbers:
            found[old] = numbers.pop(building_and_number)
    return found


def perhaps_renamed(
    before: Catalog, listed: Catalog, known: Mapping[str, str], rooms: Iterable[str]
) -> dict[str, str]:
    """Guess new ids for those of `rooms` that are missing from the new list. `known` is the result of `renamed`."""
    removed, new = _differing(before, listed)
    buildings = {room.building for room in listed.offered}
    left = {name: room for name, room in new.items() if name not in known.values()}
    found: dict[str, str] = {}
    for old in (removed[name] for name in rooms if name in removed and name not in known):
        candidates = [
            name for name, room in left.items()
            if room.kind == old.kind and (room.building == old.building or old.building not in buildings)
        ]  # fmt: skip
        is_only_change = len(candidates) == len(removed) - len(known) == 1
        alike = candidates if is_only_change else [name for name in candidates if _are_alike(old.id, name)]
        if alike:
            found[old.id] = alike[0]
            del left[alike[0]]
    return found


def _differing(before: Catalog, listed: Catalog) -> tuple[dict[str, Room], dict[str, Room]]:
    """Return the removed rooms and the added rooms, each keyed by id."""
    old, new = ({room.id: room for room in catalog.offered} for catalog in (before, listed))
    return (
        {name: room for name, room in old.items() if name not in new},
        {name: room for name, room in new.items() if name not in old},
    )


def _number(room: Room) -> str:
    """Return a room's id without the building-name prefix, which each part of a joined room may have."""
    return "+".join(part.strip().removeprefix(f"{room.building} ") for part in room.id.split("+"))


def _are_alike(one: str, other: str) -> bool:
    """Return whether two ids contain the same numbers or, if `one` has none, one contains all words of the other."""
    if numbers := _NUMBERS.findall(spelling(one)):
        return numbers == _NUMBERS.findall(spelling(other))
    words, others = (set(_WORDS.findall(spelling(name))) for name in (one, other))
    return words <= others or others <= words
