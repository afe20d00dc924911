"""A TCP proxy that simulates network failures in user space, without special privileges."""

import contextlib
import socket
import threading
from collections.abc import Callable
from enum import Enum
from typing import TypeAlias

CHUNK_BYTES = 65_536
BACKLOG = 64


class Direction(Enum):
    """The direction of traffic: `UP` is from client to server, and `DOWN` is from server to client."""

    UP = "up"
    DOWN = "down"


Tap: TypeAlias = Callable[[Direction, bytes], bytes]
"""Given a direction and the bytes received, returns the bytes to forward."""


def _pass_through(_direction: Direction, data: bytes) -> bytes:
    return data


class TcpRelay:
    """Forward TCP connections from `port` to `target_port` on this host. Call `close` after use.

    `tap` may modify the forwarded bytes. It is called from one thread per connection and direction.
    """

    def __init__(self, target_port: int, tap: Tap = _pass_through) -> None:
        self._transform_chunk = tap
        self._target_address = ("127.0.0.1", target_port)
        self._listener = socket.create_server(("127.0.0.1", 0), backlog=BACKLOG)
        self.port = self._listener.getsockname()[1]
        self._lock = threading.Lock()
        self._connections: set[socket.socket] = set()
        self._is_refusing_connections = False
        self._drop_replies_marker: bytes | None = None
        self.dropping_replies = threading.Event()
        self._direction_open_events = {direction: threading.Event() for direction in Direction}
        for forwarding_event in self._direction_open_events.values():
            forwarding_event.set()
        self._threads = [threading.Thread(target=self._accept_connections, daemon=True)]
        self._threads[0].start()

    def drop_replies_after(self, marker: bytes) -> None:
        """Drop all replies to all clients once a client has sent the bytes `marker`, which are still forwarded."""
        self._drop_replies_marker = marker

    def stall_traffic(self, *directions: Direction) -> None:
        """Stall traffic in the given directions and let it flow in the others.

        As with packet loss, connections stay open, and the stalled data is delivered once its direction is released.
        """
        for direction, forwarding_event in self._direction_open_events.items():
            if direction in directions:
                forwarding_event.clear()
            else:
                forwarding_event.set()

    def disconnect_and_refuse(self) -> None:
        """Close all connections and refuse new ones."""
        self._is_refusing_connections = True
        self._disconnect_all()

    def resume_forwarding(self) -> None:
        """Resume normal forwarding after `disconnect_and_refuse` or `drop_replies_after`.

        Existing connections are closed, because they may have lost data.
        """
        self._drop_replies_marker = None
        self.dropping_replies.clear()
        self._disconnect_all()
        self._is_refusing_connections = False

    def close(self) -> None:
        """Close all connections and join all threads. This method is idempotent."""
        if self._listener.fileno() < 0:
            return
        self.disconnect_and_refuse()
        self.stall_traffic()
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()
        for thread in self._threads:
            thread.join()

    def _disconnect_all(self) -> None:
        with self._lock:
            for connection in self._connections:
                with contextlib.suppress(OSError):
                    connection.shutdown(socket.SHUT_RDWR)

    def _accept_connections(self) -> None:
        while True:
            try:
                client, _ = self._listener.accept()
            except OSError:
                return
            server = socket.socket()
            with self._lock:
                is_refused = self._is_refusing_connections or server.connect_ex(self._target_address) != 0
                if not is_refused:
                    self._connections |= {client, server}
            if is_refused:
                client.close()
                server.close()
                continue
            link = _RelayedConnection(client, server)
            self._threads = [thread for thread in self._threads if thread.is_alive()]
            for direction in Direction:
                thread = threading.Thread(target=self._forward_then_close, args=(direction, link), daemon=True)
                self._threads.append(thread)
                thread.start()

    def _forward_then_close(self, direction: Direction, link: _RelayedConnection) -> None:
        with contextlib.suppress(OSError):
            self._forward_bytes(direction, link)
        for end in (link.client, link.server):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
        if link.finish_direction():
            with self._lock:
                self._connections -= {link.client, link.server}
                link.client.close()
                link.server.close()

    def _forward_bytes(self, direction: Direction, link: _RelayedConnection) -> None:
        source, target = (link.client, link.server) if direction is Direction.UP else (link.server, link.client)
        while chunk := source.recv(CHUNK_BYTES):
            if (
                direction is Direction.UP
                and self._drop_replies_marker is not None
                and self._drop_replies_marker in chunk
            ):
                self.dropping_replies.set()
            self._direction_open_events[direction].wait()
            if direction is Direction.UP or not self.dropping_replies.is_set():
                target.sendall(self._transform_chunk(direction, chunk))


class _RelayedConnection:
    """The two sockets of a relayed connection, and the number of its directions that have finished."""

    def __init__(self, client: socket.socket, server: socket.socket) -> None:
        self.client = client
        self.server = server
        self._lock = threading.Lock()
        self._finished_direction_count = 0

    def finish_direction(self) -> bool:
        """Record that one direction has finished, and return True if it was the second."""
        with self._lock:
            self._finished_direction_count += 1
            return self._finished_direction_count == 2
