"""Factories for all ZeroMQ sockets: one function per role, with the options that role was measured to need.

These sockets never block. Sending and receiving fail immediately with zmq.Again, and only the event loop waits. TCP
keepalive detects peers that disappear without closing the connection. A ROUTER raises EHOSTUNREACH for an unknown peer
instead of silently dropping the message. It also accepts any routing id that a peer requests, so listeners do not trust
routing ids (nodes.transport.listener).

ZeroMQ's own heartbeats are disabled. When a busy event loop lets a socket's queue fill up, they declare the unread
connection dead, and the process then aborts once the queue has room or the peer resets (libzmq 4.3.5, assertions
`_input_stopped` and `!_io_error`).

TCP sockets are configured by a `SocketSecurity` before they are bound or connected. Local sockets (inproc, ipc) are
not.
"""

import ctypes
import os
import struct
import time
from contextlib import suppress
from itertools import count
from typing import Any, Final, Protocol
from weakref import WeakKeyDictionary

import zmq

from es.limits import BATCH_BYTES_MAX, FETCH_BYTES_MAX
from nodes.keys.principals import WITNESS, Principal
from nodes.process import own_address
from nodes.process.errors import BindFailed
from nodes.process.host_names import FIRST_LOOKUP_S, resolve_endpoint
from nodes.process.loop import Socket
from nodes.transport import listener_names

MESSAGES_MAX: Final = 10_000
"""Default maximum number of messages queued per peer and direction."""

UNREAD_MAX: Final = 32
"""Maximum unread messages per client, each of up to MESSAGE_BYTES_MAX. TCP backpressure delays the rest."""

ANSWERS_MAX: Final = 4_096
"""Maximum undelivered replies per client; further ones are dropped. Exceeds the default in-flight limit."""

LAST_ANSWERS_MS: Final = 200
"""How long a closed socket keeps delivering queued replies to clients (ZMQ_LINGER)."""

BATCH_FRAMES_MAX: Final = 64
"""Maximum batches of events queued per subscriber, each of up to BATCH_BYTES_MAX."""

BEATS_MAX: Final = 256
"""Maximum heartbeats queued per subscriber. It is small because old ones are useless."""

MESSAGE_BYTES_MAX: Final = (1 << 20) + (4 << 10)
"""Maximum size of a client frame: an array of messages, plus slack so that a near miss gets an error reply."""

BATCH_FRAME_BYTES_MAX: Final = BATCH_BYTES_MAX + (64 << 10)
REPAIR_FRAME_BYTES_MAX: Final = FETCH_BYTES_MAX + BATCH_FRAME_BYTES_MAX
"""Maximum size of a reply to FETCH, which may exceed FETCH_BYTES_MAX by one batch."""

BEAT_FRAME_BYTES_MAX: Final = 64 << 10
"""Maximum size of a heartbeat, or of a server's message to a repair port or the witness."""

SUBSCRIPTION_BYTES_MAX: Final = 1 << 10
"""Maximum size of a frame from a subscriber. The longest valid frame is part of the handshake."""

UNHEARD_MAX: Final = 256
"""Maximum unread messages per server at a repair port or at the witness."""

REPAIR_MESSAGES_MAX: Final = BATCH_FRAMES_MAX * 16
PEERS_MAX: Final = 10_000
"""Maximum number of pending ZAP authentication requests."""

EVENTS_MAX: Final = 100_000
# EVENT_HANDSHAKE_FAILED_PROTOCOL is left out: when libzmq 4.3.5 reports a byte corrupted in transit, it loses the
# error that it should handle, and then neither reads from that connection nor closes it.
MONITORED: Final = (
    zmq.EVENT_ACCEPTED | zmq.EVENT_DISCONNECTED | zmq.EVENT_HANDSHAKE_SUCCEEDED | zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL
)
CALL_EVENTS: Final = (
    zmq.EVENT_CONNECTED
    | zmq.EVENT_CONNECT_DELAYED
    | zmq.EVENT_CONNECT_RETRIED
    | zmq.EVENT_CLOSED
    | zmq.EVENT_DISCONNECTED
    | zmq.EVENT_HANDSHAKE_SUCCEEDED
)
ATTEMPT_EVENTS: Final = (
    zmq.EVENT_CONNECTED
    | zmq.EVENT_DISCONNECTED
    | zmq.EVENT_HANDSHAKE_SUCCEEDED
    | zmq.EVENT_HANDSHAKE_FAILED_AUTH
    | zmq.EVENT_MONITOR_STOPPED
)
SOCKETS_MAX: Final = 4_096
"""Maximum number of sockets per principal. A request-reply faculty opens one per transaction."""

