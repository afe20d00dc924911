"""The event loop, and its handling of signals and parent processes."""

import errno
import os
import select
import signal
import subprocess
import sys
import threading
from collections.abc import Callable
from pathlib import Path

import pytest
from structlog.testing import capture_logs

from es.errors import LogWriteFailed
from es.replication.clock_reading import ClockReading
from nodes.keys import principals
from nodes.process.loop import Loop, drain, read_clock
from nodes.transport import sockets
from nodes.transport.curve import OPEN
from tests.waiting import WITHIN_S

ROOT = Path(__file__).parents[4]


class CallbackParticipant:
    """An event loop participant that calls `on_turn` at the end of each loop iteration."""

    def __init__(self, on_turn: Callable[[ClockReading], None], deadline_us: int | None = None) -> None:
        self._on_turn = on_turn
        self._deadline_us = deadline_us

    def deadline(self) -> int | None:
        return self._deadline_us

    def on_turn(self, now: ClockReading) -> None:
        self._on_turn(now)


def test_the_clocks_move_forward_in_microseconds() -> None:
    first, second = read_clock(), read_clock()
    assert first.boot_us <= second.boot_us
    assert 1_600_000_000_000_000 < first.wall_us < 4_000_000_000_000_000


def test_ready_source_is_handled_in_the_same_loop_iteration() -> None:
    loop, calls = Loop(), []
    read, write = os.pipe()
    loop.register(read, lambda now: calls.append(os.read(read, 10)))
    os.write(write, b"hello")
    loop.turn(CallbackParticipant(lambda now: calls.append(b"turn")))
    assert calls == [b"hello", b"turn"]
    loop.unregister(read)
    os.write(write, b"unheard")
    loop.turn(CallbackParticipant(lambda now: calls.append(b"turn"), deadline_us=0))
    assert calls == [b"hello", b"turn", b"turn"]
    os.close(read)
    os.close(write)
    loop.close()


def test_loop_wakes_up_at_the_deadline(monkeypatch) -> None:
    monkeypatch.setattr("nodes.process.loop.POLL_MS_MAX", 3_600_000)
    loop = Loop()
    watchdog = threading.Timer(WITHIN_S, loop.stop)
    watchdog.start()
    turns: list[ClockReading] = []
    due_us = read_clock().boot_us + 30_000
    loop.turn(CallbackParticipant(turns.append, due_us))
    watchdog.cancel()
    watchdog.join()
    loop.close()
    assert not loop.is_stopping, "only the watchdog woke the loop"
    assert turns[0].boot_us >= due_us


def test_drain_returns_at_most_its_limit() -> None:
    context = sockets.context()
    router = sockets.bind_request_router(context, "tcp://127.0.0.1:*", OPEN)
    dealer = sockets.connect_request_dealer(context, sockets.bound_endpoint(router), principals.server("a"), OPEN)
    assert dealer.poll(60_000, 2), "the dealer must connect"
    for number in range(10):
        dealer.send_multipart([b"", b"%d" % number])
    received: list[bytes] = []
    while len(received) < 10:
        assert router.poll(60_000)
        messages = drain(router, 4)
        assert 0 < len(messages) <= 4
        received += [frames[-1] for frames in messages]
    assert received == [b"%d" % number for number in range(10)]
    assert drain(router) == []
    router.close()
    dealer.close()
    context.term()


def test_stop_from_another_thread_ends_the_wait() -> None:
    loop = Loop()
    stopper = threading.Thread(target=loop.stop)
    stopper.start()
    loop.run(CallbackParticipant(lambda now: None))
    stopper.join()  # it may still be waking the loop that has ended
    loop.close()


@pytest.mark.parametrize(
    ("error", "is_unexpected"),
    [
        (RuntimeError("broken invariant"), True),
        (LogWriteFailed("the log could not be written"), False),
        (OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), "programs.json"), False),
        (OSError(errno.EBADF, os.strerror(errno.EBADF)), True),
    ],
    ids=["bug", "expected error", "full disk", "other OS error"],
)
def test_exception_in_a_callback_stops_the_loop(error: Exception, is_unexpected: bool) -> None:
    """An expected error with its own message is not also logged as unexpected."""

    def fail(now: ClockReading) -> None:
        raise error

    loop = Loop()
    with capture_logs() as lines, pytest.raises(type(error)) as raised:
        loop.run(CallbackParticipant(fail, deadline_us=0))
    loop.close()
    assert raised.value is error
    assert ("exiting after an unexpected error" in [line["event"] for line in lines]) is is_unexpected


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_signal_stops_the_loop_and_close_restores_the_handler(number: signal.Signals) -> None:
    old_handler = signal.getsignal(number)
    loop = Loop()
    loop.stop_on_signals()
    loop.run(CallbackParticipant(lambda now: os.kill(os.getpid(), number), deadline_us=0))
    loop.close()
    assert signal.getsignal(number) is old_handler


PARENT = """
import os, subprocess, sys
child = subprocess.Popen(
    [sys.executable, "-c",
     "import sys; from nodes.process.parent_death import die_with_parent; die_with_parent(int(sys.argv[1]));"
     "print('ready', flush=True); sys.stdin.read()", str(os.getpid())],
    stdin=int(sys.argv[1]), stdout=subprocess.PIPE)
assert child.stdout.readline().strip() == b"ready"
print(child.pid, flush=True)
os.kill(os.getpid(), 9)
"""


def test_child_dies_when_its_parent_is_killed() -> None:
    held_read, held_write = os.pipe()  # the child waits on this pipe for ever, unless the kernel ends it
    parent = subprocess.Popen(
        [sys.executable, "-c", PARENT, str(held_read)], cwd=ROOT, stdout=subprocess.PIPE, pass_fds=[held_read]
    )
    os.close(held_read)
    with parent:
        assert parent.stdout is not None
        child_pid = int(parent.stdout.readline())
        assert parent.wait(WITHIN_S) == -signal.SIGKILL
    assert child_pid > 0
    poller = select.poll()
    poller.register(held_write, select.POLLERR)  # reported once the pipe's only reader has exited
    has_exited = bool(poller.poll(WITHIN_S * 1_000))
    os.close(held_write)
    assert has_exited


def test_each_callback_in_a_turn_gets_a_fresh_clock_reading() -> None:
    readings = iter(range(100))
    loop, calls = Loop(clock=lambda: ClockReading(next(readings), 0)), []
    pipes = [os.pipe() for _ in range(3)]
    for read, write in pipes:
        loop.register(read, lambda now: calls.append(now.boot_us))
        os.write(write, b"x")
    loop.turn(CallbackParticipant(lambda now: calls.append(now.boot_us)))
    assert len(calls) == 4
    assert sorted(set(calls)) == calls, "each callback needs a fresh clock reading"
    for read, write in pipes:
        os.close(read)
        os.close(write)
    loop.close()
