"""Check the replication invariants of a committed log, independently of any application.

A valid log has one primary per epoch, epochs that never decrease, and a hash chain without gaps. To check the integrity
of the stored bytes instead, use `python -m es.log.verify`.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from es.codec import Batch, LogEntry
from es.log.base import EMPTY
from es.log.chain_rules import broken_link, head_of
from es.replication import events
from es.replication.events import EpochStarted


class BrokenRule(NamedTuple):
    """A violation of the rule named `rule` at event `seq`, described by `sentence`."""

    seq: int
    rule: str
    sentence: str


def check_history(batches: Iterable[Batch]) -> Iterator[BrokenRule]:
    """Yield every violation in a committed log, in order. `batches` must start at the beginning of the log."""
    history = LogInvariantChecker()
    for batch in batches:
        yield from history.broken_by(batch)


class LogInvariantChecker:
    """Check batch by batch that the hash chain is unbroken (I2) and that the epochs are valid (I1, I3)."""

    def __init__(self) -> None:
        self._head = EMPTY

    def broken_by(self, batch: Batch) -> Iterator[BrokenRule]:
        """Check the next batch and yield its violations."""
        if broken := broken_link(self._head, batch):
            yield BrokenRule(batch.first_seq, "chain", broken)
        begins = batch.epoch != self._head.epoch
        for entry in batch.entries:
            yield from _check_entry(batch, entry, begins=begins and entry.offset == 0)
        self._head = head_of(batch)


def _check_entry(batch: Batch, entry: LogEntry, *, begins: bool) -> Iterator[BrokenRule]:
    """Check that EpochStarted is the first event of an epoch, occurs only there, and names an in-sync primary."""
    seq = batch.first_seq + entry.offset
    starts = entry.application == events.APPLICATION and entry.type == EpochStarted.__name__
    if starts != begins:
        problem = "does not begin with an EpochStarted event" if begins else "has a second EpochStarted event"
        yield BrokenRule(seq, "epoch", f"epoch {batch.epoch} {problem}")
    elif starts:
        started = events.read(entry)
        assert isinstance(started, EpochStarted)
        if started.primary not in started.in_sync:
            yield BrokenRule(seq, "epoch", f"the primary of epoch {batch.epoch}, {started.primary}, is not in sync")
