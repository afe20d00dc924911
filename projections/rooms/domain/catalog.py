"""Rooms, buildings, the catalog that lists them (requirement A1), and the format in which events store a catalog.

A room has a stable id, a kind, a building, a capacity and features.

A room's index in its catalog is its *position*. Events refer to rooms by position, and a set of rooms is a bitmask with
one bit per position. A *joined* room is a combination of several *single* rooms. Single rooms are in the order of the
imported list, followed by joined rooms. When a term's list is replaced, existing rooms keep their positions and new
rooms are appended.

Version 1 stores plain rows. Catalogs that need more use a string table, which holds each building, kind and label once,
and rows that index into it.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache, reduce
from hashlib import sha256
from operator import or_
from typing import Any, Final, NamedTuple, TypeAlias

import msgpack

from es.limits import ENTRY_BYTES_MAX
from es.name_validation import find_name_error, is_name
from projections.rooms.domain.limits import BUILDINGS_MAX, DEPARTMENTS_MAX, LABELS_MAX, ROOMS_MAX

Row: TypeAlias = tuple[Any, ...]

CLASSROOM: Final = "classroom"
LAB: Final = "lab"
KINDS: Final = (CLASSROOM, LAB)
SEATS_MAX: Final = 10_000

NO_BUILDING: Final = "Campus"
"""The building assigned to all rooms if their list names no buildings."""

ALL_ROOMS: Final = -1
"""A bitmask that contains every room of any catalog."""

_CATALOG_BYTES_MAX = ENTRY_BYTES_MAX - 64
"""A catalog and its id must fit into one event."""

_DEPARTMENT_PREFIX: Final = "department|"
"""Marks a department among a room's stored labels, so that older releases can read the catalog.

Lists and forms split features at `|`, so no feature begins with it.
"""

_BITS: Final = tuple(1 << position for position in range(ROOMS_MAX))
"""The bitmask of each position, shared by all catalogs to save memory."""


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
    - `departments`: the subjects or faculties whose sections prefer the room. They are not features
    """

    id: str
    kind: str
    building: str
    seats: int
    labels: tuple[str, ...] = ()
    parts: tuple[str, ...] = ()
    kept_for: tuple[OwningFaculty, ...] = ()
    departments: tuple[str, ...] = ()

    def with_stored_labels(self) -> Room:
        """Return the room as it is stored: with its departments among its labels."""
        if not self.departments:
            return self
        marked = (_DEPARTMENT_PREFIX + department for department in self.departments)
        return self._replace(labels=(*self.labels, *marked), departments=())

    def with_separate_departments(self) -> Room:
        """Reverse `with_stored_labels`."""
        marked = [label for label in self.labels if label.startswith(_DEPARTMENT_PREFIX)]
        if not marked:
            return self
        departments = (label.removeprefix(_DEPARTMENT_PREFIX) for label in marked)
        labels = tuple(label for label in self.labels if label not in marked)
        return self._replace(labels=labels, departments=(*self.departments, *departments))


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
        return (self.rooms, self.words, self.missing) if self.words else (self.rooms,)


PLAIN_FIELDS: Final = 4
"""The number of fields per room in the version 1 format."""


def serialize_rooms_v1(rooms: Iterable[Room]) -> CatalogRows:
    """Serialize rooms in the version 1 format, which omits labels, joined rooms and faculty restrictions."""
    return CatalogRows(tuple((room_id, kind, building, seats) for room_id, kind, building, seats, *_ in rooms))


def serialize_rooms(rooms: Sequence[Room], missing: Iterable[int]) -> CatalogRows:
    """Serialize rooms with all their fields, storing each repeated string once in a string table."""
    words: dict[str, int] = {}
    position_by_id = {room.id: position for position, room in enumerate(rooms)}
    rows = tuple(
        (
            room_id,
            words.setdefault(kind, len(words)),
            words.setdefault(building, len(words)),
            seats,
            tuple(words.setdefault(label, len(words)) for label in labels),
            tuple(position_by_id[part] for part in parts),
        )
        for room_id, kind, building, seats, labels, parts, *_ in map(Room.with_stored_labels, rooms)
    )
    reservations = tuple((*faculty, positions) for faculty, positions in reserved_rooms_by_faculty(rooms))
    return CatalogRows(rows, tuple(words), tuple(sorted(missing)), reservations)


