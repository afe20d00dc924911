"""Internal: ask the primary for its position, a receipt that covers everything confirmed before the question."""

from __future__ import annotations

import select
import time
from collections.abc import Iterator
from contextlib import closing, suppress
from typing import Final

import zmq

from nodes.config.cluster import CURVE, ClusterConfig
from nodes.keys.allow_list import AllowList
from nodes.keys.public_keys import KeysError
from nodes.process.loop import drain
from nodes.rooms import principals, wire
from nodes.rooms.wire.messages import PositionRequest, Receipt, Res
from nodes.rooms.wire.older_releases import too_old_refusal
from nodes.transport import sockets
from nodes.transport.curve import CurveSecurity, security_of
from nodes.transport.encoding import Encoding

FIRST_RETRY_S: Final = 0.005
RETRY_MAX_S: Final = 0.1
"""The delay after a refusal or a failed send. It grows with the age of the question."""

OTHER_SERVERS_AFTER_S: Final = 0.02
RESEND_S: Final = 0.25
"""The delay before a silent server is asked again. One that has restarted or lost its role never answers."""

KEY_CHECK_S: Final = 0.25


class NoPosition(Exception):
    """The primary's position is unknown. The message gives the cause."""


class ServersTooOld(NoPosition):
    """The primary may be of a release that does not report its position."""


class PositionClient:
    """A connection to each server, for one question at a time. Raises KeysError if `principal` has no key here.

    No method blocks, so that an event loop can use it too: after `ask`, call `poll` whenever one of `descriptors` is
    readable, or else after `timeout_s`.
    """

    def __init__(self, config: ClusterConfig, principal: principals.Principal) -> None:
        self._config = config
        self._security = security_of(config, principal)
        self._key_check_due_s = time.monotonic() + KEY_CHECK_S
        self._context = sockets.context()
        self._dealers: dict[str, sockets.Socket] = {}
        self._last_primary: str | None = None
        self._request = PositionRequest("0")
        self._asked_s = self._deadline_s = 0.0
        self._send_due_s: dict[str, float] = {}
        self._refusals: dict[str, Res] = {}
        self._connect()

    @property
    def descriptors(self) -> list[int]:
        return [int(dealer.get(zmq.FD)) for dealer in self._dealers.values()]

    @property
    def timeout_s(self) -> float:
        return max(min(self._deadline_s, *self._send_due_s.values()) - time.monotonic(), 0)

    def ask(self, deadline_s: float) -> None:
        """Start a question that ends at a time of the monotonic clock. Late answers to earlier ones are ignored."""
        self._request = PositionRequest(str(int(self._request.transaction_id) + 1))
        self._asked_s, self._deadline_s = time.monotonic(), deadline_s
        self._refusals.clear()
        for server in self._dealers:
            # The primary rarely changes, so the others are asked only if it does not answer at once.
            delay_s = 0 if self._last_primary in (None, server) else OTHER_SERVERS_AFTER_S
            self._send_due_s[server] = self._asked_s + delay_s

    def poll(self) -> Receipt | None:
        """Send what is due, and return the position if it has arrived. Raises NoPosition."""
        now_s = time.monotonic()
        retry_s = now_s + min(FIRST_RETRY_S + (now_s - self._asked_s) / 8, RETRY_MAX_S)
        self._reload_keys(now_s)
        for server, dealer in self._dealers.items():
            if now_s >= self._send_due_s[server]:
                try:
                    sockets.send_parts(dealer, b"", wire.encode(self._request, Encoding.MSGPACK))
                    self._send_due_s[server] = now_s + RESEND_S
                except zmq.Again:  # not connected
                    self._send_due_s[server] = retry_s
            for answer in self._read_answers(dealer):
                if answer.receipt is not None:
                    self._last_primary = server
                    return answer.receipt
                self._refusals[server] = answer
                self._send_due_s[server] = retry_s
        self._give_up_if_due(now_s)
        return None

    def close(self) -> None:
        self._context.destroy()

    def _read_answers(self, dealer: sockets.Socket) -> Iterator[Res]:
        for frames in drain(dealer):
            for message in wire.decode_answers(frames[-1]).messages:
                if isinstance(message, Res) and message.transaction_id == self._request.transaction_id:
                    yield message

    def _give_up_if_due(self, now_s: float) -> None:
        is_late = now_s >= self._deadline_s
        # An old server refuses even as a backup, so its refusal counts only if no other server answers.
        has_old_server = any(too_old_refusal(self._request, answer) for answer in self._refusals.values())
        if has_old_server and (is_late or len(self._refusals) == len(self._dealers)):
            raise ServersTooOld("the primary is too old to report its position")
        if is_late:
            self._connect()  # libzmq never restores a connection on which it has received invalid data
            raise NoPosition("no primary responded")

    def _reload_keys(self, now_s: float) -> None:
        if isinstance(self._security, CurveSecurity) and now_s >= self._key_check_due_s:
            self._key_check_due_s = now_s + KEY_CHECK_S
            if self._security.refresh().must_reopen:
                self._connect()

    def _connect(self) -> None:
        for dealer in self._dealers.values():
            dealer.close()
        for server in self._config.servers:
            peer = principals.server(server.name)
            dealer = sockets.connect_request_dealer(self._context, server.requests, peer, self._security)
            self._dealers[server.name] = dealer


def ask_position(config: ClusterConfig, deadline_s: float) -> Receipt:
    """Ask with any suitable key on this machine, and wait until a time of the monotonic clock. Raises NoPosition."""
    with closing(_connect_with_any_key(config)) as client:
        client.ask(deadline_s)
        while (position := client.poll()) is None:
            poller = select.poll()
            for descriptor in client.descriptors:
                poller.register(descriptor, select.POLLIN)
            poller.poll(1_000 * client.timeout_s)
        return position


def _connect_with_any_key(config: ClusterConfig) -> PositionClient:
    for principal in _principals_that_may_ask(config):
        with suppress(KeysError):
            return PositionClient(config, principal)
    raise NoPosition("there is no web, operator or faculty key here with which to ask the primary")


def _principals_that_may_ask(config: ClusterConfig) -> Iterator[principals.Principal]:
    # A web interface's key comes first, because a person's new key may not have reached the other machines.
    for server in config.servers:
        yield principals.web(server.name)
    if config.security == CURVE:
        with suppress(KeysError, OSError):
            owners = [keys.principal for keys in AllowList(config.keys).all()]
            yield from (owner for owner in owners if owner.kind in ("operator", "faculty"))
