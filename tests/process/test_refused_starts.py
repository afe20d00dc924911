"""A process that cannot start prints one line, sets its exit code, and changes nothing."""

import os
import shutil
import socket
import subprocess
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

import pytest

from es.log.base import NodeIdentity
from es.log.lmdb_log import LmdbLog
from nodes.config.cluster import ClusterConfig
from nodes.rooms.faculty.program_registry import FILE_NAME
from ops.config.directory import config_in_force
from ops.lab.scratch_directory import find_free_base_port
from tests.crash.disks import unmount
from tests.process.running_cluster import RunningCluster, aulario, cluster, spawn, wait_for
from tests.process.verdict import Journal, check
from tests.process.wire_client import ack, sol, wire_clients
from tests.process.wire_keys import WireKeys

REFUSED, USAGE, UNREACHABLE, INTEGRITY = 1, 2, 3, 4


@pytest.fixture(scope="module")
def stopped(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the directory of a cluster that handled requests and was then stopped."""
    directory = tmp_path_factory.mktemp("s") / "c"
    journal = Journal()
    options = ("--faculties", 1, "--profile", "slow")
    with cluster(directory, *options) as started, wire_clients(WireKeys(started)) as clients:
        client = clients.dealer(started.active()["requests"])
        for _ in range(20):
            request = sol("2025-2", 7, 2)
            client.ask(request)
            journal.saw(request["faculty_id"], client.ask(ack(request)))
        check(started, journal)
    return directory


@pytest.fixture
def directory(stopped: Path, tmp_path: Path) -> Path:
    """Return a copy of the stopped cluster with its own ports."""
    copy = tmp_path / "c"
    shutil.copytree(stopped, copy, ignore=shutil.ignore_patterns("workers", "run"))
    port = find_free_base_port()
    text = (copy / "aulario.toml").read_text()
    base = int(text.split('requests = "tcp://127.0.0.1:')[1].split('"')[0])
    for offset in range(200):
        text = text.replace(f'127.0.0.1:{base + offset}"', f'127.0.0.1:+{port + offset}"')
    (copy / "aulario.toml").write_text(text.replace("127.0.0.1:+", "127.0.0.1:"))
    return copy


def refusal(code: int, *arguments: object) -> str:
    """Run a command that must fail, and return its single error line, ignoring log lines."""
    process = aulario(*arguments)
    assert process.returncode == code, process.stderr
    error_lines = [line for line in process.stderr.splitlines() if not line.startswith("{")]
    assert len(error_lines) == 1, f"more than one sentence: {process.stderr}"
    assert "Traceback" not in process.stderr
    return error_lines[0].removeprefix("Error: ")


def config_of(directory: Path) -> ClusterConfig:
    """Load the cluster configuration from a directory."""
    return config_in_force(directory)


@pytest.fixture
def lone_server(directory: Path, tmp_path: Path) -> Iterator[Path]:
    """Run only server `a`, and return the cluster directory."""
    process = spawn("server", "a", "--dir", directory, stderr=tmp_path / "a.stderr")
    wait_for(lambda: "server started" in (tmp_path / "a.stderr").read_text(), "server a has started")
    yield directory
    process.terminate()
    process.wait()
    assert process.stdout is not None
    process.stdout.close()


def test_second_process_on_one_data_directory_is_refused(lone_server: Path) -> None:
    message = refusal(REFUSED, "server", "a", "--dir", lone_server)
    assert str(lone_server / "server-a") in message and "in use" in message


def test_second_up_command_in_the_same_directory_is_refused(tmp_path: Path) -> None:
    with cluster(tmp_path / "c", "--faculties", 0, "--profile", "slow") as first:
        message = refusal(REFUSED, "up", "--dir", first.directory)
        assert message == f"a cluster is already running in {first.directory}"
        assert first.active()["name"] == "a"


@pytest.mark.parametrize("kind", ["server", "witness", "faculty"])
def test_port_in_use_is_reported_with_its_endpoint(directory: Path, kind: str) -> None:
    config = config_of(directory)
    endpoint, arguments = {
        "server": (config.server("a").requests, ("server", "a")),
        "witness": (config.witness.endpoint, ("witness",)),
        "faculty": (config.faculty(1).endpoint, ("faculty", 1)),
    }[kind]
    with socket.create_server(("127.0.0.1", int(endpoint.rpartition(":")[2]))):
        message = refusal(UNREACHABLE, *arguments, "--dir", directory)
    assert endpoint in message and "in use" in message


def test_up_says_which_process_found_its_port_in_use(directory: Path) -> None:
    endpoint = config_of(directory).server("b").requests
    with socket.create_server(("127.0.0.1", int(endpoint.rpartition(":")[2]))):
        message = refusal(UNREACHABLE, "up", "--dir", directory)
    assert message.startswith("server-b: ") and endpoint in message


def test_data_of_another_cluster_is_refused(directory: Path) -> None:
    toml = directory / "aulario.toml"
    cluster_id = config_of(directory).cluster_id
    toml.write_text(toml.read_text().replace(cluster_id, "aulario-other"))
    for arguments in (("server", "a"), ("witness",), ("up",)):
        message = refusal(INTEGRITY, *arguments, "--dir", directory)
        assert cluster_id in message and "aulario-other" in message


def test_data_of_the_other_server_is_refused(directory: Path) -> None:
    toml = directory / "aulario.toml"
    swapped = toml.read_text().replace("server-a", "server-x").replace("server-b", "server-a")
    toml.write_text(swapped.replace("server-x", "server-b"))
    message = refusal(INTEGRITY, "server", "a", "--dir", directory)
    assert "belongs to server 'b'" in message


def _flip(path: Path, mark: bytes) -> None:
    """Flip a bit in every occurrence of the bytes `mark`, because some may be on pages that LMDB no longer uses."""
    content = path.read_bytes()
    assert mark in content
    path.write_bytes(content.replace(mark, bytes([mark[0] ^ 1]) + mark[1:]))


def test_damaged_log_stops_its_server_and_is_left_unchanged(directory: Path) -> None:
    data = directory / "server-a" / "data.mdb"
    intact_content = data.read_bytes()
    _flip(data, b"Programa de pruebas")
    for arguments in (("server", "a", "--dir", directory), ("log", "verify", directory / "server-a")):
        message = refusal(INTEGRITY, *arguments)
        assert str(directory / "server-a") in message and "damage" in message
    before = data.read_bytes()
    _serves_without(directory, "server-a", "`aulario server a --rebuild --dir ")
    assert data.read_bytes() == before, "nothing was repaired or changed in place"
    assert aulario("log", "verify", directory / "server-b").returncode == 0

    data.write_bytes(intact_content)
    _flip(directory / "server-b" / "data.mdb", b"Programa de pruebas")
    message = refusal(INTEGRITY, "up", "--dir", directory)
    assert message.startswith("server-b: ")
    assert "so none can become primary" in message, "it has what the other one lacks"


def _serves_without(directory: Path, process: str, advice: str) -> None:
    """Check that `aulario up` starts the other processes and prints one line of advice about the broken one."""
    running = RunningCluster(directory, "--profile", "slow")
    try:
        running.start()
        (message,) = running.said().splitlines()
        assert message.startswith(f"{process}: ") and advice in message
        assert running.active()["alive"], "a server serves"
        faculties = [faculty for faculty in running.status()["faculties"] if faculty["alive"]]
        for faculty in faculties:
            granted = aulario("request", "--dir", directory, "--faculty", faculty["id"], "Historia", 1, 0)
            assert granted.returncode == 0, granted.stderr
    finally:
        running.stop()


def _give_to_another_cluster(directory: Path) -> None:
    """Replace server b's directory with one from another cluster."""
    shutil.rmtree(directory / "server-b")
    LmdbLog.create(directory / "server-b", NodeIdentity("aulario-other", "b", "b1")).close()


def _damage_the_programs(directory: Path) -> None:
    (directory / "faculty-1" / FILE_NAME).write_bytes(b"no registry")


@pytest.mark.parametrize(
    ("cause_fault", "process", "advice"),
    [
        (_give_to_another_cluster, "server-b", "belongs to server 'b' of cluster 'aulario-other'"),
        (_damage_the_programs, "faculty-1", FILE_NAME),
    ],
)
def test_process_that_cannot_start_does_not_stop_the_others(
    directory: Path, cause_fault: Callable[[Path], None], process: str, advice: str
) -> None:
    cause_fault(directory)
    _serves_without(directory, process, advice)


def test_read_only_disk_of_one_server_does_not_stop_the_other(directory: Path) -> None:
    disk = directory / "server-b"
    mounted = subprocess.run(["mount", "--bind", disk, disk], capture_output=True, text=True, check=False)
    if mounted.returncode != 0:
        pytest.skip(f"nothing can be mounted here: {mounted.stderr.strip()}")
    try:
        subprocess.run(["mount", "-o", "remount,ro,bind", disk], check=True)
        _serves_without(directory, "server-b", "Read-only file system")
    finally:
        unmount(disk)


def test_a_damaged_log_is_rebuilt_from_the_peer_and_nothing_accepted_is_lost(directory: Path, tmp_path: Path) -> None:
    before = aulario("log", "export", directory / "server-b", "-o", "json").stdout.splitlines()
    _flip(directory / "server-b" / "data.mdb", b"Programa de pruebas")
    started = []
    try:
        for arguments in (("witness",), ("server", "a"), ("server", "b", "--rebuild")):
            stderr_path = tmp_path / f"{'-'.join(arguments)}.stderr"
            started.append(spawn(*arguments, "--dir", directory, stderr=stderr_path))
            wait_for(partial(_contains, stderr_path, "started"), f"{arguments} has started")
        rebuilt = directory / "server-b"
        wait_for(lambda: _export(rebuilt)[: len(before)] == before, "server b has the history again")
    finally:
        for process in started:
            process.terminate()
            process.wait()
            assert process.stdout is not None
            process.stdout.close()
    assert list(directory.glob("server-b.damaged-*")), "the damaged log is kept"


def _contains(path: Path, word: str) -> bool:
    return word in path.read_text()


def _export(data: Path) -> list[str]:
    return aulario("log", "export", data, "-o", "json").stdout.splitlines()


def test_truncated_log_is_an_integrity_error(directory: Path) -> None:
    data = directory / "server-b" / "data.mdb"
    used = data.read_bytes().rstrip(b"\0")  # the rest is preallocated
    os.truncate(data, len(used) // 2)
    message = refusal(INTEGRITY, "server", "b", "--dir", directory)
    assert str(directory / "server-b") in message


def test_damaged_register_is_an_integrity_error(directory: Path) -> None:
    register = directory / "witness" / "register"
    content = register.read_bytes()
    register.write_bytes(content[:-1] + bytes([content[-1] ^ 1]))
    for arguments in (("witness",), ("up",)):
        message = refusal(INTEGRITY, *arguments, "--dir", directory)
        assert str(register) in message and "checksum" in message


@pytest.mark.parametrize("kind", [("server", "a"), ("witness",)])
def test_missing_data_directory_is_an_integrity_error(directory: Path, kind: tuple[str, ...]) -> None:
    data = directory / ("server-a" if kind[0] == "server" else "witness")
    shutil.rmtree(data)
    message = refusal(INTEGRITY, *kind, "--dir", directory)
    assert str(data) in message
    assert "aulario init" in message or "no log" in message


def test_missing_register_with_nonempty_logs_is_an_integrity_error(directory: Path) -> None:
    (directory / "witness" / "register").unlink()
    message = refusal(INTEGRITY, "up", "--dir", directory)
    assert "register" in message and "history" in message


def test_directory_without_a_cluster_is_a_usage_error(tmp_path: Path) -> None:
    request = ("request", "--faculty", 1, "P", 1, 1)
    for arguments in (("server", "a"), ("witness",), ("faculty", 1), ("status",), request):
        message = refusal(USAGE, *arguments, "--dir", tmp_path / "none")
        assert "there is no cluster in" in message


@pytest.mark.parametrize(
    ("original_line", "names"),
    [
        ('profile = "slow"', ("beacon_ms", "lease_ms")),
        ("workers = 2", ("workers",)),
        ('security = "curve"', ("securty", "security")),
        ("[timing]", ("aulario.toml",)),
    ],
    ids=["contradictory", "of the wrong type", "unknown key", "no TOML"],
)
def test_a_bad_configuration_names_file_line_and_key(
    directory: Path, original_line: str, names: tuple[str, ...]
) -> None:
    toml = directory / "aulario.toml"
    invalid_line = {
        'profile = "slow"': "beacon_ms = 5000",
        "workers = 2": 'workers = "two"',
        'security = "curve"': 'securty = "none"',
        "[timing]": "[timing",
    }[original_line]
    text = toml.read_text()
    assert original_line in text
    toml.write_text(text.replace(original_line, invalid_line))
    line = text[: text.index(original_line)].count("\n") + 1
    for arguments in (("server", "a"), ("up",), ("config", "validate")):
        message = refusal(USAGE, *arguments, "--dir", directory)
        assert f"{toml}:{line}" in message
        assert all(name in message for name in names)


def test_status_of_a_stopped_cluster_exits_3(directory: Path) -> None:
    assert aulario("status", "--dir", directory).returncode == UNREACHABLE


def test_restarted_cluster_continues_from_its_state(directory: Path) -> None:
    before = _export(directory / "server-a")
    running = RunningCluster(directory, "--profile", "slow")
    try:
        running.start()
        with wire_clients(WireKeys(running)) as clients:
            client = clients.dealer(running.active()["requests"])
            request = sol("2025-2", 7, 2)
            client.ask(request)
            result = client.ask(ack(request))
    finally:
        running.stop()
    assert result["status"] == "ACCEPTED"
    after = _export(directory / "server-a")
    assert after[: len(before)] == before
    assert len(after) >= result["recibo"]["seq"], "the commit point is stored before stopping"
