"""The room status at any event equals a replay up to that event."""

from typing import Any

import pytest
from hypothesis import given, settings

from projections.rooms.commands import CloseTerm, Release
from projections.rooms.domain.catalog import CLASSROOM, LAB
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.room_status import CLOSED, FREE, HELD, TAKEN, RoomAssignment, RoomState, RoomStatusQuery
from projections.rooms.state.term import Term
from tests.unit.rooms.driver import Driver, replays
from tests.unit.rooms.histories import CATALOG, HOLD_MS, STEPS, play
from tests.unit.rooms.read_models import history_of


def state_in(term: Term | None, position: int) -> str:
    if term is None:
        return CLOSED
    if term.held >> position & 1:
        return HELD
    return TAKEN if term.confirmed >> position & 1 else FREE


@pytest.mark.slow
@settings(max_examples=100, deadline=None)
@given(STEPS)
def test_room_status_at_any_event_equals_a_replay(steps: list[Any]) -> None:
    driver = play(steps)
    query = RoomStatusQuery(history_of(driver))
    opened_seqs = {term.name: term.opened_seq for term in query.terms()}
    for batch, replayed in zip(driver.batches, replays(driver.machine, driver.batches), strict=True):
        inventory = replayed.inventory
        for name, opened_seq in opened_seqs.items():
            rooms, term = query.rooms(name, batch.last_seq), inventory.terms.get(name)
            if batch.last_seq < opened_seq:
                assert rooms == []
                continue
            assert [status.state for status in rooms] == [state_in(term, position) for position in range(CATALOG.total)]
            assert [status.room for status in rooms] == list(CATALOG.rooms)
            if term is not None:
                counts = query.counts(name, batch.last_seq)
                assert counts[CLASSROOM] == (*term.classrooms()[:3], 0, term.mobile, 0)
                assert counts[LAB] == (*term.labs()[:3], 0, 0, 0)


@pytest.fixture
def driver() -> Driver:
    driver = Driver(RoomsMachine(CATALOG, hold_ms=HOLD_MS))
    driver.begin_epoch()
    return driver


def test_reallocated_room_lists_both_assignments_in_order(driver: Driver) -> None:
    driver.allocate("first", 5, 5)
    driver.do(Release("first", 1, "operator:ana", "the roof leaks"))
    driver.allocate("second", 1, 0, program_id=2, program="Física")
    first, second = (
        batch.first_seq + entry.offset
        for batch in driver.batches
        for entry in batch.entries
        if entry.type == "Reserved"
    )
    query = RoomStatusQuery(history_of(driver))
    assert query.history("B1-c0") == [RoomAssignment("2025-2", first, False), RoomAssignment("2025-2", second, False)]
    assert query.history("B2-c0") == [RoomAssignment("2025-2", first, True)]  # for the fifth lab
    assert query.history("nowhere") == []
    assert query.rooms("2025-2")[0] == RoomState(CATALOG.rooms[0], TAKEN, second)
    assert query.rooms("2025-2", second)[0].state == HELD
    driver.do(CloseTerm("2025-2", "operator:eva", drops_meetings=True))
    assert {status.state for status in RoomStatusQuery(history_of(driver)).rooms("2025-2")} == {CLOSED}


def test_unknown_term_raises_key_error(driver: Driver) -> None:
    with pytest.raises(KeyError):
        RoomStatusQuery(history_of(driver)).rooms("2025-2")
