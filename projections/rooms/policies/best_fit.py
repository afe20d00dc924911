"""The policy for requests with requirements such as capacity, features or meeting times (`requirements.Requirements`).

Labels are compared in normalized form (`name_matching.normalize_name`). A room's building and its id also count as
labels. Sets of rooms are bitmasks with one bit per catalog position.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from typing import Final, NamedTuple

from projections.rooms.domain.catalog import LAB, Catalog, positions_in
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.policies.base import BEST_FIT, Policy, RoomSelection


class RoomSearchArea(NamedTuple):
    """The rooms to search: those of one building or of the whole catalog, including joined (combined) rooms.

    They are stored as a bitmask, as positions in catalog order, and as positions sorted by capacity.
    """

    rooms: int
    positions: Sequence[int]
    by_seats: Sequence[int]


class CatalogIndex(NamedTuple):
    """Lookup tables for searching a catalog.

    `labelled` maps each label to its rooms. `seats` lists the distinct capacities in ascending order, and `with_seats`
    holds the rooms with at least each of those capacities.
    """

    everywhere: RoomSearchArea
    buildings: Sequence[RoomSearchArea]
    labs: int
    joined: int
    """A bitmask of the positions of the rooms that consist of parts."""
    labelled: Mapping[str, int]
    seats: Sequence[int]
    with_seats: Sequence[int]


@lru_cache(maxsize=16)
def catalog_index(catalog: Catalog) -> CatalogIndex:
    """Return the search index of a catalog. It is built on first use, because most terms never need one."""
    rooms = {position: room for position, room in enumerate(catalog.rooms) if position not in catalog.missing}
    labelled: defaultdict[str, int] = defaultdict(int)
    for position, room in rooms.items():
        for label in map(normalize_name, (room.id, room.building, *room.labels)):
            labelled[label] |= 1 << position
    buildings: list[list[int]] = [[] for _ in catalog.buildings]
    for position in rooms:
        buildings[catalog.building_at[position]].append(position)
    seats = sorted({room.seats for room in rooms.values()})

    def rooms_with_seats(min_seats: int) -> int:
        return _bitmask(position for position, room in rooms.items() if room.seats >= min_seats)

    return CatalogIndex(
        everywhere=_build_search_area(catalog, list(rooms)),
        buildings=[_build_search_area(catalog, positions) for positions in buildings],
        labs=_bitmask(position for position, room in rooms.items() if room.kind == LAB),
        joined=_bitmask(position for position, room in rooms.items() if room.parts),
        labelled=dict(labelled),
        seats=seats,
        with_seats=[rooms_with_seats(min_seats) for min_seats in seats],
    )


def _build_search_area(catalog: Catalog, positions: Sequence[int]) -> RoomSearchArea:
    return RoomSearchArea(
        _bitmask(positions), positions, sorted(positions, key=lambda position: catalog.rooms[position].seats)
    )


def _bitmask(positions: Iterable[int]) -> int:
    return sum(1 << position for position in positions)


def rooms_suitable_for(catalog: Catalog, fit: Requirements) -> int:
    """Return the rooms that have the required capacity and labels, whether free or not."""
    index = catalog_index(catalog)
    suitable_rooms = index.everywhere.rooms
    if fit.seats:
        capacity_index = bisect_left(index.seats, fit.seats)
        suitable_rooms = index.with_seats[capacity_index] if capacity_index < len(index.seats) else 0
    for need in fit.needs:
        suitable_rooms &= index.labelled.get(normalize_name(need), 0)
    return suitable_rooms


def reserved_for_others(catalog: Catalog, faculty_id: int, labs: int, fit: Requirements) -> int:
    """Return the suitable rooms, free or not, that are reserved for other faculties.

    Labs are included only if `labs` is not zero.
    """
    reserved_rooms = rooms_suitable_for(catalog, fit) & ~catalog.rooms_open_to(faculty_id)
    return reserved_rooms if labs else reserved_rooms & ~catalog_index(catalog).labs


def available_rooms(catalog: Catalog, free: int, fit: Requirements) -> int:
    """Return the free rooms that meet the requirements. A joined (combined) room is free if all its parts are."""
    suitable_rooms = rooms_suitable_for(catalog, fit)
    joined = suitable_rooms & catalog_index(catalog).joined
    for position in positions_in(joined):
        if catalog.bits[position] & ~free:
            joined ^= 1 << position
    return suitable_rooms & free & catalog.every | joined


class _RoomPool:
    """Candidate classrooms or labs, grouped by how well they match the request's preferences, best group first."""

    def __init__(self, catalog: Catalog, levels: Iterable[int], is_by_seats: bool) -> None:
        self._room_masks = catalog.bits
        self._orders_by_seats = is_by_seats
        self._room_masks_by_preference = [level for level in levels if level]
        self._rooms = sum(self._room_masks_by_preference)
        self._room_flags_by_preference_level = [
            f"{level:0{len(catalog.rooms)}b}"[::-1] for level in self._room_masks_by_preference
        ]  # faster to index than an int

    def has_at_least(self, count: int, area: RoomSearchArea) -> bool:
        """Return whether the search area `area` has at least `count` of these rooms, even if some of them overlap."""
        return (self._rooms & area.rooms).bit_count() >= count

    def best_rooms(self, count: int, area: RoomSearchArea) -> Sequence[_Ranked]:
        """Return up to `count` of the best rooms in the search area `area`, no two of which share physical space."""
        ranked_rooms: list[_Ranked] = []
        if not count:
            return ranked_rooms
        used_space, order = 0, area.by_seats if self._orders_by_seats else area.positions
        for level, flags in enumerate(self._room_flags_by_preference_level):
            for position in order:
                if flags[position] == "1" and not self._room_masks[position] & used_space:
                    used_space |= self._room_masks[position]
                    ranked_rooms.append((level, position))
                    if len(ranked_rooms) == count:
                        return ranked_rooms
        return ranked_rooms


