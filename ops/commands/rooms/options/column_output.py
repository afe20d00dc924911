"""Print the table of a file's columns, and how to change what they mean."""

import shlex
from collections.abc import Sequence
from typing import Final

from ops.commands.terminal.output import print_table
from ops.commands.terminal.wrapping import echo
from ops.lists.answers.meanings import NOTHING, SKIP, TEXT, UNDECIDED, format_meanings
from ops.lists.answers.summary import ColumnSummary
from ops.lists.tables.columns import IGNORED
from ops.text.formatting import printable_text
from ops.text.import_values import samples_in_words, values_in_words
from ops.text.translations import get_translations

_SAY: Final = get_translations("en")


def print_column_table(columns: Sequence[ColumnSummary], *, shows_all: bool = False) -> None:
    rows = []
    for column in columns:
        row = {"column": column.name, "samples": samples_in_words(column), "read as": column.role, "values": ""}
        if (values := column.values) is not None:
            text = values_in_words(values, values.values if shows_all else values.shown_values, _SAY)
            row["values"] = text if values.name == column.name else f"{values.name}: {text}"
        rows.append(row)
    print_table(rows, [name for name in ("column", "samples", "read as", "values") if any(row[name] for row in rows)])


def print_option_hints(columns: Sequence[ColumnSummary], roles: Sequence[str], kinds: Sequence[str]) -> None:
    """Print how to use the columns and values that the table shows as unused."""
    if any(column.role == IGNORED for column in columns):
        echo(column_option_hint(roles))
    if example := _example(columns):
        echo(f"A value can mean {format_meanings(kinds)}. For example:")
        echo(f"  --value {printable_text(shlex.quote(example))}")


def column_option_hint(roles: Sequence[str]) -> str:
    return f'--column "TITLE=ROLE" reads a column as {", ".join(roles)} or - (unused).'


def _example(columns: Sequence[ColumnSummary]) -> str:
    """Return an argument for `--value` with an unclear value of the file, or else a rare one."""
    for column in (column.values for column in columns if column.may_matter and column.values):
        if values := [value for value in column.shown_values if value.text and value.meaning in (NOTHING, UNDECIDED)]:
            value = next((value for value in values if value.is_unclear), values[-1])
            meaning = f"{TEXT}:OTHER" if value.is_unclear and value.meaning == NOTHING else SKIP
            return f"{column.name}:{value.text}={meaning}"
    return ""
