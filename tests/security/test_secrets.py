"""Secret keys appear only in their own files, which other users cannot access. HTTP listens on loopback only."""

import socket
from collections.abc import Iterator
from contextlib import closing
from functools import partial
from http.client import HTTPConnection
from pathlib import Path
from stat import S_IMODE, S_ISSOCK

import pytest

from nodes.config.cluster import http_address
from ops.cluster.status_polling import urls_by_process_name
from ops.config.directory import read_process_ids
from tests.process.running_cluster import RunningCluster, aulario, wait_for
from tests.process.wire_client import ack, sol, wire_clients
from tests.process.wire_keys import WireKeys
from tests.security.listeners import Listener, listeners_of
from tests.security.raw_clients import UNAUTHORIZED_CLIENTS, RawClients
from tests.security.secret_texts import contains_secret, secret_texts
from tests.waiting import WITHIN_S

TARGETS = ("/metrics", "/status", "/livez", "/readyz", "/primary", "/backup", "/nothing")


@pytest.fixture
def secrets(running: RunningCluster) -> frozenset[bytes]:
    return secret_texts(running.directory / "keys")


@pytest.fixture(scope="module")
def exercised_cluster(running: RunningCluster) -> RunningCluster:
    """The cluster after activity that involves keys: refused clients, a key rotation and an allocation."""
    with closing(RawClients(running)) as raw_clients, wire_clients(WireKeys(running)) as clients:
        for listener in listeners_of(running).values():
            refusals_before = sum(listener.refusal_counts().values())
            for kind in UNAUTHORIZED_CLIENTS:
                raw_clients.connect_unauthorized(kind, listener)
            wait_for(
                partial(_has_refused, listener, refusals_before + len(UNAUTHORIZED_CLIENTS)),
                f"unauthorized clients refused at {listener.name}",
            )
        assert aulario("keys", "rotate", "operator:ana", "--dir", running.directory).returncode == 0
        client, request = clients.dealer(running.active()["requests"]), sol("2025-2", 1, 1)
        client.ask(request)
        assert client.ask(ack(request))["status"] == "ACCEPTED"
    return running


def _has_refused(listener: Listener, count: int) -> bool:
    return sum(listener.refusal_counts().values()) >= count


def processes(running: RunningCluster) -> Iterator[int]:
    """Yield the pids of `up`, the processes that it started, and the servers' workers."""
    started_pids: set[int] = set(read_process_ids(running.directory).values())
    yield from started_pids
    yield from {_parent(pid) for pid in started_pids}
    for server in running.complete_status()["servers"]:
        yield from _children(server["pid"])


def _parent(pid: int) -> int:
    status = Path(f"/proc/{pid}/status").read_text()
    return int(status.partition("PPid:")[2].split()[0])


def _children(pid: int) -> list[int]:
    return [int(child) for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def get(http: str, target: str) -> bytes:
    connection = HTTPConnection(*http_address(http), timeout=WITHIN_S)
    try:
        connection.request("GET", target)
        return connection.getresponse().read()
    finally:
        connection.close()


def read_if_present(path: Path) -> bytes:
    """Read a file. The running servers may have renamed it since it was listed, as they do with new checkpoints."""
    try:
        return path.read_bytes()
    except FileNotFoundError:
        return b""


def test_secret_keys_appear_only_in_their_key_files(
    exercised_cluster: RunningCluster, secrets: frozenset[bytes]
) -> None:
    """Covers logs, data directories and every other file under the cluster's directory."""
    files = [path for path in exercised_cluster.directory.rglob("*") if path.is_file()]
    files_with_secrets = {path for path in files if contains_secret(read_if_present(path), secrets)}
    assert files_with_secrets == set((exercised_cluster.directory / "keys" / "secret").glob("*.toml"))
    assert {"server-a.log", "witness.log", "faculties.log"} <= {path.name for path in files}
    assert not contains_secret(exercised_cluster.said().encode(), secrets)


def test_secret_keys_do_not_appear_in_http_responses_or_command_output(
    exercised_cluster: RunningCluster, secrets: frozenset[bytes]
) -> None:
    for http in urls_by_process_name(exercised_cluster.config).values():
        for target in TARGETS:
            assert not contains_secret(get(http, target), secrets)
    results = [
        aulario(*command, "--dir", exercised_cluster.directory, "-o", output)
        for command, output in (
            (("config", "show"), "toml"),
            (("config", "show"), "json"),
            (("keys", "list"), "json"),
            (("keys", "list"), "csv"),
            (("status",), "json"),
        )
    ]
    for result in results:
        assert result.returncode == 0, result.stderr
        assert not contains_secret((result.stdout + result.stderr).encode(), secrets)


def test_secret_keys_do_not_appear_in_process_arguments_or_environment(
    exercised_cluster: RunningCluster, secrets: frozenset[bytes]
) -> None:
    """Other users can read a process's arguments, and its children inherit its environment."""
    expected_count = 1 + 4 + 2 * exercised_cluster.config.workers
    pids = wait_for(  # a server has one more child while it computes a state digest
        lambda: current_pids if len(current_pids := list(processes(exercised_cluster))) == expected_count else None,
        "up, what it started, and the servers' workers",
    )
    for pid in pids:
        for file in ("cmdline", "environ"):
            assert not contains_secret(Path(f"/proc/{pid}/{file}").read_bytes(), secrets)


def test_key_and_data_directories_are_accessible_only_to_their_owner(running: RunningCluster) -> None:
    config = running.config
    data_directories = (
        config.witness.data,
        *(node.data for node in config.servers),
        *(node.data for node in config.faculties),
    )
    private_directories = [config.keys / "secret", *data_directories]
    assert {S_IMODE(path.stat().st_mode) for path in private_directories} == {0o700}
    assert {S_IMODE(path.stat().st_mode) for path in (config.keys / "secret").iterdir()} == {0o600}


def test_worker_socket_is_accessible_only_to_its_owner(running: RunningCluster) -> None:
    """Workers have no keys, so any user who could write to the socket could act as a worker."""
    for server in running.config.servers:
        status = (server.data / "workers").stat()
        assert S_ISSOCK(status.st_mode)
        assert S_IMODE(status.st_mode) == 0o600


def test_http_listens_only_on_127_0_0_1(running: RunningCluster) -> None:
    """A socket bound to the wildcard address would also accept connections on 127.0.0.2."""
    for http in urls_by_process_name(running.config).values():
        _, port = http_address(http)
        assert get(http, "/livez") == b"ok\n"
        with socket.socket() as probe:
            assert probe.connect_ex(("127.0.0.2", port)) != 0
