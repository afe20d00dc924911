"""`python -m tests.prove.acceptance`: the rooms' acceptance cases, each on a cluster of three servers."""

from typing import Final

import click

from ops.commands.terminal.output import output_option
from ops.text.output_formats import JSON, TABLE
from tests.prove.command import start
from tests.prove.pytest_proof import prove_with_pytest

SERVERS: Final = {"TEST_SERVERS": "3"}
CASES: Final = ("tests/acceptance", "--ignore-glob=*chat*")


@click.command()
@click.option("--count", type=click.IntRange(1), default=1, show_default=True, help="How often.")
@output_option(TABLE, JSON)
def acceptance(count: int, output: str) -> None:
    """Run every acceptance case of the rooms with three servers. Exit code 4 if one failed.

    \b
    Example:
      python -m tests.prove.acceptance --count 1
    """
    prove_with_pytest("acceptance", CASES, SERVERS, count, output)


if __name__ == "__main__":
    start(acceptance)
