"""`aulario drill`: inject a fault into a throwaway cluster under load, and measure its effect on clients."""

import math
import random
import secrets
import time
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from statistics import median
from typing import Any, Final, NamedTuple

import click

from nodes.config.cluster import PROFILES
from nodes.process.interrupts import interrupt_on_signals
from nodes.rooms.load.sustained_load import PROGRAM_PATIENCE_US, WINDOW
from ops.cluster.launcher import running_cluster
from ops.commands.terminal.exit_codes import OK
from ops.commands.terminal.output import output_option, print_json, print_table
from ops.commands.terminal.streams import report_outcome_if_stdout_fails
from ops.errors import INTEGRITY, UNREACHABLE, ErrorKind, OperationError
from ops.lab.consistency_check import ConsistencyReport, check_consistency, drain_load, head_seq
from ops.lab.drills.environments import DrillEnvironment, OpenLab, direct_link_environment
from ops.lab.drills.fault_trial import (
    ClientCounts,
    ExpectedBehavior,
    FaultScenario,
    FaultTimeline,
    await_ready,
    count_minority_results,
    inject_faults,
    prepare_fault_context_under_load,
    run_load_generators,
)
from ops.lab.drills.faults import CutLinks, FaultTarget, KillProcess, PauseProcess, bidirectional_links
from ops.lab.drills.rolling_restart import rolling_restart
from ops.lab.drills.tcp_relay_environment import tcp_relay_environment
from ops.lab.scratch_directory import scratch_directory
from ops.text.output_formats import JSON, TABLE

FACULTIES: Final = 4
"""Two faculties use the async pattern and two use lbb."""

PROGRAMS: Final = 4
CLIENTS: Final = 4
REST_MS: Final = 50
"""The clients' pause between requests while the cluster recovers, so that a restarted server can catch up."""

STRIKE_AFTER_S: Final = (0.1, 0.8)
"""The range of the uniformly random delay between reaching full load and injecting the fault."""

CYCLES_A_CLUSTER: Final = 25
"""The number of cycles per cluster. A restarted server reads its whole log, which grows with every cycle."""

PARTITION_MS: Final = 2_000
FREEZE_MS: Final = 3_000
FREEZE_MS_MIN: Final = 2 * PROFILES["default"].grace_ms
"""A shorter freeze may end before the backup considers the primary dead."""

COLUMNS: Final = (
    "requests", "results", "lost", "duplicates", "unknown", "detect_ms", "promote_ms", "first_reply_ms",
    "stale_results",
)  # fmt: skip

PAUSES_TITLE: Final = (
    "Longest time without a result "
    f"(if its faculty goes down, a program retries after a timeout of {PROGRAM_PATIENCE_US // 1_000_000} s)"
)
RESTART_COLUMNS: Final = ("requests", "results", "lost", "duplicates", "unknown", "stale_results")


def _add_drill_options[Command: Callable[..., Any]](command: Command) -> Command:
    for option in (
        output_option(TABLE, JSON),
        click.option("--one-round-trip", is_flag=True, help="Accept proposals in advance, as new clusters do."),
        click.option("--seed", type=click.IntRange(0), help="Seed for the timing (default: random, and printed)."),
        click.option("--cycles", type=click.IntRange(1), default=1, show_default=True, help="Number of repetitions."),
    ):
        command = option(command)
    return command


_engine_option = click.option("--engine", is_flag=True, help="Store the log in a NATS server.")


@click.group()
def drill() -> None:
    """Inject a failure into a throwaway cluster under load and measure its effect on clients.

    Prints the numbers of requests, results, and lost, duplicated, unanswered and stale results, followed by
    the median milliseconds to detect the failure, promote the backup and get its first reply, or by the
    longest pauses. With -o json, prints one object.
    Exits with 4 if a guarantee was violated, and with 3 if no server took over.

    \b
    Example:
      aulario drill kill-primary
    """


@drill.command("kill-primary")
@_add_drill_options
@_engine_option
def kill_primary(cycles: int, seed: int | None, output: str, engine: bool, one_round_trip: bool) -> None:
    """Kill the primary with SIGKILL under load; the backup must take over.

    \b
    Examples:
      aulario drill kill-primary
      aulario drill kill-primary --cycles 300 -o json
      aulario drill kill-primary --cycles 30 --one-round-trip
    """
    topology = FaultScenario("kill-primary", (KillProcess(FaultTarget.PRIMARY),), ExpectedBehavior.TAKEOVER)
    open_lab = partial(direct_link_environment, engine=engine, one_round_trip=one_round_trip)
    _run_drill(topology, open_lab, hold_ms=0, cycles=cycles, seed=seed, output=output)


