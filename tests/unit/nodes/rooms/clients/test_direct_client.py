"""A kept connection gives each request its own reply, and keeps their order when the primary restarts."""

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import replace

import pytest
import zmq

from es.replication.replica import TOO_FEW_COPIES
from nodes.config.cluster import NONE, TimingConfig, single_host_config
from nodes.replication.heartbeat_format import ServerHeartbeat, encode_node_heartbeat
from nodes.rooms import wire
from nodes.rooms.clients.auth_monitor import NOT_REACHED
from nodes.rooms.clients.call import PendingCall
from nodes.rooms.clients.direct import DirectClient
from nodes.rooms.clients.program_client import THERE_WITHIN_US
from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import ProgramRequest, Receipt, ReleaseRequest, Res
from nodes.transport import sockets
from nodes.transport.curve import OPEN
from nodes.transport.encoding import Encoding
from projections.rooms.commands import Proposal, Reserve
from tests.process.running_cluster import WITHIN_S, wait_for

LONG_US = 100_000_000
RECEIPT = Receipt(1, 9, "ab" * 32, 2)
HOLD = Reserve("t1", 1, "Science", 1, "Optics", "2025-2", 1, 0)
PROPOSAL = Proposal("t1", ("A-1",), (), (), 5)
EXPIRED = Res("t1", "CANCELED", "ACK_TIMEOUT", "too late", receipt=RECEIPT)
RELEASE = ReleaseRequest("t1", 2, "a leak")
RELEASED = Res("t1", "CANCELED", "RELEASED", "given back", receipt=RECEIPT)
SHORTAGE = TOO_FEW_COPIES.format(min_copies=2)


class FakeServer:
    """A server's two client sockets. It answers only when told to."""

    def __init__(self, context):
        self._context = context
        self.publisher = self._bind(zmq.PUB, "tcp://127.0.0.1:*")
        self.router = self._bind(zmq.ROUTER, "tcp://127.0.0.1:*")
        self.endpoints = {
            "requests": sockets.bound_endpoint(self.router),
            "heartbeats": sockets.bound_endpoint(self.publisher),
        }

    def _bind(self, socket_type, endpoint):
        socket = self._context.socket(socket_type)
        socket.bind(endpoint)
        return socket

    def listen_again(self):
        # libzmq releases a closed socket's port in the background, which a real server's bind allows for.
        self.router = sockets.bind_request_router(self._context, self.endpoints["requests"], OPEN)

    def send_heartbeats_until(self, condition, what, **fields):
        heartbeat = ServerHeartbeat("a", "primary", 1, 0, True, self.endpoints["requests"], ("a",))._replace(**fields)
        wait_for(lambda: self.publisher.send(encode_node_heartbeat(heartbeat)) or condition(), what)

    def receive(self):
        self.send_heartbeats_until(lambda: self.router.poll(0), "a request")
        self.last_route, _, payload = self.router.recv_multipart()
        return wire.decode_requests(payload).messages

    def receive_ids(self):
        return [request.transaction_id for request in self.receive()]

    def reply(self, route, answer):
        self.router.send_multipart([route, b"", wire.encode(answer, Encoding.MSGPACK)])

    def serve(self, client, request, answer, stray=None):
        """Let the client ask, and answer it after a `stray` (route, reply). Return what the client got."""
        with ThreadPoolExecutor(1) as pool:
            answers = pool.submit(client.ask, [request], LONG_US)
            while request not in self.receive():  # skip the retries of earlier requests
                pass
            if stray is not None:
                self.reply(*stray)
            self.reply(self.last_route, answer)
            return answers.result(WITHIN_S)[0]


@pytest.fixture
def servers():
    context = sockets.context()
    primary, stopped = FakeServer(context), FakeServer(context)
    stopped.router.close()
    yield primary, stopped
    context.destroy(linger=0)


@pytest.fixture
def client(servers, tmp_path):
    timing = TimingConfig(hb_liveness=4, retry_ms=30_000, answer_ms=60_000)
    config = single_host_config(tmp_path, cluster_id="campus", faculties=2, timing=timing)
    configs = tuple(replace(each, **server.endpoints) for each, server in zip(config.servers, servers, strict=True))
    with closing(DirectClient(replace(config, security=NONE, servers=configs), OPERATOR)) as client:
        yield client


def test_unsent_request_does_not_overtake_one_that_a_restarted_primary_lost(servers, client):
    primary, _ = servers
    client.submit(1, ProgramRequest("Optics", 1, 0, "2025-2", "first"))
    assert primary.receive_ids() == ["first"]
    primary.router.close(linger=0)
    client.submit(2, ProgramRequest("Ethics", 1, 0, "2025-2", "second"))
    wait_for(lambda: client.in_flight == 2 and client.active_server is None, "the client gives up on the primary")
    primary.listen_again()
    while (ids := primary.receive_ids()) == ["first"]:  # until a heartbeat arrives, the oldest request goes alone
        pass
    assert ids == ["first", "second"]


