"""An attacker on any link cannot read messages, alter them undetected, or replay them."""

import socket
from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any

import pytest
import zmq

from nodes.keys import principals
from nodes.rooms.wire.messages import ProgramRequest
from nodes.transport import sockets
from nodes.transport.curve import CurveSecurity
from ops.cluster.status_polling import urls_by_process_name
from ops.lab.drills.tcp_relay import Direction, TcpRelay
from tests.process.running_cluster import metrics, wait_for
from tests.process.verdict import events_of
from tests.process.wire_client import MSGPACK, ack, dump, load, new_id, sol
from tests.security.listeners import REQUESTS, refusal_counts
from tests.security.wiretap import (
    FACULTY,
    Change,
    Tampering,
    TappedCluster,
    Wiretap,
    duplicate,
    flip_bit,
    tapped_cluster,
)
from tests.waiting import WITHIN_S

ANSWER_MS = int(1_000 * WITHIN_S)
FACULTIES = (1, 2)
"""One faculty of each messaging pattern."""

GREETING = b"\xff" + bytes(7)
PROGRAM = "Programa a escondidas"
TERM = "semestre-a-escondidas"
FIELDS = (
    b"transaction_id", b"programa", b"semester", b"salones", b"confirm", b"ACCEPT", b"NODE {", b"heartbeat",
    b"beacon", b"Reserved", b"Confirmed", b"DEALER", b"ROUTER",
)  # fmt: skip
"""Plaintext from every kind of message and from the connection metadata."""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[TappedCluster]:
    with tapped_cluster(tmp_path_factory.mktemp("w") / "c", "curve") as started:
        yield started


def plaintext_markers(cluster: TappedCluster) -> set[bytes]:
    """Send a request through each faculty, and return byte strings that unencrypted traffic would contain."""
    markers = {*FIELDS, PROGRAM.encode(), TERM.encode(), cluster.config.cluster_id.encode()}
    for faculty_id in FACULTIES:
        transaction_id = new_id()
        res = cluster.ask(faculty_id, ProgramRequest(PROGRAM, 3, 1, TERM, transaction_id))
        assert res.status == "ACCEPTED"
        name = cluster.config.faculty(faculty_id).name
        markers |= {text.encode() for text in (transaction_id, name, *res.classrooms, *res.labs)}
    return markers


def readable_markers(tap: Wiretap, markers: set[bytes]) -> set[bytes]:
    """Return the plaintext markers that occur in the recorded traffic."""
    all_traffic = b"\n".join(tap.traffic().values())
    return {marker for marker in markers if marker in all_traffic}


def test_traffic_is_unreadable_on_every_link(cluster: TappedCluster) -> None:
    assert readable_markers(cluster.tap, plaintext_markers(cluster)) == set()
    traffic = cluster.tap.traffic()
    links = {link for link, _ in traffic}
    assert links == {
        ("program", "faculty"),
        *((source, target) for source in "abc" for target in "abw" if source != target),
    } - {("c", "w")}, "every link must be tapped"
    assert all(b"CURVE" in data for data in traffic.values())
    assert all(b"MESSAGE" in traffic[link, Direction.UP] for link in links), "each link must carry messages"


def test_traffic_is_readable_without_security(tmp_path: Path) -> None:
    """Control: shows that the markers would be found in unencrypted traffic."""
    with tapped_cluster(tmp_path / "c", "none") as cluster:
        markers = plaintext_markers(cluster)
        wait_for(lambda: readable_markers(cluster.tap, markers) == markers, "every mark read")


TAMPERED_MESSAGES: dict[str, tuple[str, str, Direction, int]] = {
    "a faculty's request": ("clients", "active", Direction.UP, 64),
    "a server's answer": ("clients", "active", Direction.DOWN, 400),
    "what a backup acknowledges": ("passive", "active", Direction.UP, 64),
    "what a primary publishes": ("passive", "active", Direction.DOWN, 64),
    "what a server tells the witness": ("active", "witness", Direction.UP, 64),
    "what the witness answers": ("active", "witness", Direction.DOWN, 64),
}
"""Client, server, direction and minimum length. A reply with many rooms is longer than any heartbeat."""


@pytest.mark.parametrize("faculty_id", FACULTIES)
@pytest.mark.parametrize("message_kind", TAMPERED_MESSAGES)
def test_tampered_message_is_dropped_and_the_request_has_one_result(
    cluster: TappedCluster, message_kind: str, faculty_id: int
) -> None:
    client, server, direction, bytes_min = TAMPERED_MESSAGES[message_kind]
    hosts = {"clients": "c", "witness": "w", "active": cluster.active(), "passive": cluster.passive()}
    malformed_before, transaction_id = _malformed(cluster), new_id()
    cluster.tap.change_next(Tampering((hosts[client], hosts[server]), direction, bytes_min, flip_bit))
    res = cluster.ask(faculty_id, ProgramRequest("Tocada", 30, 0, new_id(), transaction_id))
    assert res.status == "ACCEPTED"
    assert cluster.tap.changed.wait(WITHIN_S)
    assert cluster.ask(faculty_id, ProgramRequest("Intacta", 1, 0, new_id())).status == "ACCEPTED"
    events = events_of(cluster.config.server(cluster.active()).data, transaction_id)
    assert [event["type"] for event in events] == ["Reserved", "Confirmed"]
    assert _malformed(cluster) == malformed_before
    wait_for(lambda: _in_sync(cluster), "both servers in sync")


