"""Chain validation shared by all log implementations."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from es.codec import Batch, new_tuple
from es.log.base import EMPTY, LogHead, LogWrite


def head_of(batch: Batch) -> LogHead:
    """Return the `LogHead` (last sequence number, epoch, hash and time) of a log that ends with `batch`."""
    return new_tuple(LogHead, (batch.last_seq, batch.epoch, batch.hash, batch.ts_us))


def find_link_error(head: LogHead, batch: Batch) -> str | None:
    """Return the reason why `batch` cannot follow `head`, or None if it can (I2, I3, R13).

    Epochs and timestamps may repeat but must not decrease.
    """
    if batch.first_seq != head.seq + 1:
        return f"seq {batch.first_seq} follows seq {head.seq}"
    if batch.prev_hash != head.hash:
        return f"the batch at seq {batch.first_seq} has the wrong previous hash ({batch.prev_hash.hex()[:16]})"
    if batch.epoch < head.epoch:
        return f"the epoch decreases from {head.epoch} to {batch.epoch} at seq {batch.first_seq}"
    if batch.ts_us < head.ts_us:
        return f"the timestamp decreases from {head.ts_us} to {batch.ts_us} µs at seq {batch.first_seq}"
    return None


def head_after_append(head: LogHead, batches: Sequence[Batch]) -> LogHead:
    """Return the head after appending `batches`. Raise `AssertionError` if a batch does not continue the chain."""
    for batch in batches:
        link_error = find_link_error(head, batch)
        assert link_error is None, link_error
        head = head_of(batch)
    return head


class CachedLogState(NamedTuple):
    """The durable state that a log caches in memory: its head, commit point and records."""

    head: LogHead = EMPTY
    commit_seq: int = 0
    records: Mapping[str, bytes] = frozendict()

    def after_write(self, write: LogWrite, kept: LogHead) -> CachedLogState:
        """Return the cached state as it will be after `write`.

        `kept` is the end of the log after any truncation that the write requests, and before its batches are appended.
        Raise `AssertionError` if the write breaks the hash chain, removes committed batches (I4) or marks events as
        committed that the log does not contain.
        """
        assert kept.seq >= self.commit_seq, f"truncating to seq {kept.seq} below the commit point {self.commit_seq}"
        head = head_after_append(kept, write.batches)
        commit_seq = self.commit_seq if write.commit_seq is None else max(self.commit_seq, write.commit_seq)
        assert commit_seq <= head.seq, f"committing seq {commit_seq} past the head {head.seq}"
        records = {**self.records, **dict(write.records)} if write.records else self.records
        return CachedLogState(head, commit_seq, records)
