"""The latencies of a faculty's recent requests, for `/status`, where the web interface reads them.

The Prometheus histogram counts from the start of the process, so it cannot tell which requests are recent.
"""

from collections import Counter
from typing import Final

WINDOW_US: Final = 5 * 60 * 1_000_000
SLOT_US: Final = 10 * 1_000_000
"""Latencies leave the window one slot at a time."""

SIGNIFICANT_DIGITS: Final = 2
"""Rounding bounds the size of a slot, however many requests it counts."""


class RecentLatencies:
    """Count the requests of the last five minutes by rounded latency. Counts of several faculties can be added."""

    def __init__(self) -> None:
        self._counts_by_interval: dict[int, Counter[int]] = {}

    def observe(self, latency_us: int, now_us: int) -> None:
        start_us = now_us - now_us % SLOT_US
        if start_us not in self._counts_by_interval:
            # Replaced, not mutated: the exporter's thread may be iterating over it.
            self._counts_by_interval = {**self._recent_intervals(now_us), start_us: Counter()}
        rounded_us = round(latency_us, SIGNIFICANT_DIGITS - len(str(latency_us)))
        self._counts_by_interval[start_us][rounded_us] += 1

    def counts(self, now_us: int) -> list[tuple[int, int]]:
        """Return (latency in µs, number of requests) pairs, in ascending order. Any thread may call this."""
        total: Counter[int] = Counter()
        for slot in self._recent_intervals(now_us).values():
            total.update(dict(slot))  # copying is atomic, unlike iterating
        return sorted(total.items())

    def _recent_intervals(self, now_us: int) -> dict[int, Counter[int]]:
        return {start_us: slot for start_us, slot in self._counts_by_interval.items() if now_us - start_us < WINDOW_US}
