"""Clients written only from the protocol's documentation, without any of the product's code.

Each waits for the reply that it expects, and fails the test on timeout.
"""

import json
import time
import uuid
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any

import msgpack
import pytest
import zmq

from tests.waiting import WITHIN_S

JSON = "json"
MSGPACK = "msgpack"
ENCODINGS = (JSON, MSGPACK)
LATER = (("UNAVAILABLE", "NOT_ACTIVE"), ("UNAVAILABLE", "BUSY"), ("UNKNOWN", None))
"""Indefinite results, after which a client retries with the same id."""

Message = dict[str, Any]


def dump(message: Any, encoding: str) -> bytes:
    """Encode a message or a list of messages."""
    if encoding == JSON:
        return json.dumps(message, ensure_ascii=False).encode()
    packed: bytes = msgpack.packb(message)
    return packed


def load(payload: bytes) -> list[Message]:
    """Decode the messages in a JSON or msgpack payload."""
    value = json.loads(payload) if payload[:1] in (b"{", b"[") else msgpack.unpackb(payload)
    return value if isinstance(value, list) else [value]


def new_id() -> str:
    """Return a new, unique transaction id."""
    return str(uuid.uuid4())


def sol(term: str, classrooms: int, labs: int, **fields: Any) -> Message:
    """Return a room request (a SOL message). `fields` overrides or adds fields."""
    return {
        "tipo": "SOL",
        "transaction_id": new_id(),
        "faculty_id": 501,
        "facultad": "Facultad de pruebas",
        "program_id": 1,
        "programa": "Programa de pruebas",
        "semester": term,
        "salones": classrooms,
        "laboratorios": labs,
        **fields,
    }


def ack(request: Message, confirm: str = "ACCEPT", *, named: bool = True) -> Message:
    """Return the ACK message that accepts or rejects the proposal for `request`.

    If `named` is false, omit the faculty id, as some clients do.
    """
    answer = {"tipo": "ACK", "transaction_id": request["transaction_id"], "confirm": confirm}
    return {**answer, "faculty_id": request["faculty_id"]} if named else answer


def lib(request: Message, reason: str = "gotera") -> Message:
    """Return the message (LIB) that releases the rooms of `request`."""
    return {
        "tipo": "LIB",
        "transaction_id": request["transaction_id"],
        "faculty_id": request["faculty_id"],
        "reason": reason,
    }


def cie(term: str) -> Message:
    """Return the message (CIE) that closes a term."""
    return {"tipo": "CIE", "transaction_id": new_id(), "semester": term}


Prepare = Callable[["zmq.Socket[bytes]", str], None]
"""Gives a socket the keys it needs for an endpoint."""


class _Client:
    def __init__(
        self, context: zmq.Context[zmq.Socket[bytes]], kind: int, endpoint: str, encoding: str, prepare: Prepare
    ) -> None:
        self.encoding = encoding
        self.socket = context.socket(kind)
        self.socket.set(zmq.LINGER, 0)
        self.socket.set(zmq.HANDSHAKE_IVL, 1_000)
        try:
            prepare(self.socket, endpoint)
            self.socket.connect(endpoint)
        except BaseException:
            self.socket.close()
            raise

    def close(self) -> None:
        self.socket.close()

    def _frames(self, within_s: float) -> list[bytes] | None:
        return self.socket.recv_multipart() if self.socket.poll(int(within_s * 1_000)) else None


class Req(_Client):
    """A REQ socket, which gets one reply per request. It can connect to a server or a faculty."""

    def __init__(self, context: zmq.Context[zmq.Socket[bytes]], endpoint: str, encoding: str, prepare: Prepare) -> None:
        super().__init__(context, zmq.REQ, endpoint, encoding, prepare)

    def send(self, message: Any) -> None:
        self.socket.send(dump(message, self.encoding))

    def answers(self, within_s: float = WITHIN_S) -> list[Message]:
        """Receive the messages of one payload, which must be in the request's encoding."""
        frames = self._frames(within_s)
        if frames is None:
            pytest.fail(f"no answer within {within_s:g} s")
        assert (frames[-1][:1] in (b"{", b"[")) == (self.encoding == JSON), "answered in another encoding"
        return load(frames[-1])

    def ask(self, message: Any, within_s: float = WITHIN_S) -> Message:
        """Send a message and return its only reply."""
        self.send(message)
        (answer,) = self.answers(within_s)
        return answer


