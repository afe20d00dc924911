"""Summary statistics of durations. Percentiles are computed from the raw timings by the nearest-rank method."""

from __future__ import annotations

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


def nearest_rank(ordered: Sequence[int], percent: int) -> int:
    """Return the smallest value in the sorted list that at least `percent` percent of the values do not exceed."""
    assert ordered, "cannot compute a percentile of an empty list"
    return ordered[-(-percent * len(ordered) // 100) - 1]


def summarise(durations_us: Iterable[int | None]) -> LatencySummary | None:
    """Summarize the durations, ignoring None values. Return None if there are no measurements."""
    ordered = sorted(us for us in durations_us if us is not None)
    if not ordered:
        return None
    percentiles = (_ms(nearest_rank(ordered, percent)) for percent in PERCENTS)
    return LatencySummary(
        len(ordered), round(sum(ordered) / len(ordered) / 1_000, 3), _ms(ordered[0]), _ms(ordered[-1]), *percentiles
    )


def _ms(us: int) -> float:
    return us / 1_000
