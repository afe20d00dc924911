"""Log time: the timestamp that the primary, and no other node, assigns to each batch (R13)."""

from __future__ import annotations

from dataclasses import dataclass

from es.replication.clock_reading import ClockReading

CLOCK_JUMP_US = 1_000_000
"""A wall clock change of more than this, relative to the boot clock, is reported as a jump."""


@dataclass(slots=True)
class LogClock:
    """The clock that timestamps a primary's batches (R13).

    It reads the wall clock once, at the start, and then advances with the monotonic boot clock. Later changes to the
    system time therefore do not affect it.
    """

    anchor_boot_us: int
    anchor_ts_us: int
    wall_offset_us: int

    @classmethod
    def start(cls, last_ts_us: int, now: ClockReading) -> LogClock:
        """Return a clock anchored at the wall clock time, or just after `last_ts_us` if that is later."""
        return cls(now.boot_us, max(last_ts_us + 1, now.wall_us), now.wall_us - now.boot_us)

    def ts_us(self, now: ClockReading) -> int:
        """Return the log time at `now`."""
        return self.anchor_ts_us + now.boot_us - self.anchor_boot_us

    def boot_us(self, ts_us: int) -> int:
        """Convert log time `ts_us` to µs since boot."""
        return ts_us - self.anchor_ts_us + self.anchor_boot_us

    def jump_us(self, now: ClockReading) -> int:
        """Return how far the wall clock has jumped since the last reported jump, or 0 if within CLOCK_JUMP_US."""
        jump = now.wall_us - now.boot_us - self.wall_offset_us
        if abs(jump) <= CLOCK_JUMP_US:
            return 0
        self.wall_offset_us += jump
        return jump