class Dealer(_Client):
    """A DEALER socket, which can have many requests in flight. Replies are matched by transaction id."""

    def __init__(self, context: zmq.Context[zmq.Socket[bytes]], endpoint: str, encoding: str, prepare: Prepare) -> None:
        super().__init__(context, zmq.DEALER, endpoint, encoding, prepare)
        self._arrived: list[Message] = []
        self.payloads_of_many = 0

    def send(self, *messages: Message) -> None:
        """Send each message in its own frame."""
        for message in messages:
            self.send_payload(dump(message, self.encoding))

    def send_array(self, messages: Sequence[Message]) -> None:
        """Send all messages in one frame."""
        self.send_payload(dump(list(messages), self.encoding))

    def send_payload(self, payload: bytes) -> None:
        self.socket.send_multipart([b"", payload])

    def answer(self, transaction_id: str, within_s: float = WITHIN_S) -> Message:
        """Return the next reply for a transaction, and buffer the other replies."""
        deadline_s = time.monotonic() + within_s
        while True:
            for message in self._arrived:
                if message["transaction_id"] == transaction_id:
                    self._arrived.remove(message)
                    return message
            frames = self._frames(max(0.0, deadline_s - time.monotonic()))
            if frames is None:
                pytest.fail(f"no answer about {transaction_id} within {within_s:g} s")
            self._take(frames)

    def _take(self, frames: list[bytes]) -> None:
        empty, payload = frames
        assert empty == b""
        assert (payload[:1] in (b"{", b"[")) == (self.encoding == JSON), "answered in another encoding"
        messages = load(payload)
        self.payloads_of_many += len(messages) > 1
        self._arrived += messages

    def ask(self, message: Message, within_s: float = WITHIN_S) -> Message:
        """Send a message and return the reply with the same transaction id."""
        self.send(message)
        return self.answer(message["transaction_id"], within_s)

    def everything(self) -> list[Message]:
        """Return and clear all buffered replies."""
        while (frames := self._frames(0)) is not None:
            self._take(frames)
        arrived, self._arrived = self._arrived, []
        return arrived


class Clients:
    """Creates clients and closes them all at the end. `prepare` sets each socket's keys."""

    def __init__(self, prepare: Prepare) -> None:
        self._prepare = prepare
        self._context: zmq.Context[zmq.Socket[bytes]] = zmq.Context()
        self._clients: list[_Client] = []

    def req(self, endpoint: str, encoding: str = MSGPACK) -> Req:
        """Return a REQ client connected to a server or a faculty."""
        return self._keep(Req(self._context, endpoint, encoding, self._prepare))

    def dealer(self, endpoint: str, encoding: str = MSGPACK) -> Dealer:
        """Return a DEALER client connected to a server."""
        return self._keep(Dealer(self._context, endpoint, encoding, self._prepare))

    def peer(self, pattern: str, endpoint: str, encoding: str = MSGPACK) -> Req | Dealer:
        """Return a client of a server: a DEALER for the pattern `async`, or a REQ for `lbb` (load-balancing broker)."""
        return self.req(endpoint, encoding) if pattern == "lbb" else self.dealer(endpoint, encoding)

    def _keep[SomeClient: _Client](self, client: SomeClient) -> SomeClient:
        self._clients.append(client)
        return client

    def close(self) -> None:
        for client in self._clients:
            client.close()
        self._context.term()

    def request(self, endpoint: str, request: Message, encoding: str = MSGPACK) -> Message:
        """Send a program's request to its faculty, and retry with the same id until the result is final."""
        request = {"transaction_id": new_id(), **request}
        deadline_s = time.monotonic() + 2 * WITHIN_S
        while True:
            result = self.req(endpoint, encoding).ask(request)
            if (result["status"], result.get("code")) not in LATER:
                return result
            if time.monotonic() > deadline_s:
                pytest.fail(f"no definite result: {result}")


@contextmanager
def wire_clients(prepare: Prepare) -> Iterator[Clients]:
    """Yield a client factory, and close its clients when the block ends."""
    clients = Clients(prepare)
    try:
        yield clients
    finally:
        clients.close()