LIBZMQ_SOCKETS_MAX: Final = 65_535

KEEPALIVE_S: Final = 1
"""Idle time before the first TCP keepalive probe, and the interval between probes."""

KEEPALIVE_PROBES: Final = 3
UNACKNOWLEDGED_MS: Final = 1_000
"""How long sent data may remain unacknowledged before the connection is closed (TCP_MAXRT).

This also disconnects a peer that reads nothing for this long while its buffers are full. Its unread data is lost.
"""

CONNECT_TIMEOUT_MS: Final = 500
"""Timeout of one connection attempt.

Without it, the kernel would retry with a backoff of up to half a minute, which would delay recovery after a link comes
back.
"""

BEACON_RECONNECT_IVL_MS: Final = 10
"""A backup reconnects sooner than other peers, because a refused connection starts a failover (R5)."""

RECONNECT_IVL_MS: Final = 50
RECONNECT_IVL_MAX_MS: Final = 500
HANDSHAKE_IVL_MS: Final = 10_000
"""Timeout of a handshake. In a burst on a busy machine, a handshake can wait several seconds for the processor."""

LISTEN_BACKLOG: Final = 4_096
"""Connections that may wait to be accepted. The kernel drops further ones, and caps this at net.core.somaxconn."""

REBIND_WITHIN_S: Final = 0.5
REBIND_PAUSE_S: Final = 0.005
"""Interval between bind attempts. libzmq releases a port a few milliseconds after its socket is closed."""

QUICK_LOOKUP_S: Final = 0.02
"""How long a new socket waits for the first look-up of a host name. This is short enough for an event loop."""

_UNRESOLVED: Final = "tcp://127.0.0.1:0"
"""Stands in for a name without an address. Nothing can listen on port 0, so the peer appears to be down."""

_named_endpoints: Final[WeakKeyDictionary[Socket, str]] = WeakKeyDictionary()
"""The configured endpoint of each socket that connects to a host name."""

_EVENT: Final = struct.Struct("=hi")
_monitors: Final = count()
"""Counter for monitor endpoint names. Names are never reused, because libzmq releases them with a delay."""

Context = zmq.Context[Socket]


class SocketSecurity(Protocol):
    """Interface for securing a socket before it is bound or connected (see nodes.transport.curve)."""

    def listen(self, socket: Socket, door: str) -> None:
        """Configure a socket before binding it. `door` is the listener's name in `listener_names`."""
        ...

    def call(self, socket: Socket, peer: Principal) -> None:
        """Configure a socket before connecting it to `peer`, so that no other process can impersonate the peer."""
        ...


_THREADS: Final = 2
_OWN_THREAD: Final = 0b01
_CLIENTS_THREAD: Final = 0b10
"""Affinity masks for libzmq's I/O threads.

Client connections have their own thread, so that a flood from a client does not delay messages between servers. Each
socket must use exactly one thread, which nodes.transport.listener_monitor relies on.
"""


def context(principals: int = 1) -> Context:
    """Create the ZeroMQ context for a process that hosts the given number of principals.

    Terminating the context waits briefly for replies to reach clients, and for no other peer.
    """
    return configure_context(zmq.Context(io_threads=_THREADS), principals)


def configure_context[AnyContext: zmq.Context[Any]](context: AnyContext, principals: int = 1) -> AnyContext:
    """Configure a new context of any kind with enough sockets for the given number of principals."""
    _seed_libc_random()
    context.set(zmq.MAX_SOCKETS, min(SOCKETS_MAX * principals, LIBZMQ_SOCKETS_MAX))
    return context


