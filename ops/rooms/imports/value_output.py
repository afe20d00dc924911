"""Internal: print the summary of a list's values and problems."""

from __future__ import annotations

import shlex
import textwrap
from collections.abc import Sequence
from typing import Final

from nodes.imports.files.diagnostics import Diagnostic
from nodes.imports.request_import import RequestImport
from nodes.imports.values.meanings import NOTHING, SKIP, TEXT, UNDECIDED
from nodes.imports.values.summary import ColumnValues
from ops.rooms.imports.import_output import LANGUAGE
from ops.terminal.output import format_count, printable_text
from ops.terminal.wrapping import echo, truncate_to_width
from ops.text.import_values import grouped_diagnostics_in_words, values_in_words
from ops.text.translations import get_translations

_SAY: Final = get_translations(LANGUAGE)
_WIDTH: Final = 90
"""The width of the text beside a label, on a terminal of 100 columns."""

_LINES_MAX: Final = 54
"""With the lines that follow the columns, the summary then fits in 60."""


def print_value_summary(parsed_file: RequestImport, row_errors: Sequence[Diagnostic], *, shows_all: bool) -> None:
    """Print the notes and problems by cause, and then the values of as many columns as fit."""
    line_count = 0
    for label, diagnostics in (("note", parsed_file.notes), ("PROBLEM", parsed_file.problems), ("unclear", row_errors)):
        for text in map(str, diagnostics) if shows_all else grouped_diagnostics_in_words(diagnostics, str, _SAY):
            line_count += _print_line(label, text)
    for position, column in enumerate(parsed_file.column_values):
        text = f"{column.name}: {values_in_words(column, column.values if shows_all else column.shown_values, _SAY)}"
        if line_count + len(textwrap.wrap(text, _WIDTH)) > _LINES_MAX and not shows_all:
            names = [omitted.name for omitted in parsed_file.column_values[position:]]
            text = f"--show-all shows {format_count(len(names), 'more column')}: {', '.join(names)}"
            _print_line("note", truncate_to_width(text, _WIDTH))
            break
        line_count += _print_line(column.role, text)
    if example := _example(parsed_file.column_values):
        echo("A value can mean nothing, skip (the row), lab, weeks:1,3,5 or text:OTHER. For example:")
        echo(f"  --value {printable_text(shlex.quote(example))}")


def print_errors_to_stderr(parsed_file: RequestImport) -> None:
    for text in grouped_diagnostics_in_words([*parsed_file.problems, *parsed_file.row_errors], str, _SAY):
        echo(printable_text(text), err=True)


def print_answer_notes(parsed_file: RequestImport) -> None:
    for note in parsed_file.answer_notes:
        remedy = "; --forget-answers drops them" if note.code in ("kept_meanings", "kept_columns") else ""
        echo(f"note     {printable_text(str(note))}{remedy}", err=True)


def _print_line(label: str, text: str) -> int:
    """Print a labelled text, and return the number of lines that it takes."""
    echo(f"{label:<8} {printable_text(text)}")
    return len(textwrap.wrap(text, _WIDTH))


def _example(columns: Sequence[ColumnValues]) -> str:
    """Return an argument for `--value` with an unclear value of the file, or else a rare one."""
    for column in columns:
        if values := [value for value in column.shown_values if value.text and value.meaning in (NOTHING, UNDECIDED)]:
            value = next((value for value in values if value.is_unclear), values[-1])
            meaning = f"{TEXT}:OTHER" if value.is_unclear and value.meaning == NOTHING else SKIP
            return f"{column.name}:{value.text}={meaning}"
    return ""
