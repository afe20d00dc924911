"""The rolling-restart drill: restart each process with SIGTERM under load, one at a time."""

import random
import time
from collections import defaultdict
from collections.abc import Sequence
from itertools import islice, takewhile
from pathlib import Path
from statistics import median
from typing import Any, Final, NamedTuple

import click

from es.testing.checker import RequestSpan
from nodes.process.loop import read_clock
from nodes.rooms.load.sustained_load import WINDOW, SustainedLoad
from ops.cluster.launcher import RunningCluster, running_cluster
from ops.commands.terminal.exit_codes import OK
from ops.lab.consistency_check import ConsistencyReport, check_consistency, drain_load, head_seq, poll_until
from ops.lab.drills.environments import DrillEnvironment, direct_link_environment
from ops.lab.drills.fault_trial import (
    ClientCounts,
    await_ready,
    longest_completion_gap_us,
    prepare_fault_context_under_load,
    run_load_generators,
)
from ops.lab.drills.faults import FaultContext, FaultTarget
from ops.lab.scratch_directory import scratch_directory

FACULTIES: Final = 2
"""One faculty uses the async pattern and one uses lbb."""

CLIENTS: Final = ClientCounts(programs=4, clients=4, clients_per_server=0, in_flight_per_client=WINDOW, pause_ms=50)
ORDER: Final = (FaultTarget.BACKUP, FaultTarget.WITNESS, FaultTarget.FACULTY, FaultTarget.BROKER, FaultTarget.PRIMARY)

RESTART_AFTER_S: Final = (0.1, 0.8)
"""The range of the uniformly random delay between reaching full load and restarting a process."""

SERVED_WITHIN_S: Final = 30.0
"""Clients must get a result within this time after a restarted process is ready."""


class RestartResult(NamedTuple):
    """One restart: the process's role, the longest gap between results, and an error message (`error`), if any.

    For a faculty, the gap is measured on its own programs. For any other process, it is measured on all clients.
    """

    role: FaultTarget
    pause_ms: float
    error: str | None


def rolling_restart(cycles: int, seed: int, *, one_round_trip: bool = False) -> tuple[dict[str, Any], Path | None]:
    """Restart a process of each role `cycles` times on a new cluster.

    Return the drill's summary and, if a guarantee was violated, the directory in which the cluster is kept. Raise
    `OperationError` if the cluster does not become ready again.
    """
    began_s = time.monotonic()
    with (
        scratch_directory("drill") as scratch,
        direct_link_environment(scratch.path, "default", FACULTIES, one_round_trip=one_round_trip) as lab,
    ):
        restarts, verdict = _run_cycles(lab, scratch.path, cycles, seed)
        failures = [*verdict.violation_messages(), *(restart.error for restart in restarts if restart.error)]
        scratch.is_kept = bool(failures)
    summary = {
        "drill": "rolling-restart",
        "cycles": cycles,
        "restarts": len(restarts),
        "requests": verdict.requests,
        "results": verdict.result_count,
        "lost": verdict.lost,
        "duplicates": verdict.duplicates,
        "unknown": verdict.unknown,
        "stale_results": verdict.stale_results,
        "contradictions": len(verdict.contradictions),
        "violations": len(verdict.violations),
        "logs_equal": verdict.logs_equal,
        "events": verdict.events,
        "pauses": _pause_statistics_by_role(restarts),
        "failures": failures,
        "seconds": round(time.monotonic() - began_s, 1),
        "seed": seed,
        "one_round_trip": one_round_trip,
    }
    return summary, scratch.path if failures else None


def _run_cycles(
    lab: DrillEnvironment, directory: Path, cycles: int, seed: int
) -> tuple[list[RestartResult], ConsistencyReport]:
    rng = random.Random(f"rolling restart {seed}")
    restarts = []
    with running_cluster(directory, lab.config, lab.launch_options) as cluster:
        began_seq = head_seq(lab.config)
        with run_load_generators(lab, CLIENTS, seed) as loads:
            for _ in range(cycles):
                for role in ORDER:
                    fault_context = prepare_fault_context_under_load(lab, cluster, rng, loads, RESTART_AFTER_S)
                    restarts.append(_restart_under_load(fault_context, cluster, role, loads[0]))
                    click.echo(f"{role} restarted: {restarts[-1].pause_ms:.0f} ms", err=True)
            drain_load(lab.config, loads)
        verdict = check_consistency(lab.config, loads, began_seq)
    return restarts, verdict


def _restart_under_load(
    fault_context: FaultContext, cluster: RunningCluster, role: FaultTarget, load: SustainedLoad
) -> RestartResult:
    """Restart a process at full load, and wait until the cluster is in sync and its clients get results again."""
    began_us = read_clock().boot_us
    exit_code = cluster.supervisor.restart_gracefully(fault_context.process_with_role(role))
    await_ready(cluster)
    load.skip_pauses(0)
    ready_us = read_clock().boot_us
    served = poll_until(
        lambda: bool(transaction_timings_since(fault_context, role, load, ready_us)), SERVED_WITHIN_S, [load]
    )
    pause_ms = (
        longest_completion_gap_us(transaction_timings_since(fault_context, role, load, began_us), began_us) / 1_000
    )
    errors = [f"exited with status {exit_code}"] * (exit_code != OK)
    errors += [f"no result within {SERVED_WITHIN_S:g} s of the restart"] * (not served)
    return RestartResult(role, pause_ms, f"{role}: {'; '.join(errors)}" if errors else None)


def transaction_timings_since(
    fault_context: FaultContext, role: FaultTarget, load: SustainedLoad, from_us: int
) -> list[RequestSpan]:
    """Return the timings of the transactions completed after `from_us`.

    If `role` is a faculty, only that faculty's accepted transactions are included.
    """
    spans = list(takewhile(lambda span: span.ended_us > from_us, reversed(load.journal.spans)))
    if role not in (FaultTarget.FACULTY, FaultTarget.BROKER):
        return spans
    faculty_id = int(fault_context.process_with_role(role).rpartition("-")[2])
    seqs = {
        allocation.seq
        for allocation in islice(reversed(load.journal.accepted), len(spans))
        if allocation.faculty_id == faculty_id
    }
    return [span for span in spans if span.seq in seqs]


def _pause_statistics_by_role(restarts: Sequence[RestartResult]) -> dict[str, dict[str, int]]:
    by_role: dict[FaultTarget, list[float]] = defaultdict(list)
    for restart in restarts:
        by_role[restart.role].append(restart.pause_ms)
    return {
        str(role): {"restarts": len(ms), "median_ms": round(median(ms)), "max_ms": round(max(ms))}
        for role, ms in by_role.items()
    }
