"""A client is interrupted only while it waits, never while it opens or closes a connection."""

import signal
import subprocess
import sys
import threading
from collections.abc import Iterator
from typing import Any

import pytest
import zmq

from nodes.process.interrupts import SIGNALS, defer_interrupts, interruptible
from nodes.process.loop import Socket
from nodes.rooms import principals
from nodes.rooms.clients.operator_client import ask_servers
from nodes.rooms.clients.program_client import AdaptiveTimeout, ask
from nodes.rooms.wire.messages import ProgramRequest, ReleaseRequest
from nodes.transport import sockets
from nodes.transport.curve import OPEN
from nodes.transport.sockets import Context

CLOSED_ENDPOINT = "tcp://127.0.0.1:9"
LONG_US = 60_000_000


def ask_a_faculty(context: Context) -> None:
    request = ProgramRequest("Física", 7, 2)
    ask(
        principals.faculty(1),
        CLOSED_ENDPOINT,
        request,
        AdaptiveTimeout(LONG_US, LONG_US),
        context=context,
        security=OPEN,
    )


@pytest.fixture(params=SIGNALS)
def signal_number(request: pytest.FixtureRequest) -> Iterator[signal.Signals]:
    """A signal whose handler raises KeyboardInterrupt."""
    old_handler = signal.signal(request.param, signal.default_int_handler)
    yield request.param
    signal.signal(request.param, old_handler)


@pytest.mark.parametrize("phase", ["opened", "closed"])
def test_interrupt_is_deferred_until_a_connection_is_fully_opened_or_closed(
    phase: str, signal_number: signal.Signals, monkeypatch: pytest.MonkeyPatch
) -> None:
    steps: list[str] = []
    real_open, real_close = sockets.connect_monitored_req, zmq.Socket.close

    def interrupted_open(*args: Any) -> Any:
        signal.raise_signal(signal_number)
        connection = real_open(*args)
        steps.append("opened")
        return connection

    def interrupted_close(self: Socket, *args: Any) -> None:
        if phase == "closed":
            signal.raise_signal(signal_number)
        real_close(self, *args)
        steps.append("closed")

    monkeypatch.setattr(sockets, "connect_monitored_req", interrupted_open)
    monkeypatch.setattr(zmq.Socket, "close", interrupted_close)
    context = sockets.context()
    with pytest.raises(KeyboardInterrupt), defer_interrupts():
        ask_a_faculty(context)
    context.term()
    assert steps == ["opened", "closed", "closed"]  # the socket and its monitor


def test_interrupted_request_to_the_servers_leaves_no_socket_open(signal_number, monkeypatch) -> None:
    real_open = sockets.connect_monitored_dealer

    def interrupted_open(*args: Any) -> Any:
        assert signal_number in signal.pthread_sigmask(signal.SIG_BLOCK, ()), "this thread must leave signals alone"
        if not opened:
            signal.pthread_kill(threading.main_thread().ident, signal_number)
        opened.append(real_open(*args))
        return opened[-1]

    opened: list[tuple[Socket, Socket]] = []
    monkeypatch.setattr(sockets, "connect_monitored_dealer", interrupted_open)
    context = sockets.context()
    with pytest.raises(KeyboardInterrupt), defer_interrupts():
        ask_servers({"a": CLOSED_ENDPOINT}, ReleaseRequest("t1", 3, "gotera"), LONG_US, context=context, security=OPEN)
    assert [socket.closed for socket in opened[0]] == [True, True]
    context.term()


def test_signal_mask_is_restored_after_the_block(signal_number: signal.Signals) -> None:
    old_mask = signal.pthread_sigmask(signal.SIG_BLOCK, ())
    with defer_interrupts():
        assert signal_number in signal.pthread_sigmask(signal.SIG_BLOCK, ())
        with pytest.raises(KeyboardInterrupt), interruptible():
            signal.raise_signal(signal_number)
        assert signal_number in signal.pthread_sigmask(signal.SIG_BLOCK, ())
    assert signal.pthread_sigmask(signal.SIG_BLOCK, ()) == old_mask


SIGNALED_PROGRAM = """
import os, signal, time
from nodes.process.interrupts import interrupt_on_signals

def terminate(*_):
    signal.raise_signal(signal.SIGTERM)

interrupt_on_signals()
try:
    {statement}
    time.sleep(20)
except KeyboardInterrupt:
    print("interrupted")
"""


@pytest.mark.parametrize(
    "statement",
    [
        "os.register_at_fork(after_in_parent=terminate); os.fork() or os._exit(0)",
        "type('Finalized', (), {'__del__': terminate})()",
    ],
    ids=["fork hook", "finalizer"],
)
def test_signal_is_not_lost_where_python_discards_exceptions(statement: str) -> None:
    command = [sys.executable, "-c", SIGNALED_PROGRAM.format(statement=statement)]
    process = subprocess.run(command, capture_output=True, text=True, check=True)
    assert (process.stdout, process.stderr) == ("interrupted\n", "")
