"""Print the summary of a list's values and problems."""

from collections.abc import Sequence
from typing import Final

import click

from ops.commands.rooms.imports.import_output import LANGUAGE
from ops.commands.rooms.options.column_output import print_column_table, print_option_hints
from ops.commands.rooms.options.import_files import without_warnings
from ops.commands.terminal.wrapping import echo
from ops.diagnostic import Diagnostic
from ops.lists.answers.meanings import REQUEST_MEANINGS
from ops.lists.files.diagnostics import KEPT_ANSWERS
from ops.lists.request_import import RequestImport
from ops.lists.request_rows import ROLES
from ops.text.formatting import printable_text
from ops.text.import_values import grouped_diagnostics_in_words
from ops.text.translations import get_translations

_SAY: Final = get_translations(LANGUAGE)


def print_value_summary(parsed_file: RequestImport, row_errors: Sequence[Diagnostic], *, shows_all: bool) -> None:
    """Print the table of columns, and the notes and problems by cause. The caller prints the warnings."""
    columns = parsed_file.column_table.by_priority
    if columns:
        click.echo()
        print_column_table(columns, shows_all=shows_all)
    print_option_hints(columns, ROLES, REQUEST_MEANINGS)
    notes = without_warnings(parsed_file.notes)
    for label, diagnostics in (("note", notes), ("PROBLEM", parsed_file.problems), ("unclear", row_errors)):
        for text in map(str, diagnostics) if shows_all else grouped_diagnostics_in_words(diagnostics, str, _SAY):
            echo(f"{label:<8} {printable_text(text)}")


def print_errors_to_stderr(parsed_file: RequestImport) -> None:
    for text in grouped_diagnostics_in_words([*parsed_file.problems, *parsed_file.row_errors], str, _SAY):
        echo(printable_text(text), err=True)


def print_answer_notes(parsed_file: RequestImport) -> None:
    for note in parsed_file.answer_notes:
        remedy = "; --forget-answers drops them" if note.code in KEPT_ANSWERS else ""
        echo(f"note     {printable_text(str(note))}{remedy}", err=True)
