"""A simulated disk with durable and in-flight writes and several failure modes."""

import random
from collections import deque

from es.codec import Batch, decode_batch, is_canonical
from es.errors import RemoteProtocolError
from es.log.base import EMPTY, LogWrite, NodeIdentity
from es.log.chain_rules import find_link_error, head_of
from es.log.memory import MemoryLog


class CorruptibleLog(MemoryLog):
    """An in-memory log whose stored bytes can be corrupted."""

    def copy(self) -> CorruptibleLog:
        """Return an independent copy of the log."""
        duplicate = CorruptibleLog(self.identity)
        duplicate._cached_state = self._cached_state
        duplicate._batches = list(self._batches)
        duplicate._bytes_used = self._bytes_used
        return duplicate

    def holds(self, batch: Batch) -> bool:
        """Return whether the log contains exactly this batch."""
        stored_batch = self.batch_at(batch.last_seq)
        return stored_batch is not None and stored_batch.hash == batch.hash

    def flip_bit(self, draw: random.Random) -> bool:
        """Flip one random bit in a stored batch. Return False if the log is empty."""
        if not self._batches:
            return False
        index = draw.randrange(len(self._batches))
        data = bytearray(self._batches[index].data)
        data[draw.randrange(len(data))] ^= 1 << draw.randrange(8)
        self._batches[index] = self._batches[index]._replace(data=bytes(data))
        return True

    def find_damage(self) -> str | None:
        """Verify the stored bytes as `es.log.verify` does, and return the first problem or None."""
        head = EMPTY
        for stored_batch in self._batches:
            try:
                batch = decode_batch(stored_batch.data)
            except RemoteProtocolError as error:
                return f"after seq {head.seq}: {error}"
            if (link_error := find_link_error(head, batch)) or not is_canonical(batch):
                return link_error or f"the batch at seq {batch.first_seq} is not encoded canonically"
            head = head_of(batch)
        return None if head == self.head() else f"the chain does not end at seq {self.head().seq}"


class SimulatedDisk:
    """A node's disk, which survives process restarts. Times are simulation times in µs.

    `log` is the content that a process reads, and `under_way` holds writes not yet reported as durable. A lying disk
    reports writes as durable while they are only cached; a power loss then keeps only a prefix of them.
    """

    def __init__(self, cluster_id: str, node: str) -> None:
        self.cluster_id = cluster_id
        self.node = node
        self.incarnations = 0
        self.replaced: tuple[CorruptibleLog, ...] = ()
        """The logs that earlier incarnations had reported as durable."""
        self.log = self._empty_log()
        self._reset()

    def replace(self) -> None:
        """Replace the disk with an empty one that has a new id (incarnation)."""
        self.replaced = (*self.replaced, *self._logs_reported_durable())
        self.log = self._empty_log()
        self._reset()

    def _empty_log(self) -> CorruptibleLog:
        self.incarnations += 1
        return CorruptibleLog(NodeIdentity(self.cluster_id, self.node, f"{self.node}{self.incarnations}"))

    def _reset(self) -> None:
        self.under_way: deque[tuple[int, LogWrite]] = deque()
        self.free_us = 0
        self.fails_next = False
        self.failing_until_us = 0
        self.refused = ""
        """Why no process may start on this disk (damage or lost writes), or empty."""
        self.rotten = False
        self.forgotten: CorruptibleLog | None = None
        """The log as reported durable just before the disk last lost writes, or None if it never did."""
        self._fake_fsync_until_us = 0
        self._flushed_log: CorruptibleLog | None = None
        self._cached_writes: list[LogWrite] = []

    @property
    def has_lost_writes(self) -> bool:
        """Whether the disk has lost writes that it had reported as durable."""
        return self.forgotten is not None

    def has_reported_durable(self, batch: Batch, or_before: bool) -> bool:
        """Return whether the disk reports this batch as durable, or did so before it lost writes.

        With `or_before`, also check the node's earlier disks, which have since been replaced. The primary may still
        count an acknowledgement that such a disk sent before it was replaced.
        """
        return any(log.holds(batch) for log in (*self._logs_reported_durable(), *(self.replaced if or_before else ())))

    def _logs_reported_durable(self) -> tuple[CorruptibleLog, ...]:
        return (self.log,) if self.forgotten is None else (self.log, self.forgotten)

    # -- writes

    def write(self, write: LogWrite, now_us: int) -> None:
        """Apply a write that will be reported as durable. While `fake_fsync` is in effect, the write is only cached."""
        if now_us < self._fake_fsync_until_us:
            if self._flushed_log is None:
                self._flushed_log = self.log.copy()
            self._cached_writes.append(write)
        elif self._flushed_log is not None:
            self._flushed_log = None
            self._cached_writes = []
        self.log.write(write)

    def should_fail_write(self, now_us: int) -> bool:
        """Return whether the write now completing fails, consuming a one-time failure."""
        is_failing = self.fails_next or now_us < self.failing_until_us
        self.fails_next = False
        return is_failing

    def is_healthy(self, now_us: int) -> bool:
        """Return whether the disk is idle and no write failure is scheduled."""
        return self.free_us <= now_us and not self.fails_next and now_us >= self.failing_until_us

    def is_intact(self, now_us: int) -> bool:
        """Return whether the disk has, and will keep, every write that it has reported as durable."""
        is_lying = now_us < self._fake_fsync_until_us or bool(self._cached_writes)
        return not (is_lying or self.rotten or self.refused or self.has_lost_writes)

    @property
    def unflushed_write_count(self) -> int:
        """The number of writes that a power loss could undo: those in flight and those falsely reported as durable."""
        return len(self._cached_writes) + len(self.under_way)

    def lose_power(self, kept: int) -> None:
        """Simulate a power loss that keeps only the first `kept` of the writes that are not yet really durable."""
        unflushed_writes = [*self._cached_writes, *(write for _, write in self.under_way)]
        if self._flushed_log is not None:
            if kept < len(self._cached_writes):
                self.forgotten = self.log
            self.log = self._flushed_log
        for write in unflushed_writes[:kept]:
            self.log.write(write)
        self._fake_fsync_until_us, self._flushed_log, self._cached_writes = 0, None, []
        self.under_way.clear()

    def count_surviving_writes(self, reached: int) -> int:
        """Return how many unflushed writes survive a write failure: all cached ones, plus `reached` in-flight ones."""
        return len(self._cached_writes) + reached

    # -- failures

    def fake_fsync(self, until_us: int) -> None:
        """Report writes as durable without flushing them, until `until_us`."""
        self._fake_fsync_until_us = until_us

    def corrupt_bit(self, draw: random.Random) -> bool:
        """Flip a stored bit, which goes unnoticed until the next start. Return whether the disk is now corrupt."""
        self.rotten = self.log.flip_bit(draw) or self.rotten
        return self.rotten

    def recover(self) -> None:
        """Clear all scheduled failures and flush the cached writes."""
        self.fails_next, self.failing_until_us = False, 0
        self._fake_fsync_until_us, self._flushed_log, self._cached_writes = 0, None, []

    def startup_error(self) -> str:
        """Return why a process would refuse to start on this disk, or an empty string."""
        if self.rotten and not self.refused:
            self.refused = self.log.find_damage() or ""
        return self.refused
