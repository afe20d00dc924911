"""Detect from the events of an outgoing connection that the peer's process has exited.

When a process exits, its operating system closes its connections and refuses new ones. A closed connection alone is not
enough, because a firewall or proxy may reset the connections of a healthy peer.
"""

from collections.abc import Callable, Iterable
from typing import Final

import zmq

from es.replication.clock_reading import ClockReading

REFUSED_WITHIN_US: Final = 250_000
"""libzmq does not report why an attempt failed. This is below CONNECT_TIMEOUT_MS, so that a timeout never counts."""


class ExitDetector:
    """Call `on_exit(closed_us)` when an established connection has closed and a new one is refused.

    `on_connected()` is called after each completed handshake.
    """

    def __init__(self, on_exit: Callable[[int], None], on_connected: Callable[[], None]) -> None:
        self._on_exit = on_exit
        self._on_connected = on_connected
        # Monitoring starts after connecting, so the first handshake may have completed unseen.
        self._is_established = True
        self._closed_us: int | None = None

    def on_events(self, events: Iterable[int], now: ClockReading) -> None:
        """Handle all pending monitor events together, so that a refusal is not reported after a later handshake."""
        was_refused = False
        for event in events:
            if event == zmq.EVENT_HANDSHAKE_SUCCEEDED:
                self._closed_us, was_refused = None, False
                self._on_connected()
            elif event == zmq.EVENT_DISCONNECTED and self._is_established:
                self._closed_us = now.boot_us
            elif event == zmq.EVENT_CLOSED:  # libzmq's name for a failed attempt to connect
                was_refused = True
            self._is_established = event == zmq.EVENT_HANDSHAKE_SUCCEEDED
        if was_refused and self._closed_us is not None:
            closed_us, self._closed_us = self._closed_us, None
            if now.boot_us - closed_us <= REFUSED_WITHIN_US:
                self._on_exit(closed_us)
