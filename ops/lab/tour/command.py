"""`aulario tour`: run a throwaway cluster with an invented term until Ctrl-C."""

import math
import os
import shutil
import signal
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import Final

import click

from nodes.config.cluster import BOTH
from nodes.config.file import ENVIRONMENT_PREFIX
from nodes.config.today import NOW_VARIABLE, machine_uses_utc
from nodes.process.interrupts import interrupt_on_signals
from ops.cluster.launcher import RunningCluster, running_cluster
from ops.cluster.listen_address import IpAddress
from ops.cluster.status_polling import fetch_cluster_status, why_cluster_not_ready
from ops.commands.cluster.listen_option import listen_option
from ops.commands.cluster.prometheus import PROGRAM as PROMETHEUS
from ops.commands.terminal.options import DIRECTORY
from ops.commands.web.command import create_requester_link
from ops.config.catalog_file import format_catalog_csv
from ops.config.directory import prepare_cluster, tour_list_path
from ops.config.time_zone import set_display_zone, today
from ops.lab.report.load_driver import open_load_driver
from ops.lab.scratch_directory import find_free_base_port, new_cluster_directory
from ops.lab.tour.client import TourClient
from ops.lab.tour.term import LECTURER, InventedTerm, campus_rooms
from ops.lab.tour.traffic import BOOKINGS_KEPT, Traffic
from ops.lab.tour.welcome import print_welcome
from ops.launch.console import print_event
from ops.launch.event_monitor import EventMonitor
from ops.launch.up import start_metrics_gateway, start_prometheus, start_web, supervise

REQUEST_EVERY_S: Final = 2.0
FIRST_KILL_AFTER_S: Final = 20.0
KILL_EVERY_S: Final = 120.0
KEPT_VARIABLES: Final = (NOW_VARIABLE, "AULARIO_TIME_ZONE", "AULARIO_TIMING_")


@click.command()
@click.option("--dir", "directory", type=DIRECTORY, help="Create the cluster in this new directory and keep it.")
@click.option("--default-ports", is_flag=True, help="Use the ports of aulario up instead of a free range.")
@listen_option("--web-listen", "Let the web interface also listen on this IP address, unencrypted; 0.0.0.0 means all.")
@listen_option("--metrics-listen", "Serve all metrics on this IP address instead of running Prometheus.")
def tour(
    directory: Path | None, default_ports: bool, web_listen: IpAddress | None, metrics_listen: IpAddress | None
) -> None:
    """Run a throwaway cluster with an invented term, light traffic and regular failovers, until Ctrl-C.

    The term is half over today. It has a few hundred sections, a closed room, a cancelled meeting, a denied request
    and lecturers' requests to approve. A room is requested every two seconds, and released later; some proposals
    expire. The primary is killed after 20 seconds and then every two minutes, and restarts as the backup.

    The command prints sign-in links for an operator and a lecturer, an audit command to try, and how to open Grafana.
    It runs Prometheus if that is installed. The cluster has its own temporary directory and ports, so it can run
    beside yours.

    \b
    Examples:
      aulario tour
      aulario tour --dir kept-tour
    """
    _unset_cluster_variables()
    interrupt_on_signals()
    with new_cluster_directory("tour", directory, keep=False) as cluster_dir:
        click.echo("Starting a cluster and filling an invented term...", err=True)
        base_port = None if default_ports else find_free_base_port()
        rooms = format_catalog_csv(campus_rooms())
        # An invented campus may as well be in UTC, so it needs no warning about a missing zone.
        needs_zone = machine_uses_utc() and "AULARIO_TIME_ZONE" not in os.environ
        overrides = {"time_zone": "UTC"} if needs_zone else {}
        config = prepare_cluster(cluster_dir, base_port=base_port, pattern=BOTH, rooms=rooms, overrides=overrides)
        set_display_zone(config.time_zone)
        term = InventedTerm(config.term, today(), config.faculty_names())
        with running_cluster(cluster_dir, config, shared=True, preload=["ops.web.process"]) as cluster:
            start_web(cluster, cluster_dir, web_listen)  # before ZeroMQ starts threads, which rule out a quick fork
            with (
                open_load_driver(cluster) as driver,
                closing(TourClient(driver)) as client,
                _offer_changed_list(cluster_dir, term),
            ):
                closure_seq = client.populate_term(term)
                lecturer_link = create_requester_link(cluster_dir, config, LECTURER)
                if metrics_listen is not None:
                    start_metrics_gateway(cluster, cluster_dir, metrics_listen, chat=False)
                elif shutil.which(PROMETHEUS):
                    start_prometheus(cluster, cluster_dir, chat=False)
                activity = _Activity(cluster, client, term)
                activity.start()
                monitor = EventMonitor(fetch_cluster_status(config))
                with suppress(KeyboardInterrupt):
                    print_welcome(
                        cluster.ready,
                        cluster_dir,
                        term,
                        closure_seq,
                        lecturer_link,
                        has_gateway=metrics_listen is not None,
                    )
                    supervise(cluster, cluster_dir, [monitor], restart=True, on_turn=activity.run_due_actions)


@contextmanager
def _offer_changed_list(directory: Path, term: InventedTerm) -> Iterator[None]:
    """Write the file that makes the start page show what to try, and remove it, since the cluster may be kept."""
    path = tour_list_path(directory)
    path.write_text(term.changed_course_list(), encoding="utf-8-sig")
    try:
        yield
    finally:
        path.unlink(missing_ok=True)


def _unset_cluster_variables() -> None:
    """Ignore variables that describe the user's own cluster. AULARIO_KEYS, for one, would share its keys."""
    for name in list(os.environ):
        if name.startswith(ENVIRONMENT_PREFIX) and not name.startswith(KEPT_VARIABLES):
            del os.environ[name]


class _Activity:
    """Send the traffic and kill the primary on schedule. The supervisor restarts the killed server."""

    def __init__(self, cluster: RunningCluster, client: TourClient, term: InventedTerm) -> None:
        self._cluster = cluster
        self._client = client
        self._term = term
        self._traffic = Traffic(cluster.config)
        self._next_request_s = 0.0
        self._next_kill_s = math.inf

    def start(self) -> None:
        """Book the library's rooms, so that they are not empty at first, and schedule the first kill."""
        for _ in range(BOOKINGS_KEPT):
            self._send_traffic()
        self._next_kill_s = time.monotonic() + FIRST_KILL_AFTER_S

    def run_due_actions(self) -> None:
        now_s = time.monotonic()
        if now_s >= self._next_request_s:
            self._next_request_s = now_s + REQUEST_EVERY_S
            self._send_traffic()
        elif now_s >= self._next_kill_s:
            was_killed = self._kill_primary()
            self._next_kill_s = now_s + (KILL_EVERY_S if was_killed else REQUEST_EVERY_S)

    def _send_traffic(self) -> None:
        for faculty_id, message in self._traffic.next_messages(min(today(), self._term.last)):
            self._client.send(faculty_id, message)

    def _kill_primary(self) -> bool:
        """Kill the primary, unless no backup is ready to take over. Return whether it was killed."""
        status = fetch_cluster_status(self._cluster.config)
        if why_cluster_not_ready(status) is not None:
            return False
        primary = next(server for server in status["servers"] if server["active"])
        print_event(f"tour: killing the primary, server {primary['name']}", None)
        os.kill(primary["pid"], signal.SIGKILL)
        return True
