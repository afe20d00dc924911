"""A simulated cluster without load or faults."""

from typing import Any

from es.replication.timing import IDLE_AFTER_US, Timing
from es.testing.cluster import SimulatedCluster
from es.testing.example_ledger import Ledger
from es.testing.fault_profile import CALM
from es.testing.faulty_cluster import FaultyCluster


class RecordingLoad:
    """A workload that sends nothing and records the replies it receives."""

    def __init__(self) -> None:
        self.commands = 0
        self.replies: list[Any] = []

    def start(self, cluster: SimulatedCluster) -> None: ...

    def stop(self) -> None: ...

    def idle(self) -> bool:
        return True

    def receive(self, waiter: Any, answer: Any, node: str, seq: int | None) -> None:
        self.replies.append((waiter, answer))

    def check(self, cluster: SimulatedCluster) -> None: ...


BUSY_US, IDLE_US = 600_000, IDLE_AFTER_US + 600_000
"""How long after its start a cluster is not idle yet, and is idle."""


def start_cluster(age_us, servers="ab", timing=None):
    cluster = FaultyCluster(1, lambda: [Ledger()], RecordingLoad(), timing or Timing(), CALM, tuple(servers))
    cluster.run_for(age_us)
    assert cluster.serving_primaries() == ["a"] and cluster.is_settled()
    return cluster


def run_to_phase(cluster, phase_us):
    """Run until `phase_us` after a multiple of two beacon intervals on the clock of server a."""
    now = cluster.clock("a")
    cluster.run_for(now.next_multiple_us(100_000) - now.boot_us + phase_us)
