"""Report a server's startup progress, and why it cannot serve, to the log and to systemd."""

from typing import Final

from es.replication.clock_reading import ClockReading
from es.replication.replica import Replica
from nodes.process.logs import READING, logger
from nodes.process.systemd_notify import notify

EVERY_US: Final = 5_000_000


class ProgressLogger:
    """Report a replica's progress every EVERY_US, and notify systemd once it has replayed its log."""

    def __init__(self, replica: Replica, now: ClockReading) -> None:
        self._replica = replica
        self._next_report_us = now.boot_us + EVERY_US
        self._logged_seq = 0
        self._logged_reason: str | None = None
        self._is_ready = False

    def on_turn(self, now: ClockReading) -> None:
        """Log what the server is waiting for and, while it is behind, how much of the log it has applied."""
        replica, node = self._replica, self._replica.node
        if not self._is_ready and not node.has_unapplied_commits:
            self._is_ready = True
            notify(READY=1)
        if self._logged_reason is not None and replica.blocked_reason(now) is None:
            self._logged_reason = None
            logger().info("no longer waiting", epoch=node.epoch)
        if now.boot_us < self._next_report_us:
            return
        self._next_report_us = now.boot_us + EVERY_US
        reason = replica.blocked_reason(now)
        notify(STATUS=reason or f"follows epoch {node.epoch}")
        if reason not in (None, self._logged_reason):
            self._logged_reason = reason
            logger().warning("waiting", why=reason, epoch=node.epoch)
        if node.fold.seq > self._logged_seq and (node.has_unapplied_commits or replica.lag_us(now) >= EVERY_US):
            self._logged_seq = node.fold.seq
            logger().info(READING, seq=node.fold.seq, head=node.chain.head.seq)
