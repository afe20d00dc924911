"""The names of the output formats, and the encoding of values as CSV and JSON."""

import codecs
import csv
import json
import sys
from collections.abc import Callable, Iterable, Sequence
from functools import cache
from io import StringIO
from typing import Any, TextIO

lazy import msgspec

from ops.text.formatting import join_names, printable_text

TABLE = "table"
JSON = "json"
CSV = "csv"
XLSX = "xlsx"
FORMULA_BEGINS = ("=", "+", "-", "@", "\uff1d", "\uff0b", "\uff0d", "\uff20")
"""Prefixes that make a spreadsheet treat text as a formula. The last four are full-width forms of the others."""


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


def escape_csv_field(value: object) -> str:
    """Return a value as CSV text that a spreadsheet does not treat as a formula."""
    if value is None:
        return ""
    text = printable_text(value_to_text(value))
    # Text that already looks escaped is escaped again, because the importer removes one apostrophe.
    is_formula = text.lstrip("'").lstrip().startswith(FORMULA_BEGINS)
    return f"'{text}" if is_formula and not isinstance(value, int | float) else text


def value_to_text(value: object) -> str:
    if isinstance(value, str):
        return value
    if isinstance(value, list | tuple) and all(isinstance(item, str) for item in value):
        return join_names(value)
    return get_stdout_json_encoder()(value)


def get_stdout_json_encoder() -> Callable[[object], str]:
    """Return a function that encodes a value as JSON, escaping non-ASCII characters unless stdout is UTF-8."""
    return _json_encoder_for(sys.stdout.encoding)


def get_event_json_encoder() -> Callable[[object], str]:
    """Return a faster function with the same output as `get_stdout_json_encoder`, for the bodies of exported events.

    It would format floats, dates and bytes differently, but bodies have none.
    """
    return _event_encoder_for(sys.stdout.encoding)


@cache
def _event_encoder_for(encoding: str) -> Callable[[object], str]:
    if codecs.lookup(encoding).name != "utf-8":  # msgspec cannot escape non-ASCII characters
        return _json_encoder_for(encoding)
    return lambda body: msgspec.json.format(msgspec.json.encode(body), indent=0).decode()


@cache
def _json_encoder_for(encoding: str) -> Callable[[object], str]:
    is_utf8 = codecs.lookup(encoding).name == "utf-8"
    return json.JSONEncoder(ensure_ascii=not is_utf8, default=str, check_circular=False).encode
