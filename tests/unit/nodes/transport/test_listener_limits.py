"""Listener limits on real sockets: a peer cannot take others' connections or more than its share of memory."""

import os
import socket as tcp
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from functools import partial
from pathlib import Path
from threading import Thread

import pytest
import zmq

from nodes.transport import rejection_log, sockets, unread_data_limit
from nodes.transport.connection_limits import ConnectionLimits
from nodes.transport.curve import OPEN, CurveSecurity
from nodes.transport.listener import PARTS_SKIPPED_MAX, Listener
from nodes.transport.listener_names import HEARTBEATS
from nodes.transport.sockets import MESSAGE_BYTES_MAX
from nodes.transport.tcp_inspection import received_bytes
from nodes.transport.unread_data_limit import (
    SUBSCRIBER_BYTES_MAX,
    DroppedConnection,
    UnreadDataLimiter,
    unread_bytes_max,
)
from tests.unit.nodes.transport.listener_harness import FACULTY, NAMES, OTHER, SERVER, ListenerHarness
from tests.unit.nodes.transport.zmtp import MORE, connect, frame

HarnessFactory = Callable[..., ListenerHarness]

FLOOD_BYTES = 2 * SUBSCRIBER_BYTES_MAX
HEARTBEAT_TIMEOUT_MS = 60_000
"""Set explicitly, because the default timeout equals the heartbeat interval, which is 1 ms in these tests."""


@pytest.fixture
def make_harness(tmp_path: Path) -> Iterator[HarnessFactory]:
    harnesses: list[ListenerHarness] = []

    def make_harness(*, security: bool = True, limits: ConnectionLimits | None = None) -> ListenerHarness:
        harnesses.append(ListenerHarness(tmp_path, security=security, limits=limits))
        return harnesses[-1]

    yield make_harness
    for harness in harnesses:
        harness.close()


def open_silent_connection(harness: ListenerHarness) -> tcp.socket:
    host, port = harness.endpoint.removeprefix("tcp://").split(":")
    return tcp.create_connection((host, int(port)))


def is_closed_by_listener(peer: tcp.socket) -> bool:
    peer.settimeout(5)
    try:
        while peer.recv(4_096):
            pass
    except TimeoutError:
        return False
    except ConnectionResetError:
        return True
    return True


def is_refused(harness: ListenerHarness, reason: str, count: int) -> bool:
    return harness.refusal_counts().get(reason, 0) == count


def refused_at(harness: ListenerHarness, listener_name: str) -> dict[str, int]:
    counts = harness.authenticator.refusals.counts
    return {reason: count for (name, reason), count in counts.items() if count and name == listener_name}


def test_oldest_unidentified_connections_beyond_the_limit_are_closed(make_harness: HarnessFactory) -> None:
    harness = make_harness(security=False, limits=ConnectionLimits(8, 3))
    raw_peers = []
    for count in range(1, 6):
        raw_peers.append(connect(harness.endpoint))  # libzmq itself would close none of these
        evicted_count = max(count - 3, 0)
        harness.turn_until(partial(is_refused, harness, rejection_log.TOO_MANY, evicted_count))
    assert all(map(is_closed_by_listener, raw_peers[:2]))
    assert harness.refusal_counts() == {rejection_log.TOO_MANY: 2}, "each eviction is counted once"
    for raw_peer in raw_peers:
        raw_peer.close()


def test_silent_connections_neither_evict_nor_block_authenticated_peers(make_harness: HarnessFactory) -> None:
    harness = make_harness(limits=ConnectionLimits(2, 2))
    first_peer = harness.connect(FACULTY)
    harness.send(first_peer, b"", b"first")
    harness.turn_until(lambda: harness.received)
    raw_peers = [open_silent_connection(harness) for _ in range(20)]
    second_peer = harness.connect(OTHER)
    harness.send(second_peer, b"", b"second")
    harness.turn_until(lambda: len(harness.received) == 2)
    harness.send(first_peer, b"", b"again")
    harness.turn_until(lambda: len(harness.received) == 3)
    assert harness.received[2].session == harness.received[0].session, "the first session must stay open"
    assert harness.refusal_counts()[rejection_log.TOO_MANY] >= 18
    for raw_peer in raw_peers:
        raw_peer.close()


def test_key_with_too_many_connections_loses_only_its_own(make_harness: HarnessFactory) -> None:
    harness = make_harness(limits=ConnectionLimits(4, 16))
    other_peer = harness.connect(OTHER)
    harness.send(other_peer, b"", b"x")
    harness.turn_until(lambda: harness.received)
    greedy_peers = [harness.connect(FACULTY) for _ in range(8)]
    for peer in greedy_peers:
        harness.send(peer, b"", b"greedy")
    harness.turn_until(lambda: harness.refusal_counts().get(rejection_log.TOO_MANY, 0) >= 5)
    harness.send(other_peer, b"", b"again")
    harness.turn_until(lambda: harness.received[-1].frames == [b"", b"again"])
    assert harness.received[-1].session == harness.received[0].session


