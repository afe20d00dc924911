"""Cluster readiness, and the status of unresponsive and foreign processes."""

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from nodes.config.cluster import ClusterConfig, single_host_config
from nodes.config.jetstream import JetStreamConfig
from nodes.replication.status_client import fetch_status
from ops.cluster.status_polling import (
    build_cluster_status,
    describe_pid_mismatches,
    process_label,
    urls_by_process_name,
    why_cluster_not_ready,
)
from ops.config.directory import config_in_force
from ops.lab.scratch_directory import find_free_base_port
from tests.process.running_cluster import aulario, spawn, wait_for

Answers = dict[str, dict[str, Any] | None]


@pytest.fixture
def config(tmp_path: Path) -> ClusterConfig:
    return single_host_config(tmp_path, cluster_id="c", faculties=2, base_port=20_000)


@pytest.fixture
def answers() -> Answers:
    server = {"kind": "server", "cluster_id": "c", "epoch": 2, "seq": 9, "commit": 9, "in_sync": ["a", "b"]}
    faculty = {"kind": "faculty", "cluster_id": "c", "follows": "a", "epoch": 2}
    return {
        "server-a": {**server, "name": "a", "pid": 11, "role": "primary", "active": True},
        "server-b": {**server, "name": "b", "pid": 12, "role": "backup", "active": False},
        "witness": {"kind": "witness", "cluster_id": "c", "pid": 13, "epoch": 2, "primary": "a", "in_sync": ["a", "b"]},
        "faculty-1": {**faculty, "id": 1, "pid": 14},
        "faculty-2": {**faculty, "id": 2, "pid": 15},
    }


def test_cluster_status_has_the_fields_of_the_ready_line(
    config: ClusterConfig, answers: Answers, tmp_path: Path
) -> None:
    ready = build_cluster_status(config, answers)
    assert [server["name"] for server in ready["servers"]] == ["a", "b"]
    required_fields = {"name", "pid", "requests", "heartbeats", "data", "http", "role", "epoch", "seq", "in_sync"}
    assert required_fields <= ready["servers"][0].keys()
    assert ready["servers"][0]["data"] == str(tmp_path / "server-a")
    assert {"pid", "data", "endpoint", "http"} <= ready["witness"].keys()
    assert [faculty["pattern"] for faculty in ready["faculties"]] == ["async", "lbb"]
    assert {"id", "pid", "pattern", "endpoint", "http"} <= ready["faculties"][0].keys()
    assert [process_label(process) for process in (*ready["servers"], ready["witness"], *ready["faculties"])] == [
        *urls_by_process_name(config)
    ]


def test_version_is_shown_only_for_a_process_that_reports_one(config: ClusterConfig, answers: Answers) -> None:
    answers["server-a"] = {**(answers["server-a"] or {}), "version": "0.2.1"}
    assert [server["version"] for server in build_cluster_status(config, answers)["servers"]] == ["0.2.1", None]


def test_cluster_is_ready_with_one_primary_in_sync_backups_and_following_faculties(
    config: ClusterConfig, answers: Answers
) -> None:
    assert why_cluster_not_ready(build_cluster_status(config, answers)) is None


def test_engine_cluster_has_no_witness_and_uses_each_servers_ready_flag(
    config: ClusterConfig, answers: Answers
) -> None:
    config = replace(config, engine=JetStreamConfig(("nats://n:1",), "s"))
    engine_fields = {"in_sync": ["a", "engine"], "ready": True}
    answers = {name: {**(answers[name] or {}), **engine_fields} for name in urls_by_process_name(config)}
    observed = build_cluster_status(config, answers)
    assert "witness" not in observed
    assert observed["engine"] == {"urls": ("nats://n:1",), "stream": "s"}
    assert why_cluster_not_ready(observed) is None
    answers["server-b"] = {**(answers["server-b"] or {}), "ready": False}
    assert why_cluster_not_ready(build_cluster_status(config, answers)) == "not in sync: b"


