"""Request the `/status` of a server repeatedly, without blocking the caller or starting a thread."""

import math
from socket import create_connection, socket
from typing import Final

from nodes.config.cluster import http_address
from nodes.replication.status_client import STATUS_BYTES_MAX, build_status_request, parse_status
from ops.cluster.status_polling import Plain

POLL_INTERVAL_S: Final = 0.5
CONNECT_TIMEOUT_S: Final = 0.1
"""The server runs on this host, whose kernel accepts the connection even if the server is suspended."""


class StatusSubscription:
    """Poll one server. At most one request is outstanding, so none pile up at a suspended server."""

    def __init__(self, url: str) -> None:
        self._url = url
        self._connection: socket | None = None
        self._response_buffer = b""
        self._last_request_s = -math.inf

    def poll(self, now_s: float, interval_s: float = POLL_INTERVAL_S) -> Plain | None:
        """Return the server's status if a response has arrived since the last call."""
        try:
            if self._connection is not None:
                return self._receive_status(self._connection)
            if now_s >= self._last_request_s + interval_s:
                self._last_request_s = now_s
                self._connection = create_connection(http_address(self._url), CONNECT_TIMEOUT_S)
                self._connection.sendall(build_status_request(self._url))
                self._connection.setblocking(False)
        except BlockingIOError:
            pass  # the response is not complete yet
        except OSError:
            self._disconnect()
        return None

    def _disconnect(self) -> None:
        if self._connection is not None:
            self._connection.close()
        self._connection = None
        self._response_buffer = b""

    def _receive_status(self, connection: socket) -> Plain | None:
        while data := connection.recv(min(STATUS_BYTES_MAX - len(self._response_buffer), 65_536)):
            self._response_buffer += data
        status = parse_status(self._response_buffer)
        self._disconnect()
        return status
