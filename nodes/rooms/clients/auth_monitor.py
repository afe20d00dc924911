"""Detect, on the client side, that a server has rejected the client's key.

A server does not report a rejected key (nodes.transport.authenticator). It closes the connection within about a second.
But libzmq's events and the kernel's byte count show that the server proved its own identity and then disconnected. If
that happens twice, the key was rejected and no request was delivered.
"""

import os
from collections.abc import Sequence
from contextlib import suppress
from typing import Final

import zmq

from nodes.keys.allow_list_watcher import CHECK_US
from nodes.process.loop import Socket, drain
from nodes.rooms.wire.messages import Res
from nodes.transport import tcp_inspection
from nodes.transport.sockets import decode_monitor_event
from projections.rooms.commands import UNAVAILABLE

WELCOMED_BYTES: Final = 64 + 2 + 168
"""Size of the ZMTP greeting plus CURVE's WELCOME (RFC 23 and 26), which only the expected server can produce."""

REFUSALS: Final = 2
REFUSED_US: Final = 2 * CHECK_US
"""A key counts as rejected only after REFUSALS failed connections and this much time.

The delay gives a server time to notice a newly allowed key.
"""

NOT_REACHED: Final = "NOT_REACHED"
"""Error code of a client-generated UNAVAILABLE result: none of the addresses could be reached."""


def not_reached_result(transaction_id: str, called: Sequence[str]) -> Res:
    """Return the result for a request that was not sent because no connection succeeded (code NOT_REACHED).

    `called` describes each peer that was tried, with its address.
    """
    reason = (
        f"could not connect to {' or '.join(called)}; check that it is running and that its key matches; "
        "the request was not sent"
    )
    return Res(transaction_id, UNAVAILABLE, NOT_REACHED, reason)


class AuthMonitor:
    """Monitor the successive connections of one client socket to detect a rejected key.

    Each connection's descriptor is duplicated, so that it can still be inspected after libzmq has closed its own copy.
    `previous` is the monitor of the socket that this one replaces, whose rejections still count.
    """

    def __init__(self, events: Socket, previous: AuthMonitor | None = None) -> None:
        self._monitor_socket = events
        self._duplicated_fd: int | None = None
        self._monitor_stopped = False
        self._refusal_count: int = 0 if previous is None or previous.was_let_in else previous._refusal_count
        self.was_let_in: bool = False
        """Whether a handshake has succeeded."""
        self.was_there = False
        """Whether a process was listening: a TCP connection was accepted, if only by the remote kernel."""
        self.was_cut_off = False
        """Whether an authenticated connection was lost. The request may have been delivered, but no reply will come."""
        self.has_disconnected = False
        """Whether any connection was lost, even before its handshake."""

    @property
    def is_refused(self) -> bool:
        """Whether the server has rejected the key and never accepted it."""
        return self._refusal_count >= REFUSALS and not self.was_let_in

    def read_connection_events(self) -> None:
        """Process pending monitor events."""
        for frames in drain(self._monitor_socket):
            event, value = decode_monitor_event(frames)
            if event == zmq.EVENT_CONNECTED:
                self.was_there = True
                self._duplicate_fd(value)
            elif event == zmq.EVENT_HANDSHAKE_SUCCEEDED:
                self.was_let_in = True
            elif event == zmq.EVENT_HANDSHAKE_FAILED_AUTH:
                self._refusal_count = REFUSALS  # an explicit rejection, after which libzmq does not reconnect
            elif event == zmq.EVENT_DISCONNECTED:
                self._refusal_count += self._received_welcome()
                self.was_cut_off, self.has_disconnected = self.was_let_in, True
                self._close_fd()
            else:
                self._monitor_stopped = True

    def close(self) -> None:
        """Process the remaining events and close the monitor. Call this after closing the monitored socket.

        The key may have been accepted at the last moment, and libzmq blocks forever on an event that is never read.
        """
        while not self._monitor_stopped:
            self._monitor_socket.poll()
            self.read_connection_events()
        self._close_fd()
        self._monitor_socket.close()

    def _duplicate_fd(self, fd: int) -> None:
        self._close_fd()
        with suppress(OSError):  # already closed, or out of file descriptors
            self._duplicated_fd = os.dup(fd)

    def _close_fd(self) -> None:
        if self._duplicated_fd is not None:
            os.close(self._duplicated_fd)
            self._duplicated_fd = None

    def _received_welcome(self) -> bool:
        return (
            self._duplicated_fd is not None
            and (tcp_inspection.received_bytes(self._duplicated_fd) or 0) >= WELCOMED_BYTES
        )