@pytest.mark.slow
def test_endless_multipart_message_closes_its_connection(make_harness: HarnessFactory) -> None:
    """libzmq delivers only complete messages, so it would buffer these parts without limit."""
    harness = make_harness(security=False)
    with connect(harness.endpoint) as attacker:
        harness.turn_until(lambda: send_until_closed(attacker, 16 * frame(bytes(1 << 20), MORE)))
        harness.turn_until(lambda: rejection_log.OVERRUN in harness.refusal_counts())
    assert harness.refusal_counts() == {rejection_log.OVERRUN: 1}
    assert not harness.received


def send_until_closed(attacker: tcp.socket, data: bytes) -> bool:
    """Send the data once, and return whether the listener has closed the connection."""
    try:
        attacker.settimeout(1)
        attacker.sendall(data)
    except BrokenPipeError, ConnectionResetError:
        return True
    except TimeoutError:
        pass  # the listener's loop must run first
    return False


@pytest.mark.slow
def test_peer_under_backpressure_is_not_treated_as_hostile(make_harness: HarnessFactory) -> None:
    """The peer fills its libzmq queue and the kernel's buffers with messages of the maximum size."""
    harness = make_harness(security=False)
    message = frame(b"", MORE) + frame(bytes(MESSAGE_BYTES_MAX))
    limiter, sent_count, dropped = UnreadDataLimiter(), 0, deque[DroppedConnection]()
    limiter.add(harness.listener, dropped)
    with connect(harness.endpoint) as peer:
        peer.settimeout(0.3)
        unsent = memoryview(message)
        with suppress(TimeoutError):
            while True:
                unsent = unsent[peer.send(unsent) :]
                if not unsent:
                    sent_count, unsent = sent_count + 1, memoryview(message)
        for _ in range(3):
            limiter.check()
        assert sent_count >= sockets.UNREAD_MAX
        peer.setblocking(False)

        def is_all_read() -> bool:
            nonlocal unsent
            with suppress(BlockingIOError):
                unsent = unsent[peer.send(unsent) :]
            limiter.check()
            return not unsent and len(harness.received) == sent_count + 1

        harness.turn_until(is_all_read)
    limiter.close()
    assert not dropped
    assert not harness.refusal_counts()


def test_message_with_too_many_parts_is_discarded_and_closes_its_connection(make_harness: HarnessFactory) -> None:
    harness = make_harness(security=False)
    parts = frame(b"", MORE) * (3 * PARTS_SKIPPED_MAX) + frame(b"")
    with connect(harness.endpoint) as attacker, connect(harness.endpoint) as other_peer:
        attacker.sendall(parts)
        other_peer.sendall(frame(b"", MORE) + frame(b"x"))
        harness.turn_until(lambda: harness.received and harness.refusal_counts())
        assert is_closed_by_listener(attacker)
    assert [message.frames for message in harness.received] == [[b"", b"x"]]
    assert harness.refusal_counts() == {rejection_log.OVERRUN: 1}


@pytest.mark.slow
def test_subscription_flood_is_disconnected_while_other_subscribers_continue(make_harness: HarnessFactory) -> None:
    """libzmq stores every subscription, and keeps reading them in a single call for as long as they arrive."""
    harness = make_harness(security=False)
    pub = sockets.bind_heartbeat_publisher(harness.context, "tcp://127.0.0.1:*", OPEN)
    heartbeat_listener = Listener(HEARTBEATS, pub, harness.authenticator, harness.loop, harness.context)
    endpoint = sockets.bound_endpoint(pub)
    subscriber = harness.track(sockets.subscribe_to_heartbeats(harness._client_context, endpoint, b"", SERVER, OPEN))

    def flood() -> None:
        with connect(endpoint, b"SUB") as attacker:
            while not send_until_closed(attacker, b"".join(frame(b"\x01" + os.urandom(900)) for _ in range(100))):
                pass

    attacker = Thread(target=flood)
    attacker.start()
    harness.turn_until(lambda: rejection_log.OVERRUN in refused_at(harness, HEARTBEATS))
    attacker.join()

    def is_received() -> int:
        pub.send(b"beat", zmq.NOBLOCK)
        return subscriber.poll(1)

    harness.turn_until(is_received)
    assert refused_at(harness, HEARTBEATS) == {rejection_log.OVERRUN: 1}
    heartbeat_listener.close()


