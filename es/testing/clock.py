"""The clocks of a simulated machine. Clocks on different machines run at the same speed but have different offsets."""

from __future__ import annotations

import random

from es.replication.instant import ClockReading

WALL_START_US = 1_700_000_000_000_000
WALL_SKEW_US_MAX = 3_600_000_000
BOOTED_US_MAX_LOG10 = 12
NEVER_US = -1


class SimulatedClock:
    """A machine's boot clock and wall clock, derived from the simulation's time in µs.

    The boot clock starts at a random uptime of up to several days. If `skewed`, the wall clock is off by up to
    `WALL_SKEW_US_MAX`.
    """

    __slots__ = ("_boot_offset_us", "_draw", "_read_at_us", "_reading", "_wall_offset_us")

    def __init__(self, seed: int, machine: str, skewed: bool) -> None:
        self._draw = random.Random(f"clock {seed} {machine}")
        skew_us = self._draw.randint(-WALL_SKEW_US_MAX, WALL_SKEW_US_MAX)
        self._wall_offset_us = WALL_START_US + (skew_us if skewed else 0)
        self._boot_offset_us = 0
        self._read_at_us = NEVER_US
        self._reading = ClockReading(0, 0)
        self.reboot(0)

    def read(self, now_us: int) -> ClockReading:
        """Return the reading of both clocks at simulation time `now_us`."""
        if now_us != self._read_at_us:
            self._read_at_us = now_us
            self._reading = ClockReading(now_us + self._boot_offset_us, now_us + self._wall_offset_us)
        return self._reading

    def jump(self, by_us: int) -> None:
        """Move the wall clock by `by_us`, leaving the boot clock unchanged."""
        self._wall_offset_us += by_us
        self._read_at_us = NEVER_US

    def reboot(self, now_us: int) -> None:
        """Reset the boot clock to a new random uptime."""
        booted_us = self._draw.randrange(10 ** self._draw.randint(1, BOOTED_US_MAX_LOG10))
        self._boot_offset_us = booted_us - now_us
        self._read_at_us = NEVER_US
