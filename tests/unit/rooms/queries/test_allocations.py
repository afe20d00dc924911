"""The allocation history agrees with the state, and also keeps ended allocations."""

from typing import Any

import pytest
from hypothesis import given, settings

from projections.rooms.commands import CloseTerm, Release
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.history.export import EventExporter
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.allocations import CLOSED, CONFIRMED, RELEASED
from tests.export_reader.allocations import AllocationsFromExport
from tests.unit.rooms.driver import Driver
from tests.unit.rooms.histories import STEPS, play
from tests.unit.rooms.read_models import allocation_history


def exported(driver: Driver) -> AllocationsFromExport:
    exporter, allocations = EventExporter(), AllocationsFromExport()
    for batch in driver.batches:
        for event in exporter.export_batch(batch):
            allocations.apply_event(event)
    return allocations


@pytest.mark.slow
@settings(max_examples=150, deadline=None)
@given(STEPS)
def test_allocation_history_agrees_with_the_state(steps: list[Any]) -> None:
    driver = play(steps)
    inventory, allocations = driver.machine.inventory, allocation_history(driver)
    assert list(allocations.all()) == list(exported(driver).all())
    usage = allocations.term_summaries()
    closed_terms = {name for name, term in usage.items() if term.closed is not None}
    assert usage.keys() - closed_terms == set(inventory.terms)
    assert closed_terms == set(inventory.closed_terms)
    for name, term in inventory.terms.items():
        confirmed_allocations = [
            allocation for allocation in allocations.allocations_in(name) if allocation.state == CONFIRMED
        ]
        rooms = [
            room
            for allocation in confirmed_allocations
            for room in (*allocation.classrooms, *allocation.labs, *allocation.mobile)
        ]
        catalog = term.catalog
        assert len(rooms) == len(set(rooms))
        assert set(rooms) == {room for position, room in enumerate(catalog.ids) if term.confirmed >> position & 1}
        assert all(allocation.has_room(room) for allocation in confirmed_allocations for room in allocation.mobile)
        assert usage[name].totals == (catalog.total - catalog.labs_total, catalog.labs_total)
        assert usage[name][3:6] == (len(confirmed_allocations), term.confirmed_classrooms, term.confirmed_labs)


@pytest.fixture
def driver() -> Driver:
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    return driver


def test_program_name_in_the_request_is_shown_beside_the_registered_name(driver: Driver) -> None:
    """The names differ when a client renumbers its programs."""
    for transaction, program in (("t1", "Sistemas"), ("t2", "Física"), ("t3", "Física"), ("t4", "Sistemas")):
        driver.reserve(transaction, 1, 0, program=program)
    driver.reserve("new", 1, 0, program_id=2, program="Física")
    for transaction in ("t1", "t2", "t3", "t4", "new"):
        driver.accept(transaction)
    assert [
        (allocation.transaction_id, allocation.program, allocation.asked_as)
        for allocation in allocation_history(driver).all()
    ] == [
        ("t1", "Sistemas", None),
        ("t2", "Sistemas", "Física"),
        ("t3", "Sistemas", "Física"),
        ("t4", "Sistemas", None),
        ("new", "Física", None),
    ]


def test_ended_allocation_records_the_time_actor_and_reason(driver: Driver) -> None:
    result = driver.allocate("kept", 7, 2)
    confirmation = driver.batches[-1]
    driver.allocate("back", 1, 0)
    driver.now_us += 1_000
    driver.do(Release("back", 1, "operator:ana", "the roof leaks"))
    driver.reserve("held", 1, 0)
    first, second = allocation_history(driver).all()
    assert (first.classrooms, first.labs, first.mobile) == tuple(map(list, result[4:7]))
    assert (first.seq, first.hash) == (confirmation.last_seq, confirmation.hash.hex())
    assert (first.state, first.ended) == (CONFIRMED, None)
    assert (second.state, second.ended_by, second.reason) == (RELEASED, "operator:ana", "the roof leaks")
    assert second.ended == driver.batches[-2].ts_us > second.confirmed
    driver.do(CloseTerm("2025-2", "operator:eva", drops_meetings=True))
    allocations = allocation_history(driver)
    assert [(allocation.state, allocation.ended_by) for allocation in allocations.all()] == [
        (CLOSED, "operator:eva"),
        (RELEASED, "operator:ana"),
    ]
    driver.allocate("kept", 3, 0, term="2026-1")
    driver.do(Release("kept", 1, "faculty:1", ""))
    assert [
        (allocation.term, allocation.state)
        for allocation in allocation_history(driver).all()
        if allocation.transaction_id == "kept"
    ] == [
        ("2025-2", CLOSED),
        ("2026-1", RELEASED),
    ]
