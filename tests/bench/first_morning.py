"""Measure how many students one web interface serves on the first morning of term. It prints figures and asserts none.

A cluster serves HTTPS behind nginx, with docs/nginx/load-balancer.conf. Students arrive at random, however slow the
responses are. Each opens the public timetable, and then searches for five classes and adds each, without a pause.
Like the page's script, the student reads the timetable's cookie once, and writes it after each class. If the pages
cannot add classes, the student opens their weeks. Meanwhile, a registrar opens Today twice a second, and someone books
a room every ten seconds.

A rate meets the aims if no request fails, 99 % of the students' requests take less than a second, the registrar's
median is at most twice its idle value, and the web process stays under 250 MB. A request fails if it is still
unanswered ten seconds after the rush. Shares of a core include the web process's log readers.

ROOMS and COURSES are a room list and a course list with rooms. Without them, a campus is generated.
"""

import asyncio
import json
import os
import re
import resource
import subprocess
import time
from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from contextlib import ExitStack, asynccontextmanager, closing, contextmanager, suppress
from itertools import count
from pathlib import Path
from random import Random
from statistics import median, quantiles
from tempfile import TemporaryDirectory
from typing import Any, Final, NamedTuple
from urllib.parse import urlsplit

import click
from cryptography.hazmat.primitives.serialization import Encoding

from nodes.config.today import NOW_VARIABLE
from ops.commands.terminal.output import output_option, print_rows
from ops.config.directory import config_path, load_next_start_config, read_process_ids
from ops.config.web_address import web_port
from ops.lab.report.resource_usage import child_pids, cpu_time_s
from ops.lab.scratch_directory import find_free_base_port
from ops.text.output_formats import JSON, TABLE
from tests.bench.checkouts import THIS, Checkout
from tests.bench.large_term import rooms_csv, sections_csv
from tests.bench.students import Connection, RequestFailed, Section, Site, Students, Tally, imported_sections
from tests.certificates import AUTHORITY, client_context, write_certificate
from tests.web.nginx import HOST, documented_config, start_nginx

TERM: Final = "fall"
TERM_DATES: Final = "2037-08-31", "2037-12-11"
WEB_ADDRESS: Final = "127.0.0.2"
"""The web interface serves plain HTTP on 127.0.0.1."""

NGINX_CONNECTIONS: Final = 8_192
REGISTRAR_INTERVAL_S: Final = 0.5
BOOKING_INTERVAL_S: Final = 10
IDLE_S: Final = 15

P99_MAX_MS: Final = 1_000
REGISTRAR_RATIO_MAX: Final = 2
MEMORY_MAX_MB: Final = 250

LIST_FILE: Final = click.Path(exists=True, dir_okay=False, resolve_path=True, path_type=Path)
_BOOKING_NUMBERS: Final = count()


class Campus(NamedTuple):
    """A running cluster behind nginx. `registrar` has the header that authenticates a registrar."""

    site: Site
    web_pid: int
    registrar: Mapping[str, str]
    token: str


