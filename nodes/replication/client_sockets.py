"""A server's two listening sockets for clients: one for requests, and one for heartbeats that identify the primary."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from functools import partial

import zmq

from es.replication.clock_reading import ClockReading
from nodes.config.cluster import ServerConfig
from nodes.process.loop import Loop
from nodes.replication.application import ApplicationFrontend
from nodes.replication.heartbeat_schedule import HeartbeatSchedule
from nodes.transport import authorization, sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.listener import PEER_FULL, Listener
from nodes.transport.sockets import Context


class ClientSockets:
    """Open both client sockets, pass incoming requests to the `ApplicationFrontend`, and publish heartbeats."""

    def __init__(
        self,
        own: ServerConfig,
        front: ApplicationFrontend,
        heartbeats: HeartbeatSchedule,
        loop: Loop,
        context: Context,
        authenticator: Authenticator,
        on_ready: Callable[[ClockReading], None] | None = None,
    ) -> None:
        self._own = own
        self._front = front
        self._on_ready = on_ready or front.on_ready
        self._heartbeats = heartbeats
        self._loop = loop
        self._context = context
        self._authenticator = authenticator
        self._doors: list[Listener] = []
        self.ignored = Counter({PEER_FULL: 0})
        self.open()

    def open(self) -> None:
        """Bind both sockets. May be called again after `close`."""
        context, own, security = self._context, self._own, self._authenticator.security
        door = partial(Listener, authenticator=self._authenticator, loop=self._loop, context=context)
        self._beats = door(authorization.HEARTBEATS, sockets.heartbeat_pub(context, own.heartbeats, security))
        self._doors.append(self._beats)
        requests = sockets.request_router(context, own.requests, security)
        self._front.door = door(authorization.REQUESTS, requests, on_ready=self._on_ready)
        self._doors.append(self._front.door)

    def publish(self, now: ClockReading) -> None:
        """Send the heartbeats that are due."""
        for beat in self._heartbeats.due(now):
            try:
                self._beats.socket.send(beat, zmq.NOBLOCK)
            except zmq.Again:
                self.ignored[PEER_FULL] += 1

    def close(self) -> None:
        """Close the sockets that are open."""
        while self._doors:
            self._doors.pop().close()
