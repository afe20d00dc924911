"""Capture what a terminal of a given width receives."""

import os
import pty
import re
import termios
import threading
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout, suppress
from unittest.mock import patch

from tests.waiting import WITHIN_S

ESCAPE_SEQUENCE = re.compile(r"\x1b\[[0-9;]*[mK]")


@contextmanager
def pseudo_terminal(width: int = 100) -> Iterator[tuple[int, list[str]]]:
    """Yield a terminal's file descriptor, and a list that receives its lines when the block ends."""
    reader, writer = pty.openpty()
    termios.tcsetwinsize(writer, (24, width))
    received = bytearray()

    def read() -> None:
        with suppress(OSError):  # reading fails with EIO once the last writer has closed the terminal
            while chunk := os.read(reader, 65_536):
                received.extend(chunk)

    thread = threading.Thread(target=read, daemon=True)
    thread.start()
    lines: list[str] = []
    try:
        with patch.dict(os.environ):
            os.environ.pop("COLUMNS", None)
            yield writer, lines
    finally:
        os.close(writer)
        thread.join(WITHIN_S)
        os.close(reader)
    *complete, _ = ESCAPE_SEQUENCE.sub("", received.decode()).split("\r\n")
    # A progress line is overwritten after a carriage return.
    lines += [line.rstrip("\r").rpartition("\r")[2] for line in complete]


@contextmanager
def terminal(width: int = 100) -> Iterator[list[str]]:
    """Redirect this process's stdout and stderr to a terminal. Yield a list that receives its lines afterwards."""
    with (
        pseudo_terminal(width) as (descriptor, lines),
        open(descriptor, "w", encoding="utf-8", closefd=False) as stream,
        redirect_stdout(stream),
        redirect_stderr(stream),
    ):
        yield lines