class _RatesCommand(click.Command):
    """Accepts `--rates 5 10 20`, whereas click expects the option before each value."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        expanded: list[str] = []
        for word in args:
            if expanded[-2:-1] == ["--rates"] and re.fullmatch(r"[\d.]+", word):
                expanded.append("--rates")
            expanded.append(word)
        return super().parse_args(ctx, expanded)


@click.command(cls=_RatesCommand, help=__doc__)
@click.argument("rooms", type=LIST_FILE, required=False)
@click.argument("courses", type=LIST_FILE, required=False)
@click.option(
    "--rates",
    type=click.FloatRange(1),
    multiple=True,
    default=(5, 10, 20),
    show_default=True,
    help="Students per second, such as: --rates 5 10 20",
)
@click.option("--seconds", type=click.IntRange(1), default=120, show_default=True, help="The length of each rush.")
@click.option(
    "--sections", type=click.IntRange(150, 30_000), default=3_000, show_default=True, help="Of a generated campus."
)
@click.option(
    "--source",
    type=click.Path(exists=True, file_okay=False, resolve_path=True, path_type=Path),
    help="Run the cluster from another checkout, behind the nginx file of this one.",
)
@click.option("--seed", default=1, show_default=True)
@output_option(TABLE, JSON)
def first_morning(
    rooms: Path | None,
    courses: Path | None,
    rates: Sequence[float],
    seconds: int,
    sections: int,
    source: Path | None,
    seed: int,
    output: str,
) -> None:
    require_both_lists(rooms, courses)
    checkout = THIS if source is None else Checkout(str(source), source)
    os.environ[NOW_VARIABLE] = f"{TERM_DATES[0]} 07:00"
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))  # nginx inherits it
    with ExitStack() as stack:
        root = Path(stack.enter_context(TemporaryDirectory(prefix="aulario-bench-")))
        directory = stack.enter_context(_cluster(checkout, root / "cluster"))
        for words in term_commands(directory, rooms, courses, sections):
            checkout.aulario(*words, "--dir", directory)
        site = stack.enter_context(_load_balancer(directory))
        campus = _sign_in(checkout, directory, site)
        # In rising order, because the peak memory is that since the start of the process.
        rows = asyncio.run(_measure_rates(campus, sorted(rates), seconds, seed))
    if output == JSON:
        print_rows(rows, list(rows[0]), output)
    else:
        _print_report(rows)


def _print_report(rows: Sequence[Mapping[str, Any]]) -> None:
    """Print a column for each rate, and then the highest rate that meets the aims."""
    for figure in rows[0]:
        click.echo(f"{figure:<24}" + "".join(f"{row[figure]!s:>10}" for row in rows))
    good_rates = [row["rate"] for row in rows if row["meets_aims"]]
    highest = f"{max(good_rates):g} students a second" if good_rates else "none"
    click.echo(f"highest rate that meets the aims: {highest}")


# -- The cluster and nginx


@contextmanager
def _cluster(checkout: Checkout, directory: Path) -> Iterator[Path]:
    """Run a new cluster whose web interface serves HTTPS and the public timetable, and yield its directory."""
    checkout.aulario("init", "--dir", directory, "--faculties", "1", "--base-port", str(find_free_base_port()))
    write_certificate(directory, HOST, WEB_ADDRESS)
    with config_path(directory).open("a") as file:
        file.write('\n[web]\npublic_timetable = true\ncertificate = "rooms.pem"\nkey = "rooms.key"\n')
    options = "--profile", "slow", "--web-listen", WEB_ADDRESS, "-o", "json"
    errors = directory.parent / "stderr"
    with (
        errors.open("wb") as stderr,
        checkout.start("up", "--dir", directory, *options, stdout=subprocess.PIPE, stderr=stderr) as process,
    ):
        assert process.stdout is not None
        try:
            if not process.stdout.readline():
                raise click.ClickException(f"the cluster of {checkout.name} did not start: {errors.read_text()}")
            yield directory
        finally:
            process.terminate()


def require_both_lists(rooms: Path | None, courses: Path | None) -> None:
    if rooms is not None and courses is None:
        raise click.UsageError("the course list is missing; give both ROOMS and COURSES, or neither")


def term_commands(directory: Path, rooms: Path | None, courses: Path | None, sections: int) -> list[list[str]]:
    """Return the arguments of the commands that publish a term. Without lists, generate them beside `directory`."""
    options = ["--keep-rooms", "--cross-listed"]
    if rooms is None or courses is None:
        options = []
        rooms = directory.parent / "rooms.csv"
        rooms.write_text(rooms_csv(sections))
        courses = directory.parent / "courses.csv"
        courses.write_text(sections_csv(load_next_start_config(directory), range(sections)))
    return [
        ["term", "open", TERM, "--rooms", str(rooms), "--yes"],
        ["term", "zone", "UTC"],
        ["term", "dates", TERM, *TERM_DATES],
        ["term", "use", TERM],
        ["import", str(courses), "--term", TERM, "--faculty", "1", *options, "--yes"],
    ]


@contextmanager
def _load_balancer(directory: Path) -> Iterator[Site]:
    """Run nginx without a second machine, so that a 503 reaches the client."""
    port = find_free_base_port(1)
    authority = directory / "ca.pem"
    authority.write_bytes(AUTHORITY.public_bytes(Encoding.PEM))
    replacements = {
        "listen 443": f"listen 127.0.0.1:{port}",
        "server 10.0.0.11:9680": f"server {WEB_ADDRESS}:{web_port(load_next_start_config(directory))}",
        "server 10.0.0.12:9680": "# server 10.0.0.12:9680",
        "/etc/nginx": str(directory),
        "/etc/ssl/certs/ca-certificates.crt": str(authority),
    }
    servers = documented_config("load-balancer.conf", replacements)
    user = "root" if os.geteuid() == 0 else None  # some builds default to a group that Debian lacks
    with start_nginx(directory.parent, servers, user, connections=NGINX_CONNECTIONS) as process:
        try:
            yield Site(HOST, port, client_context())
        finally:
            process.terminate()


def _sign_in(checkout: Checkout, directory: Path, site: Site) -> Campus:
    token = checkout.aulario("web", "token", "new", "bench", "--as", "program:1/*", "--dir", directory).strip()
    link = checkout.aulario("web", "link", "--dir", directory).strip()
    cookie = asyncio.run(_session_cookie(site, urlsplit(link).fragment))
    return Campus(site, read_process_ids(directory)["web"], {"Cookie": cookie}, token)


async def _session_cookie(site: Site, code: str) -> str:
    with closing(Connection(site, Tally())) as connection:
        response = await connection.post_form("/entrar", [("code", code)])
    return response.cookie


# -- The measurement


async def _measure_rates(campus: Campus, rates: Sequence[float], seconds: int, seed: int) -> list[dict[str, Any]]:
    sections = await imported_sections(campus.site, campus.token, TERM)
    return [await _measure(campus, sections, rate, seconds, Random(f"{seed} {rate}")) for rate in rates]


async def _measure(
    campus: Campus, sections: Sequence[Section], rate: float, seconds: int, random: Random
) -> dict[str, Any]:
    # This compiles the templates, and waits behind any pages that the previous rush has left in the queue.
    await Students(campus.site, sections).visit(random)
    async with _working_staff(campus) as (idle_pages, idle_bookings):
        await asyncio.sleep(min(seconds, IDLE_S))

    students = Students(campus.site, sections)
    web_before_s = _web_cpu_s(campus)
    generator_before_s = time.process_time()
    began_s = time.monotonic()
    async with _working_staff(campus) as (pages, bookings):
        await students.rush(rate, seconds, random)
        elapsed_s = time.monotonic() - began_s
        web_s = _web_cpu_s(campus) - web_before_s
        generator_s = time.process_time() - generator_before_s

    tallies = students.tally, pages, bookings, idle_pages, idle_bookings
    error_count = sum(tally.error_count() for tally in tallies)
    refusal_count = sum(tally.statuses[503] for tally in tallies)
    latencies_ms = students.tally.latencies_ms
    p99_ms = quantiles(latencies_ms, n=100, method="inclusive")[-1]
    idle_ms = median(idle_pages.latencies_ms)
    loaded_ms = median(pages.latencies_ms)
    peak_mb = _peak_memory_mb(campus.web_pid)
    is_fast = p99_ms < P99_MAX_MS and loaded_ms <= REGISTRAR_RATIO_MAX * idle_ms
    return {
        "rate": rate,
        "students_per_s": round(students.served_count / elapsed_s, 1),
        "timetables": students.timetable_count,
        "requests": len(latencies_ms),
        "status_503": refusal_count,
        "other_errors": error_count - refusal_count,
        "p50_ms": round(median(latencies_ms), 1),
        "p99_ms": round(p99_ms, 1),
        "registrar_idle_ms": round(idle_ms, 1),
        "registrar_loaded_ms": round(loaded_ms, 1),
        "registrar_ratio": round(loaded_ms / idle_ms, 2),
        "web_peak_mb": round(peak_mb),
        "web_core_percent": round(100 * web_s / elapsed_s),
        "generator_core_percent": round(100 * generator_s / elapsed_s),
        "meets_aims": error_count == 0 and is_fast and peak_mb < MEMORY_MAX_MB,
    }


@asynccontextmanager
async def _working_staff(campus: Campus) -> AsyncIterator[tuple[Tally, Tally]]:
    """Open Today and book rooms during the block. Yield the tallies of the pages and of the bookings."""
    pages = Tally()
    bookings = Tally()
    is_over = asyncio.Event()

    async def pause(seconds: float) -> None:
        with suppress(TimeoutError):
            await asyncio.wait_for(is_over.wait(), seconds)

    async def open_today() -> None:
        with closing(Connection(campus.site, pages, campus.registrar)) as connection:
            while not is_over.is_set():
                with suppress(RequestFailed):
                    await connection.request("/hoy")
                await pause(REGISTRAR_INTERVAL_S)

    async def book_rooms() -> None:
        with closing(Connection(campus.site, bookings, {"Authorization": f"Bearer {campus.token}"})) as connection:
            while not is_over.is_set():
                with suppress(RequestFailed):
                    await _book_room(connection)
                await pause(BOOKING_INTERVAL_S)

    async with asyncio.TaskGroup() as staff:
        staff.create_task(open_today())
        staff.create_task(book_rooms())
        yield pages, bookings
        is_over.set()


async def _book_room(connection: Connection) -> None:
    number = next(_BOOKING_NUMBERS)
    hour = 10 + number % 12
    booking = {"program": f"Talk {number}", "term": TERM, "seats": 5, "hours": [f"SU {hour}:00-{hour + 1}:00"]}
    await connection.request(f"/api/faculties/1/requests/talk-{number}", "PUT", json.dumps(booking).encode())


def _web_cpu_s(campus: Campus) -> float:
    return sum(map(cpu_time_s, (campus.web_pid, *child_pids(campus.web_pid))))


def _peak_memory_mb(pid: int) -> float:
    [peak_kb] = re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())
    return int(peak_kb) * 1_024 / 1e6


if __name__ == "__main__":
    first_morning()
