"""A node's hash chain of batches: the durable log plus its most recent batches in memory."""

from collections import deque
from collections.abc import Iterator

from es.codec import GENESIS_HASH, Batch, BatchStamp
from es.limits import FETCH_BATCHES_MAX, FETCH_BYTES_MAX
from es.log.base import EMPTY, EventLog, LogHead
from es.log.chain_rules import head_of


class BatchChain:
    """A single view of a node's batches, both those on disk and those that are still being written.

    `head` is the end of the chain, including unfinished writes. `durable` is the end of the fsynced part; the owner
    advances it.

    `recent` caches the batches after min(durable, committed), so that repairing a backup and applying events need not
    wait for the disk. The caller of `append` must limit its length (TAIL_BATCHES_MAX).
    """

    def __init__(self, log: EventLog) -> None:
        self.log = log
        self.head = self.durable = log.head()
        self.recent: deque[Batch] = deque()
        self._recent_by_last_seq: dict[int, Batch] = {}

    def append(self, batch: Batch) -> None:
        """Append a batch in memory only. The caller must also request that it be written to disk."""
        self.recent.append(batch)
        self._recent_by_last_seq[batch.last_seq] = batch
        self.head = head_of(batch)

    def truncate_after(self, seq: int) -> None:
        """Discard the batches after event `seq` in memory only (R8).

        `seq` must be the last event of a batch. The caller must also request that the log on disk be truncated.
        """
        hash_ = self.hash_at(seq)
        assert hash_ is not None, "a chain can only be truncated between batches"
        while self.recent and self.recent[-1].last_seq > seq:
            del self._recent_by_last_seq[self.recent.pop().last_seq]
        last_batch = self._batch_ending_at(seq)
        self.head = head_of(last_batch) if last_batch is not None else EMPTY
        if self.durable.seq > seq:
            self.durable = self.head

    def evict_committed(self, committed_seq: int) -> None:
        """Evict batches that are both durable and committed from memory."""
        evictable_seq = min(self.durable.seq, committed_seq)
        recent = self.recent
        while recent and recent[0].last_seq <= evictable_seq:
            del self._recent_by_last_seq[recent.popleft().last_seq]

    def hash_at(self, seq: int) -> bytes | None:
        """Return the hash of the batch that ends exactly at `seq`, or None. For 0, return the genesis hash."""
        if seq == self.head.seq:
            return self.head.hash
        if seq == 0:
            return GENESIS_HASH
        batch = self._batch_ending_at(seq)
        return None if batch is None else batch.hash

    def boundary_at_or_before(self, seq: int) -> LogHead:
        """Return the last batch boundary at or before event `seq`."""
        if seq >= self.head.seq:
            return self.head
        batch = self.batch_at(seq) if seq > 0 else None
        if batch is not None and batch.last_seq > seq:
            batch = self.batch_at(batch.first_seq - 1) if batch.first_seq > 1 else None
        return EMPTY if batch is None else head_of(batch)

    def batch_at(self, seq: int) -> Batch | None:
        """Return the batch that contains event `seq`, whether durable or not, or None."""
        if self._is_in_memory(seq):
            return next((batch for batch in reversed(self.recent) if batch.first_seq <= seq <= batch.last_seq), None)
        return self.log.batch_at(seq)

    def stamp_at(self, seq: int) -> BatchStamp | None:
        """Return the epoch, sequence range and hash of the committed batch that contains event `seq`."""
        if self._is_in_memory(seq):
            batch = self.batch_at(seq)
            return None if batch is None else batch.stamp
        return self.log.stamp_at(seq)

    def batches_after(self, seq: int) -> Iterator[Batch]:
        """Yield the batches after event `seq` in order, first from the log and then from memory."""
        if not self.recent or seq + 1 < self.recent[0].first_seq:
            first_in_memory_seq = self.recent[0].first_seq if self.recent else self.head.seq + 1
            for batch in self.log.batches(seq + 1):
                # From here on, the disk may still hold batches that a pending truncation will remove.
                if batch.first_seq >= first_in_memory_seq:
                    break
                yield batch
        yield from [batch for batch in self.recent if batch.first_seq > seq]

    def encoded_batches_after(self, seq: int) -> tuple[bytes, ...]:
        """Return the encoded batches after event `seq`, to send to a backup that is catching up.

        The result is limited by FETCH_BATCHES_MAX and FETCH_BYTES_MAX, but includes at least one batch if any exists.
        """
        encoded_batches: list[bytes] = []
        size = 0
        for batch in self.batches_after(seq):
            size += len(batch.data)
            if encoded_batches and (size > FETCH_BYTES_MAX or len(encoded_batches) == FETCH_BATCHES_MAX):
                break
            encoded_batches.append(batch.data)
        return tuple(encoded_batches)

    def _batch_ending_at(self, seq: int) -> Batch | None:
        if self._is_in_memory(seq):
            return self._recent_by_last_seq.get(seq)
        batch = self.log.batch_at(seq) if seq > 0 else None
        return batch if batch is not None and batch.last_seq == seq else None

    def _is_in_memory(self, seq: int) -> bool:
        """Return whether event `seq` must be looked up in memory rather than on disk.

        The disk lags behind memory: it may lack the newest batches, or still hold batches that have been discarded.
        """
        return seq > self.head.seq or (bool(self.recent) and seq >= self.recent[0].first_seq)
