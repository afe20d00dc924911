"""Exit statuses, and the conversion of exceptions to error messages (docs/reference/commands.md)."""

import gc
import sys
from collections.abc import Callable
from io import StringIO
from typing import Final, NoReturn

import click

from nodes.process.service import with_priority
from ops.commands.terminal.wrapping import echo
from ops.errors import (
    UNREACHABLE,
    ChildTerminated,
    classify_error,
)
from ops.text.formatting import printable_text
lazy from ops.services.errors import InvalidInput

OK = 0
INTERRUPTED = 130
READER_LEFT = 141
"""The status that a shell reports for a program killed by SIGPIPE."""

_OPTION_OF_FIELD: Final = {
    "accounts": "--account", "all_closures": "--all", "classrooms": "CLASSROOMS", "closures": "--closure",
    "details": "--detail", "first": "--from", "id": "--transaction-id", "labs": "LABS", "last": "--until",
    "needs": "--need", "program": "PROGRAM", "read_seq": "--if-unchanged-since", "wishes": "--prefer",
    "class_booking": "--class",
}  # fmt: skip
"""The options and arguments that are not named after their field in the use cases."""


class StdoutWriteFailed(Exception):
    """Writing to stdout failed, because the disk is full or the stream is closed.

    With `reader_left` (a broken pipe, as with `| head`), the command exits without a message.
    """

    def __init__(self, reason: str, exit_code: int = UNREACHABLE, *, reader_left: bool = False) -> None:
        super().__init__(reason)
        self.exit_code = READER_LEFT if reader_left else exit_code
        self.is_silent = reader_left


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
    except ChildTerminated as error:
        return error.exit_code
    except click.Abort:
        return INTERRUPTED
    except click.ClickException as error:
        message = StringIO()
        error.show(message)
        echo(message.getvalue().removesuffix("\n"), err=True)
        return error.exit_code
    except Exception as error:
        known_ending = classify_error(error)
        if known_ending is None:
            raise
        sentence, exit_code = known_ending
        if isinstance(error, InvalidInput):
            sentence = describe_invalid_input(error)
        echo(with_priority("error", f"Error: {sentence}"), err=True)
        return exit_code


def describe_invalid_input(error: InvalidInput) -> str:
    """Return the error's message, with its fields named as options."""
    return printable_text(error.text(name_field=lambda name: _OPTION_OF_FIELD.get(name, f"--{name.replace('_', '-')}")))


def _report_lost_output(error: StdoutWriteFailed) -> int:
    if not error.is_silent:
        click.echo(f"Error: the output was lost: {error}", err=True)
    return error.exit_code
