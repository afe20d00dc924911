"""A fault-free simulated cluster, with `a` as primary and `b` as backup, for testing the code around a replica."""

from typing import Any

from es.codec import Batch
from es.replication.clock_reading import ClockReading
from es.replication.effects import Committed, SendAnswers
from es.replication.replica import Replica
from es.replication.timing import Timing
from es.testing.cluster import SimulatedCluster, SimulatedNode
from es.testing.fault_profile import CALM
from es.testing.faulty_cluster import FaultyCluster
from ops.lab.sim.small_rooms_config import create_small_state_machine


class NoLoad:
    """A workload that sends no requests."""

    commands = 0

    def start(self, cluster: SimulatedCluster) -> None:
        """Do nothing."""

    def stop(self) -> None:
        """Do nothing."""

    def idle(self) -> bool:
        return True

    def receive(self, waiter: Any, answer: Any, node: str, seq: int | None) -> None:
        raise AssertionError("no request was sent")

    def check(self, cluster: SimulatedCluster) -> None:
        """Do nothing."""


class SimulatedServers:
    """A cluster in sync. `answers` and `committed` collect the effects of `a`, and `batches` its whole log."""

    def __init__(self) -> None:
        self.cluster = FaultyCluster(1, lambda: (create_small_state_machine(),), NoLoad(), Timing(), CALM)
        self.answers: list[SendAnswers] = []
        self.committed: list[Committed] = []
        self.batches: list[Batch] = []
        self.cluster.on_answers = self._on_answers
        self.cluster.on_committed = self._on_committed
        self.cluster.run_for(2_000_000)
        assert self.cluster.is_in_sync() and self.replica("a").active

    def _on_answers(self, node: SimulatedNode, effect: SendAnswers) -> None:
        self.answers.append(effect)

    def _on_committed(self, node: SimulatedNode, effect: Committed) -> None:
        if node.name == "a":
            self.committed.append(effect)
            self.batches += effect.batches

    @property
    def now(self) -> ClockReading:
        return self.cluster.clock("a")

    def replica(self, name: str) -> Replica:
        replica = self.cluster.nodes[name].replica
        assert replica is not None
        return replica

    def run(self, call: Any, *arguments: Any) -> None:
        """Run `call(*arguments)` on node `a`, then simulate 100 ms."""
        self.cluster.run_on_node("a", lambda _node: call(*arguments))
        self.cluster.run_for(100_000)
