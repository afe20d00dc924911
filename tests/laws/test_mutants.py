"""The fixed seeds find every planted fault."""

from __future__ import annotations

import sys

import pytest

from tests.laws.campus import opened_campus
from tests.laws.generator import FIXED_SEEDS
from tests.laws.histories import History
from tests.laws.mutants import MUTANTS


def failure_of(seed):
    with opened_campus() as campus:
        return History(campus).play_random(seed).failure


@pytest.mark.prove
@pytest.mark.timeout(900)
@pytest.mark.parametrize("name", MUTANTS)
def test_fixed_seeds_find_the_fault(name):
    """With `-s`, this also prints the first seed and law that find it."""
    for seed in FIXED_SEEDS:
        with MUTANTS[name]:
            failure = failure_of(seed)
        if failure:
            assert not failure.is_crash, f"the mutant no longer fits the importer; update it: {failure}"
            assert not failure_of(seed), f"seed {seed} also fails without the mutant"
            sys.stdout.write(f"\n{name}: seed {seed}, {failure}")
            return
    pytest.fail("no fixed seed finds the fault; add a law or an input that does")
