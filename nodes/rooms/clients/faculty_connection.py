"""A program's connection for many requests in flight, which sends them in arrays."""

from collections.abc import Iterable

from nodes.process.loop import Socket, drain
from nodes.rooms import wire
from nodes.rooms.wire.messages import ProgramRequest, Res
from nodes.transport.encoding import SMALL_BYTES, Encoding, pack_payloads
from nodes.transport.sockets import send_parts


class FacultyConnection:
    """Send requests on a DEALER socket, in order, and receive their results."""

    def __init__(self, socket: Socket) -> None:
        self.socket = socket

    def send(self, requests: Iterable[ProgramRequest]) -> None:
        """Send requests without blocking. Raises zmq.Again if the socket is full."""
        encoded = [wire.encode(request, Encoding.MSGPACK) for request in requests]
        payloads = pack_payloads(
            encoded,
            Encoding.MSGPACK,
            lone_as_array=True,
            bytes_max=SMALL_BYTES,
            messages_max=wire.PROGRAM_ARRAY_MESSAGES_MAX,
        )
        for payload in payloads:
            send_parts(self.socket, b"", payload)

    def receive(self) -> list[Res]:
        """Return the results that have arrived, without blocking."""
        results = []
        for frames in drain(self.socket):
            for message in wire.decode_answers(frames[-1]).messages:
                if isinstance(message, Res) and message.transaction_id:
                    results.append(message)
        return results
