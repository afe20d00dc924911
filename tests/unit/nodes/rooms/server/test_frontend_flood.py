"""A server's door while others flood it: the core, without sockets."""

from __future__ import annotations

from collections import Counter

import pytest

from nodes.config.cluster import RateLimits
from nodes.rooms.server.frontend_core import ABANDONED, BACKLOG_FULL, TURN_REQUESTS_MAX, UNDER_WAY_MAX
from nodes.rooms.wire.schema import Res
from nodes.transport.encoding import ARRAY_MESSAGES_MAX
from nodes.transport.fair_queue import QUEUE_MESSAGES_MAX, REFUSALS_MAX
from projections.rooms.commands import Proposal
from tests.unit.nodes.rooms.server.simulated_frontend import SOL, SimulatedFrontend, msgpack

HOPELESS = SOL._replace(classrooms=900)
"""Denied, which is an event all the same: so many proposals the small rooms do not have."""


@pytest.fixture
def door() -> SimulatedFrontend:
    return SimulatedFrontend()


def array(name: str, messages: int = ARRAY_MESSAGES_MAX) -> bytes:
    return msgpack(*(HOPELESS._replace(transaction_id=f"{name}/{number}") for number in range(messages)))


def turn(door: SimulatedFrontend) -> None:
    """One turn of the loop, and a tenth of a second for what it began."""
    door.servers.run(lambda: door.core.admit(door.servers.now))
    door.release()


def flood(door: SimulatedFrontend) -> None:
    """Ten who have much more waiting than a turn has room for."""
    for number in range(10):
        for frame in range(3):
            door.come(array(f"{number}/{frame}"), route=b"flood %d" % number)


def test_a_polite_request_is_in_the_next_batch_while_ten_flood(door: SimulatedFrontend) -> None:
    flood(door)
    for _ in range(5):
        turn(door)
    door.hear()
    leading = door.servers.replica("a").leading
    assert leading is not None
    door.come(msgpack(SOL), route=b"polite")
    door.core.admit(door.servers.now)
    assert leading.open_batch is not None
    assert "t1" in [entry.request_id for entry in leading.open_batch.entries]
    door.servers.run(lambda: None)
    door.release()
    heard = dict(door.hear())
    assert isinstance(heard[b"polite"][0], Proposal)
    assert set(heard) > {b"polite"}, "the others go on"


def test_who_floods_gets_equal_shares_and_everything_in_the_end(door: SimulatedFrontend) -> None:
    for number in range(3):
        door.come(array(f"{number}", 100), route=b"flood %d" % number)
    answered: Counter[bytes] = Counter()
    for turns in range(1, 20):
        turn(door)
        answered.update({route: len(answers) for route, answers in door.hear()})
        if turns == 2:
            assert max(answered.values()) - min(answered.values()) <= 2
    assert answered == {b"flood 0": 100, b"flood 1": 100, b"flood 2": 100}
    assert door.core.queues.next_turn_us is None


def test_a_turn_is_short_and_asks_for_the_next_one(door: SimulatedFrontend) -> None:
    door.come(array("a"))
    door.core.admit(door.servers.now)
    leading = door.servers.replica("a").leading
    assert leading is not None
    assert TURN_REQUESTS_MAX // 2 < leading.waiting <= TURN_REQUESTS_MAX
    assert door.core.queues.next_turn_us == door.servers.now.boot_us


def test_what_is_under_way_is_bounded_until_it_is_answered(door: SimulatedFrontend) -> None:
    flood(door)
    while door.core.admit(door.servers.now):
        pass
    leading = door.servers.replica("a").leading
    assert leading is not None
    assert leading.waiting == UNDER_WAY_MAX
    door.servers.run(lambda: None)
    door.release()
    assert door.core.admit(door.servers.now)


