"""Call the functions of a worker process. Arguments travel as JSON, and replies as pickles."""

import json
import os
import pickle
import signal
import subprocess
import sys
import threading
import time
import weakref
from collections.abc import Iterator, Mapping
from contextlib import suppress
from datetime import datetime
from pathlib import Path
from typing import Any

import msgspec

from aulario._library.channel import encode_arguments
from aulario._library.errors import Error, LogUnavailable
from aulario._library.results import Event

_START = """
import sys
sys.path.insert(0, sys.argv[1])
from aulario.__main__ import home
sys.path[0] = home()
from aulario._library.worker import main
main(*sys.argv[2:])
"""

# A child that is forked during `Popen` would inherit the pipe whose closing `Popen` waits for.
_starting = threading.RLock()
os.register_at_fork(before=_starting.acquire, after_in_parent=_starting.release, after_in_child=_starting.release)


class WorkerProcess:
    """A `Channel` to an interpreter that runs until `close`, or until this object or this process is gone."""

    def __init__(self, *arguments: str) -> None:
        with _starting:
            self._process = process = subprocess.Popen(
                [sys.executable, "-P", "-c", _START, Path(__file__).parents[2], *arguments],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.DEVNULL,
                start_new_session=True,  # Ctrl-C is for the caller to handle
            )
        assert process.stdin is not None and process.stdout is not None
        self._calls = process.stdin
        self._replies = process.stdout
        self._finalizer = weakref.finalize(self, _stop, process, os.getpid())
        try:
            self.call("open", {})
        except Error:
            self.close()
            raise

    @property
    def is_usable(self) -> bool:
        return self._process.poll() is None

    def call(
        self, function: str, arguments: Mapping[str, object], timeout_s: float | None = None, is_write: bool = False
    ) -> Any:
        line = json.dumps([function, encode_arguments(arguments)])
        started_s = time.monotonic()
        timer = threading.Timer(timeout_s or 0, self.interrupt)
        try:
            if timeout_s is not None:
                timer.start()
            self._calls.write(f"{line}\n".encode())
            self._calls.flush()
            reply = pickle.load(self._replies)
        except BaseException as error:
            self.close()  # otherwise the next call would read this call's reply
            if not isinstance(error, BrokenPipeError | EOFError | pickle.UnpicklingError):
                raise
            if timeout_s is not None and time.monotonic() - started_s >= timeout_s:
                raise (Error if is_write else LogUnavailable)("the call timed out") from None
            status = self._process.returncode
            if not is_write and -status in (signal.SIGBUS, signal.SIGSEGV, signal.SIGABRT):
                raise LogUnavailable("the log is damaged; check it with aulario log verify") from None
            raise Error(f"the worker process ended with status {status}") from None
        finally:
            timer.cancel()
        if isinstance(reply, Error):
            raise reply
        return reply

    def read_events(self, arguments: Mapping[str, Any]) -> Iterator[Event]:
        timeout_s = None if arguments["follow"] else arguments["timeout"]
        try:
            while chunk := self.call("next_event_chunk", arguments, timeout_s):
                yield from decode_events(*chunk)
        except BaseException:
            self.close()  # it may be in the middle of this iteration
            raise

    def interrupt(self) -> None:
        self._process.kill()

    def close(self) -> None:
        self._finalizer()


def decode_events(times: list[datetime], encoded_events: bytes) -> Iterator[Event]:
    for logged_at, fields in zip(times, msgspec.json.decode(encoded_events), strict=True):
        yield Event(time=logged_at, **fields)


def _stop(process: subprocess.Popen[bytes], owner_pid: int) -> None:
    if os.getpid() == owner_pid:
        with suppress(BrokenPipeError), process:
            process.kill()
        return
    # After a fork, the worker is still the parent's, and a thread that no longer exists may hold the buffers' locks.
    process.returncode = 0
    pipe: Any
    for pipe in (process.stdin, process.stdout):
        pipe.raw.close()
