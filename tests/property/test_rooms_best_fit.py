"""Rooms that fit, against a search that looks at every choice there is."""

from __future__ import annotations

from itertools import combinations, product
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from projections.rooms.decisions.prechecks import no_such_room
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.name_matching import spelling
from projections.rooms.domain.requirements import Requirements
from projections.rooms.policies.best_fit import available, best_fit, suited
from tests.unit.rooms.histories import LABELLED

LABELS = st.sets(st.sampled_from(["proyector", "accesible", "pizarra"]), max_size=3).map(tuple)
ROOMS = st.lists(
    st.tuples(st.sampled_from(["classroom", "classroom", "lab"]), st.sampled_from("ABC"), st.integers(0, 4), LABELS),
    min_size=1, max_size=8,
)  # fmt: skip
CATALOGS = ROOMS.map(lambda rooms: Catalog.of(Room(f"R{number}", *room) for number, room in enumerate(rooms)))
WISHES = st.lists(st.sampled_from(["Accesible", "pizarra", "A", "b"]), max_size=2).map(tuple)
FITS = st.builds(Requirements, st.integers(0, 3), LABELS, WISHES)
ASKED = st.tuples(st.integers(0, 4), st.integers(0, 2)).filter(any)


def wishes_met(room: Room, fit: Requirements) -> int:
    has = {spelling(label) for label in (room.id, room.building, *room.labels)}
    return sum(spelling(wish) in has for wish in fit.wishes)


def rank(catalog: Catalog, fit: Requirements, positions: tuple[int, ...], labs: tuple[int, ...]) -> Any:
    """The rules in their order: the lower the better."""
    rooms = [[catalog.rooms[position] for position in one] for one in (positions, labs)]
    missed = [sorted(-wishes_met(room, fit) for room in one) for one in rooms]
    apart = len({room.building for one in rooms for room in one}) > 1
    last = sum(room.seats for one in rooms for room in one) if fit.seats else (positions, labs)
    return missed, apart, last


@settings(max_examples=300, deadline=None)
@given(CATALOGS, st.integers(0, 255), ASKED, FITS)
def test_no_choice_is_better_by_the_rules(
    catalog: Catalog, free: int, asked: tuple[int, int], fit: Requirements
) -> None:
    free &= catalog.every
    able = available(catalog, free, fit)
    classrooms = [position for position in range(8) if (able & catalog.classrooms) >> position & 1]
    labs = [position for position in range(8) if (able & catalog.labs) >> position & 1]
    real_labs = min(asked[1], len(labs))
    needed = sum(asked) - real_labs
    chosen = best_fit(catalog, free, *asked, False, fit)
    if chosen is None:
        assert needed > len(classrooms)
        return
    assert (len(chosen.classrooms), len(chosen.labs), len(chosen.mobile)) == (asked[0], real_labs, asked[1] - real_labs)
    taken = rank(catalog, fit, tuple(sorted(chosen.classrooms + chosen.mobile)), chosen.labs)
    choices = product(combinations(classrooms, needed), combinations(labs, real_labs))
    assert taken == min(rank(catalog, fit, *choice) for choice in choices)


@pytest.mark.parametrize(
    ("asked", "fit", "rooms"),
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
def test_a_registrar_gets_what_he_expects(asked: int, fit: Requirements, rooms: list[str]) -> None:
    chosen = best_fit(LABELLED, LABELLED.every, asked, 0, False, fit)
    assert chosen is not None
    assert list(LABELLED.names(chosen.classrooms)) == rooms


def test_a_joined_room_is_free_if_its_parts_are_and_shares_none() -> None:
    assert best_fit(LABELLED, LABELLED.every ^ 1, 1, 0, False, Requirements(70)) is None
    assert best_fit(LABELLED, LABELLED.every, 5, 0, False) is None, "joined rooms add nothing to their parts"
    partly = best_fit(LABELLED, LABELLED.every, 5, 0, True)
    assert partly is not None
    assert len(partly.classrooms) == 4


@pytest.mark.parametrize(
    ("asked", "fit", "sentence"),
    [
        ((1, 0), Requirements(300), "no classroom has 300 seats; the largest has 75"),
        ((1, 0), Requirements(70, ("accesible",)), "no classroom with accesible has 70 seats; the largest has 60"),
        ((1, 0), Requirements(0, ("taller",)), "no classroom has taller"),
        ((0, 1), Requirements(0, ("taller", "accesible")), "no lab has taller and accesible"),
        ((1, 0), Requirements(0, (), ("wifi",)), "no room has the label wifi in this term; there are: accesible, "
         "proyector, taller"),
        ((0, 1), Requirements(40), None),
        ((5, 0), Requirements(60), None),
    ],
    ids=str,
)  # fmt: skip
def test_what_no_room_could_ever_meet_is_said_with_what_comes_nearest(
    asked: tuple[int, int], fit: Requirements, sentence: str | None
) -> None:
    assert no_such_room(LABELLED, *asked, fit) == sentence


@given(CATALOGS, FITS)
def test_available_are_the_suited_ones_that_are_free(catalog: Catalog, fit: Requirements) -> None:
    assert available(catalog, catalog.every, fit) == suited(catalog, fit)
    assert available(catalog, 0, fit) == 0
