"""A cluster after years of use, each with two imported terms and a year of single bookings, and its web server."""

import os
import subprocess
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from contextlib import closing, contextmanager
from datetime import date, timedelta
from pathlib import Path
from typing import Final, NamedTuple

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
from projections.rooms.domain.years import YEAR_LENGTH, last_day_of_year, year_name
from projections.rooms.events import OPERATOR_ACTOR
from tests.bench.busy_pages import WITHIN_S, Browser, events_read
from tests.bench.checkouts import Checkout
from tests.bench.fill import write_logs
from tests.bench.large_term import imported_request, rooms_csv

YEARS: Final = 10
FIRST_MONDAY: Final = date(2030, 8, 26)
TERM_WEEKS: Final = {"Fall": (0, 16), "Spring": (20, 36)}
"""The weeks from the start of a year to the start and the end of each term."""

BOOKINGS_A_YEAR: Final = 300
TODAY: Final = FIRST_MONDAY + (YEARS - 1) * YEAR_LENGTH + timedelta(weeks=7, days=2)
CURRENT_TERM: Final = f"Fall {YEARS}"
ENVIRONMENT: Final = {"AULARIO_NOW": f"{TODAY} 09:00", "AULARIO_TERM": CURRENT_TERM, "AULARIO_TIME_ZONE": "UTC"}
TERM: Final = "term"
YEAR: Final = "year"


class WebServer(NamedTuple):
    pid: int
    browser: Browser
    config: ClusterConfig


def measure_pages_ms(server: WebServer, paths: Sequence[str]) -> float:
    """Return the mean processor time that the server needs for these pages."""
    before_ms = _processor_ms(server.pid)
    for path in paths:
        server.browser.follow(path)
    return (_processor_ms(server.pid) - before_ms) / len(paths)


def _processor_ms(pid: int) -> float:
    """Return the time of a process's threads and of its ended children. Only the latter is rounded to clock ticks."""
    threads_ns = sum(int(path.read_text().split()[0]) for path in Path(f"/proc/{pid}/task").glob("*/schedstat"))
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return threads_ns / 1e6 + 1_000 * sum(map(int, fields[13:15])) / os.sysconf("SC_CLK_TCK")


def create_cluster(
    checkout: Checkout, directory: Path, sections: int, *, years: int = YEARS, closed: Collection[str] = (TERM, YEAR)
) -> None:
    """Create a cluster with the last `years` years. `closed` has the kinds that are closed once their year is over."""
    checkout.aulario("init", "--dir", directory, "--base-port", str(find_free_base_port()))
    (directory / "rooms.csv").write_text(rooms_csv(sections))
    settings = config_path(directory).read_text()
    config_path(directory).write_text(f'catalog = "rooms.csv"\n{settings}\n[web]\npublic_timetable = true\n')
    config = load_next_start_config(directory)
    create_missing_keys(config.keys, initial_principals(config))
    has_years = (checkout.root / "projections/rooms/queries/years.py").exists()
    _fill_logs(config, sections, years, closed, has_years=has_years)


@contextmanager
def web_server(checkout: Checkout, directory: Path) -> Iterator[WebServer]:
    """Run only the web server, and wait until it has read the log."""
    config = load_next_start_config(directory)
    with closing(LmdbLog.open(config.servers[0].data, readonly=True)) as log:
        events = log.commit_seq()
    with checkout.start("web", "--dir", directory, stdout=subprocess.DEVNULL) as process:
        try:
            poll_until(lambda: events_read(config) >= events or process.poll() is not None, WITHIN_S)
            with closing(Browser(create_sign_in_link(directory, config))) as browser:
                yield WebServer(process.pid, browser, config)
        finally:
            process.terminate()


def _fill_logs(config: ClusterConfig, sections: int, years: int, closed: Collection[str], *, has_years: bool) -> None:
    requests: list[Reserve] = []
    commands = defaultdict[int, list[Command]](list)
    terms_to_close: list[str] = []

    def open_term(kind: str, term: str, first: date, last: date) -> None:
        dates = SetTermDates(f"dates-{len(requests)}", term, OPERATOR_ACTOR, str(first), str(last))
        commands[len(requests)].append(dates)
        if kind in closed:
            terms_to_close.append(term)

    for year in range(YEARS - years, YEARS):
        commands[len(requests)] += [CloseTerm(term, OPERATOR_ACTOR, drops_meetings=True) for term in terms_to_close]
        terms_to_close.clear()
        monday = FIRST_MONDAY + year * YEAR_LENGTH
        for season, (start, end) in TERM_WEEKS.items():
            term = f"{season} {year + 1}"
            open_term(TERM, term, monday + timedelta(weeks=start), monday + timedelta(weeks=end, days=-2))
            for index in range(sections):
                requests.append(imported_request(config, len(requests), index, term))
        if has_years:
            open_term(YEAR, year_name(monday), monday, last_day_of_year(monday))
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
