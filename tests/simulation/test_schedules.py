"""A fixed set of simulated schedules. For more, run `aulario sim --seeds N`."""

from typing import get_args

import pytest

from es.testing.directed_schedules import DIRECTED
from es.testing.random_schedule import COMMANDS_MIN, FAULTS_MIN
from es.testing.scripted_scenario import play
from ops.lab.sim import suite
from ops.lab.sim.process_pool import open_pool
from ops.lab.sim.suite import (
    DIRECTORY,
    FACULTIES,
    LEDGER,
    LOADS,
    ONE_ROUND_TRIP_LOADS,
    SeededSchedule,
    run_schedule,
    run_schedules,
    run_schedules_in_parallel,
)
from projections.rooms.directory.events import DirectoryChange
from tests.simulation.known_schedules import REGRESSIONS, Regression

SEEDS_PER_LOAD = 20
CHUNK = 10


@pytest.mark.slow
@pytest.mark.parametrize(
    "first_seed", [0, *(pytest.param(first, marks=pytest.mark.prove) for first in range(CHUNK, SEEDS_PER_LOAD, CHUNK))]
)
@pytest.mark.parametrize("load", LOADS)
def test_every_invariant_holds_in_every_schedule(load: str, first_seed: int) -> None:
    for seed in range(first_seed, first_seed + CHUNK):
        totals = run_schedules([SeededSchedule(load, seed)])
        assert totals.failure is None, f"{totals.failure}\nreplay: {totals.failure.replay_command(None)}"
        assert totals.schedules == 1
        assert totals.commands >= COMMANDS_MIN == 100
        assert totals.faults >= FAULTS_MIN == 3


@pytest.mark.slow
@pytest.mark.parametrize("load", ONE_ROUND_TRIP_LOADS)
def test_every_invariant_holds_with_one_round_trip(load: str, monkeypatch: pytest.MonkeyPatch) -> None:
    workloads = {seed: ONE_ROUND_TRIP_LOADS[load](seed) for seed in range(6)}
    monkeypatch.setitem(ONE_ROUND_TRIP_LOADS, load, workloads.get)
    was_proposed = set()
    for seed, workload in workloads.items():
        run_schedule(SeededSchedule(load, seed, one_round_trip=True))
        journal = workload.journal
        was_proposed |= {
            key in journal.proposals
            for key, (result, _) in journal.results.items()
            if result.status == "ACCEPTED" and journal.reserves[key].accept
        }
    assert was_proposed == ({False, True} if load == FACULTIES else {False}), "only older servers still propose"


@pytest.mark.slow
def test_directory_workload_makes_every_change_and_loses_every_race(monkeypatch: pytest.MonkeyPatch) -> None:
    machines, new_workload = LOADS[DIRECTORY]
    workloads = {seed: new_workload(seed) for seed in range(12)}
    monkeypatch.setitem(LOADS, DIRECTORY, (machines, workloads.get))
    for seed in workloads:
        run_schedule(SeededSchedule(DIRECTORY, seed))
    outcomes = {outcome for workload in workloads.values() for outcome in workload.outcomes}
    assert outcomes >= {(kind.__name__, "ACCEPTED") for kind in get_args(DirectoryChange)}
    assert outcomes >= {("Reserve", code) for code in ("ACCEPTED", "INVALID_GRANT", "SUPERSEDED")}
    assert outcomes >= {("LinkRedeemed", "INVALID_GRANT"), ("Release", "RELEASED"), ("Reinstate", "ACCEPTED")}
    assert outcomes >= {("CorrectPlacements", code) for code in ("OVERTAKEN", "FORBIDDEN")}


@pytest.mark.parametrize("name", DIRECTED)
def test_every_invariant_holds_in_directed_schedules(name: str) -> None:
    play(DIRECTED[name])


@pytest.mark.parametrize("regression", REGRESSIONS, ids=lambda regression: str(regression.schedule))
def test_schedule_that_once_exposed_a_bug_passes(regression: Regression) -> None:
    run_schedule(regression.schedule)


@pytest.mark.slow
@pytest.mark.parametrize("load", LOADS)
def test_same_seed_gives_the_same_trace_and_outcome(load: str) -> None:
    traces: list[list[str]] = [[], []]
    outcomes = [run_schedule(SeededSchedule(load, 7), trace) for trace in traces]
    assert traces[0] == traces[1] != []
    assert outcomes[0] == outcomes[1]


def test_different_seed_or_draw_gives_a_different_trace() -> None:
    traces: set[tuple[str, ...]] = set()
    for schedule in (SeededSchedule(LEDGER, 0), SeededSchedule(LEDGER, 1), SeededSchedule(LEDGER, 0, network_seed=1)):
        trace: list[str] = []
        run_schedule(schedule, trace)
        traces.add(tuple(trace))
    assert len(traces) == 3


@pytest.mark.slow
def test_parallel_run_gives_the_same_totals_as_a_single_process(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(suite, "SEEDS_PER_TASK", 2)
    seeds = range(5)  # two full tasks and a partial one
    totals_by_job_count = []
    for jobs in (1, 2):
        with open_pool(jobs) as pool:
            totals_by_job_count.append(list(run_schedules_in_parallel(pool, [LEDGER], seeds, None)))
    assert totals_by_job_count[0] == totals_by_job_count[1]
    assert totals_by_job_count[0][-1].schedules == len(seeds)
