"""Find the hand-written scenarios and the first random seed that detect each deliberate bug (mutant)."""

from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

from ops.lab.sim.mutants import MUTANTS
from ops.lab.sim.process_pool import ProcessPool
from ops.lab.sim.suite import (
    ScheduleFailure,
    SeededSchedule,
    SuiteTotals,
    generate_schedule_chunks,
    run_directed_schedules,
    run_schedules,
)


class MutantResult(NamedTuple):
    """How a deliberate bug (mutant) was detected: the scripted scenarios that failed, and the first failing seed."""

    mutant: str
    scripted_failures: tuple[ScheduleFailure, ...]
    seeded_failure: ScheduleFailure | None

    @property
    def is_undetected(self) -> bool:
        """Whether no simulation detected the mutant, which indicates a gap in the suite."""
        return not self.scripted_failures and self.seeded_failure is None

    def to_row(self) -> dict[str, Any]:
        """Return this result as a table or JSON row.

        The `invariant` column names the invariant that the bug violated. It is taken from the random simulation that
        failed or, if none did, from the first scripted scenario that failed.
        """
        failures = [failure for failure in (self.seeded_failure, *self.scripted_failures) if failure is not None]
        schedule = self.seeded_failure.schedule if self.seeded_failure is not None else None
        return {
            "mutant": self.mutant,
            "rule": MUTANTS[self.mutant].rule,
            "load": schedule.load if isinstance(schedule, SeededSchedule) else None,
            "seed": schedule.seed if isinstance(schedule, SeededSchedule) else None,
            "invariant": failures[0].invariant if failures else None,
            "directed": [str(failure.schedule) for failure in self.scripted_failures],
        }


def search_for_mutants(
    pool: ProcessPool, names: Sequence[str], loads: Sequence[str], seeds: range, on_progress: Callable[[int], None]
) -> list[MutantResult]:
    """Simulate each deliberate bug (mutant) until a seed detects it, then run the scripted scenarios against it.

    `on_progress` is called with the number of mutants that seeds have detected so far. An exception such as KeyError is
    no detection, because it may only show that the mutant no longer fits the code.
    """
    seeded_failures: dict[str, ScheduleFailure] = {}

    def generate_tasks() -> Iterator[tuple[str, list[SeededSchedule]]]:
        for chunk in generate_schedule_chunks(loads, seeds):
            yield from ((name, chunk) for name in names if name not in seeded_failures)

    for name, totals in pool.map_in_order(_run_mutant_schedules, generate_tasks()):
        if totals.failure is not None and totals.failure.is_failed_check and name not in seeded_failures:
            seeded_failures[name] = totals.failure
            on_progress(len(seeded_failures))
    return [MutantResult(name, _find_scripted_failures(name), seeded_failures.get(name)) for name in names]


def _find_scripted_failures(mutant: str) -> tuple[ScheduleFailure, ...]:
    return tuple(failure for failure in run_directed_schedules(mutant) if failure.is_failed_check)


def _run_mutant_schedules(mutant: str, schedules: Sequence[SeededSchedule]) -> tuple[str, SuiteTotals]:
    return mutant, run_schedules(schedules, mutant)
