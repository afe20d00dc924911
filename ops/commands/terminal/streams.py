"""Replacements for stdout and stderr that report failed writes and never write output twice."""

import io
import os
import select
import stat
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from nodes.process.interrupts import defer_interrupts, interruptible
from ops.commands.terminal.exit_codes import OK, StdoutWriteFailed
from ops.errors import UNREACHABLE


class _Stream(io.FileIO):
    """A raw stream that discards all writes after its first error, because the buffer above it would retry them."""

    _has_failed = False

    def write(self, data: Any, /) -> int:
        """Write data and return the number of bytes written. Errors are passed to `_on_error`."""
        if self._has_failed:
            return len(data)
        try:
            while (written_bytes := super().write(data)) is None:
                select.select([], [self], [])  # the descriptor is non-blocking
        except OSError as error:
            self._has_failed = True
            self._on_error(error)
            return len(data)
        return written_bytes

    def _on_error(self, error: OSError) -> None:
        """Handle a write error. The default, for stderr, ignores it because there is nowhere to report it."""


class _Stdout(_Stream):
    def _on_error(self, error: OSError) -> None:
        raise StdoutWriteFailed(f"stdout: {error.strerror}", reader_left=isinstance(error, BrokenPipeError)) from None


class _AtomicStdout(_Stdout):
    """A stdout whose writes can be interrupted while they wait for the reader, but never halfway through.

    Not used for terminals, which may accept a single byte, or for files, which never block and take large writes.
    """

    def write(self, data: Any, /) -> int:
        with interruptible():
            select.select([], [self], [])
        return super().write(memoryview(data)[: select.PIPE_BUF])


class _SignalSafeBuffer(io.BufferedWriter):
    """A buffer that defers interrupts, since one between a write and its bookkeeping would duplicate the output."""

    def write(self, data: Any, /) -> int:
        with defer_interrupts():
            return super().write(data)

    def flush(self) -> None:
        with defer_interrupts():
            super().flush()


def install_safe_streams() -> None:
    """Replace stdout and stderr with streams that escape unencodable characters and report failed writes to stdout.

    A closed standard descriptor is opened read-only on /dev/null; otherwise the next file opened would reuse it.
    """
    for descriptor in range(3):
        try:
            os.fstat(descriptor)
        except OSError:
            os.set_inheritable(os.open(os.devnull, os.O_RDONLY), True)
    raw = _Stdout if os.isatty(1) or stat.S_ISREG(os.fstat(1).st_mode) else _AtomicStdout
    buffer = (io.BufferedWriter if os.isatty(1) else _SignalSafeBuffer)(raw(1, "wb", closefd=False))
    sys.stdout = _wrap_as_text_stream(buffer, sys.stdout, "backslashreplace")
    sys.stderr = _wrap_as_text_stream(
        io.BufferedWriter(_Stream(2, "wb", closefd=False)), sys.stderr, "backslashreplace"
    )


def _wrap_as_text_stream(stream: Any, original: Any, errors: str) -> io.TextIOWrapper:
    """Wrap `stream` for text with the settings of the original stream `original`, which is None if it was closed."""
    encoding = "utf-8" if original is None else original.encoding
    line_buffering = original is not None and original.line_buffering
    return io.TextIOWrapper(stream, encoding, errors, line_buffering=line_buffering)


def sleep_while_stdout_open(seconds: float) -> None:
    """Flush stdout and sleep. Raise StdoutWriteFailed if the reader closes stdout in the meantime."""
    sys.stdout.flush()
    stdout = select.poll()
    stdout.register(1, 0)  # no events requested, so poll reports only errors and hang-ups
    if stdout.poll(seconds * 1_000):
        raise StdoutWriteFailed("stdout: closed by the reader", reader_left=True)


@contextmanager
def report_outcome_if_stdout_fails(outcome: str, exit_code: int = OK) -> Iterator[None]:
    """Report a command's `outcome` on stderr if the enclosed block fails to write it to stdout.

    This includes a broken pipe. The command then exits with `exit_code`, or with UNREACHABLE if that is 0.
    """
    try:
        yield
        sys.stdout.flush()
    except StdoutWriteFailed as error:
        raise StdoutWriteFailed(f"{error}; {outcome}", exit_code or UNREACHABLE) from None
