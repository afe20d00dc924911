"""Where interfaces do not ask the primary, as with NATS, a cookie keeps a browser from seeing an older state."""

import socket
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection
from http.cookies import SimpleCookie
from threading import Event

import pytest

from ops.web import process
from ops.web.live import log_follower, primary_link
from ops.web.live.log_follower import LogFollower
from ops.web.live.position_tracker import PositionTracker
from tests.api.browser import Browser, new_link
from tests.api.second_interface import second_interface_behind
from tests.process.running_cluster import wait_for
from tests.waiting import WITHIN_S
from tests.web.client import Client


class ProxiedClient(Client):
    """Connects to `port`, whichever address it shows."""

    port = 0

    def _connect(self, address):
        connection = HTTPConnection(address)
        connection.sock = socket.create_connection(("127.0.0.1", self.port), WITHIN_S)
        return connection


@pytest.fixture(scope="module", autouse=True)
def several_machines():
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(process, "spans_machines", lambda _: True)
        patch.setattr(primary_link, "LEVEL_WITHIN_US", 1_000_000_000)  # the lagging interface stays ready
        patch.setattr(PositionTracker, "start", lambda _: None)  # as with NATS
        yield


@pytest.fixture
def page(api):
    page = ProxiedClient(api.url, "en")
    page.port = api.port
    return page


def sign_in(api, page, name):
    code = new_link(Browser(api, "operator:local"), name, "coordinador", 1)
    page.sign_in(f"{api.url}/entrar#{code}")
    return code


def book(page, program):
    page.goto("/pedir?facultad=1")
    page.fill("#programa", program)
    page.fill("#salones", "1")
    page.submit()
    return page.text(".given")


def test_page_of_a_new_booking_waits_for_the_interface_to_catch_up(api, other, page, term, monkeypatch):
    wait_for_seq, is_waiting = LogFollower.wait_for_seq, Event()

    async def report_and_wait(follower, seq):
        is_waiting.set()
        await wait_for_seq(follower, seq)

    sign_in(api, page, term)
    other.wait_for_newest_event()
    with ThreadPoolExecutor(1) as pool:
        with second_interface_behind():
            rooms = book(page, term)
            page.port = other.port
            monkeypatch.setattr(LogFollower, "wait_for_seq", report_and_wait)
            reload = pool.submit(page.reload)
            wait_for(lambda: is_waiting.is_set() or reload.done(), "a request that waits")
        assert reload.result().status == 200
    assert page.text(".given") == rooms


def test_interface_that_stays_behind_answers_503_until_the_cookie_expires(api, other, page, term, monkeypatch):
    code = sign_in(api, page, term)
    other.wait_for_newest_event()
    with second_interface_behind():
        book(page, term)
        cookies = SimpleCookie(page.response.headers["Set-Cookie"])
        page.port = other.port
        monkeypatch.setattr(log_follower, "READ_WITHIN_S", 1)
        assert page.get(page.url).status == 503
        own_link = {"code": code, "to": page.url.removeprefix(api.url)}
        assert page.post("/entrar", own_link).status == 503, "signing in does not wait, and must not lower the position"
        assert other.call("GET", "/rooms").status == 200, "other clients are served"

        [(name, cookie)] = cookies.items()
        assert 0 < int(cookie["max-age"]) <= 60
        del page.cookies[name]
        assert page.get(page.url).status == 404


def test_new_session_is_not_sent_back_to_sign_in(api, other, page, term, monkeypatch):
    with second_interface_behind():
        sign_in(api, page, term)
        page.port = other.port
        monkeypatch.setattr(log_follower, "READ_WITHIN_S", 1)
        assert page.get("/sesion").status == 503
    other.wait_for_newest_event()
    assert page.get("/sesion").status == 204


def test_position_beyond_the_primarys_log_is_ignored(api, page, term, monkeypatch):
    sign_in(api, page, term)
    [name] = SimpleCookie(page.response.headers["Set-Cookie"])
    page.cookies[name] = "999999"
    monkeypatch.setattr(log_follower, "READ_WITHIN_S", 1)
    wait_for(lambda: page.get("/sesion").status == 204, "an answer once the primary has reported its position")
