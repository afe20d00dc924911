"""Measure the web server's processor time for the day grid and the dated week.

Print the median and maximum of each page over five weekdays. The first request after a start is included.

Results with Aulario 0.10.0 on two shared cores of a 2.6 GHz AMD EPYC:

With 2 000 rooms and 30 000 sections, a search in the day grid takes 0.1 to 0.2 s.
"""

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from datetime import date, timedelta
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Final
from urllib.parse import urlencode

import click

from es.log.lmdb_log import LmdbLog
from ops.commands.web.command import create_sign_in_link
from ops.config.directory import config_path, load_next_start_config
from ops.lab.consistency_check import poll_until
from ops.lab.report.resource_usage import cpu_time_s
from ops.lab.scratch_directory import find_free_base_port
from tests.bench.busy_pages import WITHIN_S, Browser, events_read
from tests.bench.large_term import fill_term, room_id, rooms_csv

AULARIO: Final = sys.executable, "-m", "aulario"
TERM_DATES: Final = "2026-08-31", "2026-12-11"
MONDAY: Final = "2026-10-19"
"""The first day of week 8."""


@click.command(help=__doc__)
@click.option("--sections", default=30_000, type=click.IntRange(150, 30_000), show_default=True)
@click.option(
    "--dir", "directory", type=click.Path(exists=True, path_type=Path), help="Measure this stopped cluster instead."
)
@click.option("--monday", type=click.DateTime(["%Y-%m-%d"]), default=MONDAY, help="The week to show.")
@click.option("--room", default=room_id(3), show_default=True, help="The room whose week is shown.")
def day_grid(sections: int, directory: Path | None, monday: date, room: str) -> None:
    days = [f"{monday + timedelta(offset):%Y-%m-%d}" for offset in range(5)]
    pages = {
        "day grid": "/aulas?",
        "last page of the grid": "/aulas?pagina=999&",
        "40 seats, free at 14:00": "/aulas?puestos=40&desde=14:00&",
        "any room, free at 14:00": "/aulas?desde=14:00&",
        "search for text": "/aulas?q=on+12&",
        "week of a room": f"/aulas/semana?{urlencode({'aula': room})}&",
    }
    with TemporaryDirectory(prefix="aulario-bench-") as root:
        directory = directory or _create(Path(root) / "cluster", sections)
        with _web_server(directory, now=days[0]) as (pid, browser):
            for name, path in pages.items():
                costs_s = []
                for day in days:
                    before_s = cpu_time_s(pid)
                    browser.get(f"{path}fecha={day}")
                    costs_s.append(cpu_time_s(pid) - before_s)
                size_kb = len(browser.text.encode()) // 1_000
                click.echo(f"{name:<26} median {median(costs_s):.2f} s, maximum {max(costs_s):.2f} s, {size_kb} kB")


def _create(directory: Path, sections: int) -> Path:
    init = [*AULARIO, "init", "--dir", str(directory), "--base-port", str(find_free_base_port())]
    subprocess.run(init, check=True, stdout=subprocess.DEVNULL)
    (directory / "rooms.csv").write_text(rooms := rooms_csv(sections))
    config_path(directory).write_text(f'catalog = "rooms.csv"\n{config_path(directory).read_text()}')
    fill_term(load_next_start_config(directory), sections, TERM_DATES)
    click.echo(f"{len(rooms.splitlines()) - 1} rooms, {sections} sections")
    return directory


@contextmanager
def _web_server(directory: Path, now: str) -> Iterator[tuple[int, Browser]]:
    """Run only the web server, and wait until it has read the log."""
    config = load_next_start_config(directory)
    with closing(LmdbLog.open(config.servers[0].data, readonly=True)) as log:
        last_seq = log.commit_seq()
    command = [*AULARIO, "web", "--dir", str(directory)]
    with subprocess.Popen(command, env=os.environ | {"AULARIO_NOW": now}, stdout=subprocess.DEVNULL) as process:
        try:
            poll_until(lambda: events_read(config) >= last_seq or process.poll() is not None, WITHIN_S)
            with closing(Browser(create_sign_in_link(directory, config))) as browser:
                yield process.pid, browser
        finally:
            process.terminate()


if __name__ == "__main__":
    day_grid()
