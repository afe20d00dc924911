"""Panel values from a real Prometheus agree with what a client measured, at every time range.

One cluster goes through sparse requests, load, three failovers, a switchover and a total outage. The sparse phase is
shortened by default. To run it at three requests a minute and print the figures (about four minutes):

    TEST_FULL_LENGTH=1 python -m pytest -s tests/observability/test_against_client.py
"""

from __future__ import annotations

import math
import os
import shutil
import signal
import time
from bisect import bisect_left
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import pairwise
from threading import Event
from typing import NamedTuple

import pytest

from nodes.process.histogram import LEG_BOUNDS_US
from nodes.rooms import principals
from nodes.rooms.clients.program_client import AdaptiveTimeout, ask
from nodes.rooms.wire.schema import ProgramRequest
from nodes.transport.curve import security_of
from nodes.transport.sockets import context
from ops.cluster.prometheus.command import is_ready
from ops.cluster.status_polling import fetch_status
from ops.config.directory import read_processes
from tests.observability.dashboard import DAY_S, RANGES_S, color, find_panel, query, stat
from tests.observability.queries import numbers
from tests.process.running_cluster import POLL_S, aulario, cluster, wait_for
from tests.waiting import WITHIN_S

pytestmark = pytest.mark.skipif(shutil.which("prometheus") is None, reason="not installed: apt-get install prometheus")

FULL_LENGTH = bool(os.environ.get("TEST_FULL_LENGTH"))
PAUSE_S = 20 if FULL_LENGTH else 1
"""Between two requests of the sparse phase."""

OPTIONS = ("--faculties", 1, "--observe", "--restart", "--profile", "slow")
TOLERANCE_S = 0.3
CLASSROOMS = 380
LOAD_CLIENTS = 4
LOAD_REQUESTS = 200
"""Before the failover under load, and again after it: more in total than there are classrooms."""


class Result(NamedTuple):
    status: str
    seconds: float
    ended_s: float


class Client:
    """A client that times its requests and the outages that it triggers."""

    def __init__(self, running, sockets):
        self.running = running
        self.url = running.ready["prometheus"]["url"]
        self.results = []
        self.outages_s = []
        self._sockets = sockets
        self._security = security_of(running.config, principals.program(1))
        self._endpoint = running.ready["faculties"][0]["endpoint"]

    def request(self):
        began_s = time.monotonic()
        reply = ask(
            principals.faculty(1), self._endpoint, ProgramRequest("Algebra", 1, 0), AdaptiveTimeout(),
            context=self._sockets, security=self._security,
        )  # fmt: skip
        ended_s = time.monotonic()
        self.results.append(Result(reply.res.status, ended_s - began_s, ended_s))

    def request_until(self, stop):
        while not stop.is_set():
            self.request()

    def kill_primary(self, await_service):
        self.running.wait_ready()
        primary = self.running.active()
        began_s = time.monotonic()
        os.kill(primary["pid"], signal.SIGKILL)
        await_service(primary)
        self.outages_s.append(time.monotonic() - began_s)

    def await_new_primary(self, old_primary):
        """Poll as a load balancer would, without sending a request."""
        other_endpoints = [
            server["http"] for server in self.running.ready["servers"] if server["name"] != old_primary["name"]
        ]
        # `wait_for` backs off after a slow response, and that pause would count as part of the outage.
        deadline_s = time.monotonic() + WITHIN_S
        while not any((fetch_status(http) or {}).get("active") for http in other_endpoints):
            assert time.monotonic() < deadline_s, "no server became primary"
            time.sleep(POLL_S)

    def await_results(self, count):
        count += len(self.results)
        wait_for(lambda: len(self.results) >= count, f"{count} results")


def test_dashboard_values_match_the_measurements_of_a_client(tmp_path):
    with cluster(tmp_path / "c", *OPTIONS) as running, context() as sockets:
        client = Client(running, sockets)
        for _ in range(3):  # at once after the ready line
            client.request()
        wait_for(lambda: query(client.url, "allocation", "Whole request", RANGES_S[0]), "the first requests' latency")
        for title in ("Request to result", "Request to result, at the server"):
            wait_for(partial(latencies, client.url, title), title)
        for title in ("Request to proposal", "Answer to result, at the server"):
            assert not latencies(client.url, title), "the faculty of a new cluster needs no proposal"
        sparse_requests_with_two_failovers(client)
        compare(client, "sparse")
        load_with_a_frozen_primary(client)
        running.wait_ready()
        assert aulario("switchover", "--dir", running.directory).returncode == 0
        compare(client, "load")
        for range_s in RANGES_S:
            assert sum(query(client.url, "cluster", "Planned switchovers", range_s, steps_later=1)[0][1]) == 1
        wait_for(lambda: numbers(client.url, 'ALERTS{alertname="FailoverFlapping"}'), "an alert for three failovers")
        restart_prometheus_without_servers(client)


def latencies(url, title):
    series = query(url, "allocation", title, RANGES_S[0])
    return [value for _, values in series for value in values if not math.isnan(value)]


def sparse_requests_with_two_failovers(client):
    client.kill_primary(client.await_new_primary)
    for _ in range(4):
        time.sleep(PAUSE_S)
        client.request()
    time.sleep(PAUSE_S)
    client.kill_primary(lambda _: client.request())  # the server that took over, and with it its counters
    for _ in range(3):
        time.sleep(PAUSE_S)
        client.request()


