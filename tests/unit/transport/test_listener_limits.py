"""What nobody gets at a door, on real sockets: the room of others, and more of this process's memory than its share."""

from __future__ import annotations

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

from nodes.transport import authorization, rejection_log, sockets, unread_data_limit
from nodes.transport.connection_limits import ConnectionLimits
from nodes.transport.curve import OPEN, CurveSecurity
from nodes.transport.listener import PARTS_SKIPPED_MAX, Listener
from nodes.transport.sockets import MESSAGE_BYTES_MAX
from nodes.transport.tcp_inspection import received_bytes
from nodes.transport.unread_data_limit import (
    SUBSCRIBER_BYTES_MAX,
    DroppedConnection,
    UnreadDataLimiter,
    unread_bytes_max,
)
from tests.unit.transport.test_listener import FACULTY, NAMES, OTHER, SERVER, House
from tests.unit.transport.zmtp import MORE, connect, frame

Make = Callable[..., House]

ENOUGH_BYTES = 2 * SUBSCRIBER_BYTES_MAX
HEARD_WITHIN_MS = 60_000
"""By default a peer is given up that says nothing for as long as the pause between two heartbeats."""
"""Of heartbeats, to be taken for a flood if they were something else."""


@pytest.fixture
def make(tmp_path: Path) -> Iterator[Make]:
    made: list[House] = []

    def make(*, security: bool = True, limits: ConnectionLimits | None = None) -> House:
        made.append(House(tmp_path, security=security, limits=limits))
        return made[-1]

    yield make
    for house in made:
        house.close()


def knock(house: House) -> tcp.socket:
    """A TCP connection that says nothing."""
    host, port = house.endpoint.removeprefix("tcp://").split(":")
    return tcp.create_connection((host, int(port)))


def is_ended(peer: tcp.socket) -> bool:
    peer.settimeout(5)
    try:
        while peer.recv(4_096):
            pass
    except TimeoutError:
        return False
    except ConnectionResetError:
        return True
    return True


def is_refused(house: House, reason: str, count: int) -> bool:
    return house.refused().get(reason, 0) == count


def refused_at(house: House, door: str) -> dict[str, int]:
    counts = house.authenticator.refusals.counts
    return {reason: count for (one, reason), count in counts.items() if count and one == door}


def test_strangers_beyond_their_room_are_ended_the_oldest_first(make: Make) -> None:
    house = make(security=False, limits=ConnectionLimits(8, 3))
    strangers = []
    for count in range(1, 6):
        strangers.append(connect(house.endpoint))  # libzmq itself ends none of these
        turned_away = max(count - 3, 0)
        house.turn_until(partial(is_refused, house, rejection_log.TOO_MANY, turned_away))
    assert all(map(is_ended, strangers[:2]))
    assert house.refused() == {rejection_log.TOO_MANY: 2}, "each is counted once, for what it was ended for"
    for stranger in strangers:
        stranger.close()


def test_strangers_push_no_peer_out_and_keep_none_from_coming_in(make: Make) -> None:
    house = make(limits=ConnectionLimits(2, 2))
    first = house.call(FACULTY)
    house.say(first, b"", b"first")
    house.turn_until(lambda: house.received)
    strangers = [knock(house) for _ in range(20)]
    second = house.call(OTHER)
    house.say(second, b"", b"second")
    house.turn_until(lambda: len(house.received) == 2)
    house.say(first, b"", b"again")
    house.turn_until(lambda: len(house.received) == 3)
    assert house.received[2].session == house.received[0].session, "it was never ended"
    assert house.refused()[rejection_log.TOO_MANY] >= 18
    for stranger in strangers:
        stranger.close()


def test_a_key_with_many_connections_costs_only_its_own(make: Make) -> None:
    house = make(limits=ConnectionLimits(4, 16))
    other = house.call(OTHER)
    house.say(other, b"", b"x")
    house.turn_until(lambda: house.received)
    greedy = [house.call(FACULTY) for _ in range(8)]
    for peer in greedy:
        house.say(peer, b"", b"greedy")
    house.turn_until(lambda: house.refused().get(rejection_log.TOO_MANY, 0) >= 5)
    house.say(other, b"", b"again")
    house.turn_until(lambda: house.received[-1].frames == [b"", b"again"])
    assert house.received[-1].session == house.received[0].session


