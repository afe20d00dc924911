"""Report process status to systemd (sd_notify). This does nothing outside a `Type=notify` service."""

import os
import socket
from contextlib import suppress

from es.replication.clock_reading import ClockReading

SOCKET = os.environ.pop("NOTIFY_SOCKET", "")
WATCHDOG_US = int(os.environ.pop("WATCHDOG_USEC", "0"))
"""Settings from systemd, removed from the environment because only the main process may notify it."""


def notify(**fields: object) -> None:
    """Send status fields to systemd, such as `READY=1` or `STATUS="waiting for the witness"`."""
    if SOCKET:
        message = "\n".join(f"{name}={value}" for name, value in fields.items())
        with suppress(OSError), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            sender.sendto(message.encode(), SOCKET.replace("@", "\0", 1))


class Watchdog:
    """Send keep-alive pings to systemd's watchdog at half of its timeout."""

    def __init__(self) -> None:
        self._interval_us = WATCHDOG_US // 2
        self._next_ping_us = 0

    def on_turn(self, now: ClockReading) -> None:
        """Send a ping if one is due. Call this at least once per second."""
        if self._interval_us and now.boot_us >= self._next_ping_us:
            self._next_ping_us = now.boot_us + self._interval_us
            notify(WATCHDOG=1)
