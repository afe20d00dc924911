"""Execute a report run: start a new cluster, apply the loads and faults, and save the results."""

import os
import platform
import time
from collections import Counter
from collections.abc import Callable
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

from nodes.config.cluster import BOTH, ClusterConfig
from ops.cluster.launcher import running_cluster
from ops.cluster.status_polling import fetch_cluster_status, why_cluster_not_ready
from ops.config.directory import prepare_cluster
from ops.lab.report import acceptance_runner, workloads
from ops.lab.report.load_driver import LoadDriver, open_load_driver
from ops.lab.report.resource_usage import UsageSampler
from ops.lab.report.run_record import (
    CLUSTER,
    AcceptanceResult,
    ConcurrencyStep,
    LoadRound,
    PrimaryKill,
    RunRecord,
    write_run,
)
from ops.lab.report.unknown_key_check import check_unknown_key_rejected
from ops.lab.scratch_directory import find_free_base_port
from projections.rooms.history.latency import DEFINITE

FACULTIES = 2 * workloads.FACULTIES


class RunOptions(NamedTuple):
    """The options of a report run: repetitions per workload, and which optional workloads and tests to include."""

    repeat: int = 1
    includes_mirrored: bool = False
    includes_failover: bool = True
    includes_cases: bool = False


def run_measurement_plan(directory: Path, plan: RunOptions, say: Callable[[str], None]) -> None:
    """Execute `plan` on a new cluster under `directory` and save the results there.

    May raise `OperationError` or `OSError`.
    """
    started_at = datetime.now(UTC)
    began_s = time.monotonic()
    config = prepare_cluster(
        directory / CLUSTER,
        base_port=find_free_base_port(),
        faculties=FACULTIES,
        pattern=BOTH,
        one_round_trip=False,
        overrides={},
    )
    with running_cluster(directory / CLUSTER, config) as cluster, open_load_driver(cluster) as stage:
        say(f"a cluster of {len(config.servers)} servers and {FACULTIES} faculties is ready")
        sampler = UsageSampler(cluster.supervisor.pids)
        try:
            measured = _run_measurements(stage, plan, directory, say)
        finally:
            usage = sampler.stop()
    if plan.includes_cases:
        measured.cases.append(
            acceptance_runner.check_results_in_every_log(
                [server.data for server in config.servers], stage.final_replies
            )
        )
        measured.cases.sort(key=lambda case: int(case.name.removeprefix("CP")))
    write_run(
        directory,
        RunRecord(
            began=started_at.isoformat(timespec="seconds"),
            seconds=round(time.monotonic() - began_s, 1),
            repeat=plan.repeat,
            host={
                "cores": len(os.sched_getaffinity(0)),
                "machine": platform.machine(),
                "kernel": platform.release(),
                "python": platform.python_version(),
            },
            settings=_reported_settings(config),
            rounds=measured.rounds,
            strike=measured.primary_kill,
            steps=measured.steps,
            cases=measured.cases,
            usage=usage,
        ),
        stage.final_replies,
    )


class _Measurements(NamedTuple):
    rounds: list[LoadRound]
    primary_kill: PrimaryKill | None
    steps: list[ConcurrencyStep]
    cases: list[AcceptanceResult]


def _run_measurements(
    stage: LoadDriver, plan: RunOptions, directory: Path, say: Callable[[str], None]
) -> _Measurements:
    workloads.warm_up(stage)
    columns = workloads.latency_workloads(mirrored=plan.includes_mirrored)
    rounds = []
    for item in workloads.run_workload_rounds(stage, columns, plan.repeat):
        rounds.append(item)
        say(f"{item.term}: {(item.ended_us - item.began_us) / 1e6:.2f} s")
    primary_kill = workloads.kill_primary_under_load(stage) if plan.includes_failover or plan.includes_cases else None
    if primary_kill is not None and primary_kill.first_reply_ms is not None:
        say(f"server {primary_kill.server} killed; next result after {primary_kill.first_reply_ms:.0f} ms")
    if not plan.includes_cases:
        return _Measurements(rounds, primary_kill, [], [])
    steps = list(workloads.run_stress_test(stage))
    case_results = [
        _check_latency_table_complete(stage, rounds),
        _check_recovery_time(stage, primary_kill),
        _check_stress_test(stage, steps),
    ]
    cp10 = partial(acceptance_runner.check_lost_reply, directory=directory / CLUSTER)
    checks: list[Callable[[LoadDriver], AcceptanceResult]] = [
        acceptance_runner.check_basic_allocation,
        acceptance_runner.check_concurrent_requests,
        acceptance_runner.check_all_labs_allocatable,
        acceptance_runner.check_lab_exhaustion,
        acceptance_runner.check_primary_failover,
        cp10,
        check_unknown_key_rejected,
    ]
    for case in checks:
        case_results.append(case(stage))
        say(f"{case_results[-1].name}: {case_results[-1].is_met}")
    return _Measurements(rounds, primary_kill, steps, case_results)


def _check_latency_table_complete(stage: LoadDriver, rounds: list[LoadRound]) -> AcceptanceResult:
    """Check that the latency table is complete: every request of every workload got a final result."""
    answered = Counter(item.term for item in stage.final_replies if item.status in DEFINITE)
    requests = sum(answered[item.term] for item in rounds)
    filled = len({item.load for item in rounds if answered[item.term]})
    loads = len({item.load for item in rounds})
    expected_count = len(rounds) * workloads.FACULTIES * workloads.FACULTIES
    return AcceptanceResult(
        "CP7",
        filled == loads and requests == expected_count,
        "observed_CP7",
        {"filled": filled, "loads": loads, "requests": requests},
    )


def _check_recovery_time(stage: LoadDriver, primary_kill: PrimaryKill | None) -> AcceptanceResult:
    assert primary_kill is not None, "a run with acceptance cases must include the failover"
    results = [item for item in stage.final_replies if item.term in primary_kill.terms]
    satisfied = sum(item.status == "ACCEPTED" for item in results)
    ms = primary_kill.first_reply_ms
    return AcceptanceResult(
        "CP8",
        ms is not None and satisfied == len(results),
        "observed_CP8",
        {
            "server": primary_kill.server,
            "ms": None if ms is None else round(ms),
            "satisfied": satisfied,
            "requests": len(results),
        },
    )


def _check_stress_test(stage: LoadDriver, steps: list[ConcurrencyStep]) -> AcceptanceResult:
    alive = (
        not stage.cluster.supervisor.poll_exited() and why_cluster_not_ready(fetch_cluster_status(stage.config)) is None
    )
    return acceptance_runner.check_stress_test(steps, stage.final_replies, alive=alive)


def _reported_settings(config: ClusterConfig) -> dict[str, Any]:
    return {
        "faculties": len(config.faculties),
        "security": config.security,
        "workers": config.workers,
        "ack_timeout_ms": config.timing.ack_timeout_ms,
        "grace_ms": config.timing.grace_ms,
    }