def _seed_libc_random() -> None:
    """Seed the C library's rand(), which libzmq 4.3.5 uses without seeding.

    A ROUTER assigns consecutive routing ids, starting at a value from rand(). A peer that claims an id before it is
    assigned to another peer crashes the process (docs/operate/security.md).
    """
    ctypes.CDLL(None).srand(ctypes.c_uint(int.from_bytes(os.urandom(4))))


_LAST: Final = int(zmq.NOBLOCK)
_MORE: Final = int(zmq.NOBLOCK | zmq.SNDMORE)
"""Precomputed as plain integers, because combining two of pyzmq's flags takes longer than sending a frame."""


def send_parts(socket: Socket, *parts: bytes) -> None:
    """Send a multipart message without blocking. Raises zmq.Again, with nothing sent, if it cannot be queued."""
    send = super(zmq.Socket, socket).send
    for part in parts[:-1]:
        send(part, _MORE)
    send(parts[-1], _LAST)


# --- requests: client → server, or another process


def bind_request_router(
    context: Context, endpoint: str, security: SocketSecurity, door: str = listener_names.REQUESTS
) -> Socket:
    """Bind a ROUTER for DEALER and REQ clients. `door` names the listener; the default is a server's."""
    router = _create_socket(context, zmq.ROUTER, MESSAGES_MAX, MESSAGE_BYTES_MAX)
    router.set(zmq.AFFINITY, _CLIENTS_THREAD)
    router.set(zmq.RCVHWM, UNREAD_MAX)
    router.set(zmq.SNDHWM, ANSWERS_MAX)
    router.set(zmq.LINGER, LAST_ANSWERS_MS)
    router.set(zmq.ROUTER_MANDATORY, 1)
    security.listen(router, door)
    return _bind(router, endpoint)


def connect_request_dealer(
    context: Context, endpoint: str, peer: Principal, security: SocketSecurity, messages_max: int = MESSAGES_MAX
) -> Socket:
    """Connect a long-lived client DEALER that queues up to `messages_max` messages in each direction.

    While it is disconnected, sending raises zmq.Again instead of queuing for a server that may be dead.
    """
    return _connect_dealer(context, endpoint, peer, security, messages_max, MESSAGE_BYTES_MAX)


def request_req(context: Context, endpoint: str, peer: Principal, security: SocketSecurity) -> Socket:
    """Connect a new REQ socket for one transaction.

    A request can be sent before the connection is established; close the socket to cancel it. REQ requires one reply
    per request, so a retry needs a new socket.
    """
    return _connect(_create_socket(context, zmq.REQ, MESSAGES_MAX, MESSAGE_BYTES_MAX), endpoint, peer, security)


def connect_resendable_req(context: Context, endpoint: str, peer: Principal, security: SocketSecurity) -> Socket:
    """Connect a REQ socket on which an unanswered request can be sent again. A reply to any copy is accepted."""
    req = _create_socket(context, zmq.REQ, MESSAGES_MAX, MESSAGE_BYTES_MAX)
    req.set(zmq.REQ_RELAXED, 1)
    return _connect(req, endpoint, peer, security)


def connect_pipelined_dealer(context: Context, endpoint: str, peer: Principal, security: SocketSecurity) -> Socket:
    """Connect a DEALER for pipelined, ordered requests. They can be sent before the connection is established."""
    return _connect(_create_socket(context, zmq.DEALER, MESSAGES_MAX, MESSAGE_BYTES_MAX), endpoint, peer, security)


def connect_monitored_req(
    context: Context, endpoint: str, peer: Principal, security: SocketSecurity
) -> tuple[Socket, Socket]:
    """Connect a REQ socket like `request_req`, and return it with a monitor socket for ATTEMPT_EVENTS.

    The monitor covers the socket's whole lifetime, and reports EVENT_MONITOR_STOPPED after the socket is closed.
    """
    return _connect_monitored(context, zmq.REQ, endpoint, peer, security)


