"""Count takeovers from a primary that replays its log, fills a new disk or closes a building. There should be none.

The cluster has three servers, `min_copies = 3` and the default timing, so that no backup can be removed, and each keeps
asking to take over while the primary is busy (R21). Exit status 1 if the primary changes.
"""

import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import click

from es.replication.messages import unpack_register
from nodes.process.interrupts import interrupt_on_signals
from nodes.replication import witness_state_file
from nodes.replication.datadir import register_path
from nodes.replication.status_client import fetch_status
from ops.config.directory import load_next_start_config
from tests.bench.checkouts import THIS
from tests.bench.large_term import ROOMS_PER_BUILDING, room_id
from tests.bench.sizing import FIRST_YEAR, WITHIN_S, _create


class Cluster:
    def __init__(self, directory: Path, stack: ExitStack) -> None:
        self.directory, self._stack = directory, stack
        self.config = load_next_start_config(directory)
        stored_register = witness_state_file.load(register_path(self.config.witness.data))
        assert stored_register is not None
        self.primary = unpack_register(stored_register).primary.node

    def start(self, *arguments: str) -> subprocess.Popen[bytes]:
        # The witness's log gives the cause of a takeover.
        errors = subprocess.DEVNULL if arguments[0] == "server" else None
        process = THIS.start(*arguments, "--dir", self.directory, stdout=subprocess.DEVNULL, stderr=errors)
        self._stack.enter_context(process)
        self._stack.callback(process.kill)
        return process

    def wait_for(self, name: str, **expected: Any) -> None:
        """Wait until a server reports these values. Fail at once if the primary changes."""
        deadline_s = time.monotonic() + WITHIN_S
        while time.monotonic() < deadline_s:
            witness = fetch_status(self.config.witness.http)
            if witness and witness["primary"] != self.primary:
                raise click.ClickException(f"{witness['primary']} took over in epoch {witness['epoch']}")
            status = fetch_status(self.config.server(name).http)
            if status and expected.items() <= status.items():
                return
            time.sleep(0.2)
        raise click.ClickException(f"server {name} did not report {expected}")


@contextmanager
def timed(label: str) -> Iterator[None]:
    started_s = time.monotonic()
    yield
    click.echo(f"{label}: {time.monotonic() - started_s:.0f} s, no takeover")


@click.command(help=__doc__)
@click.option("--sections", default=30_000, type=click.IntRange(1_500, 30_000), show_default=True, help="Per term.")
@click.option("--years", default=10, type=click.IntRange(1), show_default=True)
@click.option("--dir", "filled", type=click.Path(exists=True, path_type=Path), help="Use this stopped cluster.")
def main(sections: int, years: int, filled: Path | None) -> None:
    interrupt_on_signals()
    with TemporaryDirectory(prefix="aulario-bench-") as root, ExitStack() as stack:
        options = "--servers", "3", "--min-copies", "3"
        cluster = Cluster(filled or _create(Path(root), sections, years, *options), stack)
        with timed("start without a snapshot"):
            servers = {name: cluster.start("server", name) for name in "abc"}
            for name in servers:
                cluster.wait_for(name)
            cluster.start("witness")  # last, because it would rightly replace a primary that is not running yet
            cluster.wait_for(cluster.primary, active=True)
        with timed("refill"):
            backup = min(servers.keys() - {cluster.primary})
            servers[backup].kill()
            servers[backup].wait()
            cluster.wait_for(cluster.primary, lacks_copies=True)
            cluster.start("server", backup, "--rebuild")
            cluster.wait_for(cluster.primary, lacks_copies=False)
        with timed("closure of a building"):
            closure = "--move", "--allow-unplaced", "--reason", "flood", "--term", f"{FIRST_YEAR + years - 1}-2"
            rooms = [room_id(number) for number in range(ROOMS_PER_BUILDING)]
            for half in (rooms[::2], rooms[1::2]):  # all the moves would exceed the limit of one correction
                if status := cluster.start("room", "close", *half, *closure).wait(WITHIN_S):
                    raise click.ClickException(f"`aulario room close` exited with status {status}")
            cluster.wait_for(cluster.primary, active=True, lacks_copies=False)


if __name__ == "__main__":
    main()
