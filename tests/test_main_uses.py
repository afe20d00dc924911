"""The README's main uses, with real processes. The fourth, replay consistency, is in tests/replay."""

import shutil
from typing import NamedTuple

import pytest

from ops.commands.cluster.prometheus import is_ready, prometheus_url
from tests.observability.queries import GRAFANA, interpolate, numbers, panels
from tests.process.running_cluster import RunningCluster, cluster, metrics, wait_for
from tests.unit.ops.command import aulario, json_lines

HAS_PROMETHEUS = shutil.which("prometheus") is not None


class Failover(NamedTuple):
    """A cluster that has lost its first primary, and the results of one request before that and one after."""

    cluster: RunningCluster
    before: dict
    after: dict


def request_rooms(running, program):
    process = aulario("request", "--dir", running.directory, "--faculty", 1, program, 2, 1, "-o", "json")
    assert process.returncode == 0, process.stderr
    [result] = json_lines(process.stdout)
    return result


@pytest.fixture(scope="module")
def failover(tmp_path_factory):
    with cluster(tmp_path_factory.mktemp("c") / "c", "--faculties", 1, "--profile", "slow") as running:
        if HAS_PROMETHEUS:
            running.start_process("prometheus", "--interval-s", 1)
        before = request_rooms(running, "Algebra")
        running.wait_in_sync()
        running.kill(running.active()["pid"])
        yield Failover(running, before, request_rooms(running, "Biology"))


def test_backup_takes_over_with_the_allocations_of_the_killed_primary(failover):
    running, before, after = failover
    assert [server["role"] for server in running.ready["servers"]] == ["primary", "backup"]
    assert (before["status"], after["status"]) == ("ACCEPTED", "ACCEPTED")
    assert after["recibo"]["epoch"] > before["recibo"]["epoch"]
    assert set(before["aulas"]).isdisjoint(after["aulas"])


def test_replay_shows_the_allocations_at_each_receipt(failover):
    running, before, after = failover

    def allocations_at(result):
        process = aulario("replay", "--dir", running.directory, "--at", result["recibo"]["seq"], "-o", "json")
        assert process.returncode == 0, process.stderr
        return [(row["program"], row["classrooms"]) for row in json_lines(process.stdout)]

    assert allocations_at(before) == [("Algebra", before["aulas"])]
    assert allocations_at(after) == [("Algebra", before["aulas"]), ("Biology", after["aulas"])]


@pytest.mark.skipif(not HAS_PROMETHEUS, reason="not installed: apt-get install prometheus")
def test_dashboard_shows_the_latency_and_the_failover_time(failover):
    running = failover.cluster
    wait_for(lambda: is_ready(running.config), "a response from Prometheus")
    queries = {panel["title"]: panel["targets"][0]["expr"] for panel in panels(GRAFANA / "dashboards/cluster.json")}

    def values_of(title):
        return numbers(prometheus_url(running.config), interpolate(queries[title]))

    def latency_after_another_request():
        aulario("request", "--dir", running.directory, "--faculty", 1, "Chemistry", 1, 0, "--new")
        return values_of("Latency, median")

    exported = metrics(running.active()["http"])
    phases_s = [value for name, value in exported.items() if name.startswith("rsm_recent_failover_seconds{")]
    assert wait_for(lambda: values_of("Last failover took"), "the failover") == [pytest.approx(sum(phases_s))]
    [median_s] = wait_for(latency_after_another_request, "a latency")
    assert median_s > 0
