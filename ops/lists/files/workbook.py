"""Read XLSX, XLS and ODS files in a subprocess, because even a small file can take unbounded memory and time.

The subprocess runs this module: it reads the file from stdin and writes the sheets to stdout.
"""

import resource
import subprocess
import sys
from dataclasses import replace
from datetime import date, time, timedelta
from io import BytesIO
from itertools import islice
from typing import Any, Final, NamedTuple
from zipfile import ZipFile, is_zipfile

import msgpack
lazy from python_calamine import (
    CalamineError,
    CalamineWorkbook,
    MergedCellsNotSupported,
    SheetTypeEnum,
    SheetVisibleEnum,
)

from ops.diagnostic import Diagnostic
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.number_formats import NumberFormat, format_as_displayed, format_plain_number
from ops.lists.files.sheet_xml import SheetDetails, read_sheet_details
from ops.lists.files.xlsx_truncation import truncate_sheets

MEMORY_BYTES_MAX: Final = 512 << 20
PROCESSOR_S_MAX: Final = 10
WAIT_S_MAX: Final = 600
"""Ends the wait for a child that hardly runs. Only processor time decides whether a file is too large."""

ROWS_MAX: Final = 30_000
"""The maximum number of non-empty rows below the header."""

HEADER_ROWS_MAX: Final = 30
"""The number of rows searched for a header, which may be preceded by captions."""

TABLE_ROWS_MAX: Final = HEADER_ROWS_MAX + ROWS_MAX
"""Reading stops at the first non-empty row beyond this number."""

NUMBER: Final = "number"
_DAY_ONE: Final = ("1899-12-31", "1900-01-01", "1904-01-02")
"""The dates for the serial number 1, which a cell that is formatted as a time of day holds for 24:00."""

_UNREADABLE: Final = 3
"""The child's exit status after it has written an error message to stdout."""


SheetRow = tuple[int, list[Any], bool, list[int]]
"""A row's number, its cells, whether it is hidden, and the columns whose cells are merged with the row above."""


class Sheet(NamedTuple):
    """A visible sheet and its non-empty rows.

    A cell is a string, or a list of a string and a tag: `date`, `time`, `error`, `formula` (a formula without a result)
    or `number`. A number has the text that it displays as a third item; integers displayed as they are have no tag.
    """

    name: str
    rows: list[SheetRow]


def read_sheets(data: bytes) -> list[Sheet]:
    """Return the visible sheets of an XLSX, XLSB, XLS or ODS file, or raise `InvalidImportFile`."""
    command = [sys.executable, "-P", "-m", __name__]
    try:
        child = subprocess.run(command, input=data, capture_output=True, timeout=WAIT_S_MAX, check=False)
    except subprocess.TimeoutExpired:
        raise InvalidImportFile(Diagnostic("busy")) from None
    if child.returncode == _UNREADABLE:
        raise InvalidImportFile(Diagnostic("broken", (child.stdout.decode(),)))
    if child.returncode:
        raise InvalidImportFile(Diagnostic("too_large"))
    return [Sheet(*sheet) for sheet in msgpack.unpackb(child.stdout)]


def _visible_sheets(data: bytes) -> list[Sheet]:
    """Return the visible sheets. Of a very long XLSX sheet, load only enough rows to refuse it."""
    # The margin is for empty rows, which do not count towards the limit.
    if truncated := truncate_sheets(data, 2 * TABLE_ROWS_MAX):
        shorter_data, truncated_names = truncated
        sheets = _load_sheets(shorter_data)
        if all(len(sheet.rows) > TABLE_ROWS_MAX for sheet in sheets if sheet.name in truncated_names):
            return sheets
        # A truncated sheet is mostly empty rows, so it may be within the limit and has to be read in full.
        del truncated, shorter_data, sheets
    return _load_sheets(data)


