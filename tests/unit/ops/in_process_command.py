"""Run a command in the test process."""

from pathlib import Path

import click
import pytest
from click.testing import CliRunner, Result

from ops.cli import cli
from ops.commands.terminal.exit_codes import run_and_exit


def aulario(*arguments: str | Path, answer: str | None = None) -> Result:
    """Run a command in this process."""

    @click.command(context_settings={"ignore_unknown_options": True})
    @click.argument("words", nargs=-1, type=click.UNPROCESSED)
    def main(words: tuple[str, ...]) -> None:
        run_and_exit(lambda: cli.main(words, prog_name="aulario", standalone_mode=False))

    return CliRunner().invoke(main, [*map(str, arguments)], input=answer)


def run(arguments: list[str], capsys: pytest.CaptureFixture[str]) -> tuple[int, str]:
    """Run a command in this process. It must exit before it contacts the faculty."""
    with pytest.raises(SystemExit) as exit_info:
        run_and_exit(lambda: cli.main(arguments, prog_name="aulario", standalone_mode=False))
    assert isinstance(exit_info.value.code, int)
    return exit_info.value.code, capsys.readouterr().err
