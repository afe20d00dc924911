"""Compare the web server's processor time for Today and Terms after ten years of use with that after one year.

Each year has two imported terms and a year with single bookings, which is never closed. In one cluster the old terms
are closed, and in another they are left open. The three web servers run at once and answer in alternating rounds.

Pages are measured twice, because some of their work is cached until the next event.
"""

import os
from collections import defaultdict
from contextlib import ExitStack, closing
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Final

import click

from es.codec import BatchBuilder
from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from es.replication import events as kernel
from ops.lab.consistency_check import poll_until
from tests.bench.busy_pages import WITHIN_S, events_read
from tests.bench.checkouts import THIS, python_build
from tests.bench.years_of_use import (
    ENVIRONMENT,
    TERM,
    YEARS,
    WebServer,
    create_cluster,
    measure_pages_ms,
    web_server,
)

BASELINE: Final = "one year"
CLUSTERS: Final = {BASELINE: (1, ()), "ten, terms closed": (YEARS, (TERM,)), "ten, terms open": (YEARS, ())}
"""The number of years of each cluster, and what it closes."""

PAGES: Final = {"Today": "/hoy", "Terms": "/periodos"}
REPEATS: Final = 5


@click.command(help=__doc__)
@click.option("--sections", default=1_400, type=click.IntRange(150, 30_000), show_default=True, help="Per term.")
@click.option("--rounds", default=30, type=click.IntRange(1), show_default=True)
@click.option("--dir", "kept", type=click.Path(path_type=Path), help="Keep the clusters here, and reuse them.")
def ten_years(sections: int, rounds: int, kept: Path | None) -> None:
    os.environ |= ENVIRONMENT
    click.echo(python_build())
    with TemporaryDirectory(prefix="aulario-bench-") as root, ExitStack() as stack:
        parent = kept.resolve() if kept else Path(root)
        servers = {}
        for number, (name, (years, closed)) in enumerate(CLUSTERS.items()):
            directory = parent / str(number)
            if not directory.exists():
                create_cluster(THIS, directory, sections, years=years, closed=closed)
            servers[name] = stack.enter_context(web_server(THIS, directory))
        costs_ms = _measure(servers, rounds)
    click.echo(f"{f'Median of {rounds} rounds':<24}{''.join(f'{name:>26}' for name in CLUSTERS)}")
    for case, by_cluster in costs_ms.items():
        medians = {name: median(by_cluster[name]) for name in CLUSTERS}
        figures = [f"{cost_ms:.2f} ms, ratio {cost_ms / medians[BASELINE]:.2f}" for cost_ms in medians.values()]
        click.echo(f"{case:<24}{''.join(f'{figure:>26}' for figure in figures)}")


def _measure(servers: dict[str, WebServer], rounds: int) -> dict[str, dict[str, list[float]]]:
    """Return the time of each round, by case and cluster."""
    costs_ms: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    names = list(servers)
    for page, path in PAGES.items():
        for _ in range(rounds):
            for name in names:
                _append_empty_event(servers[name])
                costs_ms[f"{page}, after an event"][name].append(measure_pages_ms(servers[name], [path]))
                costs_ms[f"{page}, repeated"][name].append(measure_pages_ms(servers[name], [path] * REPEATS))
            names.append(names.pop(0))
    return costs_ms


def _append_empty_event(server: WebServer) -> None:
    """Invalidate the web server's caches, as any event does."""
    for node in server.config.servers:
        with closing(LmdbLog.open(node.data)) as log:
            head = log.head()
            builder = BatchBuilder(head.epoch, head.seq + 1, head.hash, head.ts_us + 1)
            builder.add(kernel.APPLICATION, kernel.encode_event(kernel.ReadConfirmed()))
            log.write(LogWrite((builder.seal(),), commit_seq=builder.last_seq))
    poll_until(lambda: events_read(server.config) >= builder.last_seq, WITHIN_S)


if __name__ == "__main__":
    ten_years()
