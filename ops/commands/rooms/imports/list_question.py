"""Ask whether a file that is unlike its list is a new version or another list, or print the command for each."""

import shlex
from collections.abc import Sequence
from itertools import pairwise

import click

from ops.commands.terminal.lazy_group import typed_arguments
from ops.commands.terminal.options import NAME
from ops.commands.terminal.wrapping import echo
from ops.services.imports.unlike_lists import ListDoubt
from ops.text.formatting import format_count, printable_text
from ops.text.translations import get_translations


def ask_for_list_name(doubt: ListDoubt, suggested_name: str) -> str | None:
    """Return the name of the file's list, or None if it is a new version of the list that was assumed."""
    say = get_translations("en")
    same, other = ("rename", "same_name") if doubt.former_name else ("new_version", "another_list")
    echo(printable_text(doubt.in_words(say)), err=True)
    for number, key in enumerate((same, other), 1):
        echo(printable_text(f"  {number}. {say(f'unlike_list.{key}', name=doubt.former_name)}"), err=True)
    if click.prompt(say("unlike_list.question"), type=click.IntRange(1, 2), prompt_suffix=" ", err=True) == 1:
        return None
    return doubt.former_name or str(click.prompt(say("imports.list_name"), suggested_name, type=NAME, err=True))


def advise_commands(doubt: ListDoubt, suggested_name: str) -> str:
    """Return the running command with a list's name, and then as for a new version."""
    arguments = typed_arguments()
    named = _with_option(arguments, "--list", suggested_name)
    confirmed = _with_option(arguments, "--force") if doubt.needs_force else arguments
    if doubt.needed_limit:
        confirmed = _with_option(confirmed, "--release-limit", str(doubt.needed_limit))
    released = format_count(doubt.released, "section")
    confirming = "To rename that list" if doubt.former_name else "If it is a new version"
    lines = (
        "If it is that list, give its name:" if doubt.former_name else "If it is another list, give it a name:",
        f"  aulario {shlex.join(named)}",
        f"{confirming}, which releases {released}, run this once:",
        f"  aulario {shlex.join(confirmed)}",
    )
    return "\n".join(map(printable_text, lines))


def _with_option(arguments: Sequence[str], name: str, value: str | None = None) -> list[str]:
    """Return a command's arguments with an option, in place of its earlier value."""
    end = arguments.index("--") if "--" in arguments else len(arguments)
    options = [
        word
        for previous, word in pairwise(("", *arguments[:end]))
        if name not in (word.partition("=")[0], previous if value is not None else "")
    ]
    return [*options, name, *([] if value is None else [value]), *arguments[end:]]
