"""The event loop that every process runs: wait, read, act, send.

A process does its work in one thread. In each iteration, called a turn, the loop reads a limited amount from each ready
source (ZeroMQ socket or file descriptor), so that no source starves another. At the end of the turn, the loop's
participant sends the output that has accumulated.

Nothing may block the loop, or heartbeats and beacons would stop; a separate thread flushes the log. The clock is read
again for each source, because a process can be suspended at any instruction.
"""

import ctypes
import gc
import os
import select
import signal
import sys
import time
from collections import deque
from collections.abc import Callable, Iterable
from contextlib import suppress
from types import FrameType
from typing import Any, Final, Protocol

import zmq
from zmq.backend import zmq_poll

from es.durable_files import DISK_REFUSES
from es.errors import EsError
from es.replication.clock_reading import ClockReading
from nodes.process.logs import logger
from nodes.process.systemd_notify import Watchdog, notify

Socket = zmq.Socket[bytes]

DRAIN_MESSAGES_MAX: Final = 512
"""Maximum number of messages read from one socket in one loop iteration."""

POLL_MS_MAX: Final = 1_000
"""Maximum time that one loop iteration waits, regardless of deadlines."""

SWITCH_S: Final = 0.0005
"""The interpreter's thread switch interval. It is short so that a busy loop does not delay the log writer."""

YOUNG_OBJECTS_MAX: Final = 5_000
"""Number of new objects that triggers a garbage collection, which then takes about a millisecond."""

_SENDING: Final = (zmq.ROUTER, zmq.DEALER, zmq.REQ, zmq.XPUB)
_NOBLOCK: Final = int(zmq.NOBLOCK)
_NEVER: Final = 1 << 30


