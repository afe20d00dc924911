"""A program's connection for many requests in flight, which sends them in arrays if the faculty supports that."""

from collections.abc import Iterable
from typing import Final

from nodes.process.loop import Socket, drain
from nodes.rooms import wire
from nodes.rooms.wire.messages import InvalidMessage, ProgramRequest, Res
from nodes.transport.encoding import SMALL_BYTES, Encoding, pack_payloads, pack_single_payload, starts_array
from nodes.transport.sockets import send_parts

_ARRAY_REFUSAL: Final = InvalidMessage("", "message", wire.NO_ARRAYS_RULE).as_res().reason


class FacultyConnection:
    """Send requests on a DEALER socket, in order, and receive their results.

    The first message is an empty array, which an older faculty refuses. Requests do not wait for its reply, but are
    sent one by one until the faculty has answered with an array.

    If an older faculty takes over the address after that, requests get no result. Resend them on a new connection.
    """

    def __init__(self, socket: Socket) -> None:
        self.socket = socket
        self.uses_arrays = False
        send_parts(socket, b"", pack_single_payload([], Encoding.MSGPACK))

    def send(self, requests: Iterable[ProgramRequest]) -> None:
        """Send requests without blocking. Raises zmq.Again if the socket is full."""
        payloads = [wire.encode(request, Encoding.MSGPACK) for request in requests]
        if self.uses_arrays:
            # Even a lone request goes in an array. Otherwise it could overtake those that an older faculty refuses.
            payloads = pack_payloads(
                payloads,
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
            self.uses_arrays = self.uses_arrays or starts_array(frames[-1])
            for message in wire.decode_answers(frames[-1]).messages:
                if isinstance(message, Res) and message.transaction_id and message.reason != _ARRAY_REFUSAL:
                    results.append(message)
        return results