_Ranked = tuple[int, int]
"""A room's preference level (0 is best) and its position."""


def best_fit(
    catalog: Catalog,
    free: int,
    classrooms: int,
    labs: int,
    partial: bool,
    fit: Requirements = ANY,
    department_rooms: int = 0,
) -> RoomSelection | None:
    """Choose among the free rooms that meet the requirements, or return None if the request must be denied.

    The criteria, in order of priority:

    1. rooms that match more preferences
    2. single rooms before joined rooms
    3. the `department_rooms` (`departments.preferred_department_rooms`)
    4. all rooms in one building, if a building has enough
    5. the smallest rooms if a capacity is required, otherwise catalog order

    Labs, mobile labs and partial proposals are handled as in `base.choose_with_mobile_labs` (requirement A7).
    """
    index = catalog_index(catalog)
    levels = preference_levels(index, available_rooms(catalog, free, fit), fit.wishes)
    levels = with_department_rooms_first(levels, department_rooms)
    if classrooms + labs == 1:
        return _choose_one_room(index, levels, bool(labs), fit.seats)
    classroom_pool = _RoomPool(catalog, (level & ~index.labs for level in levels), bool(fit.seats))
    lab_pool = _RoomPool(catalog, (level & index.labs for level in levels), bool(fit.seats))
    real_labs = lab_pool.best_rooms(labs, index.everywhere)
    classrooms_needed = classrooms + labs - len(real_labs)
    rooms = classroom_pool.best_rooms(classrooms_needed, index.everywhere)
    if len(rooms) < classrooms_needed:
        if not partial or not (rooms or real_labs):
            return None
        classrooms = min(classrooms, len(rooms))
    best_rooms: Sequence[Sequence[_Ranked]] = rooms, real_labs
    best_rooms = _choose_in_one_building(catalog, fit, (classroom_pool, lab_pool), best_rooms) or best_rooms
    ranked_classrooms, ranked_labs = best_rooms
    chosen_classrooms = tuple(sorted(position for _, position in ranked_classrooms))
    chosen_labs = tuple(sorted(position for _, position in ranked_labs))
    return RoomSelection(chosen_classrooms[:classrooms], chosen_labs, chosen_classrooms[classrooms:])


