"""A state restored from a snapshot serializes to the same bytes and behaves like the original."""

from __future__ import annotations

from typing import Any

import msgpack
import pytest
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
from tests.unit.rooms import histories
from tests.unit.rooms.driver import Driver, fold

CUT = st.integers(0, 100)


def serialized(machine: Machine) -> bytes:
    data: bytes = msgpack.packb(machine.to_plain())
    return data


def restored_copy(machine: Machine) -> Any:
    """Return a machine restored from the serialized state."""
    restored = machine.fresh()
    restored.restore(msgpack.unpackb(serialized(machine), use_list=False))
    return restored


def check_state_resumes_from_a_snapshot(driver: Driver, cut: int, commands: list[Any]) -> None:
    """Check that restoring a snapshot taken at `cut` and applying the remaining batches yields the original state."""
    machine = driver.machine.fresh()
    restored: RoomsMachine | None = None
    cut_index = cut % (len(driver.batches) + 1)
    for number, batch in enumerate(driver.batches):
        if number == cut_index:
            restored = restored_copy(machine)
        fold(machine, batch)
        if restored is not None:
            fold(restored, batch)
            assert serialized(restored) == serialized(machine)
    restored = restored or restored_copy(machine)
    assert serialized(restored) == serialized(driver.machine)
    now_us = driver.now_us
    for command in commands:
        assert restored.decide(command, now_us) == driver.machine.decide(command, now_us)
    for later_us in (now_us, now_us + 1_000_000_000):
        assert restored.due(later_us, 100) == driver.machine.due(later_us, 100)
    assert restored.next_deadline() == driver.machine.next_deadline()


@pytest.mark.slow
@settings(max_examples=150, deadline=None)
@given(histories.STEPS, CUT, st.lists(histories.COMMANDS | histories.CLOSINGS, max_size=10))
def test_rooms_state_resumes_from_a_snapshot(steps: list[Any], cut: int, commands: list[Any]) -> None:
    check_state_resumes_from_a_snapshot(histories.play(steps), cut, commands)


@pytest.mark.slow
def test_history_with_every_event_kind_resumes_from_a_snapshot_at_any_batch() -> None:
    driver = full_history()
    machine = driver.machine.fresh()
    for cut_index, batch in enumerate(driver.batches):
        restored = restored_copy(machine)
        for later_batch in driver.batches[cut_index:]:
            fold(restored, later_batch)
        assert serialized(restored) == serialized(driver.machine)
        fold(machine, batch)


def check_history_resumes_from_a_snapshot(batches: list[Any], cut: int) -> None:
    cut_index = cut % (len(batches) + 1)
    history = RequestHistory.of(batches[:cut_index])
    restored = RequestHistory()
    restored.restore(msgpack.unpackb(msgpack.packb(history.to_plain()), use_list=False))
    restored.seq = history.seq
    for batch in batches[cut_index:]:
        history.apply(batch)
        restored.apply(batch)
    assert restored.to_plain() == history.to_plain()
    assert RequestQuery(restored).search(limit=100) == RequestQuery(history).search(limit=100)
    for name in history.terms:
        assert RoomStatusQuery(restored).rooms(name) == RoomStatusQuery(history).rooms(name)
        assert RoomStatusQuery(restored).occupants_by_room(name) == RoomStatusQuery(history).occupants_by_room(name)


GROUPS, USERS = st.sampled_from("gh"), st.sampled_from("uv")
REQUESTS = st.one_of(
    st.builds(CreateGroup, GROUPS),
    st.builds(DestroyGroup, GROUPS),
    st.builds(CreateUser, USERS, st.lists(GROUPS, max_size=2).map(tuple)),
    st.builds(DestroyUser, USERS),
    st.builds(Join, USERS, GROUPS),
    st.builds(Leave, USERS, GROUPS),
    st.builds(BeginEpoch, st.sampled_from("xyz")),
)


@settings(max_examples=100, deadline=None)
@given(st.lists(REQUESTS, max_size=30), REQUESTS)
def test_chat_groups_resume_from_a_snapshot(requests: list[Any], last: Any) -> None:
    driver: Any = Driver(GroupRegistry())  # type: ignore[arg-type]
    for request in requests:
        driver.do(RegistryCommand("operator:ana", request))
    restored = restored_copy(driver.machine)
    assert serialized(restored) == serialized(driver.machine)
    assert restored.decide(RegistryCommand("operator:ana", last), 0) == driver.machine.decide(
        RegistryCommand("operator:ana", last), 0
    )