def reserved_rooms_by_faculty(rooms: Iterable[Room]) -> Iterable[tuple[OwningFaculty, tuple[int, ...]]]:
    """Return each faculty that has reserved rooms, with the positions of those rooms."""
    positions_by_faculty: dict[OwningFaculty, list[int]] = {}
    for position, room in enumerate(rooms):
        for faculty in room.kept_for:
            positions_by_faculty.setdefault(faculty, []).append(position)
    return [(faculty, tuple(positions)) for faculty, positions in sorted(positions_by_faculty.items())]


def deserialize_rooms(rows: CatalogRows) -> tuple[Room, ...]:
    """Deserialize rooms that were stored by `serialize_rooms_v1` or `serialize_rooms`."""
    rooms, words, _, reservations = rows
    if not words:
        return tuple(Room(*row) for row in rooms)
    kept_for: dict[int, tuple[OwningFaculty, ...]] = {}
    for faculty_id, faculty, positions in reservations:
        for position in positions:
            kept_for[position] = (*kept_for.get(position, ()), OwningFaculty(faculty_id, faculty))
    return tuple(
        Room(
            id=room_id,
            kind=words[kind],
            building=words[building],
            seats=seats,
            labels=tuple(words[label] for label in labels),
            parts=tuple(rooms[part][0] for part in parts),
            kept_for=kept_for.get(position, ()),
        ).with_separate_departments()
        for position, (room_id, kind, building, seats, labels, parts) in enumerate(rooms)
    )


def positions_in(rooms: int) -> Iterator[int]:
    """Yield the catalog position of each room in a bitmask, in ascending order."""
    while rooms:
        yield (rooms & -rooms).bit_length() - 1
        rooms &= rooms - 1


class Building(NamedTuple):
    """A building's classrooms and labs, as bitmasks with one bit per room. Joined rooms are excluded.

    Both bitmasks are shifted right by `base`, the catalog position of the building's first room.
    """

    name: str
    base: int
    classrooms: int
    labs: int


class CatalogInvalid(ValueError):
    """Raised when rooms do not form a valid catalog. `problems` has one message per problem, in row order."""

    def __init__(self, problems: list[str]) -> None:
        super().__init__("; ".join(problems))
        self.problems = tuple(problems)