def test_a_message_without_end_ends_its_connection(make: Make) -> None:
    """libzmq hands on whole messages only, and gathers the parts of this one for ever."""
    house = make(security=False)
    with connect(house.endpoint) as hostile:
        house.turn_until(lambda: flooded(hostile, 16 * frame(bytes(1 << 20), MORE)))
        house.turn_until(lambda: rejection_log.OVERRUN in house.refused())
    assert house.refused() == {rejection_log.OVERRUN: 1}
    assert not house.received


def flooded(hostile: tcp.socket, said: bytes) -> bool:
    """Say it once more; true when the other end takes nothing any more."""
    try:
        hostile.settimeout(1)
        hostile.sendall(said)
    except (BrokenPipeError, ConnectionResetError):
        return True
    except TimeoutError:
        pass  # the door's loop must turn first
    return False


def test_a_peer_that_is_held_back_is_not_taken_for_a_hostile_one(make: Make) -> None:
    """It fills the queue of its connection and every buffer of the kernel with the longest messages there are."""
    house = make(security=False)
    message = frame(b"", MORE) + frame(bytes(MESSAGE_BYTES_MAX))
    watch, said, ended = UnreadDataLimiter(), 0, deque[DroppedConnection]()
    watch.add(house.door, ended)
    with connect(house.endpoint) as peer:
        peer.settimeout(0.3)
        rest = memoryview(message)
        with suppress(TimeoutError):
            while True:
                rest = rest[peer.send(rest) :]
                if not rest:
                    said, rest = said + 1, memoryview(message)
        for _ in range(3):
            watch.check()
        assert said >= sockets.UNREAD_MAX
        peer.setblocking(False)

        def is_all_read() -> bool:
            nonlocal rest
            with suppress(BlockingIOError):
                rest = rest[peer.send(rest) :]
            watch.check()
            return not rest and len(house.received) == said + 1

        house.turn_until(is_all_read)
    watch.close()
    assert not ended
    assert not house.refused()


def test_a_message_of_too_many_parts_is_read_over_and_ends_its_connection(make: Make) -> None:
    house = make(security=False)
    parts = frame(b"", MORE) * (3 * PARTS_SKIPPED_MAX) + frame(b"")
    with connect(house.endpoint) as hostile, connect(house.endpoint) as other:
        hostile.sendall(parts)
        other.sendall(frame(b"", MORE) + frame(b"x"))
        house.turn_until(lambda: house.received and house.refused())
        assert is_ended(hostile)
    assert [one.frames for one in house.received] == [[b"", b"x"]]
    assert house.refused() == {rejection_log.OVERRUN: 1}


def test_who_subscribes_without_end_is_ended_and_others_listen_on(make: Make) -> None:
    """libzmq keeps every subscription, and takes them in within one call for as long as they come."""
    house = make(security=False)
    pub = sockets.heartbeat_pub(house.context, "tcp://127.0.0.1:*", OPEN)
    beats = Listener(authorization.HEARTBEATS, pub, house.authenticator, house.loop, house.context)
    endpoint = sockets.bound_endpoint(pub)
    honest = house.keep(sockets.heartbeat_sub(house._strangers, endpoint, b"", SERVER, OPEN))

    def flood() -> None:
        with connect(endpoint, b"SUB") as hostile:
            while not flooded(hostile, b"".join(frame(b"\x01" + os.urandom(900)) for _ in range(100))):
                pass

    hostile = Thread(target=flood)
    hostile.start()
    house.turn_until(lambda: rejection_log.OVERRUN in refused_at(house, authorization.HEARTBEATS))
    hostile.join()

    def hears() -> int:
        pub.send(b"beat", zmq.NOBLOCK)
        return honest.poll(1)

    house.turn_until(hears)
    assert refused_at(house, authorization.HEARTBEATS) == {rejection_log.OVERRUN: 1}
    beats.close()


