"""CPU and memory sampling, its bounded size, and its grouping for charts."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from ops.lab.report import resource_usage
from ops.lab.report.resource_usage import UsageSampler
from ops.lab.report.usage_series import BINS, usage_time_series
from tests.unit.ops.lab.report.sample_run import a_report

BUSY = "print(flush=True)\nwhile True: pass"


def test_sampler_measures_a_busy_process_and_skips_a_dead_one() -> None:
    with subprocess.Popen([sys.executable, "-c", BUSY], stdout=subprocess.PIPE) as busy:
        try:
            assert busy.stdout is not None
            busy.stdout.readline()
            sampler = UsageSampler(lambda: {"busy": busy.pid, "gone": 2**22 + 1, "us": os.getpid()}, every_s=0.01)
            while not sum(sampler._samples_by_process.get("busy", resource_usage._ProcessSamples()).cpu_percent[4:]):
                os.sched_yield()
            sampled = {usage.process: usage for usage in sampler.stop()}
        finally:
            busy.kill()
    assert {"busy", "us", "us workers"} == sampled.keys()
    assert max(sampled["busy"].cpu_percent) > 0
    assert min(sampled["busy"].resident_bytes) > 1_000_000
    assert list(sampled["busy"].at_us) == sorted(sampled["busy"].at_us)


def test_samples_are_thinned_instead_of_growing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(resource_usage, "SAMPLES_MAX", 8)
    sampler = UsageSampler(lambda: {"us": os.getpid()}, every_s=0.001)
    while sampler._interval_s < 0.004:
        os.sched_yield()
    [own_usage] = [usage for usage in sampler.stop() if usage.process == "us"]
    assert len(own_usage.at_us) == len(own_usage.cpu_percent) == len(own_usage.resident_bytes) <= 9


def sampled(process: str, at_ms: list[int], value: float) -> dict[str, object]:
    """Return the report entry of a process with constant usage."""
    return {
        "process": process,
        "samples": len(at_ms),
        "began_us": 0,
        "at_ms": at_ms,
        "cpu_percent": [value] * len(at_ms),
    }


def test_server_is_grouped_with_its_workers_and_faculties_with_each_other(tmp_path: Path) -> None:
    groups = usage_time_series(a_report(tmp_path)["usage"], "cpu_percent")
    assert list(groups) == ["server-a", "faculties"]
    assert [value for _, value in groups["server-a"]] == [(50.0 + 70.0) / 2 + (10.0 + 30.0) / 2]
    assert usage_time_series([], "cpu_percent") == {}


@pytest.mark.parametrize("seconds", [1, 4, 12, 60])
def test_constant_usage_gives_a_flat_line_for_any_duration(seconds: int) -> None:
    at_ms = [103 * number + 19 * (number % 2) for number in range(10 * seconds)]  # a sampler is never quite on time
    groups = usage_time_series(
        [sampled("server-a", at_ms, 40.0), sampled("server-a workers", at_ms, 2.5)], "cpu_percent"
    )
    assert {value for _, value in groups["server-a"]} == {42.5}
    assert 1 < len(groups["server-a"]) <= BINS + 1


def test_while_a_process_is_dead_its_line_has_a_gap() -> None:
    always, killed = [*range(0, 4_000, 100)], [*range(0, 1_000, 100), *range(3_000, 4_000, 100)]
    groups = usage_time_series([sampled("server-a", killed, 30.0), sampled("witness", always, 1.0)], "cpu_percent")
    dead = [at_s for at_s, value in groups["server-a"] if value is None]
    assert dead and all(1 < at_s < 3 for at_s in dead)
    assert {value for at_s, value in groups["server-a"] if at_s not in dead} == {30.0}
    assert {value for _, value in groups["witness"]} == {1.0}
