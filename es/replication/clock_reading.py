"""Clock readings, which the pure core receives as arguments instead of reading a clock itself."""

from typing import NamedTuple

LONG_AGO_US = -(1 << 62)
"""A time before any boot, for something that has not happened yet and is therefore due at once."""


class ClockReading(NamedTuple):
    """A simultaneous reading of the boot clock and the wall clock, in microseconds.

    `boot_us` is CLOCK_BOOTTIME, which is monotonic and includes time spent suspended. All timeouts use it. `wall_us`
    counts from the Unix epoch. A primary keeps its batch timestamps close to it (R13), and a backup uses it to tell
    new events from those written before it started.
    """

    boot_us: int
    wall_us: int

    def next_multiple_us(self, interval_us: int) -> int:
        """Return the next multiple of `interval_us` in µs since boot, so that periodic tasks share one wake-up."""
        return self.boot_us - self.boot_us % interval_us + interval_us