def connect_monitored_dealer(
    context: Context, endpoint: str, peer: Principal, security: SocketSecurity
) -> tuple[Socket, Socket]:
    """Like `connect_monitored_req`, but with a DEALER for many requests in flight."""
    return _connect_monitored(context, zmq.DEALER, endpoint, peer, security)


# --- worker pool: Unix sockets in a directory private to the process's user


def bind_worker_router(context: Context, endpoint: str) -> Socket:
    """Bind the ROUTER socket on which a server's broker hands jobs to its worker processes."""
    router = _create_socket(context, zmq.ROUTER, MESSAGES_MAX, MESSAGE_BYTES_MAX)
    router.set(zmq.ROUTER_MANDATORY, 1)
    return _bind(router, endpoint)


def connect_worker_dealer(context: Context, endpoint: str) -> Socket:
    """Connect a worker to its broker. The worker announces that it is ready and takes one request at a time."""
    dealer = _create_socket(context, zmq.DEALER, MESSAGES_MAX, MESSAGE_BYTES_MAX)
    dealer.connect(endpoint)
    return dealer


# --- heartbeats, batches, beacons


def bind_heartbeat_publisher(context: Context, endpoint: str, security: SocketSecurity) -> Socket:
    """Bind the socket that publishes a server's heartbeats to clients."""
    return _bind_publisher(context, endpoint, listener_names.HEARTBEATS, security, BEATS_MAX)


def subscribe_to_heartbeats(
    context: Context, endpoint: str, topic: bytes, peer: Principal, security: SocketSecurity
) -> Socket:
    """Subscribe to one server's heartbeats that start with `topic`."""
    return _connect_subscriber(
        context, endpoint, topic, peer, security, messages_max=BEATS_MAX, frame_bytes_max=BEAT_FRAME_BYTES_MAX
    )


def bind_batch_publisher(context: Context, endpoint: str, security: SocketSecurity) -> Socket:
    """Bind the socket that publishes the primary's batches of events. Backups detect and repair dropped ones."""
    return _bind_publisher(context, endpoint, listener_names.BATCHES, security, BATCH_FRAMES_MAX)


def subscribe_to_batches(context: Context, endpoint: str, peer: Principal, security: SocketSecurity) -> Socket:
    """Subscribe to a primary's batches of events."""
    return _connect_subscriber(
        context, endpoint, b"", peer, security, messages_max=BATCH_FRAMES_MAX, frame_bytes_max=BATCH_FRAME_BYTES_MAX
    )


def bind_beacon_publisher(context: Context, endpoint: str, security: SocketSecurity) -> Socket:
    """Bind the socket for the primary's heartbeats to backups (beacons), separate so that batches cannot delay them."""
    return _bind_publisher(context, endpoint, listener_names.BEACONS, security, BEATS_MAX)


def subscribe_to_beacons(context: Context, endpoint: str, peer: Principal, security: SocketSecurity) -> Socket:
    """Subscribe to a primary's heartbeats to its backups (beacons)."""
    sub = _create_socket(context, zmq.SUB, BEATS_MAX, BEAT_FRAME_BYTES_MAX)
    sub.set(zmq.SUBSCRIBE, b"")
    sub.set(zmq.RECONNECT_IVL, BEACON_RECONNECT_IVL_MS)
    return _connect(sub, endpoint, peer, security)


# --- repair and acknowledgements, the witness


def bind_repair_router(context: Context, endpoint: str, security: SocketSecurity) -> Socket:
    """Bind the primary's socket for backups' acknowledgements and requests for missing batches."""
    return _bind_router(context, endpoint, listener_names.REPAIR, security, REPAIR_MESSAGES_MAX)


def connect_repair_dealer(context: Context, endpoint: str, peer: Principal, security: SocketSecurity) -> Socket:
    """Connect a backup to the primary's socket for acknowledgements and requests for missing batches."""
    return _connect_dealer(context, endpoint, peer, security, REPAIR_MESSAGES_MAX, REPAIR_FRAME_BYTES_MAX)


