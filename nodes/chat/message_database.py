"""The SQLite database of a chat message store, and the thread that accesses it.

The event loop never waits for the disk. Jobs that are queued together are committed in one transaction.
"""

import os
import sqlite3
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from threading import Condition, Thread
from typing import Any, Final, NamedTuple, TypeAlias

from es.errors import EsError
from es.log.file_identity import FileIdentity, FileLost
from nodes.chat.wire import CONFLICT, OK
from nodes.process.logs import logger

FILE: Final = "messages.sqlite"
FORMAT: Final = 1
"""File format version, stored as SQLite's `user_version`."""

PAGE_BYTES_MAX: Final = 32 << 10
"""Maximum total size of the texts in one reply, so that the reply fits in one network message."""

PAGE_RECORDS_MAX: Final = 500
RECENT_MAX: Final = 2_000
"""Maximum number of recent message numbers sent to a new primary."""

_SCHEMA: Final = f"""
CREATE TABLE message (
    place INTEGER PRIMARY KEY AUTOINCREMENT, -- in the order in which they came to this store
    "group" TEXT NOT NULL, number INTEGER NOT NULL, author TEXT NOT NULL, text TEXT NOT NULL, sent_us INTEGER NOT NULL,
    UNIQUE ("group", number, author)
);
CREATE TABLE copied (store TEXT PRIMARY KEY, file TEXT NOT NULL, place INTEGER NOT NULL); -- how far others were read
CREATE TABLE own (cluster_id TEXT NOT NULL, file TEXT NOT NULL);
PRAGMA user_version = {FORMAT};
"""


class StoreFailed(EsError):
    """A store's database file cannot be opened, read or written."""

    code = "LOG_WRITE_FAILED"


class MessageRecord(NamedTuple):
    """A stored message, identified by its group, number and author."""

    group: str
    number: int
    author: str
    text: str
    sent_us: int


class MessagePage(NamedTuple):
    """One page of query results.

    `last` is the arrival position or message number of the last record. `is_all` is True on the final page.
    """

    records: Sequence[MessageRecord]
    last: int
    is_all: bool


Job: TypeAlias = Callable[["MessageDatabase"], Any]
Done: TypeAlias = Callable[[Any], None]


