"""Run one or more faculties in one event loop, each with its own ports, keys, files and HTTP address."""

import signal
from collections.abc import Callable, Mapping, Sequence
from typing import Final, NamedTuple

from es.atomic_files import create_directory
from es.log.directory_lock import DirectoryLock
from es.replication.clock_reading import ClockReading
from nodes.config.cluster import CURVE, ClusterConfig, FacultyConfig, http_address
from nodes.keys.allow_list_watcher import AllowListWatcher
from nodes.process.exporter import HttpExporter, build_registry
from nodes.process.logs import logger, set_log_node
from nodes.process.loop import Loop, run_process
from nodes.process.shared_loop import SharedLoopParticipant, SharedLoopView
from nodes.rooms import principals
from nodes.rooms.faculty import async_pattern, broker_pattern
from nodes.rooms.faculty.io_shell import FacultyShell, Uplink
from nodes.rooms.permissions import PROGRAMS, ROLES
from nodes.transport import sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.connection_limits import ConnectionLimits, connection_limits
from nodes.transport.curve import security_of
from nodes.transport.zap_handler import ZapHandler

END_WITHIN_US: Final = 1_000_000
QUIET_US: Final = 50_000
"""At shutdown the process keeps serving until it has been idle for QUIET_US, because a request may be in transit. It
does so for at most END_WITHIN_US, which is longer than a failover."""

REFUSE_US: Final = 20_000
"""How long requests are refused after that: a busy program sends its next request as soon as it gets a result."""

UPLINKS: Final[Mapping[str, Callable[[FacultyShell], Uplink]]] = {
    async_pattern.PATTERN: async_pattern.DealerUplink,
    broker_pattern.PATTERN: broker_pattern.ReqUplink,
}


class _FacultyResources(NamedTuple):
    """Resources shared by all faculties of a process."""

    config: ClusterConfig
    loop: Loop
    context: sockets.Context
    zap_handler: ZapHandler
    allow_list_watcher: AllowListWatcher | None
    connection_limits: Mapping[str, ConnectionLimits]


class _HostedFaculty:
    """One of a process's faculties, with its own directory lock, authenticator, sockets and HTTP server."""

    def __init__(self, faculty: FacultyConfig, resources: _FacultyResources) -> None:
        name = f"faculty:{faculty.id}"
        set_log_node(name)
        config = resources.config
        context = resources.context
        security = security_of(config, principals.faculty(faculty.id), resources.allow_list_watcher)
        create_directory(faculty.data, 0o700)
        self._lock = DirectoryLock(faculty.data)  # two processes could assign one id to two programs
        self.loop_view = SharedLoopView(resources.loop, name)
        self._authenticator = Authenticator(
            security, self.loop_view, context, ROLES, resources.connection_limits, resources.zap_handler
        )
        self.shell = shell = FacultyShell(
            config=config,
            faculty=faculty,
            pattern=faculty.pattern,
            loop=self.loop_view,
            context=context,
            authenticator=self._authenticator,
            make_uplink=UPLINKS[faculty.pattern],
        )
        host, port = http_address(faculty.http)
        self._exporter = HttpExporter(
            host,
            port,
            status=shell.status,
            registry=build_registry(shell.metrics, shell.failures, self._authenticator.refusals),
            ready=lambda: shell.core.active_server is not None,
        )
        logger().info("faculty started", faculty=faculty.id, pattern=faculty.pattern, endpoint=shell.endpoint)

    def close(self) -> None:
        set_log_node(self.loop_view.name)
        self.shell.close()
        self._exporter.close()
        self._authenticator.close()
        self._lock.release()
        logger().info("faculty stopped")


def run(config: ClusterConfig, faculty_ids: Sequence[int]) -> None:
    """Run these faculties until SIGTERM (which first answers waiting programs) or SIGINT.

    Raises LogInUse, KeysError, TooFewDescriptors, BindFailed, ExporterBindFailed, RegistryDamaged or OSError, each with
    a one-line message.
    """
    faculties = [config.faculty(faculty_id) for faculty_id in faculty_ids]
    loop = Loop()
    context = sockets.context(len(faculties))
    loop.stop_on_signals()  # before binding: a supervisor may signal as soon as a port is open
    resources = _FacultyResources(
        config,
        loop,
        context,
        ZapHandler(loop, context),
        AllowListWatcher(config.keys) if config.security == CURVE else None,
        connection_limits(PROGRAMS, principals=len(faculties)),
    )
    hosted_faculties = [_HostedFaculty(faculty, resources) for faculty in faculties]
    closers = [*(hosted_faculty.close for hosted_faculty in hosted_faculties), resources.zap_handler.close]
    participant = SharedLoopParticipant(
        [(hosted_faculty.loop_view, hosted_faculty.shell) for hosted_faculty in hosted_faculties]
    )

    def shut_down(now: ClockReading) -> None:
        resources.zap_handler.is_refusing_all = True
        last_busy_us = end_us = now.boot_us
        while end_us < min(last_busy_us + QUIET_US, now.boot_us + END_WITHIN_US):
            loop.turn(participant)
            end_us = loop.clock().boot_us
            if not all(hosted_faculty.shell.is_idle for hosted_faculty in hosted_faculties):
                last_busy_us = end_us
        for hosted_faculty in hosted_faculties:
            hosted_faculty.shell.refuse_all_requests()
            hosted_faculty.loop_view.was_called = True
        while loop.clock().boot_us < end_us + REFUSE_US:
            loop.turn(participant)
        loop.stop()

    loop.on_signal(signal.SIGTERM, shut_down)
    run_process(loop, participant, *closers, loop.close, context.term)
