"""An in-memory implementation of `EventLog`."""

from bisect import bisect_right
from collections.abc import Iterator
from operator import attrgetter

from es.codec import Batch
from es.log.base import EMPTY, EventLog, LogHead, LogWrite, NodeIdentity
from es.log.chain_rules import CachedLogState, head_of

_first_seq = attrgetter("first_seq")


class MemoryLog(EventLog):
    """An event log kept in memory, for tests and simulations. To simulate a restart, reuse the same object."""

    def __init__(self, identity: NodeIdentity) -> None:
        self._identity = identity
        self._cached_state = CachedLogState()
        # Appends modify this list in place, but a truncation replaces it. A reader on another thread takes the
        # reference once and never sees the list shrink.
        self._batches: list[Batch] = []
        self._bytes_used = 0

    @property
    def identity(self) -> NodeIdentity:
        return self._identity

    def head(self) -> LogHead:
        return self._cached_state.head

    def commit_seq(self) -> int:
        return self._cached_state.commit_seq

    def record(self, name: str) -> bytes | None:
        return self._cached_state.records.get(name)

    def write(self, write: LogWrite) -> LogHead:
        retained_batches = self._batches
        head = self._cached_state.head
        if write.truncate_after is not None and write.truncate_after < head.seq:
            retained_batches = retained_batches[: bisect_right(retained_batches, write.truncate_after, key=_first_seq)]
            head = head_of(retained_batches[-1]) if retained_batches else EMPTY
            assert head.seq == write.truncate_after, f"seq {write.truncate_after} is inside a batch"
        new_state = self._cached_state.after_write(write, head)
        if retained_batches is not self._batches:
            self._bytes_used = sum(len(batch.data) for batch in retained_batches)
            self._batches = retained_batches
        retained_batches.extend(write.batches)
        self._bytes_used += sum(len(batch.data) for batch in write.batches)
        self._cached_state = new_state
        return new_state.head

    def batch_at(self, seq: int) -> Batch | None:
        batches = self._batches
        index = bisect_right(batches, seq, key=_first_seq) - 1
        if index < 0 or batches[index].last_seq < seq:
            return None
        return batches[index]

    def batches(self, from_seq: int = 1) -> Iterator[Batch]:
        batches = self._batches
        from_seq = max(from_seq, 1)
        if from_seq > self._cached_state.head.seq:
            return
        index = bisect_right(batches, from_seq, key=_first_seq) - 1
        while index < len(batches):
            batch = batches[index]
            yield batch
            if self._batches is not batches:  # a truncation replaced the list
                batches = self._batches
                index = bisect_right(batches, batch.last_seq, key=_first_seq) - 1
            index += 1
            if index < len(batches) and batches[index].prev_hash != batch.hash:
                return  # the truncation replaced the batches being iterated

    def bytes_used(self) -> int:
        return self._bytes_used

    def close(self) -> None:
        """Do nothing: the log stays usable after closing."""
