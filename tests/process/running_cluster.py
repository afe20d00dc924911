"""A real cluster started with `aulario up`, and helpers that inspect and disturb its processes."""

import contextlib
import json
import os
import re
import select
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from http.client import HTTPConnection
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import pytest

from nodes.config.cluster import BASE_PORTS, ClusterConfig
from nodes.process.parent_death import die_with_parent
from nodes.replication.status_client import fetch_status
from ops.cluster.status_polling import fetch_cluster_status, process_entries, why_cluster_not_ready
from ops.config.directory import config_in_force
from ops.lab.drills.faults import is_process_alive
from ops.lab.scratch_directory import find_free_base_port
from tests.fork_server import command_prefix
from tests.time_zones import with_test_zone
from tests.unit.ops.command import REPOSITORY
from tests.unit.ops.command import aulario as aulario
from tests.waiting import WITHIN_S as WITHIN_S

POLL_S = 0.02
LOG_TAIL_LINES = 15
BOTH_PATTERNS = ("--pattern", "both")
"""The default, which a test's options override."""

SERVERS = ("--servers", os.environ.get("TEST_SERVERS", "2"))
"""The default, which a test's options override. `python -m tests.prove.acceptance` sets the variable."""

CHAT_PORTS = BASE_PORTS + 50
"""With `--chat`."""


def wait_for[Fact](condition: Callable[[], Fact | None], what: str, within_s: float = WITHIN_S) -> Fact:
    """Poll until `condition` returns a true value, and return that value. Fail the test on timeout."""
    deadline_s = time.monotonic() + within_s
    while True:
        began_s = time.monotonic()
        if result := condition():
            return result
        now_s = time.monotonic()
        if now_s > deadline_s:
            pytest.fail(f"not within {within_s:g} s: {what}")
        time.sleep(max(POLL_S, 3 * (now_s - began_s)))  # polling a whole cluster slows it down


def environ(settings: Mapping[str, str] | None = None) -> dict[str, str]:
    """Return the environment for a command from this checkout. Of the `AULARIO_*` variables, only the date is kept.

    The time zone is UTC, unless `settings` includes `NO_ZONE`.
    """
    clean = {key: value for key, value in os.environ.items() if key == "AULARIO_NOW" or not key.startswith("AULARIO_")}
    return with_test_zone({**clean, "NO_COLOR": "1", "TZ": "UTC", "PYTHONPATH": str(REPOSITORY), **(settings or {})})


def without_events(console: str) -> str:
    """Remove the lines of `aulario up` that start with a time. A busy machine can cause such events at any moment."""
    return re.sub(r"(?m)^\d\d:\d\d:\d\d .*\n", "", console)


def spawn(*arguments: object, settings: Mapping[str, str] | None = None, stderr: Path) -> subprocess.Popen[str]:
    """Start a long-running command that dies with this process. The result's `pid` is that of a stand-in."""
    with stderr.open("ab") as stderr_file:
        return subprocess.Popen(
            [*command_prefix(), *map(str, arguments)],
            cwd=REPOSITORY,
            env=environ(settings),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=stderr_file,
            text=True,
            preexec_fn=partial(die_with_parent, os.getpid()),
        )