class MessageDatabase:
    """The message database. Only one thread may use it at a time.

    `file` is a random id assigned when the database is created; arrival positions are only meaningful together with it.
    `messages` is the number of stored messages.
    """

    def __init__(self, directory: Path, cluster_id: str) -> None:
        """Open or create the database in `directory`. Raises StoreFailed."""
        self._path = directory / FILE
        try:
            with ExitStack() as on_failure:
                self._connection = sqlite3.connect(self._path, isolation_level=None, check_same_thread=False)
                on_failure.callback(self._connection.close)
                self._initialize(cluster_id)
                [(self.file,)] = self._connection.execute("SELECT file FROM own")
                [(self.messages,)] = self._connection.execute("SELECT count(*) FROM message")
                self._open_files = FileIdentity(self._path), FileIdentity(directory / f"{FILE}-wal")
                on_failure.pop_all()
        except sqlite3.Error as error:
            raise self.wrap_error(error) from None

    def _initialize(self, cluster_id: str) -> None:
        """Create the tables in a new database, or check the format and owner of an existing one."""
        self._connection.execute("PRAGMA journal_mode = WAL")
        self._connection.execute("PRAGMA synchronous = FULL")
        [(version,)] = self._connection.execute("PRAGMA user_version")
        if version == 0:
            self._connection.executescript(f"BEGIN; {_SCHEMA}")
            self._connection.execute("INSERT INTO own VALUES (?, ?)", (cluster_id, os.urandom(8).hex()))
            self._connection.execute("COMMIT")
        if version not in (0, FORMAT):
            raise StoreFailed(f"{self._path} has format {version}, but this version supports only format {FORMAT}")
        [(owner,)] = self._connection.execute("SELECT cluster_id FROM own")
        if owner != cluster_id:
            raise StoreFailed(f"{self._path} belongs to cluster {owner!r}, not to {cluster_id!r}")

    def wrap_error(self, error: Exception) -> StoreFailed:
        """Wrap a database error in a StoreFailed that explains how to recover."""
        return StoreFailed(
            f"{self._path}: {error}; remove this store's directory and restart it to refill it from the other stores"
        )

    def run_jobs(self, jobs: Iterable[Job]) -> list[Any]:
        """Run jobs in one durable transaction and return their results. Raises sqlite3.Error or FileLost."""
        self._connection.execute("BEGIN IMMEDIATE")
        results = [job(self) for job in jobs]
        self._connection.execute("COMMIT")
        for file in self._open_files:
            was_accessible = file.access_error is None
            file.verify()
            if was_accessible and (why := file.access_error):
                logger().warning("could not check the store's file; restore access to it before a restart", why=why)
        return results

    def add(self, record: MessageRecord) -> str:
        """Insert a message. Return OK, also for a duplicate, or CONFLICT if a different message has the same key."""
        added = self._connection.execute(
            'INSERT OR IGNORE INTO message ("group", number, author, text, sent_us) VALUES (?, ?, ?, ?, ?)', record
        )
        if added.rowcount:
            self.messages += 1
            return OK
        [existing_row] = self._connection.execute(
            'SELECT text, sent_us FROM message WHERE "group" = ? AND number = ? AND author = ?',
            (record.group, record.number, record.author),
        )
        return OK if existing_row == (record.text, record.sent_us) else CONFLICT

    def read_group_page(self, group: str, after: int) -> MessagePage:
        """Return a page of a group's messages with numbers greater than `after`."""
        return self._select_page("number", '"group" = ? AND number > ?', (group, after))

    def read_by_arrival(self, after: int) -> MessagePage:
        """Return a page of messages in order of arrival at this store, starting after the one at position `after`."""
        return self._select_page("place", "place > ?", (after,))

    def recent_numbers(self) -> Mapping[str, list[int]]:
        """Return the numbers of the most recent messages by group, as many as fit in one reply."""
        numbers_by_group: dict[str, list[int]] = {}
        names_bytes = 0
        rows = self._connection.execute(f'SELECT "group", number FROM message ORDER BY place DESC LIMIT {RECENT_MAX}')
        for group, number in rows:
            names_bytes += 0 if group in numbers_by_group else len(group.encode())
            if names_bytes > PAGE_BYTES_MAX:
                break
            numbers_by_group.setdefault(group, []).append(number)
        return numbers_by_group

    def copy_progress(self, store: str) -> tuple[str, int]:
        """Return how far another store's messages have been copied: its database id and the last arrival position."""
        row = self._connection.execute("SELECT file, place FROM copied WHERE store = ?", (store,)).fetchone()
        return row or ("", 0)

    def copy(self, store: str, file: str, records: Iterable[MessageRecord], place: int) -> None:
        """Insert messages copied from another store, and save how far its database has been copied (`place`)."""
        for record in records:
            self.add(record)
        self._connection.execute("INSERT OR REPLACE INTO copied VALUES (?, ?, ?)", (store, file, place))

    def close(self) -> None:
        self._connection.close()

    def _select_page(self, order: str, condition: str, values: tuple[Any, ...]) -> MessagePage:
        rows = self._connection.execute(
            f'SELECT {order}, "group", number, author, text, sent_us FROM message '
            f"WHERE {condition} ORDER BY {order} LIMIT {PAGE_RECORDS_MAX}",
            values,
        )
        records: list[MessageRecord] = []
        last = int(values[-1])
        size_bytes = 0
        for at, *fields in rows:
            record = MessageRecord(*fields)
            size_bytes += len(record.text.encode()) + len(record.group.encode())
            if records and size_bytes > PAGE_BYTES_MAX:
                return MessagePage(records, last, is_all=False)
            records.append(record)
            last = at
        return MessagePage(records, last, is_all=len(records) < PAGE_RECORDS_MAX)


class DatabaseWorker:
    """Run database jobs in a background thread. `ready_fd` becomes readable when `deliver` should be called."""

    def __init__(self, file: MessageDatabase) -> None:
        self._database = file
        self._pending_jobs: deque[tuple[Job, Done]] = deque()
        self._finished_jobs: deque[tuple[Done, Any]] = deque()
        self._condition = Condition()
        self._is_stopping = False
        self._failure: StoreFailed | None = None
        self.ready_fd = os.eventfd(0, os.EFD_NONBLOCK | os.EFD_CLOEXEC)
        self._thread = Thread(target=self._run, name="messages", daemon=True)
        self._thread.start()

    @property
    def queued_count(self) -> int:
        """The number of queued jobs."""
        return len(self._pending_jobs)

    def submit(self, job: Job, done: Done) -> None:
        """Queue a job. Once it has committed, `deliver` calls `done` with its result."""
        with self._condition:
            self._pending_jobs.append((job, done))
            self._condition.notify()

    def deliver(self) -> None:
        """Call the callbacks of finished jobs. Raises StoreFailed if a transaction failed."""
        os.eventfd_read(self.ready_fd)
        while self._finished_jobs:
            callback, result = self._finished_jobs.popleft()
            callback(result)
        if self._failure is not None:
            raise self._failure

    def close(self) -> None:
        """Finish the queued jobs, stop the thread and close the database."""
        with self._condition:
            self._is_stopping = True
            self._condition.notify()
        self._thread.join()
        os.close(self.ready_fd)
        self._database.close()

    def _run(self) -> None:
        while self._failure is None:
            with self._condition:
                self._condition.wait_for(lambda: self._pending_jobs or self._is_stopping)
                jobs = self._pending_jobs
                self._pending_jobs = deque()
            if not jobs:
                return
            try:
                results = self._database.run_jobs(job for job, _ in jobs)
                self._finished_jobs.extend(zip((callback for _, callback in jobs), results, strict=True))
            except (sqlite3.Error, FileLost) as error:
                self._failure = self._database.wrap_error(error)
            os.eventfd_write(self.ready_fd, 1)