def test_consecutive_requests_use_one_connection(servers, client):
    primary, routes = servers[0], set()
    for _ in range(3):
        assert primary.serve(client, RELEASE, RELEASED) == RELEASED
        routes.add(primary.last_route)
    assert len(routes) == 1


def test_late_reply_is_not_taken_for_that_of_another_request_with_the_same_id(servers, client):
    primary, _ = servers
    answers = []
    client.start_calls([call := PendingCall(HOLD, LONG_US, answers.append)])
    primary.receive()
    call.deadline_us = 0
    wait_for(lambda: answers == [None], "the hold times out")
    assert primary.serve(client, RELEASE, RELEASED, stray=(primary.last_route, PROPOSAL)) == RELEASED


def test_expiry_of_a_hold_is_not_taken_for_the_reply_to_another_faculty(servers, client):
    primary, _ = servers
    assert primary.serve(client, HOLD, PROPOSAL) == PROPOSAL
    assert primary.serve(client, RELEASE, RELEASED, stray=(primary.last_route, EXPIRED)) == RELEASED


@pytest.mark.slow
def test_request_fails_early_after_the_servers_have_stopped(servers, client):
    primary, _ = servers
    primary.serve(client, RELEASE, RELEASED)
    primary.router.close(linger=0)
    wait_for(lambda: not client._channels[0]._links["a"].is_established, "the client notices the closed connection")
    [answer] = client.ask([RELEASE], 3_600 * LONG_US)
    assert (answer.status, answer.code) == ("UNAVAILABLE", NOT_REACHED)


@pytest.mark.slow
@pytest.mark.parametrize("is_connected", [False, True])
def test_pause_of_the_client_is_not_taken_for_stopped_servers(servers, client, is_connected):
    primary, answers = servers[0], []
    if is_connected:
        primary.serve(client, RELEASE, RELEASED)
    call = PendingCall(HOLD, LONG_US, answers.append)
    time.sleep(THERE_WITHIN_US / 1e6)  # the pause
    client.start_calls([call])
    wait_for(lambda: answers or primary.router.poll(0), "a request or a failure")
    assert answers == []
    assert HOLD in primary.receive()


def test_new_sender_does_not_get_the_connection_that_the_last_one_is_closing(client):
    sender, new_senders = Sender(client.config), []
    connection = sender.connection(OPERATOR)

    def stop_while_another_sender_starts():
        del connection.stop
        new_senders.append((new_sender := Sender(client.config), new_sender.connection(OPERATOR)))
        connection.stop()

    connection.stop = stop_while_another_sender_starts
    del sender
    wait_for(lambda: connection.is_closed, "the end of the unused connection")
    [(_, new_connection)] = new_senders
    with closing(new_connection):
        assert not new_connection.is_closed


def test_closing_ends_a_request_in_flight_as_unknown(servers, client):
    result = client.submit(1, ProgramRequest("Optics", 1, 0, "2025-2", "first"))
    servers[0].receive_ids()
    client.close()
    assert result.result(0).status == "UNKNOWN"
    assert client.submit(1, ProgramRequest("Optics", 1, 0, "2025-2", "first")).result(0).status == "UNKNOWN"
    assert client.submit(1, ProgramRequest("Optics", 1, 0, "2025-2", "other")).result(0).status == "UNAVAILABLE"


def test_shortage_of_copies_is_reported_instead_of_a_backups_earlier_refusal(client):
    answers = []
    call = PendingCall(HOLD, LONG_US, answers.append)
    call.record_refusal("b", Res("t1", "UNAVAILABLE", "NOT_ACTIVE", "this server is not the active one"), 0)
    call.record_refusal("a", Res("t1", "UNAVAILABLE", "NOT_ACTIVE", SHORTAGE), 0)
    call.deadline_us = 0
    client.start_calls([call])
    assert wait_for(lambda: answers, "the failure")[0].reason == SHORTAGE


def test_unknown_outcome_names_a_shortage_of_copies_until_there_is_a_newer_primary(servers, client):
    primary, successor = servers
    with ThreadPoolExecutor(1) as pool:
        answer = pool.submit(Sender(client.config, direct=client).send, RELEASE, OPERATOR)
        primary.receive()
        primary.send_heartbeats_until(lambda: client.copy_shortage, "the shortage", waits_for=SHORTAGE)
        client._channels[0].calls["t1"].deadline_us = 0
        assert (answer.result(WITHIN_S).status, answer.result().reason) == ("UNKNOWN", SHORTAGE)
    successor.send_heartbeats_until(lambda: "b" in client.heartbeats, "the successor", node="b", epoch=2)
    assert client.copy_shortage is None
