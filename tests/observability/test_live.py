"""A real Prometheus scrapes a real cluster through load and a failover.

Every query has a result, and servers, faculties, the log and Prometheus agree about the failover. Skipped if
`prometheus` is not installed.
"""

from __future__ import annotations

import json
import shutil
import subprocess
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple
from urllib.request import urlopen

import pytest

from nodes.config.cluster import ClusterConfig
from nodes.rooms import principals
from nodes.rooms.clients.concurrent_requests import run_crowd
from nodes.transport.curve import security_of
from nodes.transport.sockets import context
from ops.config.directory import read_processes
from ops.lab.reference_load import draw_load
from tests.observability.dashboard import RANGES_S, query
from tests.observability.queries import (
    BOARDS,
    MESSAGES_BOARD,
    alert_expressions,
    ask,
    documented_metrics,
    empty,
    exposed_metrics,
    numbers,
    panel_expressions,
    recording_expressions,
    the_value,
    unexplained_label_values,
)
from tests.process.running_cluster import RunningCluster, aulario, cluster, metrics, wait_for
from tests.process.verdict import wait_at_rest
from tests.waiting import WITHIN_S

pytestmark = pytest.mark.skipif(shutil.which("prometheus") is None, reason="not installed: apt-get install prometheus")

OPTIONS = ("--faculties", 2, "--profile", "slow", "--observe")
"""Faculty 1 uses async and faculty 2 lbb. The slow profile avoids false failovers on a busy machine."""

OF_ENGINE = "rsm_engine_up"
"""Servers have this metric if NATS holds their log."""

PHASES = ("detect", "promote", "first_reply")


class Observed(NamedTuple):
    """A cluster that went through load, a killed primary and more load, while the Prometheus at `url` scraped it."""

    running: RunningCluster
    url: str
    survivor: dict[str, Any]


@pytest.fixture(scope="module")
def observed(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Observed]:
    with cluster(tmp_path_factory.mktemp("o") / "c", *OPTIONS) as running:
        url = running.ready["prometheus"]["url"]
        wait_for(lambda: numbers(url, "sum(up)") == [5], "a first scrape of every process")
        result_count = load(running.config, 1)
        await_results(url, result_count)
        wait_at_rest(running)  # `log export` ends at the stored commit point, which is written later
        await_log_end(url, running.active())
        running.kill(running.active()["pid"])
        survivor = running.active()
        result_count += load(running.config, 2)
        await_results(url, result_count)
        await_log_end(url, running.active())
        wait_for(lambda: numbers(url, 'ALERTS{alertname="BackupMissing"}'), "alerts that have seen it")
        phases_expr = "cluster_phase:rsm_failover_seconds:mean10m > 0"
        wait_for(lambda: len(numbers(url, phases_expr)) == len(PHASES), "rules that have seen every phase of it")
        prometheus = read_processes(running.directory)["prometheus"]
        yield Observed(running, url, survivor)
    assert not Path(f"/proc/{prometheus}").exists(), "it ends with the cluster"


def load(config: ClusterConfig, seed: int) -> int:
    """Run the reference load of two faculties, and return the number of results."""
    security = {faculty.id: security_of(config, principals.program(faculty.id)) for faculty in config.faculties}
    with context() as sockets:
        return len(run_crowd(config, draw_load(config, seed), 2, sockets, security.__getitem__, lambda _: None))


def await_results(url: str, result_count: int) -> None:
    expr = 'sum(aulario_results_total{job="aulario-faculty"})'
    wait_for(
        lambda: numbers(url, expr) == [result_count], f"{result_count} results in Prometheus: {numbers(url, expr)}"
    )


def await_log_end(url: str, server: dict[str, Any]) -> None:
    """Wait until the rules have seen a server's last event. It is scraped at other moments than the faculties."""
    expr = f'cluster_instance:rsm_head_seq:last{{instance="server-{server["name"]}"}} >= {server["commit"]}'
    wait_for(lambda: numbers(url, expr), f"event {server['commit']} of server {server['name']} in Prometheus")


def test_every_query_of_every_panel_and_rule_is_answered_with_numbers(observed: Observed) -> None:
    boards = [board for board in BOARDS if board != MESSAGES_BOARD]
    expressions = [
        expression
        for expression in (*panel_expressions(boards), *recording_expressions())
        if OF_ENGINE not in expression.expr and "chat_messages" not in expression.expr
    ]
    assert len(expressions) > 80
    wait_for(lambda: not empty(observed.url, expressions), f"numbers: {empty(observed.url, expressions)}")


