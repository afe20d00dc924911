"""Check that a new primary continues the log time of its predecessor (R13)."""

import math

from es.codec import Batch
from es.replication.log_clock import CLOCK_JUMP_US
from es.testing.checker import InvariantViolation


class TakeoverTimeCheck:
    """The range of log times that one run of a server has seen, each as an offset from the simulation's time.

    Attributes:
        has_known_primary: Whether the server has followed a primary or served as one. Otherwise its takeover is a cold
            start, which may use any wall clock.
        own_epoch: The epoch of the last batch that the server published.
    """

    def __init__(self) -> None:
        self.has_known_primary = False
        self.own_epoch = 0
        self._lowest_offset_us = math.inf
        self._highest_offset_us = -math.inf

    def record(self, ts_us: int, now_us: int) -> None:
        self._lowest_offset_us = min(self._lowest_offset_us, ts_us - now_us)
        self._highest_offset_us = max(self._highest_offset_us, ts_us - now_us)

    def check(self, node: str, first_batch: Batch, previous_ts_us: int, now_us: int) -> None:
        """Check the timestamp of the first batch after a takeover, which follows a batch of `previous_ts_us`."""
        if not self.has_known_primary:
            return
        earliest_us = now_us + self._lowest_offset_us
        latest_us = max(now_us + self._highest_offset_us, previous_ts_us) + CLOCK_JUMP_US
        if first_batch.ts_us < earliest_us:
            lost_ms = (earliest_us - first_batch.ts_us) // 1_000
            raise InvariantViolation("R13", f"the takeover of {node} set log time back by {lost_ms:.0f} ms")
        if first_batch.ts_us > latest_us:
            gained_ms = (first_batch.ts_us - latest_us) // 1_000
            raise InvariantViolation("R13", f"the takeover of {node} moved log time ahead by {gained_ms:.0f} ms")
