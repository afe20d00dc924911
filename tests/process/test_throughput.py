"""`python -m tests.bench.throughput` loads a cluster directly and through faculties."""

from __future__ import annotations

import json
import subprocess
import sys

import pytest

from tests.process.running_cluster import WITHIN_S, environ


@pytest.mark.prove
@pytest.mark.parametrize("route", ["server", "faculties"])
def test_throughput_benchmark_reports_a_positive_transaction_rate(route: str) -> None:
    words = ("--through", route, "--in-flight", "5", "--seconds", "0.2", "--runs", "1", "-o", "json")
    process = subprocess.run(
        [sys.executable, "-m", "tests.bench.throughput", *words],
        env=environ(), capture_output=True, text=True, timeout=2 * WITHIN_S, check=False,
    )  # fmt: skip
    assert process.returncode == 0, process.stderr
    [row] = json.loads(process.stdout)
    assert row["in_flight"] == 5 and row["per_second"] > 0 and row["cluster_cpu_us"] > 0
