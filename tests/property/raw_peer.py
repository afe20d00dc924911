"""A peer that sends arbitrary frames, without following any protocol."""

from collections.abc import Sequence

import zmq

from nodes.process.loop import DRAIN_MESSAGES_MAX, Socket


class RawPeer:
    """Owns a socket of nodes.transport.sockets, of any type that sends and receives."""

    def __init__(self, socket: Socket) -> None:
        self._socket = socket

    def send(self, frames: Sequence[bytes], within_ms: int) -> bool:
        """Send one multipart message. Return False if the socket is not writable within the time."""
        if not self._socket.poll(within_ms, zmq.POLLOUT):
            return False
        self._socket.send_multipart(frames, zmq.NOBLOCK)
        return True

    def taken(self, within_ms: int) -> list[list[bytes]]:
        """Return a bounded number of received messages, waiting up to `within_ms` for the first.

        Polling first keeps a REQ socket that already has its reply from being read again.
        """
        messages: list[list[bytes]] = []
        while len(messages) < DRAIN_MESSAGES_MAX and self._socket.poll(0 if messages else within_ms, zmq.POLLIN):
            messages.append(self._socket.recv_multipart(zmq.NOBLOCK))
        return messages

    def close(self) -> None:
        """Close the socket, discarding unsent messages."""
        self._socket.close()
