"""The reserve: a server that follows the log, but is in sync only while the others are too few (R22)."""

from enum import StrEnum
from typing import Final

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
