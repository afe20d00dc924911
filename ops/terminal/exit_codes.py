"""Exit statuses, and the conversion of exceptions to error messages (docs/reference/commands.md)."""

from __future__ import annotations

import errno
import gc
import sys
from collections.abc import Callable, Mapping
from io import StringIO
from typing import NoReturn

import click

from es.durable_files import DISK_REFUSES
from es.errors import EsError
from nodes.process.service import with_priority
from ops.terminal.wrapping import echo

OK = 0
REFUSED = 1
USAGE = 2
UNREACHABLE = 3
INTEGRITY = 4
INTERRUPTED = 130
READER_LEFT = 141
"""The status that a shell reports for a program killed by SIGPIPE."""


class CommandExit(Exception):
    """Abort a command: the message is printed to stderr and the process exits with `exit_code`."""

    def __init__(self, sentence: str, exit_code: int) -> None:
        super().__init__(sentence)
        self.exit_code = exit_code

    def __reduce__(self) -> tuple[type[CommandExit], tuple[str, int]]:
        return type(self), (str(self), self.exit_code)  # pickled when a child process sends it to its parent


class StdoutWriteFailed(Exception):
    """Writing to stdout failed, because the disk is full or the stream is closed.

    With `reader_left` (a broken pipe, as with `| head`), the command exits without a message.
    """

    def __init__(self, reason: str, exit_code: int = UNREACHABLE, *, reader_left: bool = False) -> None:
        super().__init__(reason)
        self.exit_code = READER_LEFT if reader_left else exit_code
        self.is_silent = reader_left


_EXIT_CODES: Mapping[str, int] = {
    "CONFIG": USAGE,
    "BIND_FAILED": UNREACHABLE,
    "HALTED": INTEGRITY,
    "LOG_CONTRADICTED": INTEGRITY,
    "LOG_IN_USE": REFUSED,
    "LOG_OUTDATED": UNREACHABLE,
    "LOG_WRITE_FAILED": UNREACHABLE,
    "LOG_DAMAGED": INTEGRITY,
    "LOG_ERROR": INTEGRITY,
    "LOG_MISSING": INTEGRITY,
    "REGISTER_MISSING": INTEGRITY,
    "REGISTERS_DIFFER": INTEGRITY,
    "REGISTRY_DAMAGED": INTEGRITY,
    "WRONG_CLUSTER": INTEGRITY,
}
"""Exit statuses keyed by error code rather than class, to avoid importing the modules that define the errors."""


_BAD_PATH_ERRNOS = frozenset({
    errno.ENOENT, errno.ENOTDIR, errno.EISDIR, errno.EEXIST, errno.ELOOP, errno.ENAMETOOLONG, errno.EACCES, errno.EPERM,
})  # fmt: skip
"""The errno values for a path that is missing, of the wrong type or not accessible."""


def error_message_and_exit_code(error: Exception) -> tuple[str, int] | None:
    """Return the message and exit status for an expected or operating system error, or None for a bug."""
    if isinstance(error, CommandExit):
        return str(error), error.exit_code
    if isinstance(error, EsError):
        return str(error), _EXIT_CODES.get(error.code, REFUSED)
    if isinstance(error, OSError):
        reason = error.strerror or str(error)
        if error.errno in DISK_REFUSES:
            exit_code = UNREACHABLE
        else:
            exit_code = USAGE if error.filename and error.errno in _BAD_PATH_ERRNOS else REFUSED
        return (f"{error.filename}: {reason}" if error.filename else reason), exit_code
    if isinstance(error, MemoryError):
        return "out of memory", UNREACHABLE
    return None


def run_and_exit(command: Callable[[], object]) -> NoReturn:
    """Run a click command that has `standalone_mode` off, and exit with its status.

    Expected and operating system errors are printed to stderr without a traceback. Ctrl-C and SIGTERM exit with 130.
    Failing to write the output is an error.
    """
    exit_code = _run_for_exit_code(command)
    try:
        sys.stdout.flush()
    except StdoutWriteFailed as error:
        exit_code = exit_code or _report_lost_output(error)
    gc.freeze()  # skip the full garbage collection at interpreter shutdown
    sys.exit(exit_code)


def _run_for_exit_code(command: Callable[[], object]) -> int:
    try:
        result = command()
        return result if isinstance(result, int) else OK
    except StdoutWriteFailed as write_error:
        return _report_lost_output(write_error)
    except click.Abort:
        return INTERRUPTED
    except click.ClickException as error:
        message = StringIO()
        error.show(message)
        echo(message.getvalue().removesuffix("\n"), err=True)
        return error.exit_code
    except Exception as error:
        known_ending = error_message_and_exit_code(error)
        if known_ending is None:
            raise
        sentence, exit_code = known_ending
        echo(with_priority("error", f"Error: {sentence}"), err=True)
        return exit_code


def _report_lost_output(error: StdoutWriteFailed) -> int:
    if not error.is_silent:
        click.echo(f"Error: the output was lost: {error}", err=True)
    return error.exit_code
