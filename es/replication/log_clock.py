"""Log time: the timestamp that the primary, and no other node, assigns to each batch (R13)."""

from collections.abc import Callable
from dataclasses import dataclass, field

from es.replication.clock_reading import ClockReading

CLOCK_JUMP_US = 1_000_000
"""A wall clock change of more than this, relative to the boot clock, is reported as a jump."""

AGREEMENT_US = 100_000
"""Log time within this distance of the wall clock is not corrected."""

SLOW_AFTER_US = 5_000_000
"""Log time that has been ahead for this long is slowed down, so a brief error of the wall clock has no effect."""

SLOWDOWN = 10
"""Log time that is ahead advances this many times more slowly than real time."""

STEP_AFTER_US = 60_000_000
"""Log time that is behind is stepped forward at this interval, and by at most this much."""


@dataclass(slots=True)
class LogClock:
    """The clock that timestamps a primary's batches (R13).

    It starts from the previous primary's log time, and advances with the monotonic boot clock. If it differs from the
    wall clock, the primary corrects it gradually with `slow_down` and `step_forward`. It never runs backwards.
    """

    anchor_boot_us: int
    anchor_ts_us: int
    wall_offset_us: int
    _last_read_us: int = field(init=False)
    _last_in_sync_us: int = field(init=False)

    def __post_init__(self) -> None:
        self._last_read_us = self._last_in_sync_us = self.anchor_boot_us

    @classmethod
    def start(cls, last_ts_us: int, now: ClockReading, known_ts_us: int | None = None) -> LogClock:
        """Return a clock that continues log time `known_ts_us`, or starts at the wall clock if that is None.

        In either case, it starts after `last_ts_us`.
        """
        # Beacons arrive with a delay, so a wall clock that is only slightly later is the better estimate.
        if known_ts_us is None or 0 <= now.wall_us - known_ts_us <= CLOCK_JUMP_US:
            start_us = now.wall_us
        else:
            start_us = known_ts_us
        return cls(now.boot_us, max(last_ts_us + 1, start_us), now.wall_us - now.boot_us)

    def ts_us(self, now: ClockReading) -> int:
        """Return the log time at `now`."""
        return self.anchor_ts_us + now.boot_us - self.anchor_boot_us

    def skew_us(self, now: ClockReading) -> int:
        """Return how far log time is ahead of the wall clock; negative if it is behind."""
        return self.ts_us(now) - now.wall_us

    def slow_down(self, now: ClockReading, has_deadlines: Callable[[int], bool]) -> None:
        """If log time is ahead, take back most of the time since the previous call. Call this before each reading.

        Nothing is taken back while `has_deadlines(now.boot_us)`, because that would delay the deadlines.
        """
        elapsed_us = now.boot_us - self._last_read_us
        if elapsed_us <= 0:
            return
        self._last_read_us = now.boot_us
        skew_us = self.skew_us(now)
        if -AGREEMENT_US <= skew_us <= AGREEMENT_US:
            self._last_in_sync_us = now.boot_us
        elif skew_us > 0 and now.boot_us - self._last_in_sync_us >= SLOW_AFTER_US and not has_deadlines(now.boot_us):
            self.anchor_ts_us -= min(skew_us, elapsed_us - elapsed_us // SLOWDOWN)

    def due_step_us(self, now: ClockReading) -> int:
        """Return how far to step forward because log time has been behind for STEP_AFTER_US, or 0.

        Steps are limited because they cannot be undone quickly if it was the wall clock that was wrong.
        """
        if now.boot_us - self._last_in_sync_us < STEP_AFTER_US:
            return 0
        behind_us = -self.skew_us(now)
        return min(behind_us, STEP_AFTER_US) if behind_us > AGREEMENT_US else 0

    def step_forward(self, by_us: int, now: ClockReading) -> None:
        """Move log time forward."""
        self.anchor_ts_us += by_us
        self._last_in_sync_us = now.boot_us

    def to_boot_us(self, ts_us: int) -> int:
        """Convert log time `ts_us` to µs since boot."""
        return ts_us - self.anchor_ts_us + self.anchor_boot_us

    def detect_jump_us(self, now: ClockReading) -> int:
        """Return how far the wall clock has jumped since the last reported jump, or 0 if within CLOCK_JUMP_US."""
        jump = now.wall_us - now.boot_us - self.wall_offset_us
        if abs(jump) <= CLOCK_JUMP_US:
            return 0
        self.wall_offset_us += jump
        return jump
