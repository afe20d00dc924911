"""A witness whose disk fails or hangs invites no takeover, is named by `status`, and recovers with its disk (R5)."""

import os
import resource
import signal
from contextlib import contextmanager

import pytest

from nodes.replication.status_client import fetch_status
from nodes.replication.witness_state_file import SPARE_FILE
from tests.process.running_cluster import aulario, cluster, wait_for


@contextmanager
def failing_disk(running):
    pid = running.complete_status()["witness"]["pid"]
    soft_limit, hard_limit = resource.prlimit(pid, resource.RLIMIT_FSIZE)
    resource.prlimit(pid, resource.RLIMIT_FSIZE, (0, hard_limit))
    yield
    resource.prlimit(pid, resource.RLIMIT_FSIZE, (soft_limit, hard_limit))


@contextmanager
def hanging_disk(running):
    """Opening a named pipe blocks until it has a reader."""
    spare = running.config.witness.data / SPARE_FILE
    spare.unlink()
    os.mkfifo(spare)
    try:
        yield
    finally:
        reader = os.open(spare, os.O_RDONLY | os.O_NONBLOCK)
        spare.unlink()
        os.close(reader)


def is_write_failing(running):
    status = fetch_status(running.config.witness.http)
    return status and status["jobs"]["register"]["failing"]


@pytest.mark.parametrize("broken_disk", [failing_disk, hanging_disk])
def test_servers_outlast_a_pause_and_a_switchover_without_the_witness_disk(tmp_path, broken_disk):
    with cluster(tmp_path / "c", "--faculties", 1, "--profile", "slow") as running:
        primary, backup = running.active(), running.passive()
        with broken_disk(running):
            running.kill(primary["pid"], signal.SIGSTOP)
            wait_for(lambda: running.wait_alive(backup["http"])["waits_for"], "the backup's suspicion")
            wait_for(lambda: is_write_failing(running), "a failed write")
            running.thaw()
            os.kill(primary["pid"], signal.SIGUSR1)

            report = aulario("status", "--dir", running.directory)
            text = " ".join((report.stdout + report.stderr).split())
            assert "the witness cannot write to its disk" in text
            assert "at risk: no server can take over" in text
            result = aulario("request", "--dir", running.directory, "--faculty", 1, "Physics", 1, 0)
            assert result.returncode == 0, result.stderr
            assert running.active()["epoch"] == primary["epoch"]

        running.kill(primary["pid"])
        assert running.active()["name"] == backup["name"]
        assert not is_write_failing(running)
