"""The simulation suite: the hand-written (directed) schedules, followed by every workload at every seed."""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import batched
from typing import NamedTuple

from es.machine import Machine
from es.testing import random_schedule
from es.testing.checker import InvariantViolation
from es.testing.cluster import Workload
from es.testing.directed_schedules import DIRECTED
from es.testing.example_ledger import Ledger
from es.testing.fault_coverage import NOT_COVERED, FaultCoverage
from es.testing.fault_profile import FaultProfile
from es.testing.ledger_workload import LedgerLoad
from es.testing.mutants import apply_mutant
from es.testing.scripted_scenario import play
from es.testing.witness_replacement import WitnessReplacementLoad
from ops.lab.sim.chat_load import ChatLoad
from ops.lab.sim.directory_load import DirectoryLoad
from ops.lab.sim.end_to_end_load import EndToEndLoad
from ops.lab.sim.mutants import MUTANTS
from ops.lab.sim.operator_changes_load import OperatorChangesLoad
from ops.lab.sim.process_pool import ProcessPool
from ops.lab.sim.rooms_load import RoomsLoad
from ops.lab.sim.small_rooms_config import create_joined_rooms_machine, create_small_state_machine
from projections.chat.group_membership import GroupRegistry

LEDGER = "ledger"
ROOMS = "rooms"
FACULTIES = "faculties"
TERMS = "terms"
DIRECTORY = "directory"
CHAT = "chat"
WITNESS = "witness"

LOADS: dict[str, tuple[Callable[[], Sequence[Machine]], Callable[[int], Workload]]] = {
    LEDGER: (lambda: (Ledger(),), LedgerLoad),
    ROOMS: (lambda: (create_small_state_machine(),), RoomsLoad),
    FACULTIES: (lambda: (create_small_state_machine(),), EndToEndLoad),
    TERMS: (lambda: (create_joined_rooms_machine(),), OperatorChangesLoad),
    DIRECTORY: (lambda: (create_small_state_machine(),), DirectoryLoad),
    CHAT: (lambda: (GroupRegistry(),), ChatLoad),
    WITNESS: (lambda: (Ledger(),), WitnessReplacementLoad),
}
"""For each workload name, a factory for the application's machines and a factory for a seed's clients."""

ONE_ROUND_TRIP_LOADS: dict[str, Callable[[int], Workload]] = {
    ROOMS: partial(RoomsLoad, one_round_trip=True),
    FACULTIES: partial(EndToEndLoad, one_round_trip=True),
    TERMS: partial(OperatorChangesLoad, one_round_trip=True),
}
"""The workloads that request rooms, with clients that accept proposals in advance."""

SEEDS_PER_TASK = 20


class SeededSchedule(NamedTuple):
    """The parameters that reproduce one simulation run.

    `skipped_faults` lists fault numbers to skip, `zeroed_rates` lists fault rates to set to zero, and `network_seed`
    varies message delays and losses. `one_round_trip` takes the workload from `ONE_ROUND_TRIP_LOADS`.
    """

    load: str
    seed: int
    skipped_faults: frozenset[int] = frozenset()
    zeroed_rates: frozenset[str] = frozenset()
    network_seed: int = 0
    one_round_trip: bool = False

    def __str__(self) -> str:
        return f"seed {self.seed} of {self.load}{' with one round trip' if self.one_round_trip else ''}"

    def command_line_options(self) -> str:
        """Return the `aulario sim` options that run this schedule."""
        without_option = f" --without {','.join(map(str, sorted(self.skipped_faults)))}" if self.skipped_faults else ""
        calm_option = f" --calm {','.join(sorted(self.zeroed_rates))}" if self.zeroed_rates else ""
        draw = f" --draw {self.network_seed}" if self.network_seed else ""
        mode = " --one-round-trip" if self.one_round_trip else ""
        return f"--load {self.load} --seed {self.seed}{mode}{without_option}{calm_option}{draw}"


