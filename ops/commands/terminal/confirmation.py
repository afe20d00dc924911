"""Confirmation prompts and the `--yes` option."""

import sys

import click

from ops.errors import REFUSED, OperationError

yes_option = click.option("--yes", is_flag=True, help="Do not ask for confirmation.")


def ask_confirmation(question: str, yes: bool) -> None:
    """Ask for confirmation unless `yes` is set.

    Raise OperationError if the user declines, and click.UsageError if stdin is not a terminal.
    """
    if yes:
        return
    if not sys.stdin.isatty():
        raise click.UsageError("cannot ask for confirmation without a terminal: add --yes")
    if not click.confirm(question, err=True):
        raise OperationError("canceled; nothing was changed", REFUSED)
