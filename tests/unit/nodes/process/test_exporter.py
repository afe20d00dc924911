"""The HTTP endpoints of a process, over real connections."""

from __future__ import annotations

import json
import socket
from collections.abc import Iterator
from contextlib import suppress
from http.client import HTTPConnection
from typing import Any

import pytest
from prometheus_client import CollectorRegistry, Gauge

from nodes.config.cluster import http_address
from nodes.process.errors import BindFailed
from nodes.process.exporter import CONNECTIONS_MAX, REQUEST_BYTES_MAX, HttpExporter
from nodes.process.version import version
from tests.waiting import WITHIN_S


class Node:
    def __init__(self) -> None:
        self.serves = True
        self.leads = False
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
    served = HttpExporter(
        "127.0.0.1",
        0,
        status=lambda: {"kind": "server", "name": "Año"},
        registry=registry,
        ready=lambda: node.serves,
        primary=lambda: node.leads,
        backup=node.is_backup,
    )
    yield served
    served.close()


def ask(exporter: HttpExporter, target: str, method: str = "GET") -> tuple[int, str]:
    connection = HTTPConnection(*http_address(exporter.url), timeout=WITHIN_S)
    try:
        connection.request(method, target)
        response = connection.getresponse()
        return response.status, response.read().decode()
    finally:
        connection.close()


def ask_once_there_is_room(exporter: HttpExporter) -> int:
    """A thread is free soon after its client was told that it is over."""
    while True:
        with suppress(ConnectionError):
            return ask(exporter, "/livez")[0]


def test_metrics_come_from_the_registry_given_and_from_no_other(exporter: HttpExporter) -> None:
    status, text = ask(exporter, "/metrics")
    assert status == 200
    assert 'rsm_epoch{node="a"} 7.0' in text
    assert "python_info" not in text


def test_status_is_the_object_and_the_version(exporter: HttpExporter) -> None:
    status, text = ask(exporter, "/status")
    assert (status, json.loads(text)) == (200, {"kind": "server", "name": "Año", "version": version()})


def test_probes_follow_the_node(exporter: HttpExporter, node: Node) -> None:
    assert ask(exporter, "/livez")[0] == 200
    assert [ask(exporter, "/readyz")[0], ask(exporter, "/primary")[0]] == [200, 503]
    node.serves, node.leads = False, True
    assert [ask(exporter, "/readyz")[0], ask(exporter, "/primary")[0]] == [503, 200]


@pytest.mark.parametrize(
    ("query", "expected"),
    [("", 200), ("?lag=3", 200), ("?lag=2", 503), ("?lag=x", 400), ("?lag=-1", 400), ("?lag=" + "9" * 30, 400)],
)
def test_backup_answers_by_lag(exporter: HttpExporter, query: str, expected: int) -> None:
    assert ask(exporter, f"/backup{query}")[0] == expected


def test_only_what_there_is(exporter: HttpExporter) -> None:
    assert ask(exporter, "/nothing")[0] == 404
    assert ask(exporter, "/backup?" + "a=1&" * 9)[0] == 400


@pytest.mark.parametrize("target", ["/status", "/primary", "/nothing"])
def test_head_is_get_without_the_body(exporter: HttpExporter, target: str) -> None:
    told = {}
    for method in ("GET", "HEAD"):
        connection = HTTPConnection(*http_address(exporter.url), timeout=WITHIN_S)
        connection.request(method, target)
        response = connection.getresponse()
        told[method] = (response.status, response.headers["Content-Type"], response.headers["Content-Length"])
        assert (response.read() == b"") == (method == "HEAD")
        connection.close()
    assert told["HEAD"] == told["GET"]


@pytest.mark.parametrize("method", ["POST", "PUT", "DELETE", "OPTIONS", "TRACE", "CONNECT", "get"])
def test_any_other_method_is_refused_in_one_plain_sentence(exporter: HttpExporter, method: str) -> None:
    connection = HTTPConnection(*http_address(exporter.url), timeout=WITHIN_S)
    connection.request(method, "/status")
    response = connection.getresponse()
    said = response.read().decode()
    connection.close()
    assert (response.status, response.headers["Allow"]) == (405, "GET, HEAD")
    assert response.headers["Content-Type"].startswith("text/plain")
    assert said == "only GET and HEAD are answered here\n"


def test_a_port_in_use_is_one_sentence(exporter: HttpExporter) -> None:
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


def test_a_client_that_sends_a_byte_now_and_then_is_not_waited_for(exporter: HttpExporter) -> None:
    """However short its pauses are."""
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


def test_slow_clients_hold_up_nobody_for_long(exporter: HttpExporter) -> None:
    address = http_address(exporter.url)
    slow = [socket.create_connection(address, timeout=WITHIN_S) for _ in range(CONNECTIONS_MAX)]
    try:
        for connection in slow:
            connection.sendall(b"GET /livez HTTP/1.0\r\n")
        assert slow[0].recv(1) == b""
        assert ask_once_there_is_room(exporter) == 200
    finally:
        for connection in slow:
            connection.close()


def test_connections_are_bounded_and_those_that_say_nothing_are_ended(exporter: HttpExporter) -> None:
    address = http_address(exporter.url)
    silent = [socket.create_connection(address, timeout=WITHIN_S) for _ in range(CONNECTIONS_MAX + 4)]
    try:
        assert all(connection.recv(1) == b"" for connection in silent)  # every one is ended by the server
        assert ask_once_there_is_room(exporter) == 200
    finally:
        for connection in silent:
            connection.close()
