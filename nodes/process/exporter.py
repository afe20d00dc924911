"""Serve a process's status, health checks and metrics over HTTP.

    /metrics      Prometheus text, from an explicit registry
    /livez        200 while the process runs its loop
    /readyz       200 if it can serve, else 503
    /status       JSON, one object
    /primary      200 if this node is the active server, else 503 (for load balancers)
    /backup?lag=  200 if it is a backup at most `lag` events behind (default: any), else 503

An application can add JSON documents, which are served with an ETag.

Requests are handled in threads, so scrapes and the event loop never wait for each other. Methods other than GET and
HEAD get 405. There is no authentication, so the number of connections and a request's size and time are limited
(requirement A20).
"""

import io
import json
import math
import sys
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from hashlib import sha256
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from socket import SHUT_RDWR, SO_REUSEADDR, SOL_SOCKET
from socket import socket as tcp_socket
from threading import BoundedSemaphore, Lock, Thread
from typing import Any
from urllib.parse import parse_qs, urlsplit

from prometheus_client import CollectorRegistry, ProcessCollector
from prometheus_client.exposition import CONTENT_TYPE_LATEST, generate_latest
from prometheus_client.registry import Collector

from nodes.process.errors import BindFailed
from nodes.process.host_names import unresolved_names
from nodes.process.jobs import JobMetrics, Jobs
from nodes.process.version import version

CONNECTIONS_MAX = 16
"""Further connections are closed without a response."""

REQUEST_TIMEOUT_S = 2.0
"""Time limit for receiving a request, and again for sending the response."""

REQUEST_BYTES_MAX = 8 << 10
"""Size limit for the request line and headers together."""

QUERY_FIELDS_MAX = 8

Answer = tuple[HTTPStatus, str, bytes]
METHODS = ("GET", "HEAD")
TEXT = "text/plain; charset=utf-8"
JSON = "application/json"
_NOT_ALLOWED = b"only GET and HEAD are answered here\n"


_describe_settings: Callable[[], object] | None = None


def report_settings(describe: Callable[[], object]) -> None:
    """Add the state of this process's settings file to the `/status` of all its exporters."""
    global _describe_settings
    _describe_settings = describe


def _always_true() -> bool:
    return True


def _always_false() -> bool:
    return False


def _never_a_backup(_lag_events: int | None) -> bool:
    return False


def build_registry(*collectors: Collector) -> CollectorRegistry:
    """Return a registry with `collectors` and the standard process metrics (memory, CPU time, open files)."""
    registry = CollectorRegistry()
    ProcessCollector(registry=registry)
    for collector in collectors:
        registry.register(collector)
    return registry


class _SharedMetrics:
    """Collect the metrics once for all scrapes that are waiting.

    A process that resumes after a pause finds many abandoned scrapes in its backlog. Collecting for each of them would
    occupy every connection while the process is busy catching up.
    """

    def __init__(self, registry: CollectorRegistry) -> None:
        self._registry = registry
        self._lock = Lock()
        self._latest_metrics_text = b""
        self._collection_began_s = -math.inf

    def text(self) -> bytes:
        """Return metrics whose collection began after this call did."""
        requested_s = time.monotonic()
        with self._lock:
            if self._collection_began_s <= requested_s:
                began_s = time.monotonic()
                self._latest_metrics_text = generate_latest(self._registry)
                self._collection_began_s = began_s
            return self._latest_metrics_text