@drill.command()
@click.option(
    "--for",
    "freeze_ms",
    type=click.IntRange(FREEZE_MS_MIN),
    default=FREEZE_MS,
    show_default=True,
    help="Duration of the freeze in milliseconds.",
)
@_add_drill_options
@_engine_option
def freeze(freeze_ms: int, cycles: int, seed: int | None, output: str, engine: bool, one_round_trip: bool) -> None:
    """Freeze the primary under load (SIGSTOP), then resume it; its late messages must have no effect.

    \b
    Examples:
      aulario drill freeze
      aulario drill freeze --for 10000 --cycles 3
    """
    topology = FaultScenario(
        "freeze", (PauseProcess(FaultTarget.PRIMARY, freeze_ms, freeze_ms),), ExpectedBehavior.TAKEOVER
    )
    open_lab = partial(direct_link_environment, engine=engine, one_round_trip=one_round_trip)
    _run_drill(topology, open_lab, hold_ms=0, cycles=cycles, seed=seed, output=output)


@drill.command()
@_add_drill_options
def partition(cycles: int, seed: int | None, output: str, one_round_trip: bool) -> None:
    """Isolate the primary from everything but the clients on its own host, which must get no results.

    \b
    Examples:
      aulario drill partition
      aulario drill partition --cycles 5 -o json
    """
    cut = CutLinks(bidirectional_links(FaultTarget.PRIMARY, FaultTarget.EVERYONE))
    topology = FaultScenario("partition", (cut,), ExpectedBehavior.TAKEOVER, minority=FaultTarget.PRIMARY)
    open_lab = partial(tcp_relay_environment, one_round_trip=one_round_trip)
    _run_drill(topology, open_lab, hold_ms=PARTITION_MS, cycles=cycles, seed=seed, output=output)


@drill.command("rolling-restart")
@_add_drill_options
def restart_all(cycles: int, seed: int | None, output: str, one_round_trip: bool) -> None:
    """Restart each process in turn with SIGTERM under load, waiting for the cluster to be in sync in between.

    Shows the longest pause that clients saw for each kind of process. The primary hands over before it exits,
    and a faculty asks its programs to retry.

    \b
    Examples:
      aulario drill rolling-restart
      aulario drill rolling-restart --cycles 10 -o json
    """
    seed = _start_drill(seed)
    summary, kept_directory = rolling_restart(cycles, seed, one_round_trip=one_round_trip)
    outcome, exit_code = "all guarantees held", OK
    if kept_directory is not None:
        outcome = f"{'; '.join(summary['failures'])}; the cluster is kept in {kept_directory}"
        exit_code = INTEGRITY
    with report_outcome_if_stdout_fails(outcome, exit_code):
        if output == JSON:
            print_json(summary)
        else:
            pauses = [{"process": role, **values} for role, values in summary["pauses"].items()]
            print_table(pauses, ("process", "restarts", "median_ms", "max_ms"), title=PAUSES_TITLE)
            print_table([summary], RESTART_COLUMNS, title=f"rolling-restart x {cycles}")
    if exit_code != OK:
        raise OperationError(outcome, ErrorKind(exit_code))


def _start_drill(seed: int | None) -> int:
    """Choose and print the seed, and make termination signals interrupt the drill from now on."""
    seed = secrets.randbits(32) if seed is None else seed
    click.echo(f"seed {seed}", err=True)
    interrupt_on_signals()
    return seed


class _DrillRun(NamedTuple):
    """The result of repeatedly injecting a fault into one cluster.

    `violations` has a message for each violated guarantee.
    """

    timelines: list[FaultTimeline]
    consistency: ConsistencyReport
    violations: list[str]