class RunningCluster:
    """A cluster run by `aulario up`. `ready` is the parsed line with which the command reports readiness."""

    def __init__(
        self, directory: Path, *options: object, settings: Mapping[str, str] | None = None, pages: bool = False
    ) -> None:
        if any(name.startswith("AULARIO_TIMING_") for name in settings or {}):
            assert "--profile" not in options, "--profile resets the timing settings; set AULARIO_TIMING_PROFILE"
        self.directory = directory
        self._options = options if pages else (*options, "--no-web")
        self._settings = settings
        self._up: subprocess.Popen[str] | None = None
        self._own: list[subprocess.Popen[str]] = []
        self._frozen: set[int] = set()
        self.base_port = find_free_base_port(CHAT_PORTS if "--chat" in options else BASE_PORTS)
        self.ready: dict[str, Any] = {}

    def start(self) -> None:
        """Start `aulario up` and wait until it reports readiness. Fail the test if it exits first."""
        self._up = spawn(
            "up",
            "--dir",
            self.directory,
            "--base-port",
            self.base_port,
            "-o",
            "json",
            *BOTH_PATTERNS,
            *SERVERS,
            *self._options,
            settings=self._settings,
            stderr=self.directory.with_suffix(".stderr"),
        )
        assert self._up.stdout is not None
        line = self._up.stdout.readline()
        if not line:
            code = self._up.wait()
            pytest.fail(f"aulario up ended with {code}: {self.said()}")
        self.ready = json.loads(line)

    def said(self) -> str:
        """Return the stderr of `up`, without cluster events."""
        return without_events(self.directory.with_suffix(".stderr").read_text())

    def stop(self) -> int:
        """Stop all processes, and return the exit code of `up`."""
        self.thaw()
        while self._own:
            self.stop_process()
        assert self._up is not None and self._up.stdout is not None
        self._up.terminate()
        code = self._up.wait(WITHIN_S)
        self._up.stdout.close()
        return code

    # -- status

    @property
    def config(self) -> ClusterConfig:
        """The cluster's configuration."""
        return config_in_force(self.directory)

    def status(self) -> dict[str, Any]:
        """Return the parsed JSON output of `aulario status`."""
        return fetch_cluster_status(self.config)

    def complete_status(self) -> dict[str, Any]:
        """Wait until every process responds, and return that status. On a busy machine, one may miss a request."""

        def complete() -> dict[str, Any] | None:
            status = self.status()
            return status if all(process["alive"] for process in process_entries(status)) else None

        return wait_for(complete, "a response from every process")

    def active(self) -> dict[str, Any]:
        """Wait until exactly one server is active, and return its status."""
        return wait_for(self._active, f"one active server: {self.status()['servers']}")

    def _active(self) -> dict[str, Any] | None:
        active = [server for server in self.status()["servers"] if server["active"]]
        return active[0] if len(active) == 1 else None

    def passive(self) -> dict[str, Any]:
        """Wait until the passive server responds, and return its status."""
        active = self.active()["name"]
        return self._answering("servers", lambda server: server["name"] != active)

    def server(self, name: str) -> dict[str, Any]:
        """Return the status of one server."""
        return next(server for server in self.status()["servers"] if server["name"] == name)

    def faculty(self, pattern: str) -> dict[str, Any]:
        """Return the status of the first faculty that uses this messaging pattern, waiting until it responds."""
        return self._answering("faculties", lambda faculty: faculty["pattern"] == pattern)

    def _answering(self, kind: str, matches: Callable[[dict[str, Any]], bool]) -> dict[str, Any]:
        """Poll for a process's status, because on a busy machine it may miss a status request."""
        return wait_for(
            lambda: next((process for process in self.status()[kind] if process["pid"] and matches(process)), None),
            f"one of the {kind}",
        )

    def wait_ready(self) -> None:
        """Wait until every process responds, both servers are in sync, and every faculty follows the active server."""
        wait_for(
            lambda: why_cluster_not_ready(self.status()) is None,
            f"a ready cluster: {why_cluster_not_ready(self.status())}",
        )

    def wait_in_sync(self) -> None:
        """Wait until all servers are in sync."""
        wait_for(lambda: len(self.active()["in_sync"]) == len(self.ready["servers"]), "both servers in sync")

    # -- faults and restarts

    def kill(self, pid: int, number: signal.Signals = signal.SIGKILL) -> None:
        """Signal a process. After SIGKILL, wait until it is dead."""
        os.kill(pid, number)
        if number == signal.SIGSTOP:
            self._frozen.add(pid)
        else:
            self._frozen.discard(pid)
        if number == signal.SIGKILL:
            wait_for_exit(pid)

    def thaw(self) -> None:
        """Resume all frozen processes."""
        while self._frozen:
            with contextlib.suppress(ProcessLookupError):
                os.kill(self._frozen.pop(), signal.SIGCONT)

    def start_process(self, kind: str, *arguments: object) -> subprocess.Popen[str]:
        """Start or restart one process of the cluster, as an operator would."""
        dir_option = () if "--config" in arguments else ("--dir", self.directory)
        process = spawn(kind, *arguments, *dir_option, stderr=self.directory.with_suffix(f".{kind}.stderr"))
        self._own.append(process)
        return process

    def stop_process(self) -> int:
        """Stop the most recently started process, and return its exit code."""
        process = self._own.pop()
        process.terminate()
        code = process.wait(WITHIN_S)
        assert process.stdout is not None
        process.stdout.close()
        return code

    def wait_alive(self, http: str) -> dict[str, Any]:
        """Wait until the process at this HTTP endpoint responds, and return its status."""
        return wait_for(lambda: fetch_status(http), f"an answer from {http}")


