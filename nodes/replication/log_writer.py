"""Write the log in a background thread, so that the event loop never waits for the disk (replication rule R9).

Writes are performed in order, and queued writes are merged into one transaction with one flush. A file descriptor
notifies the loop of completed writes. After a failed write the process must exit, because the state of the storage
engine's files is unknown.
"""

import os
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from queue import Empty, SimpleQueue
from threading import Thread

from es.errors import LogWriteFailed
from es.log.base import EventLog, LogWrite
from es.replication.effects import PersistWrite
from nodes.process.logs import logger

QUEUE_MAX = 512
"""The maximum number of queued writes. The replica never requests nearly as many."""

IDLE_CHECK_S = 2.0
"""How often an idle writer verifies that the log is still on disk."""


def merge_writes(writes: Sequence[LogWrite]) -> LogWrite:
    """Merge several log writes into an equivalent single one. Only the first may truncate the log."""
    if len(writes) == 1:
        return writes[0]
    assert all(write.truncate_after is None for write in writes[1:])
    records = {name: value for write in writes for name, value in write.records}
    commits = [write.commit_seq for write in writes if write.commit_seq is not None]
    return LogWrite(
        batches=tuple(batch for write in writes for batch in write.batches),
        truncate_after=writes[0].truncate_after,
        commit_seq=max(commits, default=None),
        records=tuple(records.items()),
    )


class LogWriter:
    """Perform all writes to one log. `ready_fd` becomes readable when `last_durable_serial` has a new result."""

    def __init__(self, log: EventLog, quarantine: Path, observe_seconds: Callable[[float], None]) -> None:
        self._log = log
        self._quarantine_directory = quarantine
        self._observe_write_seconds = observe_seconds
        self._queue: SimpleQueue[PersistWrite | None] = SimpleQueue()
        """The writes to perform. None stops the thread."""
        self._finished_serial = 0
        self._write_started_s: float | None = None
        self._failure: LogWriteFailed | None = None
        self.ready_fd = os.eventfd(0, os.EFD_NONBLOCK | os.EFD_CLOEXEC)
        self._thread = Thread(target=self._run, name="log-writer", daemon=True)
        self._thread.start()

    def submit(self, persist: PersistWrite) -> None:
        """Queue a write."""
        assert self._queue.qsize() < QUEUE_MAX, "the replica exceeded the write queue limit"
        self._queue.put(persist)

    def last_durable_serial(self) -> int:
        """Return the serial number of the last durable write. Raises LogWriteFailed if a write failed."""
        with suppress(BlockingIOError):  # the notification was already consumed
            os.eventfd_read(self.ready_fd)
        if self._failure is not None:
            raise self._failure
        return self._finished_serial

    def current_write_us(self) -> int:
        """Return how long the write in progress has taken, or 0 if there is none. A failed write never ends."""
        started_s = self._write_started_s
        return 0 if started_s is None else int((time.monotonic() - started_s) * 1_000_000)

    def close(self, time_limit_s: float = 5.0) -> None:
        """Finish the queued writes and stop the thread, waiting at most `time_limit_s`."""
        self._queue.put(None)
        self._thread.join(time_limit_s)
        if not self._thread.is_alive():
            os.close(self.ready_fd)

    def _run(self) -> None:
        for group in self._next_write_groups():
            was_accessible = self._log.access_error is None
            try:
                if not group:
                    self._log.verify_storage()
                    continue
                self._write_started_s = time.monotonic()
                self._write(group)
                self._write_started_s = None
                self._finished_serial = group[-1].serial
            except LogWriteFailed as error:
                self._failure = error
            except Exception as error:  # noqa: BLE001 - after any error the log cannot be trusted
                self._failure = LogWriteFailed(f"the log writer failed: {error!r}")
            finally:
                if was_accessible and (why := self._log.access_error):
                    logger().warning("could not check the log's file; restore access to it before a restart", why=why)
            os.eventfd_write(self.ready_fd, 1)
            if self._failure is not None:
                return

    def _next_write_groups(self) -> Iterator[list[PersistWrite]]:
        """Wait for writes until `close` is called, and yield them in groups that can be merged into one.

        A write that truncates the log starts a new group, because the batches that it removes must be on disk first.
        An empty group means that no write arrived for IDLE_CHECK_S.
        """
        group: list[PersistWrite] = []
        while True:
            try:
                persist = self._queue.get(timeout=IDLE_CHECK_S)
            except Empty:
                yield []
                continue
            if persist is None:
                break
            if group and persist.write.truncate_after is not None:
                yield group
                group = []
            group.append(persist)
            if self._queue.empty():
                yield group
                group = []
        if group:
            yield group

    def _write(self, group: Sequence[PersistWrite]) -> None:
        write = merge_writes([persist.write for persist in group])
        if write.truncate_after is not None:
            self._quarantine_batches_after(write.truncate_after)
        started_s = time.perf_counter()
        self._log.write(write)
        self._observe_write_seconds(time.perf_counter() - started_s)

    def _quarantine_batches_after(self, seq: int) -> None:
        """Save the batches after event `seq` to a file for inspection before they are truncated (replication rule R8).

        Each batch is prefixed with its length.
        """
        suffix = [batch.data for batch in self._log.batches(seq + 1)]
        if not suffix:
            return
        try:
            self._quarantine_directory.mkdir(mode=0o700, exist_ok=True)
            path = self._quarantine_directory / f"divergent-after-{seq}-{time.time_ns()}.batches"
            with path.open("xb") as file:
                for data in suffix:
                    file.write(len(data).to_bytes(4, "big") + data)
                file.flush()
                os.fsync(file.fileno())
        except OSError as error:
            raise LogWriteFailed(
                f"could not save divergent batches in {self._quarantine_directory}: {error}"
            ) from error
