"""Exported events by position, for readers anywhere in the log.

An event can be exported only after all earlier ones, because they define its names. The feed therefore keeps a few
windows of exported events, each with the exporter's state at its end. A window is extended from the follower's recent
batches if possible, and otherwise by a child process that reads a log.
"""

import asyncio
from collections import OrderedDict
from collections.abc import Iterable, Iterator, Sequence
from contextlib import closing, suppress
from functools import partial
from pathlib import Path
from typing import Final

import msgspec

from es.codec import Batch, decode_batch
from es.errors import EsError
from es.log.lmdb_log import has_log
from ops.log.reader import open_log_readonly
from ops.log.subprocess_reader import SubprocessIterator, SubprocessKilled
from ops.web.live.log_follower import LogFollower
from projections.rooms.history.export import EventExporter

WINDOW_EVENTS: Final = 30_000
"""The size of a window, about 10 MB. It must exceed LOAD_EVENTS plus the largest batch."""

LOAD_EVENTS: Final = 20_000
RECENT_EVENTS: Final = 20_000
WINDOWS_MAX: Final = 3
LOAD_WITHIN_S: Final = 300
_STEP_EVENTS: Final = 250
"""How many events are exported before other requests get their turn."""


class LogUnreadable(Exception):
    """No log on this machine could provide the events."""


class _Window:
    """The encoded events after `start` and up to `end_seq`, which is the end of a batch."""

    def __init__(self) -> None:
        self.exporter = EventExporter()
        self.events: list[bytes] = []
        self.end_seq = 0

    @property
    def start(self) -> int:
        return self.end_seq - len(self.events)

    def append_batch(self, batch: Batch) -> None:
        self.extend(map(msgspec.json.encode, self.exporter.export_batch(batch)), batch.last_seq)

    def extend(self, events: Iterable[bytes], end: int) -> None:
        self.events += events
        del self.events[:-WINDOW_EVENTS]
        self.end_seq = end


class EventFeed:
    """Serve the events that `follower` has applied. Create it before the follower starts. It is idle until read."""

    def __init__(self, follower: LogFollower, data_dirs: Sequence[Path]) -> None:
        self._history = follower.history
        self._data_dirs = list(data_dirs)
        self._recent_batches_by_seq: OrderedDict[int, bytes] = OrderedDict()
        """Encoded batches by their first event."""
        self._cached_windows: list[_Window] = []
        """The most recently used is last."""
        self._new_event_signal = asyncio.Event()
        self._load_task: asyncio.Task[bool] | None = None
        follower.on_batch = self._on_batch

    async def read(self, after_seq: int, limit: int) -> list[bytes]:
        """Return up to `limit` events after position `after_seq`, as JSON. Raises LogUnreadable."""
        events: list[bytes] = []
        last = min(after_seq + limit, self._history.seq)
        while after_seq < last:
            if window := next(
                (
                    cached_window
                    for cached_window in self._cached_windows
                    if cached_window.start <= after_seq < cached_window.end_seq
                ),
                None,
            ):
                self._mark_recently_used(window)
                events += window.events[after_seq - window.start : last - window.start]
                after_seq = min(last, window.end_seq)
            else:
                await self._advance_window_to(after_seq)
        return events

    async def wait(self, after_seq: int, timeout_s: float) -> None:
        """Wait until there is an event after position `after_seq`, or the time is up."""
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                while self._history.seq <= after_seq:
                    await self._new_event_signal.wait()

    def _on_batch(self, batch: Batch) -> None:
        self._recent_batches_by_seq[batch.first_seq] = batch.data
        while next(iter(self._recent_batches_by_seq)) < batch.first_seq - RECENT_EVENTS:
            self._recent_batches_by_seq.popitem(last=False)
        self._new_event_signal.set()
        self._new_event_signal.clear()

    def _mark_recently_used(self, window: _Window) -> None:
        self._cached_windows = [
            *(cached_window for cached_window in self._cached_windows if cached_window is not window),
            window,
        ][-WINDOWS_MAX:]

    async def _advance_window_to(self, position: int) -> None:
        """Make progress toward a window that has the event after `position`."""
        earlier_windows = (cached_window for cached_window in self._cached_windows if cached_window.end_seq <= position)
        window = max(earlier_windows, key=lambda cached_window: cached_window.end_seq, default=None) or _Window()
        if window.end_seq + 1 in self._recent_batches_by_seq:
            self._mark_recently_used(window)
            goal = window.end_seq + _STEP_EVENTS
            while window.end_seq < goal and (data := self._recent_batches_by_seq.get(window.end_seq + 1)):
                window.append_batch(decode_batch(data))
            await asyncio.sleep(0)
            return
        if self._load_task is None or self._load_task.done():
            self._load_task = asyncio.create_task(self._load_window(window, position))
        if not await asyncio.shield(self._load_task):  # a caller that gives up will ask again
            raise LogUnreadable

    async def _load_window(self, base: _Window, position: int) -> bool:
        """Read the events around `position` from any log, continuing from `base`. Return whether that succeeded."""
        end_seq = min(position + LOAD_EVENTS, self._history.seq)
        expected_hash = self._history.hash_of(end_seq)
        for data_dir in [path for path in self._data_dirs if has_log(path)]:
            read = partial(
                _read_window, data_dir, base.exporter, base.end_seq, end_seq - LOAD_EVENTS, end_seq, expected_hash
            )
            with suppress(EsError, OSError, SubprocessKilled, TimeoutError):
                with closing(SubprocessIterator(data_dir, read, afresh=True)) as child:
                    loaded = await asyncio.wait_for(asyncio.to_thread(next, child, None), LOAD_WITHIN_S)
                if loaded is not None:
                    if loaded.start == base.end_seq:
                        base.exporter = loaded.exporter
                        base.extend(loaded.events, loaded.end_seq)
                        loaded = base
                    self._mark_recently_used(loaded)
                    self._data_dirs = list(dict.fromkeys([data_dir, *self._data_dirs]))  # try it first next time
                    return True
        return False


def _read_window(
    data_dir: Path, exporter: EventExporter, exported: int, after_seq: int, end_seq: int, expected_hash: bytes
) -> Iterator[_Window]:
    """Yield a window from `after_seq` to `end_seq`, unless the log is shorter or has another history.

    `exporter` has seen the events up to `exported`.
    """
    window = _Window()
    window.exporter = exporter
    with open_log_readonly(data_dir) as log:
        last = log.batch_at(end_seq)
        if last is None or last.hash != expected_hash:
            return
        for batch in log.batches(exported + 1):
            if batch.last_seq <= after_seq:
                exporter.skip(batch)
            else:
                window.append_batch(batch)
            if batch.last_seq >= end_seq:
                break
    yield window
