"""Compare the total seats of a booking's rooms with `Requirements.headcount`.

A request for zero classrooms and zero labs is *spread*: it gets as many classrooms as its headcount needs.
"""

from collections.abc import Iterable, Mapping

from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.periods import NEVER, Times, union
from projections.rooms.domain.placements import Placements, unplaced_times
from projections.rooms.domain.requirements import Requirements


def uses_headcount(room_count: int) -> bool:
    """Return whether a request for this many rooms has a headcount. For one room, that detail is only a text."""
    return room_count != 1


def unseated_people(headcount: int, rooms: Mapping[Room, Times]) -> dict[int, Times]:
    """Return the times at which the rooms together are too small, by the number of people without a seat.

    A room of unknown capacity is never too small.
    """
    if not (headcount and rooms):
        return {}
    shortages = {headcount: union(rooms.values())}
    for room, room_times in rooms.items():
        earlier, shortages = shortages, {}
        for count, times in earlier.items():
            for left, part in ((count - (room.seats or count), times & room_times), (count, times - room_times)):
                if part and left > 0:
                    shortages[left] = shortages.get(left, NEVER) | part
    return shortages


def with_headcount(requirements: Requirements, people: int) -> Requirements:
    """Return requirements for this many people in total, instead of a number of seats in each room."""
    details = dict(requirements.details, headcount=str(people))
    return requirements._replace(seats=0, earlier_seats=(), details=tuple(sorted(details.items())))


def headcount_as_seats(requirements: Requirements) -> Requirements:
    """Reverse `with_headcount`, to get the requirements as a form or a list states them."""
    details = tuple(pair for pair in requirements.details if pair[0] != "headcount")
    return requirements._replace(seats=requirements.headcount, details=details)


def seats_in(catalog: Catalog, positions: Iterable[int]) -> int:
    return sum(catalog.rooms[position].seats for position in positions)


def times_without_enough_seats(headcount: int, catalog: Catalog, placements: Placements, times: Times) -> Times:
    """Return the part of `times` at which a booking has too few seats, or no room."""
    rooms = {catalog.rooms[room]: room_times & times for room, room_times, _ in placements}
    return union(unseated_people(headcount, rooms).values()) | (times - union(rooms.values()))


def times_without_room(headcount: int, placements: Placements, requirements: Requirements) -> Times:
    """Return `unplaced_times`, except that the number of rooms may vary from date to date if there is a headcount."""
    if not headcount:
        return unplaced_times(placements, requirements.times)
    return Times.of(requirements.times) - union(placement.times for placement in placements)
