"""`python -m tests.bench.kills`: measure how long clients get no result after each of several primary kills.

A cluster of two servers survives one kill, and a cluster of three survives two. The command prints figures, and fails
if a result was lost or duplicated.
"""

from __future__ import annotations

import os
import signal
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from statistics import median
from typing import Any, Final

import click

from nodes.config.cluster import BOTH
from nodes.process.loop import read_clock
from nodes.rooms.clients.sustained_load import WINDOW, SustainedLoad
from ops.cluster.launcher import RunningCluster, interrupt_on_signals, running_cluster
from ops.cluster.status_polling import fetch_cluster_status
from ops.config.directory import prepare_cluster
from ops.lab.consistency_check import check_consistency, drain_load, poll_until
from ops.lab.drills.fault_trial import await_ready, send_burst
from ops.lab.scratch_directory import find_free_base_port, scratch_directory
from ops.terminal.output import JSON, TABLE, output_option, print_rows

SERVERS: Final = (2, 3)
FACULTIES: Final = 4
PROGRAMS: Final = 4
CLIENTS: Final = 4
REST_MS: Final = 50
FULL_LOAD: Final = 1_000_000
WITHIN_S: Final = 45.0


@click.command()
@click.option("--runs", default=10, show_default=True, type=click.IntRange(1), help="Of each cluster, in turn.")
@output_option(TABLE, JSON)
def kills(runs: int, output: str) -> None:
    """Kill the primaries of a pair and of three servers under load, one after the other, until one server is left."""
    interrupt_on_signals()
    pauses_ms: dict[tuple[int, int], list[float]] = {}
    with ExitStack() as stack:
        clusters = [stack.enter_context(_under_load(servers)) for servers in SERVERS]
        for _ in range(runs):
            for servers, (cluster, load) in zip(SERVERS, clusters, strict=True):
                for kill, pause_ms in enumerate(_killed_in_a_row(cluster, load), start=1):
                    pauses_ms.setdefault((servers, kill), []).append(pause_ms)
                    click.echo(f"{servers} servers, kill {kill}: {pause_ms:.0f} ms", err=True)
        for cluster, load in clusters:
            drain_load(cluster.config, [load])
            if broken := check_consistency(cluster.config, [load], 0).violation_messages():
                raise click.ClickException("; ".join(broken))
    rows = [
        {"servers": servers, "kill": kill, "median_ms": round(median(ms)), "max_ms": round(max(ms)), "runs": runs}
        for (servers, kill), ms in pauses_ms.items()
    ]
    print_rows(rows, tuple(rows[0]), output)


@contextmanager
def _under_load(servers: int) -> Iterator[tuple[RunningCluster, SustainedLoad]]:
    with scratch_directory("kills") as scratch:
        config = prepare_cluster(
            scratch.path,
            servers=servers,
            base_port=find_free_base_port(),
            faculties=FACULTIES,
            pattern=BOTH,
            overrides={},
        )
        with running_cluster(scratch.path, config) as cluster:
            load = SustainedLoad(
                config, programs=PROGRAMS, clients=CLIENTS, seed=servers, window=WINDOW, rest_ms=REST_MS
            )
            load.start()
            try:
                yield cluster, load
            finally:
                load.close()


def _killed_in_a_row(cluster: RunningCluster, load: SustainedLoad) -> Iterator[float]:
    """Kill each primary in turn until one server is left, then restart the killed servers.

    Return the milliseconds from each kill to the next primary's first result.
    """
    await_ready(cluster)
    send_burst([load], FULL_LOAD)
    killed = []
    for remaining in range(len(cluster.config.servers), 1, -1):
        primary = _primary(cluster, load, remaining)
        load.journal.await_epoch_after(primary["epoch"])
        began_us = read_clock().boot_us
        os.kill(primary["pid"], signal.SIGKILL)
        killed.append(f"server-{primary['name']}")
        assert poll_until(lambda: load.journal.new_result is not None, WITHIN_S, [load]), "no other server leads"
        assert load.journal.new_result is not None
        yield (load.journal.new_result.boot_us - began_us) / 1_000
    load.skip_pauses(0)
    for name in killed:
        cluster.supervisor.restart_killed(name)


def _primary(cluster: RunningCluster, load: SustainedLoad, in_sync: int) -> dict[str, Any]:
    """Wait until the given number of servers are in sync, and return the primary's status."""
    leading: list[dict[str, Any]] = []

    def has_primary() -> bool:
        servers = fetch_cluster_status(cluster.config)["servers"]
        leading[:] = [server for server in servers if server["active"] and len(server["in_sync"]) == in_sync]
        return len(leading) == 1

    assert poll_until(has_primary, WITHIN_S, [load]), f"no server leads with {in_sync} in sync"
    return leading[0]


if __name__ == "__main__":
    kills()
