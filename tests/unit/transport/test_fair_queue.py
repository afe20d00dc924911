"""Senders take turns. What waits here is a number of requests."""

from __future__ import annotations

from collections import Counter, deque

import pytest

from es.replication.clock_reading import ClockReading
from nodes.config.cluster import RateLimits
from nodes.transport import fair_queue
from nodes.transport.encoding import SMALL_BYTES
from nodes.transport.fair_queue import (
    ACTIVE_US,
    ALL_BYTES_MAX,
    PAUSE_US,
    QUEUE_BYTES_MAX,
    QUEUE_MESSAGES_MAX,
    REFUSALS_MAX,
    FairQueue,
    ProcessingProgress,
)
from nodes.transport.token_bucket import TokenBucket

SECOND_US = 1_000_000
TURN_MAX = 100
HEAVY_BYTES = 10_000
HEAVY_MAX = 8
PLENTY = 1_000_000


class Message:
    def __init__(self, sender: str, requests: int) -> None:
        self.sender = sender
        self.left = requests


class Turns:
    """Carries out what has its turn. Its requests stay under way unless they are answered at once."""

    def __init__(self, limits: RateLimits | None = None, *, is_answered: bool = True) -> None:
        self.queues: FairQueue[Message] = FairQueue(
            limits or RateLimits(), self._carry_out, self._is_void,
            turn_max=TURN_MAX, heavy_bytes=HEAVY_BYTES, heavy_max=HEAVY_MAX,
        )  # fmt: skip
        self.is_answered = is_answered
        self.now_us = 0
        self.order: list[str] = []
        self.stuck = ""
        self.revoked = ""

    def come(self, sender: str, requests: int = 1, *, messages: int = 1, size: int = 100) -> int:
        """How many messages found a place."""
        return sum(
            not self.queues.add(sender, Message(sender, requests), size, self.now_us) for _ in range(messages)
        )

    def turn(self, room: int = PLENTY) -> Counter[str]:
        """Whose requests were carried out."""
        before = len(self.order)
        self.queues.take_turn(room, ClockReading(self.now_us, self.now_us))
        return Counter(self.order[before:])

    def _is_void(self, message: Message, now: ClockReading) -> bool:
        return message.sender == self.revoked

    def _carry_out(self, message: Message, requests_max: int, now: ClockReading) -> ProcessingProgress:
        if message.sender == self.stuck:
            return ProcessingProgress(0, is_finished=False)
        done = min(requests_max, message.left)
        message.left -= done
        self.order += [message.sender] * done
        for _ in range(done):
            self.queues.begin(message.sender)
            if self.is_answered:
                self.queues.end(message.sender)
        return ProcessingProgress(done, is_finished=not message.left)


def test_a_turn_is_shared_equally_among_those_who_wait() -> None:
    turns = Turns()
    for sender in "abcd":
        turns.come(sender, messages=80)
    turns.come("array", 80)
    turns.come("little")
    assert turns.turn() == {"a": 20, "b": 20, "c": 20, "d": 20, "array": 19, "little": 1}


def test_who_is_alone_has_whole_turns_however_much_it_sends() -> None:
    turns = Turns()
    turns.come("a")
    turns.turn()
    turns.come("a", 1_000, size=HEAVY_BYTES + 1)
    assert [turns.turn()["a"] for _ in range(3)] == [TURN_MAX] * 3
    assert turns.queues.next_turn_us == turns.now_us


def test_with_more_senders_than_a_turn_has_requests_none_is_left_out() -> None:
    turns = Turns()
    for number in range(TURN_MAX * 2):
        turns.come(str(number), messages=2)
    turns.turn()
    turns.turn()
    assert set(Counter(turns.order).values()) == {1}


def test_heavy_senders_pause_while_others_are_active() -> None:
    turns = Turns()
    for sender in ("heavy", "heavy too"):
        turns.come(sender, 1_000, size=HEAVY_BYTES + 1)
    turns.come("polite")
    assert turns.turn()["polite"] == 1
    for _ in range(10):
        turns.now_us += PAUSE_US // 2
        turns.come("polite")
        turns.turn()
    beside = Counter(turns.order)
    assert beside.pop("polite") == 11
    turns.turn()
    turns.now_us += PAUSE_US - 1
    assert sum((Counter(turns.order) - beside).values()) <= 11 + HEAVY_MAX
    turns.now_us += ACTIVE_US
    assert turns.turn().total() == TURN_MAX, "the polite one is gone"


