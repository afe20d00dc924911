"""A listener and its authenticator on real sockets, whose loop the test turns."""

from collections.abc import Callable
from pathlib import Path

import zmq

from es.replication.clock_reading import ClockReading
from nodes.keys.public_keys import add_to_allow_list, new_keys
from nodes.keys.secret_keys import save_secret
from nodes.process.loop import Loop, Socket
from nodes.rooms import principals
from nodes.rooms.permissions import ROLES
from nodes.rooms.principals import Principal
from nodes.transport import sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.connection_limits import ConnectionLimits
from nodes.transport.curve import OPEN, CurveSecurity
from nodes.transport.listener import Listener, PeerSession, ReceivedMessage
from nodes.transport.listener_names import REPAIR, REQUESTS

SERVER = principals.server("a")
FACULTY = principals.faculty(3)
OTHER = principals.faculty(4)
PROGRAM = principals.program(3, 17)
NAMES = ("a", "b")


class Idle:
    """An event loop handler that only runs the authenticator."""

    def __init__(self, authenticator: Authenticator) -> None:
        self._authenticator = authenticator
        self.must_reopen = False

    def deadline(self) -> int:
        return self._authenticator.deadline()

    def on_turn(self, now: ClockReading) -> None:
        self.must_reopen |= self._authenticator.tick(now)


class ListenerHarness:
    """A server's listener and a factory for its peers. `received` collects the admitted messages."""

    def __init__(
        self,
        keys: Path,
        *,
        security: bool = True,
        has_authenticator: bool = True,
        listener_name: str = REQUESTS,
        limits: ConnectionLimits | None = None,
    ) -> None:
        self.keys, self.listener_name = keys, listener_name
        for key_owner in (SERVER, FACULTY, OTHER, PROGRAM):
            self.create_keys(key_owner)
        self.context, self.loop = sockets.context(), Loop()
        self.security = CurveSecurity(keys, SERVER, NAMES) if security else OPEN
        connection_limits = None if limits is None else {listener_name: limits}
        self.authenticator = Authenticator(
            self.security if has_authenticator else OPEN, self.loop, self.context, ROLES, connection_limits
        )
        self.idle = Idle(self.authenticator)
        listen = {
            REQUESTS: sockets.bind_request_router,
            REPAIR: sockets.bind_repair_router,
        }[listener_name]
        router = listen(self.context, "tcp://127.0.0.1:*", self.security)
        self.endpoint = sockets.bound_endpoint(router)
        self.received: list[ReceivedMessage] = []
        self.listener = Listener(listener_name, router, self.authenticator, self.loop, self.context, self._on_ready)
        self._sockets: list[Socket] = []
        self._client_context = sockets.context()

    def create_keys(self, principal: Principal) -> None:
        """Create and allow keys for a principal."""
        keys = new_keys(principal, "2026-01-31T12:00:00Z")
        save_secret(self.keys, keys)
        add_to_allow_list(self.keys, keys.public)

    def _on_ready(self, now: ClockReading) -> None:
        self.received += self.listener.messages()

    def connect(self, principal: Principal) -> Socket:
        """Connect a request socket with the principal's keys."""
        return self.track(
            sockets.connect_request_dealer(
                self._client_context, self.endpoint, SERVER, CurveSecurity(self.keys, principal, NAMES)
            )
        )

    def connect_as_server(self, principal: Principal) -> Socket:
        """Connect a repair socket with the principal's keys."""
        return self.track(
            sockets.connect_repair_dealer(
                self._client_context, self.endpoint, SERVER, CurveSecurity(self.keys, principal, NAMES)
            )
        )

    def raw_peer(self, kind: int = zmq.DEALER) -> Socket:
        """Return an unconfigured, unconnected socket."""
        return self.track(self._client_context.socket(kind))

    def track(self, socket: Socket) -> Socket:
        socket.set(zmq.LINGER, 0)
        self._sockets.append(socket)
        return socket

    def turn_until(self, condition: Callable[[], object]) -> None:
        """Run the loop until the condition holds. pytest's timeout limits the wait."""
        while not condition():
            self.loop.turn(self.idle)

    def send(self, peer: Socket, *frames: bytes) -> None:
        self.turn_until(lambda: peer.poll(1, zmq.POLLOUT))
        peer.send_multipart(frames)

    def open_session(self, principal: Principal, payload: bytes) -> tuple[Socket, PeerSession]:
        """Connect as the principal and send a payload. Returns the peer's socket and its session at the listener."""
        peer, count_before = self.connect(principal), len(self.received)
        self.send(peer, b"", payload)
        self.turn_until(lambda: len(self.received) > count_before)
        return peer, self.received[-1].session

    def refusal_counts(self) -> dict[str, int]:
        """Return the nonzero refusal counts, by reason."""
        counts = self.authenticator.refusals.counts
        return {reason: count for (name, reason), count in counts.items() if count and name == self.listener_name}

    def close(self) -> None:
        for socket in self._sockets:
            socket.close()
        self.listener.close()
        self.authenticator.close()
        self.loop.close()
        self.context.term()
        self._client_context.term()
