"""Measure text, and wrap it to the width of the terminal."""

import os
import re
import sys
from contextlib import suppress
from typing import Final

import click
lazy from rich.cells import cell_len, chop_cells, set_cell_size

DEFAULT_WIDTH: Final = 80
ELLIPSIS: Final = "\N{HORIZONTAL ELLIPSIS}"

_WORD: Final = re.compile(r"\s*\S+\s*")
_WORD_OR_COMMAND: Final = re.compile(r"\s*(?:`[^`]*`\S*|aulario .*|\S+)\s*")
_LABEL: Final = re.compile(r" *(?:\S.{0,20}?  +(?=\S))?")
"""A line's indentation and its label, if it has one, as in `note     the text`."""

_ONE_COLUMN: Final = frozenset(map(chr, (*range(0x20, 0x7F), *range(0xC0, 0x180), *range(0x2010, 0x2028))))
"""Latin letters and common punctuation, which are measured without loading Rich's tables."""


def terminal_width(*, err: bool = False) -> int | None:
    """Return the number of columns of stdout (with `err`, of stderr), or None if it is not a terminal."""
    stream = sys.stderr if err else sys.stdout
    if not stream.isatty():
        return None
    with suppress(KeyError, ValueError):
        if (columns := int(os.environ["COLUMNS"])) > 0:
            return columns
    with suppress(OSError):
        return os.get_terminal_size(stream.fileno()).columns or DEFAULT_WIDTH
    return DEFAULT_WIDTH


def display_width(text: str) -> int:
    """Return the number of terminal columns that text occupies. East Asian characters take two, and accents none."""
    if text.isascii() or _ONE_COLUMN.issuperset(text):
        return len(text)
    return cell_len(text)


def pad_to_width(text: str, width: int) -> str:
    return text + " " * (width - display_width(text))


def truncate_to_width(text: str, width: int) -> str:
    """Shorten text to `width` columns, ending it with an ellipsis if anything was removed."""
    if display_width(text) <= width:
        return text
    return set_cell_size(text, width - 1).rstrip() + ELLIPSIS


def wrap_cell(text: str, width: int) -> list[str]:
    """Wrap text between words. A word that is wider than `width` is split."""
    if display_width(text) <= width:
        return [text]
    return [piece for line in _wrap_words(_WORD.findall(text), width, "") for piece in chop_cells(line, width)]


def echo(text: str, *, err: bool = False) -> None:
    """Print text in one write. On a terminal, wrap long lines between words and indent them under their label.

    Paths and `aulario` commands are never split, so that they can be pasted.
    """
    width = terminal_width(err=err)
    if width is not None:
        text = "\n".join(_wrap_line(line, width) for line in text.split("\n"))
    click.echo(text, err=err)


def _wrap_line(line: str, width: int) -> str:
    if display_width(line) <= width:
        return line
    label = _LABEL.match(line)
    assert label is not None, "the pattern matches the empty string"
    indent = " " * display_width(label[0])
    return "\n".join(_wrap_words(_WORD_OR_COMMAND.findall(line), width, indent))


def _wrap_words(words: list[str], width: int, indent: str) -> list[str]:
    lines = [""]
    for word in words:
        if lines[-1].strip() and display_width(lines[-1] + word.rstrip()) > width:
            lines.append(indent)
        lines[-1] += word
    return [line.rstrip() for line in lines]
