"""An interface that is behind a primary refuses the public timetable, so that a proxy uses another machine."""

from concurrent.futures import ThreadPoolExecutor
from copy import copy
from dataclasses import replace

import pytest

from nodes.config.cluster.model import TimingConfig
from nodes.config.web_interfaces import WebInterfaceConfig
from nodes.replication.status_client import fetch_status
from nodes.rooms.clients.direct import DirectClient
from nodes.rooms.clients.position import position_in
from ops.lab.scratch_directory import find_free_base_port
from ops.web import process
from ops.web.live import log_follower, position_tracker, primary_link
from ops.web.live.position_tracker import PositionTracker
from ops.web.live.primary_link import BEHIND
from tests.api.second_interface import second_interface_behind
from tests.api.writing import writer as writer
from tests.process.running_cluster import metrics, wait_for
from tests.web.in_process import web_server

PAGES = "/horario", "/horario/", "/horario/buscar?q=Art", "/horario/semana?programa=Art"
CALENDAR = "/horario/semana.ics?programa=Art"


@pytest.fixture(params=["positions", "heartbeats"])
def mode(request, monkeypatch):
    """How the interface learns the primary's position. With NATS, it has only heartbeats."""
    if request.param == "heartbeats":
        monkeypatch.setattr(PositionTracker, "start", lambda _: None)


@pytest.fixture
def has_peers():
    return True


@pytest.fixture
def other(api, writer, mode, has_peers, monkeypatch):
    """Yield a client of server b's interface, which has the public timetable."""
    monkeypatch.setattr(process, "spans_machines", lambda _: has_peers)
    config = replace(api.cluster.config, web=replace(api.cluster.config.web, public_timetable=True))
    port, client = find_free_base_port(2), copy(api)
    interface = WebInterfaceConfig("b", f"http://127.0.0.1:{port + 1}", port, None, is_required=True)
    client.port, client.url, client.status_url = port, interface.url, interface.http
    with web_server(api.directory, config, interface):
        wait_for(lambda: status_of(client, "/readyz") == 200, "a ready interface")
        yield client


def status_of(client, path, **headers):
    return client.send("GET", path, headers=headers).status


def refusal_of(client, path):
    """Return a 503, or None. On a busy machine, the primary may be silent for longer than these tests allow."""
    reply = client.send("GET", path)
    return reply if reply.status == 503 else None


def allow_lag(monkeypatch, seconds):
    for module in (primary_link, position_tracker):
        monkeypatch.setattr(module, "LEVEL_WITHIN_US", seconds * 1_000_000)


def fall_behind(other, writer, monkeypatch):
    """Book a room while the interface applies no events, and wait until it reports that it is behind."""
    writer.request("first")
    allow_lag(monkeypatch, 0)
    monkeypatch.setattr(TimingConfig, "position_wait_s", 1)

    def is_behind():
        status_of(other, "/horario")  # a question that began before the wait was shortened could take long to fail
        return fetch_status(other.status_url)["waits_for"] == BEHIND

    wait_for(is_behind, "an interface that is behind")


def test_pages_and_calendars_are_refused_until_the_interface_catches_up(other, writer, monkeypatch):
    with second_interface_behind():
        fall_behind(other, writer, monkeypatch)
        for path in (*PAGES, CALENDAR):
            reply = wait_for(lambda path=path: refusal_of(other, path), f"a refusal of {path}")
            assert "Retry-After" in reply.headers
    wait_for(lambda: status_of(other, "/horario") == 200, "the timetable")


def test_static_files_and_the_choice_of_a_language_are_not_refused(other, writer, monkeypatch):
    form = {"Origin": other.url, "Content-Type": "application/x-www-form-urlencoded"}
    with second_interface_behind():
        fall_behind(other, writer, monkeypatch)
        assert status_of(other, "/horario/static/style.css") == 200
        assert other.send("POST", "/horario/idioma", b"language=en&to=/horario", headers=form).status == 303


@pytest.mark.parametrize("has_peers", [False])
def test_lone_machine_never_refuses(other, writer, monkeypatch):
    with second_interface_behind():
        fall_behind(other, writer, monkeypatch)
        assert status_of(other, "/horario") == 200


def test_brief_lag_is_not_refused(api, other, writer, monkeypatch):
    allow_lag(monkeypatch, 3_600)
    monkeypatch.setattr(TimingConfig, "position_wait_s", 0.5)
    with second_interface_behind():
        writer.request("first")
        # Where the primary is asked, this call fails, so the interface knows that it is behind.
        other.call("GET", "/rooms")
        assert status_of(other, "/horario") == 200


@pytest.mark.parametrize("mode", ["positions"], indirect=True)
def test_visitor_who_waits_in_vain_for_the_log_is_refused(other, writer, monkeypatch):
    """The visitor's wait ends before the interface's own, which must not count as a silent primary."""
    with ThreadPoolExecutor(1) as pool, second_interface_behind():
        writer.request("first")
        pool.submit(other.call, "GET", "/rooms")
        wait_for(lambda: metrics(other.status_url)["aulario_web_lag_events"] > 0, "the primary's answer")
        allow_lag(monkeypatch, 0)
        monkeypatch.setattr(TimingConfig, "position_wait_s", 0.2)
        assert status_of(other, "/horario") == 503


@pytest.mark.parametrize("has_peers", [False])
def test_unconfirmed_timetable_has_the_note_even_if_it_was_cached(other, monkeypatch):
    def has_note():
        return b"out of date" in other.send("GET", "/horario", headers={"Accept-Language": "en"}).content

    wait_for(lambda: not has_note(), "a confirmed timetable")
    monkeypatch.setattr(log_follower, "STARTING_S", 0)
    # As when the network is cut, the local log stays readable, but nothing arrives from a primary.
    monkeypatch.setattr(DirectClient, "first_position_after", lambda *_: None)
    monkeypatch.setattr(position_tracker, "position_in", lambda _: position_in(None))
    wait_for(has_note, "the note")
    guide = other.send("GET", "/horario/ayuda/use/student.md", headers={"Accept-Language": "en"})
    assert (guide.status, b"note warning" in guide.content) == (200, False), "the guide shows no bookings"
