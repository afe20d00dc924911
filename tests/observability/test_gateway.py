"""`aulario metrics` gives Prometheus the same targets and metrics as scraping each process directly."""

import asyncio
import json
import socket
from contextlib import closing
from threading import Thread

import pytest
from prometheus_client import CollectorRegistry, Gauge, generate_latest

from nodes.config.cluster import http_address
from nodes.process.exporter import HttpExporter
from ops.chat.bootstrap import ensure_chat_directory
from ops.config.directory import config_in_force, prepare_cluster
from ops.lab.scratch_directory import find_free_base_port
from ops.web import metrics_gateway as gateway_module
from ops.web.metrics_gateway import MetricsGateway
from tests.waiting import WITHIN_S


@pytest.fixture
def config(tmp_path):
    return prepare_cluster(tmp_path, base_port=find_free_base_port(), faculties=1, overrides={})


@pytest.fixture
def gateway(tmp_path, config):
    return MetricsGateway(tmp_path, chat=False)


def get(gateway, path):
    messages = []

    async def send(message):
        messages.append(message)

    scope = {"type": "http", "method": "GET", "path": path, "query_string": b"", "headers": [(b"host", b"box:19690")]}
    asyncio.run(gateway.app(scope, None, send))
    return messages[0]["status"], messages[1]["body"]


def targets(gateway):
    return json.loads(get(gateway, "/targets")[1])


def test_service_discovery_lists_each_process_at_the_gateways_address(gateway, config):
    groups = targets(gateway)
    assert [(group["labels"]["job"], group["labels"]["instance"]) for group in groups] == [
        ("aulario-server", "server-a"),
        ("aulario-server", "server-b"),
        ("aulario-witness", "witness"),
        ("aulario-faculty", "faculty-1"),
        ("aulario-web", "web-a"),
    ]
    assert {(*group["targets"], group["labels"]["cluster"]) for group in groups} == {("box:19690", config.cluster_id)}


def test_added_faculty_becomes_a_scrape_target(gateway, tmp_path):
    with (tmp_path / "aulario.toml").open("a") as file:
        file.write('\n[[faculties]]\nid = 2\nname = "Nursing"\n')
    assert "faculty-2" in [group["labels"]["instance"] for group in targets(gateway)]


def test_chat_servers_are_separate_scrape_targets(config, tmp_path):
    chat = config_in_force(ensure_chat_directory(config, tmp_path))
    labels = [group["labels"] for group in targets(MetricsGateway(tmp_path, chat=True))]
    clusters = [target["cluster"] for target in labels if target["instance"] == "server-a"]
    assert clusters == [config.cluster_id, chat.cluster_id]


def test_a_scrape_returns_the_metrics_of_that_process_only(gateway, config):
    registry = CollectorRegistry()
    Gauge("rsm_epoch", "The epoch.", registry=registry).set(7)
    server_a, server_b, *_ = (group["labels"]["__metrics_path__"] for group in targets(gateway))
    with closing(HttpExporter(*http_address(config.servers[1].http), status=dict, registry=registry)):
        assert get(gateway, server_b) == (200, generate_latest(registry))
        assert get(gateway, server_a) == (502, b"server-a does not respond\n")
        assert get(gateway, f"{server_b}/../status")[0] == 404


def test_a_frozen_process_fails_the_scrape(gateway, config, monkeypatch):
    monkeypatch.setattr(gateway_module, "FETCH_TIMEOUT_S", 0.05)
    with socket.create_server(http_address(config.witness.http)):
        assert get(gateway, f"/metrics/{config.cluster_id}/witness")[0] == 502


def test_a_truncated_response_fails_the_scrape(gateway, config):
    def respond():
        with listener.accept()[0] as connection:
            connection.recv(1024)
            connection.sendall(b"HTTP/1.0 200 OK\r\nContent-Length: 13\r\n\r\nrsm_epoch 1")

    with socket.create_server(http_address(config.witness.http)) as listener:
        listener.settimeout(WITHIN_S)
        thread = Thread(target=respond)
        thread.start()
        assert get(gateway, f"/metrics/{config.cluster_id}/witness")[0] == 502
        thread.join()
