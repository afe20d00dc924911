"""The layout of `--help` that all commands share."""

import inspect

import click

_EXAMPLES = "\b\nExample"


def put_examples_first(command: click.Command) -> None:
    """Move the examples to the top of the help of a command and of its loaded subcommands.

    Docstrings keep their summary first, as Python tools expect. A group still lists each subcommand by its summary.
    """
    paragraphs = inspect.cleandoc(command.help or "").split("\n\n")
    if command.short_help is None:
        command.short_help = " ".join(paragraphs[0].split()).partition(". ")[0].removesuffix(".") + "."
    command.help = "\n\n".join(sorted(paragraphs, key=lambda paragraph: not paragraph.startswith(_EXAMPLES)))
    if isinstance(command, click.Group):
        for subcommand in command.commands.values():
            put_examples_first(subcommand)
