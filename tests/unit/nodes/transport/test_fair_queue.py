"""Fair queuing among senders. In these tests a message is only a count of requests."""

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
        self.remaining = requests


class QueueHarness:
    """Processes a FairQueue. Requests stay in flight unless `is_answered`."""

    def __init__(self, limits: RateLimits | None = None, *, is_answered: bool = True) -> None:
        self.queues: FairQueue[Message] = FairQueue(
            limits or RateLimits(),
            self._process,
            self._is_void,
            turn_max=TURN_MAX,
            heavy_bytes=HEAVY_BYTES,
            heavy_max=HEAVY_MAX,
        )
        self.is_answered = is_answered
        self.now_us = 0
        self.order: list[str] = []
        self.stuck_sender = ""
        self.revoked_sender = ""

    def enqueue(self, sender: str, requests: int = 1, *, messages: int = 1, size: int = 100) -> int:
        """Add messages, and return how many were accepted."""
        return sum(not self.queues.add(sender, Message(sender, requests), size, self.now_us) for _ in range(messages))

    def turn(self, room: int = PLENTY) -> Counter[str]:
        """Run one loop iteration, and return the number of requests processed per sender."""
        count_before = len(self.order)
        self.queues.process_queued(room, ClockReading(self.now_us, self.now_us))
        return Counter(self.order[count_before:])

    def _is_void(self, message: Message, now: ClockReading) -> bool:
        return message.sender == self.revoked_sender

    def _process(self, message: Message, requests_max: int, now: ClockReading) -> ProcessingProgress:
        if message.sender == self.stuck_sender:
            return ProcessingProgress(0, is_finished=False)
        processed = min(requests_max, message.remaining)
        message.remaining -= processed
        self.order += [message.sender] * processed
        for _ in range(processed):
            self.queues.begin_request(message.sender)
            if self.is_answered:
                self.queues.end_request(message.sender)
        return ProcessingProgress(processed, is_finished=not message.remaining)


def test_turn_is_shared_equally_among_waiting_senders() -> None:
    harness = QueueHarness()
    for sender in "abcd":
        harness.enqueue(sender, messages=80)
    harness.enqueue("array", 80)
    harness.enqueue("little")
    assert harness.turn() == {"a": 20, "b": 20, "c": 20, "d": 20, "array": 19, "little": 1}


def test_only_sender_gets_the_whole_capacity_even_if_it_is_a_heavy_sender() -> None:
    harness = QueueHarness()
    harness.enqueue("a")
    harness.turn()
    harness.enqueue("a", 1_000, size=HEAVY_BYTES + 1)
    assert [harness.turn()["a"] for _ in range(3)] == [TURN_MAX] * 3
    assert harness.queues.next_turn_us == harness.now_us


def test_every_sender_is_served_when_there_are_more_senders_than_a_turn_holds() -> None:
    harness = QueueHarness()
    for number in range(TURN_MAX * 2):
        harness.enqueue(str(number), messages=2)
    harness.turn()
    harness.turn()
    assert set(Counter(harness.order).values()) == {1}


def test_high_volume_senders_are_throttled_while_other_senders_are_active() -> None:
    harness = QueueHarness()
    for sender in ("heavy", "heavy too"):
        harness.enqueue(sender, 1_000, size=HEAVY_BYTES + 1)
    harness.enqueue("light")
    assert harness.turn()["light"] == 1
    for _ in range(10):
        harness.now_us += PAUSE_US // 2
        harness.enqueue("light")
        harness.turn()
    heavy_counts = Counter(harness.order)
    assert heavy_counts.pop("light") == 11
    harness.turn()
    harness.now_us += PAUSE_US - 1
    assert sum((Counter(harness.order) - heavy_counts).values()) <= 11 + HEAVY_MAX
    harness.now_us += ACTIVE_US
    assert harness.turn().total() == TURN_MAX, "the light sender is no longer active"


def test_high_volume_senders_share_their_allowance_equally() -> None:
    harness = QueueHarness()
    harness.enqueue("light")
    harness.turn()
    for sender in "abc":
        harness.enqueue(sender, 1_000, size=HEAVY_BYTES + 1)
    for _ in range(30):
        harness.now_us += PAUSE_US
        assert harness.turn().total() == HEAVY_MAX
    del harness.order[0]
    assert max(Counter(harness.order).values()) - min(Counter(harness.order).values()) <= HEAVY_MAX


