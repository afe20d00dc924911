"""The background task that sends the notices, and records its position in the log.

The log is divided into ranges of events, and each recipient gets one message for each range. A range is fixed by its
first saved position, so an interface that takes over sends the same messages. A range without messages is not saved.
"""

from __future__ import annotations

import asyncio
import logging
import threading
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import Future
from functools import partial
from pathlib import Path
from typing import Any, Final, TypeVar
from uuid import uuid4

from es.errors import LogInUse
from es.log.directory_lock import DirectoryLock
from nodes.config.cluster import ClusterConfig
from nodes.config.mail import MailConfig
from nodes.rooms.client.sender import Sender
from nodes.rooms.wire.messages import DirectoryRequest
from nodes.rooms.wire.schema import RegistrarAnswer, Res
from ops.config.directory import run_directory
from ops.web.forked_workers import ForkedWorkerPool
from ops.web.live.log_follower import LogFollower
from ops.web.mail.messages import draft_messages
from ops.web.mail.relay import Draft, MailError, MessageRefused, Relay, build_message
from projections.rooms.commands import CONFLICT, INVALID
from projections.rooms.directory.commands import NOT_ACTIVATED_REASON
from projections.rooms.directory.events import MAIL_DEFERRED_MAX, MailPositionSaved
from projections.rooms.directory.format_levels import MOMENTS_LEVEL
from projections.rooms.queries.notices import addressed_steps, may_affect_notices

SENT, REFUSED, NO_ADDRESS, EXPIRED = RESULTS = ("sent", "refused", "no_address", "expired")

EXPIRY_S: Final = 24 * 3_600
SAVE_EVERY: Final = 20
"""The number of messages after which the position is saved, and so the most that a crash repeats."""

PATIENCE: Final = 10
"""The multiple of `quiet_ms` after which a range ends anyway, and a deferred recipient is given up."""

POLL_S: Final = 1.0
_EVENTS_PER_TURN: Final = 1_000
"""How many events are examined before the pages get a turn."""

_Result = TypeVar("_Result")
_logger = logging.getLogger(__name__)


class _PositionLost(Exception):
    """Another interface has saved a position in the meantime."""


