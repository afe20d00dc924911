"""Without an authenticator, every kind of listener refuses all clients, even those with allowed keys."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack
from functools import partial
from pathlib import Path

import pytest
import zmq

from es.replication.clock_reading import ClockReading
from nodes.keys.public_keys import add_to_allow_list, new_keys
from nodes.keys.secret_keys import save_secret
from nodes.process.loop import Loop, Socket
from nodes.rooms.permissions import PROGRAMS, ROLES
from nodes.rooms.principals import WITNESS, Principal, faculty, program, server
from nodes.transport import listener_names, sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.curve import CurveSecurity
from nodes.transport.sockets import Context

A, B, F1, P1 = server("a"), server("b"), faculty(1), program(1)
NAMES = (A.name, B.name)
ANY_PORT = "tcp://127.0.0.1:*"
LISTENERS: dict[str, tuple[Principal, Callable[[Context, str, CurveSecurity], Socket]]] = {
    listener_names.REQUESTS: (A, sockets.bind_request_router),
    listener_names.HEARTBEATS: (A, sockets.bind_heartbeat_publisher),
    listener_names.BATCHES: (A, sockets.bind_batch_publisher),
    listener_names.BEACONS: (A, sockets.bind_beacon_publisher),
    listener_names.REPAIR: (A, sockets.bind_repair_router),
    listener_names.WITNESS: (WITNESS, sockets.bind_witness_router),
    PROGRAMS: (F1, partial(sockets.bind_request_router, door=PROGRAMS)),
}
"""The owner and socket factory of each listener."""

CLIENTS: dict[str, tuple[Principal, Callable[[Context, str, CurveSecurity], Socket]]] = {
    listener_names.REQUESTS: (
        F1,
        lambda context, endpoint, security: sockets.connect_request_dealer(context, endpoint, A, security),
    ),
    listener_names.HEARTBEATS: (
        F1,
        lambda context, endpoint, security: sockets.subscribe_to_heartbeats(context, endpoint, b"", A, security),
    ),
    listener_names.BATCHES: (
        B,
        lambda context, endpoint, security: sockets.subscribe_to_batches(context, endpoint, A, security),
    ),
    listener_names.BEACONS: (
        B,
        lambda context, endpoint, security: sockets.subscribe_to_beacons(context, endpoint, A, security),
    ),
    listener_names.REPAIR: (
        B,
        lambda context, endpoint, security: sockets.connect_repair_dealer(context, endpoint, A, security),
    ),
    listener_names.WITNESS: (A, sockets.connect_witness_dealer),
    PROGRAMS: (P1, lambda context, endpoint, security: sockets.request_req(context, endpoint, F1, security)),
}
"""An authorized principal and its socket factory, for each listener."""


class Idle:
    """An event loop handler with no work."""

    def deadline(self) -> int:
        return 0

    def on_turn(self, now: ClockReading) -> None:
        """Do nothing."""


class Process:
    """The listeners of one principal, which have no authenticator until `start_authenticator` is called."""

    def __init__(self, keys: Path, principal: Principal, stack: ExitStack) -> None:
        self.security = CurveSecurity(keys, principal, NAMES)
        self.context, self.loop = sockets.context(), Loop()
        self._stack = stack
        stack.callback(self.context.term)
        stack.callback(self.loop.close)

    def listen(self, listener_name: str) -> str:
        """Bind a listener and return its endpoint."""
        socket = LISTENERS[listener_name][1](self.context, ANY_PORT, self.security)
        self._stack.callback(socket.close)
        return sockets.bound_endpoint(socket)

    def start_authenticator(self) -> None:
        self._stack.callback(Authenticator(self.security, self.loop, self.context, ROLES).close)


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as exit_stack:
        yield exit_stack


def connect_clients(keys: Path, endpoints: Mapping[str, str], stack: ExitStack) -> dict[str, Socket]:
    """Connect an authorized client to each listener, and return monitors for their successful handshakes."""
    context, monitors = sockets.context(), {}
    stack.callback(context.term)
    for listener_name, (principal, connect) in CLIENTS.items():
        client = connect(context, endpoints[listener_name], CurveSecurity(keys, principal, NAMES))
        stack.callback(client.close)
        monitors[listener_name] = client.get_monitor_socket(zmq.EVENT_HANDSHAKE_SUCCEEDED)
        stack.callback(monitors[listener_name].close)
        stack.callback(client.disable_monitor)
    return monitors


def test_cp11_listener_without_an_authenticator_admits_no_client(tmp_path: Path, stack: ExitStack) -> None:
    for key_owner in (A, B, WITNESS, F1, P1):
        keys = new_keys(key_owner, "2026-01-31T12:00:00Z")
        save_secret(tmp_path, keys)
        add_to_allow_list(tmp_path, keys.public)
    processes = {
        principal: Process(tmp_path, principal, stack)
        for principal in {principal for principal, _ in LISTENERS.values()}
    }
    endpoints = {
        listener_name: processes[principal].listen(listener_name) for listener_name, (principal, _) in LISTENERS.items()
    }
    assert endpoints.keys() == set(ROLES.table)
    monitors = connect_clients(tmp_path, endpoints, stack)
    poller = zmq.Poller()
    for monitor in monitors.values():
        poller.register(monitor, zmq.POLLIN)
    assert not poller.poll(1_500), "far longer than a handshake takes"
    for process in processes.values():
        process.start_authenticator()
    while not all(monitor.poll(0) for monitor in monitors.values()):
        for process in processes.values():
            process.loop.turn(Idle())