def test_what_a_role_that_is_over_never_answers_does_not_count(door: SimulatedFrontend) -> None:
    door = SimulatedFrontend(limits=RateLimits(in_flight_max=3))
    door.come(array("a", 10))
    door.core.admit(door.servers.now)
    replica = door.servers.replica("a")
    before = replica.leading
    assert before is not None
    assert before.waiting == 3
    door.core.admit(door.servers.now)
    assert before.waiting == 3, "it is full"
    replica.leading = None
    door.core.admit(door.servers.now)
    assert door.metrics.refusals["NOT_ACTIVE"] == 7


def test_of_what_exceeds_a_queue_a_little_is_told_busy_and_the_rest_is_counted(door: SimulatedFrontend) -> None:
    payload = msgpack(SOL)
    for _ in range(QUEUE_MESSAGES_MAX + REFUSALS_MAX + 5):
        door.come(payload)
    door.come(payload, route=b"polite")
    assert (door.metrics.refusals["BUSY"], door.core.ignored_messages[BACKLOG_FULL]) == (REFUSALS_MAX, 5)
    answers = [answer for _, [answer] in door.hear()]
    assert {(res.status, res.code, res.transaction_id) for res in answers if isinstance(res, Res)} == {
        ("UNAVAILABLE", "BUSY", "t1")
    }
    assert len(answers) == REFUSALS_MAX


def test_an_array_that_a_worker_has_decoded_is_taken_in_portions(door: SimulatedFrontend) -> None:
    door.come(array("a", 200), pattern="lbb")
    door.admit()
    door.come(msgpack(SOL), route=b"polite")
    (decode,) = door.jobs
    door.jobs.clear()
    decode()
    door.core.admit(door.servers.now)
    leading = door.servers.replica("a").leading
    assert leading is not None
    assert leading.waiting < 200
    door.servers.run(door.admit)
    door.release()
    assert [route for route, _ in door.hear()] == [b"polite"], "a REQ peer gets all its answers at once"
    door.work()
    [(_, answers)] = door.hear()
    assert len(answers) == 200


def test_nothing_is_done_of_what_waits_of_a_key_that_was_revoked(door: SimulatedFrontend) -> None:
    door.come(msgpack(SOL), route=b"revoked", pattern="lbb", identity="at a worker")
    door.come(array("begun"), route=b"revoked")
    door.come(array("behind it", 2), route=b"revoked")
    door.core.admit(door.servers.now)
    leading = door.servers.replica("a").leading
    assert leading is not None
    taken = leading.waiting
    assert 0 < taken <= TURN_REQUESTS_MAX
    door.revoked.add(b"revoked")
    for job in door.jobs:
        job()
    door.admit()
    assert leading.waiting == taken
    assert door.turned_away == [b"revoked"] * 3
    assert door.core.queues.next_turn_us is None


def test_what_waited_long_is_not_done_for_somebody_who_is_gone(door: SimulatedFrontend) -> None:
    for frame in range(3):
        for who in ("gone", "there"):
            door.come(array(f"{who}/{frame}"), route=who.encode())
    turn(door)
    door.come(array("last words", 1), route=b"just gone")
    door.over |= {b"gone", b"just gone"}
    for _ in range(60):
        turn(door)
    answered: Counter[bytes] = Counter()
    for route, answers in door.hear():
        answered[route] += len(answers)
    assert answered[b"there"] == 3_000
    assert answered[b"just gone"] == 1
    assert answered[b"gone"] < 1_000
    assert door.core.ignored_messages[ABANDONED] == 3


def test_an_identity_with_many_connections_is_one(door: SimulatedFrontend) -> None:
    for number in range(20):
        door.come(array(f"{number}", 10), route=b"connection %d" % number, identity="one key")
    door.come(array("other", 200), route=b"other", identity="another key")
    turn(door)
    turn(door)
    answered = {route: len(answers) for route, answers in door.hear()}
    others = answered.pop(b"other")
    assert abs(sum(answered.values()) - others) <= 2
