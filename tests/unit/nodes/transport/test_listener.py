"""A listener and its authenticator on real sockets: which peers are admitted or refused, and what is reported."""

import os
import socket as tcp
import stat
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import pytest
import zmq
from structlog.testing import capture_logs

from es.replication.clock_reading import ClockReading
from nodes.keys.public_keys import new_keys, remove_from_allow_list
from nodes.process.loop import Socket
from nodes.rooms import principals
from nodes.rooms.principals import Principal
from nodes.transport import rejection_log, sockets, zap_handler
from nodes.transport.curve import CurveSecurity
from nodes.transport.listener import PEER_GONE, PeerSession
from nodes.transport.listener_names import REPAIR
from nodes.transport.tcp_inspection import UNKNOWN_ADDRESS, address_of
from tests.unit.nodes.transport.listener_harness import FACULTY, NAMES, OTHER, PROGRAM, SERVER, ListenerHarness

pytestmark = pytest.mark.slow

SOON_US = 1_000_000


@pytest.fixture
def harness(tmp_path: Path) -> Iterator[ListenerHarness]:
    harness = ListenerHarness(tmp_path)
    yield harness
    harness.close()


def test_received_message_carries_the_principal_of_its_key(harness: ListenerHarness) -> None:
    for principal in (FACULTY, OTHER):
        harness.send(harness.connect(principal), b"", str(principal).encode())
    harness.turn_until(lambda: len(harness.received) == 2)
    for message in harness.received:
        session, frames = message.session, message.frames
        assert session.peer is not None
        assert frames == [b"", str(session.peer.principal).encode()]
        assert session.socket_type == "DEALER"
    assert not harness.refusal_counts()


def test_peer_that_sets_its_own_routing_id_is_refused(harness: ListenerHarness) -> None:
    """A peer that sets its routing id could choose another peer's id and receive that peer's replies."""
    peer = harness.connect(FACULTY)
    peer.disconnect(harness.endpoint)
    peer.set(zmq.ROUTING_ID, b"\0abc")
    peer.connect(harness.endpoint)
    harness.send(peer, b"", b"x")
    harness.turn_until(lambda: harness.refusal_counts().get(rejection_log.IDENTITY))
    assert not harness.received


def test_messages_on_one_connection_share_a_session(harness: ListenerHarness) -> None:
    peer = harness.connect(FACULTY)
    for _ in range(3):
        harness.send(peer, b"", b"x")
    harness.turn_until(lambda: len(harness.received) == 3)
    assert len({received.session for received in harness.received}) == 1


@pytest.fixture
def repair_harness(tmp_path: Path) -> Iterator[ListenerHarness]:
    """A server's repair listener, to which other servers connect."""
    harness = ListenerHarness(tmp_path, listener_name=REPAIR)
    yield harness
    harness.close()


def test_configured_server_is_admitted_to_the_repair_listener(repair_harness: ListenerHarness) -> None:
    peer = principals.server("b")
    repair_harness.create_keys(peer)
    repair_harness.send(repair_harness.connect_as_server(peer), b"x")
    repair_harness.turn_until(lambda: repair_harness.received)
    open_session = repair_harness.received[0].session.peer
    assert open_session is not None
    assert open_session.principal == peer


@pytest.mark.parametrize(
    ("peer", "reason"),
    [
        (principals.server("zzz"), rejection_log.NOT_CONFIGURED),
        (SERVER, rejection_log.WRONG_ROLE),
        (FACULTY, rejection_log.WRONG_ROLE),
    ],
    ids=str,
)
def test_repair_listener_refuses_allowed_keys_that_are_not_configured_peers(
    repair_harness: ListenerHarness, peer: Principal, reason: str
) -> None:
    if peer != SERVER:
        repair_harness.create_keys(peer)
        repair_harness.security.allow_list.refresh()  # an early handshake would find the new key unknown
    repair_harness.connect_as_server(peer)
    repair_harness.turn_until(repair_harness.refusal_counts)
    assert repair_harness.refusal_counts().keys() == {reason}


