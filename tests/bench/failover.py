"""Measure how long failovers take, and count needless ones. All clusters have the default timing.

Results with Aulario 0.10.0 on two shared cores of a 2.6 GHz AMD EPYC:

In `tile --kills 10`, the dashboard's "Last failover took" differs from a program's wait by a median of 3 ms, and from
an API client's by 9 ms.
"""

import json
import os
import random
import shutil
import signal
import subprocess
import time
from collections import defaultdict
from collections.abc import Mapping
from contextlib import ExitStack, closing
from itertools import count
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Any, Final

import click

from es.replication.timing import IDLE_AFTER_US
from nodes.process.interrupts import interrupt_on_signals
from nodes.rooms import principals
from nodes.rooms.clients.program_client import AdaptiveTimeout, ProgramReply, ask
from nodes.rooms.wire.messages import ProgramRequest
from nodes.transport import sockets
from nodes.transport.curve import security_of
from ops.cluster.status_polling import fetch_cluster_status, why_cluster_not_ready
from ops.commands.cluster.prometheus import is_ready, prometheus_url
from ops.config.directory import config_in_force
from ops.lab.scratch_directory import find_free_base_port
from tests.bench.checkouts import THIS, Checkout, against_option, alternating, busy_processes
from tests.bench.commands import running_up
from tests.bench.etcd import EtcdCluster
from tests.bench.http_calls import Client
from tests.bench.production_failover import overload, production, web_start
from tests.bench.request_loops import sending_requests
from tests.observability.dashboard import find_panel
from tests.observability.queries import interpolate, numbers
from tests.process.running_cluster import reset_connections, wait_for, wait_for_exit

KILL, IDLE_KILL, FREEZE, BACKUP_KILL = "kill", "kill while idle", "freeze", "kill of the backup"
RECONNECTED_AFTER_S: Final = 0.6
"""By then, clients have reconnected to a restarted server."""


class AularioCluster:
    """A checkout's `aulario up` with a program and an API client. It runs until `stack` is closed."""

    def __init__(self, checkout: Checkout, stack: ExitStack) -> None:
        self.name = checkout.name
        self._checkout, self._stack = checkout, stack
        self._directory = Path(stack.enter_context(TemporaryDirectory(prefix="aulario-bench-")), "cluster")
        options = "--dir", str(self._directory), "--base-port", str(find_free_base_port()), "--faculties", "2"
        stack.enter_context(running_up(checkout, options))
        self.config = config_in_force(self._directory)
        self._context = stack.enter_context(sockets.context())
        self._security = security_of(self.config, principals.program(1))
        self._api = stack.enter_context(closing(Client(checkout, self._directory)))
        self._api.wait_until_ready()
        self._booking_numbers = count()
        self.clients = {"program": self._request_room, "API": self._book}

    def wait_for_primary(self) -> int:
        """Wait until both servers are in sync, and return the primary's process id."""
        self._api.close()  # the web interface would close it while it is idle
        servers = wait_for(self._ready_servers, "a ready cluster")
        self._backup, self._primary = sorted(servers, key=lambda server: server["active"])
        return int(self._primary["pid"])

    def wait_for_backup(self) -> int:
        self.wait_for_primary()
        return int(self._backup["pid"])

    def restart_primary(self) -> None:
        self._restart(self._primary)

    def restart_backup(self) -> None:
        self._restart(self._backup)

    def _restart(self, server: Mapping[str, Any]) -> None:
        wait_for_exit(server["pid"])
        arguments = "server", server["name"], "--dir", self._directory
        process = self._stack.enter_context(self._checkout.start(*arguments, stderr=subprocess.DEVNULL))
        self._stack.callback(process.kill)

    def start_prometheus(self) -> None:
        arguments = "prometheus", "--dir", self._directory, "--interval-s", "1"
        process = self._stack.enter_context(self._checkout.start(*arguments, stderr=subprocess.DEVNULL))
        self._stack.callback(process.terminate)
        wait_for(lambda: is_ready(self.config), "Prometheus")

    def tile_ms(self) -> float:
        """Return what the tile *Last failover took* shows after the next scrape of every process."""
        url, now_s = prometheus_url(self.config), time.time()
        wait_for(lambda: not numbers(url, f"timestamp(up) < {now_s}"), "another scrape")
        [tile_s] = numbers(url, interpolate(find_panel("cluster", "Last failover took")["targets"][0]["expr"]))
        return 1_000 * tile_s

    def detection_times_ms(self) -> list[int]:
        """Return the logged detection time of each failover."""
        self.wait_for_primary()
        events = map(json.loads, self._checkout.aulario("log", "export", self._primary["data"]).splitlines())
        epochs = [event["body"] for event in events if event["type"] == "EpochStarted"]
        return [epoch["silence_ms"] for epoch in epochs if epoch["cause"] == "failover"]

    def _ready_servers(self) -> list[dict[str, Any]] | None:
        status = fetch_cluster_status(self.config)
        return None if why_cluster_not_ready(status) else status["servers"]

    def _request_room(self) -> None:
        # A denial is logged and replicated like a grant, so the term may fill up.
        request = ProgramRequest("Algebra", 1, 0, "programs")
        faculty, endpoint = principals.faculty(1), self.config.faculty(1).endpoint
        reply = ask(faculty, endpoint, request, AdaptiveTimeout(), context=self._context, security=self._security)
        if not isinstance(reply, ProgramReply) or reply.res.status not in ("ACCEPTED", "DENIED"):
            raise click.ClickException(f"a request to {self.name} failed: {reply}")

    def _book(self) -> None:
        self._api.book(next(self._booking_numbers))


