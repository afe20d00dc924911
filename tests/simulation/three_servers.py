"""Schedules of three servers: load, while one, two or all of them fail at a time, then every invariant.

The injector of `aulario sim` knows what a pair must survive; here one sound server is enough.
"""

from __future__ import annotations

import random
import time
from collections.abc import Callable, Mapping
from typing import Final

from es.replication.effects import WITNESS
from es.replication.timing import Timing
from es.testing.example_ledger import Ledger
from es.testing.fault_profile import FaultProfile
from es.testing.faulty_cluster import FaultyCluster
from es.testing.ledger_workload import LedgerLoad
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from tests.prove.command import command, replay, start

SERVERS: Final = ("a", "b", "c")
FAULTS: Final = 12
FAULT_US_MAX: Final = 1_500_000
WITHIN_US: Final = 10_000_000


class Schedule:
    """One seed's cluster, its load and its faults."""

    def __init__(self, seed: int) -> None:
        self._draw = random.Random(seed)
        self._load = LedgerLoad(seed)
        self.cluster = FaultyCluster(
            seed, lambda: [Ledger()], self._load, Timing(), FaultProfile.drawn(seed), SERVERS
        )
        self._faults: Mapping[str, Callable[[str, int], None]] = {
            "crash": self._crash,
            "freeze": self.cluster.pause,
            "isolate": self._isolate,
            "cut": self._cut,
            "hang": self.cluster.stall,
            "end": self.cluster.end,
            "wipe": self._wipe,
        }

    def run(self) -> None:
        """Raises InvariantViolation, and whatever a production assertion raises."""
        cluster, load = self.cluster, self._load
        for _ in range(FAULTS):
            cluster.run_for(self._us())
            self._strike()
        cluster.run_for(FAULT_US_MAX)
        cluster.heal()
        cluster.run_until(cluster.in_sync, cluster.hung_us + WITHIN_US, "one server leads, with all in sync")
        load.stop()
        cluster.run_until(lambda: load.idle() and cluster.settled(), WITHIN_US, "all that was asked ends, equal logs")
        replicas = {name: node.replica for name, node in cluster.nodes.items() if node.replica is not None}
        cluster.checker.on_end(cluster.logs(), replicas)
        load.check(cluster)
        assert load.commands > 0

    def _us(self) -> int:
        return self._draw.randint(10_000, FAULT_US_MAX)

    def _strike(self) -> None:
        """The same fault of one server or more, or else the witness dies."""
        if self._draw.random() < 0.1:
            self.cluster.crash_witness(self._us())
            return
        fault = self._faults[self._draw.choice([*self._faults])]
        for name in self._draw.sample(SERVERS, self._draw.choice((1, 1, 2, 2, 3))):
            fault(name, self._us())

    def _crash(self, name: str, lasts_us: int) -> None:
        self.cluster.crash(name)
        self.cluster.after(lasts_us, self.cluster.restart, name)

    def _isolate(self, name: str, lasts_us: int) -> None:
        others = sorted({*SERVERS, WITNESS} - {name})
        self.cluster.cut([link for other in others for link in ((name, other), (other, name))], lasts_us)

    def _cut(self, name: str, lasts_us: int) -> None:
        """One way."""
        self.cluster.cut([(name, self._draw.choice(sorted({*SERVERS, WITNESS} - {name})))], lasts_us)

    def _wipe(self, name: str, lasts_us: int) -> None:
        """Only the disk of a server that no commit needs."""
        if self.cluster.nodes[name].member not in self.cluster.register.in_sync:
            self._crash(name, lasts_us)
            self.cluster.wipe(name)


def schedules(count: int, seed: int) -> RunSeriesSummary:
    """So many, from a seed on."""
    began_s = time.monotonic()
    failures = []
    for one in range(seed, seed + count):
        try:
            Schedule(one).run()
        except Exception as error:  # noqa: BLE001 - whatever a schedule raises is what it found
            failures.append(
                CheckFailure(f"{type(error).__name__}: {error}", replay("simulation.three_servers", 1, one))
            )
    return RunSeriesSummary(
        "three_servers", count, tuple(failures), round(time.monotonic() - began_s, 1), {"seed": seed}
    )


three_servers = command("simulation.three_servers", schedules, count=100, what=__doc__.partition("\n")[0])

if __name__ == "__main__":
    start(three_servers)
