"""Compare `aulario room edit --name` with `--seats` for a room with 500 bookings, in a running cluster.

The room belongs to a term, a later term and the year that overlaps both, and each edit changes all three. The edits
alternate. Print the medians of the whole command and of its wait for the primary, for a usual term and a large one.
"""

import json
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from datetime import date, timedelta
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

import click

from nodes.config.cluster import ClusterConfig
from ops.config.catalog_file import configured_catalog
from ops.config.directory import config_path, load_next_start_config
from ops.lab.scratch_directory import find_free_base_port
from projections.rooms.commands import Command, OpenTerm, Reserve, SetTermDates
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import FormatLevelRaised
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.years import last_day_of_year, year_name
from projections.rooms.events import OPERATOR_ACTOR
from tests.bench.fill import write_logs
from tests.bench.large_term import imported_request, rooms_csv
from tests.process.running_cluster import environ, up

AULARIO: Final = sys.executable, "-m", "aulario"
FIRST_DAY: Final = date(2036, 9, 1)
ROOM: Final = "Oak"
BOOKINGS: Final = 500
BOOKINGS_PER_DAY: Final = 10


class EditTimes(NamedTuple):
    command_ms: float
    primary_ms: float


@click.command(help=__doc__)
@click.option("--sections", "sizes", type=click.IntRange(150, 30_000), multiple=True, default=(3_000, 30_000))
@click.option("--rounds", type=click.IntRange(1), default=9, show_default=True)
def renames(sizes: Sequence[int], rounds: int) -> None:
    for sections in sizes:
        with TemporaryDirectory(prefix="aulario-bench-") as root:
            directory = Path(root) / "cluster"
            _create(directory, sections)
            with up(directory):
                renamed, resized = _measure(directory, rounds)
        for field, label in zip(EditTimes._fields, ("command", "primary"), strict=True):
            rename_ms = median(getattr(times, field) for times in renamed)
            resize_ms = median(getattr(times, field) for times in resized)
            figures = f"rename {rename_ms:.0f} ms, seats {resize_ms:.0f} ms, ratio {rename_ms / resize_ms:.2f}"
            click.echo(f"{sections} sections, {label}: {figures}")


def _measure(directory: Path, rounds: int) -> tuple[list[EditTimes], list[EditTimes]]:
    renamed, resized = [], []
    name = ROOM
    for number in range(rounds):
        new_name = f"Hall {number}"
        renamed.append(_edit(directory, name, "--name", new_name))
        resized.append(_edit(directory, new_name, "--seats", str(rounds - number)))
        name = new_name
    return renamed, resized


def _edit(directory: Path, *arguments: str) -> EditTimes:
    command = [*AULARIO, "room", "edit", *arguments, "--yes", "-o", "json", "--dir", str(directory)]
    start_s = time.monotonic()
    result = subprocess.run(command, check=True, capture_output=True, text=True, env=environ())
    elapsed_ms = (time.monotonic() - start_s) * 1_000
    if result.stderr.count("Changed the rooms of term") != 2:
        raise click.ClickException(f"the edit did not change both other terms: {result.stderr}")
    return EditTimes(elapsed_ms, json.loads(result.stdout)["elapsed_ms"])


def _create(directory: Path, sections: int) -> None:
    init = [*AULARIO, "init", "--dir", str(directory), "--base-port", str(find_free_base_port())]
    subprocess.run(init, check=True, capture_output=True)
    # The sections need classrooms, so this lab has only its own bookings.
    (directory / "rooms.csv").write_text(f"{rooms_csv(sections)}{ROOM},lab,Annex,1000\n")
    config_path(directory).write_text(f'catalog = "rooms.csv"\n{config_path(directory).read_text()}')
    config = load_next_start_config(directory)

    def request(number: int) -> Reserve:
        if number < sections:
            return imported_request(config, number, number, config.term)
        day, hour = divmod(number - sections, BOOKINGS_PER_DAY)
        start = (8 + hour) * 60
        fit = Requirements(dates=((str(FIRST_DAY + timedelta(day)), start, start + 60),), group=str(number))
        term = config.term if hour else year_name(FIRST_DAY)
        return imported_request(config, number, 0, term)._replace(classrooms=0, labs=1, fit=fit)

    write_logs(config, sections + BOOKINGS, request, lambda numbers: _open_terms(config) if 0 in numbers else ())


def _open_terms(config: ClusterConfig) -> Iterator[Command | ChangeDirectory]:
    yield ChangeDirectory("level", FormatLevelRaised(NEWEST_LEVEL), OPERATOR_ACTOR)
    for term, first, last in (
        (config.term, FIRST_DAY, FIRST_DAY + timedelta(weeks=15)),
        ("Spring", FIRST_DAY + timedelta(weeks=20), FIRST_DAY + timedelta(weeks=35)),
        (year_name(FIRST_DAY), FIRST_DAY, last_day_of_year(FIRST_DAY)),
    ):
        yield OpenTerm(f"open {term}", term, configured_catalog(config).rooms, OPERATOR_ACTOR)
        yield SetTermDates(f"date {term}", term, OPERATOR_ACTOR, str(first), str(last))


if __name__ == "__main__":
    renames()
