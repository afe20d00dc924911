"""A failing schedule is shrunk to a short trace, which the printed command reproduces."""

import math
import shlex
from functools import cache

import pytest
from click.testing import CliRunner

from es.testing.fault_profile import RATES
from ops.cli import cli
from ops.lab.sim import command
from ops.lab.sim.shrink import ScheduleRun, ShrinkResult, run_with_trace, shrink_schedule
from ops.lab.sim.suite import LEDGER, SeededSchedule, run_schedule
from tests.simulation.known_schedules import FOUND_AT
from tests.simulation.sim_command import outcome, sim

MULTI_FAULT_MUTANT = "hash not checked"
MUTANTS = (MULTI_FAULT_MUTANT, "going alone without the witness")
"""One mutant needs several faults to fail, the other hardly any. Both use the fastest workload."""


def failing(mutant: str) -> SeededSchedule:
    schedule = FOUND_AT[mutant]
    assert isinstance(schedule, SeededSchedule)
    return schedule


@cache
def shrunk_once(mutant: str) -> ShrinkResult:
    return shrink_schedule(failing(mutant), mutant, runs_max=100, seconds_max=math.inf)


@pytest.mark.slow
@pytest.mark.parametrize("mutant", [pytest.param(MUTANTS[0], marks=pytest.mark.prove), MUTANTS[1]])
def test_shrunk_schedule_violates_the_same_invariant_with_fewer_faults(mutant: str) -> None:
    result = shrunk_once(mutant)
    original_run, shrunk_run = result.before, result.after
    assert original_run.failure is not None and shrunk_run.failure is not None
    assert shrunk_run.failure.invariant == original_run.failure.invariant
    assert len(shrunk_run.fault_numbers) < len(original_run.fault_numbers)
    assert len(shrunk_run.trace) < 60
    assert shrunk_run.trace[-1] == f"VIOLATION {shrunk_run.failure.message}"
    assert result.runs <= 100
    assert run_with_trace(shrunk_run.schedule, mutant) == shrunk_run


@pytest.mark.slow
def test_command_prints_the_shrunk_violation_with_a_replay_command(monkeypatch: pytest.MonkeyPatch) -> None:
    mutant = MUTANTS[1]
    schedule = failing(mutant)
    # The test above needs the same search, which takes seconds.
    monkeypatch.setattr(
        command, "shrink_schedule", lambda *arguments: {(schedule, mutant): shrunk_once(mutant)}[arguments]
    )
    options = f"--load {schedule.load} --seed {schedule.seed}"
    result = sim(*options.split(), "--mutant", mutant, "-o", "json")
    (failure,) = outcome(result)["failures"]
    details = outcome(result)["details"]
    assert result.exit_code == 1
    assert failure["what"].startswith(f"{schedule}: I4: ")
    assert failure["replay"].startswith(f"aulario sim {options} --without ")
    assert failure["replay"].endswith(f'--trace --mutant "{mutant}"')
    assert details["shrunk"]["to_faults"] < details["shrunk"]["from_faults"]
    assert details["trace"][-1].startswith("VIOLATION I4: ")
    assert "looking for fewer faults" in result.stderr


@pytest.mark.prove
def test_printed_replay_command_reproduces_the_trace() -> None:
    mutant = MULTI_FAULT_MUTANT
    shrunk_run = shrunk_once(mutant).after
    assert shrunk_run.failure is not None
    program, *arguments = shlex.split(shrunk_run.failure.replay_command(mutant))
    result = CliRunner().invoke(cli, arguments)
    assert (program, result.exit_code) == ("aulario", 1)
    assert "\n".join(shrunk_run.trace) in result.stdout


@pytest.mark.slow
def test_shrinking_respects_its_run_and_time_limits() -> None:
    assert shrink_schedule(failing(MULTI_FAULT_MUTANT), MULTI_FAULT_MUTANT, runs_max=3, seconds_max=math.inf).runs == 3
    result = shrink_schedule(failing(MULTI_FAULT_MUTANT), MULTI_FAULT_MUTANT, seconds_max=0.0)
    assert (result.runs, result.before) == (0, result.after)


def test_passing_schedule_cannot_be_shrunk() -> None:
    with pytest.raises(ValueError, match="it does not fail"):
        shrink_schedule(SeededSchedule(LEDGER, 7), None)


def test_omitting_a_fault_keeps_the_kind_and_time_of_the_other_faults() -> None:
    def faults(schedule_run: ScheduleRun) -> dict[int, str]:
        lines = [line for line in schedule_run.trace if "that was fault" in line]
        return dict(zip(schedule_run.fault_numbers, lines, strict=True))

    full_run = run_with_trace(SeededSchedule(LEDGER, 7), None)
    omitted_fault = full_run.fault_numbers[1]
    reduced_run = run_with_trace(SeededSchedule(LEDGER, 7, skipped_faults=frozenset({omitted_fault})), None)
    in_both = faults(full_run).keys() & faults(reduced_run).keys()
    assert omitted_fault not in in_both
    assert max(in_both) > omitted_fault
    assert all(faults(reduced_run)[number] == faults(full_run)[number] for number in in_both)


def test_disabled_fault_rates_cause_no_loss_duplication_or_stall() -> None:
    seed = next(seed for seed in range(100) if _fault_counts(seed, frozenset())["lost"])
    assert _fault_counts(seed, frozenset(RATES)) == {"lost": 0, "duplicated": 0, "fsync stall": 0}


def _fault_counts(seed: int, calm: frozenset[str]) -> dict[str, int]:
    counts = run_schedule(SeededSchedule(LEDGER, seed, zeroed_rates=calm)).counts
    return {name: counts[name] for name in ("lost", "duplicated", "fsync stall")}
