"""`python -m tests.bench.sizing`: the disk and memory of a university's cluster after years of use.

Each year has two terms with dates. Every section has details and an origin, as if it was imported, and one in ten is
amended later. All terms but the last two are closed.
"""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import click

from nodes.config.cluster import ClusterConfig
from ops.config.directory import config_path, next_config, read_processes
from ops.lab.consistency_check import until
from ops.lab.scratch_directory import free_base_port
from projections.rooms.commands import Amendment, CloseTerm, Command, CorrectPlacements, Reserve, SetTermDates
from projections.rooms.domain.meeting_times import hours_of
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import Requirements
from projections.rooms.events import OPERATOR_ACTOR
from tests.bench.bench_cluster import up
from tests.bench.busy_pages import events_read
from tests.bench.fill import write_logs
from tests.bench.large_term import SECTIONS_PER_COURSE, generated_section, rooms_csv
from tests.bench.open_pages import own_mb

AMENDED_EVERY: Final = 10
OPEN_TERMS: Final = 2
FIRST_YEAR: Final = 2030
TERM_DATES: Final = ("01-15", "05-15"), ("08-15", "12-15")
WITHIN_S: Final = 3_600
MB: Final = 2**20


@click.command()
@click.option("--sections", default=3_000, type=click.IntRange(1_500, 30_000), show_default=True, help="Per term.")
@click.option("--years", default=10, type=click.IntRange(1), show_default=True)
def sizing(sections: int, years: int) -> None:
    """Fill the logs of a new cluster, start it, and print the sizes of its files and processes in MB."""
    with TemporaryDirectory(prefix="aulario-bench-") as root:
        directory = Path(root)
        init = [sys.executable, "-m", "aulario", "init", "--dir", root, "--base-port", str(free_base_port())]
        subprocess.run(init, check=True, stdout=subprocess.DEVNULL)
        (directory / "rooms.csv").write_text(rooms_csv(sections))
        config_path(directory).write_text(f'catalog = "rooms.csv"\n{config_path(directory).read_text()}')
        config = next_config(directory)
        university = _University(config, sections)
        events = write_logs(config, 2 * years * sections, university.request, university.other_commands)
        data = config.servers[0].data
        click.echo(f"{events} events, log {_disk_mb(data / 'data.mdb'):.0f}")
        with up(directory, "--profile", "slow"):
            snapshots = [data / "snapshots/state", data / "snapshots/history"]
            until(lambda: events_read(config) >= events, WITHIN_S)
            pids = read_processes(directory)
            for name in ("server-a", "web", "witness", "faculty-1"):
                click.echo(f"memory of {name} {own_mb(pids[name]):.0f}")
            until(lambda: all(path.exists() for path in snapshots), WITHIN_S)
            click.echo(f"snapshots {sum(map(_disk_mb, snapshots)):.0f}")


def _disk_mb(path: Path) -> float:
    return path.stat().st_blocks * 512 / MB  # the log is a sparse file


class _University:
    """Generates the same sections for every term. Requests are numbered across terms."""

    def __init__(self, config: ClusterConfig, sections: int) -> None:
        self._config = config
        self._sections = sections

    def request(self, number: int) -> Reserve:
        term, index = divmod(number, self._sections)
        section, course = generated_section(self._config, index), index // SECTIONS_PER_COURSE
        meetings = [f"{day} {section.time}" for day in section.days]
        details = ("instructor", f"Instructor Number {index // 3}"), ("title", f"Principles of Subject {course}")
        requirements = Requirements(section.enrollment, hours=hours_of(meetings), group=section.group, details=details)
        requirements = requirements._replace(origin=Origin.of(requirements).stored())
        return Reserve(
            f"{number:08x}-0000-4000-8000-{section.faculty.id:012x}", section.faculty.id, section.faculty.name,
            1_000 + course // len(self._config.faculties), section.course, _term_name(term), 1, 0, fit=requirements,
        )  # fmt: skip

    def other_commands(self, numbers: Sequence[int]) -> Iterator[Command]:
        for number in numbers:
            term, index = divmod(number, self._sections)
            if index == 0:
                if term >= OPEN_TERMS:
                    yield CloseTerm(_term_name(term - OPEN_TERMS), OPERATOR_ACTOR)
                first, last = (f"{FIRST_YEAR + term // 2}-{day}" for day in TERM_DATES[term % 2])
                yield SetTermDates(f"dates-{term}", _term_name(term), OPERATOR_ACTOR, first, last)
            elif index % AMENDED_EVERY == 0:
                # Amend the term's first sections, which are sure to have a room.
                earlier = self.request(number - index + index // AMENDED_EVERY)
                enrollment = generated_section(self._config, index // AMENDED_EVERY).enrollment
                amendment = Amendment(earlier.faculty_id, earlier.transaction_id, seats=enrollment + 3)
                yield CorrectPlacements(
                    f"amend-{number}", earlier.term, OPERATOR_ACTOR, "enrollment changed", amendments=(amendment,)
                )


def _term_name(term: int) -> str:
    return f"{FIRST_YEAR + term // 2}-{term % 2 + 1}"


if __name__ == "__main__":
    sizing()
