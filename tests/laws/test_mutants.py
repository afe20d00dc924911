"""The fixed seeds find every planted fault."""

import sys

import pytest

from tests.laws.campus import opened_campus
from tests.laws.generator import FIXED_SEEDS
from tests.laws.histories import History
from tests.laws.mutants import MUTANTS
from tests.laws.stops import without_check


def failure_of(seed):
    """The importer's own check would turn most faults into conflicts, which say nothing about the laws."""
    with opened_campus() as campus, without_check():
        return History(campus).play_random(seed).failure


@pytest.mark.prove
@pytest.mark.timeout(900)
@pytest.mark.parametrize("name", MUTANTS)
def test_fixed_seeds_find_the_fault(name):
    """With `-s`, this also prints the first seed and law that find it."""
    for seed in FIXED_SEEDS:
        with MUTANTS[name]:
            failure = failure_of(seed)
        if failure and not failure_of(seed):  # a few seeds need the check even without a planted fault
            assert not failure.is_crash, f"the mutant no longer fits the importer; update it: {failure}"
            sys.stdout.write(f"\n{name}: seed {seed}, {failure}")
            return
    pytest.fail("no fixed seed finds the fault; add a law or an input that does")
