"""Wrap a reliability check (a "proof") as a command, as in `python -m tests.crash.power_cuts --count 200`."""

import secrets
import shutil
import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import NoReturn

import click

from nodes.process.interrupts import interrupt_on_signals
from ops.commands.terminal.exit_codes import run_and_exit
from ops.commands.terminal.output import output_option
from ops.commands.terminal.streams import install_safe_streams
from ops.errors import INTEGRITY, REFUSED, OperationError
from ops.lab.check_results import RunSeriesSummary, UnsupportedHost, print_check_outcome
from ops.text.output_formats import JSON, TABLE


def command(name: str, instrument: Callable[..., RunSeriesSummary], *, count: int, what: str) -> click.Command:
    """Return the command for a proof that takes a count, a seed, and any options that are added to the command.

    It exits with 4 if a check failed, 1 if the host does not support the proof, and 3 if a process could not start.
    """

    @click.command(name, help=f"{what}\n\n\b\nExample:\n  {_command_line(name, count, None)}")
    @click.option("--count", type=click.IntRange(1), default=count, show_default=True, help="How many.")
    @click.option("--seed", type=click.IntRange(0), help="Draw the same again (default: a new seed, printed).")
    @output_option(TABLE, JSON)
    def run(count: int, seed: int | None, output: str, **options: object) -> None:
        seed = secrets.randbits(32) if seed is None else seed
        click.echo(f"seed {seed}", err=True)
        interrupt_on_signals()
        try:
            outcome = instrument(count, seed, **options)
        except UnsupportedHost as error:
            click.echo(f"skipped: {error}", err=True)
            raise click.exceptions.Exit(REFUSED) from None
        except OperationError as error:
            click.echo(f"Error: {error}", err=True)
            raise click.exceptions.Exit(error.kind) from None
        print_check_outcome(outcome, output)
        if outcome.failures:
            raise click.exceptions.Exit(INTEGRITY)

    return run


def replay(name: str, count: int, seed: int, kept: Path | None = None) -> str:
    """Return the command that reproduces a failure, with the path of its evidence."""
    return _command_line(name, count, seed) + (f" (kept: {kept})" if kept else "")


def _command_line(name: str, count: int, seed: int | None) -> str:
    seeded = "" if seed is None else f" --seed {seed}"
    return f"python -m tests.{name} --count {count}{seeded}"


def kept(evidence: Path) -> Path:
    """Copy a failure's evidence to a directory that is not removed."""
    return Path(shutil.copy(evidence, tempfile.mkdtemp(prefix="aulario-evidence-")))


def start(command: click.Command) -> NoReturn:
    """Run a command with the process's own arguments, and exit as `aulario` does."""
    install_safe_streams()
    run_and_exit(partial(command.main, standalone_mode=False))