@pytest.mark.slow
@pytest.mark.parametrize("security", [True, False])
def test_subscriber_that_sends_zmtp_heartbeats_stays_connected(make_harness: HarnessFactory, security: bool) -> None:
    """Heartbeats are sent at the maximum rate, so that their total soon exceeds the limit for subscriptions."""
    harness = make_harness(security=security)
    pub = sockets.bind_heartbeat_publisher(harness.context, "tcp://127.0.0.1:*", harness.security)
    sub = harness.raw_peer(zmq.SUB)
    sub.set(zmq.HEARTBEAT_IVL, 1)
    sub.set(zmq.HEARTBEAT_TIMEOUT, HEARTBEAT_TIMEOUT_MS)
    sub.set(zmq.SUBSCRIBE, b"")
    (CurveSecurity(harness.keys, FACULTY, NAMES) if security else OPEN).call(sub, SERVER)
    sub.connect(sockets.bound_endpoint(pub))
    with closing(Listener(HEARTBEATS, pub, harness.authenticator, harness.loop, harness.context)) as heartbeat_listener:
        harness.turn_until(lambda: heartbeat_listener._limiter._owner_by_fd)
        [fd] = heartbeat_listener._limiter._owner_by_fd
        harness.turn_until(lambda: (received_bytes(fd) or 0) > FLOOD_BYTES or refused_at(harness, HEARTBEATS))
        assert not refused_at(harness, HEARTBEATS)


@pytest.mark.slow
def test_client_that_sends_only_zmtp_heartbeats_stays_connected(
    make_harness: HarnessFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Lower the limit, which heartbeats would take a day to reach.
    monkeypatch.setattr(unread_data_limit, "unread_bytes_max", lambda _: SUBSCRIBER_BYTES_MAX)
    harness = make_harness(security=False)
    dealer = harness.raw_peer()
    dealer.set(zmq.HEARTBEAT_IVL, 1)
    dealer.set(zmq.HEARTBEAT_TIMEOUT, HEARTBEAT_TIMEOUT_MS)
    dealer.connect(harness.endpoint)
    harness.send(dealer, b"", b"hello")
    harness.turn_until(lambda: harness.received)
    fd = harness.received[0].session.fd
    harness.turn_until(lambda: (received_bytes(fd) or 0) > FLOOD_BYTES or harness.refusal_counts())
    assert not harness.refusal_counts()


def test_subscriber_connection_is_attributed_to_its_principal(make_harness: HarnessFactory) -> None:
    harness = make_harness()
    pub = sockets.bind_heartbeat_publisher(harness.context, "tcp://127.0.0.1:*", harness.security)
    heartbeat_listener = Listener(HEARTBEATS, pub, harness.authenticator, harness.loop, harness.context)
    curve = CurveSecurity(harness.keys, FACULTY, NAMES)
    harness.track(
        sockets.subscribe_to_heartbeats(harness._client_context, sockets.bound_endpoint(pub), b"", SERVER, curve)
    )
    harness.turn_until(lambda: any(heartbeat_listener._limiter._fds_by_owner))
    assert [owner.partition("#")[0] for owner in heartbeat_listener._limiter._fds_by_owner] == [str(FACULTY)]
    heartbeat_listener.close()


def test_new_subscriber_can_connect_after_the_last_one_left(make_harness: HarnessFactory) -> None:
    harness = make_harness(security=False)
    pub = sockets.bind_heartbeat_publisher(harness.context, "tcp://127.0.0.1:*", OPEN)
    heartbeat_listener = Listener(HEARTBEATS, pub, harness.authenticator, harness.loop, harness.context)
    for _ in range(2):
        with connect(sockets.bound_endpoint(pub), b"SUB") as peer:
            peer.sendall(frame(b"\x01topic"))
            harness.turn_until(lambda: heartbeat_listener._limiter._fds_by_owner)
        harness.turn_until(lambda: not heartbeat_listener._limiter._fds_by_owner)
    harness.turn_until(lambda: not pub.poll(0))
    assert not refused_at(harness, HEARTBEATS)
    heartbeat_listener.close()


def test_unread_bytes_limit_is_derived_from_the_socket_options(make_harness: HarnessFactory) -> None:
    harness = make_harness()
    minimum_bytes = sockets.UNREAD_MAX * MESSAGE_BYTES_MAX
    assert minimum_bytes < unread_bytes_max(harness.listener.socket) < 4 * minimum_bytes


def test_publisher_reports_a_new_subscriber(make_harness: HarnessFactory) -> None:
    harness = make_harness(security=False)
    pub = sockets.bind_heartbeat_publisher(harness.context, "tcp://127.0.0.1:*", OPEN)
    reports = []
    arguments = HEARTBEATS, pub, harness.authenticator, harness.loop, harness.context
    with closing(Listener(*arguments, on_subscribed=reports.append)):
        sub = harness.raw_peer(zmq.SUB)
        sub.set(zmq.SUBSCRIBE, b"")
        sub.connect(sockets.bound_endpoint(pub))
        harness.turn_until(lambda: reports)
    assert len(reports) == 1
