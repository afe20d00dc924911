"""Until an interface has read the log, no page shows a part of it as if it were the whole."""

import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from copy import copy
from dataclasses import replace
from threading import Event

import pytest
from websockets.exceptions import InvalidStatus
from websockets.sync.client import connect

from es.log.lmdb_log import DATA_FILE
from nodes.config.web_interfaces import WebInterfaceConfig
from ops.lab.scratch_directory import find_free_base_port
from ops.web import process
from ops.web.live import log_follower
from tests.api.browser import Browser
from tests.api.page_routes import PARAMETER, routes_of
from tests.api.second_interface import second_interface_behind
from tests.api.writing import writer as writer
from tests.process.running_cluster import WITHIN_S, wait_for
from tests.web.in_process import web_server

WITHOUT_THE_LOG = {"/entrar", "/entrar/oidc", "/salir", "/idioma", "/sistema"}


@pytest.fixture
def config(api):
    return replace(api.cluster.config, web=replace(api.cluster.config.web, public_timetable=True))


@contextmanager
def interface_of_b(api, config):
    port, other = find_free_base_port(2), copy(api)
    interface = WebInterfaceConfig("b", f"http://127.0.0.1:{port + 1}", port, None, is_required=True)
    other.port, other.url = port, interface.url
    with pytest.MonkeyPatch.context() as patch, web_server(api.directory, config, interface):
        patch.setattr(log_follower, "READ_WITHIN_S", 0)
        yield other


def with_logs_in(config, directory):
    servers = tuple(replace(server, data=directory / server.name) for server in config.servers)
    return replace(config, servers=servers)


@pytest.mark.parametrize("has_peers", [False, True])
def test_every_page_is_unavailable_until_the_log_is_read(api, writer, config, monkeypatch, has_peers):
    monkeypatch.setattr(process, "spans_machines", lambda _: has_peers)
    writer.request("art")
    booking_path = re.search(r"/solicitudes/\d+", Browser(api).page(f"/aulas/buscar?q=Art&periodo={writer.term}"))[0]
    routes = routes_of(process._build_apps(api.directory, config, log_follower.LogFollower(config)))
    assert ("GET", "/horario/semana") in routes
    with ExitStack() as running:
        with second_interface_behind():
            other = running.enter_context(interface_of_b(api, config))
            operator = Browser(other)
            for method, path in routes:
                if path not in WITHOUT_THE_LOG:
                    reply = other.send(method, PARAMETER.sub("1", path), headers=operator.headers)
                    assert (reply.status, "Retry-After" in reply.headers) == (503, True), (method, path)
            assert other.send("GET", "/horario").status == 503
            assert "Refresh" in operator.get(booking_path).headers
            assert "Refresh" not in operator.post("/pedir").headers, "a refresh would discard the form"
            with pytest.raises(InvalidStatus):
                connect(f"ws://127.0.0.1:{other.port}/vivo", additional_headers=operator.headers, proxy=None)
            assert "still reading the log" in operator.page("/sistema")
        wait_for(lambda: other.send("GET", "/readyz").status == 200, "a ready interface")
        assert [operator.get(path).status for path in (booking_path, "/solicitudes/999999")] == [200, 404]
        assert other.send("GET", f"/horario?periodo={writer.term}").status == 200


def test_visitor_of_a_lone_interface_waits_for_the_log(api, config, monkeypatch):
    has_waited, wait_until = Event(), log_follower.LogFollower.wait_until

    async def wait_patiently(follower, condition, *_arguments, **_options):
        if follower.primary.name == "b":
            has_waited.set()
        await wait_until(follower, condition, WITHIN_S)

    with ExitStack() as running, ThreadPoolExecutor(1) as pool:
        with second_interface_behind():
            other = running.enter_context(interface_of_b(api, config))
            monkeypatch.setattr(log_follower.LogFollower, "wait_until", wait_patiently)
            reply = pool.submit(other.send, "GET", "/horario")
            wait_for(lambda: has_waited.is_set() or reply.done(), "the request's arrival")
        assert reply.result().status == 200


def test_new_machine_without_a_log_shows_no_empty_timetable(api, config, monkeypatch, tmp_path):
    monkeypatch.setattr(process, "spans_machines", lambda _: True)
    with interface_of_b(api, with_logs_in(config, tmp_path)) as other:
        assert other.send("GET", "/horario").status == 503


def test_page_says_so_if_the_log_cannot_be_read(api, config, tmp_path):
    (tmp_path / "b").mkdir()
    (tmp_path / "b" / DATA_FILE).write_bytes(b"damaged" * 10_000)
    with interface_of_b(api, with_logs_in(config, tmp_path)) as other:
        operator = Browser(other)
        wait_for(lambda: b"cannot read the log" in operator.get("/hoy").content, "the end of the log's readers")
        assert operator.get("/sistema").status == 200