def bind_witness_router(context: Context, endpoint: str, security: SocketSecurity) -> Socket:
    """Bind the socket on which the witness listens to servers."""
    return _bind_router(context, endpoint, listener_names.WITNESS, security, MESSAGES_MAX)


def connect_witness_dealer(context: Context, endpoint: str, security: SocketSecurity) -> Socket:
    """Connect a server to the witness. Nothing is queued while the witness is unreachable."""
    return _connect_dealer(context, endpoint, WITNESS, security, BEATS_MAX, BEAT_FRAME_BYTES_MAX)


# --- authentication, within the process


def bind_authentication_router(context: Context) -> Socket:
    """Bind the socket that receives libzmq's authentication (ZAP) requests. Raises BindFailed if one already exists."""
    return _bind(_create_socket(context, zmq.ROUTER, PEERS_MAX, BEAT_FRAME_BYTES_MAX), "inproc://zeromq.zap.01")


def monitor(context: Context, watched: Socket, event_mask: int = MONITORED) -> Socket:
    """Return a socket that receives the connection events of `watched`, by default those of a listener.

    libzmq blocks while this socket is full, so its queue holds the events of many loop iterations. Call
    `disable_monitor` before closing `watched`.
    """
    endpoint = f"inproc://monitor-{next(_monitors)}"
    watched.monitor(endpoint, event_mask)
    events = _create_socket(context, zmq.PAIR, EVENTS_MAX, BEAT_FRAME_BYTES_MAX)
    events.connect(endpoint)
    return events


def decode_monitor_event(frames: list[bytes]) -> tuple[int, int]:
    """Decode a monitor message into (event, value)."""
    event, value = _EVENT.unpack(frames[0])
    return event, value


# --- shared construction


def _create_socket(context: Context, kind: int, messages_max: int, frame_bytes_max: int) -> Socket:
    socket: Socket = context.socket(kind)
    socket.set(zmq.LINGER, 0)
    socket.set(zmq.AFFINITY, _OWN_THREAD)
    socket.set(zmq.SNDTIMEO, 0)
    socket.set(zmq.RCVTIMEO, 0)
    socket.set(zmq.SNDHWM, messages_max)
    socket.set(zmq.RCVHWM, messages_max)
    socket.set(zmq.MAXMSGSIZE, frame_bytes_max)
    socket.set(zmq.TCP_KEEPALIVE, 1)
    socket.set(zmq.TCP_KEEPALIVE_IDLE, KEEPALIVE_S)
    socket.set(zmq.TCP_KEEPALIVE_INTVL, KEEPALIVE_S)
    socket.set(zmq.TCP_KEEPALIVE_CNT, KEEPALIVE_PROBES)
    socket.set(zmq.TCP_MAXRT, UNACKNOWLEDGED_MS)
    socket.set(zmq.CONNECT_TIMEOUT, CONNECT_TIMEOUT_MS)
    socket.set(zmq.RECONNECT_IVL, RECONNECT_IVL_MS)
    socket.set(zmq.RECONNECT_IVL_MAX, RECONNECT_IVL_MAX_MS)
    socket.set(zmq.HANDSHAKE_IVL, HANDSHAKE_IVL_MS)
    return socket


def _bind_router(context: Context, endpoint: str, listener: str, security: SocketSecurity, answers_max: int) -> Socket:
    router = _create_socket(context, zmq.ROUTER, answers_max, BEAT_FRAME_BYTES_MAX)
    router.set(zmq.RCVHWM, UNHEARD_MAX)
    router.set(zmq.ROUTER_MANDATORY, 1)
    security.listen(router, listener)
    return _bind(router, endpoint)


def _bind_publisher(
    context: Context, endpoint: str, listener: str, security: SocketSecurity, messages_max: int
) -> Socket:
    """Bind an XPUB socket. Unlike PUB, it exposes subscriptions, from which the listener identifies its peers."""
    pub = _create_socket(context, zmq.XPUB, messages_max, SUBSCRIPTION_BYTES_MAX)
    pub.set(zmq.XPUB_VERBOSE, 1)
    security.listen(pub, listener)
    return _bind(pub, endpoint)