@dataclass(slots=True, frozen=True, eq=False)
class Catalog:
    """An immutable list of rooms with precomputed bitmasks for fast searches.

    Create one with `in_given_order`, `of`, `with_room_list` or `from_rows`. A position is a room's index in the
    catalog. A joined room combines several single rooms.

    - `rooms`, `ids`: indexed by position, including joined and missing rooms
    - `missing`: positions of rooms that were removed from the term; they are never allocated
    - `every`, `classrooms`, `labs`: bitmasks of the single rooms that are not missing
    - `total`, `labs_total`: the number of rooms in `every` and `labs`
    - `bits`: for each position, the single rooms that the room occupies
    - `is_joined`: whether the catalog has any joined room
    - `building_at`: for each position, the index in `buildings`
    - `building_from`: for each position, the lowest building index of any single room at or after it
    - `kept`: the rooms that are reserved for specific faculties, including joined rooms
    - `kept_for`: the reserved rooms by faculty id
    """

    catalog_id: str
    rooms: tuple[Room, ...]
    ids: tuple[str, ...]
    bits: tuple[int, ...]
    every: int
    classrooms: int
    labs: int
    total: int
    labs_total: int
    buildings: tuple[Building, ...]
    building_at: tuple[int, ...]
    building_from: tuple[int, ...]
    missing: frozenset[int]
    is_joined: bool
    kept: int
    kept_for: Mapping[int, int]

    @staticmethod
    def in_given_order(rooms: Iterable[Room]) -> Catalog:
        """Build a catalog in the order of `rooms`, with joined (combined) rooms last. Raises CatalogInvalid."""
        return _validate_and_build(tuple(sorted(rooms, key=lambda room: bool(room.parts))), frozenset())

    @staticmethod
    def of(rooms: Iterable[Room]) -> Catalog:
        """Build a catalog sorted by building and id. Raises CatalogInvalid.

        The same rooms produce the same `catalog_id` in any input order.
        """
        return _validate_and_build(tuple(sorted(rooms, key=_sort_key)), frozenset())

    @staticmethod
    def from_rows(rows: CatalogRows) -> Catalog:
        """Rebuild a catalog from its stored `rows`."""
        return _build(deserialize_rooms(rows), frozenset(rows.missing), _catalog_id_of(rows))

    def with_room_list(self, listed: Catalog, renamed: Mapping[str, str] | None = None) -> Catalog:
        """Return the catalog that results from replacing this catalog's rooms with those of `listed`.

        Existing rooms keep their positions, new rooms are appended, and rooms that are no longer listed become missing.
        `renamed` maps old ids to new ids. A missing room that has one of the new ids takes the old id in exchange.
        Raises CatalogInvalid.
        """
        renamed = renamed or {}
        names = {new_id: old_id for old_id, new_id in renamed.items()} | dict(renamed)
        offered_rooms = {room.id: room for room in listed.current_rooms}
        rooms = []
        for room in self.rooms:
            renamed_room = room
            if room.parts or room.id in names:
                parts = tuple(names.get(part, part) for part in room.parts)
                renamed_room = room._replace(id=names.get(room.id, room.id), parts=parts)
            rooms.append(offered_rooms.pop(renamed_room.id, renamed_room))
        listed_ids = {room.id for room in listed.current_rooms}
        missing_positions = frozenset(position for position, room in enumerate(rooms) if room.id not in listed_ids)
        return _validate_and_build((*rooms, *offered_rooms.values()), missing_positions)

    def has_unchanged_room(self, position: int, before: Catalog) -> bool:
        """Return whether the room at `position` in the older catalog `before` is still listed and unchanged.

        Only its kind (classroom or lab) and the rooms that it combines are compared.
        """
        kind, parts = self.rooms[position].kind, self.bits[position]
        return position not in self.missing and (kind, parts) == (before.rooms[position].kind, before.bits[position])

    @property
    def current_rooms(self) -> Sequence[Room]:
        """The rooms that have not been removed from the term."""
        if not self.missing:
            return self.rooms
        return [room for position, room in enumerate(self.rooms) if position not in self.missing]

    @property
    def single_rooms(self) -> Sequence[Room]:
        """The individual rooms still in the term, without joined rooms (combinations of several rooms)."""
        return [room for room in self.current_rooms if not room.parts]

    def count_single_rooms(self, positions: tuple[int, ...]) -> int:
        """Count the individual rooms at these catalog positions.

        A joined room counts once per room that it combines.
        """
        return sum(len(self.rooms[position].parts) or 1 for position in positions)

    def rooms_open_to(self, faculty_id: int) -> int:
        """Return the bitmask of rooms that a faculty may use. Bits beyond the last room are also set."""
        return ~self.kept | self.kept_for.get(faculty_id, 0)

    def owning_faculties(self, rooms: int) -> tuple[str, ...]:
        """Return the names of the faculties for which any of these rooms is reserved."""
        room_owners = (self.rooms[position].kept_for for position in positions_in(rooms & self.kept))
        return tuple(dict.fromkeys(faculty.faculty for faculties in room_owners for faculty in faculties))

    @property
    def is_sample(self) -> bool:
        """Whether this is the built-in sample catalog."""
        return self.catalog_id == default_catalog().catalog_id

    @property
    def rows(self) -> CatalogRows:
        """The catalog in the format stored in its event."""
        return _serialize_in_oldest_format(self.rooms, self.missing)

    def names(self, positions: tuple[int, ...]) -> tuple[str, ...]:
        """Return the ids of the rooms at these catalog positions."""
        ids = self.ids
        return tuple([ids[position] for position in positions]) if positions else ()

    def mask(self, positions: Iterable[int]) -> int:
        """Return the bitmask of the rooms at these catalog positions, with joined rooms expanded into their parts."""
        bits = self.bits
        rooms = 0
        for position in positions:
            rooms = rooms | bits[position] if rooms else bits[position]  # a single room's bitmask stays shared
        return rooms


