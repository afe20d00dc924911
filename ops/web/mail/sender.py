"""The background task that sends the notices, and records its position in the log.

The log is divided into ranges of events, and each recipient gets one message for each range. A range is fixed by its
first saved position, so an interface that takes over sends the same messages. A range without messages is not saved.
A refused message moves to this machine's `RetryQueue`, so that its range can end.
"""

import asyncio
import logging
import re
import threading
import time
from collections import Counter
from collections.abc import AsyncIterator, Callable
from concurrent.futures import Future
from contextlib import asynccontextmanager
from functools import partial
from itertools import batched
from pathlib import Path
from typing import Any, Final
from uuid import uuid4

from es.errors import LogInUse
from es.log.directory_lock import DirectoryLock
from nodes.config.cluster import ClusterConfig
from nodes.config.mail import MISSING_LANGUAGE, MailConfig, split_sender
from nodes.process.jobs import JobStatus
from nodes.rooms.clients.sender import Sender
from nodes.rooms.wire.messages import DirectoryRequest, RegistrarAnswer, Res
from ops.cluster.sign_in_codes import web_directory
from ops.config.directory import run_directory
from ops.web.forked_workers import ForkedWorkerPool
from ops.web.live.log_follower import LogFollower
from ops.web.mail.messages import draft_messages
from ops.web.mail.relay import Draft, MailError, MessageRefused, Relay, build_message
from ops.web.mail.retry_queue import OutgoingMessage, RetryQueue
from projections.rooms.commands import CONFLICT, INVALID
from projections.rooms.directory.events import MailPositionSaved
from projections.rooms.queries.notices import addressed_steps, may_affect_notices

SENT, REFUSED, NO_ADDRESS, EXPIRED = RESULTS = ("sent", "refused", "no_address", "expired")

EXPIRY_S: Final = 24 * 3_600
"""How long an unsent message is kept even if its meetings are over, or have no dates."""

SAVE_EVERY: Final = 20
"""The number of messages after which the position is saved, and so the most that a crash repeats."""

PATIENCE: Final = 10
"""The multiple of `quiet_ms` after which a range ends anyway, and the longest pause between retries."""

POLL_S: Final = 1.0
_EVENTS_PER_TURN: Final = 1_000
"""How many events are examined before the pages get a turn."""

_RETRIES_PER_CONNECTION: Final = 10
"""A relay ends a session that has too many refusals."""

_ADDRESS: Final = re.compile(r"[^\s<>]+@[\w.-]*\w")

_logger = logging.getLogger(__name__)


class _PositionLost(Exception):
    """Another interface has saved a position in the meantime."""


