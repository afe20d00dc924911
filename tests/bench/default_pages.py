"""Measure the web server's processor time for the default pages and a student's calendar, after ten years of use.

Each year has two terms and, if the checkout knows them, a year with single bookings. The first nine years are closed,
and it is October of the tenth. With `--against`, both servers run at once and answer in alternating rounds.
"""

import os
from collections import defaultdict
from collections.abc import Mapping
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack
from datetime import timedelta
from itertools import count
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Final

import click

from tests.bench.checkouts import THIS, Checkout, against_option, alternating, python_build
from tests.bench.years_of_use import ENVIRONMENT, TODAY, create_cluster, measure_pages_ms, web_server

REQUESTS_A_ROUND: Final = 2
FEED: Final = "student's calendar, per meeting"
PAGES: Final = {
    "Today": "/hoy",
    "Calendar": "/aulas",
    "day grid of a date": f"/aulas?fecha={TODAY + timedelta(days=1)}",
    "public timetable": "/horario?visit={visit}",
    "week of a class": "/horario/semana?grupo=Introduction+3+A&visit={visit}",
    "Book a room": "/pedir/aula",
    "Import courses": "/pedir/lista",
    "Terms": "/periodos",
    FEED: "/horario/semana.ics?grupo=Introduction+3+A&visit={visit}",
}
"""`visit` bypasses the public timetable's cache."""


@click.command(help=__doc__)
@against_option
@click.option("--sections", default=1_400, type=click.IntRange(150, 30_000), show_default=True, help="Per term.")
@click.option("--rounds", default=10, type=click.IntRange(1), show_default=True)
@click.option("--dir", "kept", type=click.Path(path_type=Path), help="Keep the clusters here, and reuse them.")
def default_pages(against: Path | None, sections: int, rounds: int, kept: Path | None) -> None:
    os.environ |= ENVIRONMENT
    click.echo(python_build())
    checkouts = list(alternating(against, 1))
    costs_ms = defaultdict[tuple[str, Checkout], list[float]](list)
    with TemporaryDirectory(prefix="aulario-bench-") as root, ExitStack() as stack:
        parent = kept.resolve() if kept else Path(root)
        directories = {checkout: parent / ("this" if checkout == THIS else "other") for checkout in checkouts}
        _create_missing_clusters(directories, sections)
        servers = {checkout: stack.enter_context(web_server(checkout, directories[checkout])) for checkout in checkouts}
        visits = count()
        for name, path in PAGES.items():
            for checkout in alternating(against, rounds):
                paths = [path.format(visit=next(visits)) for _ in range(REQUESTS_A_ROUND)]
                cost_ms = measure_pages_ms(servers[checkout], paths)
                meetings = servers[checkout].browser.text.count("BEGIN:VEVENT") if name == FEED else 1
                costs_ms[name, checkout].append(cost_ms / meetings)
    click.echo(f"Median of {rounds} rounds for {' and '.join(checkout.name for checkout in checkouts)}:")
    for name in PAGES:
        medians = [median(costs_ms[name, checkout]) for checkout in checkouts]
        figures = "".join(f"{cost_ms:9.2f} ms" for cost_ms in medians)
        ratio = f"   ratio {medians[1] / medians[0]:.2f}" if against else ""
        click.echo(f"{name:<32}{figures}{ratio}")


def _create_missing_clusters(directories: Mapping[Checkout, Path], sections: int) -> None:
    # Filling the logs takes most of a run.
    with ProcessPoolExecutor(len(directories)) as pool:
        jobs = []
        for checkout, directory in directories.items():
            if not directory.exists():
                jobs.append(pool.submit(create_cluster, checkout, directory, sections))
        for job in jobs:
            job.result()


if __name__ == "__main__":
    default_pages()