def _sort_key(room: Room) -> tuple[bool, str, str]:
    return bool(room.parts), room.building, room.id


def _serialize_in_oldest_format(rooms: tuple[Room, ...], missing_positions: frozenset[int]) -> CatalogRows:
    """Serialize rooms, in the version 1 format if possible so that older releases can read them."""
    is_plain = not missing_positions and not any(any(room[PLAIN_FIELDS:]) for room in rooms)
    return (
        serialize_rooms_v1(rooms)
        if is_plain and list(rooms) == sorted(rooms, key=_sort_key)
        else serialize_rooms(rooms, sorted(missing_positions))
    )


def _pack(rows: CatalogRows) -> bytes:
    data: bytes = msgpack.packb(rows.to_plain() if rows.words else rows.rooms)
    return data


def _catalog_id_of(rows: CatalogRows) -> str:
    return sha256(_pack(rows)).hexdigest()[:32]


def _validate_and_build(rooms: tuple[Room, ...], missing_positions: frozenset[int]) -> Catalog:
    if problems := [*_find_size_limit_errors(rooms), *_find_joined_room_errors(rooms, missing_positions)]:
        raise CatalogInvalid(problems)
    rows = _serialize_in_oldest_format(rooms, missing_positions)
    if (size_bytes := len(_pack(rows))) > _CATALOG_BYTES_MAX:
        raise CatalogInvalid([f"the catalog is too large: {size_bytes} bytes, but the limit is {_CATALOG_BYTES_MAX}"])
    return _build(rooms, missing_positions, _catalog_id_of(rows))


def _find_size_limit_errors(rooms: tuple[Room, ...]) -> Iterable[str]:
    if not 0 < len(rooms) <= ROOMS_MAX:
        yield f"a catalog must have 1 to {ROOMS_MAX} rooms, not {len(rooms)}"
    seen_ids: set[str] = set()
    for room in rooms:
        if room.id in seen_ids:
            yield f"room id {room.id!r} occurs twice"
        seen_ids.add(room.id)
    if len({room.building for room in rooms}) > BUILDINGS_MAX:
        yield f"a catalog can have at most {BUILDINGS_MAX} buildings"


def _find_joined_room_errors(rooms: tuple[Room, ...], missing_positions: frozenset[int]) -> Iterable[str]:
    """Yield an error message for each invalid joined room (a combination of rooms), ignoring removed rooms."""
    offered_rooms = [room for position, room in enumerate(rooms) if position not in missing_positions]
    single_rooms = {room.id: room for room in offered_rooms if not room.parts}
    for room in offered_rooms:
        if not room.parts:
            continue
        if len(set(room.parts)) != len(room.parts) or len(room.parts) < 2:
            yield f"joined room {room.id!r} needs two or more different parts"
        for part in room.parts:
            if part not in single_rooms:
                yield f"part {part!r} of joined room {room.id!r} is not a single room in the list"
            elif single_rooms[part].kind != room.kind:
                yield f"part {part!r} of joined room {room.id!r} is a {single_rooms[part].kind}, not a {room.kind}"


