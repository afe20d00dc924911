"""Measure response times of the web interface with a large term, under two kinds of load.

First, one user visits the everyday pages while another downloads exports of the whole term. Then many pages are open
while a file is imported in the browser. With `--against`, another checkout takes turns on a copy of the same log.

Print the medians of the rounds. Each round starts a cluster on a new copy of the log.

Results with Aulario 0.10.0 on two shared cores of a 2.6 GHz AMD EPYC:

With 30 000 sections, the slowest everyday page takes 0.2 s during an export. While 3 000 sections are imported and 300
pages are open, a page shows a change after about 2 s.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from http.client import HTTPConnection, HTTPResponse
from itertools import cycle, islice
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple
from urllib.parse import urlsplit

import click

from nodes.config.cluster import ClusterConfig
from nodes.replication.status_client import fetch_status
from ops.commands.web.command import create_sign_in_link
from ops.config.directory import config_path, load_next_start_config
from ops.config.web_address import web_base_url
from ops.lab.consistency_check import poll_until
from ops.lab.report.resource_usage import cpu_time_s
from ops.lab.scratch_directory import find_free_base_port
from tests.bench.large_term import SECTIONS_PER_ROOM, fill_term, room_id, rooms_csv, sections_csv
from tests.bench.page_reader import Figures, Settings, pages_open, signed_in

HERE: Final = Path(__file__).parents[2]
EXPORTS: Final = ("/aulas/semana.xlsx", "/aulas.csv")
WITHIN_S: Final = 180.0
SLOW_S: Final = 1.0
EVENTS_PER_SECTION_MIN: Final = 2


class Round(NamedTuple):
    """The results of one checkout in one benchmark round.

    `events` is the number of log events read while pages were open, and `processor_s` is the web server's CPU time
    during that period.
    """

    slowest_s: float
    slowest_path: str
    export_s: float
    refetches: Figures
    events: int
    processor_s: float


class _Site(NamedTuple):
    """The newest request numbers of the site under test, and whether its release has the "Today" page."""

    requests: Sequence[str]
    has_today: bool


class Browser:
    """A signed-in user with one kept-alive connection."""

    def __init__(self, link: str) -> None:
        site = urlsplit(link).netloc
        self._headers = {"Cookie": signed_in(link)[0], "Origin": f"http://{site}"}
        self._connection = HTTPConnection(site, timeout=WITHIN_S)
        self.text = ""

    def get(self, path: str) -> float:
        """Fetch a page into `text`, and return the seconds that it took."""
        started_s = time.monotonic()
        self._send("GET", path, None, {}, 200)
        return time.monotonic() - started_s

    def follow(self, path: str) -> None:
        """Fetch a page into `text`, after one redirect if there is one."""
        response = self._send("GET", path, None, {}, 200, 303)
        if response.status == 303:
            self.get(response.headers["Location"])

    def post(self, path: str, body: str = "", content_type: str = "application/x-www-form-urlencoded") -> str:
        """Submit a form, and return the path to which it redirects."""
        return self._send("POST", path, body.encode(), {"Content-Type": content_type}, 303).headers["Location"]

    def close(self) -> None:
        self._connection.close()

    def _send(
        self, method: str, path: str, body: bytes | None, extra_headers: Mapping[str, str], *statuses: int
    ) -> HTTPResponse:
        try:
            self._connection.request(method, path, body, {**self._headers, **extra_headers})
            response = self._connection.getresponse()
        except ConnectionError:  # the server closes idle connections
            self._connection.close()
            self._connection.request(method, path, body, {**self._headers, **extra_headers})
            response = self._connection.getresponse()
        self.text = response.read().decode(errors="replace")
        if response.status not in statuses:
            raise click.ClickException(f"{method} {path} returned status {response.status}")
        return response


@click.command(help=__doc__)
@click.option("--against", type=click.Path(exists=True, file_okay=False, path_type=Path), help="An older checkout.")
@click.option("--sections", default=30_000, type=click.IntRange(1_500, 30_000), show_default=True)
@click.option("--imported", default=3_000, show_default=True, help="Sections in the imported file.")
@click.option("--pages", default=300, show_default=True, help="Pages that are open during the import.")
@click.option("--seconds", default=20.0, show_default=True, help="Stop measuring an import after this long.")
@click.option("--rounds", default=3, show_default=True)
def busy_pages(against: Path | None, sections: int, imported: int, pages: int, seconds: float, rounds: int) -> None:
    checkouts = [HERE] if against is None else [against.resolve(), HERE]
    results: list[list[Round]] = [[] for _ in checkouts]
    with TemporaryDirectory(prefix="aulario-bench-") as root:
        original = Path(root) / "original"
        events = _create(original, checkouts[0], sections)
        for number in range(rounds):
            for checkout, rounds_so_far in list(zip(checkouts, results, strict=True))[:: -1 if number % 2 else 1]:
                with _cluster(original, checkout, events) as (directory, config):
                    site = _explore(directory, config)
                    during_export = _during_exports(directory, config, site)
                    settings = _open_pages(directory, config, site, sections, pages)
                    file = sections_csv(config, range(imported), prefix="N")
                    rounds_so_far.append(
                        Round(*during_export, *_during_import(directory, config, file, settings, seconds))
                    )
                click.echo(f"round {number + 1}, {checkout}: {_summary(rounds_so_far[-1])}", err=True)
    _print(results, sections, pages)


def _aulario(checkout: Path, *arguments: object) -> subprocess.Popen[bytes]:
    command = [sys.executable, "-P", "-m", "aulario", *map(str, arguments)]
    return subprocess.Popen(command, env=os.environ | {"PYTHONPATH": str(checkout)}, stdout=subprocess.DEVNULL)


def _create(directory: Path, oldest: Path, sections: int) -> int:
    """Create a cluster whose configuration both checkouts can read, fill its logs and return the number of events."""
    if _aulario(oldest, "init", "--dir", directory, "--base-port", find_free_base_port(), "--pattern", "async").wait():
        raise click.ClickException(f"could not create a cluster with {oldest}")
    (directory / "rooms.csv").write_text(rooms_csv(sections))
    config_path(directory).write_text(f'catalog = "rooms.csv"\n{config_path(directory).read_text()}')
    return fill_term(load_next_start_config(directory), sections)


@contextmanager
def _cluster(original: Path, checkout: Path, events: int) -> Iterator[tuple[Path, ClusterConfig]]:
    """Run a copy of the cluster with a checkout's code, and wait until its web server has read the log."""
    directory = Path(shutil.copytree(original, original.with_name("cluster")))
    config = load_next_start_config(directory)
    with _aulario(checkout, "up", "--dir", directory, "--profile", "slow") as process:
        try:
            poll_until(lambda: events_read(config) > events or process.poll() is not None, WITHIN_S)
            if events_read(config) <= events:
                raise click.ClickException(f"the cluster of {checkout} did not start")
            yield directory, config
        finally:
            process.terminate()
    shutil.rmtree(directory)


