"""The event log interface. `tests/contract` runs the same suite against each implementation.

A log is a gap-free chain of commit batches starting at sequence number 1, plus a few named records that a data node
must keep across restarts. One thread writes and any thread may read. Reads see only completed, durable writes.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from es.codec import GENESIS_HASH, Batch, BatchStamp


class LogHead(NamedTuple):
    """The end of a chain: the last sequence number, and the epoch, hash and timestamp of the last batch."""

    seq: int
    epoch: int
    hash: bytes
    ts_us: int


EMPTY = LogHead(0, 0, GENESIS_HASH, 0)


@dataclass(slots=True, frozen=True)
class NodeIdentity:
    """The cluster and node that own a data directory.

    `incarnation` is a random id chosen when the directory is created. A wiped disk gets a new id, which tells the
    cluster that the node no longer has the events that it once acknowledged.
    """

    cluster_id: str
    node: str
    incarnation: str


@dataclass(slots=True, frozen=True)
class LogWrite:
    """An atomic, durable write: when `EventLog.write` returns, either all of it is on disk or none of it is.

    truncate_after  first remove every batch after this sequence number (R8); None removes nothing.
                    The caller must already have exported the removed batches.
    batches         batches to append; each must continue the chain.
    commit_seq      highest sequence number known to be committed; the stored value never decreases.
    records         small named values (such as `promised` and `register`), each replaced as a whole.
    """

    batches: Sequence[Batch] = ()
    truncate_after: int | None = None
    commit_seq: int | None = None
    records: Sequence[tuple[str, bytes]] = ()


class EventLog(ABC):
    """A durable event log, stored as a sequence of batches in which each batch includes the previous one's hash.

    Opening a log checks only its basic structure. A server runs the full check (`es.log.verify`) separately.
    """

    @property
    @abstractmethod
    def identity(self) -> NodeIdentity: ...

    @abstractmethod
    def head(self) -> LogHead:
        """Return the end of the durable chain, or `EMPTY` for a new log."""

    @abstractmethod
    def commit_seq(self) -> int:
        """Return the stored commit point: 0 for a new log, and never more than `head().seq`."""

    @abstractmethod
    def record(self, name: str) -> bytes | None:
        """Return the latest value of a named record, or None if it was never written."""

    @abstractmethod
    def write(self, write: LogWrite) -> LogHead:
        """Apply `write` atomically and durably, and return the new head.

        Raise `AssertionError`, without writing anything, if a batch does not continue the chain. Raise `LogWriteFailed`
        on a disk error, after which the log is unusable.
        """

    def verify_storage(self) -> None:  # noqa: B027 - optional, because not every log has a file
        """Raise `LogWriteFailed` if the log's file was deleted or replaced. Only the writing thread may call this."""

    @property
    def access_error(self) -> str | None:
        """Why the last write or `verify_storage` could not check that the log's file is in place, or None."""
        return None

    @abstractmethod
    def batch_at(self, seq: int) -> Batch | None:
        """Return the batch that contains `seq`, or None if `seq` is out of range.

        Raise `LogDamaged` if the batch cannot be decoded.
        """

    def stamp_at(self, seq: int) -> BatchStamp | None:
        """Return the epoch, sequence range and hash of the batch that contains event `seq`.

        Implementations may avoid decoding the whole batch.
        """
        batch = self.batch_at(seq)
        return None if batch is None else batch.stamp

    @abstractmethod
    def batches(self, from_seq: int = 1) -> Iterator[Batch]:
        """Yield batches in order, starting with the one that contains `from_seq`.

        Yield nothing if `from_seq` is past the end of the log. Batches appended during the iteration may be included,
        and a concurrent truncation ends it. Raise `LogDamaged` if a batch does not continue the previous one.
        Implementations must not keep a read transaction open longer than necessary, because the caller may be slow.
        """

    @abstractmethod
    def bytes_used(self) -> int:
        """Return the approximate size of the stored batches, for metrics."""

    @abstractmethod
    def close(self) -> None:
        """Close the log. Safe to call more than once."""
