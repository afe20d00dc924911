"""A TCP proxy that simulates network failures in user space, without special privileges."""

from __future__ import annotations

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
        self._tap = tap
        self._target = ("127.0.0.1", target_port)
        self._listener = socket.create_server(("127.0.0.1", 0), backlog=BACKLOG)
        self.port = self._listener.getsockname()[1]
        self._lock = threading.Lock()
        self._connections: set[socket.socket] = set()
        self._is_cut = False
        self._mute_after: bytes | None = None
        self.muted = threading.Event()
        self._passing = {direction: threading.Event() for direction in Direction}
        for forwarding_event in self._passing.values():
            forwarding_event.set()
        self._threads = [threading.Thread(target=self._accept, daemon=True)]
        self._threads[0].start()

    def mute_after(self, marker: bytes) -> None:
        """Drop all replies to all clients once a client has sent the bytes `marker`, which are still forwarded."""
        self._mute_after = marker

    def hold(self, *directions: Direction) -> None:
        """Stall traffic in the given directions and let it flow in the others.

        As with packet loss, connections stay open, and the stalled data is delivered once its direction is released.
        """
        for direction, forwarding_event in self._passing.items():
            if direction in directions:
                forwarding_event.clear()
            else:
                forwarding_event.set()

    def cut(self) -> None:
        """Close all connections and refuse new ones."""
        self._is_cut = True
        self._disconnect_all()

    def restore(self) -> None:
        """Resume normal forwarding after `cut` or `mute_after`.

        Existing connections are closed, because they may have lost data.
        """
        self._mute_after = None
        self.muted.clear()
        self._disconnect_all()
        self._is_cut = False

    def close(self) -> None:
        """Close all connections and join all threads. This method is idempotent."""
        if self._listener.fileno() < 0:
            return
        self.cut()
        self.hold()
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()
        for thread in self._threads:
            thread.join()

    def _disconnect_all(self) -> None:
        with self._lock:
            for connection in self._connections:
                with contextlib.suppress(OSError):
                    connection.shutdown(socket.SHUT_RDWR)

    def _accept(self) -> None:
        while True:
            try:
                client, _ = self._listener.accept()
            except OSError:
                return
            server = socket.socket()
            with self._lock:
                is_refused = self._is_cut or server.connect_ex(self._target) != 0
                if not is_refused:
                    self._connections |= {client, server}
            if is_refused:
                client.close()
                server.close()
                continue
            link = _RelayedConnection(client, server)
            self._threads = [thread for thread in self._threads if thread.is_alive()]
            for direction in Direction:
                thread = threading.Thread(target=self._run, args=(direction, link), daemon=True)
                self._threads.append(thread)
                thread.start()

    def _run(self, direction: Direction, link: _RelayedConnection) -> None:
        with contextlib.suppress(OSError):
            self._pump(direction, link)
        for end in (link.client, link.server):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
        if link.has_both_ended():
            with self._lock:
                self._connections -= {link.client, link.server}
                link.client.close()
                link.server.close()

    def _pump(self, direction: Direction, link: _RelayedConnection) -> None:
        source, target = (link.client, link.server) if direction is Direction.UP else (link.server, link.client)
        while chunk := source.recv(CHUNK_BYTES):
            if direction is Direction.UP and self._mute_after is not None and self._mute_after in chunk:
                self.muted.set()
            self._passing[direction].wait()
            if direction is Direction.UP or not self.muted.is_set():
                target.sendall(self._tap(direction, chunk))


class _RelayedConnection:
    """The two sockets of a relayed connection, and the number of its directions that have finished."""

    def __init__(self, client: socket.socket, server: socket.socket) -> None:
        self.client = client
        self.server = server
        self._lock = threading.Lock()
        self._finished_directions = 0

    def has_both_ended(self) -> bool:
        """Record that one direction has finished, and return True if it was the second."""
        with self._lock:
            self._finished_directions += 1
            return self._finished_directions == 2
