"""Invariant I8: after a simulation, each node's state must equal a replay of the log entries that it has applied."""

from typing import Any

import pytest

from es.replication.replica import Replica
from es.replication.timing import Timing
from es.testing.checker import InvariantViolation
from es.testing.cluster import SimulatedCluster
from es.testing.example_ledger import Credit, Ledger
from es.testing.fault_profile import CALM

CREDITS = 5


class NoLoad:
    """A workload that sends nothing and ignores replies."""

    commands = 0

    def start(self, cluster: SimulatedCluster) -> None: ...

    def stop(self) -> None: ...

    def idle(self) -> bool:
        return True

    def receive(self, waiter: Any, answer: Any, node: str, seq: int | None) -> None: ...

    def check(self, cluster: SimulatedCluster) -> None: ...


@pytest.fixture
def cluster() -> SimulatedCluster:
    new_cluster = SimulatedCluster(3, lambda: [Ledger()], NoLoad(), Timing(), CALM)
    new_cluster.run_for(1_000_000)
    for number in range(CREDITS):
        new_cluster.request("a", "w", "ledger", Credit(f"credit {number}", 1))
        new_cluster.run_for(100_000)
    new_cluster.run_until(new_cluster.is_settled, 1_000_000, "equal logs")
    return new_cluster


def replicas_of(cluster: SimulatedCluster) -> dict[str, Replica]:
    return {name: node.replica for name, node in cluster.nodes.items() if node.replica is not None}


def rewind(replica: Replica, batches: int) -> None:
    """Rebuild the replica's state without the last `batches` batches of its log."""
    node = replica.node
    node.fold = node.fold.fresh()
    for batch in list(node.chain.log.batches())[:-batches]:
        node.fold.apply(batch)


def tamper(replica: Replica) -> None:
    ledger = replica.node.fold.machines["ledger"]
    assert isinstance(ledger, Ledger)
    ledger.total += 1


@pytest.mark.parametrize("lagging_node", [None, "a", "b"])
def test_state_that_lags_behind_the_log_passes_the_check(cluster: SimulatedCluster, lagging_node: str | None) -> None:
    if lagging_node is not None:
        rewind(replicas_of(cluster)[lagging_node], 2)
    cluster.checker.on_end(cluster.logs(), replicas_of(cluster))


@pytest.mark.parametrize("name", ["a", "b"])
@pytest.mark.parametrize("lagging_node", [None, "a", "b"])
def test_tampered_state_on_either_node_violates_the_replay_invariant(
    cluster: SimulatedCluster, name: str, lagging_node: str | None
) -> None:
    if lagging_node is not None:
        rewind(replicas_of(cluster)[lagging_node], 2)
    tamper(replicas_of(cluster)[name])
    with pytest.raises(InvariantViolation, match=f"I8: the state of {name} differs from a replay of its log"):
        cluster.checker.on_end(cluster.logs(), replicas_of(cluster))
