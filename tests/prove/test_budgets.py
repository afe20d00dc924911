"""A scaled budget is rarely exceeded by chance, and still notices a rate that has risen."""

from math import comb

import pytest

from tests.prove.budgets import budget_for_rate, scale_budget

MEASURED = [(15, 18 / 1311), (22, 31 / 1311)]
"""Budgets, and the rates for which they were chosen."""


def chance_of_exceeding(budget: int, seed_count: int, rate: float) -> float:
    return 1 - sum(
        comb(seed_count, count) * rate**count * (1 - rate) ** (seed_count - count) for count in range(budget + 1)
    )


@pytest.mark.parametrize("budget", [0, 1, 2, 15, 22, 100])
def test_budget_is_unchanged_at_full_length(budget: int) -> None:
    assert scale_budget(budget, 500) == budget


@pytest.mark.parametrize("seed_count", [1, 5, 100_000])
def test_zero_budget_stays_zero(seed_count: int) -> None:
    assert scale_budget(0, seed_count) == 0


@pytest.mark.parametrize("seed_count", [1, 5, 50, 100, 500, 2_000])
def test_measured_rates_exceed_their_budgets_in_under_one_percent_of_runs(seed_count: int) -> None:
    chances = [chance_of_exceeding(scale_budget(budget, seed_count), seed_count, rate) for budget, rate in MEASURED]
    assert sum(chances) < 0.01


@pytest.mark.parametrize(("budget", "rate"), MEASURED)
def test_measured_rate_gives_its_budget(budget: int, rate: float) -> None:
    assert budget_for_rate(rate, 500) == budget


@pytest.mark.parametrize(("budget", "rate"), MEASURED)
def test_long_run_notices_a_doubled_rate(budget: int, rate: float) -> None:
    assert chance_of_exceeding(scale_budget(budget, 2_000), 2_000, 2 * rate) > 0.9


def test_budget_of_a_very_long_run_is_close_to_the_expected_failures() -> None:
    assert 2_000 < budget_for_rate(0.02, 100_000) < 2_200
