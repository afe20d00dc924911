"""`python -m tests.bench.metrics_cost`: measure the overhead of metrics and timings on a server under load.

Memory layout and other activity make two processes differ by more than this overhead. One server therefore turns its
metrics on and off every quarter of a second, and adjacent time slices are compared. The command prints figures and
asserts none.
"""

import json
import sys
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from statistics import median, quantiles
from tempfile import NamedTemporaryFile
from typing import Any, Final

import click

from nodes.config.cluster import DEFAULT_SECURITY, SECURITY
from ops.cluster.supervisor import PLAIN, LaunchOptions
from ops.commands.terminal.output import output_option, print_rows
from ops.text.output_formats import JSON, TABLE
from tests.bench.bench_cluster import bench_cluster, run_load
from tests.bench.metrics_switch import Slice

ANSWERS_MIN: Final = 100
"""A slice with fewer is one from before or after the load."""

COLUMNS: Final = ("in_flight", "pairs", "cpu_us", "unmeasured_us", "cpu_cost", "quartiles", "rate_cost")


@click.command()
@click.option("--in-flight", "in_flight", default="50,500", show_default=True, help="Loads, separated by commas.")
@click.option("--seconds", default=10.0, show_default=True, help="Length of one run.")
@click.option("--runs", default=3, show_default=True, help="Runs of each load, on a new cluster each.")
@click.option("--connections", default=10, show_default=True)
@click.option("--security", type=click.Choice(SECURITY), default=DEFAULT_SECURITY, show_default=True)
@output_option(TABLE, JSON)
def metrics_cost(in_flight: str, seconds: float, runs: int, connections: int, security: str, output: str) -> None:
    """Compare a server that measures with itself when it does not: processor time for one transaction in µs, and what
    measuring adds to that and takes from the rate, as the median of neighbouring slices.

    \b
    Examples:
      python -m tests.bench.metrics_cost
      python -m tests.bench.metrics_cost --in-flight 500 --runs 5 --security none
    """
    rows = []
    for load in map(int, in_flight.split(",")):
        slice_pairs: list[tuple[Slice, Slice]] = []
        for _ in range(runs):
            slice_pairs += pairs(_run(load, seconds, connections, security))
        if len(slice_pairs) < 2:
            raise click.UsageError("--seconds is too short to compare anything")
        rows.append({"in_flight": load, **compared(slice_pairs)})
    print_rows(rows, COLUMNS, output)


def _run(load: int, seconds: float, connections: int, security: str) -> list[Slice]:
    with NamedTemporaryFile(prefix="aulario-slices-") as slices:
        prefix = (sys.executable, "-P", "-m", "tests.bench.metrics_switch", slices.name)

        def surroundings(process: str) -> LaunchOptions:
            return LaunchOptions(prefix=prefix) if process == "server-a" else PLAIN

        with bench_cluster(security, connections, surroundings=surroundings) as cluster:
            run_load(cluster, load, seconds, connections)
        return [Slice(*json.loads(line)) for line in slices]


def pairs(slices: Iterable[Slice]) -> Iterator[tuple[Slice, Slice]]:
    """Yield each pair of adjacent time slices under load, as (with metrics, without metrics)."""
    for current, following in pairwise(slices):
        if min(current.answers, following.answers) >= ANSWERS_MIN:
            yield (current, following) if current.is_measured else (following, current)


def compared(slice_pairs: Sequence[tuple[Slice, Slice]]) -> dict[str, Any]:
    """Return the table row that compares the slices of one load. Each transaction counts as two replies."""
    cpu = [_cpu_us(measured) / _cpu_us(unmeasured) - 1 for measured, unmeasured in slice_pairs]
    rate = [1 - _rate(measured) / _rate(unmeasured) for measured, unmeasured in slice_pairs]
    lower, _, upper = quantiles(cpu, n=4)
    return {
        "pairs": len(slice_pairs),
        "cpu_us": round(median(_cpu_us(measured) for measured, _ in slice_pairs), 1),
        "unmeasured_us": round(median(_cpu_us(unmeasured) for _, unmeasured in slice_pairs), 1),
        "cpu_cost": f"{median(cpu):.1%}",
        "quartiles": f"{lower:.1%} to {upper:.1%}",
        "rate_cost": f"{median(rate):.1%}",
    }


def _cpu_us(time_slice: Slice) -> float:
    return time_slice.cpu_ns / 1_000 / time_slice.answers * 2


def _rate(time_slice: Slice) -> float:
    return time_slice.answers / time_slice.ns


if __name__ == "__main__":
    metrics_cost()
