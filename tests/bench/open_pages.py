"""`python -m tests.bench.open_pages`: measure how many open pages affect the web server and the cluster.

Periods with and without open pages alternate under the same load. The simulated browsers run at idle priority, so their
own work is not counted. The command prints figures and asserts none.
"""

import re
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass, field
from pathlib import Path
from statistics import median
from typing import Any, Final

import click

from nodes.config.cluster import DEFAULT_SECURITY
from nodes.replication.status_client import fetch_status
from nodes.rooms import principals
from nodes.transport.authorization import REQUESTS
from ops.commands.terminal.output import output_option, print_rows
from ops.commands.web.command import create_sign_in_link
from ops.config.web_address import web_base_url
from ops.lab.consistency_check import poll_until
from ops.lab.report.resource_usage import child_pids, cpu_time_s
from ops.text.output_formats import JSON, TABLE
from tests.bench.bench_cluster import BenchCluster, bench_cluster, run_client, run_load
from tests.bench.idle_group import Enter, idle_group
from tests.bench.paced_load import Settings as Paced
from tests.bench.page_reader import Figures, pages_open
from tests.bench.page_reader import Settings as Pages
from tests.bench.target import Target

IN_FLIGHT: Final = 50
"""Transactions at a time of the load whose half is asked."""

FULL_S: Final = 3.0
WITHIN_S: Final = 60.0
COLUMNS: Final = ("pages", "p50_ms", "cpu", "followers_cpu", "memory_mb", "frames", "ended")


@dataclass(slots=True)
class WindowFigures:
    """The figures for a given number of open pages, with one value per measurement period."""

    p50_ms: list[float] = field(default_factory=list)
    cpu: list[float] = field(default_factory=list)
    followers_cpu: list[float] = field(default_factory=list)
    memory_mb: list[float] = field(default_factory=list)
    frames: int = 0
    ended: int = 0


@click.command()
@click.option("--pages", default=300, show_default=True)
@click.option("--seconds", default=20.0, show_default=True, help="Length of one window.")
@click.option("--pairs", default=5, show_default=True, help="Windows with open pages, and as many without.")
@click.option("--per-second", type=float, help="Transactions (default: half of what this cluster takes).")
@output_option(TABLE, JSON)
def open_pages(pages: int, seconds: float, pairs: int, per_second: float | None, output: str) -> None:
    """Measure the process that serves the pages, and the cluster's latency, with open pages and without.

    `cpu` is the share of a core that this process takes, `followers_cpu` that of the two that read the logs for it.
    `memory_mb` is what it needs more once the pages are open.
    """
    windows = {0: WindowFigures(), pages: WindowFigures()}
    with idle_group() as (enter, is_idle), bench_cluster(DEFAULT_SECURITY, IN_FLIGHT) as cluster:
        if not is_idle:
            click.echo("without root, what the readers themselves compute is in the figures", err=True)
        if per_second is None:
            full = run_load(cluster, IN_FLIGHT, FULL_S, IN_FLIGHT)
            per_second = full["per_second"] / 2
        with _site(cluster) as pid:
            first_mb = own_mb(pid)
            for number in range(pairs):
                for open_now in sorted(windows, reverse=bool(number % 2)):
                    _measure(
                        windows[open_now], cluster, pid, open_now, enter, f"{number}-{open_now}", per_second, seconds
                    )
    rows = [_row(number, window) for number, window in windows.items()]
    ratios = [with_ms / alone_ms for alone_ms, with_ms in zip(windows[0].p50_ms, windows[pages].p50_ms, strict=True)]
    print_rows(rows, COLUMNS, output)
    summary = f"{per_second:.0f} transactions a second; latency with pages: {median(ratios):.2f} times"
    click.echo(f"{summary}; the process itself took {first_mb:.0f} MB at first", err=True)


def _measure(
    window: WindowFigures,
    cluster: BenchCluster,
    pid: int,
    pages: int,
    enter: Enter,
    run: str,
    per_second: float,
    seconds: float,
) -> None:
    config = cluster.running.config
    target = Target(cluster.config_file, cluster.root, REQUESTS, config.preferred, str(principals.faculty(1)))
    alone_mb = own_mb(pid)
    link = create_sign_in_link(Path(cluster.root), config)
    with pages_open(Pages([link], pages), enter) if pages else nullcontext(Figures()) as counts:
        window.memory_mb.append(own_mb(pid) - alone_mb)
        before, began_s = _processor_s(pid), time.monotonic()
        figures = run_client(Paced(target, "async", run, per_second, seconds))
        took_s = time.monotonic() - began_s
        own_cpu, followers = ((after - start) / took_s for start, after in zip(before, _processor_s(pid), strict=True))
    window.p50_ms.append(median(figures["latencies_ms"]))
    window.cpu.append(own_cpu)
    window.followers_cpu.append(followers)
    window.frames += counts.frames
    window.ended += counts.ended


def _row(pages: int, window: WindowFigures) -> Mapping[str, Any]:
    return {
        "pages": pages,
        "p50_ms": round(median(window.p50_ms), 2),
        "cpu": f"{median(window.cpu):.1%}",
        "followers_cpu": f"{median(window.followers_cpu):.1%}",
        "memory_mb": round(max(window.memory_mb), 1),
        "frames": window.frames,
        "ended": window.ended,
    }


@contextmanager
def _site(cluster: BenchCluster) -> Iterator[int]:
    """Run `aulario web` for the cluster, and yield its process id once it responds."""
    command = [sys.executable, "-P", "-m", "ops.cli", "web", "--dir", cluster.root]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
        try:
            url = web_base_url(cluster.running.config)
            poll_until(lambda: fetch_status(url) is not None or process.poll() is not None, WITHIN_S)
            if fetch_status(url) is None:
                raise click.ClickException("the pages do not answer")
            yield process.pid
        finally:
            process.terminate()


def _processor_s(pid: int) -> tuple[float, float]:
    return cpu_time_s(pid), sum(map(cpu_time_s, child_pids(pid)))


def own_mb(pid: int) -> float:
    """Return a process's memory in MB, counting shared pages proportionally (`Pss` in proc(5))."""
    match = re.search(r"^Pss:\s+(\d+) kB$", Path(f"/proc/{pid}/smaps_rollup").read_text(), re.MULTILINE)
    assert match is not None
    return int(match[1]) / 1_024


if __name__ == "__main__":
    open_pages()
