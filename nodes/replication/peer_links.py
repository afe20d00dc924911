"""A server's ZeroMQ connections to the other servers and to the witness.

For each peer, a server has a SUB socket for batches, a SUB socket for heartbeats (beacons) and a DEALER to the repair
port. It binds the matching two PUB sockets and a ROUTER. A message that cannot be sent immediately is dropped; the
protocol recovers from the loss.
"""

from collections import Counter
from collections.abc import Callable
from functools import partial
from typing import Any, Final

import zmq

from es.errors import RemoteProtocolError
from es.replication.clock_reading import ClockReading
from es.replication.effects import WITNESS, EmitBeacon, PublishFrame, SendMessage
from es.replication.messages import (
    Ack,
    Batches,
    BeaconAck,
    Fetch,
    Leaving,
    Message,
    Mismatch,
    RolledBack,
    WallClock,
    pack,
    sender_of,
    unpack,
)
from nodes.config.cluster import ClusterConfig, ServerConfig
from nodes.keys import principals
from nodes.keys.principals import Principal
from nodes.process.loop import Loop, Socket, drain
from nodes.transport import authorization, listener_names, sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.exit_detector import REFUSED_WITHIN_US, ExitDetector
from nodes.transport.listener import PEER_FULL, PEER_GONE, Listener, PeerSession
from nodes.transport.reconnect_watchdog import Reconnector
from nodes.transport.rejection_log import IDENTITY
from nodes.transport.sockets import Context

TO_FOLLOWER: Final = (Batches, Mismatch, RolledBack)
"""The primary's replies, which are sent over the connection on which the follower last sent a message."""

UNREACHED_US: Final = 2_000_000
"""An endpoint is reported as unreachable after this time, which is enough to restart a server."""

LINK_WHYS: Final = ("malformed", "link full", PEER_GONE, "bad frames", "not its own", "called again")


