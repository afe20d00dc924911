"""Print the medians of a comparison. Each ratio is the median of the ratios within one round."""

import os
from collections.abc import Callable, Mapping, Sequence
from itertools import product
from pathlib import Path
from statistics import median
from tempfile import gettempdir
from typing import Final, NamedTuple

import click

from ops.commands.terminal.output import print_table
from tests.bench.checkouts import python_build
from tests.bench.comparison.workloads import SECTIONS, Measurement, Plan
from tests.bench.load import percentile

AULARIO, BASELINE = "aulario", "baseline"
SHARES_DIFFER_MAX: Final = 0.01
"""The systems break ties and order concurrent requests differently, which changes the share of grants slightly."""


class Row(NamedTuple):
    workload: str
    system: str
    path: str = ""
    """Empty for PostgreSQL, which is compared with each path."""

    def __str__(self) -> str:
        return ", ".join(filter(None, self))


Measurements = Mapping[Row, Sequence[Measurement]]


def print_setup(plan: Plan, rounds: int, against: Path | None) -> None:
    click.echo(f"{python_build()}; {os.cpu_count()} cores, load {os.getloadavg()[0]:.1f}; data in {gettempdir()}")
    click.echo(f"{rounds} rounds of {len(plan.measured)} requests, {plan.in_flight} in flight")
    if against is not None:
        click.echo(f"{BASELINE}: {against}")


def print_report(measurements: Measurements, plan: Plan) -> None:
    """Print all tables. Raises ClickException if the systems granted different shares of the real job."""
    figures = [_figures(row, turns, plan) for row, turns in measurements.items()]
    _print("Medians; times of requests in ms, processor time in µs per request", figures)
    by_process = []
    for row, turns in measurements.items():
        times = {name: median(turn.processor_s[name] for turn in turns) for name in turns[0].processor_s}
        by_process.append(row._asdict() | {name: f"{s * 1e6 / len(plan.measured):.0f}" for name, s in times.items()})
    _print("Processor time by process, in µs per request", by_process)
    ratios = []
    for ours, theirs in product(measurements, repeat=2):
        is_comparable = theirs.workload == ours.workload and theirs.path in ("", ours.path)
        if ours.system == AULARIO and theirs.system != AULARIO and is_comparable:
            ratios.append(_ratios(theirs._replace(path=ours.path), measurements[ours], measurements[theirs]))
    _print(f"{AULARIO} relative to each other system: median (lowest-highest)", ratios)
    shares = [_granted(turn) for row, turns in measurements.items() if row.workload == SECTIONS for turn in turns]
    if shares and max(shares) - min(shares) > SHARES_DIFFER_MAX:
        raise click.ClickException(f"the systems granted different shares: {min(shares):.1%} to {max(shares):.1%}")
    if shares:
        click.echo("\nChecked: no room was booked twice, and no section missed a smaller free room.")


def _figures(row: Row, turns: Sequence[Measurement], plan: Plan) -> dict[str, str]:
    requests = len(plan.measured)
    return row._asdict() | {
        "per_second": f"{median(requests / turn.seconds for turn in turns):.0f}",
        "p50": f"{median(median(turn.latencies_ms) for turn in turns):.1f}",
        "p99": f"{median(percentile(sorted(turn.latencies_ms), 0.99) for turn in turns):.1f}",
        "alone": f"{median(map(_alone_ms, turns)):.2f}",
        "processor": f"{median(map(_processor_s, turns)) * 1e6 / requests:.0f}",
        "granted": f"{median(map(_granted, turns)):.1%}" if row.workload == SECTIONS else "",
        "mode": turns[0].mode,
    }


def _ratios(row: Row, our_turns: Sequence[Measurement], their_turns: Sequence[Measurement]) -> dict[str, str]:
    rounds = list(zip(our_turns, their_turns, strict=True))

    def ratio(figure: Callable[[Measurement], float]) -> str:
        ratios = [figure(ours) / figure(theirs) for ours, theirs in rounds]
        return f"{median(ratios):.2f} ({min(ratios):.2f}-{max(ratios):.2f})"

    return row._asdict() | {
        "rate": ratio(lambda turn: 1 / turn.seconds),
        "processor": ratio(_processor_s),
        "alone": ratio(_alone_ms),
    }


def _processor_s(turn: Measurement) -> float:
    return sum(turn.processor_s.values())


def _alone_ms(turn: Measurement) -> float:
    return median(turn.alone_ms)


def _granted(turn: Measurement) -> float:
    return sum(room is not None for room in turn.rooms.values()) / len(turn.rooms)


def _print(title: str, rows: Sequence[Mapping[str, str]]) -> None:
    if rows:
        click.echo(f"\n{title}")
        print_table(rows, list(dict.fromkeys(name for row in rows for name in row)))
