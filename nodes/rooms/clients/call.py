"""One message to the primary, from its first attempt until its result. This module does no I/O."""

from collections.abc import Callable
from typing import Final, TypeAlias

from nodes.process.loop import read_clock
from nodes.rooms import wire
from nodes.rooms.wire.messages import NOT_RETRIED, RegistrarAnswer, Res, ServerRequest
from nodes.transport.encoding import Encoding
from projections.rooms.commands import Proposal

ROUND_US: Final = 1_000_000
"""How long an attempt may need. A handshake and a commit take a few milliseconds, and a failover half a second."""

FIRST_RETRY_US: Final = 20_000
PAUSE_S: Final = 0.1
"""The first and the longest pause before a server that refused a message is asked again."""

_PAUSE_US: Final = int(PAUSE_S * 1_000_000)
_BACKOFF_MAX: Final = 4
_TURN_MAX_US: Final = 100_000
"""A longer time between two turns of the connection's loop means that this process was not running."""

ServerAnswer: TypeAlias = RegistrarAnswer | Proposal


class PendingCall:
    """A request, and the state of its attempts at each server.

    `on_done` gets the primary's answer, UNAVAILABLE if the request was certainly not executed, or None if that is
    unknown. It runs in the connection's thread, and must neither block nor raise.

    waits_for_servers   keep trying while no server listens or accepts the key, instead of failing within a second
    retries_busy        retry after BUSY, instead of returning it
    is_timeout_paused   while it returns true, the request is sent as usual, but its time does not run out
    """

    def __init__(
        self,
        request: ServerRequest,
        within_us: int,
        on_done: Callable[[ServerAnswer | None], None],
        *,
        waits_for_servers: bool = False,
        retries_busy: bool = True,
        is_timeout_paused: Callable[[], bool] = lambda: False,
    ) -> None:
        self.request = request
        self.on_done = on_done
        self.waits_for_servers = waits_for_servers
        self.retries_busy = retries_busy
        self.encoded = wire.encode(request, Encoding.MSGPACK)
        self.started_us = read_clock().boot_us
        self.deadline_us = self.started_us + within_us
        self.refusals: dict[str, Res] = {}
        """The latest refusal of each server."""
        self.is_in_doubt = False
        """Whether a connection was lost before the reply to an attempt arrived."""
        self.retry_due_us: dict[str, int] = {}
        """When each server is asked again. A server that is not listed is asked at once."""
        self._backoff = 1
        self._is_timeout_paused = is_timeout_paused
        self._running_us, self._last_turn_us = 0, self.started_us

    def count_running_time(self, now_us: int) -> int:
        """Return the call's age without the pauses of this process. Call this in every turn of the loop."""
        if self._is_timeout_paused():
            self.deadline_us += now_us - self._last_turn_us
        else:
            self._running_us += min(now_us - self._last_turn_us, _TURN_MAX_US)
        self._last_turn_us = now_us
        return self._running_us

    def begin_attempt(self, server: str, now_us: int, retry_us: int) -> bool:
        """Return whether to send the request to a server now. It is sent again if no reply arrives in `retry_us`."""
        due_us = self.retry_due_us.get(server)
        if due_us is not None:
            if now_us < due_us:
                return False
            # A retry without time for its reply would turn a definite refusal into an unknown outcome.
            if now_us >= self.deadline_us - (_PAUSE_US if self.waits_for_servers else ROUND_US):
                return False
            if server not in self.refusals:  # the server may only be slow
                self._backoff = min(2 * self._backoff, _BACKOFF_MAX)
        self.retry_due_us[server] = now_us + self._backoff * retry_us
        return True

    def record_refusal(self, server: str, refusal: Res, now_us: int) -> None:
        """Record a server's refusal, and schedule a retry: the server may be about to become the primary."""
        self.refusals[server] = refusal
        pause_us = min(max((now_us - self.started_us) // 4, FIRST_RETRY_US), _PAUSE_US)
        self.retry_due_us[server] = self.deadline_us if refusal.code in NOT_RETRIED else now_us + pause_us
