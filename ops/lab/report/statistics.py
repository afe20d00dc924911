"""Summary statistics of durations. Percentiles are computed from the raw timings by the nearest-rank method."""

from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

PERCENTS: Final = (50, 95, 99)


class LatencySummary(NamedTuple):
    """Statistics of `measured` durations, in milliseconds with microsecond precision."""

    measured: int
    mean_ms: float
    min_ms: float
    max_ms: float
    p50_ms: float
    p95_ms: float
    p99_ms: float


def nearest_rank_percentile(sorted_durations: Sequence[int], percent: int) -> int:
    """Return the smallest value in the sorted list that at least `percent` percent of the values do not exceed."""
    assert sorted_durations, "cannot compute a percentile of an empty list"
    return sorted_durations[-(-percent * len(sorted_durations) // 100) - 1]


def summarize_durations(durations_us: Iterable[int | None]) -> LatencySummary | None:
    """Summarize the durations, ignoring None values. Return None if there are no measurements."""
    sorted_durations = sorted(duration_us for duration_us in durations_us if duration_us is not None)
    if not sorted_durations:
        return None
    percentiles = (_ms(nearest_rank_percentile(sorted_durations, percent)) for percent in PERCENTS)
    return LatencySummary(
        len(sorted_durations),
        round(sum(sorted_durations) / len(sorted_durations) / 1_000, 3),
        _ms(sorted_durations[0]),
        _ms(sorted_durations[-1]),
        *percentiles,
    )


def _ms(duration_us: int) -> float:
    return duration_us / 1_000
