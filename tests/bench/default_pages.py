"""Measure the web server's processor time for the default pages and a student's calendar, after ten years of use.

Each year has two terms and, if the checkout knows them, a year with single bookings. The first nine years are closed,
and it is October of the tenth. With `--against`, both servers run at once and answer in alternating rounds.
"""

from __future__ import annotations

import os
import subprocess
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from datetime import date, timedelta
from itertools import count
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

import click

from es.log.lmdb_log import LmdbLog
from nodes.config.cluster import ClusterConfig
from nodes.keys.key_management import create_missing_keys
from ops.commands.web.command import create_sign_in_link
from ops.config.application_lookup import initial_principals
from ops.config.directory import config_path, load_next_start_config
from ops.lab.consistency_check import poll_until
from ops.lab.scratch_directory import find_free_base_port
from projections.rooms.commands import CloseTerm, Command, Reserve, SetTermDates
from projections.rooms.domain.meeting_times import parse_meeting_times, week_mask
from projections.rooms.domain.requirements import Requirements
from projections.rooms.events import OPERATOR_ACTOR
from projections.rooms.queries.years import YEAR_LENGTH, last_day_of_year, year_name
from tests.bench.busy_pages import WITHIN_S, Browser, events_read
from tests.bench.checkouts import THIS, Checkout, against_option, alternating, python_build
from tests.bench.fill import write_logs
from tests.bench.large_term import imported_request, rooms_csv

YEARS: Final = 10
FIRST_MONDAY: Final = date(2030, 8, 26)
TERM_WEEKS: Final = {"Fall": (0, 16), "Spring": (20, 36)}
"""The weeks from the start of a year to the start and the end of each term."""

BOOKINGS_A_YEAR: Final = 300
TODAY: Final = FIRST_MONDAY + (YEARS - 1) * YEAR_LENGTH + timedelta(weeks=7, days=2)
CURRENT_TERM: Final = f"Fall {YEARS}"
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


class _Server(NamedTuple):
    pid: int
    browser: Browser


@click.command(help=__doc__)
@against_option
@click.option("--sections", default=1_400, type=click.IntRange(150, 30_000), show_default=True, help="Per term.")
@click.option("--rounds", default=10, type=click.IntRange(1), show_default=True)
@click.option("--dir", "kept", type=click.Path(path_type=Path), help="Keep the clusters here, and reuse them.")
def default_pages(against: Path | None, sections: int, rounds: int, kept: Path | None) -> None:
    os.environ |= {"AULARIO_NOW": f"{TODAY} 09:00", "AULARIO_TERM": CURRENT_TERM}
    click.echo(python_build())
    checkouts = list(alternating(against, 1))
    costs_ms = defaultdict[tuple[str, Checkout], list[float]](list)
    with TemporaryDirectory(prefix="aulario-bench-") as root, ExitStack() as stack:
        parent = kept.resolve() if kept else Path(root)
        directories = {checkout: parent / ("this" if checkout == THIS else "other") for checkout in checkouts}
        _create_missing_clusters(directories, sections)
        servers = {
            checkout: stack.enter_context(_web_server(checkout, directories[checkout])) for checkout in checkouts
        }
        visits = count()
        for name, path in PAGES.items():
            for checkout in alternating(against, rounds):
                paths = [path.format(visit=next(visits)) for _ in range(REQUESTS_A_ROUND)]
                cost_ms = _cost_ms(servers[checkout], paths)
                meetings = servers[checkout].browser.text.count("BEGIN:VEVENT") if name == FEED else 1
                costs_ms[name, checkout].append(cost_ms / meetings)
    click.echo(f"Median of {rounds} rounds for {' and '.join(checkout.name for checkout in checkouts)}:")
    for name in PAGES:
        medians = [median(costs_ms[name, checkout]) for checkout in checkouts]
        figures = "".join(f"{cost_ms:9.2f} ms" for cost_ms in medians)
        ratio = f"   ratio {medians[1] / medians[0]:.2f}" if against else ""
        click.echo(f"{name:<32}{figures}{ratio}")


