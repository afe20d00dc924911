"""`python -m tests.bench.sizing`: the disk and memory of a university's cluster after years of use.

Each year has two terms with dates. Every section has details and an origin, as if it was imported, and one in ten is
amended later. All terms but the last two are closed.
"""

import os
import pickle
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import click

from es.log.lmdb_log import DATA_FILE, LmdbLog
from nodes.config.cluster import ClusterConfig
from nodes.keys.signing_keys import SigningKeys
from nodes.replication.snapshots.files import SnapshotFiles
from nodes.replication.snapshots.writer_process import SnapshotJob
from nodes.replication.status_client import fetch_status
from ops.config.application_lookup import create_empty_projections
from ops.config.directory import config_path, load_next_start_config
from ops.lab.consistency_check import poll_until
from ops.lab.scratch_directory import find_free_base_port
from projections.rooms.commands import Amendment, CloseTerm, Command, CorrectPlacements, Reserve, SetTermDates
from projections.rooms.events import OPERATOR_ACTOR
from tests.bench.busy_pages import events_read
from tests.bench.fill import write_logs
from tests.bench.large_term import generated_section, imported_request, rooms_csv
from tests.bench.open_pages import own_mb

AMENDED_EVERY: Final = 10
OPEN_TERMS: Final = 2
FIRST_YEAR: Final = 2030
TERM_DATES: Final = ("01-15", "05-15"), ("08-15", "12-15")
WITHIN_S: Final = 3_600
AULARIO: Final = sys.executable, "-m", "aulario"


@click.command()
@click.option("--sections", default=3_000, type=click.IntRange(1_500, 30_000), show_default=True, help="Per term.")
@click.option("--years", default=10, type=click.IntRange(1), show_default=True)
@click.option("--dir", "filled", type=click.Path(exists=True, path_type=Path), help="Measure this stopped cluster.")
def sizing(sections: int, years: int, filled: Path | None) -> None:
    """Fill the logs of a new cluster, and print the size of a log and the memory of the processes that read it."""
    with TemporaryDirectory(prefix="aulario-bench-") as root:
        _measure(filled or _create(Path(root), sections, years))


def _create(directory: Path, sections: int, years: int, *init_options: str) -> Path:
    init = [*AULARIO, "init", "--dir", str(directory), "--base-port", str(find_free_base_port()), *init_options]
    subprocess.run(init, check=True, stdout=subprocess.DEVNULL)
    (directory / "rooms.csv").write_text(rooms_csv(sections))
    config_path(directory).write_text(f'catalog = "rooms.csv"\n{config_path(directory).read_text()}')
    config = load_next_start_config(directory)
    university = _University(config, sections)
    write_logs(config, 2 * years * sections, university.request, university.other_commands)
    return directory


def _measure(directory: Path) -> None:
    """Run one server and the web interface, and wait until both have read the whole log."""
    config = load_next_start_config(directory)
    server = config.servers[0]
    with closing(LmdbLog.open(server.data, readonly=True)) as log:
        events = log.commit_seq()
    disk_mb = (server.data / DATA_FILE).stat().st_blocks * 512 / 2**20  # the file is sparse
    click.echo(f"{events} events, log {disk_mb:.0f} MB")
    _write_snapshots(config)
    with ExitStack() as stack:
        pids = {}
        for name, *arguments in (["witness"], ["server", server.name], ["web"]):
            command = [*AULARIO, name, *arguments, "--dir", str(directory)]
            process = stack.enter_context(
                subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True)
            )
            stack.callback(process.terminate)
            pids[name] = process.pid
        poll_until(lambda: bool((fetch_status(server.http) or {}).get("active")), WITHIN_S)
        click.echo(f"server {own_mb(pids['server']):.0f} MB")
        poll_until(lambda: events_read(config) >= events, WITHIN_S)
        click.echo(f"web {own_mb(pids['web']):.0f} MB")


def _write_snapshots(config: ClusterConfig) -> None:
    """Bring the snapshots up to date. Every cluster of this age has them, and loading them takes the most memory."""
    for server in config.servers:
        keys = SigningKeys(config.keys, server.name)
        files = SnapshotFiles(server.data, keys.public_keys_of(server.name))
        job = pickle.dumps(SnapshotJob(files, create_empty_projections(config), keys.seed, os.getpid()))
        subprocess.run([sys.executable, "-m", "nodes.replication.snapshots.writer_process"], input=job, check=True)


class _University:
    """Generates the same sections for every term. Requests are numbered across terms."""

    def __init__(self, config: ClusterConfig, sections: int) -> None:
        self._config = config
        self._sections = sections

    def request(self, number: int) -> Reserve:
        term, index = divmod(number, self._sections)
        return imported_request(self._config, number, index, _term_name(term))

    def other_commands(self, numbers: Sequence[int]) -> Iterator[Command]:
        for number in numbers:
            term, index = divmod(number, self._sections)
            if index == 0:
                if term >= OPEN_TERMS:
                    yield CloseTerm(_term_name(term - OPEN_TERMS), OPERATOR_ACTOR, drops_meetings=True)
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
