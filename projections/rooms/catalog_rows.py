"""Rooms, and the formats in which events store a catalog.

Version 1 stores plain rows. Catalogs that need more use a string table, which holds each building, kind and label once,
and rows that index into it.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any, Final, NamedTuple, TypeAlias

Row: TypeAlias = tuple[Any, ...]


class OwningFaculty(NamedTuple):
    """A faculty for which rooms are reserved. Requests are matched by id; the name is only for display."""

    faculty_id: int
    faculty: str

    def __str__(self) -> str:
        return self.faculty


class Room(NamedTuple):
    """A room in a catalog.

    - `kind`: `classroom` or `lab`
    - `seats`: the capacity, 0 if unknown
    - `labels`: features that a request can require or prefer, such as equipment
    - `parts`: for a joined room, the ids of the single rooms that it combines
    - `kept_for`: the only faculties whose programs may get the room; empty for all. A joined room has the restrictions
      of its parts
    """

    id: str
    kind: str
    building: str
    seats: int
    labels: tuple[str, ...] = ()
    parts: tuple[str, ...] = ()
    kept_for: tuple[OwningFaculty, ...] = ()


class CatalogRows(NamedTuple):
    """A serialized catalog, with one row per room in position order.

    If the string table `words` is not empty, a row's kind, building and labels are indexes into it, and its parts are
    positions. `missing` lists the positions of rooms removed from the term. `kept` lists each faculty's id, its name
    and the positions of the rooms reserved for it.
    """

    rooms: tuple[Row, ...]
    words: tuple[str, ...] = ()
    missing: tuple[int, ...] = ()
    kept: tuple[tuple[int, str, tuple[int, ...]], ...] = ()

    def to_plain(self) -> tuple[Any, ...]:
        """Return the fields as a tuple, omitting empty trailing fields that older versions do not have."""
        if self.kept:
            return tuple(self)
        return self[:-1] if self.words else (self.rooms,)


PLAIN_FIELDS: Final = 4
"""The number of fields per room in the version 1 format."""


def plain_rows(rooms: Iterable[Room]) -> CatalogRows:
    """Serialize rooms in the version 1 format, which has no labels, parts or `kept_for`."""
    return CatalogRows(tuple(room[:PLAIN_FIELDS] for room in rooms))


def rows_of(rooms: Sequence[Room], missing: Iterable[int]) -> CatalogRows:
    """Serialize rooms in the string table format, which can hold every field."""
    words: dict[str, int] = {}
    place = {room.id: position for position, room in enumerate(rooms)}
    rows = tuple(
        (
            room_id, words.setdefault(kind, len(words)), words.setdefault(building, len(words)), seats,
            tuple(words.setdefault(label, len(words)) for label in labels), tuple(place[part] for part in parts),
        )
        for room_id, kind, building, seats, labels, parts, _ in rooms
    )  # fmt: skip
    kept = tuple((*faculty, positions) for faculty, positions in kept_rooms(rooms))
    return CatalogRows(rows, tuple(words), tuple(sorted(missing)), kept)


def kept_rooms(rooms: Iterable[Room]) -> Iterable[tuple[OwningFaculty, tuple[int, ...]]]:
    """Return each faculty that has reserved rooms, with the positions of those rooms."""
    kept: dict[OwningFaculty, list[int]] = {}
    for position, room in enumerate(rooms):
        for faculty in room.kept_for:
            kept.setdefault(faculty, []).append(position)
    return [(faculty, tuple(positions)) for faculty, positions in sorted(kept.items())]


def rooms_of(rows: CatalogRows) -> tuple[Room, ...]:
    """Deserialize rooms from either format."""
    rooms, words, _, kept = rows
    if not words:
        return tuple(Room(*row) for row in rooms)
    kept_for: dict[int, tuple[OwningFaculty, ...]] = {}
    for faculty_id, faculty, positions in kept:
        for position in positions:
            kept_for[position] = (*kept_for.get(position, ()), OwningFaculty(faculty_id, faculty))
    return tuple(
        Room(room_id, words[kind], words[building], seats, tuple(words[label] for label in labels),
             tuple(rooms[part][0] for part in parts), kept_for.get(position, ()))
        for position, (room_id, kind, building, seats, labels, parts) in enumerate(rooms)
    )  # fmt: skip
