"""Many trials of one topology, on a cluster that lives through them, and all topologies summed up."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final

from ops.cluster.launcher import RunningCluster, running_cluster
from ops.cluster.supervisor import Surround
from ops.lab.check_results import CheckFailure, RunSeriesSummary, UnsupportedHost
from ops.lab.drills.environments import OpenLab
from ops.lab.drills.fault_trial import ClientCounts, FaultScenario
from ops.lab.drills.tcp_relay_environment import loopback_lab
from ops.lab.scratch_directory import scratch_directory
from ops.terminal.exit_codes import CommandExit
from tests.links.faults import ClockJump, Impair
from tests.links.namespace_labs import bridge_lab, packet_lab
from tests.links.trial import Trial, run_trial
from tests.links.wall_clock import with_wall_clocks

NAME: Final = "links"
FACULTIES: Final = 2
"""One speaks async, one lbb."""

CLIENTS: Final = ClientCounts(programs=2, clients=1, beside_servers=1, window=4, rest_ms=50)


@dataclass(slots=True)
class Series:
    """The trials of one topology; `skipped` says why there are none, `relayed` why on this host alone."""

    topology: FaultScenario
    trials: list[Trial] = field(default_factory=list)
    failures: list[CheckFailure] = field(default_factory=list)
    skipped: str = ""
    relayed: str = ""


def run_series(topology: FaultScenario, repeat: int, profile: str, seed: int, *, loopback: bool) -> Series:
    """So many trials, seeds from `seed` on. A cluster that a trial broke is kept, and the next gets a new one."""
    series = Series(topology)
    todo = iter(range(seed, seed + repeat))
    open_lab = _lab_for(topology, loopback=loopback)
    try:
        while _run_on_one_cluster(series, open_lab, todo, profile):
            pass
    except UnsupportedHost as why:
        if open_lab is bridge_lab:
            return replace(run_series(topology, repeat, profile, seed, loopback=True), relayed=str(why))
        series.skipped = str(why)
    return series


def _lab_for(topology: FaultScenario, *, loopback: bool) -> OpenLab:
    if loopback:
        return loopback_lab
    return packet_lab if any(isinstance(fault, Impair) for fault in topology.faults) else bridge_lab


def _run_on_one_cluster(series: Series, open_lab: OpenLab, seeds: Iterator[int], profile: str) -> bool:
    """Trials until one fails (then true: there may be more to do) or there are no more."""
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
                    around: Surround = lab.surroundings
                    if any(isinstance(fault, ClockJump) for fault in topology.faults):
                        around = with_wall_clocks(directory, around)
                    cluster = stack.enter_context(running_cluster(directory, lab.config, around))
                trial = run_trial(lab, cluster, topology, CLIENTS, seed)
                series.trials.append(trial)
                sentences: Sequence[str] = trial.failures
            except CommandExit as stopped:
                sentences = [str(stopped)]
            if sentences:
                replay = f"python -m tests.links.links --topology {topology.name} --repeat 1 --seed {seed}"
                what = f"{topology.name}: {'; '.join(sentences)}"
                series.failures.append(CheckFailure(what, f"{replay} (kept: {directory})"))
                return True
    return False


def _summed_up(series: Series) -> dict[str, Any]:
    """`unavailable_max_ms`: the longest that clients of host c were without a result."""
    return {
        "expected": series.topology.expected.value,
        "runs": len(series.trials),
        "failures": len(series.failures),
        "results": sum(trial.verdict.results for trial in series.trials),
        "unavailable_max_ms": round(max(trial.unavailable_ms for trial in series.trials)),
    }


def summed_up(every: Sequence[Series], seed: int, seconds: float) -> RunSeriesSummary:
    """All series as one outcome."""
    trials = [trial for one in every for trial in one.trials]
    failures = [failure for one in every for failure in one.failures]
    statuses: Counter[str] = Counter()
    for trial in trials:
        statuses.update(trial.verdict.statuses)
    details: dict[str, Any] = {
        "seed": seed,
        "topologies": sum(bool(one.trials) for one in every),
        "results": statuses.total(),
        "lost": sum(trial.verdict.lost for trial in trials),
        "duplicates": sum(trial.verdict.duplicates for trial in trials),
        "unknown": sum(trial.verdict.unknown for trial in trials),
        "stale_results": sum(trial.verdict.stale_results for trial in trials),
        "violations": sum(len(trial.verdict.violations) for trial in trials),
        "by_topology": {one.topology.name: _summed_up(one) for one in every if one.trials},
        "skipped": {one.topology.name: one.skipped for one in every if one.skipped},
        "relayed": {one.topology.name: one.relayed for one in every if one.relayed and not one.skipped},
    }  # fmt: skip
    return RunSeriesSummary(NAME, len(trials), tuple(failures), round(seconds, 1), details)
