"""Internal: compare the total seats of a booking's rooms with `Requirements.headcount`."""

from __future__ import annotations

from collections.abc import Mapping

from projections.rooms.domain.catalog import Room
from projections.rooms.domain.periods import NEVER, Times, union


def uses_headcount(room_count: int) -> bool:
    """Return whether a request for this many rooms has a headcount. For one room, that detail is only a text."""
    return room_count != 1


def unseated_people(headcount: int, rooms: Mapping[Room, Times]) -> dict[int, Times]:
    """Return the times at which the rooms together are too small, by the number of people without a seat."""
    if not (headcount and rooms):
        return {}
    shortages = {headcount: union(rooms.values())}
    for room, room_times in rooms.items():
        earlier, shortages = shortages, {}
        for count, times in earlier.items():
            for left, part in ((count - room.seats, times & room_times), (count, times - room_times)):
                if part and left > 0:
                    shortages[left] = shortages.get(left, NEVER) | part
    return shortages