def load_with_a_frozen_primary(client):
    running, stop = client.running, Event()
    running.wait_ready()
    primary = running.active()
    with ThreadPoolExecutor(LOAD_CLIENTS) as pool:
        loads = [pool.submit(client.request_until, stop) for _ in range(LOAD_CLIENTS)]
        try:
            client.await_results(LOAD_REQUESTS)
            before = len(client.results) - 1
            running.kill(primary["pid"], signal.SIGSTOP)
            client.await_results(LOAD_REQUESTS)
        finally:
            stop.set()
        for load in loads:
            load.result()
    running.thaw()
    ends_s = sorted(result.ended_s for result in client.results[before:])
    client.outages_s.append(max(later - earlier for earlier, later in pairwise(ends_s)))


def compare(client, phase):
    url, running = client.url, client.running
    running.wait_ready()
    statuses = Counter(result.status for result in client.results)
    seconds = sorted(result.seconds for result in client.results)
    # The client's outage includes one ordinary round trip, which can be long on a machine that runs other tests.
    round_trip_s = 0 if FULL_LENGTH else max(seconds[: len(seconds) * 9 // 10])
    scraped_s = time.time()
    wait_for(lambda: not numbers(url, f"up == 0 or timestamp(up) < {scraped_s}"), "another scrape of every process")
    # Rules are stored one after the other, and the rooms come last. Until then, panels show an earlier evaluation.
    evaluated_s = time.time()
    wait_for(lambda: numbers(url, f"timestamp(cluster:aulario_rooms:primary) > {evaluated_s}"), "newer rule results")
    confirmed = 'cluster:aulario_rooms:primary{kind="classroom", state="confirmed"}'
    assert numbers(url, confirmed) == [statuses["ACCEPTED"]]
    backups = len(running.ready["servers"]) - 1
    wait_for(lambda: stat(url, "cluster", "Up-to-date backups", RANGES_S[0]) == backups, "every backup up to date")

    for range_s in RANGES_S:
        assert stat(url, "cluster", "Primaries", range_s) == 1
        assert stat(url, "allocation", "Free classrooms", range_s) == CLASSROOMS - statuses["ACCEPTED"]
        assert stat(url, "allocation", "Granted", range_s) == pytest.approx(statuses["ACCEPTED"] / len(seconds))
        # A graph ends at the last full step, so look at it once the current step is complete.
        bars = query(url, "allocation", "Results by status", range_s, steps_later=1)
        assert {labels["status"]: sum(values) for labels, values in bars if any(values)} == statuses
        assert query(url, "allocation", "Whole request", range_s, steps_later=1)

        median_s, p99_s = (stat(url, "cluster", title, range_s) for title in ("Latency, median", "Latency, p99"))
        measured_median_s, measured_p99_s = (seconds[math.ceil(share * len(seconds)) - 1] for share in (0.5, 0.99))
        # The faculty does not see the client connect, and a histogram resolves only to its buckets.
        assert 0 < median_s <= bucket(measured_median_s)[1]
        assert bucket(measured_p99_s - TOLERANCE_S - round_trip_s)[0] <= p99_s <= bucket(measured_p99_s)[1]

        outages_s = failover_table(url, range_s)
        print(  # noqa: T201
            f"\n{phase}, {range_s} s, {dict(statuses)}; client / panel:"
            f" median {measured_median_s:.4f} / {median_s:.4f}; p99 {measured_p99_s:.3f} / {p99_s:.3f}; failovers",
            *(
                f"{measured_s:.3f} / {shown_s:.3f}"
                for measured_s, shown_s in zip(client.outages_s, outages_s, strict=False)
            ),
        )
        assert stat(url, "cluster", "Failovers, 24 h", range_s) == len(client.outages_s)
        assert stat(url, "cluster", "Last failover took", range_s) == outages_s[-1]
        for measured_s, shown_s in zip(client.outages_s, outages_s, strict=True):
            assert measured_s - round_trip_s - TOLERANCE_S <= shown_s <= measured_s + TOLERANCE_S


def bucket(seconds):
    """Return the bounds of the latency bucket that holds `seconds`."""
    bounds = [0, *(us / 1e6 for us in LEG_BOUNDS_US)]
    index = max(1, bisect_left(bounds, seconds))
    return bounds[index - 1], bounds[index]


def failover_table(url, range_s):
    """Return the "Total" column of the dashboard's table of failovers, oldest first."""
    rows = query(url, "cluster", "Failovers", range_s, ref="B")
    return [values[0] for _, values in sorted(rows, key=lambda row: int(row[0]["epoch"]))]


def restart_prometheus_without_servers(client):
    url, running = client.url, client.running
    prometheus, outages_s = read_processes(running.directory)["prometheus"], failover_table(url, DAY_S)
    servers = running.complete_status()["servers"]
    running.kill(prometheus)
    for server in servers:
        running.kill(server["pid"], signal.SIGSTOP)
    wait_for(lambda: is_ready(running.config), "a restarted Prometheus")
    wait_for(lambda: stat(url, "cluster", "Primaries", DAY_S) == 0, "no primary, long before five minutes have passed")
    wait_for(lambda: stat(url, "cluster", "Up-to-date backups", DAY_S) == 0, "rules that have seen the first scrapes")
    assert numbers(url, 'rsm_role{role="primary"} == 1'), "Prometheus still repeats the old samples"
    for range_s in (*RANGES_S, 15 * DAY_S):
        for title in ("Primaries", "Up-to-date backups"):
            assert color(find_panel("cluster", title), stat(url, "cluster", title, range_s)) == "red"
        assert stat(url, "cluster", "Processes down", range_s) >= len(servers)
        assert stat(url, "allocation", "Free classrooms", range_s) is None
        assert failover_table(url, range_s) == outages_s
