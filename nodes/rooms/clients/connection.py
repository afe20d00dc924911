"""A kept connection to the primary, which carries every kind of request.

A background thread owns the sockets. Requests share one channel, so they travel in common arrays and arrive in order.
A request takes another channel only if its transaction id is in use on the first.
"""

import os
from collections import deque
from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from itertools import starmap
from queue import SimpleQueue
from threading import RLock, Thread
from typing import Final
from urllib.parse import urlsplit

from es.replication.clock_reading import ClockReading
from nodes.config.cluster import TimingConfig
from nodes.process.host_names import is_lookup_pending
from nodes.process.interrupts import defer_interrupts, interruptible
from nodes.process.loop import Loop, read_clock
from nodes.rooms.clients.call import PendingCall, ServerAnswer
from nodes.rooms.clients.channel import Channel
from nodes.rooms.clients.server_link import ServerLink
from nodes.rooms.wire.messages import NOT_ACTIVE, Res, ServerRequest
from nodes.transport import sockets
from projections.rooms.commands import UNAVAILABLE

TICK_US: Final = 5_000
"""How often retries and timeouts are checked while a call is in flight."""

MAINTENANCE_US: Final = 250_000
FIRST_MAINTENANCE_US: Final = 50_000
"""Most commands have finished by then, and so never pay for a subscription to heartbeats."""


