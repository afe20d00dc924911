"""The latency and failovers on the system page. tests/observability compares them with a real client's measurements."""

import re
from contextlib import closing
from functools import partial

import pytest
from prometheus_client import CollectorRegistry

from es.codec import BatchBuilder
from es.replication import events
from nodes.config.cluster import http_address, single_host_config
from nodes.config.web_interfaces import web_interfaces
from nodes.process.exporter import HttpExporter
from ops.lab.scratch_directory import find_free_base_port
from ops.text.translations import get_translations
from ops.web.rooms.pages.administration.system_status import latency_cells
from tests.unit.ops.web import dated_site
from tests.unit.rooms.spring_campus import SpringCampus


@pytest.fixture
def site(tmp_path, monkeypatch):
    monkeypatch.setattr(dated_site, "single_host_config", partial(single_host_config, base_port=find_free_base_port()))
    return dated_site.Site(SpringCampus(), tmp_path, faculties=5)


def serve_status(faculty, cluster_id, **fields):
    status = {"kind": "faculty", "id": faculty.id, "cluster_id": cluster_id, **fields}
    return closing(HttpExporter(*http_address(faculty.http), status=lambda: status, registry=CollectorRegistry()))


def start_epoch(site, primary, cause, silence_ms=0, promote_ms=0):
    last = site.campus.batches[-1]
    builder = BatchBuilder(last.epoch + 1, last.last_seq + 1, last.hash, last.ts_us + 1)
    builder.add(
        events.APPLICATION, events.encode_event(events.EpochStarted(primary, (), cause, silence_ms, promote_ms))
    )
    site.campus.batches.append(builder.seal())
    return last.last_seq + 1


def test_empty_sections_say_what_would_fill_them(site):
    text = site.text("/sistema")
    assert "The figures appear when someone requests a room." in text
    assert "A failover appears here when a backup replaces a primary" in text


def test_percentiles_cover_the_requests_of_all_faculties_of_this_cluster(site):
    busy, slow, idle, foreign, _dead = site.config.faculties
    with (
        serve_status(busy, "campus", recent_latencies_us=[(1_400, 100), (2_000, 89)]),
        serve_status(slow, "campus", recent_latencies_us=[(2_000, 1), (35_000, 8), (1_200_000, 2)]),
        serve_status(idle, "campus"),
        serve_status(foreign, "another", recent_latencies_us=[(9_000_000, 500)]),
    ):
        text = site.text("/sistema")
    assert "Requests 200 Median 1.4 ms 95th percentile 2 ms 99th percentile 35 ms Slowest 1,200 ms" in text


def test_an_optional_web_interface_that_never_ran_is_not_listed(site):
    assert "Web interface" not in site.text("/sistema")


def test_a_running_web_interface_is_listed_and_its_requests_are_counted(site):
    [interface] = web_interfaces(site.config)
    status = {"kind": "web", "cluster_id": "campus", "follows": "b", "recent_latencies_us": [(3_000, 7)]}
    with closing(HttpExporter(*http_address(interface.http), status=lambda: status, registry=CollectorRegistry())):
        text = site.text("/sistema")
    assert "Web interface a connected to server b" in text
    assert "Requests 7 Median 3 ms" in text


def test_one_request_is_every_percentile_and_is_formatted_for_the_language():
    assert list(latency_cells({850: 1}, get_translations("es")).values()) == ["1", *["0,85\N{NO-BREAK SPACE}ms"] * 4]


def test_the_last_ten_failovers_are_listed_newest_first_without_other_epochs(site):
    seqs = []
    for number in range(12):
        seqs.append(start_epoch(site, "ab"[number % 2], "failover", 500 + number, 20))
        for cause in ("grow", "shrink", "switchover", "start"):
            start_epoch(site, "a", cause, 9_000, 9_000)
    links = re.findall(r'href="/registro\?evento=(\d+)"', site.get("/sistema"))
    assert list(map(int, links)) == seqs[:1:-1]
    rows = re.findall(r":\d\d (\w) (\S+) ms (\S+) ms (\S+) ms", site.text("/sistema"))
    assert rows[:2] == [("b", "531", "511", "20"), ("a", "530", "510", "20")]