def _cost_ms(server: _Server, paths: Sequence[str]) -> float:
    before_ms = _processor_ms(server.pid)
    for path in paths:
        server.browser.follow(path)
    return (_processor_ms(server.pid) - before_ms) / len(paths)


def _processor_ms(pid: int) -> float:
    """Return the time of a process's threads and of its ended children. Only the latter is rounded to clock ticks."""
    threads_ns = sum(int(path.read_text().split()[0]) for path in Path(f"/proc/{pid}/task").glob("*/schedstat"))
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return threads_ns / 1e6 + 1_000 * sum(map(int, fields[13:15])) / os.sysconf("SC_CLK_TCK")


def _create_missing_clusters(directories: Mapping[Checkout, Path], sections: int) -> None:
    # Filling the logs takes most of a run.
    with ProcessPoolExecutor(len(directories)) as pool:
        jobs = []
        for checkout, directory in directories.items():
            if not directory.exists():
                jobs.append(pool.submit(_create_cluster, checkout, directory, sections))
        for job in jobs:
            job.result()


def _create_cluster(checkout: Checkout, directory: Path, sections: int) -> None:
    checkout.aulario("init", "--dir", directory, "--base-port", str(find_free_base_port()))
    (directory / "rooms.csv").write_text(rooms_csv(sections))
    settings = config_path(directory).read_text()
    config_path(directory).write_text(f'catalog = "rooms.csv"\n{settings}\n[web]\npublic_timetable = true\n')
    config = load_next_start_config(directory)
    create_missing_keys(config.keys, initial_principals(config))
    _fill_logs(config, sections, has_years=(checkout.root / "projections/rooms/queries/years.py").exists())


@contextmanager
def _web_server(checkout: Checkout, directory: Path) -> Iterator[_Server]:
    """Run only the web server, and wait until it has read the log."""
    config = load_next_start_config(directory)
    with closing(LmdbLog.open(config.servers[0].data, readonly=True)) as log:
        events = log.commit_seq()
    with checkout.start("web", "--dir", directory, stdout=subprocess.DEVNULL) as process:
        try:
            poll_until(lambda: events_read(config) >= events or process.poll() is not None, WITHIN_S)
            with closing(Browser(create_sign_in_link(directory, config))) as browser:
                yield _Server(process.pid, browser)
        finally:
            process.terminate()


def _fill_logs(config: ClusterConfig, sections: int, *, has_years: bool) -> None:
    requests: list[Reserve] = []
    commands = defaultdict[int, list[Command]](list)
    open_terms: list[str] = []

    def open_term(term: str, first: date, last: date) -> None:
        dates = SetTermDates(f"dates-{len(requests)}", term, OPERATOR_ACTOR, str(first), str(last))
        commands[len(requests)].append(dates)
        open_terms.append(term)

    for year in range(YEARS):
        commands[len(requests)] += [CloseTerm(term, OPERATOR_ACTOR) for term in open_terms]
        open_terms.clear()
        monday = FIRST_MONDAY + year * YEAR_LENGTH
        for season, (start, end) in TERM_WEEKS.items():
            term = f"{season} {year + 1}"
            open_term(term, monday + timedelta(weeks=start), monday + timedelta(weeks=end, days=-2))
            for index in range(sections):
                requests.append(imported_request(config, len(requests), index, term))
        if has_years:
            open_term(year_name(monday), monday, last_day_of_year(monday))
            for index in range(BOOKINGS_A_YEAR):
                request = imported_request(config, len(requests), index, year_name(monday))
                requests.append(_as_evening_talk(request, index))

    def commands_before(numbers: Sequence[int]) -> list[Command]:
        return [command for number in numbers for command in commands[number]]

    write_logs(config, len(requests), requests.__getitem__, commands_before)


def _as_evening_talk(request: Reserve, index: int) -> Reserve:
    day = ("MO", "TU", "WE", "TH", "FR")[index % 5]
    requirements = Requirements(
        20, hours=parse_meeting_times([f"{day} 19:00-20:00"]), weeks=week_mask([1 + index % 52])
    )
    return request._replace(program_id=100_000 + index, program=f"Talk {index}", fit=requirements)


if __name__ == "__main__":
    default_pages()
