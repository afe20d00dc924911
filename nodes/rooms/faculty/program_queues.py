"""Fair queuing in front of a faculty's core: one queue per program, so that a flood delays only its sender.

A server keeps all of a faculty's requests in one queue. The faculty therefore forwards few at a time and queues the
rest here. A request's timeout starts only in the core, so one that waited here for WAIT_US_MAX gets BUSY. The
requests of an array are admitted and limited one by one, like separate messages. This module does no I/O.
"""

from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from es.replication.clock_reading import ClockReading
from nodes.config.cluster import RateLimits
from nodes.replication.application_failures import OnFailure, reraise
from nodes.rooms import wire
from nodes.rooms.faculty.core import IN_FLIGHT_MAX, FacultyCore
from nodes.rooms.faculty.effects import AcknowledgeEmptyArray, Effect, SavePrograms
from nodes.rooms.wire.messages import DroppedMessage, Malformed, ProgramRequest
from nodes.transport.encoding import SMALL_BYTES, Encoding, Payload, starts_array
from nodes.transport.fair_queue import FairQueue, ProcessingProgress

BACKLOG_FULL: Final = "backlog_full"

TURN_REQUESTS_MAX: Final = 8
"""Requests admitted per loop iteration. Each costs a faculty several times as much as it costs a server."""

UNDER_WAY_MAX: Final = {"async": 128, "lbb": 32}
"""Requests in flight to a server, by pattern; more than enough to keep it busy. While no server is active, the core
accepts up to its own limit."""

HEAVY_BYTES: Final = 1 << 10
HEAVY_REQUESTS_MAX: Final = {"async": 2, "lbb": 1}
"""Rate limit of `FairQueue` for programs with more than about eight queued requests."""

WAIT_US_MAX: Final = 5_000_000
"""How long a request may be queued before it gets BUSY: half of a faculty's default response timeout."""


class ReplyRoute[S: Hashable](NamedTuple):
    """A program's return address: its connection, encoding and identity, and whether it expects arrays.

    `S` is the type of a session: the connection on which a program waits for its result. It is opaque here.
    """

    session: S
    encoding: Encoding
    identity: Hashable = None
    is_array: bool = False


@dataclass(slots=True)
class _QueuedPayload[S: Hashable]:
    """A request or an array of requests. `route`, `requests` and `remaining` are set when it is decoded."""

    session: S
    identity: Hashable
    authorized_program_id: int | None
    payload: Payload
    received_us: int
    is_array: bool
    is_revoked: bool = False
    route: ReplyRoute[S] | None = None
    requests: Iterator[ProgramRequest | Malformed] | None = None
    remaining: int = 0


