"""Internal: send many releases or reinstatements in one round trip."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import Final

import zmq

from nodes.config.cluster import ClusterConfig
from nodes.rooms import principals, wire
from nodes.rooms.clients.interrupts import defer_interrupts, interruptible
from nodes.rooms.clients.operator_client import ROUND_US, payload_of
from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import RegistrarAnswer, RegistrarRequest, ReinstateRequest, ReleaseRequest, Res
from nodes.rooms.wire.older_releases import too_old_refusal
from nodes.transport import sockets
from nodes.transport.encoding import ARRAY_NODES_MAX, Encoding, pack_payloads
from projections.rooms.commands import UNAVAILABLE

BATCH_MAX: Final = 100


def split_into_batches(
    messages: Iterable[tuple[Principal, RegistrarRequest]],
) -> Iterator[tuple[Principal, list[RegistrarRequest]]]:
    """Group consecutive (key, message) pairs that the primary may decide in any order."""
    for (key, kind), pairs in groupby(messages, lambda pair: (pair[0], type(pair[1]))):
        # A correction both frees and takes rooms, so it may depend on the previous one.
        limit = BATCH_MAX if kind in (ReleaseRequest, ReinstateRequest) else 1
        batch: dict[str, RegistrarRequest] = {}
        for _, message in pairs:
            if len(batch) == limit or message.transaction_id in batch:  # a reply names only its transaction
                yield key, list(batch.values())
                batch.clear()
            batch[message.transaction_id] = message
        yield key, list(batch.values())


class BatchConnection:
    """Send batches to every server until one answers as the primary, and then only on the connection to that one."""

    def __init__(self, config: ClusterConfig, security: sockets.SocketSecurity) -> None:
        self._config, self._security = config, security
        self._context = sockets.context()
        self._sockets: list[sockets.Socket] = []

    def send(self, batch: Sequence[RegistrarRequest]) -> dict[str, RegistrarAnswer]:
        """Send messages once, and return the primary's answers by transaction id. Some may be missing."""
        if len(batch) == 1:
            payloads = [payload_of(batch[0])]
        else:
            encoded = [wire.encode(message, Encoding.MSGPACK) for message in batch]
            payloads = list(pack_payloads(encoded, Encoding.MSGPACK, lone_as_array=True, bytes_max=ARRAY_NODES_MAX))
        with defer_interrupts():
            for server in () if self._sockets else self._config.servers:
                peer = principals.server(server.name)
                self._sockets.append(
                    sockets.connect_pipelined_dealer(self._context, server.requests, peer, self._security)
                )
            for socket in self._sockets:
                for payload in payloads:
                    sockets.send_parts(socket, b"", payload)
            return self._receive_answers(batch)

    def _receive_answers(self, batch: Sequence[RegistrarRequest]) -> dict[str, RegistrarAnswer]:
        unanswered = {message.transaction_id: message for message in batch}
        answers: dict[str, RegistrarAnswer] = {}
        poller = zmq.Poller()
        for socket in self._sockets:
            poller.register(socket, zmq.POLLIN)
        while unanswered:
            with interruptible():
                ready = poller.poll(ROUND_US // 1_000)
            if not ready:
                break
            socket, _ = ready[0]
            for reply in wire.decode_any_reply(socket.recv_multipart()[-1]).messages:
                if not isinstance(reply, RegistrarAnswer) or (isinstance(reply, Res) and reply.status == UNAVAILABLE):
                    continue
                # An older server refuses an unknown message even as a backup.
                if reply.transaction_id in unanswered and not too_old_refusal(unanswered[reply.transaction_id], reply):
                    answers[reply.transaction_id] = reply
                    del unanswered[reply.transaction_id]
        self._disconnect(keep=None if unanswered else socket)
        return answers

    def _disconnect(self, keep: sockets.Socket | None = None) -> None:
        for socket in self._sockets:
            if socket is not keep:
                socket.close()
        self._sockets = [] if keep is None else [keep]

    def close(self) -> None:
        with defer_interrupts():
            self._disconnect()
            self._context.term()
