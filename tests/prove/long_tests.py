"""`python -m tests.prove.long_tests`: the tests marked `prove`, which other test runs leave out."""

import click

from ops.commands.terminal.output import output_option
from ops.text.output_formats import JSON, TABLE
from tests.prove.command import start
from tests.prove.pytest_proof import prove_with_pytest


@click.command()
@click.option("--count", type=click.IntRange(1), default=1, show_default=True, help="How often.")
@output_option(TABLE, JSON)
def long_tests(count: int, output: str) -> None:
    """Run the tests marked `prove`, one at a time. Exit code 4 if one failed.

    \b
    Example:
      python -m tests.prove.long_tests --count 1
    """
    prove_with_pytest("long_tests", ("-m", "prove"), {}, count, output)


if __name__ == "__main__":
    start(long_tests)
