"""A TCP relay can hold back one direction, and delivers the held data later in order."""

import socket
from collections.abc import Iterator
from contextlib import ExitStack
from typing import NamedTuple

import pytest

from ops.lab.drills.tcp_relay import Direction, TcpRelay
from tests.waiting import WITHIN_S


class RelayedConnection(NamedTuple):
    relay: TcpRelay
    client: socket.socket
    server: socket.socket


@pytest.fixture
def connection() -> Iterator[RelayedConnection]:
    """Both ends of a connection through a relay."""
    with ExitStack() as stack:
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(WITHIN_S)
        relay = TcpRelay(listener.getsockname()[1])
        stack.callback(relay.close)
        client = stack.enter_context(socket.create_connection(("127.0.0.1", relay.port), WITHIN_S))
        server = stack.enter_context(listener.accept()[0])
        server.settimeout(WITHIN_S)
        yield RelayedConnection(relay, client, server)


@pytest.mark.parametrize("direction", list(Direction))
def test_holding_one_direction_does_not_block_the_other(connection: RelayedConnection, direction: Direction) -> None:
    held_end, passing_end = (
        (connection.client, connection.server) if direction is Direction.UP else (connection.server, connection.client)
    )
    connection.relay.stall_traffic(direction)
    held_end.sendall(b"later")
    passing_end.sendall(b"now")
    assert held_end.recv(100) == b"now"
    passing_end.setblocking(False)
    with pytest.raises(BlockingIOError):
        passing_end.recv(100)
    passing_end.settimeout(WITHIN_S)
    connection.relay.stall_traffic()
    assert passing_end.recv(100) == b"later"


def test_cutting_the_relay_breaks_the_connection(connection: RelayedConnection) -> None:
    connection.relay.disconnect_and_refuse()
    assert connection.client.recv(100) == b""
    assert connection.server.recv(100) == b""


def test_closing_the_relay_closes_a_held_connection(connection: RelayedConnection) -> None:
    connection.relay.stall_traffic(*Direction)
    connection.client.sendall(b"never mind")
    connection.relay.close()
    assert connection.client.recv(100) == b""
