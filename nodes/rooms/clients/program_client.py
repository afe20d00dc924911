"""Client for an academic program: send a request to its faculty and wait, with an adaptive timeout (requirement A3)."""

from random import Random
from typing import Final, NamedTuple
from uuid import uuid4

from nodes.keys.principals import Principal
from nodes.process.host_names import wait_for_addresses
from nodes.process.interrupts import interruptible
from nodes.process.loop import read_clock
from nodes.rooms import wire
from nodes.rooms.clients.auth_monitor import not_reached_result
from nodes.rooms.clients.request_attempt import send_once
from nodes.rooms.wire.messages import UNKNOWN, ProgramRequest, Res
from nodes.transport.encoding import Encoding
from nodes.transport.sockets import Context, SocketSecurity
from projections.rooms.commands import UNAVAILABLE

CLASSROOMS_DRAWN: Final = (7, 10)
LABS_DRAWN: Final = (2, 4)
"""Inclusive ranges for the numbers of classrooms and labs in a random request (requirement A3)."""

ATTEMPTS_MAX: Final = 3
"""Maximum attempts per request within its timeout. All use the same transaction id.

The first gets half of the timeout, because abandoning it on a busy machine discards work; the others share the rest.
"""


class AdaptiveTimeout:
    """An adaptive timeout: the smoothed round-trip time plus 4 × its mean deviation, clamped to a range.

    This is TCP's estimator (RFC 6298, gains 1/8 and 1/4). Until the first measurement the timeout is `max_us`, whose
    default is slightly longer than the time within which a faculty always replies.
    """

    def __init__(self, min_us: int = 2_000_000, max_us: int = 12_000_000) -> None:
        if not 0 < min_us <= max_us:
            raise ValueError("the timeout's range must satisfy 0 < min_us <= max_us")
        self._min_us = min_us
        self._max_us = max_us
        self._smoothed_us: float | None = None
        self._deviation_us = 0.0

    @property
    def us(self) -> int:
        """The current timeout in µs."""
        if self._smoothed_us is None:
            return self._max_us
        return min(max(int(self._smoothed_us + 4 * self._deviation_us), self._min_us), self._max_us)

    def observe(self, round_trip_us: int) -> None:
        """Update the estimate with a measured round-trip time."""
        if self._smoothed_us is None:
            self._smoothed_us = float(round_trip_us)
            self._deviation_us = round_trip_us / 2
            return
        self._deviation_us += (abs(round_trip_us - self._smoothed_us) - self._deviation_us) / 4
        self._smoothed_us += (round_trip_us - self._smoothed_us) / 8

    def record_timeout(self) -> None:
        """Record a timeout, and fall back to the maximum until the next measurement."""
        self._smoothed_us = None
        self._deviation_us = 0.0


NOT_LET_IN: Final = "NOT_LET_IN"
"""Error code of a client-generated UNAVAILABLE result: the peer rejected the client's key."""


THERE_WITHIN_US: Final = 1_000_000
"""How long a client waits for a process to listen at the address before it gives up."""


class ProgramReply(NamedTuple):
    """The result of a request: the faculty's reply, or a client-generated connection or key error.

    `elapsed_us` is measured from the start of the first attempt.
    """

    res: Res
    elapsed_us: int
    attempts: int


class NoAnswer(NamedTuple):
    """The request timed out and its outcome is unknown. Retry with `transaction_id` to find it out."""

    transaction_id: str
    elapsed_us: int
    attempts: int


def random_request(random: Random, program: str, term: str | None = None) -> ProgramRequest:
    """Return a random request for 7–10 classrooms and 2–4 labs (requirement A3)."""
    return ProgramRequest(program, random.randint(*CLASSROOMS_DRAWN), random.randint(*LABS_DRAWN), term)


