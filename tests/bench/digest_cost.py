"""Measure what state digests add to latency, and what they cost in memory.

Two clusters differ by more than the digests cost, so one cluster computes them in every other second, and the
latencies of both kinds of seconds are compared. That is up to 30 times the real rate; the result for the real rate
weights the two samples accordingly. The command prints figures and asserts none.

With the defaults this takes about four minutes.

p50_ms and p99_ms are without digests. The ratios compare one digest a minute with none; the while_hashing ratios
compare only the seconds in which digests were enabled. The second table has the longest fork pause, and the child's
processor time and private memory for the largest state.

Results with Aulario 0.10.0 on two shared cores of a 2.6 GHz AMD EPYC:

In a second in which a server computes a digest, the 99th percentile of latency is about 45 % higher, with 50 requests
in flight. That happens once a minute, so the overall 99th percentile rises by less than 1 %. With 230 000 events, the
server pauses for 8 ms to fork, and the child needs 0.15 s of processor time.

\b
Examples:
  python -m tests.bench.digest_cost
  python -m tests.bench.digest_cost --in-flight 50 --runs 1 --seconds 10
"""

import gc
import json
import sys
import time
from bisect import bisect_left
from contextlib import closing, suppress
from dataclasses import dataclass, field
from itertools import accumulate
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

import click

from es.replication.digests import INTERVAL_US
from nodes.config.cluster import DEFAULT_SECURITY
from ops.cluster.digest_status import compare_state_digests
from ops.cluster.status_polling import fetch_cluster_status
from ops.cluster.supervisor import PLAIN, LaunchOptions
from ops.commands.terminal.output import output_option, print_rows
from ops.text.output_formats import JSON, TABLE
from tests.bench.bench_cluster import PER_TERM, bench_cluster
from tests.bench.digest_switch import has_digests
from tests.bench.load import Generator, Reply, Settings

CONNECTIONS: Final = 10
TRANSACTIONS_MAX: Final = 300_000
"""A run starts no further transactions after this many, because the quota of open terms would soon refuse them."""

SETTLE_S: Final = 6.0
"""Idle time after a run, in which the servers hash their final state."""

LATENCY_COLUMNS: Final = (
    "in_flight", "digests", "p50_ms", "p99_ms", "p50_ratio", "p99_ratio", "p50_while_hashing", "p99_while_hashing",
)  # fmt: skip
STATE_COLUMNS: Final = ("in_flight", "events", "fork_ms", "child_cpu_s", "child_mb", "server_mb")


@dataclass(slots=True)
class Samples:
    """The measurements of one load run. `forks_ms` and `children` describe the primary's digest processes."""

    enabled_ms: list[float] = field(default_factory=list)
    disabled_ms: list[float] = field(default_factory=list)
    seconds: float = 0.0
    forks_ms: list[float] = field(default_factory=list)
    children: list[dict[str, float]] = field(default_factory=list)


