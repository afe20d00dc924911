"""Accept the web interface's connections, and bound their number and the time for a request.

uvicorn has no deadline for a request, and sees a TLS connection only after its handshake. At its own limit, it refuses
new visitors instead of closing idle connections.
"""

import asyncio
import fcntl
import resource
import socket
import ssl
import sys
import termios
from asyncio.sslproto import SSLProtocol
from collections import OrderedDict
from collections.abc import Callable
from contextlib import suppress
from http import HTTPStatus
from typing import Any, Final

from uvicorn.protocols.http.h11_impl import H11Protocol
from uvicorn.protocols.websockets.websockets_sansio_impl import WebSocketsSansIOProtocol

from es.file_descriptors import RESERVED, available_descriptors
from ops.web.render_throttle import RenderThrottle
from ops.web.request_limits import ADDRESS_BYTES_MAX

CONNECTIONS_MAX: Final = 4_000
REQUEST_WITHIN_S: Final = 30
BYTES_PER_EXTRA_S: Final = 1_000
"""An upload may take longer than `REQUEST_WITHIN_S` if it keeps up this rate."""

HEAD_BYTES_MAX: Final = ADDRESS_BYTES_MAX + 16_000
"""The limit for an address and its headers together, above which the request is not even parsed."""

_UNREAD_RESPONSE_MS: Final = 60_000
_BACKLOG: Final = 2_048
_ACCEPTS_PER_TURN: Final = 16
_TLS_BUFFER_BYTES: Final = 17 << 10
"""Enough for one TLS record. asyncio's default is 256 KB for every connection."""


class _ClientSocket(socket.socket):
    """A socket that reports its closing, whether TLS, HTTP or a WebSocket has it by then."""

    on_close: Callable[[socket.socket], object]

    def close(self) -> None:
        self.on_close(self)
        super().close()


class _HttpConnection(H11Protocol):
    on_activity: Callable[[], None]
    request_deadline_s: float | None = None
    _is_websocket = False

    @property
    def is_waiting_for_client(self) -> bool:
        """Whether the connection is idle, or has only a part of a request."""
        if self._is_websocket:
            return False
        if self.cycle is None or self.cycle.response_complete:
            return True
        return self.cycle.more_body and not self.flow.read_paused

    def data_received(self, data: bytes) -> None:
        self.on_activity()
        if self.request_deadline_s is not None:
            extended_s = self.request_deadline_s + len(data) / BYTES_PER_EXTRA_S
            self.request_deadline_s = min(extended_s, self.loop.time() + REQUEST_WITHIN_S)
        super().data_received(data)

    def on_response_complete(self) -> None:
        self.on_activity()
        self.request_deadline_s = None
        super().on_response_complete()

    def send_400_response(self, msg: str) -> None:
        # uvicorn calls this while it handles h11's error, and has one message for all causes.
        if getattr(sys.exception(), "error_status_hint", None) == HTTPStatus.REQUEST_HEADER_FIELDS_TOO_LARGE:
            msg = f"the address and headers are longer than {HEAD_BYTES_MAX:,} bytes; shorten them"
        super().send_400_response(msg)

    def handle_websocket_upgrade(self, event: Any) -> None:
        self._is_websocket = True
        super().handle_websocket_upgrade(event)


class WebSocketConnection(WebSocketsSansIOProtocol):
    def shutdown(self) -> None:
        # If the page has just closed the WebSocket, uvicorn would raise InvalidState and abort the server's shutdown.
        if not self.transport.is_closing():
            super().shutdown()