def test_heavy_senders_share_what_they_get() -> None:
    turns = Turns()
    turns.come("polite")
    turns.turn()
    for sender in "abc":
        turns.come(sender, 1_000, size=HEAVY_BYTES + 1)
    for _ in range(30):
        turns.now_us += PAUSE_US
        assert turns.turn().total() == HEAVY_MAX
    del turns.order[0]
    assert max(Counter(turns.order).values()) - min(Counter(turns.order).values()) <= HEAVY_MAX


def test_a_queue_is_bounded_in_messages_and_in_bytes() -> None:
    turns = Turns()
    assert turns.come("many", messages=QUEUE_MESSAGES_MAX + 3, size=1) == QUEUE_MESSAGES_MAX
    assert turns.come("large", messages=50, size=QUEUE_BYTES_MAX // 8) == 8
    assert turns.come("polite") == 1


def test_all_queues_together_are_bounded_and_the_longest_gives_way() -> None:
    turns = Turns()
    for number in range(ALL_BYTES_MAX // QUEUE_BYTES_MAX):
        turns.come(str(number), messages=64, size=QUEUE_BYTES_MAX // 64)
    assert turns.queues.bytes == ALL_BYTES_MAX
    (refused,) = turns.queues.add("polite", Message("polite", 1), 100, 0)
    assert refused.sender == "0"
    assert turns.queues.bytes <= ALL_BYTES_MAX
    turns.turn()
    turns.turn()
    assert "polite" in turns.order


def test_few_refused_messages_are_answered_between_two_turns() -> None:
    turns = Turns()
    assert not turns.queues.may_answer_refused(SMALL_BYTES + 1)
    turns.turn()
    assert [turns.queues.may_answer_refused(1) for _ in range(5)].count(True) == REFUSALS_MAX
    turns.turn()
    assert turns.queues.may_answer_refused(1)


def test_what_is_void_is_dropped_even_if_nothing_more_may_be_under_way() -> None:
    turns = Turns()
    turns.come("revoked", messages=3)
    turns.come("other", messages=3)
    turns.revoked = "revoked"
    assert not turns.turn(room=0)
    assert turns.queues.bytes == 300
    assert turns.turn() == {"other": 3}


def test_what_waits_for_something_else_holds_up_its_own_sender_only() -> None:
    turns = Turns()
    turns.come("stuck", 5)
    turns.come("free", 5)
    turns.stuck = "stuck"
    assert turns.turn() == {"free": 5}
    turns.stuck = ""
    assert turns.turn() == {"stuck": 5}


def test_what_was_prepared_elsewhere_comes_first() -> None:
    turns = Turns()
    turns.come("a", messages=2)
    back = Message("a", 5)
    turns.queues.put_back("a", back, 100, 0)
    turns.turn(room=5)
    assert not back.left


def test_a_rate_lets_a_burst_in_and_then_so_many_a_second() -> None:
    turns = Turns(RateLimits(requests_per_s=100, burst_requests=30))
    turns.come("a", 1_000)
    turns.come("b")
    assert turns.turn() == {"a": 30, "b": 1}
    assert not turns.turn()
    turns.now_us = SECOND_US // 10
    assert turns.turn()["a"] == 10
    turns.now_us = 10 * SECOND_US
    assert turns.turn()["a"] == 30, "nothing is saved up beyond the burst"


def test_a_sender_has_so_many_under_way_until_they_are_answered() -> None:
    turns = Turns(RateLimits(in_flight_max=7), is_answered=False)
    turns.come("a", 100)
    turns.come("b", 100)
    assert turns.turn() == {"a": 7, "b": 7}
    turns.queues.end("a")
    assert turns.turn() == {"a": 1}
    turns.queues.forget_under_way()
    turns.queues.end("a")  # one of before
    assert turns.turn() == {"a": 7, "b": 7}


def test_a_turn_has_no_more_requests_than_there_is_room_for() -> None:
    turns = Turns()
    for sender in "ab":
        turns.come(sender, 100)
    assert turns.turn(room=10).total() == 10


def test_an_idle_sender_is_forgotten_for_a_new_one(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(fair_queue, "SENDERS_MAX", 3)
    turns = Turns(RateLimits(requests_per_s=1, burst_requests=1))
    turns.come("waits", 2)
    for sender in "abc":
        turns.come(sender)
        turns.turn()
    assert list(turns.queues._senders) == ["waits", "b", "c"]


def test_a_bucket_counts_exactly_however_often_it_is_looked_at() -> None:
    bucket = TokenBucket(3, 5, 0)
    bucket.take(5)
    taken: deque[int] = deque()
    for now_us in range(0, 2 * SECOND_US + 1, 1_000):
        if bucket.available(now_us):
            bucket.take(1)
            taken.append(now_us)
    assert list(taken) == [334_000, 667_000, 1_000_000, 1_334_000, 1_667_000, 2_000_000]
    assert bucket.available(0) == 0