class SlicedLoad(Generator):
    """The load generator of tests.bench.throughput, with latencies grouped by the second in which they ended."""

    def __init__(self, settings: Settings, samples: Samples) -> None:
        super().__init__(settings)
        self._samples = samples
        self._measured_from_s = time.perf_counter() + settings.warmup_s

    def _take(self, faculty: int, answer: Reply, outbox: list[bytes], more: bool) -> None:
        super()._take(faculty, answer, outbox, more)
        if more and answer.tipo == "RES" and time.perf_counter() >= self._measured_from_s:
            is_enabled = has_digests(time.time_ns() // 1_000)
            samples = self._samples.enabled_ms if is_enabled else self._samples.disabled_ms
            samples.append(self.figures.transaction_ms[-1])

    def _turn(self, *, more: bool) -> bool:
        if more and self.next_number >= TRANSACTIONS_MAX:
            raise StopIteration
        return super()._turn(more=more)


@click.command(help=__doc__)
@click.option("--in-flight", "in_flight", default="1,50,500", show_default=True, help="Loads, separated by commas.")
@click.option("--seconds", default=30.0, show_default=True, help="Maximum length of one run.")
@click.option("--runs", default=2, show_default=True, help="Runs of each load, on a new cluster each.")
@output_option(TABLE, JSON)
def digest_cost(in_flight: str, seconds: float, runs: int, output: str) -> None:
    latencies, states = [], []
    for load in map(int, in_flight.split(",")):
        samples = Samples()
        for _ in range(runs):
            _run(load, seconds, samples)
        if not (samples.forks_ms and samples.enabled_ms and samples.disabled_ms):
            raise click.UsageError("--seconds is too short to compare anything")
        latencies.append({"in_flight": load, **_ratios(samples)})
        largest = max(samples.children, key=lambda child: child["events"], default={})
        figures = {**largest, "fork_ms": max(samples.forks_ms)}
        states.append({"in_flight": load, **{name: round(value, 2) for name, value in figures.items()}})
    print_rows(latencies, LATENCY_COLUMNS, output)
    print_rows(states, STATE_COLUMNS, output)


def _run(load: int, seconds: float, samples: Samples) -> None:
    with TemporaryDirectory(prefix="aulario-digests-") as report_directory:

        def surroundings(name: str) -> LaunchOptions:
            prefix = sys.executable, "-P", "-m", "tests.bench.digest_switch", f"{report_directory}/{name}"
            return LaunchOptions(prefix) if name.startswith("server-") else PLAIN

        def reports() -> list[dict[str, float]]:
            path = Path(report_directory, "server-a")
            return [json.loads(line) for line in path.read_text().splitlines()] if path.exists() else []

        with bench_cluster(DEFAULT_SECURITY, CONNECTIONS, surroundings=surroundings) as cluster:
            settings = Settings(cluster.config_file, cluster.root, "a", load, seconds, min(CONNECTIONS, load), PER_TERM)
            before = len(reports())
            with closing(SlicedLoad(settings, samples)) as generator:
                gc.disable()
                began_s = time.perf_counter()
                with suppress(StopIteration):
                    generator.run()
                samples.seconds += time.perf_counter() - began_s
                gc.enable()
            if set(generator.figures.statuses) != {"ACCEPTED"}:
                raise click.ClickException(f"not every request was accepted: {dict(generator.figures.statuses)}")
            samples.forks_ms += [report["fork_ms"] for report in reports()[before:] if "fork_ms" in report]
            time.sleep(SETTLE_S)
            samples.children += [report for report in reports() if "events" in report]
            if compare_state_digests(fetch_cluster_status(cluster.running.config)["servers"])["agree"] is False:
                raise click.ClickException("the servers' state digests differ")


def _ratios(samples: Samples) -> dict[str, Any]:
    """Return the ratios of latency with state digests to latency without them.

    The real rate is one digest a minute, so each minute counts as many seconds with digests as one digest took here.
    """
    enabled_s_per_digest = samples.seconds / 2 / len(samples.forks_ms)
    share = min(1.0, enabled_s_per_digest / (INTERVAL_US / 1e6))
    row: dict[str, Any] = {"digests": len(samples.forks_ms)}
    for name, quantile in ("p50", 0.5), ("p99", 0.99):
        without = _quantile(samples, quantile, 0.0)
        row[f"{name}_ms"] = round(without, 2)
        row[f"{name}_ratio"] = round(_quantile(samples, quantile, share) / without, 3)
        row[f"{name}_while_hashing"] = round(_quantile(samples, quantile, 1.0) / without, 3)
    return row


def _quantile(samples: Samples, quantile: float, share: float) -> float:
    """Return the latency quantile that results if state digests are enabled for `share` of the time."""
    weighted = sorted([*((ms, share) for ms in samples.enabled_ms), *((ms, 1 - share) for ms in samples.disabled_ms)])
    cumulative = list(accumulate(weight for _, weight in weighted))
    return weighted[bisect_left(cumulative, quantile * cumulative[-1])][0]


if __name__ == "__main__":
    digest_cost()
