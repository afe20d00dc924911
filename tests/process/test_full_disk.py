"""A server with a full disk exits with a message, the other continues, and no acknowledged result is lost."""

import os
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import IO

import pytest

from ops.config.directory import read_process_ids
from ops.lab.drills.faults import is_process_alive
from tests.crash.disks import unmount
from tests.process.running_cluster import RunningCluster, cluster, wait_for
from tests.process.verdict import Journal, check
from tests.process.wire_client import LATER, Clients, ack, new_id, sol, wire_clients
from tests.process.wire_keys import WireKeys

DISK_MIB = 8
FILL_BYTES = 65_536


@pytest.fixture(params=["primary", "backup"])
def small_disk_cluster(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[tuple[Path, Path]]:
    """Return a cluster directory in which one server has a small disk, and that disk's mount point."""
    directory = tmp_path / "c"
    disk = directory / ("server-a" if request.param == "primary" else "server-b")
    disk.mkdir(parents=True)
    mounted = subprocess.run(
        ["mount", "-t", "tmpfs", "-o", f"size={DISK_MIB}m,mode=0700", "aulario", disk],
        capture_output=True,
        text=True,
        check=False,
    )
    if mounted.returncode != 0:
        pytest.skip(f"a small disk cannot be mounted here: {mounted.stderr.strip()}")
    yield directory, disk
    unmount(disk)


def fill(disk: Path) -> Path:
    """Fill the disk, and return the file that fills it."""
    ballast = disk / "ballast"
    with ballast.open("wb", buffering=0) as file, pytest.raises(OSError, match="No space left"):
        _write_for_ever(file)
    return ballast


def _write_for_ever(file: IO[bytes]) -> None:
    while True:
        file.write(os.urandom(FILL_BYTES))


def test_full_disk_stops_its_server_without_losing_acknowledged_results(
    small_disk_cluster: tuple[Path, Path], term: str
) -> None:
    directory, disk = small_disk_cluster
    name = disk.name.removeprefix("server-")
    other = "b" if name == "a" else "a"
    journal = Journal()
    options = ("--faculties", 2, "--profile", "slow")
    with cluster(directory, *options) as running, wire_clients(WireKeys(running)) as clients:
        assert _grant(running, clients, journal, term) == 2
        ballast = fill(disk)
        pid = read_process_ids(directory)[f"server-{name}"]
        faculty = running.ready["faculties"][0]
        while is_process_alive(pid):  # the preallocated log file lasts for a while
            request = {"programa": "Arte", "salones": 380, "laboratorios": 0, "semestre": new_id()}
            res = clients.request(faculty["endpoint"], request)
            assert (res["status"], res.get("code")) not in LATER
            journal.saw(faculty["id"], res)
        message = wait_for(
            lambda: next((line for line in running.said().splitlines() if name in line), ""), "its sentence"
        )
        assert message.startswith(f"server-{name}: ") and str(disk) in message
        assert "No space left on device" in message or "full" in message

        wait_for(lambda: running.server(other)["active"], "the other server serves")
        assert _grant(running, clients, journal, term) == 1
        ballast.unlink()
        running.start_process("server", name)
        wait_for(lambda: running.server(name)["pid"] not in (None, pid), "it is back")
        check(running, journal)


def _grant(running: RunningCluster, clients: Clients, journal: Journal, term: str) -> int:
    """Complete a transaction, and return the number of servers that stored it."""
    client, request = clients.dealer(running.active()["requests"]), sol(term, 7, 2)
    assert client.ask(request)["tipo"] == "PROP"
    res = journal.saw(request["faculty_id"], client.ask(ack(request)))
    assert res["status"] == "ACCEPTED"
    copies: int = res["recibo"]["copias"]
    return copies