def read_clock() -> ClockReading:
    """Return the time since boot and the wall-clock time. The I/O-free logic gets all its times from here."""
    return ClockReading(time.clock_gettime_ns(time.CLOCK_BOOTTIME) // 1_000, time.time_ns() // 1_000)


class LoopParticipant(Protocol):
    """The object that an event loop calls at the end of each iteration."""

    def deadline(self) -> float | None:
        """Return the time, in µs since boot, by which `on_turn` must be called, or None if there is none."""
        ...

    def on_turn(self, now: ClockReading) -> None:
        """Handle timers and send pending output. Called after all ready sources have been read."""
        ...


class PollRegistry(Protocol):
    """The part of the event loop's interface that is needed to register sockets and file descriptors."""

    clock: Callable[[], ClockReading]

    def register(
        self, source: Socket | int, on_ready: Callable[[ClockReading], None], *, until_writable: bool = False
    ) -> None: ...
    def unregister(self, source: Socket | int) -> None: ...
    @property
    def is_stopping(self) -> bool: ...


class Loop:
    """An event loop for ZeroMQ sockets and file descriptors.

    Sources can be registered before or while it runs, but not from other threads.
    """

    def __init__(self, clock: Callable[[], ClockReading] = read_clock) -> None:
        self.clock = clock
        self._epoll = select.epoll()
        self._on_ready: dict[Socket | int, Callable[[ClockReading], None]] = {}
        self._sources_by_fd: dict[int, Socket | int] = {}
        self._poll_flags: dict[Socket, int] = {}
        """The events that each socket is polled for."""
        self._always_polled_sockets: dict[Socket, int] = {}
        self._sockets_to_recheck: dict[Socket, int] = {}
        """The subsets of `_poll_flags` to poll in every iteration, and in the next one only (see `_wait`)."""
        self._stopping = False
        self.turn_began_s = time.monotonic()
        """When the current iteration stopped waiting, or should have if the process was suspended meanwhile."""
        self.stopped_cleanly = False
        """Whether `run` returned without an error."""
        self._previous_signal_handlers: dict[signal.Signals, Any] = {}
        self._signal_callbacks: dict[int, Callable[[ClockReading], None]] = {}
        self._pending_signals: deque[int] = deque()
        self._wakeup_read_fd, self._wakeup_write_fd = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
        self.register(self._wakeup_read_fd, self._drain_wakeups)

    def register(
        self,
        source: Socket | int,
        on_ready: Callable[[ClockReading], None],
        *,
        until_writable: bool = False,
        reports_use: bool = False,
    ) -> None:
        """Call `on_ready(now)` in every iteration in which `source` is readable.

        With `until_writable`, also call it when the socket is writable. Registering a source again replaces its
        callback. With `reports_use`, the caller must call `poll_again` after using the socket, and the loop does not
        poll it while it is idle.
        """
        if source not in self._on_ready:
            fd = _descriptor_of(source)
            self._sources_by_fd[fd] = source
            self._epoll.register(fd, select.EPOLLIN)
        self._on_ready[source] = on_ready
        if not isinstance(source, int):
            events = int(zmq.POLLIN | zmq.POLLOUT if until_writable else zmq.POLLIN)
            self._poll_flags[source] = events
            (self._always_polled_sockets if not reports_use and can_send(source) else self._sockets_to_recheck)[
                source
            ] = events

    def poll_again(self, sockets: Iterable[Socket]) -> None:
        """Poll these registered sockets in the next iteration, because they may have been used since the last one."""
        for socket in sockets:
            self._sockets_to_recheck[socket] = self._poll_flags[socket]

    def unregister(self, source: Socket | int) -> None:
        """Stop polling a source. Call this before closing it."""
        fd = _descriptor_of(source)
        self._epoll.unregister(fd)
        del self._sources_by_fd[fd], self._on_ready[source]
        if not isinstance(source, int):
            for sockets in (self._poll_flags, self._always_polled_sockets, self._sockets_to_recheck):
                sockets.pop(source, None)

    def run(self, participant: LoopParticipant) -> None:
        """Run until `stop` is called.

        An exception in a callback propagates and ends the process. It is logged first, unless it is an EsError or a
        disk failure, which have self-explanatory messages.
        """
        watchdog = Watchdog()
        try:
            while not self._stopping:
                self.turn(participant)
                watchdog.on_turn(self.clock())
            self.stopped_cleanly = True
        except Exception as error:
            is_expected = isinstance(error, EsError) or (isinstance(error, OSError) and error.errno in DISK_REFUSES)
            if not is_expected:
                logger().error("exiting after an unexpected error", error=repr(error), exc_info=True)
            raise

    def turn(self, participant: LoopParticipant) -> None:
        """Run one iteration: wait for a source or the deadline, run the callbacks, then call `on_turn`."""
        due_us = participant.deadline()
        timeout_ms = POLL_MS_MAX
        if due_us is not None and due_us < (now_us := self.clock().boot_us) + POLL_MS_MAX * 1_000:
            timeout_ms = max(-int(-(due_us - now_us) // 1_000), 0)
        wake_by_s = time.monotonic() + timeout_ms / 1_000
        ready_sources = self._wait(timeout_ms)
        self.turn_began_s = min(time.monotonic(), wake_by_s)
        for source in ready_sources:
            # A callback may have unregistered a source that was ready in the same turn.
            if on_ready := self._on_ready.get(source):
                on_ready(self.clock())  # reread the clock: the process may have been paused meanwhile (R7)
        while self._pending_signals:
            self._signal_callbacks[self._pending_signals.popleft()](self.clock())
        participant.on_turn(self.clock())

    def _wait(self, timeout_ms: int) -> list[Socket | int]:
        """Wait for sources to become ready and return them.

        Polling a ZeroMQ socket is the most expensive part of an iteration, and most sockets are idle. So epoll first
        selects the sockets that may have messages.

        A socket's descriptor is edge-triggered, and does not signal messages that libzmq noticed during another call on
        the socket. Sending is such a call, so sockets that send are polled in every iteration, unless their owner
        reports when it uses them. Receiving is one too, so the other sockets are polled once more after they were
        ready.
        """
        polled = [*self._always_polled_sockets.items(), *self._sockets_to_recheck.items()]
        ready_flags: dict[Any, int] = dict(zmq_poll(polled, 0)) if polled else {}
        descriptors, changed = [], []
        for fd, _ in self._epoll.poll(0 if ready_flags else timeout_ms / 1_000):
            source = self._sources_by_fd[fd]
            if isinstance(source, int):
                descriptors.append(source)
            elif source not in ready_flags:
                changed.append((source, self._poll_flags[source]))
        if changed:
            ready_flags.update(zmq_poll(changed, 0))
        self._sockets_to_recheck.clear()
        for socket in ready_flags:
            if socket not in self._always_polled_sockets:
                self._sockets_to_recheck[socket] = self._poll_flags[socket]
        return [*ready_flags, *descriptors]

    def stop(self) -> None:
        """Make `run` return after this iteration. Safe from any thread or signal handler, but not after `close`."""
        self._stopping = True
        try:
            os.write(self._wakeup_write_fd, b"\0")
        except BlockingIOError:
            return  # the pipe is full, so a wake-up is already pending

    @property
    def is_stopping(self) -> bool:
        """Whether `run` will return after the current iteration."""
        return self._stopping

    def stop_on_signals(self) -> None:
        """Stop the loop cleanly on SIGTERM and SIGINT. Call this from the main thread."""
        signal.set_wakeup_fd(self._wakeup_write_fd, warn_on_full_buffer=False)
        for number in (signal.SIGTERM, signal.SIGINT):
            self._previous_signal_handlers[number] = signal.signal(number, self._on_signal)

    def on_signal(self, number: signal.Signals, act: Callable[[ClockReading], None]) -> None:
        """Handle a signal by calling `act` from the loop instead of stopping. Call this after `stop_on_signals`."""
        self._signal_callbacks[number] = act
        previous = signal.signal(number, self._queue_signal)
        self._previous_signal_handlers.setdefault(number, previous)

    @property
    def stops_on_signals(self) -> bool:
        """Whether `stop_on_signals` was called."""
        return bool(self._previous_signal_handlers)

    def close(self) -> None:
        """Close the loop's own descriptors and restore the signal handlers. Call this once, after `run`."""
        if self.stops_on_signals:
            signal.set_wakeup_fd(-1)
        for number, handler in self._previous_signal_handlers.items():
            signal.signal(number, handler)
        self._epoll.close()
        os.close(self._wakeup_read_fd)
        os.close(self._wakeup_write_fd)

    def _on_signal(self, number: int, frame: FrameType | None) -> None:
        self._stopping = True

    def _queue_signal(self, number: int, frame: FrameType | None) -> None:
        self._pending_signals.append(number)

    def _drain_wakeups(self, now: ClockReading) -> None:
        os.read(self._wakeup_read_fd, 4_096)


def can_send(socket: Socket) -> bool:
    """Return whether a socket also sends, and can therefore be readable without a signal (see `Loop._wait`)."""
    return socket.get(zmq.TYPE) in _SENDING


def _descriptor_of(source: Socket | int) -> int:
    return source if isinstance(source, int) else int(source.get(zmq.FD))


def drain(socket: Socket, messages_max: int = DRAIN_MESSAGES_MAX) -> list[list[bytes]]:
    """Return the frames of up to `messages_max` pending messages, without blocking."""
    messages: list[list[bytes]] = []
    try:
        while len(messages) < messages_max:
            frame = socket.recv(_NOBLOCK, copy=False)
            parts = [frame.bytes]
            while frame.more:
                frame = socket.recv(_NOBLOCK, copy=False)
                parts.append(frame.bytes)
            messages.append(parts)
    except zmq.Again:
        pass
    return messages


def run_process(loop: Loop, participant: LoopParticipant, *closers: Callable[[], None], is_ready: bool = True) -> None:
    """Run a process's main loop until it is stopped, then call the `closers` in order, even after an error.

    If `is_ready` is False, the caller is responsible for notifying systemd when the process is ready.
    """
    assert loop.stops_on_signals, "call stop_on_signals() before run_process()"
    freeze_gc()
    sys.setswitchinterval(SWITCH_S)
    use_batch_scheduling()
    if is_ready:
        notify(READY=1)
    try:
        loop.run(participant)
    finally:
        for close in closers:
            close()


def use_batch_scheduling() -> None:
    """Switch this process to SCHED_BATCH, so that it does not preempt others on a busy machine.

    It then finds more messages each time it runs, and processes them together. This has no effect on an idle machine.
    """
    with suppress(OSError, AttributeError):  # not available with musl
        for thread in os.listdir("/proc/self/task"):
            os.sched_setscheduler(int(thread), os.SCHED_BATCH, os.sched_param(0))


def freeze_gc() -> None:
    """Make the garbage collector scan each object only once. Call this after the process has started up.

    A full collection of a server's state would stall the loop for 6 to 17 ms. Objects that survive their first scan are
    frozen and left to reference counting, which suffices because the cores create no reference cycles.
    """
    gc.collect()
    gc.freeze()
    with suppress(AttributeError):  # return memory freed after startup to the OS (glibc only)
        ctypes.CDLL(None).malloc_trim(0)
    gc.set_threshold(YOUNG_OBJECTS_MAX, _NEVER, _NEVER)
    if _freeze_survivors not in gc.callbacks:
        gc.callbacks.append(_freeze_survivors)


def _freeze_survivors(phase: str, _: dict[str, int]) -> None:
    if phase == "stop":
        gc.freeze()