class MailSender:
    """Sends the mail while `run` runs. Other threads may read `results`, `errors` and `oldest_unsent_s`."""

    def __init__(self, config: ClusterConfig, mail: MailConfig, directory: Path, follower: LogFollower) -> None:
        self._config, self._mail, self._follower, self._history = config, mail, follower, follower.history
        self._name = follower.primary.name
        self._lock_directory = run_directory(directory) / f"mail-{self._name}"
        self._workers = ForkedWorkerPool()
        self._quiet_s = mail.quiet_ms / 1_000
        self._poll_s = min(POLL_S, self._quiet_s / 4)
        self.results: Counter[str] = Counter()
        self.errors = 0
        self._sent_seq = self._scanned_seq = 0
        """The end of the last finished range, and the last event after it that was examined."""
        self._next_range: tuple[int, int] | None = None
        """The first and last event so far of the range that follows the saved one."""
        self._saved_at_s = float("-inf")
        """When this process last saved a position (monotonic clock)."""
        self._deferred_since_s: dict[tuple[object, ...], float] = {}
        """When the relay first refused each message that is still being retried."""

    @property
    def oldest_unsent_s(self) -> float:
        """The age of the first event whose notices are not sent yet, or 0."""
        position, next_range = self._saved_position(), self._next_range
        if position is not None and not position.is_finished:
            return self._age_s(position.first_seq)
        if position is None or next_range is None or next_range[0] <= position.last_seq:
            return 0.0
        return self._age_s(next_range[0])

    async def run(self) -> None:
        """Run until cancelled."""
        lock = None
        try:
            while True:
                await asyncio.sleep(self._poll_s)
                try:
                    # A second `aulario web` on this machine has the same name, so the lease would not exclude it.
                    if lock is None:
                        self._lock_directory.mkdir(parents=True, exist_ok=True)
                        lock = DirectoryLock(self._lock_directory)
                    if self._follower.has_caught_up():
                        await self._advance()
                except (LogInUse, _PositionLost):
                    pass  # another process is sending
                except Exception as error:
                    self.errors += 1
                    _logger.warning("could not send mail: %s", error, exc_info=not isinstance(error, MailError))
                    await asyncio.sleep(self._quiet_s / 2)
        finally:
            if lock is not None:
                lock.release()

    async def _advance(self) -> None:
        """Send or continue one range, if one is due and no other interface is sending."""
        if self._history.directory.format_level < MOMENTS_LEVEL:
            raise MailError(NOT_ACTIVATED_REASON)
        position = self._saved_position()
        if position is None:
            if self._follower.why_not_ready() is None:
                # Mail has just been turned on. Without a position, a restart would lose the notices since then.
                await self._save(self._new_position(self._history.seq, self._history.seq)._replace(is_finished=True))
            return
        if position.is_finished:
            next_range = await self._find_next_range(position.last_seq)
            if next_range is None:
                return
            position = self._new_position(*next_range)
        if not self._may_send():
            return

        first_seq, last_seq = position.first_seq, position.last_seq
        drafts = await self._workers.call(partial(draft_messages, self._history, self._mail, first_seq, last_seq))
        saved = self._saved_position()
        if not drafts and saved is not None and saved.is_finished:
            self._next_range = None
            return
        await self._send_range(position._replace(sender=self._name, lease_ms=self._mail.takeover_ms), drafts)

    async def _find_next_range(self, sent_seq: int) -> tuple[int, int] | None:
        """Examine the new events, and return the range after event `sent_seq` once it has ended."""
        history = self._history
        if sent_seq != self._sent_seq:
            self._sent_seq, self._scanned_seq, self._next_range = sent_seq, sent_seq, None
        while self._scanned_seq < history.seq:
            seq = self._scanned_seq + 1
            if self._next_range is None:
                if any(addressed_steps(history, seq)):
                    self._next_range = seq, seq
            elif self._has_range_ended(self._next_range, history.ts_us(seq)):
                return self._next_range
            elif may_affect_notices(history, seq):  # also a recipient's own action, such as a withdrawal
                self._next_range = self._next_range[0], seq
            self._scanned_seq = seq
            if seq % _EVENTS_PER_TURN == 0:
                await asyncio.sleep(0)
        if self._next_range is not None and self._has_range_ended(self._next_range, time.time_ns() // 1_000):
            return self._next_range
        return None

    def _has_range_ended(self, seqs: tuple[int, int], now_us: int) -> bool:
        first_us, last_us = map(self._history.ts_us, seqs)
        quiet_us = 1_000 * self._mail.quiet_ms
        return now_us >= min(last_us + quiet_us, first_us + PATIENCE * quiet_us)

    def _may_send(self) -> bool:
        """Return whether the primary is likely to accept a position from this interface."""
        directory = self._history.directory
        is_own_lease = directory.mail_position is not None and directory.mail_position.sender == self._name
        is_free = is_own_lease or time.time_ns() // 1_000 >= directory.mail_lease_end_us
        return is_free and self._follower.why_not_ready() is None

    async def _send_range(self, position: MailPositionSaved, drafts: dict[str, Draft]) -> None:
        remaining = [recipient for recipient in drafts if recipient > position.recipient]
        position = position._replace(deferred=tuple(each for each in position.deferred if each in drafts))
        if self._age_s(position.last_seq) > EXPIRY_S:
            await self._save(position._replace(deferred=(), is_finished=True))
            self.results[EXPIRED] += len(remaining) + len(position.deferred)
            return

        # Connect first, so that an interface that cannot reach the relay leaves the mail to another.
        relay = await _call_in_thread(Relay, self._mail)
        try:
            position = await self._send_messages(relay, position, drafts, [*remaining, *position.deferred])
        except Exception:  # not after a cancellation, when a thread may still be using the connection
            await _call_in_thread(relay.close)
            raise
        await _call_in_thread(relay.close)
        if not position.is_finished:
            await asyncio.sleep(self._quiet_s / 2)

    async def _send_messages(
        self, relay: Relay, position: MailPositionSaved, drafts: dict[str, Draft], recipients: list[str]
    ) -> MailPositionSaved:
        """Try each recipient once, and return the position that was saved afterwards."""
        if position != self._saved_position():
            await self._save(position)
        unsaved_count = 0
        try:
            for recipient in recipients:
                if recipient not in position.deferred and len(position.deferred) == MAIL_DEFERRED_MAX:
                    continue  # the next attempt returns to this recipient
                is_lease_ending = time.monotonic() - self._saved_at_s >= 0.8 * self._mail.takeover_ms / 1_000
                if unsaved_count == SAVE_EVERY or is_lease_ending:
                    await self._save(position)
                    unsaved_count = 0
                is_done = await self._send_message(relay, position, recipient, drafts[recipient])
                deferred = set(position.deferred) - {recipient} if is_done else {*position.deferred, recipient}
                last_recipient = max(position.recipient, recipient)
                position = position._replace(recipient=last_recipient, deferred=tuple(sorted(deferred)))
                unsaved_count += 1
        except MailError:
            await self._save_if_changed(position)
            raise
        is_finished = not position.deferred and position.recipient >= max(drafts, default="")
        position = position._replace(is_finished=is_finished)
        await self._save_if_changed(position)
        return position

    async def _send_message(self, relay: Relay, position: MailPositionSaved, recipient: str, draft: Draft) -> bool:
        """Send one message and count its result. Return False if it must be tried again. Raises MailError."""
        identity = position.cluster_id, position.first_seq, position.last_seq, recipient
        result = NO_ADDRESS
        if draft.address is None:
            _logger.warning("could not send mail to %s: the name gives no valid address; check mail.domain", recipient)
        else:
            try:
                await _call_in_thread(relay.send, build_message(self._mail, draft, identity))
                result = SENT
            except MessageRefused as error:
                since_s = self._deferred_since_s.setdefault(identity, time.monotonic())
                if error.is_temporary and time.monotonic() - since_s < PATIENCE * self._quiet_s:
                    return False
                _logger.warning("could not send mail to %s: the relay answered %s", draft.address, error)
                result = REFUSED
        self._deferred_since_s.pop(identity, None)
        self.results[result] += 1
        return True

    async def _save_if_changed(self, position: MailPositionSaved) -> None:
        if position != self._saved_position():
            await self._save(position)

    async def _save(self, position: MailPositionSaved) -> None:
        """Log a position and wait until the history has it. Raises _PositionLost.

        This outlasts a failover, because giving up would repeat the messages since the last position.
        """
        while True:
            began_s = time.monotonic()
            answer = await _call_in_thread(self._ask_primary, position)
            assert isinstance(answer, Res)
            if answer.code == CONFLICT:
                raise _PositionLost
            if answer.status == INVALID:
                raise MailError(f"the primary refused the position: {answer.reason}")
            if answer.receipt is not None:
                break
            await asyncio.sleep(self._poll_s)
        self._saved_at_s = began_s
        self._follower.record_receipt(answer.receipt)
        while self._history.seq < answer.receipt.seq:
            await self._follower.wait_for_seq(answer.receipt.seq)

    def _ask_primary(self, position: MailPositionSaved) -> RegistrarAnswer:
        request = DirectoryRequest(str(uuid4()), position)
        return Sender(self._config).send(request, self._follower.primary.principal)

    def _saved_position(self) -> MailPositionSaved | None:
        position = self._history.directory.mail_position
        return position if position is not None and position.cluster_id == self._config.cluster_id else None

    def _new_position(self, first_seq: int, last_seq: int) -> MailPositionSaved:
        return MailPositionSaved(self._config.cluster_id, self._name, self._mail.takeover_ms, first_seq, last_seq)

    def _age_s(self, seq: int) -> float:
        return max(0.0, time.time() - self._history.ts_us(seq) / 1_000_000)


async def _call_in_thread(function: Callable[..., _Result], *arguments: Any) -> _Result:
    """Like `asyncio.to_thread`, but with a daemon thread, so that a silent relay cannot delay a shutdown."""
    future: Future[_Result] = Future()
    future.set_running_or_notify_cancel()

    def call() -> None:
        try:
            future.set_result(function(*arguments))
        except Exception as error:  # noqa: BLE001 - raised in the caller
            future.set_exception(error)

    threading.Thread(target=call, name="mail", daemon=True).start()
    return await asyncio.wrap_future(future)
