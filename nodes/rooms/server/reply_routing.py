"""State of a client payload while the server processes it, and the outbox for its replies."""

from collections.abc import Callable, Hashable, Iterator
from functools import partial
from typing import Any, Protocol

from es.replication.clock_reading import ClockReading
from nodes.keys.principals import Principal
from nodes.rooms import wire
from nodes.rooms.server.worker_protocol import encode_job, to_tagged_tuple
from nodes.rooms.server.write_latencies import WriteKind
from nodes.rooms.wire.messages import RegistrarAnswer
from nodes.transport.encoding import Encoding, Payload, pack_payloads
from projections.rooms.commands import Days, Proposal


class WorkerPool(Protocol):
    """Interface of the worker pool that decodes and encodes for REQ peers (nodes.rooms.server.broker).

    `done` is called asynchronously, with `now` as its last argument. While `is_full` returns True for a payload's size,
    the payload stays in its client's queue. Until `start` returns True, the server does the workers' jobs itself: on a
    busy machine, starting a process can take longer than a client waits.
    """

    def start(self) -> bool: ...

    def is_full(self, size_bytes: int) -> bool: ...

    def decode(self, payload: bytes, done: Callable[..., None]) -> None: ...

    def encode(self, encoding: str, answers: list[tuple[Any, ...]], done: Callable[..., None]) -> None: ...


class ClientExchange[S: Hashable]:
    """One client payload, its reply destination and the replies collected so far.

    `S` is the type of a session: the connection on which a payload arrived. The core only compares sessions.

    A REQ peer receives all replies in a single payload. A large `payload` is held without copying. After
    `set_messages`, `messages` iterates over the messages that have not been processed yet.
    """

    __slots__ = (
        "answers",
        "began_us",
        "encoding",
        "expected_answers",
        "faculty_id",
        "identity",
        "is_array",
        "is_from_command",
        "messages",
        "pattern",
        "payload",
        "peer",
        "session",
    )  # fmt: skip

    def __init__(
        self, session: S, pattern: str, peer: Principal | None, identity: Hashable, payload: Payload, now_us: int
    ) -> None:
        self.session = session
        self.identity = identity
        self.pattern = pattern
        self.peer = peer
        self.faculty_id = int(peer.name) if peer is not None and peer.kind == "faculty" else None
        self.is_from_command = peer is not None and peer.kind == "operator"
        self.payload = payload
        self.began_us = now_us
        self.messages: Iterator[Any] | None = None
        self.encoding = Encoding.MSGPACK
        self.is_array = False
        self.expected_answers = 0
        self.answers: list[Proposal | RegistrarAnswer] = []

    def set_messages(self, messages: Iterator[Any], total: int, encoding: Encoding, is_array: bool) -> Iterator[Any]:
        """Store the parsed messages and release the raw payload. Return `messages`."""
        self.messages, self.expected_answers, self.encoding, self.is_array = messages, total, encoding, is_array
        self.payload = b""
        return messages


type Waiter[S: Hashable] = tuple[ClientExchange[S], int | None, str, str, Days | None, WriteKind | None]
"""Context submitted with a command and returned by the replica with its answer.

The fields are the exchange, the faculty id, the transaction stage (or administrative operation), the transaction id,
the days that the reply repeats, and the kind of write, for its latency.
"""


class Outbox[S: Hashable]:
    """Collect the replies of one loop iteration.

    Replies to a session that sends arrays are joined into arrays. Workers encode the replies to REQ peers, or to all
    peers if `for_all` is set.
    """

    def __init__(self, workers: WorkerPool, *, for_all: bool) -> None:
        self._workers = workers
        self._always_uses_workers = for_all
        self._pending_replies: dict[S, tuple[ClientExchange[S], list[bytes]]] = {}
        self._payloads: list[tuple[S, bytes]] = []

    def answer(self, exchange: ClientExchange[S], answer: Proposal | RegistrarAnswer) -> None:
        """Queue one reply to a client's payload, encoding it in this process or in a worker."""
        if exchange.pattern == "async" and not self._always_uses_workers:
            self.queue_encoded(exchange, answer)
            return
        exchange.answers.append(answer)
        if len(exchange.answers) == exchange.expected_answers:  # all replies to one payload are sent together
            answers = [to_tagged_tuple(answer) for answer in exchange.answers]
            if self._workers.start():
                self._workers.encode(exchange.encoding.value, answers, partial(self._on_encoded, exchange.session))
            else:
                self._payloads.append((exchange.session, encode_job(exchange.encoding.value, tuple(answers))))

    def queue_encoded(self, exchange: ClientExchange[S], answer: Proposal | RegistrarAnswer) -> None:
        """Encode a reply or a notice that a proposal expired, in this process and queue it."""
        message = wire.encode(answer, exchange.encoding)
        pending_replies = self._pending_replies.get(exchange.session)
        if pending_replies is None:
            self._pending_replies[exchange.session] = (exchange, [message])
        elif pending_replies[0].encoding is exchange.encoding:
            pending_replies[1].append(message)
            pending_replies[0].is_array |= exchange.is_array
        else:  # one array cannot mix JSON and msgpack
            self._payloads.append((exchange.session, message))

    def flush(self) -> list[tuple[S, bytes]]:
        """Empty the outbox and return the (session, payload) pairs to send."""
        payloads, self._payloads = self._payloads, []
        if not self._pending_replies:
            return payloads
        outbox, self._pending_replies = self._pending_replies, {}
        for session, (exchange, messages) in outbox.items():
            session_payloads = pack_payloads(messages, exchange.encoding) if exchange.is_array else messages
            payloads += [(session, payload) for payload in session_payloads]
        return payloads

    def _on_encoded(self, session: S, payload: bytes, now: ClockReading) -> None:
        self._payloads.append((session, payload))
