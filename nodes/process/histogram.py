"""Prometheus histograms with fixed buckets. An observation costs one binary search and two additions."""

from bisect import bisect_left
from collections.abc import Sequence
from typing import Final

LEG_BOUNDS_US: Final = (
    500, 1_000, 2_000, 3_000, 5_000, 7_500, 10_000, 15_000, 25_000, 50_000, 100_000,
    250_000, 500_000, 750_000, 1_000_000, 2_500_000, 5_000_000, 10_000_000,
)  # fmt: skip
"""Buckets for one stage of a transaction: normally milliseconds, about a second in a failover, at most `answer_ms`."""

DISK_BOUNDS_US: Final = (
    100, 200, 300, 400, 500, 750, 1_000, 1_500, 2_000, 3_000, 5_000, 7_500, 10_000,
    20_000, 50_000, 100_000, 300_000, 1_000_000, 5_000_000,
)  # fmt: skip
"""Buckets for a log write or commit: half a millisecond on a good disk; at `stall_ms` a node counts as dead."""

FAILOVER_BOUNDS_US: Final = (
    1_000, 2_000, 5_000, 10_000, 20_000, 50_000, 100_000, 200_000, 300_000, 400_000, 500_000, 600_000,
    700_000, 800_000, 1_000_000, 1_500_000, 2_000_000, 3_000_000, 5_000_000, 10_000_000,
)  # fmt: skip
"""Buckets for one phase of a failover: detection takes about `grace_ms`, promotion a few fsyncs."""

BATCH_BOUNDS: Final = (1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1_024, 2_048, 4_096)
"""Buckets for the number of events in a batch, up to es.limits.BATCH_ENTRIES_MAX."""


class Histogram:
    """Count integers in buckets with ascending upper `bounds`.

    Exported values are divided by `per_unit`; the default converts microseconds to seconds.
    """

    __slots__ = ("_bounds", "_counts", "_sum", "_unit_divisor")

    def __init__(self, bounds: Sequence[int], per_unit: float = 1e6) -> None:
        self._bounds = bounds
        self._unit_divisor = per_unit
        self._counts = [0] * (len(bounds) + 1)
        self._sum = 0

    def observe(self, value: int) -> None:
        """Record one value. Call this from one thread only."""
        self._counts[bisect_left(self._bounds, value)] += 1
        self._sum += value

    def buckets(self) -> list[tuple[str, float]]:
        """Return (upper bound, cumulative count) pairs in the exported unit. The last bound is +Inf."""
        total = 0
        buckets: list[tuple[str, float]] = []
        for bound, count in zip((*self._bounds, None), self._counts, strict=True):
            total += count
            buckets.append(("+Inf" if bound is None else str(bound / self._unit_divisor), total))
        return buckets

    @property
    def sum(self) -> float:
        """The sum of all observations, in the exported unit."""
        return self._sum / self._unit_divisor
