"""Decide when a server signs a checkpoint. This module does no I/O."""

from typing import Final, NamedTuple

from es.log.base import EMPTY, LogHead

SPACING_EVENTS: Final = 1_000
"""A batch that crosses a multiple of this is signed immediately, and its checkpoint is kept permanently."""

DELAY_US: Final = 1_000_000
"""The maximum time for which a committed event stays unsigned on a node that is in sync."""

INTERVAL_US: Final = 100_000
"""The minimum time between signatures, which keeps their cost far below one percent of a core."""


class DueCheckpoint(NamedTuple):
    """A log head (event number and hash) to sign. If `is_permanent`, the checkpoint also goes into the history file."""

    head: LogHead
    is_permanent: bool


class CheckpointSchedule:
    """Track which committed events still need a signature.

    `signed` is the log's newest checkpoint and `kept` the last one in the server's history file; each is EMPTY if there
    is none.
    """

    def __init__(self, signed: LogHead = EMPTY, last_permanent: LogHead = EMPTY) -> None:
        self._signed_head = signed
        self._last_permanent_head = last_permanent
        self._committed_head = signed
        self._unsigned_since_us = 0
        self._last_signed_us = -INTERVAL_US

    def on_commit(self, head: LogHead, now_us: int) -> None:
        """Record that the log has committed up to `head`, the end of a batch."""
        if head.seq <= self._committed_head.seq:
            return
        if self._committed_head == self._signed_head:
            self._unsigned_since_us = now_us
        self._committed_head = head

    def mark_all_unsigned(self, now_us: int) -> None:
        """Treat the whole log as unsigned, because the signing key has changed."""
        self._signed_head = self._last_permanent_head = EMPTY
        self._unsigned_since_us = now_us

    def due_us(self, durable_seq: int) -> int | None:
        """Return when the next signature is due, in µs since boot, or None until more events are committed or durable.

        Only locally durable events are signed: a node that is not in sync may learn of a commit before its own disk has
        the batch.
        """
        if self._committed_head == self._signed_head or self._committed_head.seq > durable_seq:
            return None
        at_us = self._unsigned_since_us if self._is_permanent() else self._unsigned_since_us + DELAY_US
        return max(at_us, self._last_signed_us + INTERVAL_US)

    def take_due_checkpoint(self, durable_seq: int, now_us: int, *, last: bool = False) -> DueCheckpoint | None:
        """Return the log head to sign now, if any, and mark it as signed.

        With `last` (at shutdown), do not wait until due.
        """
        due_us = self.due_us(durable_seq)
        if due_us is None or (now_us < due_us and not last):
            return None
        due_checkpoint = DueCheckpoint(self._committed_head, self._is_permanent())
        self._signed_head, self._last_signed_us = self._committed_head, now_us
        if due_checkpoint.is_permanent:
            self._last_permanent_head = self._committed_head
        return due_checkpoint

    def _is_permanent(self) -> bool:
        newest, last_permanent = self._committed_head, self._last_permanent_head
        return (
            newest.epoch > last_permanent.epoch or newest.seq // SPACING_EVENTS > last_permanent.seq // SPACING_EVENTS
        )
