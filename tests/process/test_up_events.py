"""The console of `aulario up` reports what happens to a real cluster, with true durations."""

import fcntl
import os
import pty
import re
import select
import signal
import struct
import subprocess
import termios
import time

import pytest

from nodes.config.cluster import BASE_PORTS, PROFILES
from nodes.replication.status_client import fetch_status
from ops.config.directory import read_process_ids
from ops.lab.scratch_directory import find_free_base_port
from tests.fork_server import command_prefix
from tests.process.running_cluster import up
from tests.unit.ops.command import REPOSITORY, aulario, json_lines
from tests.waiting import WITHIN_S

TAKEOVER = r"server b is primary, (\d+\.\d\d) s after the last contact with a \(epoch \d+\)"


class Console:
    """Reads the console lines that are written to a file descriptor."""

    def __init__(self, descriptor):
        self._descriptor = descriptor
        self._unread = b""
        self.lines = []

    def expect(self, pattern):
        """Read up to the first line that contains `pattern`, and return the match."""
        while True:
            while b"\n" not in self._unread:
                assert select.select([self._descriptor], [], [], WITHIN_S)[0], f"no {pattern!r} after {self.lines}"
                data = os.read(self._descriptor, 65_536)
                assert data, self.lines
                self._unread += data
            line, _, self._unread = self._unread.partition(b"\n")
            self.lines.append(line.decode().rstrip())
            if match := re.search(pattern, self.lines[-1]):
                return match


@pytest.mark.timing
def test_frozen_primary_is_reported_with_the_duration_that_an_observer_measures(tmp_path):
    with up(tmp_path, "--base-port", str(find_free_base_port()), "--faculties", "0") as (process, ready):
        console = Console(process.stderr.fileno())
        primary, backup = ready["servers"]
        before_stop_s = time.monotonic()
        os.kill(primary["pid"], signal.SIGSTOP)
        after_stop_s = still_backup_s = time.monotonic()
        while True:
            asked_s = time.monotonic()
            status = fetch_status(backup["http"]) or {}
            if status.get("active"):
                break
            if status.get("state") == "following":
                still_backup_s = asked_s
            assert asked_s < after_stop_s + WITHIN_S
            time.sleep(0.01)
        active_s = time.monotonic()

        printed_s = float(console.expect(rf"^\d\d:\d\d:\d\d failover: {TAKEOVER}$")[1])
        # The last heartbeat precedes the signal by one interval, or on a busy machine by up to a lease.
        lease_s = PROFILES["slow"].lease_ms / 1_000
        assert still_backup_s - after_stop_s - 0.1 <= printed_s <= active_s - before_stop_s + lease_s
        console.expect("second copy lost: only server b stores new events")
        os.kill(primary["pid"], signal.SIGCONT)
        console.expect("second copy is back: servers a and b store new events")


def test_alert_and_switchover_are_printed_once_and_not_after_a_restart(tmp_path):
    def request(classrooms, labs):
        return aulario("request", "--dir", tmp_path, "--faculty", 1, "Physics", classrooms, labs, "--new")

    with up(tmp_path, "--base-port", str(find_free_base_port()), "--faculties", "1") as (process, ready):
        console = Console(process.stderr.fileno())
        assert [request(500, 0).returncode for _ in range(2)] == [1, 1]
        seq = console.expect(rf"alert: not enough rooms for a request in term {ready['term']['name']} \(seq (\d+)\)")[1]
        assert aulario("switchover", "--dir", tmp_path).returncode == 0
        console.expect(f"switchover: {TAKEOVER}")
        assert sum("alert" in line for line in console.lines) == 1
    events = json_lines(aulario("log", "export", tmp_path / "server-b").stdout)
    assert [event["seq"] for event in events if event["type"] == "AlertRaised"] == [int(seq)]

    with up(tmp_path) as (process, _):
        console = Console(process.stderr.fileno())
        assert request(0, 61).returncode == 0
        console.expect("alert: no labs are left")
        assert [line for line in console.lines[:-1] if "alert" in line or "switchover" in line] == []


@pytest.mark.timing
def test_outage_of_all_servers_is_reported_with_its_true_length(tmp_path):
    with up(tmp_path, "--base-port", str(find_free_base_port()), "--faculties", "0") as (process, ready):
        console = Console(process.stderr.fileno())
        pids = [ready["witness"]["pid"], *(server["pid"] for server in ready["servers"])]
        stopped_s = time.monotonic()
        for pid in pids:
            os.kill(pid, signal.SIGSTOP)
        console.expect("no primary for 5 s")
        for pid in reversed(pids):
            os.kill(pid, signal.SIGCONT)
        resumed_s = time.monotonic()
        printed_s = int(console.expect(r"after about (\d+) s")[1])
        assert resumed_s - stopped_s - 1.5 <= printed_s <= time.monotonic() - stopped_s + 1.5


@pytest.mark.parametrize(
    ("options", "after_failover"),
    [
        (["--servers", "3"], "lost: .* new events"),
        (["--engine"], "server a is down or not in sync with the log in NATS"),
        # If the chat's start competes with other tests, its backup can lag and be dropped just before the kill.
        pytest.param(["--chat", "--guests"], "chat: second copy lost", marks=pytest.mark.timing),
    ],
    ids=["three servers", "engine", "chat"],
)
def test_start_and_failover_fit_a_terminal_of_100_columns(tmp_path, options, after_failover):
    screen, terminal = pty.openpty()
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 100, 0, 0))
    options = [
        *options,
        "--base-port",
        str(find_free_base_port(2 * BASE_PORTS)),
        "--profile",
        "slow",
        "--faculties",
        "2",
    ]
    process = subprocess.Popen(
        [*command_prefix(), "up", *options],
        cwd=tmp_path,
        stdout=terminal,
        stderr=terminal,
        env={**os.environ, "PYTHONPATH": str(REPOSITORY)},
    )
    try:
        console = Console(screen)
        console.expect(r"^ready: servers a tcp://\S+ \(primary\)")
        console.expect(r"^rooms: http://")
        directory = tmp_path / ("cluster/chat" if "--chat" in options else "cluster")
        assert aulario("status", "--dir", directory, "--wait").returncode == 0
        os.kill(read_process_ids(directory)["server-a"], signal.SIGKILL)
        console.expect(r"failover: server [bc] is primary")
        console.expect(after_failover)
        # A command is never broken, and this one contains the long path of the temporary directory.
        assert [line for line in console.lines if len(line) > 100 and str(tmp_path) not in line] == []
    finally:
        process.terminate()
        process.wait(WITHIN_S)
        os.close(screen)
        os.close(terminal)
