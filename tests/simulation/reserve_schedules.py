"""Run two servers and a reserve under load and faults, then lose each machine of the resting cluster in turn.

The reserve shares the witness's machine, so they often fail together. Every step is checked against the invariants,
including two disks for each confirmed result (I10), and against the model.
"""

import time
from collections import Counter
from typing import Final

from es.replication.effects import WITNESS
from es.replication.reserve import HANDOVER_WAIT_MAX_US, ReserveState
from es.testing.core_progress import check_core_progress
from es.testing.fault_injector import FOREVER_US
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from tests.prove.command import command, replay, start
from tests.simulation.three_servers import SERVERS, WITHIN_US, Schedule

RESERVE: Final = "c"
FAULTS: Final = 7
RESUME_US: Final = 1_000_000
"""Time allowed for a commit after the loss of a machine: `grace`, a takeover and the reserve's join."""

CONFIRM_US: Final = 2_000_000
"""Time allowed for the clients to find the primary. They try the servers in turn, every 500 ms at the least."""


class ReserveSchedule(Schedule):
    """One seed's cluster with a reserve.

    Every fourth seed replaces the witness. In every fifth, the servers disagree about the reserve during the faults.
    Every seventh has `min_copies = 1`, as a pair has while it gains its reserve.
    """

    def __init__(self, seed: int) -> None:
        super().__init__(seed, replaces_witness=seed % 4 == 3, min_copies=1 if seed % 7 == 6 else 2, reserve=RESERVE)
        self._has_disagreement = seed % 5 == 4

    def run(self) -> None:
        cluster = self.cluster
        if self._has_disagreement:
            for name in SERVERS:
                self._reconfigure(name, self._rng.choice([None, *SERVERS]))
        self._run_with_faults(FAULTS)
        if self._has_disagreement:
            for name in SERVERS:
                self._reconfigure(name, RESERVE)
        check_core_progress(cluster, self._rng)
        if not self._heal(WITHIN_US + HANDOVER_WAIT_MAX_US):
            return
        for name in self._rng.sample(SERVERS, len(SERVERS)):
            self._await_rest()
            self._survive_loss_of_machine(name)
        self._check_logs()

    def _reconfigure(self, name: str, reserve: str | None) -> None:
        self.cluster.configured_reserves[name] = reserve
        self._crash(name, 0)

    def _inject_fault(self) -> None:
        if self._rng.random() < 0.3:
            self._fail_third_machine(self._random_duration_us())
        elif self._rng.random() < 0.1:
            self.cluster.start_switchover(self.cluster.register.primary.node)
        else:
            super()._inject_fault()

    def _fail_third_machine(self, duration_us: int) -> None:
        cluster = self.cluster
        match self._rng.choice(("crash", "freeze", "isolate", "hang")):
            case "crash":
                self._crash(RESERVE, duration_us)
                cluster.crash_witness(duration_us)
            case "freeze":
                cluster.pause(RESERVE, duration_us)
                cluster.pause_witness(duration_us)
            case "isolate":
                outgoing = [(process, name) for process in (RESERVE, WITNESS) for name in "ab"]
                cluster.cut([*outgoing, *((name, process) for process, name in outgoing)], duration_us)
            case "hang":
                cluster.stall_disk(RESERVE, duration_us)
                cluster.stall_witness_disk(duration_us)

    def _await_rest(self) -> None:
        """Run until the reserve has rested in one epoch for `grace`, so that no earlier swap is under way."""
        cluster = self.cluster
        epoch, since_us = 0, 0

        def has_rested() -> bool:
            nonlocal epoch, since_us
            if cluster.register.epoch != epoch or not self._is_at_rest():
                epoch, since_us = cluster.register.epoch, cluster.now_us
            return cluster.now_us - since_us >= cluster.timing.grace_us

        cluster.run_until(has_rested, WITHIN_US + HANDOVER_WAIT_MAX_US, "a resting reserve")

    def _is_at_rest(self) -> bool:
        cluster = self.cluster
        reserve = cluster.nodes[RESERVE].replica
        is_resting = reserve is not None and reserve.reserve_state(cluster.clock(RESERVE)) is ReserveState.RESTING
        return is_resting and cluster.is_in_sync()

    def _survive_loss_of_machine(self, name: str) -> None:
        """Cut a machine's power, check that a new write is confirmed, and restart it, perhaps with a new disk."""
        cluster = self.cluster
        cluster.crash(name)
        if name == RESERVE:
            cluster.crash_witness(FOREVER_US)
        last_seq = max(node.replica.node.chain.head.seq for node in cluster.nodes.values() if node.replica is not None)
        if name != RESERVE:
            cluster.run_until(lambda: cluster.checker.committed_seq > last_seq, RESUME_US, f"a commit without {name}")
        cluster.run_until(lambda: cluster.checker.acknowledged_seq > last_seq, CONFIRM_US, f"a write without {name}")
        cluster.counts["machines lost from rest"] += 1
        if self._rng.random() < 0.25:
            cluster.wipe(name)
        cluster.restart(name)
        cluster.restart_witness()


def schedules(count: int, seed: int) -> RunSeriesSummary:
    """Run `count` schedules, starting at `seed`."""
    began_s = time.monotonic()
    failures = []
    counts: Counter[str] = Counter()
    for schedule_seed in range(seed, seed + count):
        schedule = ReserveSchedule(schedule_seed)
        try:
            schedule.run()
        except Exception as error:  # noqa: BLE001 - whatever a schedule raises is what it found
            repeat = replay("simulation.reserve_schedules", 1, schedule_seed)
            failures.append(CheckFailure(f"{type(error).__name__}: {error}", repeat))
        counts += schedule.cluster.counts
    figures = {"seed": seed} | {name: counts[name] for name in ("answers", "machines lost from rest")}
    return RunSeriesSummary("reserve", count, tuple(failures), round(time.monotonic() - began_s, 1), figures)


reserve_schedules = command("simulation.reserve_schedules", schedules, count=100, what=__doc__.partition("\n")[0])

if __name__ == "__main__":
    start(reserve_schedules)
