"""After its key is replaced, a process closes its ports and binds them again.

It waits if another program briefly takes a port. If the port stays taken, it releases everything and exits, so that it
can be restarted.
"""

import socket as tcp
from collections.abc import Callable, Iterator
from contextlib import suppress
from time import sleep

import pytest
from structlog.testing import capture_logs

from nodes.keys.key_management import rotate_keys
from nodes.process.errors import BindFailed
from nodes.process.loop import Socket
from nodes.transport import reopen_on_key_change, sockets
from tests.unit.nodes.running_process import RunningProcess
from tests.unit.nodes.running_process import running as running

pytestmark = pytest.mark.slow


class PortBlocker:
    """Takes a port between a process's closing and rebinding it, and holds it for `attempts` bind attempts."""

    def __init__(self, patch: pytest.MonkeyPatch, factory_name: str, endpoint: str, attempts: int) -> None:
        self._real_factory: Callable[..., Socket] = getattr(sockets, factory_name)
        self._port = int(endpoint.rpartition(":")[2])
        self._attempts_left = attempts
        self._socket: tcp.socket | None = None
        patch.setattr(sockets, factory_name, self._open)
        patch.setattr(sockets, "REBIND_WITHIN_S", 0.1)

    def _open(self, *arguments: object) -> Socket:
        if self._socket is None:
            self._socket = tcp.socket()
            self._socket.setsockopt(tcp.SOL_SOCKET, tcp.SO_REUSEADDR, 1)
            while True:
                with suppress(OSError):
                    self._socket.bind(("127.0.0.1", self._port))
                    break
                sleep(0.001)  # libzmq still has it
            self._socket.listen()
        if self._attempts_left == 0:
            self._socket.close()
        self._attempts_left -= 1
        return self._real_factory(*arguments)

    @property
    def has_taken_port(self) -> bool:
        return self._socket is not None

    def close(self) -> None:
        if self._socket is not None:
            self._socket.close()


@pytest.fixture
def block_port(monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[..., PortBlocker]]:
    blockers: list[PortBlocker] = []

    def block(running: RunningProcess, attempts: int) -> PortBlocker:
        blockers.append(PortBlocker(monkeypatch, running.factory_name, running.endpoint, attempts))
        return blockers[-1]

    yield block
    for blocker in blockers:
        blocker.close()


def turn_until(running: RunningProcess, condition: Callable[[], object]) -> None:
    for _ in range(100):
        if condition():
            return
        running.loop.turn(running.shell)
    raise AssertionError("the condition was not met within 100 turns")


def test_reopening_waits_for_a_temporarily_occupied_port(
    running: RunningProcess, block_port: Callable[..., PortBlocker]
) -> None:
    running.loop.turn(running.shell)
    block_port(running, attempts=2)
    rotate_keys(running.config.keys, running.principal, keep_old=False)
    with capture_logs() as lines:
        turn_until(running, lambda: "sockets reopened" in [line["event"] for line in lines])
    (waiting_line,) = [line for line in lines if line["event"] == "waiting for a port"]
    assert waiting_line["why"].startswith(f"cannot listen on {running.endpoint}: Address already in use")
    with tcp.create_connection(("127.0.0.1", int(running.endpoint.rpartition(":")[2])), 5):
        running.loop.turn(running.shell)


def test_reopening_fails_with_a_clear_error_if_the_port_stays_occupied(
    running: RunningProcess, block_port: Callable[..., PortBlocker], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The fixture's teardown mirrors a process's shutdown, and would hang or fail if a socket were left open."""
    running.loop.turn(running.shell)
    monkeypatch.setattr(reopen_on_key_change, "REOPEN_WITHIN_S", 0.0)
    block_port(running, attempts=-1)
    rotate_keys(running.config.keys, running.principal, keep_old=False)
    with pytest.raises(BindFailed) as raised:
        turn_until(running, lambda: False)
    message = str(raised.value)
    assert message.startswith(f"cannot listen on {running.endpoint}: Address already in use")
    assert message.endswith("; the port was released for a key change and was still in use 0 s later")


def test_stopping_process_does_not_wait_for_an_occupied_port(
    running: RunningProcess, block_port: Callable[..., PortBlocker]
) -> None:
    running.loop.turn(running.shell)
    blocker = block_port(running, attempts=-1)
    rotate_keys(running.config.keys, running.principal, keep_old=False)
    running.loop.stop()
    turn_until(running, lambda: blocker.has_taken_port)
