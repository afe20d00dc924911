"""A client's socket to one server, and the replies that may still arrive on it."""

from collections.abc import Callable, Sequence
from typing import Final

import zmq

from es.replication.clock_reading import ClockReading
from nodes.process.loop import Loop, Socket, drain
from nodes.rooms import principals, wire
from nodes.rooms.clients.auth_monitor import AuthMonitor
from nodes.rooms.clients.call import PendingCall, ServerAnswer
from nodes.rooms.wire.messages import DroppedMessage, InvalidMessage, Res, ServerRequest
from nodes.transport import sockets
from nodes.transport.encoding import ARRAY_NODES_MAX, Encoding, pack_payloads
from projections.rooms.commands import ACK_TIMEOUT, Answer, Proposal, Reserve

IDS_MAX: Final = 10_000
"""A link that tracks this many transaction ids takes no new request, and is closed once it is idle."""


class ServerLink:
    """A socket that is opened on demand, and replaced when its connection is lost, so that `awaited` stays exact."""

    on_reply: Callable[[ServerLink, ServerAnswer, int], None]
    on_lost: Callable[[ServerLink], None]
    """The channel sets both. `on_lost` is called before `awaited` is cleared."""

    def __init__(
        self, server: str, endpoint: str, loop: Loop, context: sockets.Context, security: sockets.SocketSecurity
    ) -> None:
        self.server = server
        self.endpoint = endpoint
        self._loop = loop
        self._context = context
        self._security = security
        self.awaited: dict[str, list[ServerRequest]] = {}
        """The attempts whose replies may still arrive, by transaction id."""
        self._holds: dict[str, int] = {}
        """The faculty of each proposal whose expiry the server may report on this connection, by transaction id."""
        self._socket: Socket | None = None
        self._monitor: AuthMonitor | None = None
        self._opened_us = self.listening_us = 0
        """When the socket was opened, and when a process was last seen to listen at the endpoint."""

    @property
    def is_established(self) -> bool:
        return self._socket is not None and self._monitor is not None and self._monitor.was_let_in

    @property
    def is_key_rejected(self) -> bool:
        return self._monitor is not None and self._monitor.is_refused

    @property
    def is_full(self) -> bool:
        return len(self.awaited) + len(self._holds) >= IDS_MAX

    def can_carry(self, request: ServerRequest) -> bool:
        """Return whether no reply to an earlier message could be mistaken for the reply to `request`."""
        if request.transaction_id in self.awaited or self.is_full:
            return False
        holder = self._holds.get(request.transaction_id)
        # A notice that the proposal has expired is also the right reply to its faculty's retry or answer.
        return holder is None or (isinstance(request, Reserve | Answer) and request.faculty_id == holder)

    def connect(self, now_us: int) -> None:
        """Open the socket if necessary. Call this repeatedly while a request needs the server."""
        age_ms = (now_us - self._opened_us) // 1_000
        if self._socket is not None and self._monitor is not None:
            if self._monitor.was_there:
                self.listening_us = now_us
            elif age_ms >= sockets.CONNECT_TIMEOUT_MS:  # a new socket avoids libzmq's growing pauses between attempts
                self.close()
                self._monitor = None
            else:
                sockets.follow_host_name(self._socket)
        if self._socket is not None or age_ms < sockets.RECONNECT_IVL_MS:
            return
        self._opened_us = now_us
        try:
            self._socket, self._events = sockets.connect_monitored_dealer(
                self._context, self.endpoint, principals.server(self.server), self._security
            )
        except zmq.ZMQError:  # out of file descriptors
            return
        self._monitor = AuthMonitor(self._events, previous=self._monitor)
        self._loop.register(self._socket, self._read_replies)
        self._loop.register(self._events, self._read_events)

    def send(self, calls: Sequence[PendingCall]) -> None:
        """Send the requests of calls, in order, on the established connection."""
        assert self._socket is not None
        for call in calls:
            self.awaited.setdefault(call.request.transaction_id, []).append(call.request)
        encoded = [call.encoded for call in calls]
        try:
            # A server drops an array with too many values, and each value takes at least one byte.
            for payload in pack_payloads(encoded, Encoding.MSGPACK, lone_as_array=True, bytes_max=ARRAY_NODES_MAX):
                sockets.send_parts(self._socket, b"", payload)
        except zmq.Again:  # the server has not read thousands of messages, or the connection has just failed
            self.close()

    def close(self) -> None:
        if self._socket is not None and self._monitor is not None:
            self._loop.unregister(self._socket)
            self._loop.unregister(self._events)
            self._socket.close()
            self._monitor.close()
            self.on_lost(self)
            self._socket, self.awaited, self._holds = None, {}, {}

    def _read_events(self, now: ClockReading) -> None:
        assert self._monitor is not None
        self._monitor.read_connection_events()
        if self._monitor.has_disconnected:
            self.listening_us = now.boot_us
            self._read_replies(now)
            self.close()

    def _read_replies(self, now: ClockReading) -> None:
        assert self._socket is not None
        for frames in drain(self._socket):
            for reply in wire.decode_any_reply(frames[-1]).messages:
                if not isinstance(reply, DroppedMessage | InvalidMessage) and self._match_reply(reply):
                    self.on_reply(self, reply, now.boot_us)

    def _match_reply(self, reply: ServerAnswer) -> bool:
        """Remove the attempt that a reply answers from `awaited`, and return whether there was one."""
        attempts = self.awaited.get(reply.transaction_id)
        if isinstance(reply, Res) and reply.receipt is not None:
            had_hold = self._holds.pop(reply.transaction_id, None) is not None
            if had_hold and reply.code == ACK_TIMEOUT:  # this may be the unrequested notice, so a reply may follow
                return attempts is not None
        if attempts is None:
            return False
        request = attempts.pop()
        if isinstance(reply, Proposal) and isinstance(request, Reserve):
            self._holds[reply.transaction_id] = request.faculty_id
        if not attempts:
            del self.awaited[reply.transaction_id]
        return True
