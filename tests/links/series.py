"""Run repeated trials of a fault scenario ("topology") on one cluster, and summarize the results."""

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final

from ops.cluster.launcher import RunningCluster, running_cluster
from ops.cluster.supervisor import Surround
from ops.errors import OperationError
from ops.lab.check_results import CheckFailure, RunSeriesSummary, UnsupportedHost
from ops.lab.drills.environments import OpenLab
from ops.lab.drills.fault_trial import ClientCounts, FaultScenario
from ops.lab.drills.tcp_relay_environment import tcp_relay_environment
from ops.lab.scratch_directory import scratch_directory
from tests.links.faults import ClockJump, Impair
from tests.links.namespace_labs import bridge_lab, packet_lab
from tests.links.trial import Trial, run_trial
from tests.links.wall_clock import with_wall_clocks

NAME: Final = "links"
FACULTIES: Final = 2
"""One faculty uses the async pattern, the other lbb."""

CLIENTS: Final = ClientCounts(programs=2, clients=1, clients_per_server=1, in_flight_per_client=4, pause_ms=50)


@dataclass(slots=True)
class Series:
    """The trials of one fault scenario.

    `skipped` explains why none were run, and `relayed` explains why TCP relays replaced network namespaces.
    """

    topology: FaultScenario
    trials: list[Trial] = field(default_factory=list)
    failures: list[CheckFailure] = field(default_factory=list)
    skipped: str = ""
    relayed: str = ""


def run_series(topology: FaultScenario, repeat: int, profile: str, seed: int, *, loopback: bool) -> Series:
    """Run `repeat` trials with consecutive seeds. After a failure the cluster's files are kept and a new one starts."""
    series = Series(topology)
    seeds = iter(range(seed, seed + repeat))
    open_lab = _lab_for(topology, loopback=loopback)
    try:
        while _run_on_one_cluster(series, open_lab, seeds, profile):
            pass
    except UnsupportedHost as error:
        if open_lab is bridge_lab:
            return replace(run_series(topology, repeat, profile, seed, loopback=True), relayed=str(error))
        series.skipped = str(error)
    return series


def _lab_for(topology: FaultScenario, *, loopback: bool) -> OpenLab:
    if loopback:
        return tcp_relay_environment
    return packet_lab if any(isinstance(fault, Impair) for fault in topology.faults) else bridge_lab


def _run_on_one_cluster(series: Series, open_lab: OpenLab, seeds: Iterator[int], profile: str) -> bool:
    """Run trials until one fails (returns True) or the seeds are exhausted."""
    with scratch_directory("links") as scratch:
        scratch.is_kept = _trials(series, open_lab, seeds, profile, scratch.path)
    return scratch.is_kept


def _trials(series: Series, open_lab: OpenLab, seeds: Iterator[int], profile: str, directory: Path) -> bool:
    topology = series.topology
    with ExitStack() as stack:
        cluster: RunningCluster | None = None
        for seed in seeds:
            try:
                if cluster is None:
                    lab = stack.enter_context(open_lab(directory, profile, FACULTIES))
                    surroundings: Surround = lab.launch_options
                    if any(isinstance(fault, ClockJump) for fault in topology.faults):
                        surroundings = with_wall_clocks(directory, surroundings)
                    cluster = stack.enter_context(running_cluster(directory, lab.config, surroundings))
                trial = run_trial(lab, cluster, topology, CLIENTS, seed)
                series.trials.append(trial)
                problems: Sequence[str] = trial.failures
            except OperationError as error:
                problems = [str(error)]
            if problems:
                replay = f"python -m tests.links.links --topology {topology.name} --repeat 1 --seed {seed}"
                message = f"{topology.name}: {'; '.join(problems)}"
                series.failures.append(CheckFailure(message, f"{replay} (kept: {directory})"))
                return True
    return False


def _summarize_series(series: Series) -> dict[str, Any]:
    """Summarize one series. `unavailable_max_ms` is the longest time that host c's clients had no result."""
    return {
        "expected": series.topology.expected.value,
        "runs": len(series.trials),
        "failures": len(series.failures),
        "results": sum(trial.verdict.result_count for trial in series.trials),
        "unavailable_max_ms": round(max(trial.unavailable_ms for trial in series.trials)),
    }


def summarize(all_series: Sequence[Series], seed: int, seconds: float) -> RunSeriesSummary:
    """Combine all series into one summary."""
    trials = [trial for series in all_series for trial in series.trials]
    failures = [failure for series in all_series for failure in series.failures]
    statuses: Counter[str] = Counter()
    for trial in trials:
        statuses.update(trial.verdict.statuses)
    details: dict[str, Any] = {
        "seed": seed,
        "topologies": sum(bool(series.trials) for series in all_series),
        "results": statuses.total(),
        "lost": sum(trial.verdict.lost for trial in trials),
        "duplicates": sum(trial.verdict.duplicates for trial in trials),
        "unknown": sum(trial.verdict.unknown for trial in trials),
        "stale_results": sum(trial.verdict.stale_results for trial in trials),
        "violations": sum(len(trial.verdict.violations) for trial in trials),
        "by_topology": {series.topology.name: _summarize_series(series) for series in all_series if series.trials},
        "skipped": {series.topology.name: series.skipped for series in all_series if series.skipped},
        "relayed": {
            series.topology.name: series.relayed for series in all_series if series.relayed and not series.skipped
        },
    }
    return RunSeriesSummary(NAME, len(trials), tuple(failures), round(seconds, 1), details)
