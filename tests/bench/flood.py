"""`python -m tests.bench.flood`: the latency of a well-behaved client while others flood a server or a faculty.

The client sends transactions at a fixed rate, and times each from when it was due. It runs alone, beside processes
that only use processor time, and beside flooders, in several rounds. The command prints figures and asserts none.

The competing processes run at idle priority (tests.bench.idle_group), because on a real network they would have
their own processors. That needs root; otherwise their processor use is included in the figures. Check
`flood_frames` too, because a flooder that gets no processor time sends nothing.

`ratio` compares the p99 with that of the client alone, and `worst_ratio` does so for the worst round. `to_burn`
compares it with the p99 beside the busy processes, which separates the cost of a flood from that of a busy machine.
"""

import time
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field
from itertools import chain
from pathlib import Path
from typing import Any, Final

import click

from nodes.config.cluster import DEFAULT_SECURITY, SECURITY, ClusterConfig
from nodes.replication.status_client import fetch_status
from nodes.rooms import principals
from nodes.rooms.permissions import PROGRAMS
from nodes.transport import listener_names
from ops.commands.terminal.output import output_option, print_json, print_rows
from ops.text.output_formats import JSON, TABLE
from tests.bench.bench_cluster import BenchCluster, bench_cluster, run_client
from tests.bench.flooding_client import BURN, GARBAGE, REQUESTS, flooding
from tests.bench.flooding_client import Settings as Flooder
from tests.bench.idle_group import idle_group
from tests.bench.load import percentile
from tests.bench.paced_load import Settings as Paced
from tests.bench.target import Target

ALONE: Final = "alone"
KINDS: Final = (ALONE, BURN, REQUESTS, GARBAGE)
SERVER: Final = "server"
FACULTY: Final = "faculty"
SETTLED_WITHIN_S: Final = 120
SETTLED_CHECK_S: Final = 0.2
COLUMNS: Final = ("beside", "transactions", "accepted", "p50_ms", "p99_ms", "ratio", "to_burn", "worst_ratio", "max_ms",
                  "flood_frames", "flood_mb", "flood_answers", "busy", "resident_mb", "peak_mb")  # fmt: skip


@dataclass(slots=True)
class FloodWindow:
    """The totals and latencies of all measurement periods ("windows") with one kind of competing load.

    `resident_mb` is the flooded process's memory after the last window, and `peak_mb` its maximum.
    """

    latencies_ms: list[list[float]] = field(default_factory=list)
    statuses: Counter[str] = field(default_factory=Counter)
    answers: Counter[str] = field(default_factory=Counter)
    frames: int = 0
    bytes: int = 0
    resident_mb: int = 0
    peak_mb: int = 0


@click.command()
@click.option("--at", "where", type=click.Choice((SERVER, FACULTY)), default=SERVER, show_default=True)
@click.option(
    "--pattern",
    type=click.Choice(("async", "lbb")),
    default="async",
    show_default=True,
    help="Of all who ask the server: the clients, or the faculty.",
)
@click.option("--flooders", type=click.IntRange(0, 50), default=10, show_default=True)
@click.option("--per-second", default=50.0, show_default=True, help="The polite client's transactions.")
@click.option("--seconds", default=5.0, show_default=True, help="Length of one window.")
@click.option("--rounds", default=5, show_default=True, help="How often each kind of window comes.")
@click.option("--beside", type=click.Choice(KINDS), multiple=True, default=KINDS, show_default=True)
@click.option("--security", type=click.Choice(SECURITY), default=DEFAULT_SECURITY, show_default=True)
@output_option(TABLE, JSON)
def flood(
    where: str,
    pattern: str,
    flooders: int,
    per_second: float,
    seconds: float,
    rounds: int,
    beside: tuple[str, ...],
    security: str,
    output: str,
) -> None:
    """Measure a polite client's latency beside flooding ones, on a scratch cluster.

    \b
    Examples:
      python -m tests.bench.flood --flooders 10 --rounds 5
      python -m tests.bench.flood --at faculty --pattern lbb
    """
    windows = {kind: FloodWindow() for kind in (ALONE, *(kind for kind in beside if kind != ALONE))}
    programs = {number: f"Programa {number}" for number in range(1, 2 + flooders)}
    with (
        idle_group() as (enter, is_idle),
        bench_cluster(
            security, len(programs), faculties=int(where == FACULTY), pattern=pattern, programs=programs
        ) as cluster,
    ):
        if not is_idle:
            click.echo("without root, what the flooders themselves compute is in the figures", err=True)
        config = cluster.running.config
        http = config.server(config.preferred).http if where == SERVER else config.faculty(1).http
        polite, *flood_targets = _targets(cluster, where, programs)
        client_pattern = pattern if where == SERVER else "async"  # a program's socket would wait, a flood does not
        for round_number in range(rounds):
            for kind, window in windows.items():
                run = f"{kind}-{round_number}"
                with flooding(
                    [Flooder(target, kind, client_pattern, run) for target in flood_targets if kind != ALONE], enter
                ) as reports:
                    figures = run_client(Paced(polite, client_pattern, run, per_second, seconds))
                    window.latencies_ms.append(figures["latencies_ms"])
                    window.statuses.update(figures["statuses"], unanswered=figures["unanswered"])
                    _record_memory(window, http)
                for flooder in reports:
                    window.frames += flooder["frames"]
                    window.bytes += flooder["bytes"]
                    window.answers.update(flooder["answers"])
                _settle(config)
    _print(windows, output)