def _in_sync(cluster: TappedCluster) -> bool:
    active = cluster.active()
    return metrics(cluster.config.server(active).http)[f'rsm_in_sync{{node="{active}"}}'] == 2


def _malformed(cluster: TappedCluster) -> float:
    """Return the number of malformed messages that reached any process."""
    http_addresses = urls_by_process_name(cluster.config).values()
    reasons = ("malformed", "bad frames", "bad_frames", "bad field", "bad_field", "bad_beat")
    return sum(
        metrics(http).get(f'rsm_ignored_total{{why="{reason}"}}', 0) for http in http_addresses for reason in reasons
    )


class RecordedClient:
    """A faculty client that reaches the active server through a recording relay.

    `sent` has the bytes that it sent, `connections` counts its connections, and `change` is applied to its next chunk.
    """

    def __init__(self, cluster: TappedCluster, stack: ExitStack) -> None:
        self.sent = b""
        self.connections = 0
        self.change: Change = bytes
        active = cluster.active()
        self.port = int(cluster.config.server(active).requests.rpartition(":")[2])
        relay = TcpRelay(self.port, self._relay_chunk)
        stack.callback(relay.close)
        context = stack.enter_context(sockets.context())
        security = CurveSecurity(cluster.config.keys, FACULTY, [server.name for server in cluster.config.servers])
        self.socket = sockets.connect_request_dealer(
            context, f"tcp://127.0.0.1:{relay.port}", principals.server(active), security
        )
        stack.callback(self.socket.close)

    def ask(self, message: dict[str, Any]) -> dict[str, Any]:
        """Send a message and return the reply."""
        assert self.socket.poll(ANSWER_MS, zmq.POLLOUT)
        self.socket.send_multipart([b"", dump(message, MSGPACK)])
        assert self.socket.poll(ANSWER_MS)
        (answer,) = load(self.socket.recv_multipart()[-1])
        return answer

    def _relay_chunk(self, direction: Direction, data: bytes) -> bytes:
        if direction is Direction.DOWN:
            return data
        self.sent += data
        self.connections += data.startswith(GREETING)
        change, self.change = self.change, bytes
        return change(data)


@pytest.fixture
def recorded_client(cluster: TappedCluster) -> Iterator[RecordedClient]:
    with ExitStack() as stack:
        yield RecordedClient(cluster, stack)


def test_replayed_session_is_refused(cluster: TappedCluster, recorded_client: RecordedClient) -> None:
    request = sol(new_id(), 2, 1)
    assert recorded_client.ask(request)["tipo"] == "PROP"
    assert recorded_client.ask(ack(request))["status"] == "ACCEPTED"
    http = cluster.config.server(cluster.active()).http
    seq, duplicates, refusals_before = cluster.head(), _duplicates(http), refusal_counts(http, REQUESTS)
    with closing(socket.create_connection(("127.0.0.1", recorded_client.port), timeout=WITHIN_S)) as replay:
        replay.sendall(recorded_client.sent)
        while replay.recv(4_096):  # the server starts the handshake, then disconnects
            continue
    wait_for(lambda: refusal_counts(http, REQUESTS) != refusals_before, "the refusal to be counted")
    assert sum(refusal_counts(http, REQUESTS).values()) == sum(refusals_before.values()) + 1
    assert (cluster.head(), _duplicates(http)) == (seq, duplicates)
    assert recorded_client.ask(request)["status"] == "ACCEPTED", "the original client must be unaffected"


def test_replayed_message_within_a_connection_is_processed_once(
    cluster: TappedCluster, recorded_client: RecordedClient
) -> None:
    first_request, second_request = sol(new_id(), 2, 1), sol(new_id(), 1, 0)
    assert recorded_client.ask(first_request)["tipo"] == "PROP"
    http = cluster.config.server(cluster.active()).http
    duplicates, connections = _duplicates(http), recorded_client.connections
    recorded_client.change = duplicate
    recorded_client.socket.send_multipart([b"", dump(second_request, MSGPACK)])
    wait_for(lambda: recorded_client.connections > connections, "the client to reconnect")
    assert recorded_client.ask(ack(first_request))["tipo"] in ("PROP", "RES"), "the reply to either request"
    assert _duplicates(http) == duplicates
    # An open hold would expire during a later test, which counts the cluster's events.
    with ExitStack() as stack:
        client = RecordedClient(cluster, stack)
        for request in (first_request, second_request):
            client.ask(request)
            assert client.ask(ack(request))["tipo"] == "RES"


def _duplicates(http: str) -> float:
    return metrics(http)["aulario_duplicates_total"]