@pytest.mark.parametrize(
    ("process", "changed_fields", "reason"),
    [
        ("server-a", {"active": False}, "0 active servers"),
        ("server-b", {"active": True}, "2 active servers"),
        ("server-a", {"in_sync": ["a"]}, "not in sync: b"),
        ("server-b", {"state": "claiming"}, "trying to take over: b"),
        ("faculty-2", {"follows": "b"}, "do not follow a yet: faculty-2"),
        ("faculty-1", {"follows": None}, "do not follow a yet: faculty-1"),
        ("witness", {"kind": "server"}, "witness's port is in use by server of cluster 'c'"),
        ("server-b", {"name": "z"}, "server-b's port is in use by server 'z' of cluster 'c'"),
        ("server-b", {"cluster_id": "other"}, "server-b's port is in use by server 'b' of cluster 'other'"),
        ("faculty-1", {"id": 2}, "faculty-1's port is in use by faculty 2 of cluster 'c'"),
        ("faculty-1", {"cluster_id": "other"}, "faculty-1's port is in use by faculty 1 of cluster 'other'"),
        ("faculty-1", {"cluster_id": None}, "faculty-1's port is in use by faculty 1"),
        ("witness", {"kind": None, "cluster_id": ["c"]}, "witness's port is in use by no process of Aulario"),
    ],
)
def test_cluster_that_is_not_ready_reports_the_reason(
    config: ClusterConfig, answers: Answers, process: str, changed_fields: dict[str, Any], reason: str
) -> None:
    answers[process] = {**(answers[process] or {}), **changed_fields}
    assert why_cluster_not_ready(build_cluster_status(config, answers)) == reason


def test_status_from_a_process_with_another_pid_is_reported(config: ClusterConfig, answers: Answers) -> None:
    observed = build_cluster_status(config, answers)
    pids = {name: answer["pid"] for name, answer in answers.items() if answer is not None}
    assert describe_pid_mismatches(observed, pids) is None
    http = observed["faculties"][0]["http"]
    message = describe_pid_mismatches(observed, pids | {"faculty-1": 4_000_000})
    assert message == f"faculty-1's port is in use by process {pids['faculty-1']} at {http}"


def test_process_without_the_cluster_id_is_reported_as_foreign(config: ClusterConfig, answers: Answers) -> None:
    assert answers["faculty-1"] is not None
    del answers["faculty-1"]["cluster_id"]
    observed = build_cluster_status(config, answers)
    first, second = observed["faculties"]
    assert (first["alive"], first["pid"], first["follows"], first["foreign"]) == (False, None, None, "faculty 1")
    assert (second["alive"], second["foreign"]) == (True, None)


@pytest.mark.slow
def test_status_shows_another_clusters_process_on_the_same_port_as_foreign(tmp_path: Path) -> None:
    base_port, stderr_file = find_free_base_port(), tmp_path / "said"
    for name in ("one", "two"):
        assert aulario("init", "--dir", tmp_path / name, "--base-port", base_port, "--faculties", 1).returncode == 0
    other_config = config_in_force(tmp_path / "one")
    process = spawn("faculty", 1, "--dir", tmp_path / "one", stderr=stderr_file)
    try:
        wait_for(lambda: fetch_status(other_config.faculty(1).http), "the faculty answers")
        own_status = aulario("status", "--dir", tmp_path / "one", "-o", "csv")
        assert (own_status.returncode, own_status.stdout.splitlines()[-1].split(",")[:2]) == (0, ["faculty-1", "up"])
        foreign_status = aulario("status", "--dir", tmp_path / "two", "-o", "csv")
        assert (foreign_status.returncode, foreign_status.stdout.splitlines()[-1].split(",")[:3]) == (
            3,
            ["faculty-1", "foreign", ""],
        )
        description = f"faculty 1 of cluster '{other_config.cluster_id}'"
        message = (
            f"faculty-1's port is used by another process: {description} answers at {other_config.faculty(1).http}\n"
        )
        assert message in foreign_status.stderr
    finally:
        process.terminate()
        process.communicate()


def test_a_silent_process_is_not_alive_and_has_no_pid(config: ClusterConfig, answers: Answers) -> None:
    observed = build_cluster_status(config, {**answers, "server-a": None})
    assert (observed["servers"][0]["alive"], observed["servers"][0]["pid"]) == (False, None)
    assert why_cluster_not_ready(observed) == "no answer from server-a"
