"""Keep the pages' read model current by following the logs of all servers on this machine."""

import asyncio
import os
import threading
import time
from collections.abc import Callable, Collection, Mapping
from contextlib import closing, suppress
from functools import partial
from multiprocessing.connection import Connection, Pipe
from typing import Final, NamedTuple
from zoneinfo import ZoneInfo

from es.codec import Batch, decode_batch, decode_stamp
from es.errors import EsError
from es.log.lmdb_log import DATA_FILE, has_log
from es.log.snapshot import SnapshotUnusable, restore
from es.machine import UnknownEvent
from es.process_priority import throttle_delay_s
from nodes.config.cluster import ClusterConfig, ServerConfig
from nodes.config.web_interfaces import spans_machines
from nodes.process.loop import read_clock
from nodes.replication.snapshots.files import SnapshotFiles
from nodes.rooms.outage_reasons import NO_PRIMARY
from nodes.rooms.wire.messages import Receipt
from ops.config.time_zone import set_logged_zone
from ops.errors import OperationError
from ops.log.commit_points import CommittedEvent
from ops.log.logged_settings import logged_settings_from_history
from ops.log.subprocess_reader import SubprocessIterator, SubprocessKilled
from ops.log.update_stream import POLL_QUICKLY, QUICK_FOR_S, LogUpdate, stream_updates
from ops.web.live.position_tracker import PositionTracker
from ops.web.live.primary_link import BEHIND, PrimaryLink
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.event_log import EventLogReader
from projections.rooms.queries.room_status import RoomStatusQuery
from projections.rooms.queries.room_uses import overlapping_terms

FRESH_S: Final = 1.5
"""The read model counts as stale after this long without an update.

Readers report several times a second, even if idle.
"""

READ_WITHIN_S: Final = 2.0
WAKE_INTERVAL_S: Final = 0.01
"""How often the readers poll their logs while a response waits for an event."""

RETRY_S: Final = 5.0
"""The delay before reopening an unreadable log, which may have been repaired in the meantime."""

STARTING_S: Final = 5.0
"""How long a new interface may need to connect to the primary before that is reported as a fault."""

TERM_EVENTS: Final = frozenset({"TermOpened", "TermRelisted", "TermDated", "TermRulesSet", "TermClosed", "Corrected"})
"""The events that change a term without belonging to one request."""


class LocalServerStopped(Exception):
    """A request was sent, but its result cannot be read here. Another interface can repeat it with the same id."""


class FollowerStatus(NamedTuple):
    """How up to date the read model is.

    - `is_live`: whether a log was read to its end within the last FRESH_S
    - `last_live_us`: when that last happened (wall clock, µs), or None if it never has
    - `seq`, `end_seq`: the last event applied, and the last event in any log
    - `divergence_seq`: the first event at which the logs of two servers diverge, if any
    - `errors_by_server`: error messages by server name
    """

    is_live: bool
    last_live_us: int | None
    seq: int
    end_seq: int
    divergence_seq: int | None
    errors_by_server: Mapping[str, str]


class HistoryUpdate(NamedTuple):
    """The terms and request numbers affected by newly applied events, up to event `seq`.

    `has_term_event` is true if one of the events was a correction or another of TERM_EVENTS. Those can also affect
    requests that `requests` does not list.
    """

    seq: int
    terms: Collection[str]
    requests: Collection[int]
    has_term_event: bool = False


def _load_newest_snapshot(config: ClusterConfig) -> RequestHistory:
    """Load the read model from the newest local snapshot, if any. It is checked against the logs when they are read."""
    newest = RequestHistory()
    snapshot = None
    for server in config.servers:
        with suppress(SnapshotUnusable):
            candidate = SnapshotFiles(server.data, ()).read(newest)
            snapshot = candidate if snapshot is None or candidate.seq > snapshot.seq else snapshot
    if snapshot is not None:
        restore(newest, snapshot)
    return newest