@pytest.mark.parametrize("principal", [PROGRAM, SERVER], ids=str)
def test_key_of_another_role_is_refused(harness: ListenerHarness, principal: Principal) -> None:
    harness.connect(principal)
    harness.turn_until(lambda: harness.refusal_counts().get(rejection_log.WRONG_ROLE))
    assert harness.refusal_counts().keys() == {rejection_log.WRONG_ROLE}


def unknown_curve_peer(harness: ListenerHarness, server_key: bytes) -> Socket:
    raw_peer = harness.raw_peer()
    public, secret = zmq.curve_keypair()
    raw_peer.set(zmq.CURVE_SERVERKEY, server_key)
    raw_peer.set(zmq.CURVE_PUBLICKEY, public)
    raw_peer.set(zmq.CURVE_SECRETKEY, secret)
    return raw_peer


def server_key(harness: ListenerHarness) -> bytes:
    assert isinstance(harness.security, CurveSecurity)
    newest = harness.security.allow_list.newest(SERVER)
    assert newest is not None
    return newest.curve


UNAUTHORIZED_PEERS: dict[str, Callable[[ListenerHarness], Socket]] = {
    rejection_log.UNKNOWN_KEY: lambda harness: unknown_curve_peer(harness, server_key(harness)),
    rejection_log.HANDSHAKE: lambda harness: unknown_curve_peer(harness, zmq.curve_keypair()[0]),
}


@pytest.mark.parametrize("kind", UNAUTHORIZED_PEERS)
def test_unauthorized_peer_is_refused_counted_and_its_messages_are_dropped(harness: ListenerHarness, kind: str) -> None:
    raw_peer = UNAUTHORIZED_PEERS[kind](harness)
    raw_peer.connect(harness.endpoint)
    raw_peer.send_multipart([b"", b"let me in"])
    harness.turn_until(lambda: harness.refusal_counts().get(kind))
    harness.send(harness.connect(FACULTY), b"", b"x")
    harness.turn_until(lambda: harness.received)
    assert [received.frames for received in harness.received] == [[b"", b"x"]]
    assert harness.refusal_counts().keys() == {kind}


def test_unknown_key_is_logged_with_its_fingerprint_and_address(harness: ListenerHarness) -> None:
    peer = harness.raw_peer()
    unknown_keys = new_keys(FACULTY, "2026-01-31T12:00:01Z")
    peer.set(zmq.CURVE_SERVERKEY, server_key(harness))
    peer.set(zmq.CURVE_PUBLICKEY, unknown_keys.curve_public)
    peer.set(zmq.CURVE_SECRETKEY, unknown_keys.curve_secret)
    peer.connect(harness.endpoint)
    with capture_logs() as lines:
        harness.turn_until(lambda: harness.refusal_counts().get(rejection_log.UNKNOWN_KEY))
    refusal_lines = [line for line in lines if line["event"] == "peer refused"]
    assert [(line["address"], line["key"]) for line in refusal_lines] == [
        ("127.0.0.1", unknown_keys.public.fingerprint)
    ]


def test_a_slow_handshake_succeeds(harness: ListenerHarness) -> None:
    peer = harness.connect(FACULTY)
    disconnects = harness.track(peer.get_monitor_socket(zmq.EVENT_DISCONNECTED))
    assert not disconnects.poll(1_500), "the listener is too busy to authenticate the peer, and both sides wait"
    harness.send(peer, b"", b"x")
    harness.turn_until(lambda: harness.received)
    assert not harness.refusal_counts()


