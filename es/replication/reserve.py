"""The reserve: a server that follows the log, but is in sync only while the others are too few (R22)."""

from enum import StrEnum
from typing import Final

from es.replication.clock_reading import LONG_AGO_US
from es.replication.timing import Timing

RESERVE_COPIES_MIN: Final = 2
"""The reserve supplies a second copy even if `min_copies` lets the primary serve without one."""

HANDOVER_WAIT_MAX_US: Final = 16_000_000
"""The longest interval between a reserve's attempts to hand over."""

RESTING_LAG_MAX_US: Final = 2_000_000
"""How long a reserve may stay behind the primary and still count as resting."""


class ReserveState(StrEnum):
    """The state that a reserve reports. The protocol does not use it."""

    RESTING = "resting"
    """Out of sync and following the primary closely, so it can replace a failed server at once."""
    LAGGING = "lagging"
    """Out of sync, and far behind the primary or without contact to one."""
    IN_SYNC = "in_sync"
    """Replacing another server, as a backup or as the primary."""


class HandoverPacer:
    """Space out the handovers of a reserve that is primary, because each failed attempt interrupts service."""

    def __init__(self, timing: Timing) -> None:
        self._initial_wait_us = self._wait_us = 2 * timing.grace_us
        self._due_us = LONG_AGO_US

    def take_due(self, now_us: int) -> bool:
        """Return whether an attempt may start now, and double the wait for the next one."""
        if now_us < self._due_us:
            return False
        if now_us - self._due_us > self._wait_us:  # no attempt was needed for a while, so the last one succeeded
            self._wait_us = self._initial_wait_us
        self._due_us = now_us + self._wait_us
        self._wait_us = min(2 * self._wait_us, HANDOVER_WAIT_MAX_US)
        return True
