"""Track a listener's connections with libzmq's socket monitor, including those that fail before authentication."""

import errno
from collections import Counter
from collections.abc import Callable, Collection, Iterable
from typing import NamedTuple, Protocol

import zmq
from zmq.backend import zmq_poll

from es.replication.clock_reading import ClockReading
from nodes.process.loop import Socket, drain, read_clock
from nodes.transport import rejection_log, tcp_inspection
from nodes.transport.connection_limits import ConnectionLimiter, ExcessConnection
from nodes.transport.sockets import HANDSHAKE_IVL_MS, Context, decode_monitor_event, monitor


class _AcceptedConnection(NamedTuple):
    address: str
    accepted_us: int

    @property
    def host(self) -> str:
        return self.address.rpartition(":")[0]


class RejectionCallback(Protocol):
    """Callback that counts and logs a refusal. `key` is the principal and key fingerprint, if known."""

    def __call__(self, reason: str, address: str, key: str | None = None) -> None: ...


class ListenerMonitor:
    """Track the connections of one listening socket by file descriptor.

    `refuse` is called for each connection that fails before authentication or exceeds `bounds`. `on_end(fd)` is called
    for each closed connection and returns whether that connection ever sent a message. `on_peer_closed(fd)` is also
    called, unless this monitor closed the connection.

    libzmq reports successful handshakes without a descriptor, and does not report aborted ones. A connection that
    closes without a reason may therefore have been authenticated, had its key refused, or sent an invalid handshake.
    Its handshake counts as failed if all of these are true:

    - ever since it was accepted, at least one handshake has been unfinished;
    - it never sent a message;
    - it is younger than the handshake timeout.

    A refused key is counted by the authenticator, which knows only the peer's host. For each one, the next failed
    handshake from that host is not counted.
    """

    def __init__(
        self,
        context: Context,
        socket: Socket,
        limiter: ConnectionLimiter,
        refuse: RejectionCallback,
        on_end: Callable[[int], bool],
        on_peer_closed: Callable[[int], None] | None,
    ) -> None:
        self._watched_socket = socket
        self.events = monitor(context, socket)
        self._poll_items = [(self.events, int(zmq.POLLIN))]
        self._report_refusal = refuse
        self._on_connection_end = on_end
        self._on_peer_closed = on_peer_closed
        self._limiter = limiter
        self._open_connections: dict[int, _AcceptedConnection] = {}
        self._evicted_fds: set[int] = set()
        self._shut_down_fds: set[int] = set()
        self._handshake_count = 0
        self._handshaking_fds: set[int] = set()
        self._key_refusals_by_host: Counter[str] = Counter()
        self._failure_reason: str | None = None

    def on_ready(self, now: ClockReading) -> None:
        """Process pending monitor events.

        A single libzmq thread serves the socket, so a failure event is immediately followed by the disconnect event of
        the same connection.
        """
        for frames in drain(self.events):
            event, value = decode_monitor_event(frames)
            if event == zmq.EVENT_ACCEPTED:
                self._open_connections[value] = _AcceptedConnection(tcp_inspection.address_of(value), now.boot_us)
                self._handshake_count += 1
                self._handshaking_fds.add(value)
                self._evict(self._limiter.on_accepted(value, now.boot_us))
            elif event == zmq.EVENT_HANDSHAKE_SUCCEEDED:
                self._end_handshake()
            elif event == zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL:
                self._failure_reason = rejection_log.SILENT if value == errno.EAGAIN else rejection_log.LEFT
            else:
                self._on_connection_closed(value, now)

    def read_connection_events(self) -> None:
        """Process pending monitor events now, without waiting for the event loop."""
        while zmq_poll(self._poll_items, 0):
            self.on_ready(read_clock())

    def is_open(self, fd: int) -> bool:
        """Return whether the connection is open, even if it was accepted before monitoring began."""
        return fd in self._open_connections or tcp_inspection.address_of(fd) != tcp_inspection.UNKNOWN_ADDRESS

    def _on_connection_closed(self, fd: int, now: ClockReading) -> None:
        if fd in self._shut_down_fds:
            self._shut_down_fds.remove(fd)
        elif self._on_peer_closed is not None:
            self._on_peer_closed(fd)
        connection = self._open_connections.pop(fd, None)
        has_sent = self._on_connection_end(fd)
        reason, self._failure_reason = self._failure_reason, None
        self._limiter.on_closed(fd)
        was_evicted, may_have_failed = fd in self._evicted_fds, fd in self._handshaking_fds
        self._evicted_fds.discard(fd)
        self._handshaking_fds.discard(fd)
        if reason is None:
            if was_evicted or has_sent or connection is None or not may_have_failed:
                return
            if now.boot_us - connection.accepted_us >= HANDSHAKE_IVL_MS * 1_000:
                return
            reason = rejection_log.HANDSHAKE
        if connection is not None and self._key_refusals_by_host[connection.host]:
            self._key_refusals_by_host[connection.host] -= 1
            if not self._key_refusals_by_host[connection.host]:
                del self._key_refusals_by_host[connection.host]
        elif not was_evicted:
            self._report_refusal(
                reason, connection.address if connection is not None else tcp_inspection.UNKNOWN_ADDRESS
            )
        self._end_handshake()

    def _end_handshake(self) -> None:
        self._handshake_count = max(self._handshake_count - 1, 0)
        if not self._handshake_count:
            self._handshaking_fds.clear()
            self._key_refusals_by_host.clear()

    def on_key_refused(self, host: str) -> None:
        """Record that the authenticator has counted one of the unfinished handshakes from `host`."""
        self.read_connection_events()
        if self._key_refusals_by_host.total() < self._handshake_count:  # otherwise the peer has already left
            self._key_refusals_by_host[host] += 1

    def record_owner(self, fd: int, owner: str) -> None:
        """Record the owner (key or host) of a connection that sent a message, and close any over the limit."""
        self._evict(self._limiter.record_owner(fd, owner))

    def close_connection(self, fd: int) -> None:
        """Close a connection if it is open.

        Its first message may be read before the monitor reports the connection, so pending events are processed if the
        descriptor is unknown.
        """
        if fd not in self._open_connections:
            self.read_connection_events()
        connection = self._open_connections.get(fd)
        if connection is not None:
            self._shut_down(fd, connection)

    def close_all_except(self, spared: Collection[int]) -> None:
        """Close all connections except those in `spared`. Legitimate peers reconnect immediately."""
        for fd, connection in self._open_connections.items():
            if fd not in spared:
                self._shut_down(fd, connection)

    def _evict(self, excess: Iterable[ExcessConnection]) -> None:
        for fd, owner in excess:
            connection = self._open_connections.get(fd)
            if connection is not None:
                self._evicted_fds.add(fd)
                self._shut_down(fd, connection)
                self._report_refusal(rejection_log.TOO_MANY, connection.address, owner)

    def _shut_down(self, fd: int, connection: _AcceptedConnection) -> None:
        if tcp_inspection.shut_down_connection(fd, connection.address):
            self._shut_down_fds.add(fd)

    def close(self) -> None:
        """Stop monitoring. Call this before closing the listening socket."""
        self._watched_socket.disable_monitor()
        self.events.close()
