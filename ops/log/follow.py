"""Follow a server's log as it grows, even when it is replaced because the server was rebuilt."""

import time
from collections.abc import Callable, Iterator
from pathlib import Path

from es.codec import Batch
from es.errors import LogMissing, WrongCluster
from es.log.base import EMPTY, LogHead
from es.log.chain_rules import head_of
from es.log.lmdb_log import DATA_FILE, LmdbLog
from ops.errors import INTEGRITY, OperationError
from ops.log.commit_points import CommittedEvent, commit_points
from ops.log.reader import committed_batches

GONE_MAX_S = 60.0
"""How long to wait for a replacement after the log file disappears."""


class LogTailer:
    """Read the committed batches of a growing log, each once and in order.

    Reading starts after the batch that ends at `after`. If the log is replaced, reading continues in the new log after
    the last batch yielded, whose hash proves that both logs share a history. `notify` is called with a message when the
    log disappears or is replaced.
    """

    def __init__(
        self,
        data_dir: Path,
        notify: Callable[[str], None],
        clock: Callable[[], float] = time.monotonic,
        after: LogHead = EMPTY,
    ) -> None:
        """Open the log; `clock` returns seconds. Raise LogError or PermissionError."""
        self._data_dir = data_dir
        self._print_notice = notify
        self._clock = clock
        self._last_read_head = after
        self._missing_since_s: float | None = None
        # Record the inode before opening the file, so that the next call of `read_new_batches` detects a replacement in
        # between. An inode is not reused while its file is open.
        self._file_id, _ = _log_file_id_and_mtime(data_dir)
        self._log: LmdbLog | None = LmdbLog.open(data_dir, readonly=True)
        self.known_committed: CommittedEvent | None = None
        """Set this to read up to an event before the server has stored its commit point."""
        self._file_state_at_last_read: tuple[int, int, CommittedEvent | None] | None = None
        """The file's modification time, its newest readable write and `known_committed` before the last full read.

        The time only detects a file that was overwritten in place. It changes before a commit is readable.
        """
        self._log_identity = self._log.identity
        self._changed_at_s = clock()

    def read_new_batches(self) -> Iterator[Batch]:
        """Yield the batches committed since the last call, or all batches on the first call.

        Raise LogMissing if the log is missing for GONE_MAX_S, WrongCluster if its replacement belongs to another
        cluster or server, OperationError if the replacement has a different history, or LogError.
        """
        file, written_ns = _log_file_id_and_mtime(self._data_dir)
        if self._log is not None:  # even if its file was removed
            version = written_ns, self._log.last_transaction_id(), self.known_committed
            if version != self._file_state_at_last_read:
                yield from self._read_unread_batches(self._log)
                self._changed_at_s = self._clock()
                self._file_state_at_last_read = version
        if file is None:
            self._on_log_missing()
            return
        self._missing_since_s = None
        if file != self._file_id:
            self._reopen(file)

    def commit_seq(self) -> int:
        """Return the sequence number of the last committed event, or 0 while the log is missing."""
        receipts = [self.known_committed] if self.known_committed else []
        return 0 if self._log is None else commit_points([self._log], receipts)[0]

    def recent_uncommitted_seq(self, within_s: float) -> int:
        """Return the log's last event if it has not been yielded and the log has just changed, or else 0."""
        if self._log is None or self._clock() - self._changed_at_s > within_s:
            return 0
        seq = self._log.head().seq
        return seq if seq > self._last_read_head.seq else 0

    def close(self) -> None:
        """Close the log."""
        if self._log is not None:
            self._log.close()
            self._log = None

    def _read_unread_batches(self, log: LmdbLog) -> Iterator[Batch]:
        batches = committed_batches(log, max(self._last_read_head.seq, 1), self.commit_seq())
        if self._last_read_head != EMPTY:
            last = next(batches, None)
            if last is None:
                return  # the new log does not have that batch yet
            if head_of(last) != self._last_read_head:
                raise OperationError(
                    f"the log in {self._data_dir} has a different history than the one followed up to seq "
                    f"{self._last_read_head.seq}",
                    INTEGRITY,
                )
        for batch in batches:
            self._last_read_head = head_of(batch)
            yield batch

    def _on_log_missing(self) -> None:
        now_s = self._clock()
        if self._missing_since_s is None:
            self._missing_since_s = now_s
            self._print_notice(f"the log in {self._data_dir} is gone: waiting {GONE_MAX_S:g} s for a replacement")
        elif now_s - self._missing_since_s >= GONE_MAX_S:
            raise LogMissing(f"the log in {self._data_dir} is gone, and was not replaced within {GONE_MAX_S:g} s")

    def _reopen(self, file: tuple[int, int]) -> None:
        self.close()  # before opening: both logs may share LMDB's lock file
        try:
            log = LmdbLog.open(self._data_dir, readonly=True)
        except LogMissing:
            self._file_id = None
            self._on_log_missing()
            return
        self._log, self._file_id, self._file_state_at_last_read = log, file, None
        new_identity, old_identity = log.identity, self._log_identity
        if (new_identity.cluster_id, new_identity.node) != (old_identity.cluster_id, old_identity.node):
            raise WrongCluster(
                f"the log in {self._data_dir} was replaced by that of server {new_identity.node!r} "
                f"of cluster {new_identity.cluster_id!r}; "
                f"expected server {old_identity.node!r} of cluster {old_identity.cluster_id!r}"
            )
        commit_seq = log.commit_seq()
        seq = self._last_read_head.seq
        lag_note = f" once it has caught up (now at seq {commit_seq})" if commit_seq < seq else ""
        self._print_notice(
            f"the log in {self._data_dir} was replaced: continuing in the new one after seq {seq}{lag_note}"
        )


def _log_file_id_and_mtime(data_dir: Path) -> tuple[tuple[int, int] | None, int]:
    """Return the log file's (device, inode) and modification time in ns, or (None, 0) if it is missing."""
    try:
        status = (data_dir / DATA_FILE).stat()
    except FileNotFoundError, NotADirectoryError:
        return None, 0
    return (status.st_dev, status.st_ino), status.st_mtime_ns
