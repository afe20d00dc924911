"""Record the system calls with which a process writes its log (see recorder.c), and parse the recording."""

import os
import shutil
import signal
import struct
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from enum import IntEnum
from functools import partial
from pathlib import Path
from typing import NamedTuple

from nodes.process.parent_death import die_with_parent
from ops.lab.check_results import UnsupportedHost

SOURCE = Path(__file__).with_name("recorder.c")
WRITER_WITHIN_S = 60.0
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM)

_header = struct.Struct("=IIqQ")


class Kind(IntEnum):
    """The kind of a recorded call, numbered as in recorder.c."""

    WRITE = 1
    FLUSH = 2
    RESIZE = 3
    ACKNOWLEDGED = 4
    LAST_WRITE_MARKER = 5


class Call(NamedTuple):
    """A successful system call. A synchronous write is durable when it returns."""

    kind: Kind
    synchronous: bool
    offset: int
    data: bytes


@contextmanager
def stop_signals_deferred() -> Iterator[None]:
    """Deliver Ctrl-C and SIGTERM only after the block, and not to the children that it starts.

    A terminal signals the whole process group, so a child would print a traceback. An exception that a signal raises
    in a fork hook would be lost.
    """
    previous_mask = signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS)
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, previous_mask)


def compile_recorder(directory: Path) -> Path:
    """Build the recorder as a shared library in `directory`. Raises UnsupportedHost if gcc is missing."""
    compiler = shutil.which("gcc")
    if compiler is None:
        raise UnsupportedHost("the recorder of crash states is compiled with gcc: apt-get install gcc")
    library = directory / "recorder.so"
    options = ["-O2", "-Wall", "-Werror", "-shared", "-fPIC"]
    subprocess.run([compiler, *options, "-o", library, SOURCE, "-ldl", "-pthread"], check=True)
    return library


def record_calls(library: Path, directory: Path, seed: int, writes: int, *weaknesses: str) -> tuple[Call, ...]:
    """Run `tests.crash.writer` on a new log in `directory`, which is created and kept, and return its calls."""
    directory.mkdir()
    trace = directory / "trace"
    command = [
        sys.executable,
        "-m",
        "tests.crash.writer",
        str(directory / "log"),
        str(seed),
        str(writes),
        str(directory / "acknowledgements"),
        *weaknesses,
    ]
    environ = {**os.environ, "LD_PRELOAD": str(library), "RECORDER_TRACE": str(trace)}
    die_with_this_process = partial(die_with_parent, os.getpid())
    with stop_signals_deferred():
        subprocess.run(command, env=environ, check=True, timeout=WRITER_WITHIN_S, preexec_fn=die_with_this_process)
    return tuple(_calls(trace.read_bytes()))


def _calls(trace: bytes) -> Iterator[Call]:
    position = 0
    while position < len(trace):
        kind, synchronous, offset, length = _header.unpack_from(trace, position)
        position += _header.size
        yield Call(Kind(kind), bool(synchronous), offset, trace[position : position + length])
        position += length