def _targets(cluster: BenchCluster, where: str, numbers: Iterable[int]) -> list[Target]:
    """Return a target for each client number: the first server for faculty clients, or the faculty for programs."""
    cluster_paths = cluster.config_file, cluster.root
    if where == SERVER:
        server = cluster.running.config.preferred
        return [
            Target(*cluster_paths, listener_names.REQUESTS, server, str(principals.faculty(number)))
            for number in numbers
        ]
    return [Target(*cluster_paths, PROGRAMS, "1", str(principals.program(1, number))) for number in numbers]


def _settle(config: ClusterConfig) -> None:
    """Wait until all room holds have expired, so that their expiry does not affect the next measurement."""
    http = config.server(config.preferred).http
    limit_s, quiet_s = time.monotonic() + SETTLED_WITHIN_S, config.timing.ack_timeout_ms / 1_000 + 1
    seq, since_s = _status(http)["seq"], time.monotonic()
    while time.monotonic() - since_s < quiet_s:
        if time.monotonic() > limit_s:
            raise click.ClickException("the server does not come to rest after a flood")
        time.sleep(SETTLED_CHECK_S)
        if (now_seq := _status(http)["seq"]) != seq:
            seq, since_s = now_seq, time.monotonic()


def _record_memory(window: FloodWindow, http: str) -> None:
    """Record the flooded process's memory use, as read from /proc."""
    lines = Path(f"/proc/{_status(http)['pid']}/status").read_text(encoding="utf-8").splitlines()
    sizes = dict(line.split(":", 1) for line in lines)
    window.resident_mb, window.peak_mb = (int(sizes[name].split()[0]) >> 10 for name in ("VmRSS", "VmHWM"))


def _status(http: str) -> dict[str, Any]:
    status = fetch_status(http)
    if status is None:
        raise click.ClickException("the flooded process does not answer")
    return status


def _print(windows: dict[str, FloodWindow], output: str) -> None:
    p99_of = {kind: _p99(chain.from_iterable(window.latencies_ms)) for kind, window in windows.items()}
    rows = []
    for kind, window in windows.items():
        ordered = sorted(chain.from_iterable(window.latencies_ms))
        rounds = zip(window.latencies_ms, windows[ALONE].latencies_ms, strict=True)
        rows.append(
            {
                "beside": kind,
                "transactions": window.statuses.total(),
                "accepted": window.statuses["ACCEPTED"],
                "p50_ms": round(percentile(ordered, 0.5), 2),
                "p99_ms": round(p99_of[kind], 2),
                "ratio": _ratio(p99_of[kind], p99_of[ALONE]),
                "to_burn": _ratio(p99_of[kind], p99_of.get(BURN, 0)),
                "worst_ratio": max(
                    (_ratio(_p99(beside), _p99(alone)) or 0.0 for beside, alone in rounds), default=None
                ),
                "max_ms": round(ordered[-1], 1) if ordered else None,
                "flood_frames": window.frames,
                "flood_mb": window.bytes >> 20,
                "flood_answers": window.answers.total(),
                "busy": window.answers["BUSY"],
                "resident_mb": window.resident_mb,
                "peak_mb": window.peak_mb,
            }
        )
    if output == JSON:
        print_json({"windows": rows, "answers": {kind: window.answers for kind, window in windows.items()}})
    else:
        print_rows(rows, COLUMNS, output)


def _p99(latencies_ms: Iterable[float]) -> float:
    return percentile(sorted(latencies_ms), 0.99)


def _ratio(one_ms: float, other_ms: float) -> float | None:
    return round(one_ms / other_ms, 2) if other_ms else None


if __name__ == "__main__":
    flood()