@click.group(help=__doc__)
def bench() -> None:
    interrupt_on_signals()


bench.add_command(production)
bench.add_command(overload)
bench.add_command(web_start)


@bench.command()
@against_option
@click.option("--kills", default=30, show_default=True, help="Kills of the primary under load, and of the backup.")
@click.option("--others", default=5, show_default=True, help="Kills while idle, and freezes.")
def times(against: Path | None, kills: int, others: int) -> None:
    """Time each fault until a client's next result on one machine, in turn with etcd if it is installed."""
    figures = defaultdict[str, dict[str, list[float]]](lambda: defaultdict(list))
    with ExitStack() as stack:
        clusters: list[AularioCluster | EtcdCluster] = [
            AularioCluster(checkout, stack) for checkout in alternating(against, 1)
        ]
        if shutil.which("etcd"):
            clusters.append(EtcdCluster(Path(stack.enter_context(TemporaryDirectory())), stack))
        recovered_s = dict.fromkeys(clusters, time.monotonic())
        for fault in [KILL, BACKUP_KILL] * kills + [IDLE_KILL, FREEZE] * others:
            rest_s = RECONNECTED_AFTER_S + (IDLE_AFTER_US / 1e6 if fault == IDLE_KILL else 0)
            for cluster in clusters:
                if fault == BACKUP_KILL and isinstance(cluster, EtcdCluster):
                    continue  # etcd does not wait for a follower
                time.sleep(max(0, recovered_s[cluster] + rest_s - time.monotonic()))
                for observer, outage_ms in _measure_fault(cluster, fault).items():
                    figures[f"{fault}, {observer}"][cluster.name].append(outage_ms)
                recovered_s[cluster] = time.monotonic()
    click.echo("Medians in ms, with their range")
    for label, values_by_cluster in figures.items():
        click.echo(label)
        for name, values in values_by_cluster.items():
            line = f"  {name}: {median(values):.0f} ({min(values):.0f} to {max(values):.0f})"
            if name != THIS.name:
                line += f"; ratio {median(values_by_cluster[THIS.name]) / median(values):.2f}"
            click.echo(line)
    for client in ("program", "API") if kills else ():
        backup_ms, primary_ms = (median(figures[f"{fault}, {client}"][THIS.name]) for fault in (BACKUP_KILL, KILL))
        click.echo(f"{BACKUP_KILL} against that of the primary, {client}: ratio {backup_ms / primary_ms:.2f}")


