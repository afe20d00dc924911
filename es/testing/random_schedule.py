"""Run one seeded schedule: apply load under faults, heal a core and then the rest, and disturb the idle cluster."""

import random
from collections import Counter
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass

from es.machine import Machine
from es.replication.effects import WITNESS
from es.replication.timing import IDLE_AFTER_US, Timing
from es.testing.cluster import PEER, Workload
from es.testing.core_progress import check_core_progress
from es.testing.fault_coverage import CoverageCluster, FaultCoverage
from es.testing.fault_injector import CALMING_US, GONE, FaultInjector
from es.testing.fault_profile import FaultProfile
from es.testing.faulty_cluster import FaultyCluster

COMMANDS_MIN = 100
FAULTS_MIN = 3
SEED_BITS = 64
FAULTY_US = CALMING_US
FAULTY_US_MAX = 40_000_000
"""Limit on the fault phase, which continues past `FAULTY_US` until `COMMANDS_MIN` and `FAULTS_MIN` are reached."""

HEALING_US = 2_000_000
"""Time allowed from the end of the last disk hang until both nodes are in sync.

It covers a timeout, a takeover and a rejoin while old messages are still in flight. The slowest of 600 schedules took 1
550 ms.
"""

COMMIT_US = 2_000_000
"""Time allowed for the first commit after the nodes are in sync. The slowest of 600 schedules took 780 ms."""

FINISHING_US = 8_000_000


@dataclass(slots=True, frozen=True)
class ScheduleResult:
    """Statistics of one simulation run. `commands` and `faults` count only the fault injection phase."""

    seed: int
    commands: int
    faults: int
    counts: Counter[str]
    coverage: FaultCoverage


def run(
    seed: int,
    machines: Callable[[], Sequence[Machine]],
    load: Workload,
    timing: Timing | None = None,
    profile: FaultProfile | None = None,
    trace: list[str] | None = None,
    without: Collection[int] = (),
    draw: int = 0,
    struck: list[int] | None = None,
) -> ScheduleResult:
    """Run one seeded simulation and return its statistics.

    Faults whose numbers are in `without` are skipped. A different `draw` keeps the faults and clients but changes
    message delays and losses. Trace lines and fault numbers are appended to `trace` and `struck` as they occur. Raise
    `InvariantViolation` if an invariant is broken; exceptions from production code propagate.
    """
    profile = profile or FaultProfile.randomized(seed)
    cluster = CoverageCluster(seed | draw << SEED_BITS, machines, load, timing or Timing(), profile)
    cluster.trace = trace
    injector = FaultInjector(cluster, profile, seed, without, [] if struck is None else struck)
    cluster.run_for(FAULTY_US)
    cluster.run_until(
        lambda: load.commands >= COMMANDS_MIN and injector.fault_count >= FAULTS_MIN,
        FAULTY_US_MAX - FAULTY_US,
        f"{COMMANDS_MIN} commands under {FAULTS_MIN} faults",
    )
    injector.stopped = True
    commands = load.commands
    check_core_progress(cluster, random.Random(f"core {seed}"))
    _heal(cluster)
    load.stop()
    cluster.run_until(lambda: load.idle() and cluster.is_settled(), FINISHING_US, "an idle cluster with equal logs")
    _check_logs(cluster)
    load.check(cluster)
    _disturb_idle_cluster(cluster, injector)
    _suspect_primary_without_witness_disk(cluster)
    coverage = FaultCoverage(cluster.transitions, injector.faults, injector.pairs)
    fault_count = injector.faults.total() - injector.faults[GONE]
    return ScheduleResult(seed, commands, fault_count, cluster.counts, coverage)


def _check_logs(cluster: FaultyCluster) -> None:
    replicas = {name: node.replica for name, node in cluster.nodes.items() if node.replica is not None}
    cluster.checker.on_end(cluster.logs(), replicas)


def _disturb_idle_cluster(cluster: FaultyCluster, injector: FaultInjector) -> None:
    """Wait until the cluster sends fewer messages (R9), then inject one more fault while a client reads."""
    cluster.run_for(IDLE_AFTER_US + cluster.random_between(cluster.timing.grace_us, 2 * cluster.timing.grace_us))
    primaries = cluster.serving_primaries()
    fault_us = injector.inject_into_idle_cluster()
    for name in primaries:
        cluster.allow_only_readers(name, fault_us + cluster.timing.handover_us)
    cluster.run_for(fault_us + cluster.timing.handover_us)
    cluster.run_until(cluster.is_settled, HEALING_US, "recovery from a fault of the idle cluster")
    _check_logs(cluster)


def _suspect_primary_without_witness_disk(cluster: FaultyCluster) -> None:
    """Break the witness's disk, then provoke a takeover. The servers must recover before the disk does (R5, R11)."""
    rng = random.Random(f"witness disk {cluster.seed}")
    grace_us = cluster.timing.grace_us
    cluster.run_for(grace_us)  # the last fault may have started a takeover
    cluster.run_until(cluster.is_settled, HEALING_US, "a settled cluster")
    (name,) = cluster.serving_primaries()
    rng.choice((cluster.fail_witness_disk, cluster.stall_witness_disk))(4 * grace_us)
    match rng.choice(("pause", "gone", "switchover")):
        case "pause":
            cluster.pause(name, rng.randint(grace_us, 2 * grace_us))
        case "gone":
            cluster.signal_gone(name, WITNESS)
            cluster.signal_gone(name, PEER[name])
        case "switchover":
            cluster.start_switchover(name)
    cluster.run_for(2 * grace_us)
    # Like a commit, a read needs the backup's acknowledgement.
    answer_count = cluster.counts["answers"]
    cluster.allow_only_readers(name, grace_us)
    cluster.run_until(lambda: cluster.counts["answers"] > answer_count, grace_us, "a read without the witness's disk")


def _heal(cluster: FaultyCluster) -> None:
    """Heal the cluster and check liveness: both nodes must get back in sync, and a commit must follow."""
    cluster.heal()
    cluster.run_until(cluster.is_in_sync, cluster.remaining_hang_us + HEALING_US, "one active server with both in sync")
    committed_before = cluster.checker.committed_seq
    cluster.run_until(lambda: cluster.checker.committed_seq > committed_before, COMMIT_US, "a commit after healing")