def _explore(directory: Path, config: ClusterConfig) -> _Site:
    with closing(Browser(create_sign_in_link(directory, config))) as browser:
        browser.get("/solicitudes")
        requests = dict.fromkeys(re.findall(r'href="/solicitudes/(\d+)"', browser.text))
        return _Site(list(requests), 'href="/hoy"' in browser.text)


def _during_exports(directory: Path, config: ClusterConfig, site: _Site) -> tuple[float, str, float]:
    """Visit the everyday pages in turn while EXPORTS are downloaded.

    Return the slowest response time, the page that took it, and the duration of the exports.
    """
    paths = ["/aulas", f"/aulas/semana?aula={room_id(3)}", "/solicitudes", "/registro"]
    paths.append(f"/solicitudes/{site.requests[0]}")
    visits, order = list[tuple[float, str]](), ["/hoy", *paths] if site.has_today else paths
    with (
        closing(Browser(create_sign_in_link(directory, config))) as exporter,
        closing(Browser(create_sign_in_link(directory, config))) as visitor,
        ThreadPoolExecutor(1) as thread,
    ):
        exports = thread.submit(lambda: sum(map(exporter.get, EXPORTS)))
        for path in cycle(order):
            time.sleep(0.1)
            visits.append((visitor.get(path), path))
            if exports.done() and len(visits) >= len(order):
                break
        return *max(visits), exports.result()