class ProgramQueues[S: Hashable]:
    """Queue programs' requests between a faculty's socket and its core.

    `ignored` counts dropped and malformed messages by reason, and `refused_count` those whose program's queue was full.
    `refuse_if_revoked(session)` returns whether the session's key was revoked. `on_failure` receives the exception
    that a request caused; the request is dropped.
    """

    def __init__(
        self,
        core: FacultyCore,
        limits: RateLimits,
        ignored: dict[str, int],
        refuse_if_revoked: Callable[[S], bool],
        pattern: str,
        on_failure: OnFailure = reraise,
    ) -> None:
        self._on_failure = on_failure
        self._in_flight_max = UNDER_WAY_MAX[pattern]
        self._core = core
        self._ignored_counts = ignored
        self.refused_count = 0
        self.queues: FairQueue[_QueuedPayload[S]] = FairQueue(
            limits,
            self._process_payload,
            self._is_revoked_or_late,
            discard=self._discard,
            turn_max=TURN_REQUESTS_MAX,
            heavy_bytes=HEAVY_BYTES,
            heavy_max=HEAVY_REQUESTS_MAX[pattern],
        )
        self._refuse_if_revoked = refuse_if_revoked
        self._effects: list[Effect] = []

    def on_payload(
        self,
        session: S,
        identity: Hashable,
        authorized_program_id: int | None,
        payload: Payload,
        now: ClockReading,
        allows_arrays: bool = True,
    ) -> list[Effect]:
        """Queue a program's message for `forward_queued`.

        `authorized_program_id` is the id of the only program that the sender may act as, or None for any.
        """
        is_array = allows_arrays and starts_array(payload)
        queued = _QueuedPayload(session, identity, authorized_program_id, payload, now.boot_us, is_array)
        for refused in self.queues.add(identity, queued, len(payload), now.boot_us):
            self.refused_count += 1
            # Refusing each request of an array would multiply the work that a flood causes.
            if not refused.is_array and self.queues.may_answer_refused(len(refused.payload)):
                self._dispatch(self._core.refuse_excess_request, refused, 1, now)
            else:
                self._ignored_counts[BACKLOG_FULL] += 1
        return self._take_effects()

    def forward_queued(self, now: ClockReading) -> list[Effect]:
        """Pass as many queued requests to `FacultyCore` as one loop iteration allows.

        Call this only if `queues.next_turn_us` is set.
        """
        in_flight_max = IN_FLIGHT_MAX if self._core.active_server is None else self._in_flight_max
        self.queues.process_queued(in_flight_max - self._core.in_flight, now)
        return self._take_effects()

    def on_answered(self, route: ReplyRoute[Any]) -> None:
        """Record that a program's request was answered, so that another queued one can be forwarded."""
        self.queues.end_request(route.identity)

    def _process_payload(self, queued: _QueuedPayload[S], requests_max: int, now: ClockReading) -> ProcessingProgress:
        # Decoding a large payload counts as several requests, so that it cannot delay other programs for free.
        parsing_cost = len(queued.payload) // SMALL_BYTES
        count = self._dispatch(self._core.on_request, queued, requests_max, now)
        return ProcessingProgress(max(count, 1) + parsing_cost, not queued.remaining)

    def _is_revoked_or_late(self, queued: _QueuedPayload[S], now: ClockReading) -> bool:
        queued.is_revoked = self._refuse_if_revoked(queued.session)
        return queued.is_revoked or now.boot_us - queued.received_us > WAIT_US_MAX

    def _discard(self, queued: _QueuedPayload[S], now: ClockReading) -> bool:
        """Drop the payload of a revoked key, or refuse the next request of a late one. Return whether none remain."""
        if queued.is_revoked:
            return True
        self._dispatch(self._core.refuse_excess_request, queued, 1, now)
        return not queued.remaining

    def _dispatch(
        self, handler: Callable[..., list[Effect]], queued: _QueuedPayload[S], requests_max: int, now: ClockReading
    ) -> int:
        """Pass up to `requests_max` of a payload's requests to `handler`, and return their number."""
        try:
            requests = queued.requests or self._decode(queued)
        except Exception as error:  # noqa: BLE001 - one program's message must not stop the process's faculties
            self._on_failure(error, now)
            return 0
        count = min(queued.remaining, requests_max)
        queued.remaining -= count
        for _ in range(count):
            self.queues.begin_request(queued.identity)  # every request, valid or not, gets exactly one response
            try:
                request = next(requests)
                if isinstance(request, DroppedMessage):
                    self._ignored_counts[request.why] += 1
                self._effects += handler(queued.route, request, now, queued.authorized_program_id)
            except Exception as error:  # noqa: BLE001 - as above
                self._on_failure(error, now)
                self.queues.end_request(queued.identity)
                self._effects.append(SavePrograms(self._core.programs))  # the request may have registered its program
        return count

    def _decode(self, queued: _QueuedPayload[S]) -> Iterator[ProgramRequest | Malformed]:
        if queued.is_array:
            queued.requests, queued.remaining, encoding, _ = wire.decode_program_array(bytes(queued.payload))
        else:
            request, encoding = wire.decode_program_request(bytes(queued.payload))
            queued.requests = iter((request,))
            queued.remaining = 1
        queued.payload = b""
        queued.route = ReplyRoute(queued.session, encoding, queued.identity, queued.is_array)
        if not queued.remaining:
            self._effects.append(AcknowledgeEmptyArray(queued.route))
        return queued.requests

    def _take_effects(self) -> list[Effect]:
        effects, self._effects = self._effects, []
        return effects
