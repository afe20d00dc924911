"""The authentication handler (ZAP, ZeroMQ RFC 27), which libzmq consults before it accepts a new peer.

All listeners of a process share the handler and the inbound traffic monitor. A process can host several principals,
each with its own listeners.
"""

from collections import deque
from collections.abc import Callable
from contextlib import suppress
from typing import Final

import zmq

from es.replication.clock_reading import ClockReading
from nodes.keys.principals import Principal
from nodes.process.loop import PollRegistry, drain
from nodes.transport.sockets import PEERS_MAX, Context, bind_authentication_router
from nodes.transport.unread_data_limit import UnreadDataLimiter

VERSION: Final = b"1.0"
DISCONNECT: Final = b"000"
"""An invalid ZAP status, on which libzmq closes the connection, so that the peer reconnects.

No valid status does this. After 400 the peer would never retry, although its key might be allowed a moment later, and
300 leaves the connection open until the handshake timeout.
"""

REFUSAL_DELAY_US: Final = 1_000_000
"""How long a refusal is held back, so that a peer with a refused key cannot keep a process busy with handshakes."""

CURVE: Final = b"CURVE"
ENVELOPE_FRAMES: Final = 2
"""Length of the reply envelope that starts a ZAP request: a routing id and an empty frame."""

Judge = Callable[[str, bytes, str, ClockReading], str | None]
"""Callback (listener name, peer key, address, time) that returns the User-Id, or None to refuse the peer."""


class ZapHandler:
    """Answer ZAP authentication requests and enforce inbound limits for all listeners.

    Create one per process and ZeroMQ context.
    """

    def __init__(self, loop: PollRegistry, context: Context) -> None:
        self.unread_data_limiter = UnreadDataLimiter()
        self._loop = loop
        self._context = context
        self._callbacks: dict[str, Judge] = {}
        self._zap_socket: zmq.Socket[bytes] | None = None
        self._delayed_refusals: deque[tuple[int, tuple[bytes, ...]]] = deque(maxlen=PEERS_MAX)
        """Delayed replies and their due times. If one is dropped, the handshake timeout closes its connection."""
        self.is_refusing_all = False
        """If True, ZAP requests go unanswered and new peers keep waiting.

        A peer sends nothing until it is authenticated, so its first message reaches the next process that binds the
        port.
        """

    def register_callback(self, local_principal: Principal, callback: Judge) -> None:
        """Register the callback that decides which peers may connect to the listeners of `local_principal`."""
        if self._zap_socket is None:
            self._zap_socket = bind_authentication_router(self._context)
            self._loop.register(self._zap_socket, self._on_request)
        self._callbacks[str(local_principal)] = callback

    def deadline(self) -> int | None:
        """Return the time, in µs since boot, at which `tick` is next due, or None."""
        return self._delayed_refusals[0][0] if self._delayed_refusals else None

    def tick(self, now: ClockReading) -> None:
        """Disconnect the refused peers whose delay has expired."""
        while self._delayed_refusals and now.boot_us >= self._delayed_refusals[0][0]:
            self._send(self._delayed_refusals.popleft()[1])

    def close(self) -> None:
        """Stop the traffic monitor and close the ZAP socket. Call this after closing the listeners."""
        self.unread_data_limiter.close()
        if self._zap_socket is not None:
            self._loop.unregister(self._zap_socket)
            self._zap_socket.close()

    def _on_request(self, now: ClockReading) -> None:
        assert self._zap_socket is not None
        for frames in drain(self._zap_socket):
            if self.is_refusing_all:
                continue
            envelope, request = frames[:ENVELOPE_FRAMES], frames[ENVELOPE_FRAMES:]
            self._answer(envelope, request, now)

    def _answer(self, envelope: list[bytes], request: list[bytes], now: ClockReading) -> None:
        """Accept a ZAP request, or schedule its refusal.

        Request: version, request id, domain, address, identity, mechanism, credentials. Reply: version, request id,
        status, text, user id, metadata. The identity is ignored, because the peer chooses it.
        """
        version, request_id, domain, address, _, mechanism, *credentials = request
        assert (version, mechanism, len(credentials)) == (VERSION, CURVE, 1), "expected a ZAP 1.0 request with CURVE"
        listener, _, local_principal = domain.decode().partition(" ")
        user_id = self._callbacks[local_principal](listener, credentials[0], address.decode(), now)
        if user_id is None:
            refusal = *envelope, VERSION, request_id, DISCONNECT, b"not allowed", b"", b""
            self._delayed_refusals.append((now.boot_us + REFUSAL_DELAY_US, refusal))
        else:
            self._send((*envelope, VERSION, request_id, b"200", b"OK", user_id.encode(), b""))

    def _send(self, frames: tuple[bytes, ...]) -> None:
        assert self._zap_socket is not None
        with suppress(zmq.Again):  # the peer has disconnected in the meantime
            self._zap_socket.send_multipart(frames, zmq.NOBLOCK)