def wait_for_exit(*pids: int) -> None:
    """Wait until these processes have ended. If one does not, kill it and fail the test."""
    try:
        wait_for(lambda: not any(map(is_process_alive, pids)), f"the end of the processes {pids}")
    finally:
        for pid in filter(is_process_alive, pids):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)


def metrics(http: str) -> dict[str, float]:
    """Return the samples of a process's `/metrics`, keyed by name and labels."""
    parts = urlsplit(http)
    connection = HTTPConnection(parts.hostname or "", parts.port, timeout=WITHIN_S)
    try:
        connection.request("GET", "/metrics")
        text = connection.getresponse().read().decode()
    finally:
        connection.close()
    samples = (line.rpartition(" ") for line in text.splitlines() if not line.startswith("#"))
    return {name: float(value) for name, _, value in samples}


def last_failover_s(http: str) -> float:
    """Return the total time of the latest failover, as a server exports it for the dashboard."""
    totals_s: dict[int, float] = {}
    for name, value in metrics(http).items():
        if match := re.match(r'rsm_recent_failover_seconds\{epoch="(\d+)"', name):
            totals_s[int(match[1])] = totals_s.get(int(match[1]), 0) + value
    return totals_s[max(totals_s)]


def reset_connections(config: ClusterConfig) -> int:
    """Reset every ZeroMQ connection to the servers and the witness. Return their number, which is 0 without root."""
    if os.geteuid() != 0 or shutil.which("ss") is None:
        return 0
    endpoints = [config.witness.endpoint]
    for server in config.servers:
        endpoints += [server.requests, server.heartbeats, server.batches, server.beacons, server.repair]
    destinations = " or ".join(f"dst {urlsplit(endpoint).netloc}" for endpoint in endpoints)
    command = ["ss", "--kill", "--tcp", "--numeric", "--no-header", "state", "established", destinations]
    return len(subprocess.run(command, capture_output=True, check=False).stdout.splitlines())


def ignored(http: str) -> float:
    """Return the number of messages that a process has refused or dropped."""
    return sum(value for name, value in metrics(http).items() if name.startswith("rsm_ignored_total"))


@contextlib.contextmanager
def cluster(
    directory: Path, *options: object, settings: Mapping[str, str] | None = None, pages: bool = False
) -> Iterator[RunningCluster]:
    """Run a cluster for the duration of the block. It has a web server only if `pages` is true."""
    running = RunningCluster(directory, *options, settings=settings, pages=pages)
    try:
        running.start()
        yield running
    finally:
        if running._up is not None:
            running.stop()


def init_with_two_copies(parent: Path, servers: int = 2) -> Path:
    directory = parent / "cluster"
    options = "--servers", servers, "--min-copies", 2, "--faculties", 2, "--base-port", find_free_base_port()
    process = aulario("init", "--dir", directory, *options)
    assert process.returncode == 0, process.stderr
    return directory


def init_with_one_copy(directory: Path, servers: int, faculties: int) -> None:
    """Create a cluster whose last server keeps serving alone."""
    options = "--servers", servers, "--min-copies", 1, "--faculties", faculties, "--base-port", find_free_base_port()
    process = aulario("init", "--dir", directory, *options)
    assert process.returncode == 0, process.stderr


def logged_in_sync_sets(directory: Path) -> list[list[str]]:
    events = map(json.loads, aulario("log", "export", "--dir", directory).stdout.splitlines())
    return [event["body"]["in_sync"] for event in events if event["type"] == "EpochStarted"]


@contextmanager
def up(directory: Path, *options: str, pages: bool = False) -> Iterator[tuple[subprocess.Popen[str], dict[str, Any]]]:
    """Run `aulario up` during the block. Yield its process and the JSON line that reports readiness."""
    command = ["up", "--dir", str(directory), "-o", "json", "--profile", "slow", *([] if pages else ["--no-web"])]
    process = subprocess.Popen(
        [*command_prefix(), *command, *options],
        cwd=REPOSITORY,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )
    with process:
        try:
            assert process.stdout is not None
            assert select.select([process.stdout], [], [], WITHIN_S)[0], "no ready line in time"
            line = process.stdout.readline()
            assert line, process.communicate()[1]
            yield process, json.loads(line)
        finally:
            process.terminate()
            process.wait(WITHIN_S)
