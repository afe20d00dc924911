"""`python -m tests.bench.throughput` loads a cluster, each way."""

from __future__ import annotations

import json
import subprocess
import sys

import pytest

from tests.process.running_cluster import WITHIN_S, environ


@pytest.mark.prove
@pytest.mark.parametrize("way", ["server", "faculties"])
def test_transactions_are_carried_out_and_counted(way: str) -> None:
    words = ("--through", way, "--in-flight", "5", "--seconds", "0.2", "--runs", "1", "-o", "json")
    done = subprocess.run(
        [sys.executable, "-m", "tests.bench.throughput", *words],
        env=environ(), capture_output=True, text=True, timeout=2 * WITHIN_S, check=False,
    )  # fmt: skip
    assert done.returncode == 0, done.stderr
    [row] = json.loads(done.stdout)
    assert row["in_flight"] == 5 and row["per_second"] > 0 and row["cluster_cpu_us"] > 0
