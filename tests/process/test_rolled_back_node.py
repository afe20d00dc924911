"""A node whose whole directory was rolled back is detected by the checkpoints on its peers, and stops."""

import json
import shlex
import shutil
import subprocess
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from nodes.replication.signed_checkpoints.files import HEADS_BYTES_MAX, newest_checkpoints_path, read
from ops.config.directory import config_in_force
from ops.log.reader import open_log_readonly
from tests.process.running_cluster import RunningCluster, aulario, spawn, wait_for

INTEGRITY = 4
SOCKETS = shutil.ignore_patterns("workers", "run")


@pytest.fixture(scope="module")
def stopped(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Create a stopped cluster, with copies of `server-a` and `witness` from halfway through its history."""
    directory = tmp_path_factory.mktemp("r") / "c"
    running = RunningCluster(directory, "--faculties", 1, "--profile", "slow")
    for _ in range(2):
        if (directory / "server-a").exists():
            for node in ("server-a", "witness"):
                shutil.copytree(directory / node, directory / f"old-{node}", ignore=SOCKETS)
            assert verification(directory / "server-a")[0] == 0
        running.start()
        try:
            for number in range(3):
                result = aulario("request", "--dir", directory, "--faculty", 1, f"P{number}", 3, 1, "-o", "json")
                seq = json.loads(result.stdout)["recibo"]["seq"]
            for peer in ("server-a", "server-b", "witness"):
                covers = partial(_keeps, directory / peer, seq)
                wait_for(covers, f"a checkpoint of a at {peer}")
        finally:
            running.stop()
    return directory


@pytest.fixture
def rolled_back(stopped: Path, tmp_path: Path) -> Path:
    """Return a copy of the cluster in which server a's whole directory is replaced by an older version."""
    return _with_old(stopped, "server-a", tmp_path / "c")


def _with_old(stopped: Path, node: str, directory: Path) -> Path:
    shutil.copytree(stopped, directory, ignore=SOCKETS)
    shutil.rmtree(directory / node)
    (directory / f"old-{node}").rename(directory / node)
    return directory


@pytest.fixture
def running(rolled_back: Path) -> Iterator[RunningCluster]:
    cluster = RunningCluster(rolled_back, "--profile", "slow")
    yield cluster
    while cluster._own:
        cluster.stop_process()


def _keeps(data: Path, seq: int) -> bool:
    """Return whether a directory has a checkpoint of server a at or beyond `seq`."""
    records = read(newest_checkpoints_path(data, "a"), HEADS_BYTES_MAX)
    return records is not None and any(signed_checkpoint.checkpoint.seq >= seq for signed_checkpoint in records.signed)


def verification(data: Path) -> tuple[int, dict[str, Any]]:
    verified = aulario("log", "verify", data, "-o", "json")
    return verified.returncode, json.loads(verified.stdout)


def test_log_verify_reports_the_rollback_and_its_seq(rolled_back: Path) -> None:
    code, report = verification(rolled_back / "server-a")
    assert code == INTEGRITY
    (finding,) = report["findings"]
    assert f"the log ends at seq {report['head_seq']}, but server a had signed seq " in finding
    assert "rolled back (a checkpoint kept by " in finding
    process = aulario("log", "verify", rolled_back / "server-a")
    assert f"finding: {finding}" in process.stdout and process.stderr.endswith("is not what was signed\n")
    assert verification(rolled_back / "server-b")[0] == 0, "the other server is intact"


def test_saved_checkpoint_detects_a_rollback_after_peer_checkpoints_are_deleted(
    stopped: Path, rolled_back: Path
) -> None:
    saved = rolled_back / "saved.json"
    saved.write_text(aulario("log", "checkpoint", stopped / "server-a").stdout)
    for peer in ("server-b", "witness"):
        shutil.rmtree(rolled_back / peer / "heads")
    assert aulario("log", "verify", rolled_back / "server-a").returncode == 0, "no checkpoint is left to compare with"
    process = aulario("log", "verify", rolled_back / "server-a", "--against", saved)
    assert process.returncode == INTEGRITY
    assert str(saved) in process.stdout


@pytest.mark.parametrize("peer", ["witness", "server-b"])
def test_rolled_back_server_stops_on_a_checkpoint_from_any_peer(
    rolled_back: Path, running: RunningCluster, tmp_path: Path, peer: str
) -> None:
    other = "server-b" if peer == "witness" else "witness"
    shutil.rmtree(rolled_back / other / "heads")
    if peer == "witness":
        running.start_process("witness")
    else:
        running.start_process("server", "b")
    process = spawn("server", "a", "--dir", rolled_back, stderr=tmp_path / "a.stderr")
    code, stderr = _end_of(process, tmp_path / "a.stderr")
    last = stderr.splitlines()[-1]
    assert code == INTEGRITY, last
    assert "rolled back" in last and "kept by another node" in last and "aulario init" in last
    assert "as primary" not in stderr, "it never led"


def test_up_starts_without_a_rolled_back_server_and_prints_working_repair_commands(
    rolled_back: Path, running: RunningCluster
) -> None:
    running.start()
    try:
        (stderr,) = running.said().splitlines()
        assert stderr.startswith("server-a: ") and "rolled back" in stderr
        assert running.active()["name"] == "b"
        init, start = (shlex.split(command) for command in stderr.split("`")[1::2])
        (rolled_back / "server-a").rename(rolled_back / "away")
        assert aulario(*init[1:]).returncode == 0
        assert start[:3] == ["aulario", "server", "a"]
        running.start_process(*start[1:3])
        running.wait_in_sync()
    finally:
        running.stop()


def _end_of(process: subprocess.Popen[str], stderr_path: Path) -> tuple[int, str]:
    """Wait for a process to exit by itself, and return its exit status and stderr."""
    assert process.stdout is not None
    try:
        code = (
            wait_for(lambda: process.poll() is not None, f"its end: {stderr_path.read_text()}") and process.returncode
        )
    finally:
        process.kill()
        process.wait()
        process.stdout.close()
    return code, stderr_path.read_text()


def test_r17_witness_with_an_old_register_stops_when_a_server_contacts_it(stopped: Path, tmp_path: Path) -> None:
    """The witness's outdated register lists server b as in sync, so b could become primary despite missing events."""
    directory = _with_old(stopped, "witness", tmp_path / "c")
    witness = spawn("witness", "--dir", directory, stderr=tmp_path / "w.stderr")
    server = spawn("server", "b", "--dir", directory, stderr=tmp_path / "b.stderr")
    try:
        code, stderr = _end_of(witness, tmp_path / "w.stderr")
    finally:
        server.terminate()
        assert _end_of(server, tmp_path / "b.stderr")[0] == 0
    last = stderr.splitlines()[-1]
    assert (code, "Traceback" in stderr) == (INTEGRITY, False), stderr
    assert "server b knows epoch " in last and str(directory / "witness") in last and "older copy" in last
    assert "as primary" not in (tmp_path / "b.stderr").read_text(), "it never led"
    _assert_rebuilt_register_works(directory)


def _assert_rebuilt_register_works(directory: Path) -> None:
    """Check that no confirmed event is lost after the witness's register is rebuilt (rule R10)."""
    before = aulario("log", "export", directory / "server-a", "-o", "json").stdout.splitlines()
    running = RunningCluster(directory, "--profile", "slow")
    running.start_process("witness", "--rebuild")
    running.wait_alive(config_in_force(directory).witness.http)
    assert running.stop_process() == 0
    running.start()
    try:
        running.wait_in_sync()
    finally:
        running.stop()
    for name in ("server-a", "server-b"):
        after = aulario("log", "export", directory / name, "-o", "json").stdout.splitlines()
        assert before and after[: len(before)] == before
    assert aulario("audit", "check", "--dir", directory).returncode == 0


def test_server_refuses_to_start_if_its_log_is_older_than_its_own_checkpoints(stopped: Path, tmp_path: Path) -> None:
    directory = tmp_path / "c"
    shutil.copytree(stopped, directory, ignore=SOCKETS)
    for file in ("data.mdb", "last_write"):
        shutil.copy(directory / "old-server-a" / file, directory / "server-a" / file)
    refused = aulario("server", "a", "--dir", directory)
    assert refused.returncode == INTEGRITY
    assert "rolled back (a checkpoint of its own)" in refused.stderr.splitlines()[-1]


def test_server_with_a_recreated_directory_resyncs_and_signs_checkpoints_again(
    rolled_back: Path, running: RunningCluster
) -> None:
    shutil.rmtree(rolled_back / "server-a")
    assert aulario("init", "--dir", rolled_back).returncode == 0
    running.start()
    try:
        running.wait_in_sync()
    finally:
        running.stop()
    code, report = verification(rolled_back / "server-a")
    assert (code, report["findings"]) == (0, [])
    with open_log_readonly(rolled_back / "server-a") as log:
        newest = json.loads(aulario("log", "checkpoint", rolled_back / "server-a").stdout)
        assert newest["incarnation"] == log.identity.incarnation
