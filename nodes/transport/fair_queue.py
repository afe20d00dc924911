"""Fair queuing of requests, so that one client's flood does not delay the others.

Each sender has its own queue. A turn (one event loop iteration) processes a limited number of requests, divided equally
among the senders with queued messages. If a sender's queue is full, its message is refused with BUSY.

A sender with a long queue is called heavy. While other senders are active, all heavy senders share a small allowance of
requests, with a pause between allowances. Without the pauses, the others would wait for full batches and busy
processors.
"""

from collections import OrderedDict, deque
from collections.abc import Callable, Hashable
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from es.replication.clock_reading import ClockReading
from nodes.config.cluster import RateLimits
from nodes.transport.encoding import SMALL_BYTES
from nodes.transport.token_bucket import TokenBucket

QUEUE_MESSAGES_MAX: Final = 2_048
QUEUE_BYTES_MAX: Final = 4 << 20
ALL_BYTES_MAX: Final = 32 << 20
"""Limits on a single queue (messages and bytes) and on all queues together (bytes)."""

PAUSE_US: Final = 20_000
"""Pause between two rounds of serving senders with long queues, while other senders are active."""

ACTIVE_US: Final = 1_000_000
"""How long a sender with a short queue counts as active after its last request."""

REFUSALS_MAX: Final = 2
"""Maximum number of refusals sent per loop iteration. Replying to a whole flood would saturate the server."""

SENDERS_MAX: Final = 10_000
"""Number of tracked senders at which idle ones start to be evicted."""


class ProcessingProgress(NamedTuple):
    """How many of the requests in a queued message were just processed, and whether none remain.

    Decoding a large message also counts as several requests. An unfinished message with zero requests processed is
    retried in the next loop iteration.
    """

    requests: int
    is_finished: bool


type CarryOut[M] = Callable[[M, int, ClockReading], ProcessingProgress]
"""Callback that processes at most the given number of requests from a message."""

type IsVoid[M] = Callable[[M, ClockReading], bool]
"""Callback that returns whether to discard a message, for example because its sender's key was revoked."""


@dataclass(slots=True)
class _SenderState[M]:
    """State of one sender: its queue of (message, size) pairs and its number of unanswered requests."""

    rate: TokenBucket
    queue: deque[tuple[M, int]] = field(default_factory=deque)
    bytes: int = 0
    in_flight: int = 0
    active_until_us: int = 0


