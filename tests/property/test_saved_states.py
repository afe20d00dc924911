"""A state restored from a snapshot serializes to the same bytes and behaves like the original."""

from itertools import count
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from es.machine import Accepted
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
from tests.property.snapshot_checks import check_state_resumes_from_a_snapshot, restored_copy, serialized
from tests.replay.kept_logs import full_history
from tests.unit.rooms import histories
from tests.unit.rooms.driver import fold

CUT = st.integers(0, 100)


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
    registry, seqs = GroupRegistry(), count(1)
    for request in requests:
        decision = registry.decide(RegistryCommand("operator:ana", request), 0)
        for event in decision.events if isinstance(decision, Accepted) else ():
            registry.evolve(event, next(seqs), 0)
    restored = restored_copy(registry)
    assert serialized(restored) == serialized(registry)
    command = RegistryCommand("operator:ana", last)
    assert restored.decide(command, 0) == registry.decide(command, 0)
