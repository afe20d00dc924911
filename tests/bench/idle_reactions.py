"""`python -m tests.bench.idle_reactions`: how an idle cluster reacts to a pause, a failure and a booking."""

import os
import random
import signal
import subprocess
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from statistics import mean
from tempfile import TemporaryDirectory
from typing import Any, Final

import click

from es.replication.timing import IDLE_AFTER_US
from nodes.replication.status_client import fetch_status
from ops.cluster.status_polling import fetch_cluster_status, why_cluster_not_ready
from ops.config.directory import config_in_force
from ops.config.web_address import local_web_interface
from ops.lab.consistency_check import poll_until
from ops.lab.scratch_directory import find_free_base_port
from tests.bench.checkouts import Checkout, against_option, alternating
from tests.bench.commands import running_up

QUIET_S: Final = IDLE_AFTER_US / 1e6 + 0.3
WITHIN_S: Final = 30

ROUNDS_PER_START: Final = 2
"""Few, because the page's delay depends on the offset between the polls of the two logs, which a start fixes."""


@click.command()
@against_option
@click.option("--starts", default=6, show_default=True, help="How often to start a new cluster.")
@click.option("--pause-ms", default=440, show_default=True, help="The pause that a primary should survive.")
def idle_reactions(against: Path | None, starts: int, pause_ms: int) -> None:
    """Freeze the primary of an idle `aulario up` briefly, then until it is replaced, and then book a room.

    The page's delay lasts from the booking's commit until the web interface has applied it and notifies open pages.
    """
    survived, failovers, delays = (defaultdict[str, list[float]](list) for _ in range(3))
    for _ in range(starts):
        with ExitStack() as stack:
            clusters = [stack.enter_context(_idle_cluster(checkout)) for checkout in alternating(against, 1)]
            for number in range(ROUNDS_PER_START):
                for cluster in clusters:
                    survived[cluster.checkout.name].append(cluster.survives_pause(pause_ms / 1_000))
                    failovers[cluster.checkout.name].append(cluster.time_failover())
                for cluster in clusters:
                    delays[cluster.checkout.name].append(cluster.time_page_update(number))
    for name, outcomes in survived.items():
        click.echo(f"{name}: survived {sum(outcomes):.0f} of {len(outcomes)} pauses of {pause_ms} ms")
        for label, samples in (("failover", failovers[name]), ("page's delay", delays[name])):
            click.echo(f"  {label}: mean {mean(samples):.3f} s, from {min(samples):.3f} to {max(samples):.3f} s")


class _IdleCluster:
    """A running cluster. Each measurement first waits until it is idle."""

    def __init__(self, checkout: Checkout, directory: Path) -> None:
        self.checkout = checkout
        self._directory = directory
        self._config = config_in_force(directory)
        self._last_change_s = time.monotonic()

    def survives_pause(self, pause_s: float) -> bool:
        primary, _ = self._idle_servers()
        with _frozen(primary["pid"]):
            time.sleep(pause_s)
        time.sleep(0.2)  # a takeover that has begun completes
        if _status(primary["http"])["epoch"] == primary["epoch"]:
            return True
        self._record_change()
        return False

    def time_failover(self) -> float:
        primary, backup = self._idle_servers()
        with _frozen(primary["pid"]):
            failover_s = _time_until(lambda: _status(backup["http"])["active"])
        self._record_change()
        return failover_s

    def time_page_update(self, number: int) -> float:
        primary, _ = self._idle_servers()
        seq, web_url = _status(primary["http"])["commit"], local_web_interface(self._config).http
        booking = "Choir", "1", "0", "--seats", "10", "--group", str(number), "--when", "Su 13-14"
        arguments = "request", "--dir", self._directory, "--faculty", "1", *booking
        with self.checkout.start(*arguments, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
            _time_until(lambda: _status(primary["http"])["commit"] > seq)
            delay_s = _time_until(lambda: _status(web_url)["seq"] > seq)
        self._record_change()
        return delay_s

    def _record_change(self) -> None:
        _time_until(lambda: why_cluster_not_ready(fetch_cluster_status(self._config)) is None)
        self._last_change_s = time.monotonic()

    def _idle_servers(self) -> list[dict[str, Any]]:
        """Return the statuses of the primary and the backup, at a random moment between two heartbeats."""
        time.sleep(max(0, self._last_change_s + QUIET_S - time.monotonic()))
        statuses = [_status(server.http) | {"http": server.http} for server in self._config.servers]
        time.sleep(random.uniform(0, 0.2))
        return sorted(statuses, key=lambda status: not status["active"])


@contextmanager
def _idle_cluster(checkout: Checkout) -> Iterator[_IdleCluster]:
    with (
        TemporaryDirectory(prefix="aulario-bench-") as root,
        running_up(checkout, ("--dir", f"{root}/cluster", "--base-port", str(find_free_base_port()))),
    ):
        yield _IdleCluster(checkout, Path(root, "cluster"))


@contextmanager
def _frozen(pid: int) -> Iterator[None]:
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def _status(url: str) -> dict[str, Any]:
    status = fetch_status(url)
    if status is None:
        raise click.ClickException(f"{url} did not answer; run the benchmark on an idle machine")
    return dict(status)


def _time_until(condition: Callable[[], bool]) -> float:
    start_s = time.monotonic()
    if not poll_until(condition, WITHIN_S):
        raise click.ClickException(f"the cluster did not react within {WITHIN_S} s")
    return time.monotonic() - start_s


if __name__ == "__main__":
    idle_reactions()