def test_lag_of_the_killed_server_matches_the_difference_between_the_logs(observed: Observed) -> None:
    (killed,) = (server for server in observed.running.ready["servers"] if server["name"] != observed.survivor["name"])
    killed_log = observed.running.directory / f"server-{killed['name']}"
    survivor_events, killed_events = (
        len(aulario("log", "export", log).stdout.splitlines()) for log in (observed.survivor["data"], killed_log)
    )
    lag = survivor_events - killed_events
    assert lag > 0

    def shown_lags() -> list[float]:
        series = query(observed.url, "cluster", "Lag in events", RANGES_S[0], steps_later=1)
        return [values[-1] for labels, values in series if labels["instance"] == killed_log.name]

    wait_for(lambda: shown_lags() == [lag], f"a lag of {lag} events on the panel, which showed {shown_lags()}")


def test_every_alert_evaluates_and_its_annotations_render(observed: Observed) -> None:
    for _, expr in alert_expressions():
        ask(observed.url, expr)
    with urlopen(f"{observed.url}/api/v1/rules", timeout=WITHIN_S) as answer:
        rules = [rule for group in json.load(answer)["data"]["groups"] for rule in group["rules"]]
    assert {rule["health"] for rule in rules} == {"ok"}, [rule.get("lastError") for rule in rules]
    firing = {rule["name"] for rule in rules for alert in rule.get("alerts", ()) if alert["state"] == "firing"}
    assert not firing & {"NoPrimary", "TwoPrimaries", "DigestMismatch", "WitnessMissing", "AuthRefusals"}
    annotations = [text for rule in rules for alert in rule.get("alerts", ()) for text in alert["annotations"].values()]
    assert any(text.startswith("Copies left in cluster") for text in annotations)
    assert not [text for text in annotations if "error expanding template" in text or "<no value>" in text]


def test_exposed_metrics_pass_promtool(observed: Observed) -> None:
    for http in endpoints(observed):
        with urlopen(f"{http}/metrics", timeout=WITHIN_S) as answer:
            text = answer.read()
        checked = subprocess.run(
            ["promtool", "check", "metrics"], input=text, capture_output=True, timeout=WITHIN_S, check=False
        )
        assert checked.returncode == 0, checked.stderr.decode()


def test_every_metric_is_documented_and_every_documented_one_exists(observed: Observed) -> None:
    assert exposed_metrics(endpoints(observed), "rsm_", "aulario_") == documented_metrics("rsm|aulario") - {OF_ENGINE}
    assert unexplained_label_values(endpoints(observed)) == set()


def endpoints(observed: Observed) -> list[str]:
    """Return the HTTP endpoints of a server, the witness and a faculty."""
    ready = observed.running.ready
    return [observed.survivor["http"], ready["witness"]["http"], ready["faculties"][0]["http"]]


def test_servers_faculties_log_and_prometheus_agree_on_how_long_the_failover_took(observed: Observed) -> None:
    server = metrics(observed.survivor["http"])
    assert [server[f'rsm_failover_seconds_count{{phase="{phase}"}}'] for phase in PHASES] == [1, 1, 1]
    took_s = {phase: server[f'rsm_failover_seconds_sum{{phase="{phase}"}}'] for phase in PHASES}

    for phase in PHASES:  # Prometheus: what was scraped, and what is recorded of it
        scraped = f'rsm_failover_seconds_sum{{phase="{phase}"}} and on (instance) rsm_role{{role="primary"}} == 1'
        # A scrape that times out hides the server's series until the next one.
        assert wait_for(partial(numbers, observed.url, scraped), f"a scrape of phase {phase}") == [took_s[phase]]
        recorded = the_value(observed.url, f'cluster_phase:rsm_failover_seconds:mean10m{{phase="{phase}"}}')
        assert recorded == pytest.approx(took_s[phase])

    exported = aulario("log", "export", observed.survivor["data"]).stdout.splitlines()
    epoch_starts = [event["body"] for event in map(json.loads, exported) if event["type"] == "EpochStarted"]
    (log,) = (body for body in epoch_starts if body["cause"] == "failover")
    assert log["silence_ms"] == int(took_s["detect"] * 1_000)
    assert log["promote_ms"] <= took_s["promote"] * 1_000, "the logged time ends at the first batch, before its commit"

    # The resolution is one heartbeat interval, one beacon interval, and the longest pause that is not a fault.
    timing = observed.running.config.timing
    resolution_s = (timing.hb_interval_ms + timing.beacon_ms + timing.stall_ms) / 1_000
    outages_s = []
    for faculty in observed.running.ready["faculties"]:
        faculty_metrics = metrics(faculty["http"])
        assert faculty_metrics['aulario_outage_seconds_count{phase="without_server"}'] == 1
        without_s = faculty_metrics['aulario_outage_seconds_sum{phase="without_server"}']
        assert abs(without_s - (took_s["detect"] + took_s["promote"])) <= resolution_s
        assert faculty_metrics['aulario_outage_seconds_count{phase="first_result"}'] == 1
        assert faculty_metrics["aulario_server_changes_total"] == 1
        outages_s.append(without_s)
    series = query(observed.url, "cluster", "Faculties without a primary", RANGES_S[0], steps_later=1)
    assert max(series[0][1]) == pytest.approx(max(outages_s))
