"""Run three servers under load while one, two or all of them fail, and check every invariant and the model.

The fault injector of `aulario sim` is built for two servers. With three, `min_copies` healthy servers are enough.
"""

import random
import time
from collections.abc import Callable, Mapping
from dataclasses import replace
from itertools import permutations
from typing import Final

from es.replication.effects import WITNESS
from es.replication.timing import Timing
from es.testing.checker import InvariantViolation
from es.testing.core_progress import check_core_progress
from es.testing.example_ledger import Ledger
from es.testing.fault_injector import FOREVER_US
from es.testing.fault_profile import FaultProfile
from es.testing.ledger_workload import LedgerLoad
from es.testing.witness_replacement import ReplaceableWitnessCluster, WitnessReplacementLoad
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from tests.model.trace_validation import TraceValidator
from tests.prove.command import command, replay, start

SERVERS: Final = ("a", "b", "c")
FAULTS: Final = 12
FAULT_US_MAX: Final = 1_500_000
WITHIN_US: Final = 10_000_000
SEPARATED_S: Final = 40
SEPARATED_TAKEOVERS_MAX: Final = 2
"""R21 waits for 6, 12 and 24 s, so only two of its takeovers fit into `SEPARATED_S`."""


class ValidatedCluster(TraceValidator, ReplaceableWitnessCluster):
    pass


