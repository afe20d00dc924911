"""Choose rooms for a group that may be spread over several, such as an exam."""

from collections.abc import Mapping, Sequence
from functools import lru_cache
from itertools import accumulate
from typing import Final

from projections.rooms.domain.catalog import LAB, Catalog, Room
from projections.rooms.domain.headcount import seats_in
from projections.rooms.domain.name_matching import name_sort_key
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.policies.base import RoomSelection
from projections.rooms.policies.best_fit import available_rooms, best_fit, catalog_index, rooms_suitable_for

_ROOMS_MAX: Final = 100
"""Maximum size of a proposal, which bounds the search if the number of people is mistyped."""


def total_seats(rooms: Sequence[Room]) -> int:
    return sum(room.seats for room in rooms)


def rooms_for_headcount(
    catalog: Catalog,
    free: int,
    fit: Requirements,
    people: int,
    kept: Sequence[int] = (),
    room_counts: tuple[int, int] = (0, 0),
) -> list[int]:
    """Return the positions of rooms that seat `people`, or as many of them as possible.

    1. If the `kept` rooms suffice, keep them.
    2. Otherwise take one room that seats everyone.
    3. Otherwise add the fewest rooms, and drop those that they make unnecessary.

    `free` includes the kept rooms. `room_counts` are the requested classrooms and labs; only their kinds matter.
    """
    if seats_in(catalog, kept) >= people:
        return list(kept)
    classrooms, labs = room_counts
    lab_mask = catalog_index(catalog).labs
    suitable = available_rooms(catalog, free, fit._replace(seats=max(fit.seats, 1))) & (-1 if labs else ~lab_mask)
    of_own_kind = suitable & lab_mask if labs and not classrooms else suitable
    preferred = of_own_kind & rooms_suitable_for(catalog, Requirements(needs=fit.wishes))
    positions = _positions_by_preference(catalog)
    kept_rooms = [catalog.rooms[position] for position in kept]
    apart = available_rooms(catalog, ~catalog.mask(kept), ANY)
    for mask in dict.fromkeys((preferred, of_own_kind, suitable)):
        if large_enough := mask & rooms_suitable_for(catalog, Requirements(seats=people)):
            return [positions[_rooms_in(catalog, large_enough)[0]]]
        others = _rooms_in(catalog, mask & apart)
        rooms = kept_rooms + fewest_rooms(catalog, others, people - total_seats(kept_rooms), near=kept_rooms)
        if total_seats(rooms) < people and kept:  # a kept room may block a joined room or parts with more seats
            rooms = max(rooms, fewest_rooms(catalog, _rooms_in(catalog, mask), people), key=total_seats)
        if total_seats(rooms) >= people:
            break
    for room in sorted(rooms, key=lambda room: room.seats):
        if total_seats(rooms) - room.seats >= people:
            rooms.remove(room)
    return [positions[room] for room in rooms]


@lru_cache(maxsize=16)
def _positions_by_preference(catalog: Catalog) -> dict[Room, int]:
    """Return each room's position: smallest first, labs last."""
    rooms = {catalog.rooms[position]: position for position in catalog_index(catalog).everywhere.positions}
    order = sorted(rooms, key=lambda room: (room.kind == LAB, room.seats, name_sort_key(room.id)))
    return {room: rooms[room] for room in order}


def _rooms_in(catalog: Catalog, mask: int) -> list[Room]:
    return [room for room, position in _positions_by_preference(catalog).items() if mask >> position & 1]


@lru_cache(maxsize=16)
def _spaces(catalog: Catalog) -> dict[Room, int]:
    return {room: catalog.bits[position] for room, position in _positions_by_preference(catalog).items()}