def test_a_refused_key_is_disconnected_after_a_delay_and_counted_once(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(sockets, "HANDSHAKE_IVL_MS", 0)  # no timeout, so only the refusal can close the connection
    monkeypatch.setattr(zap_handler, "REFUSAL_DELAY_US", 200_000)
    with closing(ListenerHarness(tmp_path)) as harness:
        started_us = harness.loop.clock().boot_us
        harness.connect(PROGRAM)
        harness.turn_until(lambda: harness.refusal_counts().get(rejection_log.WRONG_ROLE, 0) >= 3)
        assert harness.loop.clock().boot_us - started_us >= 2 * zap_handler.REFUSAL_DELAY_US
        assert harness.refusal_counts().keys() == {rejection_log.WRONG_ROLE}


def test_a_refused_key_that_leaves_early_is_counted_once(
    monkeypatch: pytest.MonkeyPatch, harness: ListenerHarness
) -> None:
    monkeypatch.setattr(zap_handler, "REFUSAL_DELAY_US", 60 * SOON_US)
    peer = harness.connect(PROGRAM)
    harness.turn_until(harness.refusal_counts)
    peer.close()
    harness.turn_until(lambda: not harness.listener._monitor._open_connections)
    assert harness.refusal_counts() == {rejection_log.WRONG_ROLE: 1}
    host, port = harness.endpoint.removeprefix("tcp://").split(":")
    tcp.create_connection((host, int(port))).close()
    harness.turn_until(lambda: harness.refusal_counts().get(rejection_log.LEFT))


def test_idle_authenticated_peer_is_not_counted_as_refused_during_another_handshake(harness: ListenerHarness) -> None:
    peer = harness.connect(FACULTY)
    harness.turn_until(lambda: peer.poll(1, zmq.POLLOUT) and not harness.listener._monitor._handshake_count)
    host, port = harness.endpoint.removeprefix("tcp://").split(":")
    with tcp.create_connection((host, int(port))):
        harness.turn_until(lambda: len(harness.listener._monitor._open_connections) == 2)
        peer.close()
        harness.turn_until(lambda: len(harness.listener._monitor._open_connections) < 2)
        assert not harness.refusal_counts()


def greeting(mechanism: bytes) -> bytes:
    """Return the greeting of ZeroMQ's wire protocol, ZMTP 3.0 (RFC 23)."""
    return b"\xff" + bytes(8) + b"\x7f\x03\x00" + mechanism.ljust(20, b"\0") + bytes(32)


INVALID_HANDSHAKES = {
    "null": (greeting(b"NULL") + b"\x04\x29\x05READY" + bytes(33), rejection_log.HANDSHAKE),
    "plain": (greeting(b"PLAIN"), rejection_log.HANDSHAKE),
    "http": (b"GET / HTTP/1.0\r\n\r\n", rejection_log.HANDSHAKE),
    "tls": (b"\x16\x03\x01" + bytes(100), rejection_log.HANDSHAKE),
    "ff": (b"\xff" * 200, rejection_log.HANDSHAKE),
    "silent": (b"", rejection_log.SILENT),
    "half a greeting": (b"\xff" + bytes(8) + b"\x7f\x03", rejection_log.SILENT),
}


@pytest.fixture
def short_handshake_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    """Shorten the handshake timeout. List this fixture before `harness`."""
    monkeypatch.setattr(sockets, "HANDSHAKE_IVL_MS", 1_000)


@pytest.mark.parametrize("kind", INVALID_HANDSHAKES)
def test_invalid_handshake_is_refused_and_counted(
    short_handshake_timeout: None, harness: ListenerHarness, kind: str
) -> None:
    data, reason = INVALID_HANDSHAKES[kind]
    host, port = harness.endpoint.removeprefix("tcp://").split(":")
    with tcp.create_connection((host, int(port))) as raw_peer:
        raw_peer.sendall(data)
        harness.turn_until(lambda: harness.refusal_counts().get(reason))
    assert harness.refusal_counts() == {reason: 1}


def test_connection_closed_without_a_handshake_is_counted_as_left(harness: ListenerHarness) -> None:
    host, port = harness.endpoint.removeprefix("tcp://").split(":")
    tcp.create_connection((host, int(port))).close()
    with capture_logs() as lines:
        harness.turn_until(lambda: harness.refusal_counts().get(rejection_log.LEFT))
    assert harness.refusal_counts() == {rejection_log.LEFT: 1}
    assert [line["log_level"] for line in lines] == ["debug"], "commands leave like this once the primary has answered"


def test_authenticated_peer_that_disconnects_is_not_counted_as_refused(
    short_handshake_timeout: None, harness: ListenerHarness
) -> None:
    """The disconnect must not count as a refusal even while another connection is still in its handshake."""
    host, port = harness.endpoint.removeprefix("tcp://").split(":")
    with tcp.create_connection((host, int(port))):
        peer = harness.connect(FACULTY)
        harness.send(peer, b"", b"x")
        harness.turn_until(lambda: harness.received)
        peer.close()
        harness.turn_until(lambda: harness.refusal_counts())
    assert harness.refusal_counts() == {rejection_log.SILENT: 1}


def test_revoking_a_key_ends_only_its_own_session(harness: ListenerHarness) -> None:
    revoked_peer, other_peer = harness.connect(FACULTY), harness.connect(OTHER)
    for peer in (revoked_peer, other_peer):
        harness.send(peer, b"", b"before")
    harness.turn_until(lambda: len(harness.received) == 2)
    session = {message.session.peer.principal: message.session for message in harness.received if message.session.peer}
    remove_from_allow_list(harness.keys, FACULTY)
    harness.turn_until(
        lambda: harness.refusal_counts().get(rejection_log.UNKNOWN_KEY)
    )  # it was disconnected, and its reconnection refused
    harness.send(other_peer, b"", b"after")
    harness.turn_until(lambda: len(harness.received) == 3)
    assert harness.received[2].session == session[OTHER], "the other session must stay open"
    assert not revoked_peer.poll(0, zmq.POLLOUT)


def test_revoking_a_key_that_this_listener_never_admits_ends_no_connection(harness: ListenerHarness) -> None:
    """A connection's key is unknown until it sends a message, so revoking any key that it could use must close it."""
    peer = harness.connect(FACULTY)
    disconnects = harness.track(peer.get_monitor_socket(zmq.EVENT_DISCONNECTED))
    harness.turn_until(lambda: peer.poll(1, zmq.POLLOUT))
    assert isinstance(harness.security, CurveSecurity)
    allow_list = harness.security.allow_list
    remove_from_allow_list(harness.keys, PROGRAM)
    harness.turn_until(lambda: allow_list.newest(PROGRAM) is None)
    assert not disconnects.poll(100)
    remove_from_allow_list(harness.keys, OTHER)
    harness.turn_until(lambda: disconnects.poll(1))


def test_unread_messages_of_a_revoked_session_are_dropped(harness: ListenerHarness) -> None:
    peer, _ = harness.open_session(FACULTY, b"before")
    remove_from_allow_list(harness.keys, FACULTY)
    assert isinstance(harness.security, CurveSecurity)
    harness.security.allow_list.refresh()
    for _ in range(3):
        peer.send_multipart([b"", b"after"])
    assert harness.listener.socket.poll(60_000)
    harness.listener.disconnect_revoked()
    harness.turn_until(lambda: harness.refusal_counts().get(rejection_log.REVOKED))
    assert len(harness.received) == 1


def is_closed(harness: ListenerHarness, session: PeerSession) -> bool:
    """Return whether libzmq has closed the session's connection, even if it has not reported that yet."""
    try:
        return not stat.S_ISSOCK(os.fstat(session.fd).st_mode)
    except OSError:
        return True


def connect_with_route(harness: ListenerHarness, principal: Principal, route: bytes) -> Socket:
    """Connect with a routing id that looks like one generated by libzmq."""
    peer = harness.raw_peer()
    CurveSecurity(harness.keys, principal, NAMES).call(peer, SERVER)
    peer.set(zmq.ROUTING_ID, route)
    peer.connect(harness.endpoint)
    return peer


def is_routable(harness: ListenerHarness, route: bytes) -> bool:
    try:
        harness.listener.socket.send_multipart((route, b"", b"whoever you are"))
    except zmq.ZMQError:
        return False
    return True


def test_reply_is_not_sent_to_a_new_peer_that_reuses_the_routing_id(harness: ListenerHarness) -> None:
    first_peer = connect_with_route(harness, FACULTY, b"\0abcd")
    harness.send(first_peer, b"", b"x")
    harness.turn_until(lambda: harness.received)
    session = harness.received[0].session
    assert harness.listener.send(session, b"", b"here") is None
    harness.turn_until(lambda: first_peer.poll(1))
    first_peer.close()
    harness.turn_until(lambda: not is_routable(harness, b"\0abcd"))
    second_peer = connect_with_route(harness, OTHER, b"\0abcd")
    harness.turn_until(lambda: is_routable(harness, b"\0abcd"))
    assert harness.listener.send(session, b"", b"secret") == PEER_GONE
    assert is_routable(harness, b"\0abcd")
    for _ in range(2):
        harness.turn_until(lambda: second_peer.poll(1))
        assert second_peer.recv_multipart() == [b"", b"whoever you are"]


def test_reply_to_a_revoked_session_is_dropped_and_counted(harness: ListenerHarness) -> None:
    peer, _ = harness.open_session(FACULTY, b"x")
    remove_from_allow_list(harness.keys, FACULTY)
    assert isinstance(harness.security, CurveSecurity)
    harness.security.allow_list.refresh()
    harness.listener.disconnect_revoked()
    assert harness.listener.send(harness.received[0].session, b"", b"secret") == rejection_log.REVOKED
    assert harness.refusal_counts() == {rejection_log.REVOKED: 1}
    assert not peer.poll(100)


def test_session_that_reuses_a_closed_descriptor_receives_its_reply(harness: ListenerHarness) -> None:
    """The old connection's disconnect event is processed only after the new session's message was read."""
    assert harness.listener._monitor is not None
    harness.loop.unregister(harness.listener._monitor.events)
    first_peer, session = harness.open_session(FACULTY, b"first")
    first_peer.close()
    harness.turn_until(lambda: is_closed(harness, session))
    second_peer, second_session = harness.open_session(FACULTY, b"another")
    while second_session.fd != session.fd:  # retry until the descriptor number is reused
        second_peer.close()
        second_peer, second_session = harness.open_session(FACULTY, b"another")
    harness.loop.register(harness.listener._monitor.events, harness.listener._monitor.on_ready)
    assert harness.listener.send(harness.received[-1].session, b"", b"answer") is None
    harness.turn_until(lambda: second_peer.poll(1))


def test_message_read_after_its_connection_closed_is_delivered_but_gets_no_reply(harness: ListenerHarness) -> None:
    harness.loop.unregister(harness.listener.socket)
    peer = harness.connect(FACULTY)
    harness.send(peer, b"", b"last words")
    harness.turn_until(lambda: harness.listener.socket.poll(1))
    assert harness.listener._monitor is not None
    monitor = harness.listener._monitor
    harness.turn_until(lambda: monitor._open_connections)
    (fd,) = monitor._open_connections
    peer.close()
    # libzmq reports a disconnection just before it closes the descriptor.
    harness.turn_until(lambda: not monitor._open_connections and address_of(fd) == UNKNOWN_ADDRESS)
    harness.loop.register(harness.listener.socket, harness._on_ready)
    harness.turn_until(lambda: harness.received)
    assert harness.listener.send(harness.received[0].session, b"", b"answer") == PEER_GONE
    assert not harness.listener._sessions


def test_sockets_must_reopen_only_when_the_servers_own_key_changes(harness: ListenerHarness) -> None:
    harness.create_keys(principals.faculty(5))
    harness.open_session(principals.faculty(5), b"x")
    assert not harness.idle.must_reopen
    harness.create_keys(SERVER)
    harness.turn_until(lambda: harness.idle.must_reopen)


def test_listener_without_a_working_authenticator_admits_no_peer(tmp_path: Path) -> None:
    harness = ListenerHarness(tmp_path, has_authenticator=False)
    peer = harness.connect(FACULTY)
    assert not peer.poll(1_500, zmq.POLLOUT), "far longer than a handshake takes"
    assert not harness.received
    harness.close()


def test_without_security_every_peer_is_admitted_anonymously(tmp_path: Path) -> None:
    harness = ListenerHarness(tmp_path, security=False)
    raw_peer = harness.raw_peer()
    raw_peer.connect(harness.endpoint)
    raw_peer.send_multipart([b"", b"x"])
    harness.turn_until(lambda: harness.received)
    assert harness.received[0].session.peer is None
    harness.turn_until(lambda: harness.authenticator.deadline() > harness.loop.clock().boot_us)  # no busy loop
    harness.close()


def test_allowing_another_key_ends_no_connection(harness: ListenerHarness) -> None:
    """Connections that have sent nothing yet must stay open too, or their clients might wait forever for a reply."""
    silent_peer, monitor = harness.connect(FACULTY), harness.listener._monitor
    assert monitor is not None
    harness.turn_until(lambda: silent_peer.poll(1, zmq.POLLOUT))
    events = sockets.monitor(harness._client_context, silent_peer, zmq.EVENT_DISCONNECTED)
    new_principal = principals.faculty(7)
    harness.create_keys(new_principal)
    harness.turn_until(
        lambda: isinstance(harness.security, CurveSecurity) and harness.security.allow_list.newest(new_principal)
    )
    harness.send(silent_peer, b"", b"still there")
    harness.turn_until(lambda: harness.received)
    assert not events.poll(0)
    silent_peer.disable_monitor()
    events.close()


def test_paused_listener_resumes_reading_at_its_latest_deadline(harness: ListenerHarness) -> None:
    peer, _ = harness.open_session(FACULTY, b"first")
    harness.listener.pause_reading(SOON_US)
    harness.listener.pause_reading(2 * SOON_US)
    assert harness.listener.deadline() == 2 * SOON_US
    peer.send_multipart((b"", b"second"))
    while not harness.listener.socket.poll(1, zmq.POLLIN):
        harness.loop.turn(harness.idle)
    harness.listener.tick(ClockReading(SOON_US, 0))
    harness.loop.turn(harness.idle)
    assert len(harness.received) == 1, "reading is still paused"
    harness.listener.tick(ClockReading(2 * SOON_US, 0))
    harness.turn_until(lambda: len(harness.received) == 2)
    assert harness.listener.deadline() is None
    harness.listener.pause_reading(3 * SOON_US)  # teardown must also work while paused


class StaleFrame:
    """An unread frame of a closed connection, whose descriptor now belongs to another connection."""

    def __init__(self, fd: int) -> None:
        self._properties = {
            zmq.SRCFD: fd,
            "User-Id": f"{OTHER}#0123456789abcdef",
            "Socket-Type": "REQ",
            "Peer-Address": "",
        }

    def get(self, name: int | str) -> object:
        return self._properties[name]


@pytest.mark.parametrize("route_offset", [1, 1 << 20])
def test_stale_frame_does_not_displace_the_session_that_reuses_its_descriptor(
    harness: ListenerHarness, route_offset: int
) -> None:
    peer, session = harness.open_session(FACULTY, b"asked")
    stale_route = (int.from_bytes(session.route[1:]) - route_offset) % (1 << 32)
    stale_session = harness.listener._session_for(b"\0" + stale_route.to_bytes(4), StaleFrame(session.fd))  # type: ignore[arg-type]
    assert harness.listener.is_session_closed(stale_session)
    assert harness.listener.send(session, b"", b"answer") is None
    harness.turn_until(lambda: peer.poll(1))
    assert peer.recv_multipart() == [b"", b"answer"]


def test_newer_connection_reclaims_its_descriptor_from_a_stale_session(harness: ListenerHarness) -> None:
    peer, session = harness.open_session(FACULTY, b"asked")
    harness.listener._forget_session(session.fd)
    stale_route = (int.from_bytes(session.route[1:]) - 1) % (1 << 32)
    harness.listener._session_for(b"\0" + stale_route.to_bytes(4), StaleFrame(session.fd))  # type: ignore[arg-type]
    peer.send_multipart((b"", b"asked again"))
    harness.turn_until(lambda: len(harness.received) == 2)
    assert harness.listener.send(session, b"", b"answer") is None
