"""A whole cluster and its web server in threads of the test process, with a clock that the test sets.

The threads run the same functions as the processes of `aulario up`, on real ports and logs. There is no supervisor, so
tests that kill a process need `tests.process.running_cluster`.
"""

import gc
import os
import signal
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import Future
from contextlib import ExitStack, closing, contextmanager
from dataclasses import replace
from datetime import datetime
from functools import partial
from pathlib import Path
from threading import Thread
from typing import Any, Final

import pytest
import structlog

from es.log.directory_lock import DirectoryLock
from es.replication import digests
from es.replication.replica import Replica
from nodes.config.cluster import BOTH, ClusterConfig
from nodes.config.cluster.model import TimingConfig
from nodes.config.today import NOW_VARIABLE
from nodes.config.web_interfaces import WebInterfaceConfig
from nodes.keys.key_management import create_missing_keys
from nodes.process import logs
from nodes.process.loop import Loop
from nodes.replication import server as replication_server
from nodes.replication import witness
from nodes.replication.datadir import create_data_directories
from nodes.replication.status_client import fetch_status
from nodes.rooms.faculty import process as faculty
from nodes.rooms.server import process as server
from nodes.transport import unread_data_limit
from ops.cluster.listen_address import open_listeners
from ops.cluster.status_polling import fetch_cluster_status, why_cluster_not_ready
from ops.config.application_lookup import initial_principals
from ops.config.catalog_file import configured_catalog
from ops.config.directory import log_directory, prepare_cluster, run_directory, term_name_for_date, write_running_config
from ops.config.time_zone import configured_zone, set_display_zone, set_logged_zone
from ops.config.web_address import local_web_interface
from ops.lab.scratch_directory import find_free_base_port
from ops.web import background_priority
from ops.web import process as web
from ops.web.live import log_follower
from ops.web.rooms import app as rooms_app
from tests.inherited_logs import closing_logs_in_children
from tests.process.running_cluster import wait_for
from tests.time_zones import with_test_zone
from tests.waiting import WITHIN_S
from tests.web.compiled_templates import preload_templates

NOW: Final = "2026-08-24 10:00"

DEFAULT_SETTINGS: Final = {
    "TZ": "UTC",
    "AULARIO_WORKERS": "1",
    # The threads share one interpreter lock with the test, so a pause must never count as a failure.
    "AULARIO_TIMING_BEACON_MS": "400",
    "AULARIO_TIMING_LEASE_MS": "60000",
    "AULARIO_TIMING_STALL_MS": "60000",
    "AULARIO_TIMING_SHRINK_MS": "60000",
    "AULARIO_TIMING_GRACE_MS": "120000",
    "AULARIO_TIMING_HB_INTERVAL_MS": "1000",
    "AULARIO_TIMING_HB_LIVENESS": "60",
    "AULARIO_TIMING_ACK_TIMEOUT_MS": "60000",
    "AULARIO_TIMING_ANSWER_MS": "60000",
}


class InProcessCluster:
    """Has the methods of `RunningCluster` that only look at a cluster, and a clock."""

    def __init__(self, directory: Path, config: ClusterConfig, replicas: Sequence[Replica] = ()) -> None:
        self.directory = directory
        self.config = config
        self.replicas = replicas
        self.ready: dict[str, Any] = {}

    def set_time(self, now: str) -> None:
        """Set the time that decides which meetings are over, for the servers, the pages and later commands."""
        os.environ[NOW_VARIABLE] = now

    def status(self) -> dict[str, Any]:
        return fetch_cluster_status(self.config)

    def active(self) -> dict[str, Any]:
        """Return the status of the primary, which never changes."""
        return wait_for(lambda: fetch_status(self.config.server(self.config.preferred).http), "the primary's status")


@contextmanager
def in_process_cluster(
    directory: Path, *, faculties: int = 2, settings: Mapping[str, str] | None = None
) -> Iterator[InProcessCluster]:
    """Run two servers, the witness, the faculties and the web server for the duration of the block.

    `settings` are environment variables, as for `aulario up`. The clock starts at their `AULARIO_NOW`, or else at NOW,
    and the default term is that of this date. Odd faculties use async, and even ones lbb. An `aulario.toml` that is
    already in `directory` is used. Only one cluster can run at a time, because they would share the environment.
    """
    settings = {**DEFAULT_SETTINGS, NOW_VARIABLE: NOW, **(settings or {})}
    settings.setdefault("AULARIO_TERM", term_name_for_date(datetime.fromisoformat(settings[NOW_VARIABLE])))
    preload_templates()
    with ExitStack() as stack:
        stack.enter_context(_environment(settings))
        config = prepare_cluster(
            directory, base_port=find_free_base_port(), faculties=faculties, pattern=BOTH, overrides={}
        )
        create_data_directories(config)
        create_missing_keys(config.keys, initial_principals(config))

        # Commands find the configuration of a running cluster through this lock and file.
        run_directory(directory).mkdir(exist_ok=True)
        stack.callback(DirectoryLock(run_directory(directory)).release)
        write_running_config(directory, config)
        stack.enter_context(_logging_to(log_directory(directory) / "cluster.log"))
        stack.callback(set_display_zone, configured_zone())
        stack.callback(set_logged_zone, None)
        set_display_zone(config.time_zone)

        stack.enter_context(closing_logs_in_children())
        stack.enter_context(_rare_inspections())
        replicas = stack.enter_context(_started_replicas())
        stack.enter_context(_node(witness, partial(witness.run, config)))
        for name in (item.name for item in config.servers):
            stack.enter_context(
                _node(replication_server, partial(server.run, config, name, configured_catalog(config)))
            )
        if config.faculties:
            stack.enter_context(_node(faculty, lambda: faculty.run(config, [item.id for item in config.faculties])))
        stack.enter_context(_patient_pages())
        interface = local_web_interface(config)
        stack.enter_context(web_server(directory, config, interface))
        cluster = InProcessCluster(directory, config, replicas)
        wait_for(lambda: why_cluster_not_ready(cluster.status()) is None, "a ready cluster")
        cluster.ready = cluster.status()
        # Until it has read both logs, the web server shows pages without waiting for the latest write.
        wait_for(lambda: (fetch_status(interface.http) or {}).get("ready"), "a ready web server")
        yield cluster


