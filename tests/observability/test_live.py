"""A real Prometheus scrapes a real cluster through load, a failover, a switchover and a total outage.

Every query has a result, and the panels agree with the clients, the processes and the log at every time range. The
steps share one test, because Prometheus needs several seconds to find its targets.
"""

import json
import math
import shutil
import socket
import subprocess
import time
from bisect import bisect_left
from collections import Counter
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from urllib.request import urlopen

import pytest

from nodes.config.web_interfaces import web_interfaces
from nodes.process.histogram import LEG_BOUNDS_US
from nodes.replication.status_client import fetch_status
from nodes.rooms import principals
from nodes.rooms.clients.request_to_send import RequestToSend
from nodes.rooms.load.concurrent_requests import run_concurrently
from nodes.rooms.wire.messages import ProgramRequest
from nodes.transport.curve import security_of
from nodes.transport.sockets import context
from ops.cluster.prometheus.rules import RULE_FILES
from ops.commands.cluster.prometheus import INTERVAL_S, is_ready
from ops.config.directory import read_process_ids
from ops.lab.scratch_directory import find_free_base_port
from tests.observability.dashboard import DAY_S, RANGES_S, color, find_panel, query, stat
from tests.observability.live_figures import await_scrapes_and_rules
from tests.observability.queries import (
    BOARDS,
    MESSAGES_BOARD,
    ask,
    documented_metrics,
    empty,
    exposed_metrics,
    numbers,
    panel_expressions,
    panels,
    recording_expressions,
    the_value,
    unexplained_label_values,
)
from tests.process.running_cluster import aulario, cluster, metrics, wait_for
from tests.process.verdict import export
from tests.waiting import WITHIN_S

pytestmark = pytest.mark.skipif(shutil.which("prometheus") is None, reason="not installed: apt-get install prometheus")

OPTIONS = ("--faculties", 2, "--profile", "slow", "--observe")
"""Faculty 1 uses async and faculty 2 lbb. The slow profile avoids false failovers on a busy machine."""

OF_ENGINE = "rsm_engine_up"
"""Servers have this metric if NATS holds their log."""

PHASES = ("detect", "promote", "first_reply")
CLASSROOMS, CLASSROOMS_PER_REQUEST = 380, 10
REQUESTS_PER_FACULTY = 10
"""Before the failover, and again after it: more in total than there are classrooms."""

GRAFANA_DEFAULT_SCRAPE_S = 15
CRITICAL_ALERT_DELAY_S = 75
"""More than the `for` duration of any critical alert that a failover could cause."""


