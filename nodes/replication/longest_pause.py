"""The longest recent time for which a primary's event loop read no messages."""

import time
from collections.abc import Iterator
from typing import Final

from prometheus_client.core import GaugeMetricFamily
from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector

WINDOW_S: Final = 60
"""No shorter than common scrape intervals, so that every pause is seen."""


class LongestPause(Collector):
    def __init__(self) -> None:
        self._was_primary = False
        self._longest_by_second = [(0, 0.0)] * WINDOW_S
        """A ring of (second, longest pause that ended in it)."""

    def end_turn(self, began_s: float, is_primary: bool) -> None:
        # The role before the turn counts, because a long pause may cost a primary its role.
        if self._was_primary:
            now_s = time.monotonic()
            slot = int(now_s) % WINDOW_S
            self._longest_by_second[slot] = max(self._longest_by_second[slot], (int(now_s), now_s - began_s))
        self._was_primary = is_primary

    def collect(self) -> Iterator[Metric]:
        oldest_s = time.monotonic() - WINDOW_S
        yield GaugeMetricFamily(
            "rsm_longest_pause_seconds",
            "Longest time in the last minute for which this server, as primary, was too busy to read new requests or "
            "was suspended.",
            value=max((pause_s for second, pause_s in self._longest_by_second if second >= oldest_s), default=0),
        )
