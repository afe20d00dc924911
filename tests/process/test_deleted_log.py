"""A server whose data directory disappears stops counting as a copy, and prints a remedy that works."""

import json
import shlex
from pathlib import Path

import pytest

from tests.process.running_cluster import RunningCluster, aulario, cluster, wait_for, wait_for_exit

OPTIONS = ("--faculties", 1, "--profile", "slow", "--restart")


def book_and_count_copies(running: RunningCluster, program: str) -> int:
    result = aulario("request", "--dir", running.directory, "--faculty", 1, program, 1, 0, "-o", "json")
    return json.loads(result.stdout)["recibo"]["copias"]


def follow_remedy(running: RunningCluster) -> None:
    wait_for(lambda: "it will not be restarted" in running.said(), "`up` giving up on the server")
    (error,) = (line for line in running.said().splitlines() if "disappeared while in use" in line)
    init, start = (shlex.split(command)[1:] for command in error.split("`")[1::2])
    assert ": created" in aulario(*init).stdout
    running.start_process(*start)
    running.wait_ready()


@pytest.mark.parametrize("role", [RunningCluster.active, RunningCluster.passive])
def test_next_receipt_does_not_count_the_lost_copy(tmp_path: Path, role) -> None:
    with cluster(tmp_path / "c", *OPTIONS) as running:
        book_and_count_copies(running, "Derecho")  # grows the file, which would reveal the loss in another way
        data = Path(role(running)["data"])
        data.rename(tmp_path / "moved")
        assert book_and_count_copies(running, "Historia") == 1
        follow_remedy(running)
    assert "Historia" in aulario("log", "export", data, "-o", "json").stdout


def test_idle_server_of_a_nats_cluster_stops(tmp_path: Path) -> None:
    with cluster(tmp_path / "c", *OPTIONS, "--engine") as running:
        server = running.active()
        Path(server["data"]).rename(tmp_path / "moved")
        wait_for_exit(server["pid"])
        follow_remedy(running)


def test_init_reports_a_new_log_in_an_existing_directory(tmp_path: Path) -> None:
    assert aulario("init", "--dir", tmp_path / "c", "--faculties", 1).returncode == 0
    (tmp_path / "c/server-b/data.mdb").unlink()
    for outcome in (": created", ": already exists"):
        assert outcome in aulario("init", "--only", "b", "--dir", tmp_path / "c").stdout
