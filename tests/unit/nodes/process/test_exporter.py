"""The HTTP endpoints of a process, over real connections."""

import json
import socket
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from http.client import HTTPConnection
from itertools import count
from typing import Any

import pytest
from prometheus_client import CollectorRegistry, Gauge

from nodes.config.cluster import http_address
from nodes.process.errors import BindFailed
from nodes.process.exporter import CONNECTIONS_MAX, REQUEST_BYTES_MAX, HttpExporter
from nodes.process.host_names import unresolved_names
from nodes.process.version import version
from tests.waiting import WITHIN_S


class Node:
    def __init__(self) -> None:
        self.is_ready = True
        self.is_primary = False
        self.lag_events: int | None = 3

    def is_backup(self, lag_max: int | None) -> bool:
        return self.lag_events is not None and (lag_max is None or self.lag_events <= lag_max)


@pytest.fixture
def node() -> Node:
    return Node()


@pytest.fixture
def exporter(node: Node) -> Iterator[HttpExporter]:
    registry = CollectorRegistry()
    Gauge("rsm_epoch", "Epoch.", ["node"], registry=registry).labels("a").set(7)
    http_exporter = HttpExporter(
        "127.0.0.1",
        0,
        status=lambda: {"kind": "server", "name": "Año"},
        registry=registry,
        ready=lambda: node.is_ready,
        primary=lambda: node.is_primary,
        backup=node.is_backup,
    )
    yield http_exporter
    http_exporter.close()


def fetch(exporter: HttpExporter, target: str, method: str = "GET") -> tuple[int, str]:
    connection = HTTPConnection(*http_address(exporter.url), timeout=WITHIN_S)
    try:
        connection.request(method, target)
        response = connection.getresponse()
        return response.status, response.read().decode()
    finally:
        connection.close()


def fetch_when_available(exporter: HttpExporter) -> int:
    """Retry /livez, because a handler thread becomes free only shortly after it closes its connection."""
    while True:
        with suppress(ConnectionError):
            return fetch(exporter, "/livez")[0]


def test_metrics_come_only_from_the_given_registry(exporter: HttpExporter) -> None:
    status, text = fetch(exporter, "/metrics")
    assert status == 200
    assert 'rsm_epoch{node="a"} 7.0' in text
    assert "python_info" not in text


def test_status_returns_the_node_status_and_the_version(exporter: HttpExporter) -> None:
    status, text = fetch(exporter, "/status")
    expected = {"kind": "server", "name": "Año", "version": version(), "unresolved_names": unresolved_names()}
    assert (status, json.loads(text)) == (200, expected)


def test_probes_reflect_the_node_state(exporter: HttpExporter, node: Node) -> None:
    assert fetch(exporter, "/livez")[0] == 200
    assert [fetch(exporter, "/readyz")[0], fetch(exporter, "/primary")[0]] == [200, 503]
    node.is_ready, node.is_primary = False, True
    assert [fetch(exporter, "/readyz")[0], fetch(exporter, "/primary")[0]] == [503, 200]


@pytest.mark.parametrize(
    ("query", "expected"),
    [("", 200), ("?lag=3", 200), ("?lag=2", 503), ("?lag=x", 400), ("?lag=-1", 400), ("?lag=" + "9" * 30, 400)],
)
def test_backup_probe_compares_the_lag_with_the_query_parameter(
    exporter: HttpExporter, query: str, expected: int
) -> None:
    assert fetch(exporter, f"/backup{query}")[0] == expected


def test_unknown_path_is_404_and_too_many_parameters_are_400(exporter: HttpExporter) -> None:
    assert fetch(exporter, "/nothing")[0] == 404
    assert fetch(exporter, "/backup?" + "a=1&" * 9)[0] == 400


@pytest.mark.parametrize("target", ["/status", "/primary", "/nothing"])
def test_head_is_get_without_the_body(exporter: HttpExporter, target: str) -> None:
    responses = {}
    for method in ("GET", "HEAD"):
        connection = HTTPConnection(*http_address(exporter.url), timeout=WITHIN_S)
        connection.request(method, target)
        response = connection.getresponse()
        responses[method] = (response.status, response.headers["Content-Type"], response.headers["Content-Length"])
        assert (response.read() == b"") == (method == "HEAD")
        connection.close()
    assert responses["HEAD"] == responses["GET"]