@pytest.mark.parametrize("security", [True, False])
def test_a_subscriber_that_sends_heartbeats_stays(make: Make, security: bool) -> None:
    """As fast as libzmq can, so that it soon has sent more than all its subscriptions may take."""
    house = make(security=security)
    pub = sockets.heartbeat_pub(house.context, "tcp://127.0.0.1:*", house.security)
    sub = house.stranger(zmq.SUB)
    sub.set(zmq.HEARTBEAT_IVL, 1)
    sub.set(zmq.HEARTBEAT_TIMEOUT, HEARD_WITHIN_MS)
    sub.set(zmq.SUBSCRIBE, b"")
    (CurveSecurity(house.keys, FACULTY, NAMES) if security else OPEN).call(sub, SERVER)
    sub.connect(sockets.bound_endpoint(pub))
    with closing(Listener(authorization.HEARTBEATS, pub, house.authenticator, house.loop, house.context)) as beats:
        house.turn_until(lambda: beats._limiter._owners)
        [fd] = beats._limiter._owners
        house.turn_until(
            lambda: (received_bytes(fd) or 0) > ENOUGH_BYTES or refused_at(house, authorization.HEARTBEATS)
        )
        assert not refused_at(house, authorization.HEARTBEATS)


def test_a_client_that_sends_nothing_but_heartbeats_stays(make: Make, monkeypatch: pytest.MonkeyPatch) -> None:
    # a day's would take a day
    monkeypatch.setattr(unread_data_limit, "unread_bytes_max", lambda _: SUBSCRIBER_BYTES_MAX)
    house = make(security=False)
    dealer = house.stranger()
    dealer.set(zmq.HEARTBEAT_IVL, 1)
    dealer.set(zmq.HEARTBEAT_TIMEOUT, HEARD_WITHIN_MS)
    dealer.connect(house.endpoint)
    house.say(dealer, b"", b"hello")
    house.turn_until(lambda: house.received)
    fd = house.received[0].session.fd
    house.turn_until(lambda: (received_bytes(fd) or 0) > ENOUGH_BYTES or house.refused())
    assert not house.refused()


def test_a_door_knows_whose_a_subscription_is(make: Make) -> None:
    house = make()
    pub = sockets.heartbeat_pub(house.context, "tcp://127.0.0.1:*", house.security)
    beats = Listener(authorization.HEARTBEATS, pub, house.authenticator, house.loop, house.context)
    curve = CurveSecurity(house.keys, FACULTY, NAMES)
    house.keep(sockets.heartbeat_sub(house._strangers, sockets.bound_endpoint(pub), b"", SERVER, curve))
    house.turn_until(lambda: any(beats._limiter._owned))
    assert [owner.partition("#")[0] for owner in beats._limiter._owned] == [str(FACULTY)]
    beats.close()


def test_the_last_subscriber_may_go_and_others_come(make: Make) -> None:
    house = make(security=False)
    pub = sockets.heartbeat_pub(house.context, "tcp://127.0.0.1:*", OPEN)
    beats = Listener(authorization.HEARTBEATS, pub, house.authenticator, house.loop, house.context)
    for _ in range(2):
        with connect(sockets.bound_endpoint(pub), b"SUB") as peer:
            peer.sendall(frame(b"\x01topic"))
            house.turn_until(lambda: beats._limiter._owned)
        house.turn_until(lambda: not beats._limiter._owned)
    house.turn_until(lambda: not pub.poll(0))
    assert not refused_at(house, authorization.HEARTBEATS)
    beats.close()


def test_the_bound_follows_from_the_options_of_the_socket(make: Make) -> None:
    house = make()
    least = sockets.UNREAD_MAX * MESSAGE_BYTES_MAX
    assert least < unread_bytes_max(house.door.socket) < 4 * least