BY_FIT: Final = Policy(2, BEST_FIT, best_fit)


def choose_rooms(
    policy: Policy,
    catalog: Catalog,
    free: int,
    classrooms: int,
    labs: int,
    partial: bool,
    fit: Requirements | None,
    department_rooms: int,
) -> RoomSelection | None:
    """Choose rooms with `policy`, or with `best_fit` if the request has requirements (`fit`)."""
    if fit is None:
        return policy.choose(catalog, free, classrooms, labs, partial)
    return best_fit(catalog, free, classrooms, labs, partial, fit, department_rooms)


def preference_levels(index: CatalogIndex, found: int, wishes: Sequence[str]) -> Sequence[int]:
    """Rank rooms in groups: most matched preferences first, then individual rooms before joined (combined) ones."""
    if not wishes:
        return [found & ~index.joined, found & index.joined]
    rooms_by_match_count = [found]
    for preference in wishes:
        labelled = index.labelled.get(normalize_name(preference), 0)
        rooms_by_match_count = [
            with_one_fewer & labelled | with_same_count & ~labelled
            for with_one_fewer, with_same_count in zip(
                [0, *rooms_by_match_count], [*rooms_by_match_count, 0], strict=True
            )
        ]
    return [
        level
        for room_mask in reversed(rooms_by_match_count)
        for level in (room_mask & ~index.joined, room_mask & index.joined)
    ]


def with_department_rooms_first(levels: Sequence[int], department_rooms: int) -> Sequence[int]:
    """Split each group of equally ranked rooms into those of the request's departments and the others."""
    if not department_rooms:
        return levels
    return [rooms for level in levels for rooms in (level & department_rooms, level & ~department_rooms) if rooms]


def _choose_one_room(index: CatalogIndex, levels: Sequence[int], is_lab: bool, seats: int) -> RoomSelection | None:
    """Apply the criteria of `best_fit` to a request for one room, without searching every building."""
    labs = _best_level(levels, index.labs) if is_lab else 0
    best_rooms = labs or _best_level(levels, ~index.labs)
    if not best_rooms:
        return None
    if seats:
        # Drop the larger rooms. The smallest suitable capacity is usually free, so the loop ends early.
        for larger_rooms in index.with_seats[bisect_left(index.seats, seats) + 1 :]:
            if best_rooms & larger_rooms != best_rooms:
                best_rooms &= ~larger_rooms
                break
    for building in index.buildings:
        if rooms := best_rooms & building.rooms:
            break
    room = ((rooms & -rooms).bit_length() - 1,)
    if not is_lab:
        return RoomSelection(room, (), ())
    return RoomSelection((), room, ()) if labs else RoomSelection((), (), room)


def _best_level(levels: Sequence[int], rooms: int) -> int:
    """Return those of `rooms` that are in the first level that has any, or 0."""
    for level in levels:
        if level & rooms:
            return level & rooms
    return 0


def _choose_in_one_building(
    catalog: Catalog, requirements: Requirements, pools: Sequence[_RoomPool], overall_best: Sequence[Sequence[_Ranked]]
) -> Sequence[Sequence[_Ranked]] | None:
    """Return a selection within one building that is as good as `overall_best`, or None if there is none."""
    best_levels = [[level for level, _ in ranked] for ranked in overall_best]
    best_selection, fewest_seats = None, 0
    for area in catalog_index(catalog).buildings:
        if not all(pool.has_at_least(len(ranked), area) for pool, ranked in zip(pools, overall_best, strict=True)):
            continue
        rooms = [pool.best_rooms(len(ranked), area) for pool, ranked in zip(pools, overall_best, strict=True)]
        if [[level for level, _ in ranked] for ranked in rooms] != best_levels:
            continue
        if not requirements.seats:
            return rooms
        seats = sum(catalog.rooms[position].seats for ranked in rooms for _, position in ranked)
        if best_selection is None or seats < fewest_seats:
            best_selection, fewest_seats = rooms, seats
    return best_selection
