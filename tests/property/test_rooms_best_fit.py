"""The best-fit policy, compared with an exhaustive search."""

from itertools import combinations, product
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from projections.rooms.decisions.prechecks import why_no_room_fits
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.requirements import Requirements
from projections.rooms.policies.best_fit import available_rooms, best_fit, rooms_suitable_for
from tests.unit.rooms.histories import LABELLED, builds_with_defaults

LABELS = st.sets(st.sampled_from(["proyector", "accesible", "pizarra"]), max_size=3).map(tuple)
ROOMS = st.lists(
    st.tuples(st.sampled_from(["classroom", "classroom", "lab"]), st.sampled_from("ABC"), st.integers(0, 4), LABELS),
    min_size=1,
    max_size=8,
)
CATALOGS = ROOMS.map(lambda rooms: Catalog.of(Room(f"R{number}", *room) for number, room in enumerate(rooms)))
WISHES = st.lists(st.sampled_from(["Accesible", "pizarra", "A", "b"]), max_size=2).map(tuple)
REQUIREMENTS = builds_with_defaults(Requirements, st.integers(0, 3), LABELS, WISHES)
COUNTS = st.tuples(st.integers(0, 4), st.integers(0, 2)).filter(any)


def wishes_met(room: Room, requirements: Requirements) -> int:
    features = {normalize_name(label) for label in (room.id, room.building, *room.labels)}
    return sum(normalize_name(preference) in features for preference in requirements.wishes)


def rank(catalog: Catalog, requirements: Requirements, positions: tuple[int, ...], labs: tuple[int, ...]) -> Any:
    """Return a sort key with the policy's criteria in order. Lower is better."""
    rooms = [[catalog.rooms[position] for position in group] for group in (positions, labs)]
    unmet_wishes = [sorted(-wishes_met(room, requirements) for room in group) for group in rooms]
    spans_buildings = len({room.building for group in rooms for room in group}) > 1
    tie_breaker = sum(room.seats for group in rooms for room in group) if requirements.seats else (positions, labs)
    return unmet_wishes, spans_buildings, tie_breaker


@pytest.mark.slow
@settings(max_examples=300, deadline=None)
@given(CATALOGS, st.integers(0, 255), COUNTS, REQUIREMENTS)
def test_best_fit_equals_the_best_choice_of_an_exhaustive_search(
    catalog: Catalog, free: int, counts: tuple[int, int], requirements: Requirements
) -> None:
    free &= catalog.every
    candidates = available_rooms(catalog, free, requirements)
    classrooms = [position for position in range(8) if (candidates & catalog.classrooms) >> position & 1]
    labs = [position for position in range(8) if (candidates & catalog.labs) >> position & 1]
    real_labs = min(counts[1], len(labs))
    needed = sum(counts) - real_labs
    selection = best_fit(catalog, free, *counts, False, requirements)
    if selection is None:
        assert needed > len(classrooms)
        return
    assert (len(selection.classrooms), len(selection.labs), len(selection.mobile)) == (
        counts[0],
        real_labs,
        counts[1] - real_labs,
    )
    selection_rank = rank(catalog, requirements, tuple(sorted(selection.classrooms + selection.mobile)), selection.labs)
    choices = product(combinations(classrooms, needed), combinations(labs, real_labs))
    assert selection_rank == min(rank(catalog, requirements, *choice) for choice in choices)


@pytest.mark.parametrize(
    ("counts", "requirements", "rooms"),
    [
        (1, Requirements(50), ["A3"]),
        (1, Requirements(70), ["A1+A2"]),
        (2, Requirements(35, ("PROYECTOR",)), ["A1", "B1"]),
        (1, Requirements(0, (), ("accesible", "proyector")), ["A1"]),
        (2, Requirements(0, (), ("b",)), ["A1", "B1"]),
        (4, Requirements(1), ["A1", "A2", "A3", "B1"]),
        (3, Requirements(1), ["A1", "A2", "A3"]),
    ],
    ids=str,
)
def test_best_fit_chooses_the_expected_rooms_in_examples(
    counts: int, requirements: Requirements, rooms: list[str]
) -> None:
    selection = best_fit(LABELLED, LABELLED.every, counts, 0, False, requirements)
    assert selection is not None
    assert list(LABELLED.names(selection.classrooms)) == rooms


def test_joined_room_needs_free_parts_and_is_not_given_together_with_them() -> None:
    assert best_fit(LABELLED, LABELLED.every ^ 1, 1, 0, False, Requirements(70)) is None
    assert best_fit(LABELLED, LABELLED.every, 5, 0, False) is None, "joined rooms add nothing to their parts"
    partial_selection = best_fit(LABELLED, LABELLED.every, 5, 0, True)
    assert partial_selection is not None
    assert len(partial_selection.classrooms) == 4


@pytest.mark.parametrize(
    ("counts", "requirements", "sentence"),
    [
        ((1, 0), Requirements(300), "no classroom has 300 seats; the largest has 75"),
        ((1, 0), Requirements(70, ("accesible",)), "no classroom with accesible has 70 seats; the largest has 60"),
        ((1, 0), Requirements(0, ("taller",)), "no classroom has taller"),
        ((0, 1), Requirements(0, ("taller", "accesible")), "no lab has taller and accesible"),
        (
            (1, 0),
            Requirements(0, (), ("wifi",)),
            "no room has the label wifi in this term; there are: accesible, proyector, taller",
        ),
        ((0, 1), Requirements(40), None),
        ((5, 0), Requirements(60), None),
    ],
    ids=str,
)
def test_unsatisfiable_requirements_are_reported_with_the_nearest_match(
    counts: tuple[int, int], requirements: Requirements, sentence: str | None
) -> None:
    assert why_no_room_fits(LABELLED, *counts, requirements) == sentence


@pytest.mark.slow
@given(CATALOGS, REQUIREMENTS)
def test_available_rooms_are_the_suitable_free_rooms(catalog: Catalog, requirements: Requirements) -> None:
    assert available_rooms(catalog, catalog.every, requirements) == rooms_suitable_for(catalog, requirements)
    assert available_rooms(catalog, 0, requirements) == 0
