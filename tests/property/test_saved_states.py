"""A state that was saved and read back is the state: it saves to the same bytes, and all that follows is the same."""

from __future__ import annotations

from typing import Any

import msgpack
from hypothesis import given, settings
from hypothesis import strategies as st

from es.machine import Machine
from projections.chat.group_membership import (
    BeginEpoch,
    CreateGroup,
    CreateUser,
    DestroyGroup,
    DestroyUser,
    GroupRegistry,
    Join,
    Leave,
    RegistryCommand,
)
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.requests import RequestQuery
from projections.rooms.queries.room_status import RoomStatusQuery
from tests.replay.kept_logs import full_history
from tests.unit.rooms import histories, term_histories
from tests.unit.rooms.driver import Driver, fold

CUT = st.integers(0, 100)


def saved(machine: Machine) -> bytes:
    data: bytes = msgpack.packb(machine.to_plain())
    return data


def again(machine: Machine) -> Any:
    """The same state, from its saved form alone."""
    restored = machine.fresh()
    restored.restore(msgpack.unpackb(saved(machine), use_list=False))
    return restored


def check(driver: Driver, cut: int, commands: list[Any]) -> None:
    """Fold the history up to a cut, save the state and read it back, and go on. Compare with the state that was never
    saved, and with what that decides."""
    machine = driver.machine.fresh()
    restored: RoomsMachine | None = None
    at = cut % (len(driver.batches) + 1)
    for number, batch in enumerate(driver.batches):
        if number == at:
            restored = again(machine)
        fold(machine, batch)
        if restored is not None:
            fold(restored, batch)
            assert saved(restored) == saved(machine)
    restored = restored or again(machine)
    assert saved(restored) == saved(driver.machine)
    now_us = driver.now_us
    for command in commands:
        assert restored.decide(command, now_us) == driver.machine.decide(command, now_us)
    for later_us in (now_us, now_us + 1_000_000_000):
        assert restored.due(later_us, 100) == driver.machine.due(later_us, 100)
    assert restored.next_deadline() == driver.machine.next_deadline()


@settings(max_examples=150, deadline=None)
@given(histories.STEPS, CUT, st.lists(histories.COMMANDS | histories.CLOSINGS, max_size=10))
def test_rooms_go_on_from_a_saved_state(steps: list[Any], cut: int, commands: list[Any]) -> None:
    check(histories.play(steps), cut, commands)


@settings(max_examples=150, deadline=None)
@given(term_histories.STEPS, CUT, st.lists(term_histories.FITTING | term_histories.CORRECTIONS, max_size=10))
def test_rooms_that_operators_changed_go_on_from_a_saved_state(steps: list[Any], cut: int, commands: list[Any]) -> None:
    driver = term_histories.play(steps)
    check(driver, cut, [term_histories.aimed(driver, command) for command in commands])


def test_a_history_with_every_kind_of_event_can_be_cut_anywhere() -> None:
    driver = full_history()
    machine = driver.machine.fresh()
    for at, batch in enumerate(driver.batches):
        restored = again(machine)
        for later in driver.batches[at:]:
            fold(restored, later)
        assert saved(restored) == saved(driver.machine)
        fold(machine, batch)


@settings(max_examples=100, deadline=None)
@given(term_histories.STEPS, CUT)
def test_a_chronicle_goes_on_from_a_saved_one(steps: list[Any], cut: int) -> None:
    batches = term_histories.play(steps).batches
    at = cut % (len(batches) + 1)
    past = RequestHistory.of(batches[:at])
    restored = RequestHistory()
    restored.restore(msgpack.unpackb(msgpack.packb(past.to_plain()), use_list=False))
    restored.seq = past.seq
    for batch in batches[at:]:
        past.apply(batch)
        restored.apply(batch)
    assert restored.to_plain() == past.to_plain()
    assert RequestQuery(restored).search(limit=100) == RequestQuery(past).search(limit=100)
    for name in past.terms:
        assert RoomStatusQuery(restored).rooms(name) == RoomStatusQuery(past).rooms(name)
        assert RoomStatusQuery(restored).tenants(name) == RoomStatusQuery(past).tenants(name)


GROUPS, USERS = st.sampled_from("gh"), st.sampled_from("uv")
REQUESTS = st.one_of(
    st.builds(CreateGroup, GROUPS), st.builds(DestroyGroup, GROUPS),
    st.builds(CreateUser, USERS, st.lists(GROUPS, max_size=2).map(tuple)), st.builds(DestroyUser, USERS),
    st.builds(Join, USERS, GROUPS), st.builds(Leave, USERS, GROUPS), st.builds(BeginEpoch, st.sampled_from("xyz")),
)  # fmt: skip


@settings(max_examples=100, deadline=None)
@given(st.lists(REQUESTS, max_size=30), REQUESTS)
def test_groups_go_on_from_a_saved_state(requests: list[Any], last: Any) -> None:
    driver: Any = Driver(GroupRegistry())  # type: ignore[arg-type]
    for request in requests:
        driver.do(RegistryCommand("operator:ana", request))
    restored = again(driver.machine)
    assert saved(restored) == saved(driver.machine)
    assert restored.decide(RegistryCommand("operator:ana", last), 0) == driver.machine.decide(
        RegistryCommand("operator:ana", last), 0
    )