def choose_by_fit(
    catalog: Catalog, free: int, classrooms: int, labs: int, partial: bool, fit: Requirements, department_rooms: int = 0
) -> RoomSelection | None:
    """Choose rooms like `best_fit`, also for a spread request."""
    if classrooms or labs:
        return best_fit(catalog, free, classrooms, labs, partial, fit, department_rooms)
    rooms = rooms_for_headcount(catalog, free, fit, fit.headcount)
    is_granted = rooms and (partial or seats_in(catalog, rooms) >= fit.headcount)
    return RoomSelection(tuple(sorted(rooms)), (), ()) if is_granted else None


def fewest_rooms(catalog: Catalog, candidates: Sequence[Room], people: int, near: Sequence[Room] = ()) -> list[Room]:
    """Return the fewest candidates that seat `people` and share no space, or else those with the most seats.

    One building, which is that of the rooms in `near`, is preferred if it needs no additional room. `candidates` are
    in order of preference.
    """
    spaces = _spaces(catalog)
    if total_seats(largest := _largest_rooms(candidates, spaces, people)) < people:
        return list(largest)
    buildings: dict[str, list[Room]] = {}
    for room in candidates:
        buildings.setdefault(room.building, []).append(room)

    def cost(rooms: list[Room]) -> tuple[int, ...]:
        labs = sum(room.kind == LAB for room in rooms)
        return len(rooms), len({room.building for room in (*rooms, *near)}), labs, total_seats(rooms)

    proposals = []
    for area in (*buildings.values(), candidates):
        if sum(sorted([room.seats for room in area])[-len(largest) :]) < people:
            continue  # it would need an additional room
        chosen = {room.id for room in (largest if area is candidates else _largest_rooms(area, spaces, people))}
        rooms = [room for room in reversed(area) if room.id in chosen]
        if total_seats(rooms) < people:
            continue
        # Leave labs and the largest halls to others, as far as the spare seats allow.
        for index in range(len(rooms)):
            others = rooms[:index] + rooms[index + 1 :]
            used = sum(spaces[room] for room in others)
            missing_seats = people - total_seats(others)
            rooms[index] = next(room for room in area if room.seats >= missing_seats and not spaces[room] & used)
        proposals.append(rooms)
    return min(proposals, key=cost)


def _largest_rooms(candidates: Sequence[Room], spaces: Mapping[Room, int], people: int) -> tuple[Room, ...]:
    """Return a shortest selection that seats `people`, or else the one with the most seats.

    A greedy choice fails if parts seat more than their joined room.
    """
    # The search visits `order` backward: each part after its last joined room, so that few conflicts are open at once.
    order = dict[Room, None]()
    for joined in sorted((room for room in candidates if room.parts), key=spaces.__getitem__):
        order |= dict.fromkeys([*(room for room in candidates if room.id in joined.parts), joined])
    # Of the rooms that share no space, only the largest can be needed.
    separate = sorted((room for room in candidates if room not in order), key=lambda room: room.seats)[::-1]
    running_totals = accumulate(room.seats for room in separate)
    needed_count = 1 + sum(seats < people for seats in running_totals)
    del separate[min(_ROOMS_MAX, needed_count) :]
    steps, later_space = [], 0
    for room in order:
        steps.append((room, later_space))
        later_space |= spaces[room]
    # The selection with the most seats, by its number of rooms and the space that it denies to later candidates.
    best: dict[tuple[int, int], tuple[int, tuple[Room, ...]]] = {}
    seat_totals = accumulate((room.seats for room in separate), initial=0)
    for count, seats in enumerate(seat_totals):
        best[count, 0] = seats, tuple(separate[:count])
    for room, later_space in reversed(steps):
        previous, best = best, {}
        for (count, used), (seats, rooms) in previous.items():
            options = [(used, seats, rooms)]
            if seats < people and count < _ROOMS_MAX and not used & spaces[room]:
                options.append((used | spaces[room], seats + room.seats, (*rooms, room)))
            for space, total, selection in options:
                key = len(selection), space & later_space
                if key not in best or total > best[key][0]:
                    best[key] = total, selection
    return min(best.values(), key=lambda choice: (max(people - choice[0], 0), len(choice[1])))[1]
