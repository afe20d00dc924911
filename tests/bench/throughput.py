"""`python -m tests.bench.throughput`: measure transactions per second and latency, with an fsync on every server.

Runs of all systems are interleaved, and the medians are printed. A cluster runs only during its turn, because its
heartbeats and snapshots would take processor time from the others.

`cpu_us` is the primary's processor time per transaction and `cluster_cpu_us` that of all processes; they show the cost
of a feature where the rate is too noisy.
`ratio` is the rate relative to the first system. With `--peers`, `rate_vs_pg` and `p50_vs_pg` are the rate and the
median latency relative to PostgreSQL. Each ratio is the median of the ratios within one round.
"""

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from dataclasses import replace
from functools import partial
from itertools import product
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory, gettempdir
from typing import Any, NamedTuple

import click

from es.limits import MEMBERS_MAX
from nodes.config.cluster import BOTH, DEFAULT_SECURITY, PATTERNS, SECURITY, SERVERS_MIN
from ops.config.directory import read_process_ids
from ops.lab.report.resource_usage import child_pids, cpu_time_s
from tests.bench.bench_cluster import PER_TERM, baseline_cluster, bench_cluster, run_client
from tests.bench.checkouts import python_build
from tests.bench.load import Settings
from tests.bench.peers import POSTGRESQL, Run, running_peers

OURS, BASELINE = "aulario", "baseline"
SERVER, PROGRAMS = WAYS = "server", "faculties"
FACULTIES = 10

Start = Callable[[], AbstractContextManager[Run]]


class System(NamedTuple):
    """The labels of a measured system. `pattern` is the faculties' messaging pattern, if the load goes through them."""

    system: str
    security: str = "none"
    pattern: str | None = None


@click.command()
@click.option("--in-flight", "in_flight", default="1,50,500", show_default=True, help="Loads, separated by commas.")
@click.option("--seconds", default=3.0, show_default=True, help="Length of one run.")
@click.option("--runs", default=3, show_default=True, help="Runs of each load.")
@click.option(
    "--through",
    type=click.Choice(WAYS),
    default=SERVER,
    show_default=True,
    help="Straight to the primary, or as programs of ten faculties.",
)
@click.option(
    "--pattern",
    "patterns",
    type=click.Choice([*PATTERNS, BOTH]),
    multiple=True,
    default=(BOTH,),
    show_default=True,
    help="Of the faculties; several are measured in turn.",
)
@click.option("--full-exchange", is_flag=True, help="Turn off one_round_trip in the async faculties.")
@click.option("--lone", is_flag=True, help="Every message in a frame of its own, no arrays.")
@click.option("--connections", default=10, show_default=True)
@click.option(
    "--security",
    type=click.Choice(SECURITY),
    multiple=True,
    default=(DEFAULT_SECURITY,),
    show_default=True,
    help="Of the cluster; several are measured in turn.",
)
@click.option(
    "--servers",
    type=click.IntRange(SERVERS_MIN, MEMBERS_MAX),
    multiple=True,
    default=(SERVERS_MIN,),
    show_default=True,
    help="Of the cluster; several are measured in turn.",
)
@click.option("--reserve", is_flag=True, help="Also measure each cluster with an additional reserve.")
@click.option("--peers", is_flag=True, help="Redis and PostgreSQL, each with a replica, in turn with it.")
@click.option(
    "--against",
    "baseline",
    type=click.Path(exists=True, file_okay=False, resolve_path=True, path_type=Path),
    help="A checkout of another version, measured in turn with the same client.",
)
@click.option("-o", "output", type=click.Choice(["table", "json"]), default="table")
def bench(
    in_flight: str,
    seconds: float,
    runs: int,
    through: str,
    patterns: tuple[str, ...],
    full_exchange: bool,
    lone: bool,
    connections: int,
    security: tuple[str, ...],
    servers: tuple[int, ...],
    reserve: bool,
    peers: bool,
    baseline: Path | None,
    output: str,
) -> None:
    """Measure transactions per second and latency on a scratch cluster, or on several in turn."""
    if through == SERVER and (full_exchange or patterns != (BOTH,)):
        raise click.UsageError("--pattern and --full-exchange need --through faculties")
    if baseline is not None and not (baseline / "tests/bench/bench_cluster.py").is_file():
        raise click.UsageError(f"{baseline} is not a checkout with tests/bench/bench_cluster.py")
    loads = [int(text) for text in in_flight.split(",")]
    faculties = FACULTIES if through == PROGRAMS else 0
    template = Settings("", "", "a", 0, 0, connections, PER_TERM, lone, through_faculties=bool(faculties))
    click.echo(f"{python_build()}; data in {gettempdir()}", err=True)
    systems: dict[System, Start] = {}
    for number, mode, pattern in product(servers, security, patterns):
        options: dict[str, Any] = {"servers": number, "faculties": faculties, "pattern": pattern}
        labels = mode, pattern if faculties else None
        systems[System(f"{OURS} {number}", *labels)] = partial(
            _our_cluster, template, mode, one_round_trip=not full_exchange, **options
        )
        if reserve:
            options_with_reserve = options | {"servers": number + 1, "has_reserve": True}
            systems[System(f"{OURS} {number} + reserve", *labels)] = partial(
                _our_cluster, template, mode, one_round_trip=not full_exchange, **options_with_reserve
            )
        if baseline is not None:
            systems[System(f"{BASELINE} {number}", *labels)] = partial(_baseline, template, baseline, mode, **options)
    with ExitStack() as stack:
        if peers:
            directory = Path(stack.enter_context(TemporaryDirectory(prefix="aulario-bench-")))
            for name, run in stack.enter_context(running_peers(directory)).items():
                systems[System(name)] = partial(_running_peer, run)
        results: dict[tuple[System, int], list[dict[str, Any]]] = {key[::-1]: [] for key in product(loads, systems)}
        for _, (system, start) in product(range(runs), systems.items()):
            with start() as run:
                for load in loads:
                    results[system, load].append(run(load, seconds))
    _print(results, output)


