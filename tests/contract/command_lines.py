"""Check a command line against the definitions of the `aulario` command, without running it."""

import re
from itertools import pairwise

import click

from ops.cli import cli

OPTION = re.compile(r"--?[a-z][a-z0-9-]*")


def all_commands(group=cli, prefix=""):
    """Yield the name and definition of every command and group."""
    context = click.Context(group)
    for name in group.list_commands(context):
        command = group.get_command(context, name)
        yield f"{prefix}{name}", command
        if isinstance(command, click.Group):
            yield from all_commands(command, f"{prefix}{name} ")


def options_of(command):
    """Return a command's options by each of their spellings."""
    options = {}
    for parameter in command.get_params(click.Context(command, **cli.context_settings)):
        options |= dict.fromkeys((*parameter.opts, *parameter.secondary_opts), parameter)
    return options


def find_unknown_word(line):
    """Return the first subcommand, option or choice in the arguments of `aulario` that does not exist, or None."""
    words = line.split()
    command = cli
    while isinstance(command, click.Group) and words and re.fullmatch(r"[a-z][a-z-]*", words[0]):
        name = words.pop(0)
        command = command.get_command(click.Context(command), name)
        if command is None:
            return name
    return find_unknown_option(command, words)


def find_unknown_option(command, words):
    options = options_of(command)
    for word, next_word in pairwise([*words, ""]):
        flag, _, value = word.partition("=")
        if not OPTION.fullmatch(flag):
            continue
        if flag not in options:
            return flag
        value = value or next_word
        # Placeholders are in upper case.
        if isinstance(options[flag].type, click.Choice) and re.fullmatch(r"[a-z][\w-]*", value):
            try:
                options[flag].type.convert(value, None, None)
            except click.BadParameter:
                return f"{flag} {value}"
    return None