def _load_sheets(data: bytes) -> list[Sheet]:
    file = BytesIO(data)
    workbook = CalamineWorkbook.from_filelike(file)
    details = read_sheet_details(ZipFile(file)) if is_zipfile(file) else {}
    return [
        _load_sheet(workbook, sheet.name, details.get(sheet.name, SheetDetails()))
        for sheet in workbook.sheets_metadata
        if sheet.visible == SheetVisibleEnum.Visible and sheet.typ == SheetTypeEnum.WorkSheet
    ]


def _load_sheet(workbook: Any, name: str, details: SheetDetails) -> Sheet:
    try:
        sheet = workbook.get_sheet_by_name(name, load_merged_cells=True)
    except MergedCellsNotSupported:  # an ODS file, whose merged cells `details` already has
        sheet = workbook.get_sheet_by_name(name, load_merged_cells=False)
    else:
        details = replace(details, merged_ranges=sheet.merged_cell_ranges)
    return Sheet(name, _nonempty_rows(sheet, details))


def _nonempty_rows(sheet: Any, details: SheetDetails) -> list[SheetRow]:
    """Return a sheet's non-empty rows, repeating the text of a vertically merged cell in each row that it spans.

    A sheet that is too long is cut off, but remains long enough to be refused.
    """
    rows = []
    for row, values in enumerate(sheet.to_python(skip_empty_area=False)):
        cells = [
            value if type(value) is str else _convert_cell(value, details.formats.get((row, column)))
            for column, value in enumerate(values)
        ]
        rows.append(cells)
    failed_cells = {cell_position: ["", "formula"] for cell_position in details.unevaluated_cells}
    failed_cells |= {place: [text, "error"] for place, text in details.errors.items()}
    for (row, column), cell in failed_cells.items():
        rows += [[] for _ in range(len(rows), row + 1)]
        rows[row] += [""] * (column + 1 - len(rows[row]))
        rows[row][column] = cell
    filled_rows = [row for row, cells in enumerate(rows) if any(cells)]
    merged_columns: dict[int, list[int]] = {}
    for (top, left), (bottom, _) in details.merged_ranges:
        for row in range(top + 1, min(bottom + 1, len(rows))):
            if left < min(len(rows[row]), len(rows[top])):  # empty cells can be merged too
                rows[row][left] = rows[top][left]
                merged_columns.setdefault(row, []).append(left)
    row_indexes = islice(filled_rows, TABLE_ROWS_MAX + 1)
    return [(row + 1, rows[row], row in details.hidden_rows, merged_columns.get(row, [])) for row in row_indexes]


def _convert_cell(value: object, number_format: NumberFormat | str | None) -> str | list[str]:
    if isinstance(value, bool):
        return "1" if value else "0"
    if isinstance(value, int | float):
        text = format_plain_number(value)
        displayed_text = format_as_displayed(value, number_format)
        return text if text == displayed_text and "." not in text else [text, NUMBER, displayed_text]
    if isinstance(value, date):
        if str(value).removesuffix(" 00:00:00") not in _DAY_ONE:
            return [str(value), "date"]
        value = timedelta(days=1)
    if isinstance(value, time):
        value = timedelta(hours=value.hour, minutes=value.minute, seconds=value.second + value.microsecond / 1e6)
    if not isinstance(value, timedelta):
        return str(value)
    minutes, seconds = divmod(round(value.total_seconds()), 60)
    return [f"{minutes // 60:02}:{minutes % 60:02}:{seconds:02}", "time"]


def _main() -> int:
    resource.setrlimit(resource.RLIMIT_AS, (MEMORY_BYTES_MAX, MEMORY_BYTES_MAX))
    resource.setrlimit(resource.RLIMIT_CPU, (PROCESSOR_S_MAX, PROCESSOR_S_MAX))
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    try:
        sys.stdout.buffer.write(msgpack.packb(_visible_sheets(sys.stdin.buffer.read())))
    except CalamineError as error:
        sys.stdout.write(" ".join(str(error).split()))
        return _UNREADABLE
    return 0


if __name__ == "__main__":
    sys.exit(_main())