class FairQueue[M]:
    """Per-sender request queues of one server or faculty, served round-robin.

    `limits` apply to each sender. A turn (event loop iteration) processes up to `turn_max` requests. A sender with more
    than `heavy_bytes` queued is heavy. While other senders are active, all heavy senders together get at most
    `heavy_max` requests per turn. A message for which `is_void` is true is passed to `discard`, which may dispose of
    one of its requests at a time, and returns whether none remain.
    """

    def __init__(
        self,
        limits: RateLimits,
        carry_out: CarryOut[M],
        is_void: IsVoid[M],
        *,
        turn_max: int,
        heavy_bytes: int,
        heavy_max: int,
        discard: Callable[[M, ClockReading], bool] = lambda _message, _now: True,
    ) -> None:
        self._limits = limits
        self._process_message = carry_out
        self._should_discard = is_void
        self._discard = discard
        self._turn_requests_max = turn_max
        self._heavy_sender_bytes = heavy_bytes
        self._heavy_requests_max = heavy_max
        self._heavy_paused_until_us = 0
        self._refusal_replies_left = REFUSALS_MAX
        self._senders: dict[Hashable, _SenderState[M]] = {}
        self._waiting_senders: OrderedDict[Hashable, _SenderState[M]] = OrderedDict()
        self.bytes = 0
        """Total size of all queued messages."""
        self.next_turn_us: int | None = None
        """When `process_queued` should next be called, in µs since boot, or None if all queues are empty."""

    def add(self, name: Hashable, message: M, size_bytes: int, now_us: int) -> list[M]:
        """Append a message to its sender's queue and return the messages that were refused.

        If the sender's queue is full, the new message is refused. If the limit on all queues is exceeded, the newest
        messages of the longest queue are refused.
        """
        self.next_turn_us = now_us
        sender = self._get_or_add_sender(name, now_us)
        if len(sender.queue) >= QUEUE_MESSAGES_MAX or sender.bytes + size_bytes > QUEUE_BYTES_MAX:
            return [message]
        self.put_back(name, message, size_bytes, now_us)
        sender.queue.rotate(-1)  # from the front to the end
        refused = []
        while self.bytes > ALL_BYTES_MAX:
            candidates = (other for other in self._waiting_senders.values() if len(other.queue) > 1)
            longest = max(candidates, key=lambda other: other.bytes, default=sender)
            newest, newest_bytes = longest.queue.pop()
            longest.bytes -= newest_bytes
            self.bytes -= newest_bytes
            refused.append(newest)
        return refused

    def put_back(self, name: Hashable, message: M, size_bytes: int, now_us: int) -> None:
        """Put a message at the front of its sender's queue, for example after a worker has decoded it."""
        self.next_turn_us = now_us
        sender = self._waiting_senders[name] = self._get_or_add_sender(name, now_us)
        sender.queue.appendleft((message, size_bytes))
        sender.bytes += size_bytes
        self.bytes += size_bytes

    def may_answer_refused(self, size_bytes: int) -> bool:
        """Return whether to reply to a refused message. Only a few small ones per loop iteration get a reply."""
        self._refusal_replies_left -= 1
        return self._refusal_replies_left >= 0 and size_bytes <= SMALL_BYTES

    def begin_request(self, name: Hashable) -> None:
        """Count one more in-flight request for the sender."""
        self._senders[name].in_flight += 1

    def end_request(self, name: Hashable) -> None:
        """Count a request as answered. Requests that began before `reset_in_flight` are ignored."""
        sender = self._senders.get(name)
        if sender is not None and sender.in_flight:
            sender.in_flight -= 1

    def reset_in_flight(self) -> None:
        """Reset all in-flight counts, because those requests will never be answered."""
        for sender in self._senders.values():
            sender.in_flight = 0

    def process_queued(self, requests_max: int, now: ClockReading) -> bool:
        """Process at most `requests_max` queued requests. Return True if more can be processed immediately."""
        now_us = now.boot_us
        self._refusal_replies_left = REFUSALS_MAX
        budget = self._turn_requests_max
        previous_budget = 0
        heavy_budget = self._heavy_sender_budget(now_us)
        while self._waiting_senders and 0 < budget != previous_budget:
            previous_budget = budget
            share = max(1, budget // len(self._waiting_senders))
            for name, sender in list(self._waiting_senders.items()):
                is_heavy = sender.bytes > self._heavy_sender_bytes
                processed = self._serve_sender(
                    sender, min(share, requests_max, heavy_budget if is_heavy else share), now
                )
                if not sender.queue:
                    del self._waiting_senders[name]
                if not processed:
                    continue  # keep its place ahead of the senders that were served
                if sender.queue:
                    self._waiting_senders.move_to_end(name)
                if is_heavy:
                    heavy_budget -= processed
                    self._heavy_paused_until_us = now_us + PAUSE_US
                else:
                    sender.active_until_us = now_us + ACTIVE_US
                budget -= processed
                requests_max -= processed
                if budget <= 0:
                    break
        is_cut_short = budget <= 0 and bool(self._waiting_senders)
        self.next_turn_us = now_us + PAUSE_US * (not is_cut_short) if self._waiting_senders else None
        return is_cut_short

    def _heavy_sender_budget(self, now_us: int) -> int:
        """Return how many requests the senders with long queues may have processed in this loop iteration."""
        for sender in self._senders.values():
            if now_us < sender.active_until_us and sender.bytes <= self._heavy_sender_bytes:
                return self._heavy_requests_max if now_us >= self._heavy_paused_until_us else 0
        return self._turn_requests_max

    def _serve_sender(self, sender: _SenderState[M], requests_max: int, now: ClockReading) -> int:
        """Process one sender's requests and return their number. A message without requests counts as one."""
        processed = 0
        while sender.queue and processed < max(requests_max, 1):
            message, size_bytes = sender.queue[0]
            if self._should_discard(message, now):
                requests = 1
                is_finished = self._discard(message, now)
            else:
                in_flight_left = self._limits.in_flight_max - sender.in_flight
                allowed_count = min(requests_max - processed, in_flight_left, sender.rate.available(now.boot_us))
                if allowed_count <= 0:
                    break
                requests, is_finished = self._process_message(message, allowed_count, now)
                sender.rate.take(requests)
            if is_finished:
                sender.queue.popleft()
                sender.bytes -= size_bytes
                self.bytes -= size_bytes
            elif not requests:
                break
            processed += max(requests, 1)
        return processed

    def _get_or_add_sender(self, name: Hashable, now_us: int) -> _SenderState[M]:
        sender = self._senders.get(name)
        if sender is None:
            if len(self._senders) >= SENDERS_MAX:
                idle = (key for key, other in self._senders.items() if not other.queue and not other.in_flight)
                self._senders.pop(next(idle, None), None)
            sender = _SenderState(TokenBucket(self._limits.requests_per_s, self._limits.burst_requests, now_us))
            self._senders[name] = sender
        return sender