@bench.command()
@click.option("--kills", default=20, show_default=True, help="Kills for each kind of client.")
def tile(kills: int) -> None:
    """Compare the dashboard's failover tile, in a real Prometheus, with the wait of a program or an API client."""
    with ExitStack() as stack:
        cluster = AularioCluster(THIS, stack)
        cluster.start_prometheus()
        for name, client in cluster.clients.copy().items():
            cluster.clients = {name: client}  # the tile shows the slowest client, so only one may run
            waits_ms, tiles_ms = [], []
            for _ in range(kills):
                time.sleep(RECONNECTED_AFTER_S)
                waits_ms.append(_measure_fault(cluster, KILL)[name])
                tiles_ms.append(cluster.tile_ms())
            errors_ms = [abs(wait_ms - tile_ms) for wait_ms, tile_ms in zip(waits_ms, tiles_ms, strict=True)]
            click.echo(
                f"{name}: median wait {median(waits_ms):.0f} ms, tile {median(tiles_ms):.0f} ms, "
                f"difference {median(errors_ms):.1f} ms (at most {max(errors_ms):.1f})"
            )


def _measure_fault(cluster: AularioCluster | EtcdCluster, fault: str) -> dict[str, float]:
    """Inject a fault and repair it. Return the outage that each client saw, in ms."""
    if isinstance(cluster, AularioCluster) and fault == BACKUP_KILL:
        pid, restart = cluster.wait_for_backup(), cluster.restart_backup
    else:
        pid, restart = cluster.wait_for_primary(), cluster.restart_primary
    with ExitStack() as stack:
        if fault != IDLE_KILL:
            spans_by_client = stack.enter_context(sending_requests(cluster.clients))
            wait_for(lambda: all(spans_by_client.values()), "a result for every client")
        time.sleep(random.uniform(0.05, 0.15))  # so that the fault has no fixed distance from a heartbeat
        fault_s = time.monotonic()
        os.kill(pid, signal.SIGSTOP if fault == FREEZE else signal.SIGKILL)
        if fault == FREEZE:
            stack.callback(os.kill, pid, signal.SIGCONT)
        elif fault == IDLE_KILL:
            spans_by_client = stack.enter_context(sending_requests(cluster.clients))
        wait_for(lambda: all(spans and spans[-1][0] > fault_s for spans in spans_by_client.values()), "new results")

    outages_ms = {}
    for client, spans in spans_by_client.items():
        # The old primary may still have answered the request in flight. The outage then delayed the next one.
        candidates = [span for span in spans if span[1] > fault_s][:2]
        _, ended_s = max(candidates, key=lambda span: span[1] - max(span[0], fault_s))
        outages_ms[client] = 1_000 * (ended_s - fault_s)
    if fault != FREEZE:
        restart()
    cluster.wait_for_primary()
    return outages_ms


@bench.command()
@against_option
@click.option("--resets", default=20, show_default=True, help="Resets of all connections; they need root and ss.")
@click.option("--seconds", default=600, show_default=True, help="Duration of the load after the resets.")
@click.option("--busy", default=8, show_default=True, help="Processes that compete for the processor.")
def stability(against: Path | None, resets: int, seconds: int, busy: int) -> None:
    """Count the failovers of healthy primaries, which run side by side with up to ten requests a second each."""
    with ExitStack() as stack:
        clusters = [AularioCluster(checkout, stack) for checkout in alternating(against, 1)]
        stack.enter_context(busy_processes(busy))
        programs = {cluster.name: cluster.clients["program"] for cluster in clusters}
        spans = stack.enter_context(sending_requests(programs, pause_s=0.1))

        def report(phase: str) -> None:
            for cluster in clusters:
                times_ms = cluster.detection_times_ms()
                early_count = sum(time_ms < cluster.config.timing.grace_ms for time_ms in times_ms)
                failovers = f"{len(times_ms)} failovers ({early_count} before the timeout)"
                click.echo(f"after {phase}, {cluster.name}: {failovers}, {len(spans[cluster.name])} results")

        report("the start")
        for _ in range(resets):
            for cluster in clusters:
                cluster.wait_for_primary()
                if not reset_connections(cluster.config):
                    raise click.ClickException("could not reset any connection; run as root, with ss installed")
            time.sleep(2)
        report(f"{resets} resets")
        time.sleep(seconds)
        report(f"another {seconds} s")


if __name__ == "__main__":
    bench()