class HttpExporter:
    """Serve one process's HTTP endpoints from construction until `close`.

    The callbacks run in the exporter's threads, so they must only read:

    status                returns the JSON object of /status
    ready, live, primary  decide /readyz, /livez and /primary
    backup                returns whether this node is a backup within the given lag in events (None: any lag)
    documents             return the application's JSON documents, by path
    jobs                  returns the background jobs, for /status and /metrics

    With `port` 0 a free port is chosen; see `url`. Raises BindFailed if the port cannot be bound.
    """

    def __init__(
        self,
        host: str,
        port: int,
        *,
        status: Callable[[], Mapping[str, Any]],
        registry: CollectorRegistry,
        ready: Callable[[], bool] = _always_true,
        live: Callable[[], bool] = _always_true,
        primary: Callable[[], bool] = _always_false,
        backup: Callable[[int | None], bool] = _never_a_backup,
        documents: Mapping[str, Callable[[], bytes]] = frozendict(),
        jobs: Jobs | None = None,
    ) -> None:
        self._jobs = jobs
        if jobs is not None:
            registry.register(JobMetrics(jobs))
        self.documents = documents
        self._get_status = status
        self._version = version()
        self._metrics = _SharedMetrics(registry)
        self._is_ready = ready
        self._is_live = live
        self._is_primary = primary
        self._is_backup = backup
        try:
            self._server = _ExporterServer((host, port), _make_handler_class(self))
        except OSError as error:
            raise BindFailed(f"cannot serve HTTP on {host}:{port}: {error.strerror or error}") from None
        self.url = f"http://{host}:{self._server.server_address[1]}"
        self._thread = Thread(target=self._server.serve, name="exporter", daemon=True)
        self._thread.start()

    def close(self) -> None:
        """Stop serving and release the port. Safe to call more than once."""
        self._server.stop()
        self._thread.join(REQUEST_TIMEOUT_S)
        self._server.server_close()

    def answer(self, target: str) -> Answer:
        """Return the status, content type and body for a request target (path and query)."""
        try:
            parts = urlsplit(target)
            query = parse_qs(parts.query, max_num_fields=QUERY_FIELDS_MAX)
        except ValueError as error:
            return HTTPStatus.BAD_REQUEST, TEXT, f"{error}\n".encode()
        match parts.path:
            case "/metrics":
                return HTTPStatus.OK, CONTENT_TYPE_LATEST, self._metrics.text()
            case "/status":
                status = {**self._get_status(), "version": self._version, "unresolved_names": unresolved_names()}
                if self._jobs is not None:
                    status["jobs"] = {name: job.describe() for name, job in self._jobs().items()}
                if _describe_settings is not None:
                    status.setdefault("settings", _describe_settings())
                return HTTPStatus.OK, JSON, json.dumps(status, ensure_ascii=False, default=str).encode()
            case "/livez":
                return _health_response(self._is_live())
            case "/readyz":
                return _health_response(self._is_ready())
            case "/primary":
                return _health_response(self._is_primary())
            case "/backup":
                return self._answer_backup_check(query["lag"][-1] if "lag" in query else None)
        if parts.path in self.documents:
            return HTTPStatus.OK, JSON, self.documents[parts.path]()
        return HTTPStatus.NOT_FOUND, TEXT, b"no such endpoint\n"

    def _answer_backup_check(self, lag: str | None) -> Answer:
        if lag is not None and not (lag.isascii() and lag.isdigit() and len(lag) <= 18):
            return HTTPStatus.BAD_REQUEST, TEXT, b"lag must be a whole number of events\n"
        return _health_response(self._is_backup(None if lag is None else int(lag)))


def _health_response(passed: bool) -> Answer:
    if passed:
        return HTTPStatus.OK, TEXT, b"ok\n"
    return HTTPStatus.SERVICE_UNAVAILABLE, TEXT, b"no\n"


class _BoundedRequestReader(io.RawIOBase):
    """Read one request: raise TimeoutError after REQUEST_TIMEOUT_S, and report EOF after REQUEST_BYTES_MAX."""

    def __init__(self, connection: tcp_socket) -> None:
        self._connection = connection
        self._deadline_s = time.monotonic() + REQUEST_TIMEOUT_S
        self._bytes_left = REQUEST_BYTES_MAX

    @property
    def is_too_long(self) -> bool:
        """Whether the size limit was reached, so the request may be truncated."""
        return self._bytes_left == 0

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        if self.is_too_long:
            return 0
        left_s = self._deadline_s - time.monotonic()
        if left_s <= 0:
            raise TimeoutError("timed out reading the request")
        self._connection.settimeout(left_s)
        count = self._connection.recv_into(memoryview(buffer)[: self._bytes_left])
        self._bytes_left -= count
        return count


