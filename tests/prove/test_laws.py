"""On new seeds, `make prove` tolerates the failures that are within their budgets, and prints every rate."""

import re
from datetime import date
from pathlib import Path
from types import SimpleNamespace

import pytest

from ops.lab.check_results import CheckFailure, RunSeriesSummary
from tests.laws.histories import Failure
from tests.laws.laws import nothing_is_booked_twice
from tests.laws.timetable import Meeting
from tests.prove import laws
from tests.prove.laws import HARMFUL, OTHER, STRICT, apply_budgets, check_laws
from tests.unit.ops.command import REPOSITORY

MIXED, EXAMS = "test_random_history", "test_random_history_of_exams"
REAL_BUDGETS = laws.BUDGETS
PLUGIN = """from tests.laws.histories import ALL_LAWS
from tests.laws.laws import Violation
def mail(change):
    if change.action.listed and change.action.listed.kind == "exams":
        raise KeyError("broken")
    yield Violation("a planted violation")
ALL_LAWS["mail"] = mail
"""


@pytest.fixture(autouse=True)
def fixed_budgets(monkeypatch: pytest.MonkeyPatch) -> None:
    """Lowering the real budgets should not change these tests."""
    budgets = {MIXED: {STRICT: 0, HARMFUL: 15, OTHER: 22}, EXAMS: {STRICT: 0, HARMFUL: 2, OTHER: 22}}
    monkeypatch.setattr(laws, "BUDGETS", budgets)


def failures_of(law: str, count: int = 1, test: str = MIXED, text: str = "a text") -> list[CheckFailure]:
    message = f"Failed: {Failure(law, text)}\n\nits history"
    return [CheckFailure(f"FAILED tests/laws/test_laws.py::{test}[{seed}] - {message}", "") for seed in range(count)]


def judge(failures: list[CheckFailure], seed_count: int = 500) -> RunSeriesSummary:
    return apply_budgets(RunSeriesSummary("laws", 4 * seed_count, tuple(failures), 1, {}), seed_count)


def test_every_random_test_has_budgets_and_tolerates_no_strict_failure() -> None:
    source = "".join(path.read_text() for path in (REPOSITORY / "tests/laws").glob("test_*.py"))
    names = set(re.findall(rf"^def ({MIXED}\w*)", source, re.MULTILINE))
    assert REAL_BUDGETS.keys() == names
    assert {budgets[STRICT] for budgets in REAL_BUDGETS.values()} == {0}


@pytest.mark.parametrize("law", ["pages", "seats", "preview", "undo", "export"])
def test_strict_law_allows_no_failure(law: str) -> None:
    assert judge(failures_of(law), 10_000).failures


@pytest.mark.parametrize("law", ["past", "cancelled", "twice", "complete", "lost", "other_list"])
def test_harmful_laws_share_a_budget(law: str) -> None:
    others = failures_of("named", 22)
    assert not judge(failures_of("edits", 14) + failures_of(law) + others).failures
    harmful = failures_of("edits", 15) + failures_of(law)
    assert judge(harmful + others).failures == tuple(harmful)


def test_unknown_law_counts_among_the_other_laws() -> None:
    assert not judge(failures_of("mail", 21) + failures_of("novel")).failures
    assert len(judge(failures_of("mail", 22) + failures_of("novel")).failures) == 23


def test_each_kind_of_history_has_its_own_budgets() -> None:
    exams = failures_of("edits", 3, EXAMS)
    assert judge(failures_of("edits", 3) + exams).failures == tuple(exams)


def test_short_run_has_a_smaller_budget() -> None:
    assert not judge(failures_of("edits", 1), 5).failures
    assert judge(failures_of("edits", 2), 5).failures


def test_failure_without_a_budget_fails_the_run() -> None:
    failures = [*failures_of("mail", test="test_novel"), CheckFailure("pytest exited with status 2", "")]
    assert judge(failures).failures == tuple(failures)


@pytest.mark.parametrize(
    ("rooms", "other_rooms", "is_tolerated"),
    [("Small", "Large", True), ("", "", True), ("Small", "Small", False), ("Lab Small", "Large Small", False)],
)
def test_room_that_is_given_twice_is_never_tolerated(rooms: str, other_rooms: str, is_tolerated: bool) -> None:
    meeting = Meeting("Art 01", date(2035, 9, 3), 480, 600, tuple(rooms.split()), (), 20, (), 1)
    other = meeting._replace(rooms=tuple(other_rooms.split()), number=2)
    change = SimpleNamespace(before=[], after=[meeting, other])
    [violation] = nothing_is_booked_twice(change)  # type: ignore[no-untyped-call]
    assert bool(judge(failures_of("twice", text=violation.text)).failures) != is_tolerated


def test_rates_are_given_by_group_and_by_law() -> None:
    summary = judge(failures_of("edits", 4) + failures_of("past") + failures_of("undo"))
    assert [line.strip() for line in summary.details["rates"].splitlines()[1:4]] == [
        f"{MIXED}, strict laws: 1 in 500 seeds (0.2%), OVER the budget of 0; undo 1 (0.2%); "
        "this rate needs 5 in 500 seeds",
        f"{MIXED}, harmful laws: 5 in 500 seeds (1.0%), within the budget of 15; edits 4 (0.8%); past 1 (0.2%); "
        "this rate needs 12 in 500 seeds",
        f"{MIXED}, other laws: 0 in 500 seeds (0.0%), within the budget of 22",
    ]
    assert summary.details["rare_failures"].count("its history") == 5


@pytest.mark.slow
def test_violation_is_reported_and_crash_in_the_same_law_fails(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "broken_law.py").write_text(PLUGIN)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    monkeypatch.setenv("PYTEST_ADDOPTS", "-p broken_law -k 'not spelling and not two_lists and not talks and not days'")
    summary = check_laws(1, 2)
    [crash] = summary.failures
    assert "KeyError: 'broken'" in crash.what
    assert "mail 1 (100.0%)" in summary.details["rates"] and "crash 1 (100.0%)" in summary.details["rates"]
    report = summary.details["rare_failures"]
    assert '{"at": "2035-' in report and "--seeds=2" in report
