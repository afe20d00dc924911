"""Rooms after any event are what a replay up to there says."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given, settings

from projections.rooms.commands import CloseTerm, Release
from projections.rooms.domain.catalog import CLASSROOM, LAB
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.room_status import CLOSED, FREE, HELD, TAKEN, RoomAssignment, RoomState, RoomStatusQuery
from projections.rooms.state.term import Term
from tests.unit.rooms.driver import Driver, replays
from tests.unit.rooms.histories import CATALOG, HOLD_MS, STEPS, play


def told(driver: Driver) -> RequestHistory:
    """All that a driver has lived through."""
    return RequestHistory.of(driver.batches)


def state_in(term: Term | None, position: int) -> str:
    if term is None:
        return CLOSED
    if term.held >> position & 1:
        return HELD
    return TAKEN if term.confirmed >> position & 1 else FREE


@settings(max_examples=100, deadline=None)
@given(STEPS)
def test_rooms_after_any_event_are_those_of_a_replay(steps: list[Any]) -> None:
    driver = play(steps)
    campus = RoomStatusQuery(told(driver))
    opened = {term.name: term.opened_seq for term in campus.terms()}
    for batch, replayed in zip(driver.batches, replays(driver.machine, driver.batches), strict=True):
        inventory = replayed.inventory
        for name, opened_seq in opened.items():
            rooms, term = campus.rooms(name, batch.last_seq), inventory.terms.get(name)
            if batch.last_seq < opened_seq:
                assert rooms == []
                continue
            assert [one.state for one in rooms] == [state_in(term, position) for position in range(CATALOG.total)]
            assert [one.room for one in rooms] == list(CATALOG.rooms)
            if term is not None:
                counts = campus.counts(name, batch.last_seq)
                assert counts[CLASSROOM] == (*term.classrooms()[:3], 0, term.mobile, 0)
                assert counts[LAB] == (*term.labs()[:3], 0, 0, 0)


@pytest.fixture
def driver() -> Driver:
    driver = Driver(RoomsMachine(CATALOG, hold_ms=HOLD_MS))
    driver.begin_epoch()
    return driver


def test_a_room_that_was_given_back_and_granted_anew_has_both_programs_in_order(driver: Driver) -> None:
    driver.allocate("first", 5, 5)
    driver.do(Release("first", 1, "operator:ana", "the roof leaks"))
    driver.allocate("second", 1, 0, program_id=2, program="Física")
    first, second = (
        batch.first_seq + entry.offset
        for batch in driver.batches for entry in batch.entries if entry.type == "Reserved"
    )  # fmt: skip
    campus = RoomStatusQuery(told(driver))
    assert campus.history("B1-c0") == [RoomAssignment("2025-2", first, False), RoomAssignment("2025-2", second, False)]
    assert campus.history("B2-c0") == [RoomAssignment("2025-2", first, True)]  # for the fifth lab
    assert campus.history("nowhere") == []
    assert campus.rooms("2025-2")[0] == RoomState(CATALOG.rooms[0], TAKEN, second)
    assert campus.rooms("2025-2", second)[0].state == HELD
    driver.do(CloseTerm("2025-2", "operator:eva"))
    assert {one.state for one in RoomStatusQuery(told(driver)).rooms("2025-2")} == {CLOSED}


def test_a_term_that_was_never_opened_is_not_there(driver: Driver) -> None:
    with pytest.raises(KeyError):
        RoomStatusQuery(told(driver)).rooms("2025-2")
