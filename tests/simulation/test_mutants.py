"""Mutation tests: with one rule disabled, a known schedule must fail."""

import re
from collections.abc import Sequence
from inspect import isfunction
from pathlib import Path

import pytest

from es.replication.replica import Replica
from es.testing.checker import InvariantViolation
from es.testing.directed_schedules import DIRECTED
from es.testing.mutants import Mutant, apply_mutant
from es.testing.scripted_scenario import play
from ops.lab.sim import mutant_search
from ops.lab.sim.mutant_search import search_for_mutants
from ops.lab.sim.mutants import MUTANTS
from ops.lab.sim.process_pool import open_pool
from ops.lab.sim.suite import LEDGER, ROOMS, SEEDS_PER_TASK, SeededSchedule, SuiteTotals, run_schedules
from tests.simulation.known_schedules import FOUND_AT, REGRESSIONS, run_seed_or_script

REQUIRED_MUTANTS = {
    "expiry not logged", "self-promotion", "going alone without the witness", "no duplicate table",
    "reply before replication", "acknowledgement before fsync", "no epoch fence", "joining early",
    "compare-and-swap without compare", "stale pending reply", "acknowledgement of any epoch", "late promise",
    "resumed epoch", "early duplicate answer", "unconfirmed read", "no start barrier", "hash not checked",
    "deadline by wall clock", "partial batch applied", "mobile lab counted twice",
}  # fmt: skip
"""The minimum set of bugs that the simulator must detect."""


@pytest.mark.slow
@pytest.mark.parametrize("name", MUTANTS)
def test_mutant_fails_its_known_schedule(name: str) -> None:
    with apply_mutant(MUTANTS[name]), pytest.raises(InvariantViolation):
        run_seed_or_script(FOUND_AT[name])


@pytest.mark.slow
@pytest.mark.parametrize("schedule", sorted(set(FOUND_AT.values()), key=str), ids=str)
def test_known_schedule_passes_without_its_mutant(schedule: SeededSchedule | str) -> None:
    run_seed_or_script(schedule)


def test_every_mutant_has_a_known_schedule() -> None:
    assert set(FOUND_AT) == set(MUTANTS)
    assert {regression.mutant for regression in REGRESSIONS if regression.mutant is not None} <= set(MUTANTS)
    assert len(REQUIRED_MUTANTS) == 20
    assert set(MUTANTS) >= REQUIRED_MUTANTS


def test_every_rule_has_a_mutant() -> None:
    page = (Path(__file__).parents[2] / "docs/internals/replication.md").read_text(encoding="utf-8")
    rules = set(re.findall(r"^### (R\d+b?) ", page, re.MULTILINE))
    assert rules == {mutant.rule for mutant in MUTANTS.values() if mutant.rule.startswith("R")}


@pytest.mark.parametrize(
    ("name", "message"), [("late promise", "must begin with a promise"), ("resumed epoch", "must own its epoch")]
)
def test_a_replica_stops_when_it_breaks_its_own_invariants(
    name: str, message: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    for change in MUTANTS[name].changes:
        monkeypatch.setattr(*change)
    with pytest.raises(AssertionError, match=message):
        run_seed_or_script(FOUND_AT[name])


def test_a_mutant_that_only_raises_an_exception_is_not_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(MUTANTS, "faulty", Mutant("R1", "raises KeyError", ((Replica, "tick", lambda *_: {}["key"]),)))
    with open_pool(1) as pool:
        (result,) = search_for_mutants(pool, ["faulty"], [LEDGER], range(1), lambda _: None)
    assert result.is_undetected


@pytest.mark.slow
def test_each_directed_schedule_finds_the_mutant_it_is_named_after() -> None:
    for name, script in DIRECTED.items():
        with apply_mutant(MUTANTS[name]), pytest.raises(InvariantViolation):
            play(script)


@pytest.mark.parametrize("name", MUTANTS)
def test_mutant_patches_are_reverted_after_use(name: str) -> None:
    def methods() -> list[object]:
        return [owner.__dict__[attribute] for owner, attribute, _ in MUTANTS[name].changes]

    original_methods = methods()
    with apply_mutant(MUTANTS[name]):
        assert methods() == [replacement for _, _, replacement in MUTANTS[name].changes] != original_methods
    assert methods() == original_methods


def test_mutants_use_only_private_attributes_that_exist() -> None:
    """Detect a renamed attribute without running the mutation tests, which `make test` leaves out."""
    root = Path(__file__).parents[2]
    folders = ("es", "projections", "nodes")
    paths = [path.relative_to(root) for folder in folders for path in (root / folder).rglob("*.py")]
    source = "".join((root / path).read_text(encoding="utf-8") for path in paths if "mutant" not in str(path))
    existing_names = set(re.findall(r"\b_\w+", source))
    for name, mutant in MUTANTS.items():
        for _, _, replacement in mutant.changes:
            function = replacement.fget if isinstance(replacement, property) else replacement
            if isfunction(function):
                used_names = {attribute for attribute in function.__code__.co_names if re.match("_[a-z]", attribute)}
                assert used_names - function.__globals__.keys() - existing_names == set(), name


@pytest.mark.prove
@pytest.mark.parametrize("jobs", [1, 2])
def test_mutant_search_reports_the_first_seed_that_detects_the_mutant(jobs: int) -> None:
    progress_reports: list[int] = []
    schedule = FOUND_AT["joining early"]
    assert isinstance(schedule, SeededSchedule)
    with open_pool(jobs) as pool:
        (result,) = search_for_mutants(
            pool, ["joining early"], [LEDGER, ROOMS], range(schedule.seed + 60), progress_reports.append
        )
    assert result.seeded_failure is not None
    assert result.seeded_failure.schedule == schedule
    assert (result.seeded_failure.invariant, progress_reports, result.is_undetected) == ("I4", [1], False)


@pytest.mark.prove
def test_mutant_search_runs_no_more_seeds_after_detecting_the_mutant(monkeypatch: pytest.MonkeyPatch) -> None:
    first_seeds: list[int] = []

    def run(schedules: Sequence[SeededSchedule], mutant: str) -> SuiteTotals:
        first_seeds.append(schedules[0].seed)
        return run_schedules(schedules, mutant)

    monkeypatch.setattr(mutant_search, "run_schedules", run)
    with open_pool(1) as pool:
        search_for_mutants(
            pool, ["reply before replication"], [LEDGER, ROOMS], range(10 * SEEDS_PER_TASK), lambda _: None
        )
    assert first_seeds == [0]


@pytest.mark.prove
def test_search_reports_directed_schedules_separately_from_seeds() -> None:
    with open_pool(1) as pool:
        (result,) = search_for_mutants(
            pool, ["pending given up without asking"], [LEDGER, ROOMS], range(1), lambda _: None
        )
    assert result.seeded_failure is None
    assert set(result.to_row()["directed"]) == {"pending given up without asking"}
    assert not result.is_undetected
