"""`python -m tests.bench.restart`: the latency of the first requests after `aulario up`, by the size of the log.

It compares a new cluster with one whose log is long, with and without snapshots. The load starts when `aulario up`
reports that the cluster is ready. `background_s` is the processor time that the web interface and the servers' child
processes use meanwhile, and `competing_s` the part of it that does not run at idle priority.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import time
from collections import defaultdict
from contextlib import closing, suppress
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Final

import click

from ops.config.directory import read_process_ids, run_directory
from ops.lab.report.resource_usage import child_pids, cpu_time_s
from ops.lab.scratch_directory import find_free_base_port
from tests.bench import load
from tests.bench.bench_cluster import up

PER_TERM: Final = 30
"""Transactions of 7 classrooms and 2 labs that fit a term of the sample rooms."""

SNAPSHOTS_WITHIN_S: Final = 900


@click.command()
@click.option("--transactions", type=click.IntRange(10_000), default=40_000, show_default=True, help="In the long log.")
@click.option("--in-flight", default=10, show_default=True)
@click.option("--seconds", default=2.0, show_default=True, help="Length of the load after each start.")
@click.option("--runs", default=3, show_default=True, help="Starts of each cluster.")
def bench(transactions: int, in_flight: int, seconds: float, runs: int) -> None:
    """Measure the first requests after a start."""
    with TemporaryDirectory(prefix="aulario-bench-") as root:
        directory = Path(root, "cluster")
        copies = _prepare(directory, transactions)
        runs_by_name = defaultdict(list)
        for _ in range(runs):
            for name, copy in copies.items():
                shutil.rmtree(directory)
                shutil.copytree(copy, directory)
                os.sync()  # otherwise the servers' first writes would wait for the copy to reach the disk
                runs_by_name[name].append(_first_requests(directory, in_flight, seconds))
    columns = list(runs_by_name["new"][0])
    click.echo(f"{'cluster':<18}" + "".join(f"{column:>14}" for column in columns))
    for name, results in runs_by_name.items():
        medians = (median(result[column] for result in results) for column in columns)
        click.echo(f"{name:<18}" + "".join(f"{value:>14.2f}" for value in medians))


def _prepare(directory: Path, transactions: int) -> dict[str, Path]:
    """Create a cluster, and return copies of it before and after filling its log and writing snapshots."""

    def copy(name: str) -> Path:
        return shutil.copytree(directory, directory.with_name(name), ignore=shutil.ignore_patterns("run", "workers"))

    _run("ops.cli", "init", "--dir", str(directory), "--base-port", str(find_free_base_port()))
    copies = {"new": copy("new")}
    _run("tests.bench.fill", str(directory), "--transactions", str(transactions))
    copies["without snapshots"] = copy("filled")
    with up(directory, "--no-web") as config:
        deadline_s = time.monotonic() + SNAPSHOTS_WITHIN_S
        while not all((server.data / "snapshots/history").exists() for server in config.servers):
            if time.monotonic() > deadline_s:
                raise click.ClickException(f"the servers wrote no snapshots within {SNAPSHOTS_WITHIN_S} s")
            time.sleep(0.5)
    return copies | {"with snapshots": copy("restarted")}


def _first_requests(directory: Path, in_flight: int, seconds: float) -> dict[str, float]:
    began_s = time.monotonic()
    with up(directory):
        start_s = time.monotonic() - began_s
        settings = load.Settings(
            str(run_directory(directory) / "cluster.toml"),
            str(directory),
            "",
            in_flight,
            seconds,
            connections=min(in_flight, 10),
            per_term=PER_TERM,
            first=1 << 31,
            warmup_s=0,
            through_faculties=True,
        )
        before = _background_s(directory)
        with closing(load.Generator(settings)) as generator:
            figures = generator.run()
        after = _background_s(directory)
    if set(figures.statuses) != {"ACCEPTED"}:
        raise click.ClickException(f"not all requests were accepted: {dict(figures.statuses)}")
    used = [(used_s - before.get(pid, (0.0,))[0], is_idle) for pid, (used_s, is_idle) in after.items()]
    latencies_ms = sorted(figures.transaction_ms)
    return {
        "start_s": start_s,
        "per_second": figures.transactions / figures.seconds,
        "p50_ms": load.percentile(latencies_ms, 0.5),
        "p99_ms": load.percentile(latencies_ms, 0.99),
        "background_s": sum(used_s for used_s, _ in used),
        "competing_s": sum(used_s for used_s, is_idle in used if not is_idle),
    }


def _background_s(directory: Path) -> dict[int, tuple[float, bool]]:
    """Return the processor time of each background process by its id, and whether it has idle priority."""
    pids = read_process_ids(directory)
    usage = {}
    for pid in (pids["web"], *(child for name in ("web", "server-a", "server-b") for child in child_pids(pids[name]))):
        with suppress(ProcessLookupError):
            usage[pid] = cpu_time_s(pid), os.sched_getscheduler(pid) == os.SCHED_IDLE
    return usage


def _run(module: str, *arguments: str) -> None:
    subprocess.run([sys.executable, "-m", module, *arguments], stdout=subprocess.DEVNULL, check=True)


if __name__ == "__main__":
    bench()