def _connect_dealer(
    context: Context, endpoint: str, peer: Principal, security: SocketSecurity, messages_max: int, frame_bytes_max: int
) -> Socket:
    dealer = _create_socket(context, zmq.DEALER, messages_max, frame_bytes_max)
    dealer.set(zmq.IMMEDIATE, 1)
    return _connect(dealer, endpoint, peer, security)


def _connect_monitored(
    context: Context, kind: int, endpoint: str, peer: Principal, security: SocketSecurity
) -> tuple[Socket, Socket]:
    socket = _create_socket(context, kind, MESSAGES_MAX, MESSAGE_BYTES_MAX)
    try:
        events = monitor(context, socket, ATTEMPT_EVENTS)
    except zmq.ZMQError:  # out of file descriptors
        socket.close()
        raise
    return _connect(socket, endpoint, peer, security), events


def _connect_subscriber(
    context: Context,
    endpoint: str,
    topic: bytes,
    peer: Principal,
    security: SocketSecurity,
    messages_max: int,
    frame_bytes_max: int,
) -> Socket:
    sub = _create_socket(context, zmq.SUB, messages_max, frame_bytes_max)
    sub.set(zmq.SUBSCRIBE, topic)
    return _connect(sub, endpoint, peer, security)


def _bind(socket: Socket, endpoint: str) -> Socket:
    """Bind the socket, retrying briefly in case this process has only just released the endpoint."""
    socket.set(zmq.BACKLOG, LISTEN_BACKLOG)
    try:
        # Only a starting process waits here. If the name has no address, libzmq reports the error.
        resolved_endpoint = resolve_endpoint(endpoint, FIRST_LOOKUP_S) or endpoint
        deadline_s = time.monotonic() + REBIND_WITHIN_S
        while True:
            try:
                socket.bind(resolved_endpoint)
                return socket
            except zmq.ZMQError as error:
                if error.errno == zmq.EADDRNOTAVAIL:
                    reason = f"this machine does not have that address; {own_address.REMEDY}"
                    raise BindFailed(f"cannot listen on {endpoint}: {reason}") from None
                if error.errno != zmq.EADDRINUSE or time.monotonic() >= deadline_s:
                    raise BindFailed(f"cannot listen on {endpoint}: {error.strerror}") from None
            time.sleep(REBIND_PAUSE_S)
    except BaseException:  # an interrupt too: terminating the context would wait forever for an open socket
        socket.close()
        raise


def _connect(socket: Socket, endpoint: str, peer: Principal, security: SocketSecurity) -> Socket:
    security.call(socket, peer)
    resolved_endpoint = resolve_endpoint(endpoint, QUICK_LOOKUP_S) or _UNRESOLVED
    if resolved_endpoint != endpoint:
        _named_endpoints[socket] = endpoint
    socket.connect(resolved_endpoint)
    return socket


def reconnect(socket: Socket, new_endpoint: str | None = None) -> str:
    """Disconnect a socket, connect it to the same or a new endpoint, and return the previous one."""
    endpoint = bound_endpoint(socket)
    with suppress(zmq.ZMQError):  # libzmq has already dropped the connection
        socket.disconnect(endpoint)
    socket.connect(new_endpoint or endpoint)
    return endpoint


def follow_host_name(socket: Socket) -> None:
    """Reconnect a socket if its host name has a new address. Call this repeatedly while it cannot connect."""
    named_endpoint = _named_endpoints.get(socket)
    endpoint = None if named_endpoint is None else resolve_endpoint(named_endpoint)
    if endpoint is not None and endpoint != bound_endpoint(socket):
        reconnect(socket, endpoint)


def bound_endpoint(socket: Socket) -> str:
    """Return the endpoint that a socket is bound or connected to, with a `*` port resolved."""
    endpoint = socket.get(zmq.LAST_ENDPOINT)
    assert isinstance(endpoint, bytes)
    return endpoint.rstrip(b"\0").decode()
