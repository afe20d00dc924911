"""`--encoding`, for every command that reads a table, and the refusal of a file that needs it."""

import shlex
from collections import defaultdict
from typing import Final

import click

from ops.commands.terminal.lazy_group import typed_arguments
from ops.text.formatting import printable_text
lazy from ops.lists.files.diagnostics import InvalidImportFile
lazy from ops.lists.files.encodings import UndecodableFile, find_codec

_OPTION: Final = "--encoding"


def _check_encoding(_context: click.Context, _option: click.Parameter, encoding: str | None) -> str | None:
    if encoding is not None and find_codec(encoding) is None:
        raise click.BadParameter(f"unknown text encoding {encoding!r}; use a name such as windows-1252 or macintosh")
    return encoding


encoding_option = click.option(
    _OPTION,
    metavar="NAME",
    callback=_check_encoding,
    help="The encoding of a CSV file that is not Unicode, such as windows-1252.",
)


def encoding_advice(error: InvalidImportFile) -> str:
    """Return the text that continues an error's message if `--encoding` can help: samples, and a command to paste."""
    if not isinstance(error, UndecodableFile) or not error.samples:
        return ""
    encodings_by_word = defaultdict[str, list[str]](list)
    for encoding, word in error.samples.items():
        encodings_by_word[printable_text(word)].append(encoding)
    first_word, (first_encoding, *_) = next(iter(encodings_by_word.items()))
    lines = [f", or state its encoding with {_OPTION}. The encodings read one of its words as:"]
    lines += [f"  {', '.join(encodings)}: {word}" for word, encodings in encodings_by_word.items()]
    lines += [f'If "{first_word}" is right, run:', f"  {_command_with_encoding(first_encoding)}"]
    return "\n".join(lines)


def _command_with_encoding(encoding: str) -> str:
    """Return the running command, quoted for a shell, with this encoding in place of any other."""
    arguments = typed_arguments()
    options_end = arguments.index("--") if "--" in arguments else len(arguments)
    kept_arguments = []
    remaining = iter(arguments[:options_end])
    for argument in remaining:
        if argument == _OPTION:
            next(remaining, None)
        elif not argument.startswith(f"{_OPTION}="):
            kept_arguments.append(argument)
    return shlex.join(["aulario", *kept_arguments, _OPTION, encoding, *arguments[options_end:]])
