"""A server is left behind at once if its process exits, but not if only its connections close (R5, R12)."""

import signal
import time
from contextlib import contextmanager
from pathlib import Path

import pytest

from ops.config.directory import log_directory, read_process_ids
from tests.process.running_cluster import aulario, cluster, init_with_one_copy, reset_connections, wait_for
from tests.unit.ops.command import json_lines

GRACE_MS = 3_000
SETTINGS = {
    "AULARIO_TIMING_STALL_MS": str(GRACE_MS - 1),
    "AULARIO_TIMING_SHRINK_MS": str(GRACE_MS),
    "AULARIO_TIMING_GRACE_MS": str(GRACE_MS),
}


@contextmanager
def settled_cluster(directory, *options):
    with cluster(directory / "c", "--faculties", 1, *options, settings=SETTINGS) as running:
        time.sleep(GRACE_MS / 1_000)  # a witness allows no takeover this soon after its start (R16)
        yield running


def book(running):
    result = aulario("request", "--dir", running.directory, "--faculty", 1, "Physics", 1, 0, "--new")
    assert result.returncode == 0, result.stderr


def epochs(running):
    events = json_lines(aulario("log", "export", running.active()["data"]).stdout)
    return [event["body"] for event in events if event["type"] == "EpochStarted"]


def epoch_causes(running):
    return [epoch["cause"] for epoch in epochs(running)]


@pytest.mark.timing
@pytest.mark.parametrize(("security", "servers"), [("curve", 2), ("none", 2), ("curve", 3)])
def test_backup_takes_over_from_a_killed_primary_without_a_timeout(tmp_path, security, servers):
    with settled_cluster(tmp_path, "--security", security, "--servers", servers) as running:
        book(running)
        running.kill(running.active()["pid"])
        successor = running.active()["name"]
        # The new primary stores its commit point, up to which its log is exported, shortly after it takes over.
        [takeover] = wait_for(lambda: [each for each in epochs(running) if each["cause"] == "failover"], "the epoch")
        assert takeover["silence_ms"] < GRACE_MS / 2
        log = (log_directory(running.directory) / f"server-{successor}.log").read_text()
        assert log.index("lost contact with the primary") < log.index("took over as primary")


def count_connections(endpoint):
    """Count the established TCP connections to a local endpoint."""
    port = f":{int(endpoint.rpartition(':')[2]):04X}"
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()]
    return sum(row[2].endswith(port) and row[3] == "01" for row in rows)


@pytest.mark.parametrize("servers", [2, 3])
def test_killed_backups_are_removed_without_a_timeout(tmp_path, servers):
    hour_ms = 3_600_000
    settings = {f"AULARIO_TIMING_{name}_MS": str(hour_ms) for name in ("SHRINK", "GRACE")}
    init_with_one_copy(tmp_path / "c", servers, faculties=0)
    with cluster(tmp_path / "c", "--faculties", 0, "--servers", servers, settings=settings) as running:
        primary = running.active()["name"]
        # A backup can be in sync before the primary has connected to its beacons, and only that reveals its exit.
        endpoints = [server.beacons for server in running.config.servers]
        wait_for(lambda: all(count_connections(each) == servers - 1 for each in endpoints), "the beacons' connections")
        for server in running.complete_status()["servers"]:
            if server["name"] != primary:
                running.kill(server["pid"])
        wait_for(lambda: running.active()["in_sync"] == [primary], "the removal of the backups")


def test_reset_connections_start_no_epoch(tmp_path):
    with settled_cluster(tmp_path) as running:
        causes = epoch_causes(running)
        for _ in range(5):
            if not reset_connections(running.config):
                pytest.skip("resetting connections needs root and ss (iproute2)")
            book(running)
        assert epoch_causes(running) == causes


@pytest.mark.timing
@pytest.mark.parametrize("role", ["active", "passive"])
def test_reset_connections_start_no_epoch_while_a_server_cannot_reconnect(tmp_path, role):
    """A running server reconnects too soon to show that only a refused connection counts as an exit."""
    with settled_cluster(tmp_path) as running:
        causes = epoch_causes(running)
        running.kill(getattr(running, role)()["pid"], signal.SIGSTOP)
        if not reset_connections(running.config):
            pytest.skip("resetting connections needs root and ss (iproute2)")
        time.sleep(GRACE_MS / 4_000)
        running.thaw()
        book(running)
        assert epoch_causes(running) == causes


@pytest.mark.parametrize("name", ["a", "b"])
def test_server_that_reopens_its_ports_for_a_key_change_is_not_left_behind(tmp_path, name):
    with settled_cluster(tmp_path) as running:
        causes = epoch_causes(running)
        log = log_directory(running.directory) / f"server-{name}.log"
        for done in range(3):
            assert aulario("keys", "rotate", f"server:{name}", "--dir", running.directory).returncode == 0
            wait_for(lambda done=done: log.read_text().count("sockets reopened") > done, "reopened sockets")
            book(running)
        assert epoch_causes(running) == causes


@pytest.mark.parametrize("primary", ["a", "b"])
def test_restart_of_the_whole_cluster_keeps_its_primary(tmp_path, primary):
    with cluster(tmp_path / "c", "--faculties", 0, "--servers", 2, "--profile", "slow") as running:
        if primary == "b":
            assert aulario("switchover", "--dir", running.directory).returncode == 0
            running.wait_ready()
        assert running.stop() == 0
        running.start()
        assert running.active()["name"] == primary
        assert "failover" not in epoch_causes(running)
        # The backup must start later, or it would take over from a primary that is slow to open its log.
        started = [name for name in read_process_ids(running.directory) if name.startswith("server-")]
        assert started[0] == f"server-{primary}"