def test_a_queue_is_bounded_in_messages_and_in_bytes() -> None:
    harness = QueueHarness()
    assert harness.enqueue("many", messages=QUEUE_MESSAGES_MAX + 3, size=1) == QUEUE_MESSAGES_MAX
    assert harness.enqueue("large", messages=50, size=QUEUE_BYTES_MAX // 8) == 8
    assert harness.enqueue("light") == 1


def test_longest_queue_drops_a_message_when_the_total_limit_is_reached() -> None:
    harness = QueueHarness()
    for number in range(ALL_BYTES_MAX // QUEUE_BYTES_MAX):
        harness.enqueue(str(number), messages=64, size=QUEUE_BYTES_MAX // 64)
    assert harness.queues.bytes == ALL_BYTES_MAX
    (refused_message,) = harness.queues.add("light", Message("light", 1), 100, 0)
    assert refused_message.sender == "0"
    assert harness.queues.bytes <= ALL_BYTES_MAX
    harness.turn()
    harness.turn()
    assert "light" in harness.order


def test_replies_to_refused_messages_are_limited_per_turn() -> None:
    harness = QueueHarness()
    assert not harness.queues.may_answer_refused(SMALL_BYTES + 1)
    harness.turn()
    assert [harness.queues.may_answer_refused(1) for _ in range(5)].count(True) == REFUSALS_MAX
    harness.turn()
    assert harness.queues.may_answer_refused(1)


def test_messages_of_a_revoked_sender_are_dropped_even_without_capacity() -> None:
    harness = QueueHarness()
    harness.enqueue("revoked", messages=3)
    harness.enqueue("other", messages=3)
    harness.revoked_sender = "revoked"
    assert not harness.turn(room=0)
    assert harness.queues.bytes == 300
    assert harness.turn() == {"other": 3}


def test_blocked_message_delays_only_its_own_sender() -> None:
    harness = QueueHarness()
    harness.enqueue("stuck", 5)
    harness.enqueue("free", 5)
    harness.stuck_sender = "stuck"
    assert harness.turn() == {"free": 5}
    harness.stuck_sender = ""
    assert harness.turn() == {"stuck": 5}


def test_requeued_message_is_processed_first() -> None:
    harness = QueueHarness()
    harness.enqueue("a", messages=2)
    returned_message = Message("a", 5)
    harness.queues.put_back("a", returned_message, 100, 0)
    harness.turn(room=5)
    assert not returned_message.remaining


def test_rate_limit_allows_a_burst_and_then_a_steady_rate() -> None:
    harness = QueueHarness(RateLimits(requests_per_s=100, burst_requests=30))
    harness.enqueue("a", 1_000)
    harness.enqueue("b")
    assert harness.turn() == {"a": 30, "b": 1}
    assert not harness.turn()
    harness.now_us = SECOND_US // 10
    assert harness.turn()["a"] == 10
    harness.now_us = 10 * SECOND_US
    assert harness.turn()["a"] == 30, "nothing is saved up beyond the burst"


def test_in_flight_limit_blocks_a_sender_until_its_requests_are_answered() -> None:
    harness = QueueHarness(RateLimits(in_flight_max=7), is_answered=False)
    harness.enqueue("a", 100)
    harness.enqueue("b", 100)
    assert harness.turn() == {"a": 7, "b": 7}
    harness.queues.end_request("a")
    assert harness.turn() == {"a": 1}
    harness.queues.reset_in_flight()
    harness.queues.end_request("a")  # a request from before the reset
    assert harness.turn() == {"a": 7, "b": 7}


def test_turn_does_not_exceed_the_available_capacity() -> None:
    harness = QueueHarness()
    for sender in "ab":
        harness.enqueue(sender, 100)
    assert harness.turn(room=10).total() == 10


def test_idle_sender_is_evicted_to_make_room_for_a_new_sender(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(fair_queue, "SENDERS_MAX", 3)
    harness = QueueHarness(RateLimits(requests_per_s=1, burst_requests=1))
    harness.enqueue("waits", 2)
    for sender in "abc":
        harness.enqueue(sender)
        harness.turn()
    assert list(harness.queues._senders) == ["waits", "b", "c"]


def test_token_bucket_is_exact_however_often_it_is_polled() -> None:
    bucket = TokenBucket(3, 5, 0)
    bucket.take(5)
    take_times_us: deque[int] = deque()
    for now_us in range(0, 2 * SECOND_US + 1, 1_000):
        if bucket.available(now_us):
            bucket.take(1)
            take_times_us.append(now_us)
    assert list(take_times_us) == [334_000, 667_000, 1_000_000, 1_334_000, 1_667_000, 2_000_000]
    assert bucket.available(0) == 0