def _make_handler_class(exporter: HttpExporter) -> type[BaseHTTPRequestHandler]:
    class Handler(BaseHTTPRequestHandler):
        """Handle one request per connection."""

        server_version = "aulario"
        sys_version = ""

        def setup(self) -> None:
            super().setup()
            self.rfile.close()
            self._request = _BoundedRequestReader(self.connection)
            self.rfile = io.BufferedReader(self._request)

        def parse_request(self) -> bool:
            is_read = super().parse_request()
            self.connection.settimeout(REQUEST_TIMEOUT_S)
            if is_read and self._request.is_too_long:
                self.request_version = self.protocol_version  # a truncated request line may lack the version
                self.send_error(HTTPStatus.REQUEST_HEADER_FIELDS_TOO_LARGE)
                return False
            if is_read and self.command not in METHODS:
                self._respond(HTTPStatus.METHOD_NOT_ALLOWED, TEXT, _NOT_ALLOWED, {"Allow": ", ".join(METHODS)})
                return False
            return is_read

        def do_GET(self) -> None:
            status, content_type, body = exporter.answer(self.path)
            if urlsplit(self.path).path not in exporter.documents:
                self._respond(status, content_type, body)
                return
            tag = f'"{sha256(body).hexdigest()}"'
            if self.headers.get("If-None-Match") == tag:
                status, body = HTTPStatus.NOT_MODIFIED, b""
            self._respond(status, content_type, body, {"ETag": tag})

        def do_HEAD(self) -> None:
            self.do_GET()

        def _respond(
            self, status: HTTPStatus, content_type: str, body: bytes, headers: Mapping[str, str] = frozendict()
        ) -> None:
            self.send_response(status)
            for name, value in headers.items():
                self.send_header(name, value)
            self.send_header("Content-Type", content_type)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            if self.command != "HEAD":
                self.wfile.write(body)

        def log_message(self, format: str, *args: Any) -> None:  # noqa: A002 - http.server's own name
            """Suppress the access log: there may be a scrape every second."""

    return Handler


class _ExporterServer(ThreadingHTTPServer):
    """An HTTP server with one thread per connection, up to CONNECTIONS_MAX."""

    request_queue_size = 64

    def __init__(self, address: tuple[str, int], handler: type[BaseHTTPRequestHandler]) -> None:
        self._connection_slots = BoundedSemaphore(CONNECTIONS_MAX)
        self._is_closing = False
        super().__init__(address, handler)

    def server_bind(self) -> None:
        """Bind without looking up the host's name: a slow resolver must not delay a start."""
        self.socket.setsockopt(SOL_SOCKET, SO_REUSEADDR, 1)
        self.socket.bind(self.server_address)
        self.server_address = self.socket.getsockname()

    def serve(self) -> None:
        """Accept connections until `stop`."""
        while not self._is_closing:
            self.handle_request()

    def stop(self) -> None:
        """Make `serve` return, waking it if it is waiting for a connection in another thread."""
        self._is_closing = True
        with suppress(OSError):
            self.socket.shutdown(SHUT_RDWR)

    def process_request_thread(self, request: Any, client_address: Any) -> None:
        """Handle one connection, or close it if there are too many."""
        if not self._connection_slots.acquire(blocking=False):
            self.shutdown_request(request)
            return
        try:
            super().process_request_thread(request, client_address)
        finally:
            self._connection_slots.release()

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Print the exception to stderr, unless the client just disconnected."""
        if not isinstance(sys.exception(), OSError):
            super().handle_error(request, client_address)