class PeerLinks:
    """Send and receive all messages between this server, its peers and the witness.

    Incoming messages go to `deliver(message, sender, now)`. The sender is a server's name or WITNESS; it is empty if
    the cluster has no keys and the message does not name its sender. `on_peer_gone(name, closed_us)` reports that a
    server's process has exited, and `on_peer_connected(name)` that it is reachable.
    """

    def __init__(
        self,
        config: ClusterConfig,
        own_server: ServerConfig,
        loop: Loop,
        context: Context,
        authenticator: Authenticator,
        deliver: Callable[[Message, str, ClockReading], None],
        on_peer_gone: Callable[[str, int], None] = lambda _name, _closed_us: None,
        on_peer_connected: Callable[[str], None] = lambda _name: None,
    ) -> None:
        self._config = config
        self._server_config = own_server
        self._loop = loop
        self._context = context
        self._authenticator = authenticator
        self._deliver_to_replica = deliver
        self._on_peer_gone = on_peer_gone
        self._on_peer_connected = on_peer_connected
        self.ignored: Counter[str] = Counter(dict.fromkeys(LINK_WHYS, 0))
        self._follower_sessions: dict[str, PeerSession] = {}
        self._server_names = {server.name for server in config.servers}
        self._reconnector = Reconnector(loop, context)
        self._peer_sockets: dict[str, Socket] = {}
        self._socket_targets: dict[Socket, tuple[str, str]] = {}
        """The process and the endpoint to which each outgoing socket connects."""
        self._listeners: list[Listener] = []
        self._old_witness_socket: Socket | None = None
        self._old_repair_sockets: list[Socket] = []
        self._closed_us = 0
        self.open()

    def open(self) -> None:
        """Bind and connect all sockets. May be called again after `close`."""
        context, server, security = self._context, self._server_config, self._authenticator.security
        self._batch_listener = self._add_listener(
            listener_names.BATCHES, sockets.bind_batch_publisher(context, server.batches, security)
        )
        self._beacon_listener = self._add_listener(
            listener_names.BEACONS, sockets.bind_beacon_publisher(context, server.beacons, security)
        )
        self._repair_listener = self._add_listener(
            listener_names.REPAIR,
            sockets.bind_repair_router(context, server.repair, security),
            self._on_repair_socket_ready,
        )
        witness_endpoint = self._config.witness.endpoint
        witness = sockets.connect_witness_dealer(context, witness_endpoint, security)
        self._peer_sockets[WITNESS] = self._watch_outgoing_socket(
            witness, listener_names.WITNESS, principals.WITNESS, witness_endpoint
        )
        for other in self._config.servers:
            if other.name != server.name:
                peer = principals.server(other.name)
                repair = sockets.connect_repair_dealer(context, other.repair, peer, security)
                self._peer_sockets[other.name] = self._watch_outgoing_socket(
                    repair, listener_names.REPAIR, peer, other.repair
                )
                batches = sockets.subscribe_to_batches(context, other.batches, peer, security)
                self._watch_outgoing_socket(batches, listener_names.BATCHES, peer, other.batches)
                beacons = sockets.subscribe_to_beacons(context, other.beacons, peer, security)
                exit_detector = ExitDetector(
                    on_exit=partial(self._on_peer_exit, beacons, peer),
                    on_connected=partial(self._on_peer_connected, other.name),
                )
                self._watch_outgoing_socket(beacons, listener_names.BEACONS, peer, other.beacons, exit_detector)

    def _add_listener(
        self, name: str, bound: Socket, on_ready: Callable[[ClockReading], None] | None = None
    ) -> Listener:
        listener = Listener(name, bound, self._authenticator, self._loop, self._context, on_ready)
        self._listeners.append(listener)
        return listener

    def _watch_outgoing_socket(
        self,
        source: Socket,
        listener_name: str,
        peer: Principal,
        endpoint: str,
        exit_detector: ExitDetector | None = None,
    ) -> Socket:
        """Poll an outgoing socket for messages and keep it connected.

        `listener_name` names the listener of `peer` that it uses.
        """
        self._loop.register(source, partial(self._on_ready, source, listener_name, peer))
        self._reconnector.watch_socket(source, exit_detector)
        self._socket_targets[source] = "witness" if peer == principals.WITNESS else f"server-{peer.name}", endpoint
        return source

    def status(self, now: ClockReading) -> dict[str, Any]:
        """Return the peers' unreachable endpoints, and the peers with a working connection, by process name.

        This method may be called from any thread.
        """
        unreachable: dict[str, list[str]] = {}
        connected: set[str] = set()
        for source, (process, endpoint) in self._socket_targets.copy().items():
            since_us = self._reconnector.failing_since_us(source)
            if since_us is None:
                connected.add(process)
            elif now.boot_us - since_us >= UNREACHED_US:
                unreachable.setdefault(process, []).append(endpoint)
        return {"unreachable": unreachable, "connected": sorted(connected)}

    def tick(self, now: ClockReading) -> None:
        """Reconnect sockets that libzmq has abandoned. Call this several times per second."""
        self.ignored["called again"] += self._reconnector.tick(now)
        if now.boot_us - self._closed_us > REFUSED_WITHIN_US:
            self._close_old_repair_sockets()

    def may_be_changing_keys(self, backup: str) -> bool:
        """Return whether a backup whose port refused a connection may only be reopening its ports (see `close`)."""
        session = self._follower_sessions.get(backup)
        return self._authenticator.is_enabled and (session is None or self._repair_listener.is_connected(session))

    def publish(self, effect: PublishFrame) -> None:
        """Publish a batch of events to the other servers."""
        self._send(self._batch_listener.socket, pack(effect.frame))

    def send_beacon(self, effect: EmitBeacon) -> None:
        """Publish this server's heartbeat (`Beacon`) to the other servers."""
        self._send(self._beacon_listener.socket, pack(effect.beacon))

    def send_to_peer(self, effect: SendMessage) -> None:
        """Send a message to one server or to the witness."""
        if isinstance(effect.message, TO_FOLLOWER) or self._must_hand_over_by_reply(effect):
            follower = self._follower_sessions.get(effect.node)
            failure = PEER_GONE if follower is None else self._repair_listener.send(follower, pack(effect.message))
            if failure in (PEER_GONE, PEER_FULL):
                self.ignored["link full" if failure is PEER_FULL else PEER_GONE] += 1
        elif (peer := self._peer_sockets.get(effect.node)) is not None:
            self._send(peer, pack(effect.message))
        else:
            self.ignored[PEER_GONE] += 1

    def _must_hand_over_by_reply(self, effect: SendMessage) -> bool:
        """Return whether a handover notice can only reach the successor over the successor's own connection.

        A server that has just restarted can be in sync before this server has reconnected to it. The notice is sent
        once, and without it the successor would wait for the failover timeout.
        """
        if (
            not isinstance(effect.message, Leaving | WallClock)
            or effect.node not in self._follower_sessions.keys() & self._peer_sockets.keys()
        ):
            return False
        return not self._peer_sockets[effect.node].poll(0, zmq.POLLOUT)

    def close(self, *, will_reopen: bool = False) -> None:
        """Close all sockets. Messages sent afterwards are lost.

        With `will_reopen`, the connection to the witness stays open until the witness replies on the next one, and
        those to the repair ports stay open briefly. A key change would otherwise look like the exit of this process,
        and cause a failover (R5) or the removal of this backup (R12).
        """
        self._close_old_repair_sockets()
        if not will_reopen:
            self._close_old_witness_socket()
        else:
            self._old_repair_sockets = [socket for name, socket in self._peer_sockets.items() if name != WITNESS]
            self._closed_us = self._loop.clock().boot_us
            if self._old_witness_socket is None:
                self._old_witness_socket = self._peer_sockets.get(WITNESS)
        for source in self._socket_targets:
            self._loop.unregister(source)
            self._reconnector.unwatch_socket(source)
            if source is not self._old_witness_socket and source not in self._old_repair_sockets:
                source.close()
        for listener in self._listeners:
            listener.close()
        for opened in (self._socket_targets, self._listeners, self._peer_sockets, self._follower_sessions):
            opened.clear()

    def _close_old_witness_socket(self) -> None:
        if self._old_witness_socket is not None:
            self._old_witness_socket.close()
            self._old_witness_socket = None

    def _close_old_repair_sockets(self) -> None:
        while self._old_repair_sockets:
            self._old_repair_sockets.pop().close()

    def _on_peer_exit(self, beacons: Socket, peer: Principal, closed_us: int) -> None:
        # A queued beacon would otherwise count as a sign of life after the exit.
        self._on_ready(beacons, listener_names.BEACONS, peer, self._loop.clock())
        self._on_peer_gone(peer.name, closed_us)

    def _send(self, socket: Socket, frame: bytes) -> None:
        try:
            socket.send(frame, zmq.NOBLOCK)
        except zmq.Again:
            self.ignored["link full"] += 1

    # Read the clock again after draining a socket. If this process was frozen, a beacon could otherwise be timestamped
    # before it was sent, and this server would mistake a healthy primary for a silent one (R5).

    def _on_ready(self, source: Socket, listener_name: str, peer: Principal, _: ClockReading) -> None:
        sender = WITNESS if peer == principals.WITNESS else peer.name
        if sender == WITNESS:
            self._close_old_witness_socket()
        messages = drain(source)
        now = self._loop.clock()
        for frames in messages:
            message = self._read(frames)
            if message is None:
                continue
            if authorization.may_reply(listener_name, peer, message):
                self._deliver_to_replica(message, sender, now)
            else:
                self.ignored["not its own"] += 1

    def _on_repair_socket_ready(self, _: ClockReading) -> None:
        received_messages = list(self._repair_listener.messages())
        now = self._loop.clock()
        for incoming_message in received_messages:
            session = incoming_message.session
            message = self._read(incoming_message.frames)
            if message is None:
                continue
            if session.peer is not None and not authorization.may_send(
                listener_names.REPAIR, session.peer.principal, message
            ):
                self._repair_listener.refuse(session, IDENTITY, type(message).__name__)
                continue
            self._remember_follower(session, message)
            sender = session.peer.principal.name if session.peer is not None else sender_of(message) or ""
            self._deliver_to_replica(message, sender, now)

    def _remember_follower(self, session: PeerSession, message: Message) -> None:
        """Remember the connection on which a follower last sent a message, so that replies can use it."""
        if not isinstance(message, Ack | BeaconAck | Fetch) or message.cluster_id != self._config.cluster_id:
            return
        if message.member.node in self._server_names:
            self._follower_sessions[message.member.node] = session

    def _read(self, frames: list[bytes]) -> Message | None:
        if len(frames) != 1:
            self.ignored["bad frames"] += 1
            return None
        try:
            return unpack(frames[0])
        except RemoteProtocolError:
            self.ignored["malformed"] += 1
            return None
