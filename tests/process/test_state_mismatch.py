"""When a bug makes one of three servers compute a different state, the mismatch is reported until it is fixed."""

import json
import shutil
import sys
from collections.abc import Iterator
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from es.log.lmdb_log import LmdbLog
from es.log.snapshot import catch_up, state_digest
from es.replication.fold import Fold
from nodes.config.cluster import PROFILES
from nodes.replication.digests.manager import MISMATCH, MISMATCH_RESOLVED
from nodes.replication.snapshots.files import DIRECTORY
from nodes.replication.snapshots.manager import FROM_THE_LOG
from ops.cluster.launcher import RunningCluster, running_cluster
from ops.cluster.supervisor import PLAIN, LaunchOptions
from ops.commands.cluster.prometheus import is_ready, prometheus_url
from ops.config.catalog_file import create_configured_machine
from ops.config.directory import load_next_start_config, log_directory
from ops.lab.scratch_directory import find_free_base_port
from tests.observability.queries import ask
from tests.process.running_cluster import aulario, metrics, spawn, wait_for


class Diverged(NamedTuple):
    directory: Path
    running: RunningCluster
    modes: dict[str, str]

    def status(self) -> Any:
        return json.loads(aulario("status", "--dir", self.directory, "-o", "json").stdout)

    def request(self) -> None:
        process = aulario("request", "Historia", 1, 0, "--faculty", 1, "--dir", self.directory)
        assert process.returncode == 0, process.stderr

    def run_c(self, mode: str) -> None:
        if self.modes["server-c"] != mode:
            self.modes["server-c"] = mode
            assert self.running.supervisor.restart_gracefully("server-c") == 0
            assert aulario("status", "--wait", "--dir", self.directory).returncode == 0

    def logged(self, name: str, event: str) -> list[Any]:
        lines = (log_directory(self.directory) / f"server-{name}.log").read_text().splitlines()
        return [json.loads(line) for line in lines if event in line]

    def metric(self, name: str, metric: str) -> float:
        return metrics(self.running.config.server(name).http)[metric.replace("NODE", f'{{node="{name}"}}')]

    def await_agreement(self) -> Any:
        """Wait until every server has found its latest state equal to that of both peers, and return the status."""

        def agreed() -> Any:
            status = self.status()
            result = status["state_digests"]
            reports = [server["state_digest"] for server in status["servers"]]
            is_complete = all(report and len(report["comparisons"]) == 2 for report in reports)
            is_current = {server["seq"] for server in status["servers"]} == {result["seq"]}
            return is_complete and is_current and result["agree"] and status

        return wait_for(agreed, "all servers agree")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Diverged]:
    directory = tmp_path_factory.mktemp("d") / "c"
    options = "--servers", 3, "--faculties", 1, "--base-port", find_free_base_port()
    assert aulario("init", "--dir", directory, *options).returncode == 0
    modes = {"server-a": "healthy", "server-b": "healthy", "server-c": "divergent"}

    def surroundings(name: str) -> LaunchOptions:
        launcher = sys.executable, "-P", "-m", "tests.process.divergent_server"
        return LaunchOptions((*launcher, modes[name])) if name in modes else PLAIN

    config = replace(load_next_start_config(directory), timing=PROFILES["slow"])
    with running_cluster(directory, config, surroundings) as running:
        cluster = Diverged(directory, running, modes)
        cluster.await_agreement()
        assert [cluster.metric(name, "rsm_state_mismatch_total") for name in "abc"] == [0, 0, 0]
        yield cluster


@pytest.fixture
def diverged(cluster: Diverged) -> Diverged:
    cluster.run_c("divergent")
    cluster.request()  # the bug needs an event, and a restart from a snapshot may replay none
    wait_for(
        lambda: all((server["state_digest"] or {}).get("outliers") for server in cluster.status()["servers"]),
        "every server has identified an outlier",
    )
    return cluster


def test_state_digest_mismatch_appears_in_status_logs_and_metrics(diverged: Diverged) -> None:
    status = diverged.status()
    result = status["state_digests"]
    assert (result["agree"], result["servers"], result["outliers"]) == (False, ["a", "b", "c"], ["c"])
    table = aulario("status", "--dir", diverged.directory)
    assert "DIFFER at event" in table.stdout and "outlier: c\n" in table.stdout
    assert "different states from the same log" in table.stderr
    for name, peers in ("a", {"c"}), ("b", {"c"}), ("c", {"a", "b"}):
        lines = diverged.logged(name, MISMATCH)
        assert ({line["peer"] for line in lines}, lines[-1]["outliers"], lines[-1]["level"]) == (peers, ["c"], "error")
        assert diverged.metric(name, "rsm_state_divergedNODE") == 1
        mismatches = diverged.metric(name, "rsm_state_mismatch_total")
        assert len(peers) <= mismatches <= diverged.metric(name, "rsm_state_comparisons_total")
    diverged.request()  # the cluster keeps serving


@pytest.mark.skipif(shutil.which("prometheus") is None, reason="not installed: apt-get install prometheus")
def test_prometheus_fires_the_state_mismatch_alert(diverged: Diverged) -> None:
    config, directory = diverged.running.config, diverged.directory
    with spawn("prometheus", "--dir", directory, "--interval-s", 1, stderr=directory / "prometheus.log") as prometheus:
        try:
            wait_for(lambda: is_ready(config), "Prometheus answers")
            firing = 'ALERTS{alertname="StateMismatch", alertstate="firing"}'
            wait_for(lambda: ask(prometheus_url(config), firing), "the alert StateMismatch")
        finally:
            prometheus.terminate()


def test_a_server_with_corrupted_memory_takes_its_snapshots_from_the_log(diverged: Diverged) -> None:
    def request_and_check_for_fallback() -> bool:
        # One round of snapshots is not enough: the first after a restart comes from the log without trying memory.
        diverged.request()
        return any("no other server has confirmed" in line["why"] for line in diverged.logged("c", FROM_THE_LOG))

    wait_for(request_and_check_for_fallback, "server c has fallen back to the log")
    for server in diverged.running.config.servers:
        wait_for((server.data / DIRECTORY / "history").exists, f"server {server.name} has written its snapshots")
        verified = aulario("log", "verify", server.data, "-o", "json")
        assert (verified.returncode, json.loads(verified.stdout)["snapshots"]) == (0, [])


def test_all_digests_match_a_log_replay_after_the_diverged_server_is_fixed(diverged: Diverged) -> None:
    diverged.run_c("healthy")
    status, config = diverged.await_agreement(), diverged.running.config
    seq, replayed = status["state_digests"]["seq"], Fold([create_configured_machine(config)])
    with closing(LmdbLog.open(config.server("a").data, readonly=True)) as log:
        catch_up(replayed, log, seq)
    digest = state_digest(replayed).hex()
    assert [server["state_digest"]["digest"] for server in status["servers"]] == [digest] * 3
    lines = f"state digest of a, b, c at event {seq}: {digest}\nstate digests of a, b, c agree at event {seq}\n"
    assert lines in aulario("status", "--dir", diverged.directory).stdout
    assert [diverged.metric(name, "rsm_state_divergedNODE") for name in "abc"] == [0, 0, 0]
    assert [diverged.metric(name, "rsm_state_digest_seqNODE") for name in "abc"] == [seq] * 3
    assert diverged.logged("a", MISMATCH_RESOLVED)
