"""Reproduces the two libzmq 4.3.5 aborts that an authenticated peer can trigger (docs/operate/security.md).

If one of these tests fails, libzmq has fixed the bug and that page needs updating.
"""

import os
import signal
import struct
import subprocess
import sys
from contextlib import suppress
from typing import Self

import zmq

from nodes.process.loop import drain
from nodes.transport import sockets
from nodes.transport.curve import OPEN
from nodes.transport.sockets import UNREAD_MAX
from tests.unit.nodes.transport.zmtp import connect, frame, ping, reset
from tests.waiting import WITHIN_S


def listen(is_busy: bool) -> None:
    """Run a request listener that prints its endpoint and each message's routing id.

    A busy listener prints "busy" when the first message arrives, and reads nothing until its stdin is closed.
    """
    router = sockets.bind_request_router(sockets.context(), "tcp://127.0.0.1:*", OPEN)
    os.write(1, f"{sockets.bound_endpoint(router)}\n".encode())
    if is_busy:
        router.poll()
        os.write(1, b"busy\n")
        sys.stdin.read()
    while True:
        router.poll()
        for route, *_ in drain(router):
            os.write(1, f"{route.hex()}\n".encode())


class ListenerProcess:
    """Runs `listen` in a subprocess, which is killed when the block exits."""

    def __init__(self, *, is_busy: bool = False) -> None:
        self.process = subprocess.Popen(
            [sys.executable, "-c", f"from {__name__} import listen; listen({is_busy})"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            env=os.environ | {"PYTHONPATH": os.getcwd()},
        )
        self.endpoint = self.read_line()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.communicate()

    def read_line(self) -> str:
        assert self.process.stdout is not None
        return self.process.stdout.readline().strip()

    def wait_for_exit(self) -> tuple[int, str]:
        """Close stdin, and return the exit status and stderr."""
        _, stderr = self.process.communicate(timeout=WITHIN_S)
        return self.process.returncode, stderr


def test_peer_reset_with_unread_heartbeats_aborts_a_busy_process() -> None:
    with ListenerProcess(is_busy=True) as listener:
        peer = connect(listener.endpoint)
        peer.sendall(frame(b"x") * 3 * UNREAD_MAX + ping(50) * 10)
        assert listener.read_line() == "busy"
        reset(peer)
        status, stderr = listener.wait_for_exit()
    assert status == -signal.SIGABRT
    assert "!_io_error" in stderr


def test_peer_that_claims_the_next_routing_id_aborts_the_process() -> None:
    assert zmq.zmq_version() == "4.3.5"
    with ListenerProcess() as listener, connect(listener.endpoint) as first_peer:
        first_peer.sendall(frame(b"x"))
        first_route = int(listener.read_line(), 16)
        next_route = (first_route + 1) % (1 << 32)
        with connect(listener.endpoint, route=b"\0" + struct.pack(">I", next_route)) as claiming_peer:
            claiming_peer.sendall(frame(b"x"))
            assert int(listener.read_line(), 16) == next_route
            with suppress(ConnectionError):
                connect(listener.endpoint).close()
            status, stderr = listener.wait_for_exit()
    assert status == -signal.SIGABRT
    assert "socket_base.cpp" in stderr
