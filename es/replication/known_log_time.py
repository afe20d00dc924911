"""What a server knows about log time before it becomes primary (R13)."""

from es.replication.clock_reading import ClockReading


class KnownLogTime:
    """The log time that a server would continue if it became primary.

    Times are kept as offsets from the boot clock, so that they advance even if the wall clock is wrong. Nothing is
    stored on disk, because the boot clock does not survive a reboot.
    """

    def __init__(self) -> None:
        self._beacon_offset_us: int | None = None
        self._switchover_offset_us: int | None = None
        self._cold_start_offset_us: int | None = None

    def record_beacon(self, ts_us: int, now_us: int) -> None:
        """Record the log time in a beacon that this server has just sent or received."""
        self._beacon_offset_us = ts_us - now_us

    def record_switchover(self, primary_wall_us: int, now: ClockReading) -> None:
        """Record the wall clock of a primary that an operator has asked to hand over."""
        # A step forward cannot be undone quickly, so it goes only as far as both servers' clocks agree.
        self._switchover_offset_us = min(primary_wall_us, now.wall_us) - now.boot_us

    def record_witness_clock(self, witness_wall_us: int, now: ClockReading) -> None:
        """Record the witness's wall clock, so that one clock that is ahead cannot move log time at a cold start."""
        self._cold_start_offset_us = min(witness_wall_us, now.wall_us) - now.boot_us

    def forget_switchover(self) -> None:
        self._switchover_offset_us = None

    def estimate_us(self, now_us: int) -> int | None:
        """Return log time at `now_us`, or None if this process knows no clock but its own."""
        offsets = [offset for offset in (self._beacon_offset_us, self._switchover_offset_us) if offset is not None]
        offset_us = max(offsets, default=self._cold_start_offset_us)
        return None if offset_us is None else now_us + offset_us
