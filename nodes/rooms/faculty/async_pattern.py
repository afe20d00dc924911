"""The asynchronous messaging pattern (requirement A4): one persistent DEALER socket per server."""

from functools import partial
from typing import Final

import zmq

from es.replication.clock_reading import ClockReading
from nodes.process.loop import drain
from nodes.rooms.faculty.io_shell import FacultyShell
from nodes.rooms.faculty.server_connections import PersistentConnections
from nodes.transport.sockets import send_parts

PATTERN: Final = "async"


class DealerUplink(PersistentConnections):
    """Send a faculty's requests over its persistent DEALER sockets, one to each server."""

    def __init__(self, shell: FacultyShell) -> None:
        super().__init__()
        self._shell = shell
        for server in shell.servers:
            self._register_socket(server)

    def send(self, server: str, payload: bytes) -> bool:
        try:
            send_parts(self._shell.dealers[server], b"", payload)
        except zmq.Again:
            self._shell.metrics.ignored["server_full"] += 1
            self._register_socket(server, until_writable=True)
            return False
        return True

    def close(self) -> None:
        for dealer in self._shell.dealers.values():
            self._shell.loop.unregister(dealer)

    def _register_socket(self, server: str, *, until_writable: bool = False) -> None:
        on_ready = partial(self._on_ready, server)
        self._shell.loop.register(self._shell.dealers[server], on_ready, until_writable=until_writable)

    def _on_ready(self, server: str, now: ClockReading) -> None:
        if server in self.blocked_servers and self._shell.can_send_to(server):
            self.blocked_servers.remove(server)
            self._register_socket(server)
        messages = drain(self._shell.dealers[server])
        now = self._shell.loop.clock()  # read again: messages may have arrived while draining
        for frames in messages:
            if len(frames) == 2 and not frames[0]:
                self._shell.on_payload(server, frames[1], now)
            else:
                self._shell.metrics.ignored["bad_frames"] += 1
