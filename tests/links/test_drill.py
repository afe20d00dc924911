"""`aulario drill` on a real cluster prints one JSON report and loses no results."""

import json
import random
import signal
from pathlib import Path

import pytest

from ops.cluster.launcher import running_cluster
from ops.lab.consistency_check import highest_epoch
from ops.lab.drills import rolling_restart
from ops.lab.drills.environments import direct_link_environment
from ops.lab.drills.fault_trial import (
    ClientCounts,
    prepare_fault_context,
    prepare_fault_context_under_load,
    run_load_generators,
)
from ops.lab.drills.faults import FaultTarget
from ops.lab.scratch_directory import scratch_directory
from tests.process.running_cluster import WITHIN_S, aulario, spawn, wait_for

ERROR_COUNTERS = ("lost", "duplicates", "unknown", "stale_results", "contradictions", "violations")


@pytest.mark.timing
def test_partition_drill_reports_timings_and_loses_nothing() -> None:
    process = aulario("drill", "partition", "--seed", 7, "-o", "json")
    assert process.returncode == 0, process.stderr
    report = json.loads(process.stdout)
    assert {name: report[name] for name in ERROR_COUNTERS} == dict.fromkeys(ERROR_COUNTERS, 0)
    assert report["requests"] == report["results"] > 0
    assert report["logs_equal"] and report["failures"] == []
    assert report["detect_ms"] > 0 and report["first_reply_ms"] > 0
    assert report["promote_ms"] is not None
    assert not report["one_round_trip"]


@pytest.mark.prove
def test_failover_drill_with_one_round_trip_loses_nothing() -> None:
    process = aulario("drill", "kill-primary", "--one-round-trip", "--seed", 7, "-o", "json")
    assert process.returncode == 0, process.stderr
    report = json.loads(process.stdout)
    assert {name: report[name] for name in ERROR_COUNTERS} == dict.fromkeys(ERROR_COUNTERS, 0)
    assert report["requests"] == report["results"] > 0 and report["one_round_trip"]


@pytest.mark.prove
def test_rolling_restart_drill_loses_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    """Faculties are not restarted here, because their programs would wait 13 s."""
    monkeypatch.setattr(rolling_restart, "ORDER", (FaultTarget.BACKUP, FaultTarget.WITNESS, FaultTarget.PRIMARY))
    report, kept_directory = rolling_restart.rolling_restart(1, 7)
    assert report["failures"] == [] and kept_directory is None
    assert {name: report[name] for name in ERROR_COUNTERS} == dict.fromkeys(ERROR_COUNTERS, 0)
    assert report["requests"] == report["results"] > 0 and report["restarts"] == 3
    assert set(report["pauses"]) == {"backup", "witness", "primary"}


@pytest.mark.parametrize("signal_number", [signal.SIGINT, signal.SIGTERM])
def test_interrupted_drill_exits_with_130_and_removes_its_files(tmp_path: Path, signal_number: signal.Signals) -> None:
    temporary, stderr = tmp_path / "temporary", tmp_path / "stderr"
    temporary.mkdir()
    process = spawn("drill", "kill-primary", "--cycles", 100, settings={"TMPDIR": str(temporary)}, stderr=stderr)
    with process:
        wait_for(lambda: list(temporary.glob("aulario-drill-*/run/processes.json")), "a cluster that is being started")
        process.send_signal(signal_number)
        assert process.wait(WITHIN_S) == 130, stderr.read_text()
    assert list(temporary.iterdir()) == []


def test_freeze_too_short_to_trigger_a_failover_is_a_usage_error() -> None:
    process = aulario("drill", "freeze", "--for", 100)
    assert process.returncode == 2 and "--for" in process.stderr


@pytest.mark.prove
def test_drill_waits_for_a_dropped_backup_to_rejoin_before_injecting_a_fault() -> None:
    with (
        scratch_directory("drill") as scratch,
        direct_link_environment(scratch.path, "default", 1) as lab,
        running_cluster(scratch.path, lab.config, lab.launch_options) as cluster,
    ):
        initial_scene = prepare_fault_context(lab, cluster, random.Random(1))
        to_restart = [initial_scene.process_with_role(FaultTarget.BACKUP)]

        class RestartDuringDelay(random.Random):
            def uniform(self, a: float, b: float) -> float:
                if to_restart:
                    cluster.supervisor.restart_gracefully(to_restart.pop())
                    wait_for(lambda: highest_epoch(lab.config) > initial_scene.epoch, "the backup has dropped out")
                return 0

        with run_load_generators(lab, ClientCounts(1, 1, 0, 1, pause_ms=50), seed=1) as loads:
            scene = prepare_fault_context_under_load(lab, cluster, RestartDuringDelay(), loads, (0, 0))
            assert scene.epoch >= initial_scene.epoch + 2, "the backup must have left and joined again"
