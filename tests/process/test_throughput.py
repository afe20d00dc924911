"""The throughput, comparison and first-morning benchmarks run to their end."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.process.running_cluster import WITHIN_S, environ


@pytest.mark.prove
@pytest.mark.parametrize("route", ["server", "faculties"])
def test_throughput_benchmark_reports_a_positive_transaction_rate(route: str) -> None:
    words = ("--through", route, "--in-flight", "5", "--seconds", "0.2", "--runs", "1", "-o", "json")
    process = subprocess.run(
        [sys.executable, "-m", "tests.bench.throughput", *words],
        env=environ(),
        capture_output=True,
        text=True,
        timeout=2 * WITHIN_S,
        check=False,
    )
    assert process.returncode == 0, process.stderr
    [row] = json.loads(process.stdout)
    assert row["in_flight"] == 5 and row["per_second"] > 0 and row["cluster_cpu_us"] > 0


@pytest.mark.prove
@pytest.mark.skipif(not Path("/usr/lib/postgresql").is_dir(), reason="needs PostgreSQL")
def test_comparison_checks_the_real_job_on_both_systems() -> None:
    words = ("--workload", "sections", "--rounds", "1", "--requests", "100", "--warm-up", "50", "--alone", "5")
    process = subprocess.run(
        [sys.executable, "-m", "tests.bench.comparison", *words],
        env=environ(),
        capture_output=True,
        text=True,
        timeout=4 * WITHIN_S,
        check=False,
    )
    assert process.returncode == 0, process.stderr
    for text in ("as an import", "arrays", "TLS, prepared", "Checked"):
        assert text in process.stdout


@pytest.mark.prove
@pytest.mark.skipif(not shutil.which("nginx", path=f"{os.environ['PATH']}:/usr/sbin"), reason="needs nginx")
def test_first_morning_benchmark_shows_students_their_timetables_at_each_rate() -> None:
    words = ("--rates", "2", "1", "--seconds", "1", "--sections", "150", "-o", "json")
    process = subprocess.run(
        [sys.executable, "-m", "tests.bench.first_morning", *words],
        env=environ(),
        capture_output=True,
        text=True,
        timeout=2 * WITHIN_S,
        check=False,
    )
    assert process.returncode == 0, process.stderr
    rows = [json.loads(line) for line in process.stdout.splitlines()]
    assert [row["rate"] for row in rows] == [1, 2]
    for row in rows:
        assert (row["status_503"], row["other_errors"]) == (0, 0)
        assert row["timetables"] > 0 and row["registrar_loaded_ms"] > 0