@contextmanager
def _environment(settings: Mapping[str, str]) -> Iterator[None]:
    try:
        with pytest.MonkeyPatch.context() as patch:
            for name in [name for name in os.environ if name.startswith("AULARIO_")]:
                patch.delenv(name)
            for name, value in with_test_zone(settings).items():
                patch.setenv(name, value)
            time.tzset()
            yield
    finally:
        time.tzset()


@contextmanager
def _logging_to(path: Path) -> Iterator[None]:
    previous = structlog.get_config()
    path.parent.mkdir(exist_ok=True)
    with closing(logs.configure(log_file=path)):
        try:
            yield
        finally:
            structlog.configure(**previous)


@contextmanager
def _thread(run: Callable[[], None], started: Future[Callable[[], None]]) -> Iterator[None]:
    """Call `run` in a thread, and re-raise its exception. `run` must pass its stop function to `started`."""
    finished: Future[None] = Future()

    def run_and_report() -> None:
        try:
            finished.set_result(run())
        except BaseException as error:  # noqa: BLE001 - raised in the test's thread
            finished.set_exception(error)
            if not started.done():
                started.set_exception(error)

    Thread(target=run_and_report, daemon=True).start()
    stop = started.result(WITHIN_S)
    try:
        yield
    finally:
        if not finished.done():
            stop()
        finished.result(WITHIN_S)


class _ThreadLoop(Loop):
    """An event loop that leaves signals to the test process."""

    def stop_on_signals(self) -> None:
        pass

    def on_signal(self, number: object, act: object) -> None:
        pass


@contextmanager
def _node(module: Any, run: Callable[[], None]) -> Iterator[None]:
    """Run a node's main function, without the signal handlers and process-wide tuning that `module` would set up."""
    started: Future[Callable[[], None]] = Future()

    def run_loop(loop: Loop, participant: Any, *closers: Callable[[], None], is_ready: bool = True) -> None:
        started.set_result(loop.stop)
        try:
            loop.run(participant)
        finally:
            for close in closers:
                close()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(module, "Loop", _ThreadLoop)
        patch.setattr(module, "run_process", run_loop)
        with _thread(run, started):
            patch.undo()
            yield


@contextmanager
def _rare_inspections() -> Iterator[None]:
    """A node checks all the sockets of its process, and forks it for a digest. Here that process is very large."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(unread_data_limit, "GROWTH_CHECK_S", 10.0)
        patch.setattr(digests, "SMALL_LOG_INTERVAL_US", digests.INTERVAL_US)
        yield


@contextmanager
def _started_replicas() -> Iterator[list[Replica]]:
    replicas: list[Replica] = []
    build_frontend = server._build_frontend

    def record_and_build(*arguments: Any) -> Any:
        replicas.append(arguments[-1].replica)
        return build_frontend(*arguments)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(server, "_build_frontend", record_and_build)
        yield replicas


@contextmanager
def _patient_pages() -> Iterator[None]:
    with ExitStack() as stack:
        patch = stack.enter_context(pytest.MonkeyPatch.context())
        # A page normally waits only a few seconds for the result of a write, so load could change what it shows.
        patch.setattr(rooms_app, "CommandSender", partial(rooms_app.CommandSender, wait_s=WITHIN_S / 2))
        patch.setattr(log_follower, "READ_WITHIN_S", WITHIN_S / 2)
        patch.setattr(TimingConfig, "position_wait_s", WITHIN_S / 2)
        # Parallel tests keep every core busy, which would starve previews and verifications of a low priority.
        patch.setattr(background_priority, "NICENESS", 0)
        yield


@contextmanager
def web_server(directory: Path, config: ClusterConfig, interface: WebInterfaceConfig) -> Iterator[None]:
    """Run a web interface of an in-process cluster."""
    started: Future[Callable[[], None]] = Future()

    class StoppableServer(web._WebServer):
        async def main_loop(self) -> None:
            started.set_result(lambda: self.handle_exit(signal.SIGTERM, None))
            await super().main_loop()

    own_config = replace(config)  # it adopts the log's settings, which the servers must not learn from it
    with ExitStack() as stack:
        stack.callback(gc.set_threshold, *gc.get_threshold())
        listeners = stack.enter_context(open_listeners("the web server", None, interface.port))
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(web, "_WebServer", StoppableServer)
            patch.setattr(web, "interrupt_on_signals", lambda: None)
            stack.enter_context(_thread(lambda: web.serve(directory, own_config, listeners, interface), started))
        yield
