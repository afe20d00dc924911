"""Shrink a failing schedule by removing faults for as long as it violates the same invariant."""

import time
from collections.abc import Sequence
from typing import NamedTuple

from es.testing.fault_profile import RATES, FaultProfile
from es.testing.mutants import apply_mutant
from ops.lab.sim.mutants import MUTANTS
from ops.lab.sim.suite import ScheduleFailure, SeededSchedule, run_schedule

RUNS_MAX = 2_000
SECONDS_MAX = 60.0
DRAWS = 16
"""The number of random message timings to try for each smaller schedule.

Removing a fault shifts all later messages, so the failure may reappear only with a different timing.
"""


class ScheduleRun(NamedTuple):
    """The outcome of a traced schedule: its failure, if any, its trace and the numbers of the injected faults."""

    schedule: SeededSchedule
    failure: ScheduleFailure | None
    trace: tuple[str, ...]
    fault_numbers: tuple[int, ...]

    @property
    def fault_counts(self) -> tuple[int, int]:
        """The value that shrinking minimizes: (number of injected faults, number of nonzero fault rates)."""
        return len(self.fault_numbers), len(_nonzero_fault_rates(self.schedule))


class ShrinkResult(NamedTuple):
    """A failure before and after shrinking, and the number of schedules that were run to shrink it."""

    before: ScheduleRun
    after: ScheduleRun
    runs: int


def run_with_trace(schedule: SeededSchedule, mutant: str | None) -> ScheduleRun:
    """Run a schedule with tracing. If it fails, the last trace line is the violation."""
    trace: list[str] = []
    fault_numbers: list[int] = []
    failure: ScheduleFailure | None = None
    with apply_mutant(MUTANTS[mutant] if mutant else None):
        try:
            run_schedule(schedule, trace, fault_numbers)
        except Exception as error:  # noqa: BLE001 - any exception is a finding
            failure = ScheduleFailure.from_error(schedule, error)
            trace.append(f"VIOLATION {failure.message}")
    return ScheduleRun(schedule, failure, tuple(trace), tuple(fault_numbers))


def shrink_schedule(
    schedule: SeededSchedule, mutant: str | None, runs_max: int = RUNS_MAX, seconds_max: float = SECONDS_MAX
) -> ShrinkResult:
    """Greedily find a schedule with fewer faults that violates the same invariant.

    Like ddmin (Zeller and Hildebrandt, TSE 2002), remove halves, then quarters, down to single faults. Stop after
    `runs_max` runs or `seconds_max` seconds. Raise `ValueError` if the schedule does not fail.
    """
    original_run = run_with_trace(schedule, mutant)
    if original_run.failure is None:
        raise ValueError(f"cannot shrink {schedule}: it does not fail")
    search = _ShrinkSearch(
        original_run, original_run.failure.invariant, mutant, runs_max, time.monotonic() + seconds_max
    )
    search.minimize_fault_rates()
    search.minimize_faults()
    search.minimize_fault_rates()
    return ShrinkResult(original_run, search.best, search.runs)


def _nonzero_fault_rates(schedule: SeededSchedule) -> list[str]:
    """Return the names of the schedule's nonzero fault rates."""
    profile = FaultProfile.randomized(schedule.seed).without_rates(schedule.zeroed_rates)
    return [rate for rate in RATES if getattr(profile, rate) > 0]


class _ShrinkSearch:
    """State of a shrinking search. `best` is the smallest failing schedule found so far."""

    def __init__(
        self, original_run: ScheduleRun, invariant: str, mutant: str | None, runs_max: int, until_s: float
    ) -> None:
        self.best = original_run
        self.runs = 0
        self._invariant = invariant
        self._mutant = mutant
        self._runs_max = runs_max
        self._deadline_s = until_s

    def minimize_fault_rates(self) -> None:
        """Try to set all fault rates to zero at once, or else one at a time."""
        rates = _nonzero_fault_rates(self.best.schedule)
        if not self._try_zeroing_rates(rates):
            for rate in rates:
                self._try_zeroing_rates([rate])

    def _try_zeroing_rates(self, rates: Sequence[str]) -> bool:
        schedule = self.best.schedule
        return bool(rates) and self._try_with_random_draws(
            schedule._replace(zeroed_rates=schedule.zeroed_rates.union(rates))
        )

    def minimize_faults(self) -> None:
        """Remove runs of consecutive faults, halving their length, until every remaining fault is needed."""
        length = len(self.best.fault_numbers)
        while length:
            has_removed = self._try_removing_fault_runs(length)
            if length == 1 and not has_removed:
                return
            length = max(1, length // 2)

    def _try_removing_fault_runs(self, length: int) -> bool:
        index, has_removed = 0, False
        while index < len(self.best.fault_numbers):
            schedule, faults = self.best.schedule, self.best.fault_numbers[index : index + length]
            if self._try_with_random_draws(schedule._replace(skipped_faults=schedule.skipped_faults.union(faults))):
                has_removed = True
            else:
                index += length
        return has_removed

    def _try_with_random_draws(self, schedule: SeededSchedule) -> bool:
        draws = (self.best.schedule.network_seed, *range(DRAWS))
        return any(self._try_schedule(schedule._replace(network_seed=draw)) for draw in dict.fromkeys(draws))

    def _try_schedule(self, schedule: SeededSchedule) -> bool:
        if self.runs >= self._runs_max or time.monotonic() >= self._deadline_s:
            return False
        self.runs += 1
        candidate = run_with_trace(schedule, self._mutant)
        is_same_violation = candidate.failure is not None and candidate.failure.invariant == self._invariant
        if not is_same_violation or candidate.fault_counts >= self.best.fault_counts:
            return False
        self.best = candidate
        return True
