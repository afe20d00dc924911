"""Shrink a failing schedule by removing faults for as long as it violates the same invariant."""

from __future__ import annotations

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
    struck: tuple[int, ...]

    @property
    def size(self) -> tuple[int, int]:
        """The value that shrinking minimizes: (number of injected faults, number of nonzero fault rates)."""
        return len(self.struck), len(_rates(self.schedule))


class ShrinkResult(NamedTuple):
    """A failure before and after shrinking, and the number of schedules that were run to shrink it."""

    before: ScheduleRun
    after: ScheduleRun
    runs: int


def watch(schedule: SeededSchedule, mutant: str | None) -> ScheduleRun:
    """Run a schedule with tracing. If it fails, the last trace line is the violation."""
    trace: list[str] = []
    fault_numbers: list[int] = []
    failure: ScheduleFailure | None = None
    with apply_mutant(MUTANTS[mutant] if mutant else None):
        try:
            run_schedule(schedule, trace, fault_numbers)
        except Exception as error:  # noqa: BLE001 - any exception is a finding
            failure = ScheduleFailure.of(schedule, error)
            trace.append(f"VIOLATION {failure.sentence}")
    return ScheduleRun(schedule, failure, tuple(trace), tuple(fault_numbers))


def shrink(
    schedule: SeededSchedule, mutant: str | None, runs_max: int = RUNS_MAX, seconds_max: float = SECONDS_MAX
) -> ShrinkResult:
    """Greedily find a schedule with fewer faults that violates the same invariant.

    Like ddmin (Zeller and Hildebrandt, TSE 2002), remove halves, then quarters, down to single faults. Stop after
    `runs_max` runs or `seconds_max` seconds. Raise `ValueError` if the schedule does not fail.
    """
    original_run = watch(schedule, mutant)
    if original_run.failure is None:
        raise ValueError(f"cannot shrink {schedule}: it does not fail")
    search = _ShrinkSearch(
        original_run, original_run.failure.invariant, mutant, runs_max, time.monotonic() + seconds_max
    )
    search.calm()
    search.leave_out()
    search.calm()
    return ShrinkResult(original_run, search.best, search.runs)


def _rates(schedule: SeededSchedule) -> list[str]:
    """Return the names of the schedule's nonzero fault rates."""
    profile = FaultProfile.randomized(schedule.seed).without_rates(schedule.calm)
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
        self._until_s = until_s

    def calm(self) -> None:
        """Try to set all fault rates to zero at once, or else one at a time."""
        rates = _rates(self.best.schedule)
        if not self._calm(rates):
            for rate in rates:
                self._calm([rate])

    def _calm(self, rates: Sequence[str]) -> bool:
        schedule = self.best.schedule
        return bool(rates) and self._try_draws(schedule._replace(calm=schedule.calm.union(rates)))

    def leave_out(self) -> None:
        """Remove runs of consecutive faults, halving their length, until every remaining fault is needed."""
        length = len(self.best.struck)
        while length:
            has_removed = self._leave_out(length)
            if length == 1 and not has_removed:
                return
            length = max(1, length // 2)

    def _leave_out(self, length: int) -> bool:
        index, has_removed = 0, False
        while index < len(self.best.struck):
            schedule, faults = self.best.schedule, self.best.struck[index : index + length]
            if self._try_draws(schedule._replace(without=schedule.without.union(faults))):
                has_removed = True
            else:
                index += length
        return has_removed

    def _try_draws(self, schedule: SeededSchedule) -> bool:
        draws = (self.best.schedule.draw, *range(DRAWS))
        return any(self._try(schedule._replace(draw=draw)) for draw in dict.fromkeys(draws))

    def _try(self, schedule: SeededSchedule) -> bool:
        if self.runs >= self._runs_max or time.monotonic() >= self._until_s:
            return False
        self.runs += 1
        candidate = watch(schedule, self._mutant)
        is_same_violation = candidate.failure is not None and candidate.failure.invariant == self._invariant
        if not is_same_violation or candidate.size >= self.best.size:
            return False
        self.best = candidate
        return True
