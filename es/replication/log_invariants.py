"""Check the replication invariants of a committed log, independently of any application.

A valid log has one primary per epoch, epochs that never decrease, and a hash chain without gaps. To check the integrity
of the stored bytes instead, use `python -m es.log.verify`.
"""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from es.codec import Batch, LogEntry
from es.log.base import EMPTY
from es.log.chain_rules import find_link_error, head_of
from es.replication import events
from es.replication.events import EpochStarted


class BrokenRule(NamedTuple):
    """A violation of the rule named `rule` at event `seq`, described by `sentence`."""

    seq: int
    rule: str
    sentence: str


def check_history(batches: Iterable[Batch]) -> Iterator[BrokenRule]:
    """Yield every violation in a committed log, in order. `batches` must start at the beginning of the log."""
    checker = LogInvariantChecker()
    for batch in batches:
        yield from checker.check_batch(batch)


class LogInvariantChecker:
    """Check batch by batch that the hash chain is unbroken (I2) and that the epochs are valid (I1, I3)."""

    def __init__(self) -> None:
        self._head = EMPTY

    def check_batch(self, batch: Batch) -> Iterator[BrokenRule]:
        """Check the next batch and yield its violations."""
        if link_error := find_link_error(self._head, batch):
            yield BrokenRule(batch.first_seq, "chain", link_error)
        is_epoch_start = batch.epoch != self._head.epoch
        for entry in batch.entries:
            if is_epoch_start or entry.application == events.APPLICATION:
                yield from _check_entry(batch, entry, is_epoch_start=is_epoch_start and entry.offset == 0)
        self._head = head_of(batch)


def _check_entry(batch: Batch, entry: LogEntry, *, is_epoch_start: bool) -> Iterator[BrokenRule]:
    """Check that EpochStarted is the first event of an epoch, occurs only there, and names an in-sync primary."""
    seq = batch.first_seq + entry.offset
    is_epoch_started_event = entry.application == events.APPLICATION and entry.type == EpochStarted.__name__
    if is_epoch_started_event != is_epoch_start:
        problem = "does not begin with an EpochStarted event" if is_epoch_start else "has a second EpochStarted event"
        yield BrokenRule(seq, "epoch", f"epoch {batch.epoch} {problem}")
    elif is_epoch_started_event:
        event = events.decode_event(entry)
        assert isinstance(event, EpochStarted)
        if event.primary not in event.in_sync:
            yield BrokenRule(seq, "epoch", f"the primary of epoch {batch.epoch}, {event.primary}, is not in sync")
