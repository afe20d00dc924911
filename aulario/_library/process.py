"""Internal: call the functions of a worker process. Arguments travel as JSON, and replies as pickles."""

import json
import operator
import os
import pickle
import subprocess
import sys
import weakref
from collections.abc import Iterable, Mapping
from contextlib import suppress
from datetime import date
from pathlib import Path
from typing import Any

from aulario._library.errors import Error, InvalidArgument

_START = """
import sys
sys.path.insert(0, sys.argv[1])
from aulario.__main__ import home
sys.path[0] = home()
from aulario._library.worker import main
main(*sys.argv[2:])
"""


class WorkerProcess:
    """An interpreter that runs until `close`, or until this object or this process is gone."""

    def __init__(self, *arguments: str) -> None:
        self._owner_pid = os.getpid()
        self._process = process = subprocess.Popen(
            [sys.executable, "-P", "-c", _START, Path(__file__).parents[2], *arguments],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            start_new_session=True,  # Ctrl-C is for the caller to handle
        )
        assert process.stdin is not None and process.stdout is not None
        self._calls, self._replies = process.stdin, process.stdout
        self.close = weakref.finalize(self, _stop, process)

    @property
    def is_usable(self) -> bool:
        return self._owner_pid == os.getpid() and self._process.poll() is None

    def call(self, function: str, arguments: Mapping[str, object]) -> Any:
        line = json.dumps([function, {name: _encode(name, value) for name, value in arguments.items()}])
        try:
            self._calls.write(f"{line}\n".encode())
            self._calls.flush()
            reply = pickle.load(self._replies)
        except BaseException as error:
            self.close()  # otherwise the next call would read this call's reply
            if isinstance(error, BrokenPipeError | EOFError | pickle.UnpicklingError):
                raise Error(f"the worker process ended with status {self._process.returncode}") from None
            raise
        if isinstance(reply, Error):
            raise reply
        return reply


def _stop(process: subprocess.Popen[bytes]) -> None:
    with suppress(BrokenPipeError), process:
        process.kill()


def _encode(name: str, value: object) -> str:
    try:
        return json.dumps(value, default=_to_builtin)
    except (TypeError, ValueError):
        raise InvalidArgument(f"{name}: cannot use a value of type {type(value).__name__}") from None


def _to_builtin(value: Any) -> object:
    if isinstance(value, date):
        return value.isoformat()
    if isinstance(value, Iterable):
        return dict(value) if isinstance(value, Mapping) else list(value)
    return operator.index(value)  # such as NumPy's integers