class PrimaryConnection:
    """A client of the servers, given as endpoints by name, that runs until `close`.

    Any thread may call the public methods, but a forked child must not. Without `context`, it creates its own.
    """

    def __init__(
        self,
        servers: Mapping[str, str],
        security: sockets.SocketSecurity,
        timing: TimingConfig,
        context: sockets.Context | None = None,
    ) -> None:
        self._servers = servers
        self.security = security
        self._hosts = [urlsplit(endpoint).netloc.rpartition(":")[0] for endpoint in servers.values()]
        self._retry_us = timing.retry_ms * 1_000
        self._silence_us = timing.hb_interval_ms * timing.hb_liveness * 1_000
        self._channels: list[Channel] = []
        self._primary: str | None = None
        self._primary_epoch = self._primary_until_us = 0
        self._maintenance_due_us = read_clock().boot_us + FIRST_MAINTENANCE_US
        self._inbox: deque[PendingCall] = deque()
        self._closing_lock = RLock()  # the garbage collector may call `stop` in a thread that holds it
        self.is_closed = False
        self._start_thread(context)

    def _start_thread(self, context: sockets.Context | None) -> None:
        with defer_interrupts():  # the thread inherits the mask, and so leaves signals to the caller's thread
            self._loop = Loop()
            self._context = context or sockets.context()
            self._wakeup_fd = os.eventfd(0, os.EFD_NONBLOCK | os.EFD_CLOEXEC)
            self._thread = Thread(target=self._run, args=(context is None,), name="primary connection", daemon=True)
            self._thread.start()

    def start_calls(self, calls: Iterable[PendingCall]) -> None:
        """Send calls together, in order, without waiting. Each ends by its deadline."""
        with self._closing_lock:
            if not self.is_closed:
                self._inbox.extend(calls)
                os.eventfd_write(self._wakeup_fd, 1)
                return
        for call in calls:
            call.on_done(Res(call.request.transaction_id, UNAVAILABLE, NOT_ACTIVE, "the connection is closed"))

    def ask(
        self, requests: Sequence[ServerRequest], within_us: int, *, waits_for_servers: bool = False
    ) -> list[ServerAnswer | None]:
        """Send requests together, and return their answers (see `PendingCall`). Signals interrupt the wait."""
        finished: SimpleQueue[tuple[int, ServerAnswer | None]] = SimpleQueue()

        def put_answer(position: int, answer: ServerAnswer | None) -> None:
            finished.put((position, answer))

        new_call = partial(PendingCall, waits_for_servers=waits_for_servers, is_timeout_paused=self._needs_lookup)
        calls = [
            new_call(request, within_us, partial(put_answer, position)) for position, request in enumerate(requests)
        ]
        try:
            self.start_calls(calls)
            with interruptible():
                answers = dict(finished.get() for _ in calls)
        finally:
            for call in calls:  # an interrupted caller's requests must not be retried
                call.deadline_us = 0
        return [answers[position] for position in range(len(calls))]

    def stop(self) -> None:
        """Make the thread end the calls in flight and release all sockets, without waiting for it."""
        with self._closing_lock:
            if not self.is_closed:
                self._loop.stop()

    def close(self) -> None:
        """Like `stop`, but wait until the sockets are released."""
        with defer_interrupts():
            self.stop()
            self._thread.join()

    @property
    def in_flight(self) -> int:
        return sum(len(channel.calls) for channel in self._channels.copy())

    @property
    def active_server(self) -> str | None:
        """The name of the primary, or None if none has recently sent a reply or a heartbeat."""
        return self._primary if read_clock().boot_us < self._primary_until_us else None

    # -- Methods that run in the connection's thread

    def _run(self, owns_context: bool) -> None:
        try:
            self._loop.register(self._wakeup_fd, self._on_wakeup)
            while not self._loop.is_stopping:
                self._loop.turn(self)
        finally:  # also after an error, so that no caller waits forever
            with self._closing_lock:
                self.is_closed = True
            self._assign_calls()
            while self._channels:
                self._channels.pop().close()
            self._close_sockets()
            self._loop.close()
            os.close(self._wakeup_fd)
            if owns_context:
                self._context.term()

    def deadline(self) -> int:
        return read_clock().boot_us + TICK_US if self.in_flight else self._maintenance_due_us

    def on_turn(self, now: ClockReading) -> None:
        if now.boot_us >= self._maintenance_due_us:
            self._maintenance_due_us = now.boot_us + MAINTENANCE_US
            self._maintain(now)
        primary = self.active_server
        for channel in self._channels:
            channel.advance(primary, now.boot_us, self._retry_us)

    def _needs_lookup(self) -> bool:
        """Return whether the primary may be a server whose host name is still being looked up."""
        return self.active_server is None and any(map(is_lookup_pending, self._hosts))

    def _maintain(self, now: ClockReading) -> None:
        for channel in [channel for channel in self._channels if not channel.calls]:
            if channel is self._channels[0]:
                channel.close_links(only_stale=True)
            else:
                self._channels.remove(channel)
                channel.close()

    def _close_sockets(self) -> None:
        """Close all sockets. The calls in flight continue on new ones."""
        for channel in self._channels:
            channel.close_links()

    def _on_wakeup(self, _now: ClockReading) -> None:
        os.eventfd_read(self._wakeup_fd)
        self._assign_calls()

    def _assign_calls(self) -> None:
        while self._inbox:
            call = self._inbox.popleft()
            channel = next((channel for channel in self._channels if channel.can_carry(call.request)), None)
            if channel is None:
                new_link = partial(ServerLink, loop=self._loop, context=self._context, security=self.security)
                channel = Channel(starmap(new_link, self._servers.items()), self._on_role)
                self._channels.append(channel)
            channel.calls[call.request.transaction_id] = call

    def _on_role(self, server: str, is_primary: bool, now_us: int, epoch: int = 0) -> None:
        """Follow or drop a server. A reply has no epoch, so it never overrides another primary's recent heartbeat."""
        current = self.active_server
        if not is_primary:
            if server == current:
                self._primary_until_us = 0
            return
        if server != current:
            if current is not None and epoch < self._primary_epoch:
                return
            # A new connection's only call has just been sent to every server, and a copy would count as a retry.
            if self._primary is not None or self.in_flight > 1:
                for channel in self._channels:
                    channel.resend_all(server)
            self._primary, self._primary_epoch = server, epoch
        self._primary_epoch = max(self._primary_epoch, epoch)
        self._primary_until_us = now_us + self._silence_us
