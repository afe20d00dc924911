"""The load-balancing broker pattern (requirement A4): a new REQ socket for each transaction."""

import errno
from functools import partial
from typing import Final

import zmq

from es.replication.clock_reading import ClockReading
from nodes.keys import principals
from nodes.process.loop import Socket
from nodes.rooms.faculty.io_shell import FacultyShell
from nodes.rooms.faculty.server_connections import CONNECTIONS_MAX, PerRequestConnections
from nodes.transport import sockets

PATTERN: Final = "lbb"


class ReqUplink(PerRequestConnections[Socket]):
    """Send each transaction on its own REQ socket.

    The faculty's persistent sockets only show whether a server is up.
    """

    def __init__(self, shell: FacultyShell, connections_max: int = CONNECTIONS_MAX) -> None:
        super().__init__(connections_max)
        self._shell = shell

    def send(self, transaction_id: str, server: str, connection: Socket | None, payload: bytes) -> Socket | None:
        try:
            socket = self._connect(transaction_id, server) if connection is None else connection
            socket.send(payload, zmq.NOBLOCK)
        except zmq.ZMQError as error:
            if error.errno not in (zmq.EAGAIN, errno.EMFILE):
                raise
            self._shell.metrics.ignored["server_full"] += 1
            return None
        return socket

    def close_connection(self, connection: Socket) -> None:
        self._shell.loop.unregister(connection)
        connection.close()

    def close(self) -> None:
        for transaction_id in list(self._connections):
            self.abandon(transaction_id)

    def _connect(self, transaction_id: str, server: str) -> Socket:
        shell = self._shell
        socket = sockets.request_req(shell.context, shell.servers[server], principals.server(server), shell.security)
        shell.loop.register(socket, partial(self._on_answer, transaction_id, server, socket))
        return socket

    def _on_answer(self, transaction_id: str, server: str, socket: Socket, now: ClockReading) -> None:
        try:
            frames = socket.recv_multipart(zmq.NOBLOCK)
        except zmq.Again:
            return
        self.on_answer(transaction_id)
        if len(frames) == 1:
            self._shell.on_payload(server, frames[0], now)
        else:
            self._shell.metrics.ignored["bad_frames"] += 1
        if not self._shell.core.is_in_flight(transaction_id):
            self.abandon(transaction_id)