def _running_peer(run: Run) -> AbstractContextManager[Run]:
    """Keep Redis or PostgreSQL running between measurements, because it uses almost no CPU time when idle."""
    return nullcontext(run)


@contextmanager
def _our_cluster(template: Settings, security: str, **options: Any) -> Iterator[Run]:
    with bench_cluster(security, template.connections, **options) as cluster:
        yield _Load(replace(template, config_file=cluster.config_file, root=cluster.root))


@contextmanager
def _baseline(template: Settings, checkout: Path, security: str, **options: Any) -> Iterator[Run]:
    with baseline_cluster(checkout, security, template.connections, **options) as (config_file, root):
        yield _Load(replace(template, config_file=config_file, root=root))


class _Load:
    """A cluster under load. Each run continues with new transaction ids and terms."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings

    def __call__(self, in_flight: int, seconds: float) -> dict[str, Any]:
        """Return the figures of one run. Raise ClickException if a request was not accepted."""
        settings, before = self._settings, self._processor_s()
        connections = min(settings.connections, in_flight)
        figures = run_client(replace(settings, in_flight=in_flight, seconds=seconds, connections=connections))
        used = [after - start for start, after in zip(before, self._processor_s(), strict=True)]
        statuses = figures["statuses"]
        if statuses.keys() != {"ACCEPTED"}:  # a refusal is cheaper, and would inflate the rate
            raise click.ClickException(f"not all requests were accepted: {statuses}; use fewer or shorter runs")
        figures["cpu_us"], figures["cluster_cpu_us"] = (used_s * 1e6 / statuses["ACCEPTED"] for used_s in used)
        self._settings = replace(settings, first=(figures["next"] // PER_TERM + 1) * PER_TERM)
        return figures

    def _processor_s(self) -> tuple[float, float]:
        pids = read_process_ids(Path(self._settings.root))
        total_s = sum(cpu_time_s(process) for pid in {*pids.values()} for process in (pid, *child_pids(pid)))
        return cpu_time_s(pids["server-a"]), total_s


def _print(results: Mapping[tuple[System, int], Sequence[Mapping[str, Any]]], output: str) -> None:
    """Print a row of medians for each system and load."""
    names = ("per_second", "p50_ms", "p99_ms", "step_p50_ms", "step_p99_ms", "cpu_us", "cluster_cpu_us")
    first = next(iter(results))[0]
    table = []
    for (system, load), runs in results.items():
        row = system._asdict() | {"in_flight": load}
        row |= {name: round(median(run[name] for run in runs), 2) if name in runs[0] else None for name in names}
        row["ratio"] = _ratio("per_second", runs, results[first, load])
        if postgresql := results.get((System(POSTGRESQL), load)):
            row["rate_vs_pg"] = _ratio("per_second", runs, postgresql)
            row["p50_vs_pg"] = _ratio("p50_ms", runs, postgresql)
        table.append(row | {"runs": len(runs)})
    if output == "json":
        click.echo(json.dumps(table))
        return
    columns = [name for name in table[0] if name != "runs"]
    lines = [columns, *(["" if row[name] is None else str(row[name]) for name in columns] for row in table)]
    widths = [max(map(len, cells)) for cells in zip(*lines, strict=True)]
    for cells in lines:
        click.echo("  ".join(map(str.rjust, cells, widths)))


def _ratio(name: str, runs: Sequence[Mapping[str, Any]], reference_runs: Sequence[Mapping[str, Any]]) -> float:
    ratio: float = median(run[name] / other[name] for run, other in zip(runs, reference_runs, strict=True))
    return round(ratio, 2)


if __name__ == "__main__":
    bench()
