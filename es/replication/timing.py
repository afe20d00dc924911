"""The protocol's timeouts and intervals, and their constraints. None affects safety."""

from dataclasses import dataclass
from typing import NamedTuple


class IntervalConstraint(NamedTuple):
    """The constraint that interval `lesser` is shorter than `greater`, or equal to it if `equal_allowed`.

    Both are names of `Timing` fields without the `_us` suffix, such as "grace".
    """

    lesser: str
    greater: str
    equal_allowed: bool = False

    def holds(self, lesser: int, greater: int) -> bool:
        """Return whether two values in the same unit satisfy the constraint."""
        return lesser < greater or (self.equal_allowed and lesser == greater)


ORDERS = (
    IntervalConstraint("beacon", "handover"),
    IntervalConstraint("handover", "grace"),
    IntervalConstraint("beacon", "shrink"),
    IntervalConstraint("beacon", "stall"),
    IntervalConstraint("shrink", "grace", equal_allowed=True),
    IntervalConstraint("stall", "grace"),
)
"""The constraints that every timing configuration must satisfy, in any unit."""

IDLE_AFTER_US = 2_000_000
"""A cluster is idle once its last batch is this old and has committed."""

COMPUTING_US_MAX = 5_000_000
"""A primary's heartbeats stop after this time in a slow command, so that an endless loop causes a failover (R9)."""


@dataclass(slots=True, frozen=True)
class Timing:
    """The protocol's timeouts and intervals in µs. Raises ValueError if they violate a constraint in `ORDERS`."""

    beacon_us: int = 50_000
    handover_us: int = 300_000
    stall_us: int = 300_000
    shrink_us: int = 400_000
    grace_us: int = 500_000
    retry_us: int = 1_000_000

    def __post_init__(self) -> None:
        if self.beacon_us <= 0:
            raise ValueError("the beacon interval must be more than 0 ms")
        for constraint in ORDERS:
            lesser_us = getattr(self, f"{constraint.lesser}_us")
            greater_us = getattr(self, f"{constraint.greater}_us")
            if not constraint.holds(lesser_us, greater_us):
                relation = "at most" if constraint.equal_allowed else "less than"
                raise ValueError(
                    f"{_format_interval(constraint.lesser, lesser_us)} must be {relation} "
                    f"{_format_interval(constraint.greater, greater_us)}"
                )

    @property
    def heartbeat_us(self) -> int:
        """The interval between heartbeats to the witness.

        It is normally twice the interval of the primary's heartbeats to its backups (`beacon_us`). With a short
        failover timeout (`grace_us`) it equals `beacon_us`, so that a few lost heartbeats do not look like a failure.
        """
        return self.beacon_us if 8 * self.beacon_us > self.grace_us else 2 * self.beacon_us

    def is_idle_after(self, unchanged_us: int) -> bool:
        """Return whether a cluster whose log has not changed for `unchanged_us` may send fewer messages (R9).

        It never may if the timeouts are so short that they would not outlast a lost beacon at half the usual rate.
        """
        shortest_timeout_us = min(self.handover_us, self.shrink_us)
        has_margin = self.heartbeat_us > self.beacon_us and 3 * self.heartbeat_us <= shortest_timeout_us
        return has_margin and unchanged_us >= IDLE_AFTER_US


def _format_interval(interval: str, value_us: int) -> str:
    return f"{interval} ({value_us // 1000} ms)"
