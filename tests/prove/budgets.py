"""Scale a budget of failures from 500 seeds to any number of seeds.

Seeds fail independently, so the number of failures is binomial. A budget stands for the highest rate of failures at
which a run exceeds it only with `FALSE_ALARM_CHANCE`.
"""

from math import exp, lgamma, log
from typing import Final

FULL_SEED_COUNT: Final = 500
FALSE_ALARM_CHANCE: Final = 0.0025
"""For each budget. It is well below 1 %, because a run has several budgets."""


def scale_budget(budget: int, seed_count: int) -> int:
    if budget == 0:
        return 0
    return budget_for_rate(_highest_rate_within(budget), seed_count)


def budget_for_rate(rate: float, seed_count: int) -> int:
    """Return the smallest budget that seeds which fail at this rate rarely exceed."""
    if rate in (0, 1):
        return round(rate * seed_count)
    chance_of_more = 1.0
    for budget in range(seed_count):
        chance_of_more -= _chance_of_exactly(budget, seed_count, rate)
        if chance_of_more <= FALSE_ALARM_CHANCE:
            return budget
    return seed_count


def _highest_rate_within(budget: int) -> float:
    low, high = 0.0, 1.0
    while high - low > 1e-9:
        middle = (low + high) / 2
        if budget_for_rate(middle, FULL_SEED_COUNT) <= budget:
            low = middle
        else:
            high = middle
    return low


def _chance_of_exactly(failures: int, seed_count: int, rate: float) -> float:
    """Logarithms keep the factors of a long run from overflowing."""
    passes = seed_count - failures
    log_combinations = lgamma(seed_count + 1) - lgamma(failures + 1) - lgamma(passes + 1)
    return exp(log_combinations + failures * log(rate) + passes * log(1 - rate))
