"""A faculty's listener for programs, on real sockets and without servers."""

from dataclasses import replace
from pathlib import Path

import zmq

from es.replication.clock_reading import ClockReading
from nodes.config.cluster import single_host_config
from nodes.keys.public_keys import remove_from_allow_list
from nodes.process.loop import Loop, Socket
from nodes.rooms import principals, wire
from nodes.rooms.faculty.io_shell import FacultyShell
from nodes.rooms.key_provisioning import ensure_keys
from nodes.rooms.permissions import PROGRAMS, ROLES
from nodes.rooms.wire.messages import ProgramRequest
from nodes.transport import rejection_log, sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.curve import CurveSecurity
from nodes.transport.encoding import Encoding
from ops.lab.scratch_directory import find_free_base_port
from projections.rooms.commands import Answer, Reserve

FACULTY, PROGRAM = principals.faculty(1), principals.program(1, 1)


class NullUplink:
    """A stub for the faculty's connection to the servers."""

    def submit(self, transaction_id: str, server: str, message: Reserve | Answer) -> None:
        raise AssertionError("no server is followed")

    def abandon(self, transaction_id: str) -> None:
        """Do nothing."""

    def flush(self) -> None:
        """Do nothing."""

    def close(self) -> None:
        """Do nothing."""


class FacultyHarness:
    """A faculty whose processing steps the test runs explicitly. Its event loop only reads requests into the queue."""

    def __init__(self, directory: Path) -> None:
        config = single_host_config(directory, cluster_id="c", faculties=1, base_port=find_free_base_port())
        config = replace(config, faculties=(replace(config.faculties[0], programs={1: "Sistemas"}),))
        ensure_keys(config, (principals.server("a"), principals.server("b"), FACULTY, PROGRAM))
        self.keys = config.keys
        self.context, self.loop, self.programs = sockets.context(), Loop(), sockets.context()
        self.security = CurveSecurity(self.keys, FACULTY, "ab")
        self.authenticator = Authenticator(self.security, self.loop, self.context, ROLES)
        self.shell = FacultyShell(
            config, config.faculty(1), "async", self.loop, self.context, self.authenticator, lambda shell: NullUplink()
        )
        self.clients: list[Socket] = []

    def deadline(self) -> None:
        return None

    def on_turn(self, now: ClockReading) -> None:
        """Leave received requests queued until `turn` is called."""

    def ask(self) -> Socket:
        """Send a request and wait until it is queued."""
        peer = sockets.request_req(self.programs, self.shell.endpoint, FACULTY, CurveSecurity(self.keys, PROGRAM, "ab"))
        self.clients.append(peer)
        request = ProgramRequest("Sistemas", 1, 0, None, "t")
        peer.send(wire.encode(request, Encoding.MSGPACK), zmq.NOBLOCK)
        while not self.shell._program_queues.queues.bytes:
            self.loop.turn(self)
        return peer

    def turn(self, later_us: int = 0) -> None:
        now = self.loop.clock()
        self.shell.on_turn(ClockReading(now.boot_us + later_us, now.wall_us + later_us))

    def revoke(self) -> None:
        """Revoke the program's key, as the authenticator's periodic refresh would."""
        remove_from_allow_list(self.keys, PROGRAM)
        self.security.allow_list.refresh()
        self.shell._listener.disconnect_revoked()

    def revoked_count(self) -> int:
        return self.authenticator.refusals.counts[PROGRAMS, rejection_log.REVOKED]

    def close(self) -> None:
        for socket in self.clients:
            socket.close()
        self.shell.close()
        self.authenticator.close()
        self.loop.close()
        self.context.term()
        self.programs.term()
