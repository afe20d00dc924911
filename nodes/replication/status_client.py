"""Fetch the `/status` of one process."""

import json
from socket import create_connection
from typing import Any, Final
from urllib.parse import urlsplit

from nodes.config.cluster import http_address
from nodes.process.host_names import FIRST_LOOKUP_S, address_of

STATUS_TIMEOUT_S: Final = 1.0
STATUS_BYTES_MAX: Final = 1 << 20


def fetch_status(url: str) -> dict[str, Any] | None:
    """Return the `/status` of one process, or None if it does not respond within a second."""
    host, port = http_address(url)
    if (address := address_of(host, FIRST_LOOKUP_S)) is None:
        return None
    try:  # importing http.client would take longer than all the requests together
        with create_connection((address, port), STATUS_TIMEOUT_S) as connection, connection.makefile("rb") as answer:
            connection.sendall(build_status_request(url))
            return parse_status(answer.read(STATUS_BYTES_MAX))
    except OSError, ValueError:
        return None


def build_status_request(url: str) -> bytes:
    return f"GET /status HTTP/1.0\r\nHost: {urlsplit(url).netloc}\r\n\r\n".encode()


def parse_status(response: bytes) -> dict[str, Any] | None:
    """Return the JSON object in an HTTP response, or None if it has none."""
    try:
        status = json.loads(response.partition(b"\r\n\r\n")[2])
    except ValueError:
        return None
    return status if isinstance(status, dict) else None
