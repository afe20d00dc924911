"""The server code also runs a second application, the example ledger, which has its own clients and keys."""

import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from functools import partial
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import pytest
import zmq

from es.log.lmdb_log import LmdbLog
from es.testing.example_ledger import Ledger
from nodes.config.cluster import ServerConfig, http_address
from nodes.keys import principals
from nodes.keys.key_management import LOCAL
from nodes.keys.principals import Principal
from nodes.process.parent_death import die_with_parent
from nodes.replication.status_client import fetch_status
from nodes.transport import sockets
from nodes.transport.curve import security_of
from nodes.transport.encoding import Encoding, encode_map, parse
from ops.lab.scratch_directory import find_free_base_port
from tests.process import ledger_server
from tests.process.ledger_server import TELLER
from tests.process.running_cluster import REPOSITORY, WITHIN_S, environ, wait_for

_, AUDITOR = LOCAL
ANSWER_MS = 500


class LedgerCluster:
    """The ledger's processes, and a client for them."""

    def __init__(self, directory: Path) -> None:
        arguments = str(directory), str(find_free_base_port())
        self.config = ledger_server.cluster(*arguments)
        ledger_server.make(self.config)
        self.context = sockets.context()
        self.processes = {name: self._start(*arguments, name) for name in ("witness", "a", "b")}

    def _start(self, *arguments: str) -> subprocess.Popen[bytes]:
        return subprocess.Popen(
            [sys.executable, "-m", "tests.process.ledger_server", *arguments],
            cwd=REPOSITORY,
            env=environ(),
            preexec_fn=partial(die_with_parent, os.getpid()),
        )

    def in_sync(self) -> bool:
        """Return whether a primary serves with both servers in sync.

        The first register lists both servers too, but a primary starts alone and then adds its backup.
        """
        statuses = [fetch_status(server.http) for server in self.config.servers]
        return any(status and status["active"] and status["in_sync"] == ["a", "b"] for status in statuses)

    def ask(self, principal: Principal, **fields: Any) -> Any:
        """Send a request, and return the primary's reply once there is a primary."""
        return wait_for(lambda: self._ask_each(principal, fields), f"an answer to {fields}")

    def _ask_each(self, principal: Principal, fields: dict[str, Any]) -> Any:
        for server in self.config.servers:
            answer = self._ask(server, principal, fields)
            if answer not in (None, {"refused": "NOT_ACTIVE"}):
                return answer
        return None

    def _ask(self, server: ServerConfig, principal: Principal, fields: dict[str, Any]) -> Any:
        security = security_of(self.config, principal)
        peer = principals.server(server.name)
        with closing(sockets.request_req(self.context, server.requests, peer, security)) as socket:
            socket.send(encode_map(fields, Encoding.MSGPACK))
            return parse(socket.recv()).items[0] if socket.poll(ANSWER_MS, zmq.POLLIN) else None

    def end(self, name: str, number: signal.Signals) -> int:
        """Send a signal to a process, and return its exit status."""
        process = self.processes.pop(name)
        process.send_signal(number)
        return process.wait(WITHIN_S)

    def close(self) -> None:
        while self.processes:
            self.end(next(iter(self.processes)), signal.SIGKILL)
        self.context.term()


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[LedgerCluster]:
    with closing(LedgerCluster(tmp_path)) as cluster:
        yield cluster


def credited(server: ServerConfig) -> list[Any]:
    """Return the ids of the ledger credits in a server's log."""
    with closing(LmdbLog.open(server.data)) as log:
        entries = [entry for batch in log.batches() for entry in batch.entries]
    return [entry.request_id for entry in entries if entry.application == Ledger.name]


def metrics_of(server: ServerConfig) -> str:
    with closing(HTTPConnection(*http_address(server.http), timeout=WITHIN_S)) as connection:
        connection.request("GET", "/metrics")
        return connection.getresponse().read().decode()


def test_ledger_application_loses_no_data_when_the_primary_is_killed(cluster: LedgerCluster) -> None:
    wait_for(cluster.in_sync, "both servers in sync")
    ids = [f"r{number}" for number in range(1, 11)]
    for total, request_id in enumerate(ids, 1):
        assert cluster.ask(TELLER, id=request_id, amount=1) == {"total": total}
    assert cluster.ask(TELLER, id="r11", amount=-1) == {"refused": "amount out of range"}
    assert cluster.ask(AUDITOR, id="r11", amount=1) == {"refused": "FORBIDDEN"}

    cluster.end("a", signal.SIGKILL)
    assert cluster.ask(AUDITOR, ask="total") == {"total": 10}
    assert cluster.ask(TELLER, id="r3", amount=1) == {"total": 3}, "it was done, and is not done twice"
    assert cluster.ask(TELLER, id="r11", amount=1) == {"total": 11}

    assert [cluster.end(name, signal.SIGTERM) for name in ("b", "witness")] == [0, 0]
    assert [credited(server) for server in cluster.config.servers] == [ids, [*ids, "r11"]]


def test_a_bug_in_the_application_fails_one_request_and_is_counted(cluster: LedgerCluster) -> None:
    wait_for(cluster.in_sync, "both servers in sync")
    for amount in "raises in decide", 1.5:
        assert cluster.ask(TELLER, **{"unchecked amount": amount}) == {"refused": "FAILED"}
    assert cluster.ask(TELLER, id="good", amount=5) == {"total": 5}
    assert all(process.poll() is None for process in cluster.processes.values())
    metrics = "".join(map(metrics_of, cluster.config.servers))
    counts = re.findall(r'^rsm_application_failures_total{step="decide"} (.+)', metrics, re.MULTILINE)
    assert sum(map(float, counts)) >= 2  # a request that timed out is sent again
    assert re.search(r"^rsm_clock_skew_seconds{", metrics, re.MULTILINE)


def test_a_bug_in_the_front_end_drops_one_message_and_stops_no_server(cluster: LedgerCluster) -> None:
    wait_for(cluster.in_sync, "both servers in sync")

    def is_counted_after_sending(server: ServerConfig) -> bool:
        assert cluster._ask(server, TELLER, {"ask": "a bug"}) is None
        return bool(re.search(r'rsm_application_failures_total{step="frontend"} [1-9]', metrics_of(server)))

    for server in cluster.config.servers:
        wait_for(partial(is_counted_after_sending, server), f"a counted failure on server {server.name}")
    assert cluster.ask(TELLER, id="good", amount=5) == {"total": 5}
    assert all(process.poll() is None for process in cluster.processes.values())
