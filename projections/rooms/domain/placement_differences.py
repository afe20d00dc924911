"""Compare two sets of placements, and derive the moves between them."""

from collections.abc import Iterable, Iterator

from projections.rooms.domain.periods import Times
from projections.rooms.domain.placements import Move, Placement, Placements, times_in_room


def divide_times(times: Times, sets: Iterable[Times]) -> list[Times]:
    """Divide `times` into parts that each lie wholly inside or outside each of the sets."""
    parts = [times]
    for other in dict.fromkeys(sets):
        parts = [piece for part in parts for piece in (part & other, part - other) if piece]
    return parts


def moves_between(old: Placements, new: Placements) -> list[Move]:
    return list(pair_into_moves(subtract_placements(old, new), subtract_placements(new, old)))


def subtract_placements(placements: Placements, excluded_placements: Placements) -> list[Placement]:
    differences = (
        placement._replace(times=placement.times - times_in_room(excluded_placements, placement.room))
        for placement in placements
    )
    return [placement for placement in differences if placement.times]


def pair_into_moves(departures: list[Placement], arriving: list[Placement]) -> Iterator[Move]:
    """Yield the moves out of some placements and into others, as direct moves where their times coincide."""
    unpaired_times = {placement.room: placement.times for placement in arriving}
    for room, times, as_lab in departures:
        remaining_times = times
        for destination, _, serves_as_lab in arriving:
            if serves_as_lab == as_lab and (common_times := remaining_times & unpaired_times[destination]):
                yield Move(room, destination, common_times, as_lab)
                remaining_times, unpaired_times[destination] = (
                    remaining_times - common_times,
                    unpaired_times[destination] - common_times,
                )
        if remaining_times:
            yield Move(room, None, remaining_times, as_lab)
    yield from (
        Move(None, destination, unpaired_times[destination], as_lab)
        for destination, _, as_lab in arriving
        if unpaired_times[destination]
    )
