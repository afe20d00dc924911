"""Servers and readers start from a snapshot, and give the same results as without one."""

import json
import os
import pickle
import re
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from es.log.base import LogWrite
from es.log.lmdb_log import DATA_FILE, LmdbLog
from nodes.keys.signing_keys import SigningKeys
from nodes.replication.snapshots.files import DIRECTORY, SnapshotFiles
from nodes.replication.snapshots.writer_process import SnapshotJob
from ops.config.application_lookup import create_empty_projections
from ops.config.directory import config_in_force
from ops.lab.scratch_directory import find_free_base_port
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.machine import RoomsMachine
from tests.process.running_cluster import aulario, spawn, wait_for
from tests.unit.rooms.driver import Driver

INTEGRITY = 4
READS_ALL = "without its snapshot"


@pytest.fixture
def directory(tmp_path: Path) -> Path:
    """Create a stopped cluster in which server a has signed snapshots that cover all but the last allocation."""
    directory = tmp_path / "c"
    assert aulario("init", "--dir", directory, "--faculties", 1, "--base-port", find_free_base_port()).returncode == 0
    config, driver = config_in_force(directory), Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    for number in range(20):
        driver.allocate(f"t{number}", 2, 1, term=config.term)
    for last in (driver.batches[-3], driver.batches[-1]):
        for server in config.servers:
            log = LmdbLog.open(server.data)
            log.write(
                LogWrite(
                    [batch for batch in driver.batches if log.head().seq < batch.last_seq <= last.last_seq],
                    commit_seq=last.last_seq,
                )
            )
            log.close()
        if last is not driver.batches[-1]:
            server_a, keys = config.server("a"), SigningKeys(config.keys, "a")
            job = SnapshotJob(
                SnapshotFiles(server_a.data, keys.public_keys_of("a")),
                create_empty_projections(config),
                keys.seed,
                os.getpid(),
            )
            command = [sys.executable, "-m", "nodes.replication.snapshots.writer_process"]
            subprocess.run(command, input=pickle.dumps(job), check=True)
    return directory


def flip(path: Path, find_offsets: Callable[[bytes], Iterator[int]]) -> None:
    """Flip a bit at each of these offsets in a file."""
    content = bytearray(path.read_bytes())
    for offset in find_offsets(bytes(content)):
        content[offset] ^= 1
    path.write_bytes(content)


def damage_first_events(directory: Path) -> None:
    """Damage the first events in server a's log, in every copy of their LMDB page."""
    flip(
        directory / "server-a" / DATA_FILE,
        lambda data: (match.start() for match in re.finditer(b"FacultyRegist", data)),
    )


@contextmanager
def running(directory: Path) -> Iterator[tuple[subprocess.Popen[str], Path]]:
    """Run the witness and server a. Yield the server's process and the path of its stderr."""
    stderr_path = directory / "a.stderr"
    processes = [
        spawn("witness", "--dir", directory, stderr=directory / "w.stderr"),
        spawn("server", "a", "--dir", directory, stderr=stderr_path),
    ]
    try:
        yield processes[1], stderr_path
    finally:
        for process in processes:
            process.terminate()
            process.wait()
            assert process.stdout is not None
            process.stdout.close()


def allocations(directory: Path) -> list[str]:
    """Return the allocations in server a's log."""
    process = aulario("allocations", directory / "server-a", "-o", "json")
    assert process.returncode == 0, process.stderr
    return process.stdout.splitlines()


def test_server_started_from_a_snapshot_exits_if_earlier_events_are_corrupt(directory: Path) -> None:
    damage_first_events(directory)
    with running(directory) as (server, stderr_path):
        assert server.wait() == INTEGRITY
        assert "server started" in stderr_path.read_text()
        assert READS_ALL not in stderr_path.read_text()
        assert "--rebuild" in stderr_path.read_text().splitlines()[-1]


@pytest.mark.parametrize("is_damaged", [False, True])
def test_server_decides_the_same_with_and_without_its_snapshot(directory: Path, is_damaged: bool) -> None:
    if is_damaged:
        flip(directory / "server-a" / DIRECTORY / "state", lambda data: iter([len(data) // 2]))
    with running(directory) as (_, stderr_path):
        wait_for(lambda: "as primary" in stderr_path.read_text(), "server a leads")
        assert stderr_path.read_text().count(READS_ALL) == is_damaged
        released = aulario("release", "t3", "--faculty", 1, "--reason", "roof", "--dir", directory, "-o", "json")
        assert released.returncode == 0, released.stderr
    assert len(allocations(directory)) == 19


def test_read_commands_skip_events_before_the_snapshot(directory: Path) -> None:
    expected = allocations(directory)
    assert len(expected) == 20
    damage_first_events(directory)
    assert allocations(directory) == expected, "the damaged events were not read"
    flip(directory / "server-a" / DIRECTORY / "history", lambda data: iter([len(data) // 2]))
    assert aulario("allocations", directory / "server-a").returncode == INTEGRITY


def test_log_verify_detects_a_snapshot_that_does_not_match_the_log(directory: Path) -> None:
    verified = aulario("log", "verify", directory / "server-a", "-o", "json")
    assert json.loads(verified.stdout)["snapshots"] == []
    config = config_in_force(directory)
    state, _ = create_empty_projections(config)
    files = SnapshotFiles(directory / "server-a", ())
    log = LmdbLog.open(directory / "server-a", readonly=True)
    files.restore(state, log)
    state.machines["rooms"].inventory.faculties[1] = "another name"
    files.write(state, log, None)
    log.close()
    verified = aulario("log", "verify", directory / "server-a", "-o", "json")
    assert verified.returncode == INTEGRITY
    assert "does not match the log" in json.loads(verified.stdout)["snapshots"][0]
