"""Allocation policies: pure functions that choose the rooms for a request.

A policy sees only the catalog, the free rooms and the request. Each decision records the number of its policy, and
`queries.explanations` reruns that policy to explain the decision. A released policy must therefore never change; add a
new one with a new name and number instead.
"""

from collections.abc import Callable
from typing import Final, NamedTuple

from projections.rooms.domain.catalog import Catalog
from projections.rooms.events import OVER_CAPACITY


class RoomSelection(NamedTuple):
    """The rooms chosen for a request, each given by its index in the term's list of rooms (the catalog).

    The three tuples are sorted and disjoint. `mobile` lists classrooms used as labs.
    """

    classrooms: tuple[int, ...]
    labs: tuple[int, ...]
    mobile: tuple[int, ...]


Choose = Callable[[Catalog, int, int, int, bool], RoomSelection | None]
"""(catalog, bitmask of free rooms, classrooms, labs, whether fewer are acceptable) -> rooms, or None for a denial."""


class Policy(NamedTuple):
    """An allocation policy. Events store its `number` instead of its `name`."""

    number: int
    name: str
    choose: Choose


def choose_with_mobile_labs(
    catalog: Catalog, free: int, classrooms: int, labs: int, partial: bool
) -> RoomSelection | None:
    """Choose rooms, substituting free classrooms for missing labs; these become mobile labs (requirement A7).

    - If there are too few rooms, return None. With `partial`, return the available rooms, classrooms first.
    - All rooms come from the first building that has enough. If none has, take the first free rooms in the catalog.
    """
    free_classrooms = free & catalog.classrooms
    free_labs = free & catalog.labs
    classrooms_left = free_classrooms.bit_count()
    real_labs = min(labs, free_labs.bit_count())
    mobile_count = labs - real_labs
    if classrooms + mobile_count > classrooms_left:
        classrooms = min(classrooms, classrooms_left)
        mobile_count = min(mobile_count, classrooms_left - classrooms)
        if not partial or classrooms + mobile_count + real_labs == 0:
            return None
    classrooms_needed = classrooms + mobile_count
    # Skip the buildings before the first free room of the scarcer kind: they cannot satisfy the request.
    scarce_rooms = free_labs if real_labs else free_classrooms
    first_building = catalog.building_from[(scarce_rooms & -scarce_rooms).bit_length() - 1]
    for _, base, building_classrooms, building_labs in catalog.buildings[first_building:]:
        window = free >> base
        classrooms_here = window & building_classrooms
        labs_here = window & building_labs
        if labs_here.bit_count() >= real_labs and classrooms_here.bit_count() >= classrooms_needed:
            positions = _lowest_positions(classrooms_here, classrooms_needed, base)
            return RoomSelection(
                positions[:classrooms], _lowest_positions(labs_here, real_labs, base), positions[classrooms:]
            )
    positions = _lowest_positions(free_classrooms, classrooms_needed, 0)
    return RoomSelection(positions[:classrooms], _lowest_positions(free_labs, real_labs, 0), positions[classrooms:])


def _lowest_positions(room_mask: int, count: int, base: int) -> tuple[int, ...]:
    """Return the indexes of the `count` lowest set bits of the bitmask `room_mask`, each plus `base`.

    At least `count` bits must be set.
    """
    if not count:
        return ()
    start = (room_mask & -room_mask).bit_length() - 1
    run = (1 << count) - 1
    if room_mask >> start & run == run:
        return tuple(range(base + start, base + start + count))
    positions = []
    base -= 1
    for _ in range(count):
        lowest = room_mask & -room_mask
        positions.append(base + lowest.bit_length())
        room_mask ^= lowest
    return tuple(positions)


WHOLE_THEN_MOBILE: Final = "whole-then-mobile/1"

POLICIES: Final[dict[str, Policy]] = {
    policy.name: policy for policy in (Policy(1, WHOLE_THEN_MOBILE, choose_with_mobile_labs),)
}

BEST_FIT: Final = "best-fit/1"
"""The name of the policy for requests with requirements (`projections.rooms.policies.best_fit`)."""

PLANNED: Final = 3
"""The number of the policy for requests that get their planned room (`projections.rooms.policies.planned`)."""

FEWEST_ROOMS: Final = 5
"""The number of the policy for spread requests (`projections.rooms.policies.fewest_rooms`)."""

POLICY_NAMES: Final[dict[int, str]] = {
    **{policy.number: policy.name for policy in POLICIES.values()},
    2: BEST_FIT,
    PLANNED: "planned/1",
    OVER_CAPACITY: "over-capacity/1",
    FEWEST_ROOMS: "fewest-rooms/1",
}
