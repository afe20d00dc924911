"""The checker's own view of a room catalog, built from the log."""

from collections.abc import Iterable, Mapping, Set
from typing import Any, NamedTuple

from projections.rooms import events
from projections.rooms.domain.name_matching import normalize_name


class CheckedCatalog(NamedTuple):
    """The checker's own view of a catalog.

    `order` lists the room ids in catalog order. `kinds` maps each individual room to `classroom` or `lab`, `parts` maps
    each joined room (several rooms used as one) to its parts, and `owners` holds the ids of the faculties that each
    room is reserved for.
    """

    order: list[str]
    kinds: dict[str, str]
    parts: dict[str, tuple[str, ...]]
    labs: Set[str]
    seats: dict[str, int]
    labels: dict[str, Set[str]]
    owners: dict[str, set[int]]


def with_current_names(rooms: Iterable[Any], names: Mapping[str, str]) -> tuple[Any, ...]:
    """Replace former room names with current ones, recursing into nested tuples."""
    return tuple(
        with_current_names(item, names) if isinstance(item, tuple) else names.get(item, item) for item in rooms
    )


def build_catalog_from_event(event: events.CatalogAdopted) -> CheckedCatalog:
    """Build the checker's catalog from a CatalogAdopted event, resolving indexes into its string table (`words`)."""
    order = [row[0] for row in event.rooms]
    kinds, parts = {row[0]: row[1] for row in event.rooms}, {}
    if event.words:
        offered_rows = [row for position, row in enumerate(event.rooms) if position not in event.missing]
        kinds = {row[0]: event.words[row[1]] for row in offered_rows if not row[5]}
        parts = {row[0]: tuple(order[part] for part in row[5]) for row in offered_rows if row[5]}
    labs = {room for room, kind in kinds.items() if kind == "lab"}
    words = {
        row[0]: {row[0], *_resolve_strings(event, (row[2], *(row[4] if event.words else ())))} for row in event.rooms
    }
    labels: dict[str, Set[str]] = {room: {normalize_name(word) for word in texts} for room, texts in words.items()}
    owners: dict[str, set[int]] = {}
    for faculty_id, _, positions in event.kept:
        for position in positions:
            owners.setdefault(order[position], set()).add(faculty_id)
    return CheckedCatalog(
        order=order,
        kinds=kinds,
        parts=parts,
        labs=labs,
        seats={row[0]: row[3] for row in event.rooms},
        labels=labels,
        owners=owners,
    )


def find_changed_rooms(old: CheckedCatalog, new: CheckedCatalog, names: Mapping[str, str]) -> set[str]:
    """Return the old ids of the rooms that a new catalog lacks, or lists with another position, kind or parts."""
    positions = {room: position for position, room in enumerate(new.order)}
    changed_rooms = set()
    for position, room in enumerate(old.order):
        name = names.get(room, room)
        definition = position, old.kinds.get(room), with_current_names(old.parts.get(room, ()), names)
        if definition != (positions.get(name), new.kinds.get(name), new.parts.get(name, ())):
            changed_rooms.add(room)
    return changed_rooms


def find_misrecorded_renames(old: CheckedCatalog, new: CheckedCatalog, renamed: Set[int]) -> list[str]:
    """Return the rooms whose position has another name although it is not `renamed`, or the same one although it is."""
    wrong_rooms = []
    for position, room in enumerate(old.order):
        is_listed = room in old.kinds or room in old.parts
        has_other_name = new.order[position : position + 1] != [room]
        if (is_listed and has_other_name) != (position in renamed):
            wrong_rooms.append(room)
    return wrong_rooms


def _resolve_strings(event: events.CatalogAdopted, texts: Iterable[Any]) -> list[str]:
    return [event.words[word] if event.words else word for word in texts]
