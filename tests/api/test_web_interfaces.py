"""Web interfaces send straight to the primary, and several of them serve one cluster."""

import copy
import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import replace

import pytest
from jinja2 import Environment

from es.log.lmdb_log import DATA_FILE
from nodes.config.web_interfaces import WebInterfaceConfig
from nodes.replication.status_client import fetch_status
from ops.config.directory import load_next_start_config
from ops.config.web_address import local_web_interface
from ops.lab.scratch_directory import find_free_base_port
from ops.services.imports.bulk_submit import BulkSubmission
from ops.web import process, server
from ops.web.live import log_follower
from tests.api.browser import Browser
from tests.api.second_interface import second_interface_behind, second_writer
from tests.api.writing import row
from tests.api.writing import writer as writer
from tests.process.running_cluster import metrics, wait_for
from tests.web.client import Client
from tests.web.in_process import web_server


def accepted_count(http, pattern):
    series = f'aulario_results_total{{faculty="1",pattern="{pattern}",status="ACCEPTED"}}'
    return metrics(http)[series]


def booked_programs(writer):
    return sorted(allocation["program"] for allocation in writer.api.rows("allocations", "--term", writer.term))


def test_bookings_and_imports_bypass_the_faculty_and_count_in_the_interfaces_metrics(api, writer):
    web, faculty = local_web_interface(api.cluster.config).http, api.cluster.config.faculty(1).http
    by_web, by_faculty = accepted_count(web, "web"), accepted_count(faculty, "async")
    assert writer.request("art")["status"] == "ACCEPTED"
    assert writer.send_list([row("Botany", "Tu 8-10")])["counts"] == {"ACCEPTED": 1}
    assert (accepted_count(web, "web"), accepted_count(faculty, "async")) == (by_web + 2, by_faculty)


def test_two_faculties_may_use_one_id_at_the_same_time(writer):
    def book(faculty_id):
        body = {"program": f"Course {faculty_id}", "term": writer.term, "hours": ["MO 08:00-10:00"]}
        return writer.call("PUT", f"/faculties/{faculty_id}/requests/{writer.term}", body)["rooms"]

    with ThreadPoolExecutor(2) as pool:
        first, second = pool.map(book, (1, 2))
    assert sorted(first + second) == ["A-1", "A-2"]


@pytest.mark.parametrize(("step", "status"), [("start", 200), ("send", 409)])
def test_two_imports_through_different_interfaces_never_book_a_row_twice(writer, monkeypatch, step, status):
    """The other import runs after the first was planned: before it starts, or before it sends its row."""

    def interrupt(submission, **options):
        monkeypatch.undo()
        other.send_list([row("Algebra", "Tu 8-10")])
        return getattr(submission, step)(**options)

    with second_writer(writer) as (other, _):
        monkeypatch.setattr(BulkSubmission, step, interrupt)
        reply = writer.send_list([row("Algebra", "Mo 8-10")], status=status)
    assert booked_programs(writer) == ["Algebra"]
    if status == 409:
        assert "a later import" in reply["detail"]


def test_starting_interface_with_peers_has_its_templates_and_refuses_without_waiting(api, writer, monkeypatch):
    monkeypatch.setattr(process, "spans_machines", lambda _: True)
    monkeypatch.setattr(log_follower, "READ_WITHIN_S", 3_600)
    server._template_environment.cache_clear()
    port, other = find_free_base_port(2), copy.copy(api)
    interface = WebInterfaceConfig("b", f"http://127.0.0.1:{port + 1}", port, None, is_required=True)
    other.port, other.url = port, interface.url
    with ExitStack() as running, second_interface_behind():
        running.enter_context(web_server(api.directory, load_next_start_config(api.directory), interface))
        assert other.call("PUT", "/faculties/1/requests/early", {"program": "Art"}, token=writer.token).status == 503
        assert other.send("GET", "/hoy", headers={"Cookie": f"aulario-{port}=session_unknown"}).status == 503
        monkeypatch.delattr(Environment, "compile")
        assert other.send("GET", "/entrar").status == 200


def test_restarted_interface_compiles_no_template_and_backups_omit_its_cache(api, writer, monkeypatch, tmp_path):
    monkeypatch.setattr(process, "spans_machines", lambda _: True)
    server._template_environment.cache_clear()
    with second_writer(writer):
        pass
    server._template_environment.cache_clear()
    monkeypatch.delattr(Environment, "compile")
    with second_writer(writer) as (other, _):
        assert other.api.send("GET", "/entrar").status == 200

    cached_names = {path.name for path in api.directory.glob("cache/*/*")}
    api.run("backup", tmp_path / "backup")
    assert cached_names and cached_names.isdisjoint(path.name for path in tmp_path.rglob("*"))


def test_interface_on_one_machine_reuses_a_page_that_another_process_compiled(api, writer, monkeypatch):
    shutil.rmtree(api.directory / "cache")
    server._template_environment.cache_clear()
    with second_writer(writer) as (other, _):
        assert other.api.send("GET", "/entrar").status == 200
    server._template_environment.cache_clear()
    monkeypatch.delattr(Environment, "compile")
    with second_writer(writer) as (other, _):
        assert other.api.send("GET", "/entrar").status == 200


def test_interface_whose_log_falls_behind_refuses_grant_holders(api, writer, monkeypatch, tmp_path):
    config = api.cluster.config
    writer.request("first")  # its token is in the log from now on
    shutil.copy(config.servers[0].data / DATA_FILE, tmp_path)
    stopped_server = replace(config.servers[0], data=tmp_path)
    stale_config = replace(config, servers=(stopped_server, replace(config.servers[1], data=tmp_path / "b")))
    monkeypatch.setattr(process, "spans_machines", lambda _: True)
    with second_writer(writer, stale_config) as (other, interface):
        browser = Client(interface.url)
        assert (browser.get("/readyz").status, other.api.call("GET", "/rooms", token=writer.token).status) == (200, 200)

        monkeypatch.setattr(type(config.timing), "position_wait_s", 2)
        writer.request("second")
        assert other.api.call("GET", "/rooms", token=writer.token).status == 503
        wait_for(lambda: "behind" in (fetch_status(interface.http)["waits_for"] or ""), "an interface that is behind")
        assert browser.get("/readyz").status == 503
        assert browser.get("/calendario/any.ics").status == 503
        assert browser.get("/entrar").status == 200
        assert metrics(interface.http)["aulario_web_ready"] == 0

        # A link or session may be newer than this interface's log, so a proxy must try another interface.
        assert browser.post("/entrar", {"code": "UNKNOWN"}).status == 503
        headers = {"Origin": interface.url, "Cookie": f"aulario-{interface.port}=session_unknown"}
        assert other.api.send("POST", "/salir", headers=headers).status == 503
        assert Browser(other.api).post("/salir").status == 303, "the console needs no primary"
