"""Share a client's channels between threads, and keep a forked child away from its parent's."""

import os
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Final
from weakref import WeakSet

from aulario._library.channel import Channel
from aulario._library.errors import Error, Unavailable
from aulario._library.results import Event

IDLE_MAX: Final = 2
"""One channel for a loop over events, and one for the calls in its body."""


class ChannelPool:
    """Run calls one at a time. Each iteration over events has a channel to itself."""

    def __init__(self, open_channel: Callable[[], Channel], timeout_s: float | None) -> None:
        self._open_channel = open_channel
        self._timeout_s = timeout_s
        self._idle = [open_channel()]
        self._followers = set[Channel]()
        # It is reentrant because a signal handler may call `close` during a call.
        self._lock = threading.RLock()
        self._is_closed = False
        _pools.add(self)

    def call(self, function: str, arguments: Mapping[str, object], *, is_write: bool = False) -> Any:
        lock = self._lock
        timeout_s = self._timeout_s
        started_s = time.monotonic()
        if not lock.acquire(timeout=-1 if timeout_s is None else timeout_s):
            raise Unavailable("the call timed out while another thread was using this client")
        try:
            left_s = None if timeout_s is None else timeout_s - (time.monotonic() - started_s)
            with self._borrow() as channel:
                return channel.call(function, arguments, left_s, is_write)
        finally:
            lock.release()

    def read_events(self, arguments: Mapping[str, Any]) -> Iterator[Event]:
        owner_pid = os.getpid()
        follows = arguments["follow"]
        if follows and self._is_closed:
            return  # another thread was quicker
        with self._borrow() as channel:
            if follows:
                self._followers.add(channel)
            try:
                if follows and self._is_closed:
                    return
                for event in channel.read_events({**arguments, "timeout": self._timeout_s}):
                    yield event
                    if follows and self._is_closed:
                        return
                    if os.getpid() != owner_pid:
                        raise ValueError("an iteration cannot continue after a fork; call events() again")
            except Error:
                if not (follows and self._is_closed):
                    raise
            finally:
                self._followers.discard(channel)

    def close(self) -> None:
        self._is_closed = True
        for channel in list(self._followers):
            channel.interrupt()
        with self._lock:
            self._close_idle_channels()

    def forget_parent(self) -> None:
        self._lock = threading.RLock()
        self._followers = set()
        self._close_idle_channels()

    @contextmanager
    def _borrow(self) -> Iterator[Channel]:
        self._require_open()
        owner_pid = os.getpid()
        channel = self._take_idle_channel() or self._open_channel()
        try:
            yield channel
        finally:
            if os.getpid() == owner_pid and channel.is_usable and len(self._idle) < IDLE_MAX:
                self._idle.append(channel)
            else:
                channel.close()
            if self._is_closed:
                self._close_idle_channels()

    def _require_open(self) -> None:
        if self._is_closed:
            raise ValueError("this client or log is closed")

    def _take_idle_channel(self) -> Channel | None:
        while True:
            try:
                channel = self._idle.pop()
            except IndexError:  # checking first would race with other threads
                return None
            if channel.is_usable:
                return channel
            channel.close()

    def _close_idle_channels(self) -> None:
        while channel := self._take_idle_channel():
            channel.close()


_pools: Final = WeakSet[ChannelPool]()


def _after_fork() -> None:
    for pool in _pools:
        pool.forget_parent()


if hasattr(os, "register_at_fork"):  # not on Windows
    os.register_at_fork(after_in_child=_after_fork)