def _build(rooms: tuple[Room, ...], missing_positions: frozenset[int], catalog_id: str) -> Catalog:
    ids = tuple(room.id for room in rooms)
    bits = _BITS[: len(rooms)]
    if is_joined := any(room.parts for room in rooms):
        position_by_id = {room_id: position for position, room_id in enumerate(ids)}
        bits = tuple(
            sum(_BITS[position_by_id[part]] for part in room.parts) or bit
            for room, bit in zip(rooms, bits, strict=True)
        )
    single_positions = [
        position for position, room in enumerate(rooms) if not room.parts and position not in missing_positions
    ]
    all_rooms = sum(bits[position] for position in single_positions)
    labs = sum(bits[position] for position in single_positions if rooms[position].kind == LAB)
    kept_for: dict[int, int] = {}
    for faculty, positions in reserved_rooms_by_faculty(rooms):
        reserved_rooms = sum(_BITS[position] for position in positions)
        kept_for[faculty.faculty_id] = kept_for.get(faculty.faculty_id, 0) | reserved_rooms
    index: dict[str, int] = {}
    building_at = tuple(index.setdefault(room.building, len(index)) for room in rooms)
    return Catalog(
        catalog_id=catalog_id,
        rooms=rooms,
        ids=ids,
        bits=bits,
        every=all_rooms,
        classrooms=all_rooms ^ labs,
        labs=labs,
        total=len(single_positions),
        labs_total=labs.bit_count(),
        buildings=tuple(_build_buildings(index, building_at, all_rooms, labs)),
        building_at=building_at,
        building_from=_lowest_building_from_position(building_at, all_rooms),
        missing=missing_positions,
        is_joined=is_joined,
        kept=reduce(or_, kept_for.values(), 0),
        kept_for=kept_for,
    )


def _build_buildings(
    names: Iterable[str], building_at: tuple[int, ...], all_rooms: int, labs: int
) -> Iterable[Building]:
    room_masks = [0] * len(set(building_at))
    for position, building in enumerate(building_at):
        room_masks[building] |= _BITS[position]
    for name, members in zip(names, room_masks, strict=True):
        room_mask = members & all_rooms
        base = max((room_mask & -room_mask).bit_length() - 1, 0)
        yield Building(name, base, (room_mask & ~labs) >> base, (room_mask & labs) >> base)


def _lowest_building_from_position(building_at: tuple[int, ...], all_rooms: int) -> tuple[int, ...]:
    lowest_index = len(building_at)
    building_indexes = []
    for position in range(len(building_at) - 1, -1, -1):
        if all_rooms >> position & 1:
            lowest_index = min(lowest_index, building_at[position])
        building_indexes.append(lowest_index)
    return tuple(reversed(building_indexes))


def room_error(room: Room, seats: str | None = None) -> str | None:
    """Return an error message if a room is invalid, otherwise None. `seats` is the capacity as written in the input."""
    for name in ("id", "kind", "building"):
        if not is_name(value := getattr(room, name)):
            return f"{name} {find_name_error(value)}"
    if room.kind not in KINDS:
        return f"kind is {room.kind!r}, it must be one of {', '.join(KINDS)}"
    if not 0 <= room.seats <= SEATS_MAX:
        return f"seats is {room.seats if seats is None else seats!r}, it must be a number from 0 to {SEATS_MAX}"
    if len(room.labels) > LABELS_MAX:
        return f"it has {len(room.labels)} labels, at most {LABELS_MAX} are allowed"
    if len(room.departments) > DEPARTMENTS_MAX:
        return f"it has {len(room.departments)} departments, at most {DEPARTMENTS_MAX} are allowed"
    for department in room.departments:
        if not is_name(department):
            return f"department {department!r} {find_name_error(department)}"
    return next((f"label {label!r} {find_name_error(label)}" for label in room.labels if not is_name(label)), None)


@cache
def default_catalog() -> Catalog:
    """Return the sample catalog: 380 classrooms and 60 labs in 10 buildings (requirement A1).

    The ids are B01-C01 … B10-C38 and B01-L01 … B10-L06.
    """
    rooms = []
    for building in (f"B{number:02d}" for number in range(1, 11)):
        rooms += [Room(f"{building}-C{number:02d}", CLASSROOM, building, 40) for number in range(1, 39)]
        rooms += [Room(f"{building}-L{number:02d}", LAB, building, 24) for number in range(1, 7)]
    return Catalog.of(rooms)
