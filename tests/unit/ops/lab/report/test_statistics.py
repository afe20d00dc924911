"""Percentiles are exact, by the definition of the nearest rank."""

from fractions import Fraction

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ops.lab.report.statistics import nearest_rank_percentile, summarize_durations


def by_definition(values: list[int], percent: int) -> int:
    """The smallest value that at least `percent` of all values do not exceed."""
    return min(
        candidate
        for candidate in values
        if Fraction(sum(value <= candidate for value in values), len(values)) * 100 >= percent
    )


@given(st.lists(st.integers(0, 50), min_size=1, max_size=60), st.integers(1, 100))
def test_nearest_rank_matches_its_definition(values: list[int], percent: int) -> None:
    assert nearest_rank_percentile(sorted(values), percent) == by_definition(values, percent)


def test_latency_summary_is_in_milliseconds() -> None:
    summary = summarize_durations([us * 1_000 for us in range(1, 101)] + [None])
    assert summary == (100, 50.5, 1.0, 100.0, 50.0, 95.0, 99.0)


@pytest.mark.parametrize("values", [[], [None]])
def test_no_measurements_give_no_summary(values: list[int | None]) -> None:
    assert summarize_durations(values) is None