def _open_pages(directory: Path, config: ClusterConfig, site: _Site, sections: int, pages: int) -> Settings:
    """Return a mix of pages, viewed by operators and by each faculty. Viewers of a week look at different rooms."""
    rooms = (room_id(number) for number in cycle(range(sections // SECTIONS_PER_ROOM)))
    requests = cycle(site.requests)

    def mix() -> Iterator[tuple[str, str]]:
        while True:
            yield from [("/hoy", "log/") if site.has_today else ("/solicitudes", "request/")] * 3
            yield from [("/solicitudes", "request/")] * 2
            yield "/aulas?vista=mapa", ""  # the map applies updates without a refetch
            yield "/registro", "log/"
            yield from ((f"/aulas/semana?aula={next(rooms)}", f"campus/{config.term}") for _ in range(2))
            yield f"/solicitudes/{(number := next(requests))}", f"request/{number}"

    principals = ["", *(f"faculty:{faculty.id}" for faculty in config.faculties)]
    return Settings(
        [create_sign_in_link(directory, config, principal) for principal in principals],
        pages,
        list(islice(mix(), pages)),
    )


def _during_import(
    directory: Path, config: ClusterConfig, file: str, settings: Settings, seconds: float
) -> tuple[Figures, int, float]:
    """Upload and import a file while pages are open. Return the last three fields of a `Round`."""
    form = f'--B\r\nContent-Disposition: form-data; name="archivo"; filename="new.csv"\r\n\r\n{file}\r\n--B--\r\n'
    with closing(Browser(create_sign_in_link(directory, config))) as browser:
        path = browser.post("/pedir/lista", form, "multipart/form-data; boundary=B")

        def is_idle() -> bool:
            time.sleep(1)
            browser.get(path)
            return "data-each-second" not in browser.text

        poll_until(is_idle, WITHIN_S)
        browser.get("/status")
        status = json.loads(browser.text)
        before, pid = status["read"]["rooms"], status["pid"]
        with pages_open(settings) as figures:
            used_s = cpu_time_s(pid)
            browser.post(path)
            deadline_s, read = time.monotonic() + seconds, before
            # The import's own page would tell, but older releases render every row for it.
            while time.monotonic() < deadline_s:
                time.sleep(0.5)
                earlier, read = read, events_read(config) or read
                if read == earlier and read - before >= EVENTS_PER_SECTION_MIN * (file.count("\n") - 1):
                    break
            used_s = cpu_time_s(pid) - used_s
        if not figures.waits_s:
            raise click.ClickException("the import changed no page")
        return figures, read - before, used_s


def events_read(config: ClusterConfig) -> int:
    """Return the number of log events that the web server has read, or 0 if it does not answer promptly."""
    return int((fetch_status(web_base_url(config)) or {}).get("read", {}).get("rooms", 0))


def _slow_percent(figures: Figures) -> float:
    return 100 * sum(wait_s > SLOW_S for wait_s in figures.waits_s) / len(figures.waits_s)


def _summary(result: Round) -> str:
    figures = result.refetches
    return (
        f"{result.slowest_path} took {result.slowest_s:.2f} s; {_slow_percent(figures):.1f} % of "
        f"{len(figures.waits_s)} responses were slow, {figures.failed} failed, {figures.ended} pages were disconnected"
    )


def _print(results: Sequence[Sequence[Round]], sections: int, pages: int) -> None:
    rows: Mapping[str, Callable[[Round], float]] = {
        f"Slowest everyday page with {sections:,} sections, during an export (s)": lambda result: result.slowest_s,
        "  the exports themselves (s)": lambda result: result.export_s,
        f"{pages} open pages during an import: responses over a second (%)": lambda result: _slow_percent(
            result.refetches
        ),
        "  median response (s)": lambda result: median(result.refetches.waits_s),
        "  median time from a change to the updated page (s)": lambda result: median(result.refetches.lags_s),
        "  web server's processor time per response (ms)": lambda result: (
            1_000 * result.processor_s / len(result.refetches.waits_s)
        ),
        "  responses": lambda result: len(result.refetches.waits_s),
        "  events meanwhile": lambda result: result.events,
    }
    line = "{:<66}" + " {:>9}" * len(results)
    click.echo(line.format("", *("other", "this")[-len(results) :]))
    for title, figure in rows.items():
        click.echo(line.format(title, *(f"{round(median(map(figure, rounds)), 2):g}" for rounds in results)))


if __name__ == "__main__":
    busy_pages()
