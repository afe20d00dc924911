"""The frontend core under a flood of requests, without sockets."""

from collections import Counter

import pytest

from nodes.config.cluster import RateLimits
from nodes.rooms.server.frontend_core import ABANDONED, BACKLOG_FULL, TURN_REQUESTS_MAX, UNDER_WAY_MAX
from nodes.rooms.wire.messages import Res
from nodes.transport.encoding import ARRAY_MESSAGES_MAX
from nodes.transport.fair_queue import QUEUE_MESSAGES_MAX, REFUSALS_MAX
from projections.rooms.commands import Proposal
from tests.unit.nodes.rooms.server.simulated_frontend import SOL, SimulatedFrontend, msgpack

OVERSIZED_REQUEST = SOL._replace(classrooms=900)
"""Always denied, which still logs an event. The small catalog could not hold this many proposals."""


@pytest.fixture
def frontend() -> SimulatedFrontend:
    return SimulatedFrontend()


def array(name: str, messages: int = ARRAY_MESSAGES_MAX) -> bytes:
    return msgpack(*(OVERSIZED_REQUEST._replace(transaction_id=f"{name}/{number}") for number in range(messages)))


def turn(frontend: SimulatedFrontend) -> None:
    """Run one loop iteration, then simulate 100 ms."""
    frontend.servers.run(lambda: frontend.core.admit(frontend.servers.now))
    frontend.deliver_effects()


def flood(frontend: SimulatedFrontend) -> None:
    """Queue far more requests than one loop iteration admits, from each of ten clients."""
    for number in range(10):
        for frame in range(3):
            frontend.enqueue(array(f"{number}/{frame}"), route=b"flood %d" % number)


def test_light_clients_request_is_in_the_next_batch_while_ten_clients_flood(frontend: SimulatedFrontend) -> None:
    flood(frontend)
    for _ in range(5):
        turn(frontend)
    frontend.replies()
    primary_role = frontend.servers.replica("a").leading
    assert primary_role is not None
    frontend.enqueue(msgpack(SOL), route=b"polite")
    frontend.core.admit(frontend.servers.now)
    assert primary_role.open_batch is not None
    assert "t1" in [entry.request_id for entry in primary_role.open_batch.entries]
    frontend.servers.run(lambda: None)
    frontend.deliver_effects()
    replies_by_route = dict(frontend.replies())
    assert isinstance(replies_by_route[b"polite"][0], Proposal)
    assert set(replies_by_route) > {b"polite"}, "the flooding clients are served too"


def test_flooding_clients_get_equal_shares_and_are_all_answered_eventually(frontend: SimulatedFrontend) -> None:
    for number in range(3):
        frontend.enqueue(array(f"{number}", 100), route=b"flood %d" % number)
    answer_counts: Counter[bytes] = Counter()
    for turns in range(1, 20):
        turn(frontend)
        answer_counts.update({route: len(answers) for route, answers in frontend.replies()})
        if turns == 2:
            assert max(answer_counts.values()) - min(answer_counts.values()) <= 2
    assert answer_counts == {b"flood 0": 100, b"flood 1": 100, b"flood 2": 100}
    assert frontend.core.queues.next_turn_us is None


def test_turn_admits_a_limited_number_of_requests_and_schedules_the_next(frontend: SimulatedFrontend) -> None:
    frontend.enqueue(array("a"))
    frontend.core.admit(frontend.servers.now)
    primary_role = frontend.servers.replica("a").leading
    assert primary_role is not None
    assert TURN_REQUESTS_MAX // 2 < primary_role.unanswered_count <= TURN_REQUESTS_MAX
    assert frontend.core.queues.next_turn_us == frontend.servers.now.boot_us


def test_in_flight_requests_are_limited_until_they_are_answered(frontend: SimulatedFrontend) -> None:
    flood(frontend)
    while frontend.core.admit(frontend.servers.now):
        pass
    primary_role = frontend.servers.replica("a").leading
    assert primary_role is not None
    assert primary_role.unanswered_count == UNDER_WAY_MAX
    frontend.servers.run(lambda: None)
    frontend.deliver_effects()
    assert frontend.core.admit(frontend.servers.now)


