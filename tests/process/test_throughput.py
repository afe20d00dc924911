"""The throughput, comparison and first-morning benchmarks run to their end."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.process.running_cluster import WITHIN_S, environ


def run_benchmark(name: str, words: tuple[str, ...], timeout_s: float) -> str:
    process = subprocess.run(
        [sys.executable, "-m", f"tests.bench.{name}", *words],
        env=environ(),
        capture_output=True,
        text=True,
        timeout=timeout_s,
        check=False,
    )
    assert process.returncode == 0, process.stderr
    return process.stdout


@pytest.mark.prove
@pytest.mark.parametrize("route", ["server", "faculties"])
def test_throughput_benchmark_reports_a_positive_transaction_rate(route: str) -> None:
    words = ("--through", route, "--in-flight", "5", "--seconds", "0.2", "--runs", "1", "-o", "json")
    output = run_benchmark("throughput", words, 2 * WITHIN_S)
    [row] = json.loads(output)
    assert row["in_flight"] == 5 and row["per_second"] > 0 and row["cluster_cpu_us"] > 0


@pytest.mark.prove
@pytest.mark.skipif(not Path("/usr/lib/postgresql").is_dir(), reason="needs PostgreSQL")
def test_comparison_checks_the_real_job_on_both_systems() -> None:
    words = ("--workload", "sections", "--rounds", "1", "--requests", "100", "--warm-up", "50", "--alone", "5")
    output = run_benchmark("comparison", words, 4 * WITHIN_S)
    for text in ("as an import", "arrays", "TLS, prepared", "Checked"):
        assert text in output


@pytest.mark.prove
@pytest.mark.skipif(not shutil.which("nginx", path=f"{os.environ['PATH']}:/usr/sbin"), reason="needs nginx")
def test_first_morning_benchmark_shows_students_their_timetables_at_each_rate() -> None:
    words = ("--rates", "2", "1", "--seconds", "1", "--sections", "150", "-o", "json")
    output = run_benchmark("first_morning", words, 2 * WITHIN_S)
    rows = [json.loads(line) for line in output.splitlines()]
    assert [row["rate"] for row in rows] == [1, 2]
    for row in rows:
        assert (row["status_503"], row["other_errors"]) == (0, 0)
        assert row["timetables"] > 0 and row["registrar_loaded_ms"] > 0
