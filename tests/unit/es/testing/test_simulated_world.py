"""The simulator's clocks, the witness's simulated disk, and the invariant checks."""

from typing import Any

import pytest

from es.machine import Decision, ReadResult
from es.replication.effects import WITNESS
from es.replication.timing import Timing
from es.testing import random_schedule
from es.testing.checker import InvariantChecker, InvariantViolation
from es.testing.cluster import SimulatedCluster
from es.testing.example_ledger import Credit, Ledger, ReadTotal
from es.testing.fault_profile import CALM, FaultProfile
from es.testing.faulty_cluster import FaultyCluster
from es.testing.ledger_workload import LedgerLoad
from es.testing.world import SimulatedClock

SEED = 3
SECOND_US = 1_000_000


class NoLoad:
    """A workload without clients."""

    commands = 0

    def start(self, cluster: SimulatedCluster) -> None: ...

    def stop(self) -> None: ...

    def idle(self) -> bool:
        return True

    def receive(self, waiter: Any, answer: Any, node: str, seq: int | None) -> None:
        raise AssertionError("nobody asked")

    def check(self, cluster: SimulatedCluster) -> None: ...


def new_cluster(profile: FaultProfile = CALM, seed: int = SEED) -> FaultyCluster:
    return FaultyCluster(seed, lambda: (Ledger(),), NoLoad(), Timing(), profile)


# --- clocks


def test_each_machine_has_a_different_boot_clock() -> None:
    cluster = new_cluster()
    readings = [cluster.clock(process) for process in ("a", "b", WITNESS, "faculty 1")]
    assert len({reading.boot_us for reading in readings}) == 4
    assert min(reading.boot_us for reading in readings) >= 0
    assert len({reading.wall_us for reading in readings}) == 1, "wall clocks of a calm cluster agree"
    faulty_cluster = new_cluster(FaultProfile.randomized(SEED))
    assert len({faulty_cluster.clock(process).wall_us for process in ("a", "b", WITNESS)}) == 3


def test_all_clocks_advance_at_the_same_rate() -> None:
    cluster = new_cluster()
    before = [cluster.clock(process) for process in ("a", "b")]
    cluster.run_for(SECOND_US)
    after = [cluster.clock(process) for process in ("a", "b")]
    assert [(a.boot_us - b.boot_us, a.wall_us - b.wall_us) for a, b in zip(after, before, strict=True)] == [
        (SECOND_US, SECOND_US)
    ] * 2


def test_a_wall_clock_jumps_on_one_machine_or_on_all() -> None:
    cluster = new_cluster()
    before = [cluster.clock(process) for process in ("a", "b")]
    cluster.jump_clock(-SECOND_US, "b")
    cluster.jump_clock(3 * SECOND_US)
    after = [cluster.clock(process) for process in ("a", "b")]
    assert [a.wall_us - b.wall_us for a, b in zip(after, before, strict=True)] == [3 * SECOND_US, 2 * SECOND_US]
    assert [a.boot_us - b.boot_us for a, b in zip(after, before, strict=True)] == [0, 0]


def test_power_loss_resets_the_boot_clock_but_not_the_wall_clock() -> None:
    clock = SimulatedClock(SEED, "a", skewed=True)
    before = clock.read(SECOND_US)
    clock.reboot(SECOND_US)
    after = clock.read(SECOND_US)
    assert (after.boot_us != before.boot_us, after.wall_us) == (True, before.wall_us)
    cluster = new_cluster()
    boot_times = [cluster.clock(name).boot_us for name in ("a", "b")]
    cluster.crash("a")
    assert [cluster.clock(name).boot_us == boot for name, boot in zip(("a", "b"), boot_times, strict=True)] == [
        False,
        True,
    ]


# --- the witness's disk


def crash_witness_during_save(seed: int) -> tuple[FaultyCluster, int]:
    """Return a cluster whose witness crashed while saving server b's compare-and-swap, and the epoch before it."""
    cluster = new_cluster(seed=seed)
    cluster.run_until(cluster.is_in_sync, 2 * SECOND_US, "in sync")
    epoch, deadline_us = cluster.register.epoch, cluster.now_us + 2 * SECOND_US
    cluster.crash("a")
    # The witness's first write only tests its disk, before it grants the pre-vote.
    for is_writing in (True, False):
        while (cluster._pending_register_write is not None) != is_writing:
            assert cluster.register.epoch == epoch and cluster.now_us < deadline_us
            cluster.run_for(10)
    cluster.crash_witness_during_save(down_us=SECOND_US)
    cluster.run_until(lambda: cluster.witness is None, 2 * SECOND_US, "a register to save")
    return cluster, epoch


@pytest.mark.parametrize("seed", range(8))
def test_witness_crash_during_save_sends_no_reply_and_recovers_from_disk(seed: int) -> None:
    cluster, epoch = crash_witness_during_save(seed)
    replica, saved_register = cluster.nodes["b"].replica, cluster.register
    assert replica is not None
    assert replica.node.epoch == epoch
    cluster.run_until(lambda: cluster.witness is not None, 2 * SECOND_US, "the witness is back")
    assert cluster.witness is not None
    assert cluster.witness.register == saved_register
    cluster.run_until(lambda: cluster.serving_primaries() == ["b"], 2 * SECOND_US, "b serves")


def test_interrupted_witness_save_is_sometimes_kept_and_sometimes_lost() -> None:
    crashes = [crash_witness_during_save(seed) for seed in range(8)]
    assert {cluster.register.epoch - epoch for cluster, epoch in crashes} == {0, 1}


# --- checks


class StaleLedger(Ledger):
    """A buggy ledger whose reads return the total from before the last credit."""

    def fresh(self) -> StaleLedger:
        return StaleLedger()

    def decide(self, command: Credit | ReadTotal, now_us: int) -> Decision:
        if isinstance(command, ReadTotal):
            return ReadResult(max((total for _, total in self.credited.values() if total < self.total), default=0))
        return super().decide(command, now_us)


class WrongLedger(Ledger):
    """A buggy ledger whose reads return a total that never existed."""

    def fresh(self) -> WrongLedger:
        return WrongLedger()

    def decide(self, command: Credit | ReadTotal, now_us: int) -> Decision:
        return ReadResult(-1) if isinstance(command, ReadTotal) else super().decide(command, now_us)


@pytest.mark.parametrize("ledger", [StaleLedger, WrongLedger])
def test_stale_or_wrong_read_is_an_invariant_violation(ledger: type[Ledger]) -> None:
    with pytest.raises(InvariantViolation, match="I6"):
        random_schedule.run(SEED, lambda: (ledger(),), LedgerLoad(SEED))


@pytest.mark.parametrize(("copies", "needed", "holders"), [(1, 2, 2), (2, 1, 1), (3, 2, 2)])
def test_wrong_replica_count_is_an_invariant_violation(copies: int, needed: int, holders: int) -> None:
    with pytest.raises(InvariantViolation, match="I5"):
        InvariantChecker().on_copies("a", copies, needed, holders)


def test_malformed_message_is_a_violation() -> None:
    cluster = new_cluster()
    cluster.run_until(cluster.is_in_sync, 2 * SECOND_US, "in sync")
    replica = cluster.nodes["b"].replica
    assert replica is not None
    cluster.checker.on_process_end("b", replica)
    replica.node.count_ignored("malformed")
    with pytest.raises(InvariantViolation, match="wire"):
        cluster.crash("b")
