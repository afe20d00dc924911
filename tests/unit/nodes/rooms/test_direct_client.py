"""The direct client keeps the order of its requests when the primary restarts."""

from contextlib import closing
from dataclasses import replace

import pytest
import zmq

from nodes.config.cluster import NONE, TimingConfig, single_host_config
from nodes.replication.heartbeat_format import ServerHeartbeat, encode_node_heartbeat
from nodes.rooms import wire
from nodes.rooms.client.direct import DirectClient
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.schema import ProgramRequest
from nodes.transport import sockets
from tests.process.running_cluster import wait_for


class FakeServer:
    """A server's two client sockets. It answers no request."""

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
        self.router = self._bind(zmq.ROUTER, self.endpoints["requests"])

    def send_heartbeats_until(self, condition, what):
        heartbeat = ServerHeartbeat("a", "primary", 1, 0, True, self.endpoints["requests"], ("a",))
        wait_for(lambda: self.publisher.send(encode_node_heartbeat(heartbeat)) or condition(), what)

    def receive_ids(self):
        self.send_heartbeats_until(lambda: self.router.poll(0), "a request")
        return [request.transaction_id for request in wire.decode_requests(self.router.recv_multipart()[-1]).messages]


@pytest.fixture
def servers():
    context = zmq.Context()
    yield FakeServer(context), FakeServer(context)
    context.destroy(linger=0)


@pytest.fixture
def client(servers, tmp_path):
    timing = TimingConfig(hb_liveness=4, answer_ms=60_000)
    config = single_host_config(tmp_path, cluster_id="campus", faculties=2, timing=timing)
    configs = tuple(replace(each, **server.endpoints) for each, server in zip(config.servers, servers, strict=True))
    with closing(DirectClient(replace(config, security=NONE, servers=configs), OPERATOR)) as client:
        yield client


def test_unsent_request_does_not_overtake_one_that_a_restarted_primary_lost(servers, client):
    primary, _ = servers
    client.submit(1, ProgramRequest("Optics", 1, 0, "2025-2", "first"))
    assert primary.receive_ids() == ["first"]
    (channel,) = client._channels

    def is_connected():
        return client.reconnector.failing_since_us(channel._dealers["a"]) is None

    primary.router.close(linger=0)
    primary.send_heartbeats_until(lambda: not is_connected(), "the client notices the closed connection")
    client.submit(2, ProgramRequest("Ethics", 1, 0, "2025-2", "second"))
    primary.send_heartbeats_until(lambda: client.in_flight == 2, "the second request is accepted")
    wait_for(lambda: channel.core.active_server is None, "the client gives up on the primary")
    primary.listen_again()
    wait_for(is_connected, "the client reconnects")
    while (ids := primary.receive_ids()) == ["first"]:  # until a heartbeat arrives, the oldest request is a probe
        pass
    assert ids == ["first", "second"]