class LogFollower:
    """Follow the local logs between `start` and `stop`, updating the read model in the caller's event loop.

    Each log is read by its own child process and relayed by its own thread, so a damaged log cannot block the others. A
    batch is committed if any log has it as committed: the first copy to arrive is applied, and later copies are
    compared with it. No other public method changes the read model.
    """

    def __init__(self, config: ClusterConfig, interface_name: str | None = None) -> None:
        self._config = config
        self._servers = config.servers
        self.primary = PrimaryLink(config, interface_name or config.servers[0].name)
        self.positions = PositionTracker(config, self.primary, self._catch_up_to)
        """Started once the log of a cluster that has served has been read, but never with NATS."""
        self.history = _load_newest_snapshot(config)
        self.history.zone = None if config.time_zone is None else ZoneInfo(config.time_zone)
        self._apply_logged_settings()
        self._initial_head = self.history.head
        self.room_status = RoomStatusQuery(self.history)
        self.log = EventLogReader(self.history)
        self._on_change: Callable[[HistoryUpdate], None]
        self._is_stopping = threading.Event()
        self._threads: list[threading.Thread] = []
        self._reader_processes: dict[str, SubprocessIterator[LogUpdate]] = {}
        self._wakeup_pipes: list[Connection] = []
        self._quick_polls_asked_s = float("-inf")
        self._last_known_commit: CommittedEvent | None = None
        self._events_applied_signal = asyncio.Event()
        self._end_seq_by_server: dict[str, int] = {}
        self._diverged_seq_by_server: dict[str, int] = {}
        self._errors_by_server: dict[str, str] = {}
        self._last_live_monotonic_s = float("-inf")
        self._last_live_wall_us: int | None = None
        self._last_event_us = read_clock().boot_us
        self._has_caught_up = False
        self._has_tried_to_connect = False
        self._started_s = time.monotonic()
        self.on_batch: Callable[[Batch], None] | None = None
        """Called with each batch after it is applied."""
        self._unknown_event_error: str | None = None
        """The error for an event that this version cannot read. Later events are not applied."""

    async def start(self, on_change: Callable[[HistoryUpdate], None]) -> None:
        """Start following in the background. `on_change` is called in this event loop after each group of events."""
        self._on_change = on_change
        self.primary.try_to_connect()
        self._has_tried_to_connect = True
        self._loop = loop = asyncio.get_running_loop()
        for server in self._servers:
            name = f"log of {server.name}"
            wakeups, wakeup_pipe = Pipe(duplex=False)
            os.set_blocking(wakeup_pipe.fileno(), False)
            self._wakeup_pipes.append(wakeup_pipe)
            thread = threading.Thread(
                target=self._follow_server_log, args=(server, wakeups, loop), name=name, daemon=True
            )
            self._threads.append(thread)
            thread.start()

    async def stop(self) -> None:
        """Stop the child processes and wait for their threads."""
        self._is_stopping.set()
        for child in list(self._reader_processes.values()):
            child.close()
        for thread in self._threads:
            await asyncio.to_thread(thread.join)
        for pipe in self._wakeup_pipes:
            pipe.close()
        await self.positions.stop()
        await asyncio.to_thread(self.primary.close)

    def record_receipt(self, receipt: Receipt | None) -> None:
        """Record that a reply's event is committed, so that waiting for it need not outlast a server's heartbeat."""
        if receipt is not None and (self._last_known_commit is None or receipt.seq > self._last_known_commit.seq):
            self._last_known_commit = CommittedEvent(receipt.seq, receipt.hash)

    async def wait_for_seq(self, seq: int, *, can_fail_over: bool = True) -> None:
        """Wait until the read model includes event `seq`, within the limits of `wait_until`."""
        await self.wait_until(lambda: self.history.seq >= seq, can_fail_over=can_fail_over)

    def wait_for_receipt_from_thread(self, receipt: Receipt) -> None:
        """Like `wait_for_seq` for a reply's event, but called from another thread."""
        self._loop.call_soon_threadsafe(self.record_receipt, receipt)
        with suppress(TimeoutError):  # the event loop has stopped
            asyncio.run_coroutine_threadsafe(self.wait_for_seq(receipt.seq), self._loop).result(2 * READ_WITHIN_S)

    async def wait_until(
        self, condition: Callable[[], bool], within_s: float | None = None, *, can_fail_over: bool = True
    ) -> None:
        """Read new events without delay until `condition` holds, by default for at most READ_WITHIN_S seconds.

        With `can_fail_over`, also return as soon as the request is better served by another machine.
        """
        deadline_s = time.monotonic() + (READ_WITHIN_S if within_s is None else within_s)
        while not condition() and time.monotonic() < deadline_s:
            self._wake_readers(self._last_known_commit)
            with suppress(TimeoutError):
                async with asyncio.timeout(WAKE_INTERVAL_S):
                    await self._events_applied_signal.wait()
            # Only after a reading, because a stopped server's log may already have the event.
            if can_fail_over and self.should_fail_over():
                return

    def should_fail_over(self) -> bool:
        """Return whether every server on this machine has stopped, and the cluster has another machine."""
        local_servers = [server for server in self._servers if server.name in self._reader_processes]
        have_stopped = all(self.primary.has_stopped(server, self._last_event_us) for server in local_servers)
        return have_stopped and spans_machines(self._config)

    def poll_quickly(self) -> None:
        """Read new events within milliseconds for the next second, because a client is waiting for them."""
        if time.monotonic() - self._quick_polls_asked_s > QUICK_FOR_S / 2:
            self._quick_polls_asked_s = time.monotonic()
            self._wake_readers(POLL_QUICKLY)

    async def batch_hash_at(self, seq: int) -> str | None:
        """Return the hex hash of the batch containing event `seq`, as in receipts, or None if it is not read yet."""
        return self.history.hash_of(seq).hex() if 1 <= seq <= self.history.seq else None

    def has_caught_up(self) -> bool:
        """Return whether every readable log has been read to its end once. A stopped server's log ends too early."""
        if not self._has_caught_up:
            names = {server.name for server in self._servers if has_log(server.data)}
            ends = [
                self._end_seq_by_server.get(name)
                for name in names - self._errors_by_server.keys() - self._diverged_seq_by_server.keys()
            ]
            self._has_caught_up = bool(ends) and all(end is not None and end <= self.history.seq for end in ends)
            if self._has_caught_up:
                self._started_s = time.monotonic()  # the first question to the primary is sent only now
        return self._has_caught_up

    def is_starting(self) -> bool:
        """Return whether this machine has a log that has yet to be read to its end."""
        return not self.has_caught_up() and any(has_log(server.data) for server in self._servers)

    def is_connecting(self) -> bool:
        """Return whether the interface has just started and has yet to reach the primary. Any thread may call this."""
        if not self._has_tried_to_connect:  # /status is served before `start` is called
            return True
        client = self.primary.client
        if client is None or time.monotonic() - self._started_s > STARTING_S:
            return False
        return client.active_server is None or self.why_not_ready() == NO_PRIMARY

    def why_not_ready(self) -> str | None:
        """Return why the read model may be more than a few seconds old, or None. Any thread may call this."""
        if not self._has_caught_up:
            return "the web server is still reading the log"
        if self.positions.is_started:
            return self.positions.why_not_recent()
        if self._config.logged.is_known:
            return self.primary.why_behind(self.history.seq)
        # No primary has served yet, so the local log lacks nothing.
        is_live = time.monotonic() - self._last_live_monotonic_s < FRESH_S
        return None if is_live else "the web server cannot read the log"

    def is_unconfirmed(self) -> bool:
        """Return whether pages must warn that no primary has confirmed the read model."""
        if self.positions.is_started:
            return self.positions.failure is not None
        # A new interface has yet to connect to the primary.
        if not self._has_caught_up or not self._config.logged.is_known or self.is_connecting():
            return False
        return self.why_not_ready() is not None

    def is_behind_primary(self) -> bool:
        """Return whether a primary responds, and the read model has lacked its events for more than a few seconds."""
        reason = self.why_not_ready()
        if reason is None:
            return False
        blocked_primary = self.primary.blocked_primary()
        if blocked_primary is None:
            return reason == BEHIND
        # Such a primary reports only the end of its log, which may be uncommitted, so that no interface can reach it.
        # A running server of the in-sync set has every committed event.
        is_in_sync = any(name in self._reader_processes for name in blocked_primary.in_sync)
        if is_in_sync and not self.should_fail_over():
            return False
        return self.history.seq < blocked_primary.seq

    def current_until_us(self) -> int:
        """Return the wall-clock time up to which the read model is known to have every confirmed event."""
        confirmed_at = self.positions.confirmed_at
        return self.history.head.ts_us if confirmed_at is None else confirmed_at.wall_us

    def freshness(self) -> FollowerStatus:
        """Return how up to date the read model is."""
        return FollowerStatus(
            is_live=time.monotonic() - self._last_live_monotonic_s < FRESH_S,
            last_live_us=self._last_live_wall_us,
            seq=self.history.seq,
            end_seq=max(self.history.seq, *self._end_seq_by_server.values(), 0),
            divergence_seq=min(self._diverged_seq_by_server.values(), default=None),
            errors_by_server=dict(self._errors_by_server),
        )

    # -- Methods that run in a log's thread

    def _follow_server_log(self, server: ServerConfig, wakeups: Connection, loop: asyncio.AbstractEventLoop) -> None:
        with wakeups:
            while not self._is_stopping.is_set():
                with suppress(PermissionError):  # the reader has reported it, and must resume once access is restored
                    if has_log(server.data):
                        error_text = self._relay_updates(server, wakeups, loop)
                        loop.call_soon_threadsafe(self._on_reader_exit, server.name, error_text)
                self._is_stopping.wait(RETRY_S)

    def _relay_updates(self, server: ServerConfig, wakeups: Connection, loop: asyncio.AbstractEventLoop) -> str:
        """Relay updates from a log's child process until it ends. Return the error message, or "" if stopping."""
        read = partial(stream_updates, server.data, self._initial_head, wakeups)
        with closing(SubprocessIterator(server.data, read, afresh=True)) as child:
            self._reader_processes[server.name] = child
            try:
                while not self._is_stopping.is_set():
                    update = next(child)
                    work_s = asyncio.run_coroutine_threadsafe(
                        self._apply_update_measuring_cpu(server.name, update), loop
                    ).result()
                    # Reading the whole log at full speed would slow down the server's requests. Later bursts are
                    # not throttled, or pages would fall further behind for as long as the load lasts.
                    if not update.reaches_end and self._last_live_wall_us is None:
                        self._is_stopping.wait(throttle_delay_s(work_s, server.data / DATA_FILE))
            except (SubprocessKilled, EsError, OSError, OperationError) as error:
                return str(error)
        return ""

    # -- Methods that run in the event loop

    def _wake_readers(self, message: CommittedEvent | str | None) -> None:
        for pipe in self._wakeup_pipes:
            with suppress(OSError):  # the pipe is closed, or full because its log is not here or its reader hangs
                pipe.send(message)

    async def _catch_up_to(self, position: Receipt, within_s: float) -> bool:
        self.record_receipt(position)
        await self.wait_until(lambda: self.history.seq >= position.seq, within_s)
        return await self.batch_hash_at(position.seq) == position.hash

    def _on_reader_exit(self, name: str, error_text: str) -> None:
        self._errors_by_server[name] = error_text
        self._end_seq_by_server.pop(name, None)
        self._diverged_seq_by_server.pop(name, None)
        self._start_asking_if_caught_up()

    def _start_asking_if_caught_up(self) -> None:
        if self.has_caught_up() and self.history.directory.is_active and not self._config.engine:
            self.positions.start()

    async def _apply_update_measuring_cpu(self, name: str, update: LogUpdate) -> float:
        """Apply an update and return its processor time, which excludes pages and other threads."""
        began_s = time.thread_time()
        await self._on_update(name, update)
        return time.thread_time() - began_s

    async def _on_update(self, name: str, update: LogUpdate) -> None:
        known_seq = self.history.seq
        if self._unknown_event_error is None and name not in self._diverged_seq_by_server:
            try:
                self._apply_batches(name, update.batches)
            except UnknownEvent as error:
                self._unknown_event_error = f"this version cannot read the log after event {known_seq}: {error}"
        self.primary.try_to_connect()
        if update.uncommitted_seq > self.history.seq:
            self.positions.ask_soon()
        self._end_seq_by_server[name] = update.end_seq
        error_text = self._unknown_event_error or update.error
        if error_text is None:
            self._errors_by_server.pop(name, None)
        else:
            self._errors_by_server[name] = error_text
        self._start_asking_if_caught_up()  # under steady writes, a later caller might never find all logs level
        if update.reaches_end and update.end_seq >= self.history.seq and self._unknown_event_error is None:
            self._last_live_monotonic_s = time.monotonic()
            self._last_live_wall_us = time.time_ns() // 1_000
        if self.history.seq > known_seq:
            self._last_event_us = read_clock().boot_us
            self._apply_logged_settings()
            self._on_change(self._history_update_since(known_seq))
            self._events_applied_signal.set()
            self._events_applied_signal.clear()

    def _apply_logged_settings(self) -> None:
        self._config.set_logged_settings(logged_settings_from_history(self.history))
        set_logged_zone(self.history.directory.time_zone)

    def _apply_batches(self, name: str, batches: Collection[bytes]) -> None:
        """Apply new batches, and compare known batches with those already applied. Raises UnknownEvent."""
        history = self.history
        for data in batches:
            file_stamp = decode_stamp(data)
            if file_stamp.last_seq > history.seq:
                batch = decode_batch(data)
                if batch.first_seq == history.seq + 1 and batch.prev_hash == history.hash_of(history.seq):
                    history.apply(batch)
                    if self.on_batch is not None:
                        self.on_batch(batch)
                    continue
            elif history.hash_of(file_stamp.last_seq) == file_stamp.hash:
                continue
            self._diverged_seq_by_server[name] = file_stamp.first_seq
            return

    def _history_update_since(self, seq: int) -> HistoryUpdate:
        history = self.history
        bookings = [history.booking(row) for row in history.rows_changed_after(seq)]
        terms = {booking.term.name for booking in bookings}
        requests = {booking.number for booking in bookings}
        has_term_event = False
        for event_seq in range(seq + 1, history.seq + 1):
            event = history.event_summary(event_seq)
            if event is not None and event.type in TERM_EVENTS and event.body:  # other applications' bodies are empty
                terms.add(dict(event.body)["term"])
                has_term_event = True
        for term_name in list(terms):  # terms with overlapping dates share their rooms
            terms.update(other.name for other in overlapping_terms(history, history.terms[term_name], history.seq))
        return HistoryUpdate(history.seq, terms, requests, has_term_event)
