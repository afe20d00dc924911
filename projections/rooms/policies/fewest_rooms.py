"""Internal: propose several rooms for a group that fits in no single room, such as an exam."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from projections.rooms.domain.catalog import LAB, Catalog, Room

_ROOMS_MAX: Final = 100
"""Maximum size of a proposal, which bounds the search if the number of people is mistyped."""


def total_seats(rooms: Sequence[Room]) -> int:
    return sum(room.seats for room in rooms)


def fewest_rooms(catalog: Catalog, candidates: Sequence[Room], people: int) -> list[Room]:
    """Return the fewest candidates that seat `people` and share no space, or [] if there are not enough.

    One building is preferred if it needs no additional room. `candidates` are in order of preference.
    """
    spaces = dict(zip(catalog.rooms, catalog.bits, strict=True))
    buildings: dict[str, list[Room]] = {}
    for room in candidates:
        buildings.setdefault(room.building, []).append(room)

    def cost(rooms: list[Room]) -> tuple[int, ...]:
        labs = sum(room.kind == LAB for room in rooms)
        return len(rooms), len({room.building for room in rooms}), labs, total_seats(rooms)

    proposals = []
    for area in (*buildings.values(), candidates):
        rooms = sorted(_largest_rooms(area, spaces, people), key=area.index, reverse=True)
        # Leave labs and the largest halls to others, as far as the spare seats allow.
        for index in range(len(rooms)):
            others = rooms[:index] + rooms[index + 1 :]
            used, missing_seats = sum(spaces[room] for room in others), people - total_seats(others)
            rooms[index] = next(room for room in area if room.seats >= missing_seats and not spaces[room] & used)
        proposals.append(rooms)
    return min(filter(None, proposals), key=cost, default=[])


def _largest_rooms(candidates: Sequence[Room], spaces: Mapping[Room, int], people: int) -> tuple[Room, ...]:
    """Return a shortest selection that seats `people`. A greedy one fails if parts seat more than their joined room."""
    # The search visits `order` backward: each part after its last joined room, so that few conflicts are open at once.
    order = dict[Room, None]()
    for joined in sorted((room for room in candidates if room.parts), key=spaces.__getitem__):
        order |= dict.fromkeys([*(room for room in candidates if room.id in joined.parts), joined])
    # Of the rooms that share no space, only the largest can be needed.
    order |= dict.fromkeys(sorted(candidates, key=lambda room: room.seats)[-_ROOMS_MAX - len(order) :])
    steps, later_space = [], 0
    for room in order:
        steps.append((room, later_space))
        later_space |= spaces[room]
    # The selection with the most seats, by its number of rooms and the space that it denies to later candidates.
    best: dict[tuple[int, int], tuple[int, tuple[Room, ...]]] = {(0, 0): (0, ())}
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
    return min((rooms for seats, rooms in best.values() if seats >= people), key=len, default=())
