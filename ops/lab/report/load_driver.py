"""Drive a running cluster for the demo and the report: send program requests, and kill and restart servers."""

import os
import signal
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any, Final

from nodes.config.cluster import FacultyConfig
from nodes.rooms import principals
from nodes.rooms.clients.request_to_send import RequestToSend
from nodes.rooms.load.concurrent_requests import run_concurrently
from nodes.rooms.load.result_journal import ResultJournal
from nodes.rooms.wire.messages import ProgramRequest
from nodes.transport.curve import security_of
from nodes.transport.sockets import Context, SocketSecurity, context
from ops.cluster.launcher import RunningCluster
from ops.cluster.status_polling import fetch_cluster_status, why_cluster_not_ready
from ops.errors import UNREACHABLE, OperationError
from projections.rooms.history.latency import FinalReply

HEALED_WITHIN_S: Final = 30.0
TERM_REQUESTS: Final = 40
"""The number of requests for 7 classrooms and 2 labs that are certain to fit in one term of the default catalog."""


class LoadDriver:
    """Send requests to a running cluster and record the results.

    `final_replies` lists every result that a program received, in order of completion. `journal` records the results
    for checking against the logs.
    """

    def __init__(self, cluster: RunningCluster, sockets: Context) -> None:
        self.cluster = cluster
        self.config = cluster.config
        self.final_replies: list[FinalReply] = []
        self.journal = ResultJournal()
        self.sockets = sockets
        self._credentials_by_faculty: dict[int, SocketSecurity] = {}

    def send_requests(
        self,
        requests: Iterable[RequestToSend],
        in_flight_max: int,
        on_told: Callable[[FinalReply], None] = lambda _: None,
    ) -> list[FinalReply]:
        """Send the requests, at most `in_flight_max` at a time, and return their results."""
        results = run_concurrently(
            self.config,
            requests,
            in_flight_max,
            context=self.sockets,
            security_of=self._faculty_credentials,
            on_told=on_told,
            journal=self.journal,
        )
        self.final_replies += results
        return results

    def _faculty_credentials(self, faculty_id: int) -> SocketSecurity:
        """Return the credentials of the key that may act for all programs of a faculty."""
        security = self._credentials_by_faculty.get(faculty_id)
        if security is None:
            security = self._credentials_by_faculty[faculty_id] = security_of(
                self.config, principals.program(faculty_id)
            )
        return security

    def faculties_with_pattern(self, pattern: str) -> list[FacultyConfig]:
        """Return the faculties that use the given messaging pattern."""
        return [faculty for faculty in self.config.faculties if faculty.pattern == pattern]

    def build_requests(self, count: int, classrooms: int, labs: int, term_prefix: str) -> list[RequestToSend]:
        """Build `count` requests, spread over all programs and over as many terms as are needed to fit them."""
        programs = [(faculty, name) for faculty in self.config.faculties for name in faculty.programs.values()]
        return [
            RequestToSend(faculty, ProgramRequest(name, classrooms, labs, f"{term_prefix}-{number // TERM_REQUESTS}"))
            for number in range(count)
            for faculty, name in [programs[number % len(programs)]]
        ]

    def primary_status(self) -> dict[str, Any]:
        """Return the status of the primary, or raise `OperationError` if there is none."""
        active_servers = [server for server in fetch_cluster_status(self.config)["servers"] if server["active"]]
        if not active_servers:
            raise OperationError("the cluster has no primary server", UNREACHABLE)
        return dict(active_servers[0])

    def await_failover_ready(self) -> dict[str, Any]:
        """Wait until the backup is in sync and could take over, then return the status of the primary."""
        self._await_ready()
        return self.primary_status()

    def kill(self, server: dict[str, Any], number: signal.Signals = signal.SIGKILL) -> None:
        """Send a signal to a server's process."""
        os.kill(server["pid"], number)

    def restart_killed_server(self, killed: str) -> None:
        """Restart a killed server and wait until the cluster is in sync. Raise `OperationError` on failure."""
        self.cluster.supervisor.restart_killed(f"server-{killed}")
        self._await_ready()

    def _await_ready(self) -> None:
        self.cluster.supervisor.await_ready(
            lambda: why_cluster_not_ready(fetch_cluster_status(self.config)), HEALED_WITHIN_S
        )


def first_result_after_failover(results: Sequence[FinalReply], killed_epoch: int, killed_us: int) -> int | None:
    """Return when the first result of the killed primary's successor arrived, in µs since boot, or None.

    A later epoch does not prove a failover, because dropping or readmitting a backup starts one too. Only the successor
    can have decided a request that was first sent after the kill, so those requests identify its epoch.
    """
    epochs = [result.epoch for result in results if result.epoch is not None and result.began_us >= killed_us]
    if not epochs or (takeover_epoch := min(epochs)) <= killed_epoch:
        return None
    first_us = min(result.began_us + result.us for result in results if (result.epoch or 0) >= takeover_epoch)
    return first_us if first_us >= killed_us else None  # otherwise the killed server had already been replaced


@contextmanager
def open_load_driver(cluster: RunningCluster) -> Iterator[LoadDriver]:
    """Create a `LoadDriver` for a ready cluster, and close its sockets on exit."""
    with context() as sockets:
        yield LoadDriver(cluster, sockets)
