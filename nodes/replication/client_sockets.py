"""A server's two listening sockets for clients: one for requests, and one for heartbeats that identify the primary."""

from collections import Counter
from collections.abc import Callable
from functools import partial
from urllib.parse import urlsplit

import zmq

from es.replication.clock_reading import ClockReading
from nodes.config.cluster import ServerConfig
from nodes.process.loop import Loop
from nodes.replication.application import ApplicationFrontend
from nodes.replication.heartbeat_schedule import HeartbeatSchedule
from nodes.transport import sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.listener import PEER_FULL, Listener
from nodes.transport.listener_names import HEARTBEATS, REQUESTS
from nodes.transport.sockets import Context


class ClientSockets:
    """Open both client sockets, pass incoming requests to the `ApplicationFrontend`, and publish heartbeats."""

    def __init__(
        self,
        server: ServerConfig,
        frontend: ApplicationFrontend,
        heartbeats: HeartbeatSchedule,
        loop: Loop,
        context: Context,
        authenticator: Authenticator,
        on_ready: Callable[[ClockReading], None],
    ) -> None:
        self._server_config = server
        self._frontend = frontend
        self._on_ready = on_ready
        self._heartbeat_schedule = heartbeats
        self._loop = loop
        self._context = context
        self._authenticator = authenticator
        self._listeners: list[Listener] = []
        self.ignored = Counter({PEER_FULL: 0})
        self.open()

    def open(self) -> None:
        """Bind both sockets. May be called again after `close`."""
        context, server, security = self._context, self._server_config, self._authenticator.security
        open_listener = partial(Listener, authenticator=self._authenticator, loop=self._loop, context=context)
        self._heartbeat_listener = open_listener(
            HEARTBEATS,
            sockets.bind_heartbeat_publisher(context, server.heartbeats, security),
            on_subscribed=self._heartbeat_schedule.hasten,  # a new client sends nothing before its first heartbeat
        )
        self._listeners.append(self._heartbeat_listener)
        requests = sockets.bind_request_router(context, server.requests, security)
        self._frontend.door = open_listener(REQUESTS, requests, on_ready=self._on_ready)
        self._listeners.append(self._frontend.door)
        self.address = urlsplit(sockets.bound_endpoint(requests)).hostname or ""
        """The address on which clients are served, even if the configuration has a host name."""

    def publish(self, now: ClockReading) -> None:
        """Send a heartbeat if one is due."""
        if heartbeat := self._heartbeat_schedule.due_heartbeat(now):
            try:
                self._heartbeat_listener.socket.send(heartbeat, zmq.NOBLOCK)
            except zmq.Again:
                self.ignored[PEER_FULL] += 1

    def close(self) -> None:
        """Close the sockets that are open."""
        while self._listeners:
            self._listeners.pop().close()
