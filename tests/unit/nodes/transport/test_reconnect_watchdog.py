"""The watchdog reconnects in the cases where libzmq would give up permanently."""

import socket as tcp
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial
from pathlib import Path

import pytest

from es.replication.clock_reading import ClockReading
from nodes.keys import principals
from nodes.keys.public_keys import add_to_allow_list, new_keys
from nodes.keys.secret_keys import save_secret
from nodes.process.loop import Loop, Socket
from nodes.transport import sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.authorization import NODES_ALONE
from nodes.transport.curve import CurveSecurity
from nodes.transport.reconnect_watchdog import Reconnector
from ops.lab.drills.tcp_relay import Direction, TcpRelay

NAMES = ("a", "b")
SERVER, OTHER = map(principals.server, NAMES)
GREETING = b"\xff" + bytes(8) + b"\x7f\x03\x00"


class Subscriber:
    """A process that subscribes to one server, and counts the watchdog's reconnections."""

    def __init__(self, keys: Path, stack: ExitStack) -> None:
        for principal in (SERVER, OTHER):
            new_key_pair = new_keys(principal, "2026-01-31T12:00:00Z")
            save_secret(keys, new_key_pair)
            add_to_allow_list(keys, new_key_pair.public)
        self._keys, self._stack = keys, stack
        self.loop, self.context = Loop(), sockets.context()
        stack.callback(self.context.term)
        stack.callback(self.loop.close)
        self.reconnector = Reconnector(self.loop, self.context)
        self.received: list[list[bytes]] = []
        self.reconnects = 0

    def subscribe(self, port: int) -> None:
        sub = sockets.subscribe_to_beacons(
            self.context, f"tcp://127.0.0.1:{port}", SERVER, CurveSecurity(self._keys, OTHER, NAMES)
        )
        self._stack.callback(sub.close)
        self.loop.register(sub, lambda now: self.received.append(sub.recv_multipart()))
        self.reconnector.watch_socket(sub)
        self._stack.callback(self.reconnector.unwatch_socket, sub)

    def serve(self, port: int | None = None) -> Socket:
        """Start the server's beacon publisher and its authenticator."""
        context, security = sockets.context(), CurveSecurity(self._keys, SERVER, NAMES)
        self._stack.callback(context.term)
        self._stack.callback(Authenticator(security, self.loop, context, NODES_ALONE).close)
        pub = sockets.bind_beacon_publisher(context, f"tcp://127.0.0.1:{port or '*'}", security)
        self._stack.callback(pub.close)
        return pub

    def deadline(self) -> int:
        return 0

    def on_turn(self, now: ClockReading) -> None:
        self.reconnects += self.reconnector.tick(now)

    def turn_until(self, condition: Callable[[], object]) -> None:
        """Run the loop until the condition holds. pytest's timeout limits the wait."""
        while not condition():
            self.loop.turn(self)

    def has_reconnected(self, reconnects: int) -> bool:
        return self.reconnects >= reconnects

    def receives(self, pub: Socket) -> bool:
        """Publish a message, run one turn, and return whether anything arrived. Delivery may take several calls."""
        self.received.clear()
        pub.send(b"beat")
        self.loop.turn(self)
        return bool(self.received)


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as exit_stack:
        yield exit_stack


@pytest.fixture
def subscriber(tmp_path: Path, stack: ExitStack) -> Subscriber:
    return Subscriber(tmp_path, stack)


@pytest.mark.slow
@pytest.mark.parametrize(
    "response",
    [
        b"HTTP/1.0 400 Bad Request\r\n\r\n" * 9,
        GREETING + b"NULL".ljust(52, b"\0"),
        GREETING + b"CURVE".ljust(52, b"\0") + b"\x04\x0a\x05ERROR\x03400",
    ],
    ids=["http", "null", "refused for ever"],
)
def test_subscriber_reconnects_after_another_program_answered_on_the_port(
    subscriber: Subscriber, response: bytes
) -> None:
    """Another program may briefly take the port while the server restarts."""
    with tcp.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        subscriber.subscribe(port)
        for reconnects in (1, 2):
            listener.settimeout(0.01)
            raw_peer = None
            while raw_peer is None:
                subscriber.loop.turn(subscriber)
                try:
                    raw_peer, _ = listener.accept()
                except TimeoutError:
                    continue
            with raw_peer:
                raw_peer.sendall(response)
                subscriber.turn_until(partial(subscriber.has_reconnected, reconnects))
    pub = subscriber.serve(port)
    subscriber.turn_until(lambda: subscriber.receives(pub))


def test_subscriber_reconnects_after_a_corrupted_message(subscriber: Subscriber, stack: ExitStack) -> None:
    pub = subscriber.serve()
    corruptions: list[bool] = []

    def change_a_byte(direction: Direction, data: bytes) -> bytes:
        if direction is Direction.UP or not subscriber.received or corruptions:
            return data
        corruptions.append(True)
        return data[:-1] + bytes([data[-1] ^ 1])

    relay = TcpRelay(int(sockets.bound_endpoint(pub).rpartition(":")[2]), change_a_byte)
    stack.callback(relay.close)
    subscriber.subscribe(relay.port)
    subscriber.turn_until(lambda: subscriber.receives(pub))

    def has_recovered() -> bool:
        pub.send(b"changed")  # repeat, because a full queue drops messages
        return subscriber.has_reconnected(1)

    subscriber.turn_until(has_recovered)
    subscriber.turn_until(lambda: subscriber.receives(pub))
    assert (len(corruptions), subscriber.reconnects) == (1, 1)


def test_ordinary_disconnection_is_left_to_libzmq(subscriber: Subscriber, stack: ExitStack) -> None:
    pub = subscriber.serve()
    relay = TcpRelay(int(sockets.bound_endpoint(pub).rpartition(":")[2]))
    stack.callback(relay.close)
    subscriber.subscribe(relay.port)
    for _ in range(3):
        subscriber.turn_until(lambda: subscriber.receives(pub))
        relay.disconnect_and_refuse()
        relay.resume_forwarding()
    subscriber.turn_until(lambda: subscriber.receives(pub))
    assert subscriber.reconnects == 0
