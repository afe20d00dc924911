"""Replacing the witness at any moment never gives two primaries or loses an event (R19)."""

from collections import Counter
from contextlib import ExitStack
from pathlib import Path

import pytest

from es.testing.checker import InvariantViolation
from es.testing.mutants import apply_mutant
from es.testing.mutants.witness_replacement import REPLACEMENT_MUTANTS
from es.testing.scripted_scenario import play
from ops.lab.sim.suite import WITNESS, SeededSchedule, run_schedule
from tests.simulation.three_servers import Schedule

OLD_WITNESS_TRUSTED = ["swap after answering", "register of the old witness adopted"]


def run_with_two_servers(seed):
    return run_schedule(SeededSchedule(WITNESS, seed)).counts


def run_with_three_servers(seed):
    schedule = Schedule(seed, replaces_witness=True)
    schedule.run()
    return schedule.cluster.counts


@pytest.mark.slow
@pytest.mark.parametrize("run", [run_with_two_servers, run_with_three_servers])
def test_witness_is_replaced_while_the_old_one_runs_and_during_failovers(run):
    counts = sum(map(run, range(8)), Counter())
    assert counts["register changes of a former witness"] > 0
    assert 0 < counts["witness replaced without a primary"] < counts["witness replaced"]


@pytest.mark.parametrize(
    ("scenario", "mutants"),
    [
        ("witness_bundle_used_twice", ["answer to a second witness"]),
        ("old_witness_asked_to_shrink", OLD_WITNESS_TRUSTED),
        ("old_witness_heard_again", OLD_WITNESS_TRUSTED),
        ("old_epoch_in_a_beacon", ["beacon of the old generation adopted"]),
        ("witness_and_only_copy_lost", ["rebuild without a lost disk"]),
    ],
)
def test_scenario_fails_without_its_condition(scenario, mutants):
    script = (Path(__file__).parents[1] / f"scenarios/{scenario}.txt").read_text(encoding="utf-8")
    with ExitStack() as stack:
        for name in mutants:
            stack.enter_context(apply_mutant(REPLACEMENT_MUTANTS[name]))
        with pytest.raises(InvariantViolation, match=r"^I[14]|REGISTER_CONTRADICTED"):
            play(script)