def test_in_flight_count_is_reset_when_the_server_stops_being_primary(frontend: SimulatedFrontend) -> None:
    frontend = SimulatedFrontend(limits=RateLimits(in_flight_max=3))
    frontend.enqueue(array("a", 10))
    frontend.core.admit(frontend.servers.now)
    replica = frontend.servers.replica("a")
    primary_role = replica.leading
    assert primary_role is not None
    assert primary_role.unanswered_count == 3
    frontend.core.admit(frontend.servers.now)
    assert primary_role.unanswered_count == 3, "the in-flight limit is reached"
    replica.leading = None
    frontend.core.admit(frontend.servers.now)
    assert frontend.metrics.refusals["NOT_ACTIVE"] == 7


def test_queue_overflow_gets_a_few_busy_replies_and_the_rest_is_counted(frontend: SimulatedFrontend) -> None:
    payload = msgpack(SOL)
    for _ in range(QUEUE_MESSAGES_MAX + REFUSALS_MAX + 5):
        frontend.enqueue(payload)
    frontend.enqueue(payload, route=b"polite")
    assert (frontend.metrics.refusals["BUSY"], frontend.core.ignored_messages[BACKLOG_FULL]) == (REFUSALS_MAX, 5)
    answers = [answer for _, [answer] in frontend.replies()]
    assert {(res.status, res.code, res.transaction_id) for res in answers if isinstance(res, Res)} == {
        ("UNAVAILABLE", "BUSY", "t1")
    }
    assert len(answers) == REFUSALS_MAX


def test_array_decoded_by_a_worker_is_admitted_over_several_turns(frontend: SimulatedFrontend) -> None:
    frontend.enqueue(array("a", 200), pattern="lbb")
    frontend.admit()
    frontend.enqueue(msgpack(SOL), route=b"polite")
    (decode,) = frontend.jobs
    frontend.jobs.clear()
    decode()
    frontend.core.admit(frontend.servers.now)
    primary_role = frontend.servers.replica("a").leading
    assert primary_role is not None
    assert primary_role.unanswered_count < 200
    frontend.servers.run(frontend.admit)
    frontend.deliver_effects()
    assert [route for route, _ in frontend.replies()] == [b"polite"], "a REQ peer gets all its answers at once"
    frontend.run_workers()
    [(_, answers)] = frontend.replies()
    assert len(answers) == 200


def test_queued_requests_of_a_revoked_key_are_dropped(frontend: SimulatedFrontend) -> None:
    frontend.enqueue(msgpack(SOL), route=b"revoked", pattern="lbb", identity="at a worker")
    frontend.enqueue(array("begun"), route=b"revoked")
    frontend.enqueue(array("behind it", 2), route=b"revoked")
    frontend.core.admit(frontend.servers.now)
    primary_role = frontend.servers.replica("a").leading
    assert primary_role is not None
    admitted_count = primary_role.unanswered_count
    assert 0 < admitted_count <= TURN_REQUESTS_MAX
    frontend.revoked.add(b"revoked")
    for job in frontend.jobs:
        job()
    frontend.admit()
    assert primary_role.unanswered_count == admitted_count
    assert frontend.refused_routes == [b"revoked"] * 3
    assert frontend.core.queues.next_turn_us is None


@pytest.mark.slow
def test_long_queued_requests_of_a_disconnected_client_are_dropped(frontend: SimulatedFrontend) -> None:
    for frame in range(3):
        for client in ("gone", "there"):
            frontend.enqueue(array(f"{client}/{frame}"), route=client.encode())
    turn(frontend)
    frontend.enqueue(array("last words", 1), route=b"just gone")
    frontend.closed_routes |= {b"gone", b"just gone"}
    for _ in range(60):
        turn(frontend)
    answer_counts: Counter[bytes] = Counter()
    for route, answers in frontend.replies():
        answer_counts[route] += len(answers)
    assert answer_counts[b"there"] == 3_000
    assert answer_counts[b"just gone"] == 1
    assert answer_counts[b"gone"] < 1_000
    assert frontend.core.ignored_messages[ABANDONED] == 3


def test_connections_of_one_identity_get_a_single_share(frontend: SimulatedFrontend) -> None:
    for number in range(20):
        frontend.enqueue(array(f"{number}", 10), route=b"connection %d" % number, identity="one key")
    frontend.enqueue(array("other", 200), route=b"other", identity="another key")
    turn(frontend)
    turn(frontend)
    answer_counts = {route: len(answers) for route, answers in frontend.replies()}
    other_count = answer_counts.pop(b"other")
    assert abs(sum(answer_counts.values()) - other_count) <= 2
