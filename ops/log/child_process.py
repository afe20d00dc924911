"""Run a function in a child process that sends messages to its parent."""

import gc
import os
import pickle
import signal
import sys
import traceback
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any, BinaryIO, NoReturn, TypeAlias
lazy from multiprocessing import get_context

from nodes.process.forked_child import detach_from_parent

Send: TypeAlias = Callable[[Any], None]


class ForkedChild:
    """Call `run(send)` in a copy of this process.

    A process with threads or sockets must pass `detached`, so that the child closes the descriptors that it inherits.
    `run` must then not log, use ZeroMQ or the event loop, or take any other lock that a thread of the parent uses.

    This avoids `multiprocessing`, which is slow to import and does not let a daemonic child have children.
    """

    def __init__(self, run: Callable[[Send], None], *, detached: bool = False) -> None:
        _flush_streams()  # otherwise both processes would write the buffered output
        parent_pid = os.getpid()
        read_end, write_end = os.pipe()
        self._pipe = os.fdopen(read_end, "rb")
        self._exit_code: int | None = None
        with os.fdopen(write_end, "wb") as sender:
            self._pid = os.fork()
            if self._pid == 0:
                self._pipe.close()
                _run_and_exit(partial(_detach_and_run, run, parent_pid, write_end) if detached else run, sender)

    def receive(self) -> Any:
        """Return the next message. Raise EOFError if the child has exited."""
        try:
            return pickle.load(self._pipe)
        except pickle.UnpicklingError:  # the child died in the middle of a message
            raise EOFError from None

    def wait(self) -> int:
        """Wait for the child to exit. Return its exit status, or the negated number of the signal that killed it."""
        if self._exit_code is None:
            self._exit_code = os.waitstatus_to_exitcode(os.waitpid(self._pid, 0)[1])
        return self._exit_code

    def kill(self) -> None:
        """Kill the child and wait for it."""
        if self._exit_code is None:
            with suppress(ProcessLookupError, ChildProcessError):  # an interrupted `wait` may have reaped it
                os.kill(self._pid, signal.SIGKILL)
                self.wait()
        self._pipe.close()


class SpawnedChild:
    """Call `run(send)`, which is pickled, in a new interpreter. Any thread may call the methods of `ForkedChild`."""

    def __init__(self, run: Callable[[Send], None]) -> None:
        context = get_context("spawn")
        self._pipe, sender = context.Pipe(duplex=False)
        self._process = context.Process(target=_run_with_connection, args=(run, sender), daemon=True)
        self._process.start()
        sender.close()

    def receive(self) -> Any:
        return self._pipe.recv()

    def wait(self) -> int:
        self._process.join()
        return self._process.exitcode or 0

    def kill(self) -> None:
        self._process.kill()
        self._process.join()


def _run_with_connection(run: Callable[[Send], None], connection: Any) -> None:
    run(connection.send)


def _detach_and_run(run: Callable[[Send], None], parent_pid: int, pipe_descriptor: int, send: Send) -> None:
    detach_from_parent(parent_pid, keep=pipe_descriptor)
    gc.freeze()  # collect the child's own garbage, but never finalize an object of the parent
    gc.enable()
    run(send)


def _run_and_exit(run: Callable[[Send], None], pipe: BinaryIO) -> NoReturn:
    exit_code = 1
    try:
        run(partial(_send_pickled, pipe))
        exit_code = 0
    except Exception:  # noqa: BLE001 - mimic the interpreter's handling of uncaught exceptions
        traceback.print_exc()
    finally:
        try:
            _flush_streams()
        finally:
            os._exit(exit_code)  # never return into the parent's code


def _send_pickled(pipe: BinaryIO, message: Any) -> None:
    pipe.write(pickle.dumps(message))  # pickled first, so that a failure leaves no partial message in the pipe
    pipe.flush()


def _flush_streams() -> None:
    for stream in (sys.stdout, sys.stderr):
        with suppress(AttributeError, ValueError):  # the stream is missing or closed
            stream.flush()