def test_up_reaches_prometheus_without_the_proxy_of_the_environment(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as proxy:
        settings = {"http_proxy": f"http://127.0.0.1:{proxy.getsockname()[1]}", "no_proxy": ""}
        with cluster(tmp_path / "c", *OPTIONS, settings=settings) as running:
            assert running.ready["prometheus"]["url"]


def test_dashboards_and_alerts_agree_with_the_cluster(tmp_path):
    with cluster(tmp_path / "c", *OPTIONS, pages=True) as running:
        url = running.ready["prometheus"]["url"]
        replies = send_requests(running)  # at once after the ready line
        wait_for(lambda: fetch_status(web_interfaces(running.config)[0].url), "an HTTP response for its panel")
        killed = running.active()
        await_scrapes_and_rules(url)
        check_allocation_panels(url, replies)
        # Panels omit what a process answered before its first scrape.
        wait_for(lambda: fetch_status(web_interfaces(running.config)[0].url), "an HTTP response after a scrape")

        running.kill(killed["pid"])
        replies += send_requests(running)
        survivor = running.active()
        await_scrapes_and_rules(url)
        check_allocation_panels(url, replies)
        check_latency_panels(url, running, replies)
        check_failover_panels(url, running, survivor, replies)
        check_lag_panel(url, killed, survivor)
        check_every_query_has_numbers(url)
        check_alerts(url)
        processes = survivor, running.ready["witness"], running.faculty("async")
        check_exposed_metrics([web_interfaces(running.config)[0].http, *(process["http"] for process in processes)])

        running.start_process("server", killed["name"])
        running.wait_ready()
        assert aulario("switchover", "--dir", running.directory).returncode == 0
        check_switchover_panels(url)

        failovers_s = failover_table(url, DAY_S)
        restart_prometheus_without_servers(running)
        check_panels_without_servers(url, running, failovers_s)


@pytest.mark.prove
def test_jobs_and_rules_work_in_a_prometheus_and_grafana_with_default_settings(tmp_path):
    with (
        cluster(tmp_path / "c", *OPTIONS, "--chat", pages=True) as running,
        existing_prometheus(tmp_path, running) as existing_url,
    ):
        own_url, killed = running.ready["prometheus"]["url"], running.active()
        wait_for(lambda: numbers(existing_url, "count(up)") == numbers(own_url, "count(up)"), "every first scrape")
        rounds = [send_requests(running)]
        running.kill(killed["pid"])
        killed_s = time.time()
        rounds.append(send_requests(running))
        running.start_process("server", killed["name"])
        running.wait_ready()

        def keep_cluster_busy():
            rounds.append(send_requests(running))
            fetch_status(web_interfaces(running.config)[0].url)
            return numbers(existing_url, f"timestamp(cluster:rsm_primaries:sum) > {killed_s + CRITICAL_ALERT_DELAY_S}")

        wait_for(keep_cluster_busy, "a rule evaluation late enough for any alert about the failover", 2 * WITHIN_S)
        own, existing = panels_with_data(own_url, INTERVAL_S), panels_with_data(existing_url, GRAFANA_DEFAULT_SCRAPE_S)
        assert own - existing == set()
        assert {"cluster: Latency", "cluster: Last failover took"} <= existing
        fired = ask(existing_url, 'last_over_time(ALERTS{alertstate="firing", severity="critical"}[1h])')
        # On a busy machine, requests can really miss the latency objective.
        true_alerts = {"LatencySLO"} if any(map(misses_latency_objective, rounds)) else set()
        assert {labels["alertname"] for labels, _ in fired} <= true_alerts


def misses_latency_objective(replies):
    """Return whether the clients' own measurements exceed the threshold of the alert LatencySLO."""
    return sum(reply.us > 500_000 for reply in replies) > 0.144 * len(replies)


@contextmanager
def existing_prometheus(directory, running):
    """Run a Prometheus with an empty `global` section and a copy of the cluster's jobs and rules. Yield its URL."""
    written = aulario("prometheus", "--dir", running.directory, "--chat", "--interval-s", 5, "--write-only")
    source = Path(written.stdout.strip())
    for name in RULE_FILES:
        shutil.copy(source.with_name(name), directory)
    jobs = source.read_text().partition("scrape_configs:")[2]
    (directory / "prometheus.yml").write_text(f"global:\nrule_files: {json.dumps(RULE_FILES)}\nscrape_configs:{jobs}")
    address = f"127.0.0.1:{find_free_base_port()}"
    command = [
        "prometheus",
        "--config.file=prometheus.yml",
        "--storage.tsdb.path=data",
        f"--web.listen-address={address}",
    ]
    log_path = directory / "prometheus.log"
    with log_path.open("w") as log, subprocess.Popen(command, cwd=directory, stderr=log) as process:
        try:
            wait_for(lambda: "Server is ready" in log_path.read_text(), "a second Prometheus")
            yield f"http://{address}"
        finally:
            process.terminate()


def panels_with_data(url, scrape_s):
    """Return the panels that show a number in the default time range, if the data source has this scrape interval."""
    titles = set()
    for board in BOARDS:
        for panel in panels(board):
            for target in panel["targets"]:
                series = query(url, board.stem, panel["title"], RANGES_S[0], target["refId"], scrape_s=scrape_s)
                if any(not math.isnan(value) for _, values in series for value in values):
                    titles.add(f"{board.stem}: {panel['title']}")
    return titles


def send_requests(running):
    config = running.config
    security = {faculty.id: security_of(config, principals.program(faculty.id)) for faculty in config.faculties}
    request = ProgramRequest("Algebra", CLASSROOMS_PER_REQUEST, 0)
    requests = [RequestToSend(faculty, request) for faculty in config.faculties] * REQUESTS_PER_FACULTY
    with context() as sockets:
        return run_concurrently(config, requests, 2, sockets, security.__getitem__, lambda _: None)


def check_allocation_panels(url, replies):
    statuses = Counter(reply.status for reply in replies)
    allocated = CLASSROOMS_PER_REQUEST * statuses["ACCEPTED"]
    assert allocated == min(CLASSROOMS, CLASSROOMS_PER_REQUEST * len(replies))
    assert numbers(url, 'cluster:aulario_rooms:primary{kind="classroom", state="confirmed"}') == [allocated]
    for range_s in RANGES_S:
        assert stat(url, "cluster", "Primaries", range_s) == 1
        assert stat(url, "allocation", "Free classrooms, weekday average", range_s) == CLASSROOMS - allocated
        assert stat(url, "allocation", "Granted", range_s) == pytest.approx(statuses["ACCEPTED"] / len(replies))
        # A graph ends at the last full step, so look at it once the current step is complete.
        bars = query(url, "allocation", "Results by status", range_s, steps_later=1)
        assert {labels["status"]: sum(values) for labels, values in bars if any(values)} == statuses
        assert query(url, "allocation", "Whole request", range_s, steps_later=1)


def check_latency_panels(url, running, replies):
    def patterns(title):
        return {labels["pattern"] for labels, _ in query(url, "allocation", title, RANGES_S[0], steps_later=1)}

    for title in ("Request to result", "Request to result, at the server"):
        assert "async" in patterns(title)
    for title in ("Request to proposal", "Answer to result, at the server"):
        assert patterns(title) == {"lbb"}, "the async faculty of a new cluster needs no proposal"

    # The faculty does not see the client connect, and a histogram resolves only to its buckets.
    client_us = sorted(reply.us for reply in replies)
    statuses = [running.wait_alive(faculty["http"]) for faculty in running.ready["faculties"]]
    slowest_us = max(latency_us for status in statuses for latency_us, _ in status["recent_latencies_us"])
    for range_s in RANGES_S:
        median_s, p99_s = (stat(url, "cluster", title, range_s) for title in ("Latency, median", "Latency, p99"))
        assert 0 < median_s <= bucket_s(client_us[math.ceil(len(client_us) / 2) - 1])[1]
        assert bucket_s(0.95 * slowest_us)[0] <= p99_s <= bucket_s(client_us[-1])[1]


def bucket_s(latency_us):
    """Return the bounds of the bucket that holds a latency."""
    bounds_us = [0, *LEG_BOUNDS_US]
    index = max(1, bisect_left(bounds_us, latency_us))
    return bounds_us[index - 1] / 1e6, bounds_us[index] / 1e6


def check_failover_panels(url, running, survivor, replies):
    server = metrics(survivor["http"])
    assert [server[f'rsm_failover_seconds_count{{phase="{phase}"}}'] for phase in PHASES] == [1, 1, 1]
    took_s = {phase: server[f'rsm_failover_seconds_sum{{phase="{phase}"}}'] for phase in PHASES}
    for phase in PHASES:
        scraped = f'rsm_failover_seconds_sum{{phase="{phase}"}} and on (instance) rsm_role{{role="primary"}} == 1'
        # A scrape that times out hides the server's series until the next one.
        assert wait_for(partial(numbers, url, scraped), f"a scrape of phase {phase}") == [took_s[phase]]
        recorded = the_value(url, f'cluster_phase:rsm_failover_seconds:mean10m{{phase="{phase}"}}')
        assert recorded == pytest.approx(took_s[phase])

    epoch_starts = [event["body"] for event in export(Path(survivor["data"])) if event["type"] == "EpochStarted"]
    (logged,) = (body for body in epoch_starts if body["cause"] == "failover")
    assert logged["silence_ms"] == int(took_s["detect"] * 1_000)
    assert logged["promote_ms"] <= took_s["promote"] * 1_000, "the logged time ends before the first commit"

    total_s = sum(value for name, value in server.items() if name.startswith("rsm_recent_failover_seconds"))
    # The requests were sent at once after the kill, so the slowest one is the one that waited for the new primary.
    slowest_s = max(reply.us for reply in replies) / 1e6
    for range_s in RANGES_S:
        assert failover_table(url, range_s) == [pytest.approx(total_s)]
        waits_s = [values[0] for _, values in query(url, "cluster", "Failovers", range_s, ref="B")]
        assert all(wait_s <= slowest_s for wait_s in waits_s)
        assert stat(url, "cluster", "Last failover took", range_s) == pytest.approx(max([total_s, *waits_s]))
        assert stat(url, "cluster", "Failovers, 24 h", range_s) == 1

    outages_s = []
    for faculty in running.ready["faculties"]:
        faculty_metrics = metrics(faculty["http"])
        assert faculty_metrics['aulario_outage_seconds_count{phase="without_server"}'] == 1
        assert faculty_metrics['aulario_outage_seconds_count{phase="first_result"}'] == 1
        assert faculty_metrics["aulario_server_changes_total"] == 1
        outages_s.append(faculty_metrics['aulario_outage_seconds_sum{phase="without_server"}'])
    series = query(url, "cluster", "Faculties without a primary", RANGES_S[0], steps_later=1)
    assert max(series[0][1]) == pytest.approx(max(outages_s))


def failover_table(url, range_s):
    """Return the "Servers" column of the table of failovers."""
    return [values[0] for _, values in query(url, "cluster", "Failovers", range_s, ref="C")]


def check_lag_panel(url, killed, survivor):
    lag = len(export(Path(survivor["data"]))) - len(export(Path(killed["data"])))
    assert lag > 0

    def shown_lags():
        series = query(url, "cluster", "Lag in events", RANGES_S[0], steps_later=1)
        return [values[-1] for labels, values in series if labels["instance"] == f"server-{killed['name']}"]

    wait_for(lambda: shown_lags() == [lag], f"a lag of {lag} events on the panel, which showed {shown_lags()}")


def check_every_query_has_numbers(url):
    boards = [board for board in BOARDS if board != MESSAGES_BOARD]
    expressions = []
    for expression in (*panel_expressions(boards), *recording_expressions()):
        needs_other_cluster = OF_ENGINE in expression.expr or "chat_messages" in expression.expr
        # BackupMissing would take a minute to fire. test_panel_values.py checks this annotation in simulated time.
        needs_a_minute = expression.where.endswith("annotation Critical alerts")
        # The failover may end before the first request arrives. `check_failover_panels` checks this column.
        needs_waiting_client = expression.where == "cluster: Failovers" and "failover_wait" in expression.expr
        if not (needs_other_cluster or needs_a_minute or needs_waiting_client):
            expressions.append(expression)
    assert len(expressions) > 80
    missing = [expression for expression in expressions if not numbers(url, expression.expr)]
    for expression in missing:  # one at a time, because a rate may end before a rule's next evaluation
        wait_for(lambda expression=expression: not empty(url, [expression]), f"numbers in {expression.where}")


def check_alerts(url):
    for name in ("BackupMissing", "NotEnoughRooms"):
        wait_for(partial(numbers, url, f'ALERTS{{alertname="{name}"}}'), name)
    with urlopen(f"{url}/api/v1/rules", timeout=WITHIN_S) as answer:
        rules = [rule for group in json.load(answer)["data"]["groups"] for rule in group["rules"]]
    assert {rule["health"] for rule in rules} == {"ok"}, [rule.get("lastError") for rule in rules]
    firing = {rule["name"] for rule in rules for alert in rule.get("alerts", ()) if alert["state"] == "firing"}
    assert not firing & {"NoPrimary", "TwoPrimaries", "DigestMismatch", "WitnessMissing", "AuthRefusals"}
    assert not firing & {"NoWebInterface", "WebInterfaceMissing"}
    assert "LabsExhausted" not in firing, "no lab was requested"
    annotations = [text for rule in rules for alert in rule.get("alerts", ()) for text in alert["annotations"].values()]
    assert any(text.startswith("Copies left in cluster") for text in annotations)
    assert not [text for text in annotations if "error expanding template" in text or "<no value>" in text]


def check_exposed_metrics(endpoints):
    # This metric exists only if a request spanned the failover. test_against_client.py checks it.
    exposed = exposed_metrics(endpoints, "rsm_", "aulario_") | {"aulario_failover_wait_seconds"}
    # Only a reserve exports its state, which tests/process/test_reserve.py checks.
    assert exposed == documented_metrics("rsm|aulario") - {OF_ENGINE, "rsm_reserve_state"}
    assert unexplained_label_values(endpoints) == set()
    for http in endpoints:
        with urlopen(f"{http}/metrics", timeout=WITHIN_S) as answer:
            text = answer.read()
        command = ["promtool", "check", "metrics"]
        checked = subprocess.run(command, input=text, capture_output=True, timeout=WITHIN_S, check=False)
        assert checked.returncode == 0, checked.stderr.decode()


def check_switchover_panels(url):
    def switchovers(range_s):
        return sum(query(url, "cluster", "Planned switchovers", range_s, steps_later=1)[0][1])

    wait_for(partial(switchovers, RANGES_S[0]), "the switchover")
    wait_for(lambda: stat(url, "cluster", "Up-to-date backups", DAY_S) == 1, "the backup")
    for range_s in RANGES_S:
        assert switchovers(range_s) == 1
        assert stat(url, "cluster", "Failovers, 24 h", range_s) == 1


def restart_prometheus_without_servers(running):
    servers = running.complete_status()["servers"]
    running.kill(read_process_ids(running.directory)["prometheus"])
    for server in servers:
        running.kill(server["pid"])
    running.start_process("prometheus")
    wait_for(lambda: is_ready(running.config), "a restarted Prometheus")


def check_panels_without_servers(url, running, failovers_s):
    wait_for(lambda: stat(url, "cluster", "Primaries", DAY_S) == 0, "no primary, long before five minutes have passed")
    wait_for(lambda: stat(url, "cluster", "Up-to-date backups", DAY_S) == 0, "rules that have seen the first scrapes")
    assert numbers(url, 'rsm_role{role="primary"} == 1'), "Prometheus still repeats the old samples"
    for range_s in (*RANGES_S, 15 * DAY_S):
        for title in ("Primaries", "Up-to-date backups"):
            assert color(find_panel("cluster", title), stat(url, "cluster", title, range_s)) == "red"
        assert stat(url, "cluster", "Processes down", range_s) >= len(running.ready["servers"])
        assert stat(url, "allocation", "Free classrooms, weekday average", range_s) is None
        assert failover_table(url, range_s) == failovers_s