class MailSender:
    """Sends the mail while `run` runs. Other threads may read its public attributes."""

    _mail: MailConfig
    """The settings of the current attempt. An edit applies from the next one."""

    def __init__(self, config: ClusterConfig, directory: Path, follower: LogFollower) -> None:
        self._config = config
        self._follower = follower
        self._history = follower.history
        self._name = follower.primary.name
        self._lock_directory = run_directory(directory) / f"mail-{self._name}"
        self._workers = ForkedWorkerPool()
        self._queue = RetryQueue(web_directory(directory) / f"mail-{self._name}")
        self._retry_at_s = 0.0
        self._poll_s = POLL_S
        self.job = JobStatus()
        self._position_at_error: MailPositionSaved | None = None
        self.results: Counter[str] = Counter()
        self.errors = 0
        self._sent_seq = self._scanned_seq = 0
        """The end of the last finished range, and the last event after it that was examined."""
        self._next_range: tuple[int, int] | None = None
        """The first and last event so far of the range that follows the saved one."""
        self._saved_at_s = float("-inf")
        """When this process last saved a position (monotonic clock)."""

    @property
    def is_enabled(self) -> bool:
        mail = self._config.mail
        return mail is not None and mail.enabled

    @property
    def _quiet_s(self) -> float:
        return self._mail.quiet_ms / 1_000

    @property
    def oldest_unsent_s(self) -> float:
        """The age of the first event whose notices are not sent yet, or 0."""
        if not self.is_enabled:
            return 0.0
        if queued := self._queue.messages:
            return time.time() - queued[0].created_s
        position = self._saved_position()
        next_range = self._next_range
        if position is not None and not position.is_finished:
            return self._age_s(position.first_seq)
        if position is None or next_range is None or next_range[0] <= position.last_seq:
            return 0.0
        return self._age_s(next_range[0])

    async def run(self) -> None:
        """Run until cancelled."""
        lock, previous_mail = None, None
        try:
            while True:
                await asyncio.sleep(self._poll_s)
                mail = self._config.mail
                if mail is None or not mail.enabled:
                    continue
                if mail != previous_mail:  # the edit may have removed the cause of a failure
                    if previous_mail is not None and previous_mail.language is None:
                        self.job.failing = bool(self._queue.messages)
                    self._mail = previous_mail = mail
                    self._poll_s = min(POLL_S, self._quiet_s / 4)
                    self._retry_at_s = 0.0
                try:
                    # A second `aulario web` on this machine has the same name, so the lease would not exclude it.
                    if lock is None:
                        self._lock_directory.mkdir(parents=True, exist_ok=True)
                        lock = DirectoryLock(self._lock_directory)
                        self._queue.load()
                    if self._follower.has_caught_up():
                        await self._retry_if_due()
                        await self._advance()
                        await self._check_recovery()
                except LogInUse, _PositionLost:
                    pass  # another process is sending
                except Exception as error:
                    self.errors += 1
                    self._record_error(str(error))
                    _logger.warning("could not send mail: %s", error, exc_info=not isinstance(error, MailError))
                    await asyncio.sleep(self._quiet_s / 2)
        finally:
            if lock is not None:
                lock.release()

    async def _advance(self) -> None:
        """Send or continue one range, if one is due and no other interface is sending."""
        position = self._saved_position()
        if position is None:
            if self._follower.why_not_ready() is None:
                # Mail has just been turned on. Without a position, a restart would lose the notices since then.
                await self._save(self._new_position(self._history.seq, self._history.seq)._replace(is_finished=True))
            return
        if self._mail.language is None:
            raise MailError(f"mail.language {MISSING_LANGUAGE}")
        if position.is_finished:
            next_range = await self._find_next_range(position.last_seq)
            if next_range is None:
                return
            position = self._new_position(*next_range)
        if not self._may_send():
            return

        first_seq, last_seq = position.first_seq, position.last_seq
        drafts = await self._workers.call(
            partial(draft_messages, self._history, self._mail, first_seq, last_seq, self._config.web.people)
        )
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
        # Only release 0.4.0 leaves deferred recipients in a position.
        recipients = [each for each in drafts if each > position.recipient or each in position.deferred]
        age_s = self._age_s(position.last_seq)
        unsent = {each: drafts[each] for each in recipients if not _has_expired(drafts[each], age_s)}
        if recipients and not unsent:
            await self._save(position._replace(deferred=(), is_finished=True))
        else:
            # If the relay has just recovered, a person's earlier notices must arrive before the new one.
            addresses = {draft.address for draft in unsent.values()}
            await self._retry([message for message in self._queue.messages if message.draft.address in addresses])
            # Connect first, so that an interface that cannot reach the relay leaves the mail to another.
            async with self._connect() as relay:
                await self._send_messages(relay, position, unsent)
        self.results[EXPIRED] += len(recipients) - len(unsent)

    @asynccontextmanager
    async def _connect(self) -> AsyncIterator[Relay]:
        relay = await _call_in_thread(Relay, self._mail)
        try:
            yield relay
        except Exception:  # not after a cancellation, when a thread may still be using the connection
            await _call_in_thread(relay.close)
            raise
        await _call_in_thread(relay.close)

    async def _send_messages(self, relay: Relay, position: MailPositionSaved, drafts: dict[str, Draft]) -> None:
        """Try each recipient once, and save the range as finished."""
        await self._save_if_changed(position)
        created_s = self._history.ts_us(position.last_seq) / 1_000_000
        unsaved_count = 0
        try:
            for recipient, draft in drafts.items():
                is_lease_ending = time.monotonic() - self._saved_at_s >= 0.8 * self._mail.takeover_ms / 1_000
                if unsaved_count == SAVE_EVERY or is_lease_ending:
                    await self._save(position)
                    unsaved_count = 0
                if draft.address is None:
                    self._report_failure(recipient, "a requester's name gives no valid address; check mail.domain")
                    self.results[NO_ADDRESS] += 1
                else:
                    identity = position.cluster_id, position.first_seq, position.last_seq, recipient
                    await self._send_message(relay, OutgoingMessage(created_s, identity, draft))
                position = position._replace(recipient=max(position.recipient, recipient))
                unsaved_count += 1
        except MailError:
            await self._save_if_changed(position)
            raise
        await self._save(position._replace(deferred=(), is_finished=True))

    async def _send_message(self, relay: Relay, message: OutgoingMessage) -> None:
        """Send, drop or queue one message. Raises MailError."""
        try:
            await _call_in_thread(relay.send, build_message(self._mail, message.draft, message.identity))
        except MessageRefused as error:
            self._report_failure(str(message.draft.address), f"the relay answered {error}")
            if error.is_temporary or not error.blames_recipient:
                self.errors += 1
                await _call_in_thread(self._queue.add, message)
                return
            self.results[REFUSED] += 1
        else:
            self.job.record_success()
            self.job.failing = any(queued != message for queued in self._queue.messages)
            self.results[SENT] += 1
        self._queue.discard(message)

    def _report_failure(self, recipient: str, reason: str) -> None:
        _logger.warning("could not send mail to %s: %s", recipient, reason)
        self._record_error(reason)

    def _record_error(self, reason: str) -> None:
        """Record an error without recipients' addresses, because the status needs no sign-in."""
        _, sender = split_sender(self._mail.sender)
        self.job.record_error(_ADDRESS.sub(lambda match: sender if match[0] == sender else "RECIPIENT", reason))
        self._position_at_error = self._saved_position()

    async def _check_recovery(self) -> None:
        """End the warning if another interface has sent mail since the error, and this one can reach the relay.

        An outage of the relay fails on every interface, but afterwards only one of them has anything to send.
        """
        position = self._saved_position()
        if not self.job.failing or self._queue.messages or position is None or position == self._position_at_error:
            return
        # A range that expired unsent has no recipient.
        if position.sender != self._name and position.is_finished and position.recipient:
            async with self._connect():
                self.job.failing = False

    async def _retry_if_due(self) -> None:
        for message in self._queue.messages:
            if _has_expired(message.draft, time.time() - message.created_s):
                self.results[EXPIRED] += 1
                self._queue.discard(message)
        if self._queue.messages and time.monotonic() >= self._retry_at_s:
            # The longer a refusal has lasted, the less often the relay is asked.
            age_s = time.time() - self._queue.messages[0].created_s
            pause_s = min(max(age_s / 4, self._quiet_s / 2), PATIENCE * self._quiet_s)
            try:
                await self._retry(self._queue.messages)
            finally:
                self._retry_at_s = time.monotonic() + pause_s

    async def _retry(self, messages: list[OutgoingMessage]) -> None:
        for chunk in batched(messages, _RETRIES_PER_CONNECTION):
            async with self._connect() as relay:
                for message in chunk:
                    await self._send_message(relay, message)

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
        primary = self._follower.primary
        return Sender(self._config, direct=primary.client).send(request, primary.principal)

    def _saved_position(self) -> MailPositionSaved | None:
        position = self._history.directory.mail_position
        return position if position is not None and position.cluster_id == self._config.cluster_id else None

    def _new_position(self, first_seq: int, last_seq: int) -> MailPositionSaved:
        return MailPositionSaved(self._config.cluster_id, self._name, self._mail.takeover_ms, first_seq, last_seq)

    def _age_s(self, seq: int) -> float:
        return max(0.0, time.time() - self._history.ts_us(seq) / 1_000_000)


def _has_expired(draft: Draft, age_s: float) -> bool:
    return age_s > max(EXPIRY_S, draft.relevant_for_s)


async def _call_in_thread[Result](function: Callable[..., Result], *arguments: Any) -> Result:
    """Like `asyncio.to_thread`, but with a daemon thread, so that a silent relay cannot delay a shutdown."""
    future: Future[Result] = Future()
    future.set_running_or_notify_cancel()

    def call() -> None:
        try:
            future.set_result(function(*arguments))
        except Exception as error:  # noqa: BLE001 - raised in the caller
            future.set_exception(error)

    threading.Thread(target=call, name="mail", daemon=True).start()
    return await asyncio.wrap_future(future)
