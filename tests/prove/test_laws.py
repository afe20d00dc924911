"""On new seeds, `make prove` tolerates rare failures of four laws, and nothing else."""

from __future__ import annotations

from pathlib import Path

import pytest

from ops.lab.check_results import CheckFailure, RunSeriesSummary
from tests.prove.laws import check_laws, tolerate_rare_failures

PLUGIN = """from tests.laws.histories import ALL_LAWS
from tests.laws.laws import Violation
def mail(change):
    if change.action.listed and change.action.listed.kind == "exams":
        raise KeyError("broken")
    yield Violation("a planted violation")
ALL_LAWS["mail"] = mail
"""


@pytest.mark.parametrize(
    ("laws", "seed_count", "failure_count"),
    [
        ("", 5, 0),
        ("edits", 5, 0),
        ("edits mail", 5, 2),
        ("named effect mail", 100, 0),
        ("named effect mail edits", 100, 4),
        ("twice", 1_000, 1),
        ("named spelling", 1_000, 1),
    ],
)
def test_only_rare_failures_of_four_laws_are_tolerated(laws: str, seed_count: int, failure_count: int) -> None:
    failures = tuple(CheckFailure(f"FAILED test[1] - Failed: the law {law!r} is violated", "") for law in laws.split())
    summary = tolerate_rare_failures(RunSeriesSummary("laws", 3 * seed_count, failures, 1, {}), seed_count)
    assert len(summary.failures) == failure_count
    assert summary.details["failures_by_law"] == dict.fromkeys(laws.split(), 1)


@pytest.mark.slow
def test_violation_is_reported_and_crash_in_the_same_law_fails(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "broken_law.py").write_text(PLUGIN)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    monkeypatch.setenv("PYTEST_ADDOPTS", "-p broken_law -k 'not spelling'")
    summary = check_laws(1, 2)
    assert summary.details["failures_by_law"] == {"mail": 1, "crash": 1}
    [crash] = summary.failures
    assert "KeyError: 'broken'" in crash.what
    report = summary.details["rare_failures"]
    assert report.startswith("1 in 1 seeds (100.0 %")
    assert '{"at": "2035-' in report and "--seeds=2" in report