class HttpConnectionLimiter:
    """Serve listening sockets with uvicorn's HTTP protocol, which gets the `protocol_arguments`."""

    def __init__(self, render_throttle: RenderThrottle, **protocol_arguments: Any) -> None:
        self._render_throttle = render_throttle
        self._loop = asyncio.get_running_loop()
        self._protocol_arguments = protocol_arguments
        self._listeners: dict[socket.socket, Callable[[], ssl.SSLContext] | None] = {}
        self._handshakes: set[asyncio.Task[None]] = set()
        self._connections: OrderedDict[socket.socket, _HttpConnection] = OrderedDict()
        """The least recently active connection comes first."""
        files_max = available_descriptors() + RESERVED
        resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
        self._connections_max = min(CONNECTIONS_MAX, files_max * 3 // 4)  # answering needs files too
        SSLProtocol.max_size = _TLS_BUFFER_BYTES

    def serve(self, listener: socket.socket, get_tls_context: Callable[[], ssl.SSLContext] | None = None) -> None:
        """Accept connections. For HTTPS, `get_tls_context` is called for each of them."""
        listener.setblocking(False)
        listener.listen(_BACKLOG)
        self._listeners[listener] = get_tls_context
        self._resume_accepting(listener)

    def close(self) -> None:
        """Stop accepting. uvicorn closes the established connections."""
        for listener in self._listeners:
            self._loop.remove_reader(listener)
            listener.close()
        self._listeners.clear()

    def close_overdue(self) -> None:
        """Close the connections whose request is overdue. Call this once a second."""
        now_s = self._loop.time()
        for client, connection in list(self._connections.items()):
            # Between two requests, uvicorn's keep-alive timeout applies instead.
            if connection.timeout_keep_alive_task is not None or not connection.is_waiting_for_client:
                connection.request_deadline_s = None
            elif connection.request_deadline_s is None:
                connection.request_deadline_s = now_s + REQUEST_WITHIN_S
            elif connection.request_deadline_s < now_s:
                self._disconnect(client)

    def _resume_accepting(self, listener: socket.socket) -> None:
        if listener in self._listeners:
            self._loop.add_reader(listener, self._accept, listener)

    def _accept(self, listener: socket.socket) -> None:
        for _ in range(_ACCEPTS_PER_TURN):
            try:
                accepted, _address = listener.accept()
            except BlockingIOError, ConnectionError:
                return
            except OSError:  # out of files or memory, so trying again at once would spin
                self._loop.remove_reader(listener)
                self._loop.call_later(0.1, self._resume_accepting, listener)
                return
            if len(self._connections) < self._connections_max or self._close_oldest_idle():
                get_tls_context = self._listeners[listener]
                tls = get_tls_context() if get_tls_context else None
                self._add(_ClientSocket(fileno=accepted.detach()), tls)
            else:
                accepted.close()

    def _add(self, client: _ClientSocket, tls: ssl.SSLContext | None) -> None:
        connection = self._connections[client] = _HttpConnection(**self._protocol_arguments)
        connection.on_activity = lambda: self._mark_active(client)
        client.on_close = lambda closed: self._connections.pop(closed, None)
        if client.family != socket.AF_UNIX:
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, _UNREAD_RESPONSE_MS)

        # A proxy opens a connection for each request of the staff, and the path is unknown until the handshake ends.
        end_priority = self._render_throttle.begin_priority()

        async def connect() -> None:
            try:
                await self._loop.connect_accepted_socket(lambda: connection, client, ssl=tls)
            except OSError as error:
                # The handshake failed, and asyncio has closed the socket. The traceback is part of a reference
                # cycle, which would keep the TLS buffers until the next full garbage collection.
                error.__traceback__ = None
            finally:
                end_priority()

        task = self._loop.create_task(connect())
        self._handshakes.add(task)
        task.add_done_callback(self._handshakes.discard)

    def _mark_active(self, client: socket.socket) -> None:
        if client in self._connections:
            self._connections.move_to_end(client)

    def _close_oldest_idle(self) -> bool:
        """Make room for a connection, and return False if all of them are busy."""
        for _ in range(len(self._connections)):
            client, connection = next(iter(self._connections.items()))
            if connection.is_waiting_for_client and not _has_unsent_bytes(client):
                self._disconnect(client)
                return True
            self._mark_active(client)
        return False

    def _disconnect(self, client: socket.socket) -> None:
        del self._connections[client]
        with suppress(OSError):
            client.shutdown(socket.SHUT_RDWR)  # its transport then reads the end of the stream, and closes it


def _has_unsent_bytes(client: socket.socket) -> bool:
    """Return whether a download is still in progress. For uvicorn, it is complete once it is buffered."""
    return any(fcntl.ioctl(client, termios.TIOCOUTQ, bytes(4)))
