"""`python -m tests.bench.throughput`: how many transactions a second a cluster takes, each fsynced on every server.

It prints figures and asserts none. Loads are interleaved and the median run is told. `cpu_us` is the primary's
processor time for one transaction, all its threads together, `cluster_cpu_us` that of all processes: they tell what a
feature costs where the rate is too noisy.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from itertools import product
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Any

import click

from es.limits import MEMBERS_MAX
from nodes.config.cluster import DEFAULT_SECURITY, PATTERNS, SECURITY, SERVERS_MIN
from ops.lab.report.resource_usage import children_of, processor_s
from tests.bench.bench_cluster import PER_TERM, BenchCluster, bench_cluster, run_load
from tests.bench.peers import Run, running_peers

OURS = "aulario"
SERVER, PROGRAMS = WAYS = "server", "faculties"
FACULTIES = 10


@click.command()
@click.option("--in-flight", "in_flight", default="1,50,500", show_default=True, help="Loads, separated by commas.")
@click.option("--seconds", default=3.0, show_default=True, help="Length of one run.")
@click.option("--runs", default=3, show_default=True, help="Runs of each load.")
@click.option("--through", type=click.Choice(WAYS), default=SERVER, show_default=True,
              help="Straight to the primary, or as programs of ten faculties.")  # fmt: skip
@click.option("--pattern", type=click.Choice(PATTERNS), help="Of the faculties (default: odd ids async, even lbb).")
@click.option("--lone", is_flag=True, help="Every message in a frame of its own, no arrays.")
@click.option("--connections", default=10, show_default=True)
@click.option("--security", type=click.Choice(SECURITY), multiple=True, default=(DEFAULT_SECURITY,), show_default=True,
              help="Of the cluster; several are measured in turn.")  # fmt: skip
@click.option("--servers", type=click.IntRange(SERVERS_MIN, MEMBERS_MAX), multiple=True, default=(SERVERS_MIN,),
              show_default=True, help="Of the cluster; several are measured in turn.")  # fmt: skip
@click.option("--peers", is_flag=True, help="Redis and PostgreSQL, each with a replica, in turn with it.")
@click.option("-o", "output", type=click.Choice(["table", "json"]), default="table")
def bench(
    in_flight: str,
    seconds: float,
    runs: int,
    through: str,
    pattern: str | None,
    lone: bool,
    connections: int,
    security: tuple[str, ...],
    servers: tuple[int, ...],
    peers: bool,
    output: str,
) -> None:
    """Measure transactions per second and latency on a scratch cluster, or on several in turn."""
    loads = [int(one) for one in in_flight.split(",")]
    with ExitStack() as stack:
        systems: dict[tuple[str, str], Run] = {}
        for number, mode in product(servers, security):
            faculties = FACULTIES if through == PROGRAMS else 0
            cluster = stack.enter_context(
                bench_cluster(mode, connections, servers=number, faculties=faculties, pattern=pattern)
            )
            systems[f"{OURS} {number}", mode] = _Load(cluster, connections, lone=lone)
        if peers:
            place = Path(stack.enter_context(TemporaryDirectory(prefix="aulario-bench-")))
            systems |= {(name, "none"): run for name, run in stack.enter_context(running_peers(place)).items()}
        found: dict[tuple[tuple[str, str], int], list[dict[str, Any]]] = {}
        for _ in range(runs):
            for load in loads:
                for system, run in systems.items():
                    found.setdefault((system, load), []).append(run(load, seconds))
    _print(found, output)


class _Load:
    """A cluster under load. Every run goes on where the last one's numbers ended."""

    def __init__(self, cluster: BenchCluster, connections: int, *, lone: bool) -> None:
        self._cluster, self._connections, self._lone = cluster, connections, lone
        self._first = 0

    def __call__(self, in_flight: int, seconds: float) -> dict[str, Any]:
        """The figures of one run, and the primary's and the whole cluster's processor time for a transaction."""
        before = self._processor_s()
        figures = run_load(self._cluster, in_flight, seconds, self._connections, lone=self._lone, first=self._first)
        used = [after - start for start, after in zip(before, self._processor_s(), strict=True)]
        done = max(sum(figures["statuses"].values()), 1)
        figures["cpu_us"], figures["cluster_cpu_us"] = (one * 1e6 / done for one in used)
        self._first = (figures["next"] // PER_TERM + 1) * PER_TERM
        return figures

    def _processor_s(self) -> tuple[float, float]:
        pids = self._cluster.running.supervisor.pids()
        whole = sum(processor_s(one) for pid in {*pids.values()} for one in (pid, *children_of(pid)))
        return processor_s(pids["server-a"]), whole


def _print(found: Mapping[tuple[tuple[str, str], int], Sequence[Mapping[str, Any]]], output: str) -> None:
    """A row for each system and load, of medians; `ratio` is to the first system under the same load, run by run."""
    names = ("per_second", "p50_ms", "p99_ms", "step_p50_ms", "step_p99_ms", "cpu_us", "cluster_cpu_us")
    first = next(iter(found))[0]
    table = [
        {
            "system": system,
            "security": mode,
            "in_flight": load,
            **{name: round(median(run[name] for run in runs), 2) if name in runs[0] else None for name in names},
            "ratio": round(median(_rate(run, to) for run, to in zip(runs, found[first, load], strict=True)), 2),
            "runs": len(runs),
        }
        for ((system, mode), load), runs in found.items()
    ]
    if output == "json":
        click.echo(json.dumps(table))
        return
    widths = {name: max(len(name), 10) for name in table[0] if name != "runs"}
    click.echo(" ".join(f"{name:>{width}}" for name, width in widths.items()))
    for row in table:
        click.echo(" ".join(f"{'' if row[name] is None else row[name]:>{width}}" for name, width in widths.items()))


def _rate(run: Mapping[str, Any], to: Mapping[str, Any]) -> float:
    rate: float = run["per_second"] / to["per_second"]
    return rate


if __name__ == "__main__":
    bench()
