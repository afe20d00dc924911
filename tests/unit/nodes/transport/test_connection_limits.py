"""Which connection a full listener evicts, and how a process divides its file descriptors among listeners."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from nodes.rooms.permissions import PROGRAMS
from nodes.transport.connection_limits import (
    NEW_US,
    OWN_DESCRIPTORS,
    ConnectionLimiter,
    ConnectionLimits,
    ExcessConnection,
    TooFewDescriptors,
    default_limits,
    limits_for_descriptor_count,
)
from nodes.transport.listener_names import BATCHES, BEACONS, HEARTBEATS, REPAIR, REQUESTS, WITNESS

SERVER_LISTENERS = (
    REQUESTS,
    HEARTBEATS,
    BATCHES,
    BEACONS,
    REPAIR,
)
KEYS = "abc"


def test_oldest_unidentified_connection_is_evicted_first() -> None:
    limiter = ConnectionLimiter(ConnectionLimits(8, 2))
    assert not limiter.on_accepted(1, 0) and not limiter.on_accepted(2, 1)
    assert limiter.on_accepted(3, 2) == [ExcessConnection(1, None)]
    assert not limiter.record_owner(2, "a")
    assert not limiter.on_accepted(4, 3), "an identified peer does not count as new"


def test_connection_older_than_a_handshake_no_longer_counts_as_new() -> None:
    limiter = ConnectionLimiter(ConnectionLimits(8, 1))
    limiter.on_accepted(1, 0)
    assert not limiter.on_accepted(2, NEW_US)
    assert limiter.on_accepted(3, NEW_US) == [ExcessConnection(2, None)]


def test_owner_with_the_most_connections_loses_its_newest_connection() -> None:
    limiter = ConnectionLimiter(ConnectionLimits(4, 8))
    for fd, owner in enumerate("abaa"):
        assert not limiter.record_owner(fd, owner)
    assert limiter.record_owner(4, "b") == [ExcessConnection(3, "a")]
    assert limiter.record_owner(5, "c") in ([ExcessConnection(2, "a")], [ExcessConnection(4, "b")])
    assert limiter.owner_of(0) == "a"


def test_connections_that_send_nothing_share_one_quota() -> None:
    limiter = ConnectionLimiter(ConnectionLimits(2, 8))
    for fd in range(3):
        limiter.on_accepted(fd, 0)
    assert not limiter.record_owner(9, "a")
    assert limiter.on_accepted(10, NEW_US) == [ExcessConnection(1, None), ExcessConnection(2, None)]
    assert limiter.owner_of(0) is None


def test_closed_connection_frees_its_slot() -> None:
    limiter = ConnectionLimiter(ConnectionLimits(1, 1))
    for fd in range(10):
        assert not limiter.on_accepted(fd, 0) and not limiter.record_owner(fd, "a")
        limiter.on_closed(fd)


def test_connection_identified_before_its_accept_event_does_not_count_as_new() -> None:
    limiter = ConnectionLimiter(ConnectionLimits(8, 1))
    limiter.record_owner(1, "a")
    assert not limiter.on_accepted(1, 0) and not limiter.on_accepted(2, 0)


ACTION = st.tuples(st.sampled_from(("connect", "send", "close", "wait")), st.integers(0, 20), st.sampled_from(KEYS))


@given(st.lists(ACTION))
def test_random_connections_stay_within_limits_and_only_the_largest_owner_is_evicted(
    actions: list[tuple[str, int, str]],
) -> None:
    limiter, now_us = ConnectionLimiter(ConnectionLimits(4, 3)), 0
    open_connections: dict[int, str | None] = {}
    for action, fd, key in actions:
        evicted: list[ExcessConnection] = []
        if action == "connect" and fd not in open_connections:
            evicted, open_connections[fd] = limiter.on_accepted(fd, now_us), None
        elif action == "send" and fd in open_connections:
            evicted, open_connections[fd] = limiter.record_owner(fd, key), key
        elif action == "close":
            limiter.on_closed(fd)
            open_connections.pop(fd, None)
        elif action == "wait":
            now_us += NEW_US
        for evicted_fd, owner in evicted:
            assert open_connections[evicted_fd] == owner
            if owner is not None:
                owners = list(open_connections.values())
                assert owners.count(owner) == max(owners.count(other_key) for other_key in KEYS)
            del open_connections[evicted_fd]
        assert len(open_connections) <= 4 + 3
    assert all(limiter.owner_of(fd) == owner for fd, owner in open_connections.items())


def test_every_listener_gets_its_full_limit_if_descriptors_are_plentiful() -> None:
    assert limits_for_descriptor_count(1 << 20, SERVER_LISTENERS) == {
        name: default_limits(name) for name in SERVER_LISTENERS
    }


def test_client_listeners_share_the_remainder_if_descriptors_are_scarce() -> None:
    limits = limits_for_descriptor_count(4_096, SERVER_LISTENERS)
    assert {name: limits[name] for name in SERVER_LISTENERS[2:]} == {
        name: default_limits(name) for name in SERVER_LISTENERS[2:]
    }
    assert sum(map(sum, limits.values())) <= 4_096 - OWN_DESCRIPTORS
    assert all(min(limit) > 0 for limit in limits.values())


@pytest.mark.parametrize("listener_names", [SERVER_LISTENERS, (WITNESS,), (PROGRAMS,)], ids=len)
def test_too_few_descriptors_raise_an_error_with_the_number_needed(listener_names: tuple[str, ...]) -> None:
    with pytest.raises(TooFewDescriptors, match=r"open file limit is 768, but this process needs (\d+)") as raised:
        limits_for_descriptor_count(768 - 256, listener_names)
    needed = int(str(raised.value).split(" needs ")[1].split(";")[0])
    assert limits_for_descriptor_count(needed - 256, listener_names)
