"""Print results to stdout: a table for people, JSON or CSV for programs."""

from __future__ import annotations

import codecs
import csv
import json
import re
import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import datetime
from functools import cache
from io import StringIO
from typing import TYPE_CHECKING, Any, TextIO, TypeVar

import click

from es.name_validation import without_joiners
from ops.terminal.abbreviations import short_hash
from ops.terminal.grid import print_unwrapped_grid, print_wrapped_grid
from ops.terminal.time_zone import local_datetime
from ops.terminal.wrapping import echo, terminal_width

if TYPE_CHECKING:
    from nodes.rooms.wire.schema import Receipt

TABLE = "table"
JSON = "json"
CSV = "csv"
XLSX = "xlsx"

Command = TypeVar("Command", bound=Callable[..., Any])
EMPTY_CELL = "-"

FORMULA_BEGINS = ("=", "+", "-", "@", "\uff1d", "\uff0b", "\uff0d", "\uff20")
"""Prefixes that make a spreadsheet treat text as a formula. The last four are full-width forms of the others."""


def output_option(*formats: str) -> Callable[[Command], Command]:
    """Return the click option `-o`, which selects one of these output formats. The first is the default."""
    guarded = " In csv, text that starts with = + - or @ is prefixed with an apostrophe." if CSV in formats else ""
    return click.option(
        "-o",
        "--output",
        type=click.Choice(formats),
        default=formats[0],
        show_default=True,
        help=f"Output format.{guarded}",
    )


def print_json(value: object) -> None:
    """Print a value as one line of JSON. Paths become strings."""
    click.echo(get_stdout_json_encoder()(value))


def print_rows(
    rows: Iterable[Mapping[str, Any]], columns: Sequence[str], output: str, headings: Mapping[str, str] | None = None
) -> None:
    """Print rows as a table, CSV or XLSX with a header, or as one JSON object per line.

    `headings` renames columns in the table only, since programs depend on the field names of the other formats.
    """
    if output == JSON:
        encode = get_stdout_json_encoder()
        sys.stdout.writelines(f"{encode(row)}\n" for row in rows)
        sys.stdout.flush()
    elif output == CSV:
        write_csv(sys.stdout, columns, ([row.get(column) for column in columns] for row in rows))
    elif output == XLSX:
        _print_workbook(columns, rows)
    elif headings:
        renamed_rows = ({headings.get(name, name): value for name, value in row.items()} for row in rows)
        print_table(renamed_rows, [headings.get(name, name) for name in columns])
    else:
        print_table(rows, columns)


def _print_workbook(columns: Sequence[str], rows: Iterable[Mapping[str, Any]]) -> None:
    if sys.stdout.isatty():
        raise click.UsageError("cannot write a spreadsheet to a terminal; redirect it to a file: > rooms.xlsx")
    from ops.terminal.workbook import build_workbook

    click.echo(
        build_workbook(columns, ([_spreadsheet_cell_value(row.get(column)) for column in columns] for row in rows)),
        nl=False,
    )


def write_csv(file: TextIO, columns: Sequence[str], rows: Iterable[Sequence[Any]]) -> None:
    """Write rows as CSV with a header. Errors of the stream, such as OSError, propagate.

    None becomes an empty field. Text that a spreadsheet would treat as a formula is prefixed with an apostrophe.
    """
    writer = csv.writer(file, lineterminator="\n")
    writer.writerow(columns)
    writer.writerows([escape_csv_field(value) for value in row] for row in rows)


def format_csv(rows: Iterable[Sequence[Any]]) -> str:
    """Return rows as CSV text without a header, escaped as in `write_csv`."""
    text = StringIO()
    csv.writer(text, lineterminator="\n").writerows([escape_csv_field(value) for value in row] for row in rows)
    return text.getvalue()


def print_table(rows: Iterable[Mapping[str, Any]], columns: Sequence[str], title: str | None = None) -> None:
    """Print a table with every value in full. In a terminal, long cells are wrapped to fit its width.

    For a long table in which each row should take one line, use `ops.terminal.listing.print_compact_table`.
    """
    if title is not None:
        echo(title)
    cells = [list(map(cell_text, map(row.get, columns))) for row in rows]
    width = terminal_width()
    if width is None:
        print_unwrapped_grid(columns, cells)
        return
    print_wrapped_grid(columns, cells, width)
    if title is not None:
        click.echo()  # a titled table is one section of a longer output


def printable_text(text: str) -> str:
    """Replace control characters with �, since they could move the cursor or reverse the text direction."""
    if text.isprintable() or without_joiners(text).isprintable():
        return text
    return "".join(char if char.isprintable() else "\N{REPLACEMENT CHARACTER}" for char in text)


def format_count(number: int, noun: str, plural: str | None = None) -> str:
    """Return a number and its noun: `1 event`, `2 events`. Pass `plural` for irregular nouns."""
    return f"{number} {noun if number == 1 else plural or f'{noun}s'}"


def join_names(names: Iterable[str]) -> str:
    """Join names with spaces, or with `; ` if any name contains a space."""
    names = tuple(names)
    return ("; " if " " in "".join(names) else " ").join(names)


def format_timestamp(ts_us: int) -> str:
    """Format a log timestamp as local time, to the second."""
    return local_datetime(ts_us).isoformat(" ")[: len("2026-08-03 14:30:00")]


def format_receipt(receipt: Receipt) -> str:
    """Format a receipt as one human-readable line."""
    copies = "1 copy" if receipt.copies == 1 else f"{receipt.copies} copies"
    return f"receipt      epoch {receipt.epoch}, seq {receipt.seq}, {copies}, hash {short_hash(receipt.hash)}"


def natural_sort_key(name: str) -> list[tuple[int, str]]:
    """Return a natural sort key, so that `faculty-2` sorts before `faculty-10`."""
    return [(int(word), "") if word.isdigit() else (0, word) for word in re.split("([0-9]+)", name)]


def escape_csv_field(value: object) -> str:
    """Return a value as CSV text that a spreadsheet does not treat as a formula."""
    if value is None:
        return ""
    text = printable_text(_value_to_text(value))
    # Text that already looks escaped is escaped again, because the importer removes one apostrophe.
    is_formula = text.lstrip("'").lstrip().startswith(FORMULA_BEGINS)
    return f"'{text}" if is_formula and not isinstance(value, int | float) else text


def _spreadsheet_cell_value(value: Any) -> Any:
    return (
        value if value is None or isinstance(value, int | float | datetime) else printable_text(_value_to_text(value))
    )


def cell_text(value: object) -> str:
    """Return a value as the text of a table cell."""
    if type(value) is str and value.isprintable():
        return value
    return EMPTY_CELL if value is None else printable_text(_value_to_text(value))


def _value_to_text(value: object) -> str:
    if isinstance(value, str):
        return value
    if isinstance(value, list | tuple) and all(isinstance(item, str) for item in value):
        return join_names(value)
    return get_stdout_json_encoder()(value)


def get_stdout_json_encoder() -> Callable[[object], str]:
    """Return a function that encodes a value as JSON, escaping non-ASCII characters unless stdout is UTF-8."""
    return _json_encoder_for(sys.stdout.encoding)


@cache
def _json_encoder_for(encoding: str) -> Callable[[object], str]:
    is_utf8 = codecs.lookup(encoding).name == "utf-8"
    return json.JSONEncoder(ensure_ascii=not is_utf8, default=str, check_circular=False).encode