@pytest.mark.parametrize("method", ["POST", "PUT", "DELETE", "OPTIONS", "TRACE", "CONNECT", "get"])
def test_other_methods_are_refused_with_405(exporter: HttpExporter, method: str) -> None:
    connection = HTTPConnection(*http_address(exporter.url), timeout=WITHIN_S)
    connection.request(method, "/status")
    response = connection.getresponse()
    body = response.read().decode()
    connection.close()
    assert (response.status, response.headers["Allow"]) == (405, "GET, HEAD")
    assert response.headers["Content-Type"].startswith("text/plain")
    assert body == "only GET and HEAD are answered here\n"


def test_port_in_use_raises_an_error_that_names_it(exporter: HttpExporter) -> None:
    host, port = http_address(exporter.url)
    with pytest.raises(BindFailed, match=f"cannot serve HTTP on {host}:{port}: Address already in use"):
        HttpExporter(host, port, status=dict[str, Any], registry=CollectorRegistry())


@pytest.mark.parametrize(
    "request_bytes",
    [b"GET /" + b"a" * REQUEST_BYTES_MAX, b"GET /livez HTTP/1.0\r\n" + b"X: y\r\n" * (REQUEST_BYTES_MAX // 6)],
    ids=["request line", "headers"],
)
def test_a_request_that_is_too_long_is_refused(exporter: HttpExporter, request_bytes: bytes) -> None:
    with socket.create_connection(http_address(exporter.url), timeout=WITHIN_S) as connection:
        connection.sendall(request_bytes)
        assert connection.recv(100).startswith(b"HTTP/1.0 431 ")


@pytest.mark.slow
def test_client_that_trickles_bytes_is_disconnected(exporter: HttpExporter) -> None:
    """The timeout applies to the whole request, however short the pauses between bytes are."""
    with socket.create_connection(http_address(exporter.url), timeout=0.05) as connection:
        connection.sendall(b"GET /livez HTTP/1.0\r\n")
        is_open = True
        while is_open:
            try:
                connection.sendall(b"X")
                is_open = connection.recv(1) != b""
            except TimeoutError:
                continue
            except ConnectionError:
                is_open = False


@pytest.mark.slow
def test_slow_clients_are_disconnected_so_that_others_are_served(exporter: HttpExporter) -> None:
    address = http_address(exporter.url)
    slow_connections = [socket.create_connection(address, timeout=WITHIN_S) for _ in range(CONNECTIONS_MAX)]
    try:
        for connection in slow_connections:
            connection.sendall(b"GET /livez HTTP/1.0\r\n")
        assert slow_connections[0].recv(1) == b""
        assert fetch_when_available(exporter) == 200
    finally:
        for connection in slow_connections:
            connection.close()


@pytest.mark.slow
def test_silent_connections_are_closed_even_beyond_the_connection_limit(exporter: HttpExporter) -> None:
    address = http_address(exporter.url)
    silent_connections = [socket.create_connection(address, timeout=WITHIN_S) for _ in range(CONNECTIONS_MAX + 4)]
    try:
        assert all(connection.recv(1) == b"" for connection in silent_connections)  # the server closes each one
        assert fetch_when_available(exporter) == 200
    finally:
        for connection in silent_connections:
            connection.close()


def test_waiting_scrapes_share_one_collection_and_later_ones_get_new_values() -> None:
    collections = count(1)

    def collect_slowly() -> int:
        time.sleep(0.1)
        return next(collections)

    registry = CollectorRegistry()
    Gauge("collection", "The number of this collection.", registry=registry).set_function(collect_slowly)
    with closing(HttpExporter("127.0.0.1", 0, status=dict[str, Any], registry=registry)) as exporter:
        with ThreadPoolExecutor(CONNECTIONS_MAX) as pool:
            bodies = {body for _, _, body in pool.map(exporter.answer, ["/metrics"] * CONNECTIONS_MAX)}
        assert len(bodies) < CONNECTIONS_MAX
        assert exporter.answer("/metrics")[2] not in bodies
