"""Reconnect long-lived outgoing connections that libzmq has abandoned, or whose host name has a new address.

libzmq normally reconnects after a connection breaks. If the peer sent invalid bytes, however, libzmq abandons it
permanently and reports nothing. This happens when data is corrupted in transit, or when another program briefly held
the port.
"""

from dataclasses import dataclass
from functools import partial
from typing import Final

import zmq

from es.replication.clock_reading import ClockReading
from nodes.process.logs import logger
from nodes.process.loop import PollRegistry, Socket, drain
from nodes.transport.exit_detector import REFUSED_WITHIN_US, ExitDetector
from nodes.transport.sockets import CALL_EVENTS, Context, decode_monitor_event, follow_host_name, monitor, reconnect

RECONNECT_AFTER_US: Final = 250_000
"""How long to wait for libzmq to reconnect by itself."""


@dataclass(slots=True)
class _OutgoingConnection:
    """Connection state of one monitored socket.

    `lost_us` is the time of the disconnect, or None while connected or reconnecting. `logged_endpoint` is set from a
    warning until the next successful handshake. `failing_since_us` is the time of the first event since that
    handshake, so it is None while the connection works.
    """

    events: Socket
    exit_detector: ExitDetector | None
    lost_us: int | None = None
    logged_endpoint: str | None = None
    failing_since_us: int | None = None


class Reconnector:
    """Keep the outgoing sockets of one process connected."""

    def __init__(self, loop: PollRegistry, context: Context) -> None:
        self._loop = loop
        self._context = context
        self._connections: dict[Socket, _OutgoingConnection] = {}

    def watch_socket(self, socket: Socket, exit_detector: ExitDetector | None = None) -> None:
        """Start monitoring the socket, so that it is reconnected when necessary."""
        events = monitor(self._context, socket, CALL_EVENTS)
        state = self._connections[socket] = _OutgoingConnection(events, exit_detector)
        self._loop.register(state.events, partial(self._on_ready, state))

    def unwatch_socket(self, socket: Socket) -> None:
        """Stop monitoring the socket. Call this before closing it."""
        state = self._connections.pop(socket)
        self._loop.unregister(state.events)
        socket.disable_monitor()
        state.events.close()

    def failing_since_us(self, socket: Socket) -> int | None:
        """Return since when the socket has been trying to connect, or None. May be called from any thread."""
        state = self._connections.get(socket)
        return None if state is None else state.failing_since_us

    def tick(self, now: ClockReading) -> int:
        """Reconnect sockets that libzmq has abandoned and return their number.

        Call this several times per second.
        """
        for socket, state in self._connections.items():
            # Not sooner, or a refusal at the new address could be taken for the exit of the peer at the old one.
            if state.failing_since_us is not None and now.boot_us - state.failing_since_us > REFUSED_WITHIN_US:
                follow_host_name(socket)
        abandoned = [
            (socket, state)
            for socket, state in self._connections.items()
            if state.lost_us is not None and now.boot_us - state.lost_us >= RECONNECT_AFTER_US
        ]
        for socket, state in abandoned:
            state.lost_us = None
            endpoint = reconnect(socket)
            if state.logged_endpoint is None:
                state.logged_endpoint = endpoint
                logger().warning("reconnecting to a peer that sent invalid data", endpoint=endpoint)
        return len(abandoned)

    def _on_ready(self, state: _OutgoingConnection, now: ClockReading) -> None:
        events = [decode_monitor_event(frames)[0] for frames in drain(state.events)]
        if state.exit_detector is not None:
            state.exit_detector.on_events(events, now)
        for event in events:
            state.lost_us = now.boot_us if event == zmq.EVENT_DISCONNECTED else None
            if event == zmq.EVENT_HANDSHAKE_SUCCEEDED:
                if state.logged_endpoint is not None:
                    logger().info("reconnected to the peer", endpoint=state.logged_endpoint)
                state.logged_endpoint = None
                state.failing_since_us = None
            elif state.failing_since_us is None:
                state.failing_since_us = now.boot_us
