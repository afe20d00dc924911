"""Detect that this machine has lost the address on which its processes listen.

Listening sockets stay open when their address is removed, so nothing else would report it before the next start.
"""

import errno
import socket
from typing import Final

from nodes.process.logs import logger

CHECK_INTERVAL_US: Final = 5_000_000

REMEDY: Final = (
    "give the machine that address again, or follow “Move a machine to a new address” in the installation guide"
)


def lacks_address(address: str) -> bool:
    """Return whether `address` is an IPv4 address that this machine does not have."""
    try:
        socket.inet_pton(socket.AF_INET, address)  # `bind` would look up a host name
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
            probe.bind((address, 0))
    except OSError as error:
        return error.errno == errno.EADDRNOTAVAIL
    return False


class AddressWatcher:
    """Log when this machine loses the address of a listening socket, and when it has it again."""

    def __init__(self, address: str, now_us: int) -> None:
        self._address = address
        self._is_lost = False
        self._next_check_us = now_us + CHECK_INTERVAL_US

    def on_turn(self, now_us: int) -> None:
        if now_us < self._next_check_us:
            return
        self._next_check_us = now_us + CHECK_INTERVAL_US
        was_lost = self._is_lost
        self._is_lost = lacks_address(self._address)
        if self._is_lost and not was_lost:
            logger().warning(f"this machine no longer has the address {self._address}; {REMEDY}")
        elif was_lost and not self._is_lost:
            logger().info(f"this machine has the address {self._address} again")
