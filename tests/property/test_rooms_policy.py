"""Properties of the `whole-then-mobile` policy, which serves requests that state only numbers of rooms."""

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.policies.base import POLICIES, WHOLE_THEN_MOBILE, RoomSelection

choose = POLICIES[WHOLE_THEN_MOBILE].choose

ROOMS = st.lists(
    st.tuples(st.sampled_from(["classroom", "lab"]), st.sampled_from(["B1", "B2", "B3"])), min_size=1, max_size=40
)
CATALOGS = ROOMS.map(
    lambda rooms: Catalog.of(Room(f"R{n:02d}", kind, building, 1) for n, (kind, building) in enumerate(rooms))
)
FREE = st.lists(st.booleans(), min_size=40, max_size=40).map(lambda bits: sum(bit << n for n, bit in enumerate(bits)))
COUNTS = st.tuples(st.integers(0, 12), st.integers(0, 12)).filter(any)
CAMPUS = Catalog.of(
    Room(f"{building}-{kind[0]}{n}", kind, building, 1)
    for building in ("B1", "B2")
    for kind, count in (("classroom", 4), ("lab", 2))
    for n in range(count)
)


def positions(catalog: Catalog, rooms: int) -> set[int]:
    return {position for position in range(len(catalog.ids)) if rooms >> position & 1}


@pytest.mark.slow
@given(CATALOGS, FREE, COUNTS, st.booleans())
@example(CAMPUS, CAMPUS.every, (4, 2), False)
@example(CAMPUS, CAMPUS.every, (5, 9), True)
def test_selection_is_valid_and_complete_exactly_when_enough_rooms_are_free(
    catalog: Catalog, free: int, counts: tuple[int, int], partial: bool
) -> None:
    free &= catalog.every
    classrooms, labs = counts
    open_classrooms, open_labs = positions(catalog, free & catalog.classrooms), positions(catalog, free & catalog.labs)
    missing_labs = max(0, labs - len(open_labs))
    fits = classrooms + missing_labs <= len(open_classrooms)
    selection = choose(catalog, free, classrooms, labs, partial)
    if selection is None:
        assert not fits
        assert not partial or not ((open_classrooms and classrooms + missing_labs) or (open_labs and labs))
        return
    all_positions = [*selection.classrooms, *selection.labs, *selection.mobile]
    assert len(set(all_positions)) == len(all_positions)
    assert {*selection.classrooms, *selection.mobile} <= open_classrooms
    assert set(selection.labs) <= open_labs
    assert len(selection.labs) == min(labs, len(open_labs))
    if fits:
        assert (len(selection.classrooms), len(selection.mobile)) == (classrooms, missing_labs)
    else:
        assert partial
        assert len(selection.classrooms) == min(classrooms, len(open_classrooms))
        assert len(selection.classrooms) + len(selection.mobile) == len(open_classrooms)


@pytest.mark.slow
@given(CATALOGS, FREE, COUNTS)
def test_policy_uses_the_first_building_that_fits_the_whole_request(
    catalog: Catalog, free: int, counts: tuple[int, int]
) -> None:
    free &= catalog.every
    selection = choose(catalog, free, *counts, False)
    if selection is None:
        return
    needed, labs = len(selection.classrooms) + len(selection.mobile), len(selection.labs)
    fitting_buildings = []
    for building in catalog.buildings:
        free_in_building = (
            catalog.mask(p for p, room in enumerate(catalog.rooms) if room.building == building.name) & free
        )
        classrooms_here = len(positions(catalog, free_in_building & catalog.classrooms))
        if classrooms_here >= needed and len(positions(catalog, free_in_building & catalog.labs)) >= labs:
            fitting_buildings.append(building.name)
    used_buildings = [catalog.rooms[p].building for group in selection for p in group]
    if fitting_buildings:
        assert set(used_buildings) == {fitting_buildings[0]}
    else:
        lowest = sorted(positions(catalog, free & catalog.classrooms))
        assert [*selection.classrooms, *selection.mobile] == lowest[:needed]


def test_request_gets_rooms_in_the_next_building_instead_of_being_split() -> None:
    first = choose(CAMPUS, CAMPUS.every, 3, 1, False)
    assert first == RoomSelection((0, 1, 2), (4,), ())
    second = choose(CAMPUS, CAMPUS.every ^ CAMPUS.mask((0, 1, 2, 4)), 2, 1, False)
    assert second == RoomSelection((6, 7), (10,), ())


def test_request_too_large_for_one_building_gets_the_lowest_numbered_rooms() -> None:
    assert choose(CAMPUS, CAMPUS.every, 5, 3, False) == RoomSelection((0, 1, 2, 3, 6), (4, 5, 10), ())


def test_policy_names_and_numbers_are_stable() -> None:
    assert [(policy.number, name) for name, policy in POLICIES.items()] == [(1, "whole-then-mobile/1")]
