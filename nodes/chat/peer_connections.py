"""Outgoing connections from one chat process to others, and the requests sent on them."""

from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from typing import Any, Final, TypeAlias

import zmq

from es.replication.clock_reading import ClockReading
from nodes.chat.wire import decode_reply, encode_request
from nodes.config.cluster import ClusterConfig
from nodes.keys.principals import Principal
from nodes.process.loop import Loop, Socket, drain
from nodes.transport.curve import CurveSecurity, security_of
from nodes.transport.reconnect_watchdog import Reconnector
from nodes.transport.sockets import Context, connect_request_dealer, send_parts

UNHEARD_MAX: Final = 64
"""Queue limit of a connection, in messages. Requests are periodic, so lost ones are sent again."""

REFRESH_US: Final = 250_000

OnAnswer: TypeAlias = Callable[[Mapping[str, Any], ClockReading], None]


def request_sent_us(answer: Mapping[str, Any]) -> int:
    """Return when the request behind this reply was sent, in µs since boot. Its transaction id holds that time."""
    return int(answer["transaction_id"])


def ignore_reply(answer: Mapping[str, Any], now: ClockReading) -> None:
    """Ignore the name service's reply to a registration; servers and stores re-register periodically anyway."""


class PeerConnections:
    """Manage a process's outgoing connections, reopening them when its key files change."""

    def __init__(self, config: ClusterConfig, own: Principal, loop: Loop, context: Context) -> None:
        """Load the keys of this process, whose identity is `own`. Raises KeysError."""
        self._security = security_of(config, own)
        self._loop = loop
        self._context = context
        self._reconnector = Reconnector(loop, context)
        self._endpoint_and_handler_by_peer: dict[Principal, tuple[str, OnAnswer]] = {}
        self._sockets: dict[Principal, Socket] = {}
        self._next_key_refresh_us = 0

    def connect_to(self, peer: Principal, endpoint: str, on_answer: OnAnswer) -> None:
        """Connect to another process and pass its replies to `on_answer`."""
        self._endpoint_and_handler_by_peer[peer] = endpoint, on_answer
        self._open(peer)

    def send_request(self, peer: Principal, request: Any, now: ClockReading) -> None:
        """Send a request without retrying. It is dropped if the peer is not connected."""
        with suppress(zmq.Again):
            send_parts(self._sockets[peer], b"", encode_request(request, str(now.boot_us)))

    def deadline(self) -> int:
        """Return the time, in µs since boot, at which `tick` is next due."""
        return self._next_key_refresh_us

    def tick(self, now: ClockReading) -> None:
        """Reconnect lost connections, and reopen all of them if a key has changed."""
        if now.boot_us < self._next_key_refresh_us:
            return
        self._next_key_refresh_us = now.boot_us + REFRESH_US
        self._reconnector.tick(now)
        if isinstance(self._security, CurveSecurity) and self._security.refresh().must_reopen:
            for peer in self._endpoint_and_handler_by_peer:
                self._disconnect(peer)
                self._open(peer)

    def close(self) -> None:
        for peer in list(self._sockets):
            self._disconnect(peer)

    def _open(self, peer: Principal) -> None:
        endpoint, on_answer = self._endpoint_and_handler_by_peer[peer]
        socket = connect_request_dealer(self._context, endpoint, peer, self._security, UNHEARD_MAX)
        self._sockets[peer] = socket
        self._loop.register(socket, partial(self._on_readable, socket, on_answer))
        self._reconnector.watch_socket(socket)

    def _disconnect(self, peer: Principal) -> None:
        socket = self._sockets.pop(peer)
        self._reconnector.unwatch_socket(socket)
        self._loop.unregister(socket)
        socket.close()

    def _on_readable(self, socket: Socket, on_answer: OnAnswer, now: ClockReading) -> None:
        for frames in drain(socket):
            on_answer(decode_reply(frames[-1]), now)