class ScheduleFailure(NamedTuple):
    """A failed simulation: a seeded run or, if `schedule` is a string, the hand-written schedule of that name.

    `invariant` is the name of the violation, or the type of the exception that production code raised.
    `is_failed_check` distinguishes a violation or a failed assertion from any other exception.
    """

    schedule: SeededSchedule | str
    invariant: str
    message: str
    is_failed_check: bool = True

    @classmethod
    def from_error(cls, schedule: SeededSchedule | str, error: Exception) -> ScheduleFailure:
        """Build a failure from the exception that a schedule raised."""
        if isinstance(error, InvariantViolation):
            return cls(schedule, error.name, str(error))
        return cls(
            schedule, type(error).__name__, f"{type(error).__name__}: {error}", isinstance(error, AssertionError)
        )

    def __str__(self) -> str:
        schedule_name = f"directed schedule {self.schedule!r}" if isinstance(self.schedule, str) else str(self.schedule)
        return f"{schedule_name}: {self.message}"

    def replay_command(self, mutant: str | None) -> str:
        """Return the command that reproduces this failure and shows the steps leading to it."""
        options = "--seeds 0" if isinstance(self.schedule, str) else f"{self.schedule.command_line_options()} --trace"
        return f"aulario sim {options}" + (f' --mutant "{mutant}"' if mutant else "")


class SuiteTotals(NamedTuple):
    """Totals over several schedules. `failure` is the first failure in seed order."""

    schedules: int
    commands: int
    faults: int
    counts: Counter[str]
    coverage: FaultCoverage
    failure: ScheduleFailure | None

    def __add__(self, other: SuiteTotals) -> SuiteTotals:  # type: ignore[override]
        return SuiteTotals(
            self.schedules + other.schedules,
            self.commands + other.commands,
            self.faults + other.faults,
            self.counts + other.counts,
            self.coverage + other.coverage,
            self.failure or other.failure,
        )


NOTHING = SuiteTotals(0, 0, 0, Counter(), NOT_COVERED, None)


def run_schedule(
    schedule: SeededSchedule, trace: list[str] | None = None, struck: list[int] | None = None
) -> random_schedule.ScheduleResult:
    """Run one seeded simulation. Invariant violations and other exceptions propagate."""
    machines, load = LOADS[schedule.load]
    if schedule.one_round_trip:
        load = ONE_ROUND_TRIP_LOADS[schedule.load]
    profile = FaultProfile.randomized(schedule.seed).without_rates(schedule.zeroed_rates)
    return random_schedule.run(
        schedule.seed,
        machines,
        load(schedule.seed),
        profile=profile,
        trace=trace,
        without=schedule.skipped_faults,
        draw=schedule.network_seed,
        struck=struck,
    )


def run_schedules(schedules: Sequence[SeededSchedule], mutant: str | None = None) -> SuiteTotals:
    """Run schedules in order until one fails, and return their totals."""
    totals = NOTHING
    with apply_mutant(MUTANTS[mutant] if mutant else None):
        for schedule in schedules:
            try:
                result = run_schedule(schedule)
            except Exception as error:  # noqa: BLE001 - any exception is a finding
                return totals._replace(failure=ScheduleFailure.from_error(schedule, error))
            totals += SuiteTotals(1, result.commands, result.faults, result.counts, result.coverage, None)
    return totals


def generate_schedule_chunks(
    loads: Sequence[str], seeds: range, *, one_round_trip: bool = False
) -> Iterator[list[SeededSchedule]]:
    """Yield the schedules for every seed and workload, in order, in chunks sized for a worker process."""
    for chunk in batched(seeds, SEEDS_PER_TASK):
        yield [SeededSchedule(load, seed, one_round_trip=one_round_trip) for seed in chunk for load in loads]


def run_schedules_in_parallel(
    pool: ProcessPool, loads: Sequence[str], seeds: range, mutant: str | None, *, one_round_trip: bool = False
) -> Iterator[SuiteTotals]:
    """Run every workload at every seed in `pool`, yielding running totals until the first failure."""
    totals = NOTHING
    tasks = ((chunk, mutant) for chunk in generate_schedule_chunks(loads, seeds, one_round_trip=one_round_trip))
    for chunk_totals in pool.map_in_order(run_schedules, tasks):
        totals += chunk_totals
        yield totals
        if totals.failure is not None:
            return


def run_directed_schedules(mutant: str | None = None) -> list[ScheduleFailure]:
    """Run all hand-written (directed) schedules and return their failures."""
    failures = []
    with apply_mutant(MUTANTS[mutant] if mutant else None):
        for name, script in DIRECTED.items():
            try:
                play(script)
            except Exception as error:  # noqa: BLE001 - any exception is a finding
                failures.append(ScheduleFailure.from_error(name, error))
    return failures
