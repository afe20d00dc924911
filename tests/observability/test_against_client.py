"""The failover times and latencies in the metrics and on the system page agree with what a client measured.

This is the only test in the folder that depends on real timing. test_live.py checks that the dashboards show the values
of the metrics. To print the figures, run it with `pytest -s`.
"""

import math
import os
import re
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from html import unescape
from itertools import pairwise
from threading import Event
from typing import NamedTuple

import pytest

from nodes.replication.status_client import fetch_status
from nodes.rooms import principals
from nodes.rooms.clients.program_client import AdaptiveTimeout, ask
from nodes.rooms.wire.messages import ProgramRequest
from nodes.transport.curve import security_of
from nodes.transport.sockets import context
from tests.api.browser import Browser
from tests.api.client import running_api
from tests.observability.live_figures import TOLERANCE_S, failover_wait_s
from tests.process.running_cluster import POLL_S, last_failover_s, metrics, wait_for, wait_for_exit
from tests.waiting import WITHIN_S

pytestmark = pytest.mark.timing

ROUNDING = 1.05
"""The page's latencies have two significant digits."""

LOAD_CLIENTS = 4
LOAD_REQUESTS = 20
"""Before the failover under load, and again after it."""


class Result(NamedTuple):
    seconds: float
    ended_s: float


class Client:
    """A client that times its requests, and the outages that it triggers."""

    def __init__(self, running, sockets):
        self.running = running
        self.results = []
        self._sockets = sockets
        self._security = security_of(running.config, principals.program(1))
        self._endpoint = running.ready["faculties"][0]["endpoint"]

    def request(self):
        began_s = time.monotonic()
        reply = ask(
            principals.faculty(1),
            self._endpoint,
            ProgramRequest("Algebra", 1, 0),
            AdaptiveTimeout(),
            context=self._sockets,
            security=self._security,
        )
        ended_s = time.monotonic()
        assert reply.res.status in ("ACCEPTED", "DENIED")
        self.results.append(Result(ended_s - began_s, ended_s))

    def request_until(self, stop):
        while not stop.is_set():
            self.request()

    def await_results(self, count):
        count += len(self.results)
        wait_for(lambda: len(self.results) >= count, f"{count} results")

    def await_new_primary(self, backup):
        """Poll as a load balancer would, without sending a request."""
        # `wait_for` backs off after a slow response, and that pause would count as part of the outage.
        deadline_s = time.monotonic() + WITHIN_S
        while not (fetch_status(backup["http"]) or {}).get("active"):
            assert time.monotonic() < deadline_s, "no server became primary"
            time.sleep(POLL_S)

    def time_kill(self, await_service):
        """Kill the primary, start it again after the failover, and return the length of the outage."""
        primary = self.running.active()
        began_s = time.monotonic()
        os.kill(primary["pid"], signal.SIGKILL)
        await_service()
        outage_s = time.monotonic() - began_s
        wait_for_exit(primary["pid"])
        self.running.start_process("server", primary["name"])
        return outage_s

    def time_freeze_under_load(self):
        """Freeze the primary, resume it after the failover, and return the longest time without a result."""
        primary, stop = self.running.active(), Event()
        with ThreadPoolExecutor(LOAD_CLIENTS) as pool:
            loads = [pool.submit(self.request_until, stop) for _ in range(LOAD_CLIENTS)]
            try:
                self.await_results(LOAD_REQUESTS)
                before = len(self.results) - 1
                self.running.kill(primary["pid"], signal.SIGSTOP)
                self.await_results(LOAD_REQUESTS)
            finally:
                stop.set()
            for load in loads:
                load.result()
        self.running.thaw()
        ends_s = sorted(result.ended_s for result in self.results[before:])
        return max(later - earlier for earlier, later in pairwise(ends_s))

    def percentile_s(self, percent):
        seconds = sorted(result.seconds for result in self.results)
        return seconds[math.ceil(percent * len(seconds) / 100) - 1]


def test_failover_times_and_latencies_match_the_measurements_of_a_client(tmp_path):
    with running_api(tmp_path / "c", "--faculties", 1, "--profile", "slow") as api, context() as sockets:
        running, browser = api.cluster, Browser(api)
        client, backup = Client(running, sockets), running.passive()
        client.request()
        failovers = (
            lambda: client.time_kill(lambda: client.await_new_primary(backup)),
            lambda: client.time_kill(client.request),
            client.time_freeze_under_load,
        )
        measured_s, exported_s = [], []
        for time_failover in failovers:
            outages_before_s, results_before = faculty_outages_s(running), len(client.results)
            measured_s.append(time_failover())
            running.wait_ready()
            exported_s.append(last_failover_s(running.active()["http"]))
            check_faculty_outage(running, faculty_outages_s(running) - outages_before_s, exported_s[-1])

        # The last failover was the freeze. Every client's request was pending, so the slowest is the faculty's too.
        longest_s = max(result.seconds for result in client.results[results_before:])
        assert longest_s - TOLERANCE_S <= failover_wait_s(running.ready["faculties"][0]["http"]) <= longest_s

        latencies_s, shown_s = wait_for(lambda: read_system_page(browser, len(client.results)), "every request")
        print(f"\nfailovers: client {measured_s}, metrics {exported_s}, page {shown_s}")  # noqa: T201
        # The client's times include one ordinary round trip, and connecting to the faculty.
        slack_s = TOLERANCE_S + client.percentile_s(90)
        for client_s, metric_s, page_s in zip(measured_s, exported_s, shown_s, strict=True):
            assert client_s - slack_s <= page_s <= metric_s <= client_s + TOLERANCE_S
        for percent, page_s in zip((50, 95, 99, 100), latencies_s, strict=True):
            client_s = client.percentile_s(percent)
            print(f"p{percent}: client {client_s:.4f}, page {page_s}")  # noqa: T201
            assert max(0, client_s - slack_s) < page_s * ROUNDING
            assert page_s <= client_s * ROUNDING


def faculty_outages_s(running):
    return metrics(running.ready["faculties"][0]["http"])['aulario_outage_seconds_sum{phase="without_server"}']


def check_faculty_outage(running, outage_s, failover_s):
    # The resolution is one heartbeat interval, one beacon interval, and the longest pause that is not a fault.
    timing = running.config.timing
    resolution_s = (timing.hb_interval_ms + timing.beacon_ms + timing.stall_ms) / 1_000
    assert outage_s == pytest.approx(failover_s, abs=resolution_s)


def read_system_page(browser, requests):
    """Return the percentiles and the failovers' totals (oldest first), or None if the page is not up to date."""
    html = unescape(browser.page("/sistema"))
    latencies = re.findall(r"<dd>([\d.,]+)", html)
    totals = re.findall(r'<td data-head="Total">([\d,]+)', html)
    if latencies[:1] != [f"{requests:,}"] or len(totals) < 3:
        return None
    return [to_seconds(text) for text in latencies[1:]], [to_seconds(text) for text in reversed(totals)]


def to_seconds(milliseconds):
    return float(milliseconds.replace(",", "")) / 1_000
