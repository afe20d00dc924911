"""XLSX output. Text is never interpreted as a formula or number; times become dates in the display zone."""

from collections.abc import Iterable, Sequence
from datetime import datetime
from io import BytesIO
from typing import Final, NamedTuple, TypeAlias

from xlsxwriter import Workbook

from ops.config.time_zone import zone_name

_Rows: TypeAlias = Iterable[Sequence[str | int | float | datetime | None]]

BUTTON_CHARS: Final = 4
"""The width of the filter button, which covers part of the column title."""


class NamedSheet(NamedTuple):
    """A further table of a workbook. Spreadsheets limit a `name` to 31 characters, without `[]:*?/`."""

    name: str
    columns: Sequence[str]
    rows: _Rows


def build_workbook(columns: Sequence[str], rows: _Rows, further_sheets: Iterable[NamedSheet] = ()) -> bytes:
    """Return an XLSX file that has the rows in its first sheet."""
    file = BytesIO()
    with Workbook(file, {"in_memory": True}) as workbook:
        _add_sheet(workbook, None, columns, rows)
        for sheet in further_sheets:
            _add_sheet(workbook, *sheet)
    return file.getvalue()


def _add_sheet(workbook: Workbook, name: str | None, columns: Sequence[str], rows: _Rows) -> None:
    """A date column's header shows the time zone through its number format, so programs still read the plain title."""
    sheet = workbook.add_worksheet(name)
    date = workbook.add_format({"num_format": "yyyy-mm-dd hh:mm:ss"})
    sheet.write_row(0, 0, columns, workbook.add_format({"bold": True}))
    zoned = workbook.add_format({"bold": True, "num_format": f'@" ({zone_name()})"'})
    last = 0
    dates = set()
    for last, row in enumerate(rows, 1):
        for column, value in enumerate(row):
            if isinstance(value, str):
                sheet.write_string(last, column, value)
            elif isinstance(value, datetime):
                sheet.write_datetime(last, column, value.replace(tzinfo=None), date)
                dates.add(column)
            elif value is not None:
                sheet.write_number(last, column, value)
    sheet.freeze_panes(1, 0)
    sheet.autofilter(0, 0, last, len(columns) - 1)
    sheet.autofit()
    for column in dates:
        sheet.write_string(0, column, columns[column], zoned)
        sheet.set_column(column, column, len(f"{columns[column]} ({zone_name()})") + BUTTON_CHARS)
