"""The simulator's coverage of role transitions and fault kinds."""

import re
from collections import Counter
from itertools import pairwise

import pytest

from es.replication.role_transitions import TRANSITIONS, Role
from es.testing.fault_coverage import IMPOSSIBLE, KINDS, NEED_BOTH, NOT_COVERED, PAIRS, POSSIBLE, FaultCoverage
from es.testing.fault_injector import AFTERMATH_US, GONE
from es.testing.scripted_scenario import play
from ops.lab.sim.suite import LEDGER, SeededSchedule, run_schedule
from tests.simulation.known_schedules import COVERING

TRANSITION = re.compile(r"[ab] (\w+) -> (\w+) in epoch \d+: (.*)")
FAULT = re.compile(r" *(\d+)\.\d+ that was fault (\d+): (.*)")


@pytest.mark.slow
def test_covering_schedules_reach_every_transition_and_fault_kind() -> None:
    coverage = sum((run_schedule(schedule).coverage for schedule in COVERING), NOT_COVERED)
    missed = coverage.uncovered_items()
    assert (missed["transitions"], missed["faults"]) == ([], [])
    assert coverage.transitions.keys() == set(POSSIBLE)
    assert coverage.format_summary().startswith(
        f"transitions {len(POSSIBLE)} of {len(POSSIBLE)}, faults {len(KINDS)} of "
    )


def test_coverage_counts_agree_with_the_trace() -> None:
    trace: list[str] = []
    fault_numbers: list[int] = []
    coverage = run_schedule(SeededSchedule(LEDGER, 2), trace, fault_numbers).coverage
    transitions = Counter((Role(before), reason) for before, _, reason in TRANSITION.findall("\n".join(trace)))
    faults = [(int(number), kind) for _, number, kind in (match.groups() for match in map(FAULT.match, trace) if match)]
    assert coverage.transitions == transitions
    assert coverage.faults == Counter(kind for _, kind in faults)
    assert fault_numbers == [number for number, _ in faults]


def test_faults_in_close_succession_are_counted_as_pairs() -> None:
    trace: list[str] = []
    coverage = run_schedule(SeededSchedule(LEDGER, 2), trace).coverage
    faults = [(int(ms), kind) for ms, _, kind in (match.groups() for match in map(FAULT.match, trace) if match)]
    faults = [(ms, kind) for ms, kind in faults if kind != GONE]
    for (ms, kind), (next_ms, next_kind) in pairwise(faults):
        if (next_ms - ms) * 1_000 <= AFTERMATH_US:
            assert coverage.pairs[kind, next_kind] > 0
    assert coverage.pairs.keys() <= set(PAIRS)


@pytest.mark.slow
def test_traced_role_changes_follow_the_transition_table() -> None:
    for seed in range(4):
        trace: list[str] = []
        run_schedule(SeededSchedule(LEDGER, seed), trace)
        for before, after, reason in TRANSITION.findall("\n".join(trace)):
            assert TRANSITIONS[Role(before), reason] is Role(after)


def test_uncovered_transitions_faults_and_pairs_are_reported() -> None:
    transition = POSSIBLE[0]
    coverage = FaultCoverage(Counter({transition: 3}), Counter({KINDS[0]: 2}), Counter())
    missed = coverage.uncovered_items()
    assert len(missed["transitions"]) == len(POSSIBLE) - 1
    assert missed["faults"] == list(KINDS[1:])
    assert len(missed["pairs"]) == len(PAIRS) == len(KINDS) * (len(KINDS) - 1) - len(NEED_BOTH)
    assert coverage.format_summary() == (
        f"transitions 1 of {len(POSSIBLE)}, faults 1 of {len(KINDS)}, pairs 0 of {len(PAIRS)}"
    )
    assert (coverage + coverage).counts()["faults"][KINDS[0]] == 4


def test_possible_and_impossible_transitions_partition_the_table() -> None:
    assert TRANSITIONS.keys() >= IMPOSSIBLE
    assert set(POSSIBLE) == TRANSITIONS.keys() - IMPOSSIBLE


def test_promotion_is_abandoned_if_another_epoch_starts_during_the_promise() -> None:
    """The primary restarts while the backup's disk hangs."""
    commands = ("run 1000", "crash a", "run 450", "stall b 280", "run 120", "restart a", "run 200")
    script = "\n".join(f"> {command}" for command in commands)
    transitions = [
        (Role(before), reason) for before, _, reason in TRANSITION.findall(play(script)) if before == "promising"
    ]
    assert transitions == [(Role.PROMISING, "another epoch began")]


def test_restarted_backup_reuses_its_stored_promise() -> None:
    script = "\n".join(
        f"> {command}"
        for command in (
            "run 1000",
            "crash a",
            "hold CompareAndSwap b -> w",
            "run 700",
            "crash b",
            "drop CompareAndSwap",
            "restart b",
            "run 1500",
        )
    )
    transitions = [
        (Role(before), reason) for before, _, reason in TRANSITION.findall(play(script)) if before == "following"
    ]
    assert transitions[-1] == (Role.FOLLOWING, "prevote granted for an epoch already promised")
