"""Servers with an external log keep the invariants, and the simulator detects a missing rule.

For long runs: `python -m tests.simulation.engine_schedules`.
"""

from collections.abc import Callable
from typing import Any

import pytest

from es.codec import ENTRIES_BYTES_MAX
from es.external_log.backup import ExternalLogBackup
from es.external_log.primary import ExternalLogPrimary
from es.external_log.replica import EMPTY, ExternalLogReplica
from es.machine import Accepted, Event
from es.replication.effects import FAILED
from es.replication.primary import PrimaryRole
from es.testing.checker import InvariantViolation
from nodes.jetstream.stream import HEADER_BYTES_MAX
from tests.simulation.engine_cluster import WITHIN_US, new_cluster, run, run_forgetful

REQUIRES_ONLY_ITSELF = property(lambda leading: {leading.node.me})
IGNORES_CONFIRMATIONS = property(lambda replica: 1, lambda replica, seq: None)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(1, 9))
def test_no_request_is_lost_or_duplicated_with_an_external_log(seed: int) -> None:
    assert run(seed).load.commands > 0


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(1, 4))
def test_servers_restore_batches_that_the_engine_lost(seed: int) -> None:
    assert run_forgetful(seed).load.commands > 0


@pytest.mark.slow
@pytest.mark.parametrize(
    ("schedule", "seed", "owner", "name", "replacement"),
    [
        pytest.param(run, 14, ExternalLogPrimary, "submit", PrimaryRole.submit, id="answers of a deposed primary"),
        pytest.param(
            run, 5, ExternalLogPrimary, "read_position", PrimaryRole.read_position, id="position of a deposed primary"
        ),
        pytest.param(
            run, 3, ExternalLogPrimary, "required_members", REQUIRES_ONLY_ITSELF, id="commits without the engine"
        ),
        pytest.param(
            run_forgetful,
            1,
            ExternalLogBackup,
            "_restore_lost_batches",
            lambda reading, end_seq: None,
            id="nothing is put back",
        ),
        pytest.param(
            run_forgetful,
            8,
            ExternalLogReplica,
            "_peer_commit_seq",
            IGNORES_CONFIRMATIONS,
            id="leading with less than others have",
        ),
    ],
)
def test_disabled_rule_causes_an_invariant_violation(
    monkeypatch: pytest.MonkeyPatch, schedule: Callable[[int], Any], seed: int, owner: type, name: str, replacement: Any
) -> None:
    monkeypatch.setattr(owner, name, replacement, raising=False)
    with pytest.raises(InvariantViolation):
        schedule(seed)


def test_no_server_becomes_primary_of_an_empty_external_log() -> None:
    cluster = new_cluster(1)
    cluster.engine.log.clear()
    cluster.run_for(WITHIN_US)
    for name, node in cluster.nodes.items():
        assert node.replica is not None
        assert node.replica.blocked_reason(cluster.clock(name)) == EMPTY
    assert not cluster.engine.log


def test_stopping_primary_hands_over_to_another_server() -> None:
    cluster = new_cluster(1)
    replicas = {name: node.replica for name, node in cluster.nodes.items() if node.replica is not None}
    cluster.run_until(cluster.is_in_sync, WITHIN_US, "one server leads")
    cluster.run_until(
        lambda: len({server.node.epoch for server in replicas.values()}) == 1, WITHIN_US, "all know of it"
    )
    (primary_name,) = cluster.serving_primaries()
    replica = replicas[primary_name]
    cluster.run_on_node(
        primary_name, lambda node: cluster._run_effects(node, replica.leave(cluster.clock(primary_name), ends=True))
    )
    cluster.run_until(
        lambda: cluster.serving_primaries() not in ([], [primary_name]), WITHIN_US, "another server leads"
    )
    assert replicas[cluster.serving_primaries()[0]].last_promotion_attempt.cause == "switchover"
    cluster.run_until(lambda: replica.has_left(cluster.clock(primary_name)), WITHIN_US, "the first one may end")


def test_a_decision_is_recorded_only_if_it_fits_a_nats_message(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = new_cluster(1)
    cluster.run_until(cluster.is_in_sync, WITHIN_US, "one server leads")
    (name,) = cluster.serving_primaries()
    replica = cluster.nodes[name].replica
    cluster.run_until(lambda: replica.leading.open_batch is None, WITHIN_US, "no batch is open")
    application, machine = next(iter(replica.node.fold.machines.items()))
    monkeypatch.setattr(machine, "decide", lambda size, now_us: Accepted([Event("E", 1, "", "", bytes(size))], "done"))
    monkeypatch.setattr(machine, "evolve", lambda event, seq, ts_us: None)
    for other_machine in replica.node.fold.machines.values():
        monkeypatch.setattr(other_machine, "due", lambda now_us, events_max: ())
    size, now = ENTRIES_BYTES_MAX, cluster.clock(name)
    while (refusal := replica.submit("w", application, size, now)) == FAILED:
        assert not replica.leading.open_batch.entries
        size -= 1
    assert refusal is None and size < ENTRIES_BYTES_MAX
    assert len(replica.leading.open_batch.seal().data) + HEADER_BYTES_MAX <= 1 << 20  # the default max_payload