class Schedule:
    """One seed's cluster, its load and its faults."""

    def __init__(
        self, seed: int, *, replaces_witness: bool = False, min_copies: int = 1, reserve: str | None = None
    ) -> None:
        self._rng = random.Random(seed)
        self._load = WitnessReplacementLoad(seed) if replaces_witness else LedgerLoad(seed)
        profile = replace(FaultProfile.randomized(seed), min_copies=min_copies, reserve=reserve)
        self.cluster = ValidatedCluster(seed, lambda: [Ledger()], self._load, Timing(), profile, SERVERS)
        self._faults: Mapping[str, Callable[[str, int], None]] = {
            "crash": self._crash,
            "freeze": self.cluster.pause,
            "isolate": self._isolate,
            "cut": self._cut,
            "hang": self.cluster.stall_disk,
            "end": self.cluster.shut_down,
            "wipe": self._wipe,
            "gone": self._signal_gone,
        }

    def run(self) -> None:
        """Run the schedule. Raises InvariantViolation, or any assertion error from the production code."""
        self._run_with_faults(FAULTS)
        if self.cluster.min_copies > 1 and self._rng.random() < 0.25:
            self._separate_servers()
        check_core_progress(self.cluster, self._rng)
        if self._heal(WITHIN_US):
            self._check_logs()

    def _run_with_faults(self, count: int) -> None:
        for _ in range(count):
            self.cluster.run_for(self._random_duration_us())
            self._inject_fault()
        self.cluster.run_for(self._random_duration_us())

    def _heal(self, within_us: int) -> bool:
        """End all faults, and return whether the cluster can recover without a restore."""
        cluster = self.cluster
        cluster.run_for(FAULT_US_MAX)  # every scheduled fault ends
        cluster.heal()
        cluster.run_until(
            lambda: (cluster.is_in_sync() and not cluster.is_witness_empty) or bool(cluster.lost_servers),
            cluster.remaining_hang_us + within_us,
            "one server leads, with all in sync",
        )
        # A new witness that needs a disk that was wiped rightly stays empty.
        assert all(cluster.nodes[name].disk.replaced for name in cluster.lost_servers)
        return not cluster.lost_servers

    def _check_logs(self) -> None:
        cluster, load = self.cluster, self._load
        load.stop()
        cluster.run_until(
            lambda: load.idle() and cluster.is_settled(), WITHIN_US, "all that was asked ends, equal logs"
        )
        replicas = {name: node.replica for name, node in cluster.nodes.items() if node.replica is not None}
        cluster.checker.on_end(cluster.logs(), replicas)
        load.check(cluster)
        assert load.commands > 0

    def _separate_servers(self) -> None:
        """Cut the servers off from each other, so that no takeover helps. Takeovers must become rare (R21)."""
        cluster = self.cluster
        cluster.run_for(FAULT_US_MAX)
        cluster.heal_core(SERVERS)
        cluster.cut(list(permutations(SERVERS, 2)), FOREVER_US)
        cluster.run_for(cluster.remaining_hang_us + FAULT_US_MAX)  # the earlier faults may still cause a failover
        takeovers = 0
        for _ in range(SEPARATED_S):
            primary = cluster.register.primary
            cluster.run_for(1_000_000)
            takeovers += cluster.register.primary != primary
        cluster.counts["takeovers among separated servers"] += takeovers
        if takeovers > SEPARATED_TAKEOVERS_MAX + 1:  # a backup may have been asking before the cut
            raise InvariantViolation("liveness", f"the primary changed {takeovers} times in {SEPARATED_S} s")

    def _random_duration_us(self) -> int:
        return self._rng.randint(10_000, FAULT_US_MAX)

    def _inject_fault(self) -> None:
        """Apply one kind of fault to one or more servers, or crash the witness."""
        if self._rng.random() < 0.1:
            self.cluster.crash_witness(self._random_duration_us())
            return
        fault = self._faults[self._rng.choice([*self._faults])]
        for name in self._rng.sample(SERVERS, self._rng.choice((1, 1, 2, 2, 3))):
            fault(name, self._random_duration_us())

    def _crash(self, name: str, duration_us: int) -> None:
        self.cluster.crash(name)
        self.cluster.call_later(duration_us, self.cluster.restart, name)

    def _isolate(self, name: str, duration_us: int) -> None:
        peers = sorted({*SERVERS, WITNESS} - {name})
        self.cluster.cut([link for other in peers for link in ((name, other), (other, name))], duration_us)

    def _cut(self, name: str, duration_us: int) -> None:
        """Cut one link in one direction."""
        self.cluster.cut([(name, self._rng.choice(sorted({*SERVERS, WITNESS} - {name})))], duration_us)

    def _signal_gone(self, name: str, _duration_us: int) -> None:
        for observer in sorted({*SERVERS, WITNESS} - {name}):
            self.cluster.signal_gone(name, observer)

    def _wipe(self, name: str, duration_us: int) -> None:
        """Wipe a server's disk if it is out of sync, or if `min_copies` promises to survive its loss."""
        cluster = self.cluster
        in_sync = set(cluster.register.in_sync)
        expected_members = {node.member for node in cluster.nodes.values() if node.name != cluster.reserve}
        is_first_loss = expected_members <= in_sync <= {node.member for node in cluster.nodes.values()}
        if cluster.nodes[name].member not in in_sync or (cluster.min_copies > 1 and is_first_loss):
            self._crash(name, duration_us)
            self.cluster.wipe(name)


def schedules(count: int, seed: int) -> RunSeriesSummary:
    """Run `count` schedules, starting at `seed`. Odd seeds also replace the witness, and `min_copies` varies."""
    began_s = time.monotonic()
    failures = []
    for schedule_seed in range(seed, seed + count):
        try:
            min_copies = (1, 2, 1, 2, 3)[schedule_seed % 5]
            Schedule(schedule_seed, replaces_witness=schedule_seed % 2 == 1, min_copies=min_copies).run()
        except Exception as error:  # noqa: BLE001 - whatever a schedule raises is what it found
            failures.append(
                CheckFailure(f"{type(error).__name__}: {error}", replay("simulation.three_servers", 1, schedule_seed))
            )
    return RunSeriesSummary(
        "three_servers", count, tuple(failures), round(time.monotonic() - began_s, 1), {"seed": seed}
    )


three_servers = command("simulation.three_servers", schedules, count=100, what=__doc__.partition("\n")[0])

if __name__ == "__main__":
    start(three_servers)