def _run_drill(
    topology: FaultScenario, open_lab: OpenLab, *, hold_ms: int, cycles: int, seed: int | None, output: str
) -> None:
    seed = _start_drill(seed)
    began_s = time.monotonic()
    runs: list[_DrillRun] = []
    for first in range(0, cycles, CYCLES_A_CLUSTER):
        with scratch_directory("drill") as scratch, open_lab(scratch.path, "default", FACULTIES) as lab:
            count = min(CYCLES_A_CLUSTER, cycles - first)
            run = _run_cycles(lab, scratch.path, topology, hold_ms, count, seed + first)
            scratch.is_kept = bool(run.violations)
        runs.append(run)
        if run.violations:
            break
    summary = {
        "drill": topology.name,
        "cycles": sum(len(run.timelines) for run in runs),
        **_summarize_runs(runs),
        "seconds": round(time.monotonic() - began_s, 1),
        "seed": seed,
        "one_round_trip": lab.config.uses_one_round_trip,
    }
    outcome, exit_code = "all guarantees held", OK
    if run.violations:
        outcome = f"{'; '.join(run.violations)}; the cluster is kept in {scratch.path}"
        exit_code = INTEGRITY
    with report_outcome_if_stdout_fails(outcome, exit_code):
        if output == JSON:
            print_json(summary)
        else:
            print_table([summary], COLUMNS, title=f"{topology.name} x {summary['cycles']}")
    if exit_code != OK:
        raise OperationError(outcome, ErrorKind(exit_code))


def _run_cycles(
    lab: DrillEnvironment, directory: Path, topology: FaultScenario, hold_ms: int, cycles: int, seed: int
) -> _DrillRun:
    server_clients = int(topology.minority is not None)
    clients = ClientCounts(PROGRAMS, CLIENTS, server_clients, WINDOW, REST_MS)
    rng = random.Random(seed)
    courses: list[FaultTimeline] = []
    minority = 0
    with running_cluster(directory, lab.config, lab.launch_options) as cluster:
        began_seq = head_seq(lab.config)
        with run_load_generators(lab, clients, seed) as loads:
            for _ in range(cycles):
                fault_context = prepare_fault_context_under_load(lab, cluster, rng, loads, STRIKE_AFTER_S)
                course = inject_faults(fault_context, topology, loads, hold_ms)
                if not course.behaved_as_expected or course.first_reply_ms is None:
                    raise OperationError(
                        f"no server took over from server {fault_context.primary}; see {directory}", UNREACHABLE
                    )
                courses.append(course)
                minority += count_minority_results(fault_context, topology, course, loads)
                for load in loads:
                    load.skip_pauses(0)
                click.echo(f"{topology.name}: {course.first_reply_ms:.0f} ms", err=True)
                await_ready(cluster)
            drain_load(lab.config, loads)
        verdict = check_consistency(lab.config, loads, began_seq)
    violations = verdict.violation_messages() + (
        [f"{minority} results came from an isolated primary"] if minority else []
    )
    return _DrillRun(courses, verdict, violations)


def _summarize_runs(runs: Sequence[_DrillRun]) -> dict[str, Any]:
    """Aggregate the statistics of all drill runs."""
    verdicts = [run.consistency for run in runs]
    return {
        "requests": sum(verdict.requests for verdict in verdicts),
        "results": sum(verdict.result_count for verdict in verdicts),
        "lost": sum(verdict.lost for verdict in verdicts),
        "duplicates": sum(verdict.duplicates for verdict in verdicts),
        "unknown": sum(verdict.unknown for verdict in verdicts),
        **_failover_times(runs),
        "stale_results": sum(verdict.stale_results for verdict in verdicts),
        "contradictions": sum(len(verdict.contradictions) for verdict in verdicts),
        "violations": sum(len(verdict.violations) for verdict in verdicts),
        "logs_equal": all(verdict.logs_equal for verdict in verdicts),
        "events": sum(verdict.events for verdict in verdicts),
        "failures": [message for run in runs for message in run.violations],
    }


def _failover_times(runs: Sequence[_DrillRun]) -> dict[str, int | None]:
    """Return the median detection and promotion times from the log, and the times until clients got a reply."""
    failovers = [epoch for run in runs for epoch in run.consistency.epochs if epoch.cause == "failover"]
    reply_times = [course.first_reply_ms for run in runs for course in run.timelines]
    replies_ms = sorted(ms for ms in reply_times if ms is not None)
    return {
        "detect_ms": _median([epoch.silence_ms for epoch in failovers]),
        "promote_ms": _median([epoch.promote_ms for epoch in failovers]),
        "first_reply_ms": _median(replies_ms),
        "first_reply_p99_ms": round(replies_ms[math.ceil(0.99 * len(replies_ms)) - 1]),
        "first_reply_max_ms": round(replies_ms[-1]),
    }


def _median(values: Sequence[float]) -> int | None:
    return round(median(values)) if values else None
