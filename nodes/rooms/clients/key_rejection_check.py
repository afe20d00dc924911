"""Check that every port of a cluster rejects a client with an unknown key (requirement CP11)."""

from collections.abc import Callable
from contextlib import ExitStack, suppress
from typing import Final, NamedTuple

import zmq

from nodes.config.cluster import ClusterConfig, FacultyConfig, ServerConfig
from nodes.keys.allow_list import AllowList
from nodes.process.host_names import wait_for_addresses
from nodes.process.loop import Socket, read_clock
from nodes.replication.heartbeat_format import NODE_TOPIC
from nodes.rooms import principals, wire
from nodes.rooms.permissions import PROGRAMS
from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import ProgramRequest
from nodes.transport import sockets
from nodes.transport.encoding import Encoding
from nodes.transport.listener_names import BATCHES, BEACONS, HEARTBEATS, REPAIR, REQUESTS, WITNESS
from nodes.transport.sockets import Context, SocketSecurity
from projections.rooms.commands import Reserve

PATIENCE_US: Final = 1_000_000
"""How long to wait for replies. A handshake takes a few milliseconds."""

POLL_MS: Final = 50
_PROGRAM: Final = ProgramRequest("probe", classrooms=1, labs=0, term="probe", transaction_id="probe")
_SOL: Final = Reserve(
    transaction_id="probe",
    faculty_id=1,
    faculty="probe",
    program_id=1,
    program="probe",
    term="probe",
    classrooms=1,
    labs=0,
)
_ARBITRARY_PAYLOAD: Final = b"\x00"


class PortProbeResult(NamedTuple):
    """The result of probing one port: the listener's name, its process's HTTP endpoint, and whether it replied."""

    door: str
    http: str
    is_answered: bool


class UnauthenticatedClient:
    """Socket security for a client that knows all public keys but whose own key is not allowed."""

    def __init__(self, allow_list: AllowList) -> None:
        self._allow_list = allow_list
        self._public_key, self._secret_key = zmq.curve_keypair()

    def listen(self, socket: Socket, door: str) -> None:
        raise AssertionError("an unauthenticated client cannot listen")

    def call(self, socket: Socket, peer: Principal) -> None:
        """Configure a socket to connect to `peer` with the unknown key."""
        public_key = self._allow_list.newest(peer)
        assert public_key is not None, f"{peer} has no allowed key"
        socket.set(zmq.CURVE_SERVERKEY, public_key.curve)
        socket.set(zmq.CURVE_PUBLICKEY, self._public_key)
        socket.set(zmq.CURVE_SECRETKEY, self._secret_key)


def probe_with_unknown_key(
    config: ClusterConfig, server: ServerConfig, faculty: FacultyConfig, context: Context
) -> list[PortProbeResult]:
    """Probe every listener of one server, one faculty and the witness with an unknown key.

    All ports are probed in parallel, and replies are collected for PATIENCE_US. The cluster must use CURVE security.
    """
    wait_for_addresses([server.requests, faculty.endpoint, config.witness.endpoint])
    client = UnauthenticatedClient(AllowList.load_trusted(config.keys))
    server_principal = principals.server(server.name)
    probes: list[tuple[str, str, Callable[[SocketSecurity], Socket], list[bytes]]] = [
        (
            PROGRAMS,
            faculty.http,
            lambda security: sockets.request_req(context, faculty.endpoint, principals.faculty(faculty.id), security),
            [wire.encode(_PROGRAM, Encoding.JSON)],
        ),
        (
            REQUESTS,
            server.http,
            lambda security: sockets.connect_request_dealer(context, server.requests, server_principal, security),
            [b"", wire.encode(_SOL, Encoding.MSGPACK)],
        ),
        (
            REPAIR,
            server.http,
            lambda security: sockets.connect_repair_dealer(context, server.repair, server_principal, security),
            [_ARBITRARY_PAYLOAD],
        ),
        (
            WITNESS,
            config.witness.http,
            lambda security: sockets.connect_witness_dealer(context, config.witness.endpoint, security),
            [_ARBITRARY_PAYLOAD],
        ),
        (
            HEARTBEATS,
            server.http,
            lambda security: sockets.subscribe_to_heartbeats(
                context, server.heartbeats, NODE_TOPIC, server_principal, security
            ),
            [],
        ),
        (
            BATCHES,
            server.http,
            lambda security: sockets.subscribe_to_batches(context, server.batches, server_principal, security),
            [],
        ),
        (
            BEACONS,
            server.http,
            lambda security: sockets.subscribe_to_beacons(context, server.beacons, server_principal, security),
            [],
        ),
    ]
    with ExitStack() as stack:
        poller = zmq.Poller()
        probes_by_socket: dict[Socket, tuple[str, str]] = {}
        for listener, http_address, connect, frames in probes:
            socket = connect(client)
            stack.callback(socket.close)
            poller.register(socket, zmq.POLLIN)
            probes_by_socket[socket] = listener, http_address
            if frames:
                with suppress(zmq.Again):  # a socket that is not connected refuses to send
                    socket.send_multipart(frames, zmq.NOBLOCK)
        answered_sockets: set[Socket] = set()
        until_us = read_clock().boot_us + PATIENCE_US
        while read_clock().boot_us < until_us:
            answered_sockets |= {socket for socket, _ in poller.poll(POLL_MS)}
        return [
            PortProbeResult(listener, http_address, socket in answered_sockets)
            for socket, (listener, http_address) in probes_by_socket.items()
        ]
