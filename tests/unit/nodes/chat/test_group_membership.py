"""The group registry: refused requests, idempotent requests, and the rule that every user is in a group."""

import random

import pytest

from es.machine import Accepted, ReadResult
from nodes.chat.subscriptions import SubscriptionHub
from projections.chat import group_membership
from projections.chat.checker import check_registry
from projections.chat.events import EpochBegun, GroupCreated, GroupDestroyed, Joined, Left, Record, UserCreated
from projections.chat.group_membership import (
    BeginEpoch,
    Confirm,
    CreateGroup,
    CreateUser,
    DestroyGroup,
    DestroyUser,
    GroupRegistry,
    Join,
    Leave,
    RegistryAnswer,
    RegistryCommand,
    Request,
)
from tests.unit.nodes.chat.group_log import batch_of


def execute(machine: GroupRegistry, request: Request) -> RegistryAnswer:
    """Decide a request, apply its events and return the answer."""
    decision = machine.decide(RegistryCommand("operator:local", request), 0)
    if isinstance(decision, Accepted):
        for event in decision.events:
            machine.evolve(event, 1, 0)
    answer = decision.answer
    assert isinstance(answer, RegistryAnswer)
    return answer


@pytest.fixture
def two_groups() -> GroupRegistry:
    """Create the group `one` with the member `ana`, and the empty group `two`."""
    machine = GroupRegistry()
    for request in (CreateGroup("one"), CreateGroup("two"), CreateUser("ana", ("one",))):
        assert execute(machine, request).code == "OK"
    return machine


@pytest.mark.parametrize(
    ("request_", "code"),
    [
        (Leave("ana", "one"), "LAST_GROUP"),
        (DestroyGroup("one"), "LAST_GROUP"),
        (CreateUser("luis", ()), "LAST_GROUP"),
        (CreateUser("luis", ("three",)), "UNKNOWN_GROUP"),
        (CreateUser("ana", ("two",)), "EXISTS"),
        (Join("luis", "one"), "UNKNOWN_USER"),
        (Join("ana", "three"), "UNKNOWN_GROUP"),
    ],
)
def test_invalid_request_gets_its_error_as_a_read_result(
    two_groups: GroupRegistry, request_: Request, code: str
) -> None:
    decision = two_groups.decide(RegistryCommand("operator:local", request_), 0)
    assert isinstance(decision, ReadResult)
    assert decision.answer.code == code
    assert decision.answer.reason


@pytest.mark.parametrize(
    "request_",
    [
        CreateGroup("one"),
        DestroyGroup("three"),
        CreateUser("ana", ("one",)),
        DestroyUser("luis"),
        Join("ana", "one"),
        Leave("ana", "two"),
    ],
)
def test_request_that_changes_nothing_succeeds_without_an_event(two_groups: GroupRegistry, request_: Request) -> None:
    assert two_groups.decide(RegistryCommand("operator:local", request_), 0) == ReadResult(RegistryAnswer("OK"))


def test_repeated_begin_epoch_from_one_process_returns_the_same_epoch() -> None:
    machine = GroupRegistry()
    assert [execute(machine, BeginEpoch(run_id)).epoch for run_id in ("a", "a", "b", "a", "b")] == [1, 1, 2, 1, 2]
    assert execute(machine, Confirm()).epoch == 2


def test_requests_beyond_the_group_and_user_limits_are_refused_as_full(
    two_groups: GroupRegistry, monkeypatch: pytest.MonkeyPatch
) -> None:
    for limit_name in ("GROUPS_MAX", "USERS_MAX", "GROUPS_OF_USER_MAX"):
        monkeypatch.setattr(group_membership, limit_name, 1)
    for request in (CreateGroup("three"), CreateUser("luis", ("one",)), Join("ana", "two")):
        assert execute(two_groups, request).code == "FULL"


def random_request(rng: random.Random) -> Request:
    group, user = f"group {rng.randrange(8)}", f"user-{rng.randrange(8)}"
    kind = rng.choice([CreateGroup, CreateGroup, DestroyGroup, CreateUser, DestroyUser, Join, Leave])
    if kind in (CreateGroup, DestroyGroup):
        return kind(group)
    if kind is CreateUser:
        return CreateUser(user, (group,))
    return DestroyUser(user) if kind is DestroyUser else kind(user, group)


def test_hub_topics_match_the_groups_after_random_requests() -> None:
    """The independent log checker must also find every user in a group."""
    rng, machine, hub = random.Random(17), GroupRegistry(), SubscriptionHub[str]()
    batches = []
    for _ in range(1_000):
        decision = machine.decide(RegistryCommand("operator:local", random_request(rng)), 0)
        if not isinstance(decision, Accepted):
            continue
        records = [event.body for event in decision.events]
        batches.append(batch_of(records, len(batches) + 1, batches[-1].hash if batches else bytes(32)))
        hub.apply_batches(batches[-1:])
        machine.evolve(decision.events[0], 1, 0)
        assert hub.topics.keys() == machine.groups.keys()
    assert len(batches) > 200
    assert hub.registry.to_plain() == machine.to_plain()
    assert [*check_registry(batches)] == []


@pytest.mark.parametrize(
    ("records", "message"),
    [
        ([GroupCreated("one"), GroupCreated("one")], "group 'one' was created twice"),
        ([UserCreated("ana", ("one",))], "there is no group 'one'"),
        ([GroupCreated("one"), UserCreated("ana", ("one",)), Left("ana", "one")], "ana is in no group"),
        ([GroupCreated("one"), UserCreated("ana", ("one",)), GroupDestroyed("one")], "ana is in no group"),
        ([GroupCreated("one"), UserCreated("ana", ("one",)), Joined("ana", "two")], "there is no group 'two'"),
        ([EpochBegun(1, "a"), EpochBegun(3, "b")], "lock service epoch 3 does not directly follow epoch 1"),
    ],
)
def test_checker_reports_each_kind_of_invalid_log(records: list[Record], message: str) -> None:
    assert [violation.sentence for violation in check_registry([batch_of(records)])] == [message]