class RequestRetryState:
    """The retry state of one request. It uses no socket or clock.

    Every attempt sends the same `payload`, and the outcome updates `limit`. A transaction id is generated if the
    request has none, which makes retries idempotent. UNAVAILABLE after an unanswered attempt is reported as UNKNOWN.
    """

    def __init__(
        self, request: ProgramRequest, limit: AdaptiveTimeout, now_us: int, encoding: Encoding = Encoding.MSGPACK
    ) -> None:
        self.transaction_id = str(uuid4()) if request.transaction_id is None else request.transaction_id
        self.payload = wire.encode(request._replace(transaction_id=self.transaction_id), encoding)
        self._request = request
        self._timeout = limit
        self._timeout_us = limit.us
        self._started_us = now_us
        self._attempt_count = 0

    def next_attempt(self) -> int | None:
        """Start an attempt and return its deadline (in µs since boot), or None if no attempts are left."""
        if self._attempt_count == ATTEMPTS_MAX:
            return None
        self._attempt_count += 1
        first_attempt_us = self._timeout_us // 2
        return (
            self._started_us
            + first_attempt_us
            + (self._timeout_us - first_attempt_us) * (self._attempt_count - 1) // (ATTEMPTS_MAX - 1)
        )

    def on_payload(self, payload: bytes, now_us: int) -> ProgramReply | None:
        """Decode the reply to the current attempt. Return None if it has no result for this transaction."""
        for message in wire.decode_answers(payload).messages:
            if isinstance(message, Res) and message.transaction_id == self.transaction_id:
                elapsed_us = now_us - self._started_us
                self._timeout.observe(elapsed_us)
                response = self._mark_unknown_after_retry(message)
                return ProgramReply(response, elapsed_us, self._attempt_count)
        return None

    def _mark_unknown_after_retry(self, response: Res) -> Res:
        """Change the status UNAVAILABLE (not executed) to UNKNOWN (possibly executed) if there was an earlier attempt.

        UNAVAILABLE covers only the attempt it answers. An earlier one may have been accepted before the faculty
        restarted, or may still arrive.
        """
        if response.status != UNAVAILABLE or self._attempt_count == 1:
            return response
        reason = "an earlier attempt got no reply and may have been processed; retry with the same transaction id"
        return Res(
            response.transaction_id, UNKNOWN, None, f"{reason}; {response.reason}" if response.reason else reason
        )

    def key_rejected_result(self, sentence: str, now_us: int) -> ProgramReply:
        """Return the result for a rejected key, with `sentence` as the reason. The request was not sent."""
        response = Res(self.transaction_id, UNAVAILABLE, NOT_LET_IN, sentence)
        return ProgramReply(response, now_us - self._started_us, self._attempt_count)

    def not_reached_result(self, called: str, now_us: int) -> ProgramReply:
        """Return the result for a faculty that no attempt could connect to. The request was not sent."""
        self._timeout.record_timeout()
        return ProgramReply(
            not_reached_result(self.transaction_id, [called]), now_us - self._started_us, self._attempt_count
        )

    def give_up(self, now_us: int) -> NoAnswer:
        """Record a timeout and return the result for a request whose attempts all went unanswered."""
        self._timeout.record_timeout()
        return NoAnswer(self.transaction_id, now_us - self._started_us, self._attempt_count)


def ask(
    faculty: Principal,
    endpoint: str,
    request: ProgramRequest,
    limit: AdaptiveTimeout,
    *,
    context: Context,
    security: SocketSecurity,
    encoding: Encoding = Encoding.MSGPACK,
) -> ProgramReply | NoAnswer:
    """Send a request to `faculty` at `endpoint` and wait at most `limit.us` for the result, updating `limit`.

    The request is retried after UNKNOWN or a lost connection. Return UNAVAILABLE early, with code NOT_LET_IN if the
    faculty rejects the key of `security`, or NOT_REACHED if nothing is listening. NOT_REACHED is also returned at the
    timeout if no handshake ever succeeded.
    """
    with interruptible():
        wait_for_addresses([endpoint])
    started_us = read_clock().boot_us
    retry_state = RequestRetryState(request, limit, started_us, encoding)
    was_let_in = was_there = False
    unknown_reply = None
    while (until_us := retry_state.next_attempt()) is not None:
        there_by_us = None if was_there else started_us + THERE_WITHIN_US
        attempt_result = send_once(
            faculty,
            endpoint,
            retry_state.payload,
            until_us,
            context=context,
            security=security,
            there_by_us=there_by_us,
        )
        reply = (
            retry_state.on_payload(attempt_result.answer, attempt_result.ended_us)
            if attempt_result.answer is not None
            else None
        )
        if reply is not None and reply.res.status != UNKNOWN:
            return reply
        unknown_reply = reply or unknown_reply
        was_let_in |= attempt_result.was_let_in
        was_there |= attempt_result.was_there
        if attempt_result.is_refused and not was_let_in:
            reason = f"{faculty} at {endpoint} rejected this client's key; the request was not sent"
            return retry_state.key_rejected_result(reason, attempt_result.ended_us)
        if not was_there and attempt_result.ended_us >= started_us + THERE_WITHIN_US:
            break
    if not was_let_in:
        return retry_state.not_reached_result(f"{faculty} at {endpoint}", read_clock().boot_us)
    return unknown_reply or retry_state.give_up(read_clock().boot_us)
