"""Close connections that deliver more unread data than a well-behaved peer could have in flight.

libzmq limits the size of a frame and the number of queued messages. But it buffers a message with endlessly many frames
without limit, and a publisher stores every subscription. This module therefore checks the kernel's count of bytes
received per connection. A well-behaved peer is subject to backpressure: everything it sent since its last message was
read fits in the connection's queue and the kernel's buffers. ZMTP heartbeats (PING) never reach the application, so
traffic up to their rate is not counted.

The check runs in its own thread, because libzmq processes subscriptions inside a call from the event loop, and that
call does not return while subscriptions keep arriving.
"""

import os
import time
from collections import deque
from collections.abc import Iterable
from mmap import PAGESIZE
from pathlib import Path
from threading import Event, Thread
from typing import Final, NamedTuple, Protocol

import zmq

from es.file_descriptors import call_with_spare_descriptors
from nodes.process.loop import Socket
from nodes.transport import tcp_inspection
from nodes.transport.sockets import bound_endpoint

CHECK_S: Final = 1.0
GROWTH_CHECK_S: Final = 0.25
GROWTH_BYTES: Final = 1 << 20
"""Connections are checked every CHECK_S, or sooner if memory grows by GROWTH_BYTES within GROWTH_CHECK_S."""

SUBSCRIBER_BYTES_MAX: Final = 8 << 10
"""Inbound limit for subscribers. A handshake takes less than 1 KiB, a subscription less than 100 bytes."""

HEARTBEATS_BYTES_PER_S: Final = 64 << 10
"""Allowance for ZMTP heartbeats. libzmq sends at most one per millisecond, of less than 64 bytes."""

ENDED_MAX: Final = 10_000
"""Maximum number of closed connections waiting to be logged."""

_DESCRIPTORS: Final = "/proc/self/fd"
_MEMORY: Final = Path("/proc/self/statm")
_KERNEL_MAX: Final = Path("/proc/sys/net/ipv4/tcp_rmem")
_KERNEL_BYTES: Final = 64 << 20
"""Assumed maximum TCP receive buffer if the kernel setting cannot be read."""

_ENVELOPE_BYTES: Final = 256
"""Overhead of a message beyond its payload frame: an empty frame, plus CURVE and ZMTP framing for both."""

_UNCOUNTED: Final = 3
"""Messages in flight beyond a full queue: one prefetched by the socket, one in the decoder, and one partial."""


class MonitoredListener(Protocol):
    """The interface that the traffic monitor needs from a listener.

    `receives_messages` is True if the listener receives more than subscriptions. `active_fds` holds the descriptors
    from which a message was read since the last check.
    """

    name: str
    socket: Socket
    receives_messages: bool
    active_fds: set[int]

    def owner_of(self, fd: int) -> str | None: ...


class DroppedConnection(NamedTuple):
    """A connection closed for exceeding its limit: the listener name, the peer's address, and its owner if known."""

    listener_name: str
    address: str
    owner: str | None


class _MonitoredPort(NamedTuple):
    listener: MonitoredListener
    bytes_max: int
    dropped_connections: deque[DroppedConnection]


def unread_bytes_max(socket: Socket) -> int:
    """Return the most bytes that a well-behaved connection can receive between two reads of a message."""
    messages = int(socket.get(zmq.RCVHWM))
    frame = int(socket.get(zmq.MAXMSGSIZE))
    assert messages > 0 and frame > 0, "a listener must set RCVHWM and MAXMSGSIZE"
    return (messages + _UNCOUNTED) * (frame + _ENVELOPE_BYTES) + _kernel_bytes_max()


def _kernel_bytes_max() -> int:
    try:
        return int(_KERNEL_MAX.read_text().split()[2])
    except OSError, ValueError, IndexError:
        return _KERNEL_BYTES


class UnreadDataLimiter:
    """Monitor the inbound traffic on all listeners of one process, in a background thread, until `close`."""

    def __init__(self) -> None:
        self._ports: dict[int, _MonitoredPort] = {}
        self._accounted_bytes: dict[int, int] = {}
        self._last_check_s = time.monotonic()
        self._closed = Event()
        self._thread: Thread | None = None

    def add(self, listener: MonitoredListener, dropped: deque[DroppedConnection]) -> None:
        """Start monitoring a listener, if it uses TCP. Connections that get closed are appended to `dropped`."""
        port = _port_of(listener.socket)
        if port is not None:
            bytes_max = unread_bytes_max(listener.socket) if listener.receives_messages else SUBSCRIBER_BYTES_MAX
            self._ports = {**self._ports, port: _MonitoredPort(listener, bytes_max, dropped)}
        if self._thread is None:
            self._thread = Thread(target=self._run, name="inbound bounds", daemon=True)
            self._thread.start()

    def unwatch_listener(self, listener: MonitoredListener) -> None:
        """Stop monitoring a listener."""
        self._ports = {number: port for number, port in self._ports.items() if port.listener is not listener}

    def close(self) -> None:
        """Stop the background thread."""
        self._closed.set()
        if self._thread is not None:
            self._thread.join()

    def check(self) -> None:
        """Close the connections that currently exceed their limit."""
        ports = self._ports
        active_fds = set[int]()
        for port in ports.values():
            listener_fds = port.listener.active_fds
            port.listener.active_fds = set()
            active_fds |= listener_fds
        before_s = self._last_check_s
        self._last_check_s = time.monotonic()
        heartbeats_bytes = int((self._last_check_s - before_s) * HEARTBEATS_BYTES_PER_S)
        before, self._accounted_bytes = self._accounted_bytes, {}
        for fd in _open_descriptors():
            received_bytes = tcp_inspection.received_bytes(fd)
            if received_bytes is None:
                continue
            accounted = before.get(fd, 0)
            if accounted > received_bytes:  # the descriptor was reused by another connection
                accounted = 0
            accounted = received_bytes if fd in active_fds else min(accounted + heartbeats_bytes, received_bytes)
            self._accounted_bytes[fd] = accounted
            if received_bytes - accounted > SUBSCRIBER_BYTES_MAX:  # the smallest limit of any listener
                listener_port = ports.get(tcp_inspection.local_port(fd) or 0)
                if listener_port is not None and received_bytes - accounted > listener_port.bytes_max:
                    _disconnect(fd, listener_port)

    def _run(self) -> None:
        with _MEMORY.open("rb", buffering=0) as memory:
            resident_bytes = 0
            while not self._closed.wait(GROWTH_CHECK_S):
                before = resident_bytes
                resident_bytes = int(os.pread(memory.fileno(), 64, 0).split()[1]) * PAGESIZE
                if resident_bytes > before + GROWTH_BYTES or time.monotonic() >= self._last_check_s + CHECK_S:
                    self.check()


def _disconnect(fd: int, port: _MonitoredPort) -> None:
    address = tcp_inspection.address_of(fd)
    owner = port.listener.owner_of(fd)
    if tcp_inspection.shut_down_connection(fd, address):
        port.dropped_connections.append(DroppedConnection(port.listener.name, address, owner))


def _open_descriptors() -> Iterable[int]:
    try:
        return map(int, call_with_spare_descriptors(lambda: os.listdir(_DESCRIPTORS)))
    except OSError:  # out of descriptors; retry at the next check
        return ()


def _port_of(socket: Socket) -> int | None:
    scheme, _, remainder = bound_endpoint(socket).partition("://")
    return int(remainder.rpartition(":")[2]) if scheme == "tcp" else None
