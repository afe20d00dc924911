"""Print results to stdout: a table for people, JSON or CSV for programs."""

import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any

import click

from ops.commands.terminal.abbreviations import short_hash
from ops.commands.terminal.grid import print_unwrapped_grid, print_wrapped_grid
from ops.commands.terminal.wrapping import echo, terminal_width
from ops.text.formatting import printable_text
from ops.text.output_formats import (
    CSV,
    JSON,
    XLSX,
    get_stdout_json_encoder,
    value_to_text,
    write_csv,
)
lazy from nodes.rooms.wire.messages import Receipt
lazy from ops.text.workbook import NamedSheet, build_workbook

EMPTY_CELL = "-"


def output_option[Command: Callable[..., Any]](*formats: str) -> Callable[[Command], Command]:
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


def print_notes(notes: Iterable[str]) -> None:
    for note in notes:
        echo(f"note: {note}", err=True)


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
        print_workbook(rows, columns)
    elif headings:
        renamed_rows = ({headings.get(name, name): value for name, value in row.items()} for row in rows)
        print_table(renamed_rows, [headings.get(name, name) for name in columns])
    else:
        print_table(rows, columns)


def print_workbook(
    rows: Iterable[Mapping[str, Any]], columns: Sequence[str], further_sheets: Iterable[NamedSheet] = ()
) -> None:
    if sys.stdout.isatty():
        raise click.UsageError("cannot write a spreadsheet to a terminal; redirect it to a file: > rooms.xlsx")
    cells = ([_spreadsheet_cell_value(row.get(column)) for column in columns] for row in rows)
    click.echo(build_workbook(columns, cells, further_sheets), nl=False)


def print_table(rows: Iterable[Mapping[str, Any]], columns: Sequence[str], title: str | None = None) -> None:
    """Print a table with every value in full. In a terminal, long cells are wrapped to fit its width.

    For a long table in which each row should take one line, use `ops.commands.terminal.listing.print_compact_table`.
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


def format_receipt(receipt: Receipt) -> str:
    """Format a receipt as one human-readable line."""
    copies = "1 copy" if receipt.copies == 1 else f"{receipt.copies} copies"
    return f"receipt      epoch {receipt.epoch}, seq {receipt.seq}, {copies}, hash {short_hash(receipt.hash)}"


def _spreadsheet_cell_value(value: Any) -> Any:
    return value if value is None or isinstance(value, int | float | datetime) else printable_text(value_to_text(value))


def cell_text(value: object) -> str:
    """Return a value as the text of a table cell."""
    if type(value) is str and value.isprintable():
        return value
    return EMPTY_CELL if value is None else printable_text(value_to_text(value))
