"""Read a spreadsheet in a resource-limited subprocess, because a small file can consume unbounded memory and time.

The child runs this module as a program. It reads the file from stdin and writes the sheets to stdout.
"""

from __future__ import annotations

import resource
import subprocess
import sys
from datetime import date, time, timedelta
from io import BytesIO
from itertools import islice
from typing import Any, Final, NamedTuple
from zipfile import ZipFile, is_zipfile

import msgpack

from nodes.imports.files.diagnostics import Diagnostic, InvalidImportFile
from nodes.imports.sheet_xml import SheetMetadata, beside_values

MEMORY_BYTES_MAX: Final = 512 << 20
PROCESSOR_S_MAX: Final = 5
WAIT_S_MAX: Final = 30
"""The wall-clock timeout, for a child that is starved of CPU time and so never reaches its CPU limit."""

ROWS_MAX: Final = 30_000
"""The maximum number of non-empty rows. The child returns at most one extra row, to signal that there are too many."""

_UNREADABLE: Final = 3
"""The child's exit status after it has written an error message to stdout."""


class Sheet(NamedTuple):
    """A visible sheet and its non-empty rows, each with its row number.

    A cell is a string, or a pair of a string and a tag: `date`, `time`, or `formula` (a formula without a result).
    """

    name: str
    rows: list[tuple[int, list[Any]]]


def read_sheets(data: bytes) -> list[Sheet]:
    """Return the visible sheets of an XLSX, XLSB, XLS or ODS file, or raise `InvalidImportFile`."""
    command = [sys.executable, "-P", "-m", __name__]
    try:
        child = subprocess.run(command, input=data, capture_output=True, timeout=WAIT_S_MAX, check=False)
    except subprocess.TimeoutExpired:
        raise InvalidImportFile(Diagnostic("too_large")) from None
    if child.returncode == _UNREADABLE:
        raise InvalidImportFile(Diagnostic("broken", (child.stdout.decode(),)))
    if child.returncode:
        raise InvalidImportFile(Diagnostic("too_large"))
    return [Sheet(*sheet) for sheet in msgpack.unpackb(child.stdout)]


def _sheets(data: bytes) -> list[Sheet]:
    from python_calamine import CalamineWorkbook, SheetTypeEnum, SheetVisibleEnum

    file = BytesIO(data)
    book = CalamineWorkbook.from_filelike(file)
    details = beside_values(ZipFile(file)) if is_zipfile(file) else {}
    return [
        Sheet(sheet.name, _rows(book.get_sheet_by_name(sheet.name), details.get(sheet.name, SheetMetadata())))
        for sheet in book.sheets_metadata
        if sheet.visible == SheetVisibleEnum.Visible and sheet.typ == SheetTypeEnum.WorkSheet
    ]


def _rows(sheet: Any, details: SheetMetadata) -> list[tuple[int, list[Any]]]:
    """Return a sheet's non-empty rows, repeating the text of a vertically merged cell in each row that it spans."""
    rows = [[_cell(value) for value in values] for values in sheet.to_python(skip_empty_area=False)]
    for row, column in details.unsolved:
        rows += [[] for _ in range(len(rows), row + 1)]
        rows[row] += [""] * (column + 1 - len(rows[row]))
        rows[row][column] = ["", "formula"]
    is_filled = [any(cells) for cells in rows]
    for (top, left), (bottom, _) in sheet.merged_cell_ranges or details.merged:
        for row in range(top + 1, min(bottom + 1, len(rows))):
            if left < len(rows[row]):  # empty cells can be merged too
                rows[row][left] = rows[top][left]
    filled = ((number, cells) for number, cells in enumerate(rows, 1) if is_filled[number - 1])
    return list(islice(filled, ROWS_MAX + 1))


def _cell(value: object) -> str | list[str]:
    if isinstance(value, bool):
        return "1" if value else "0"
    if isinstance(value, float) and value.is_integer():
        return str(int(value))
    if isinstance(value, date):
        return [str(value), "date"]
    return [str(value), "time"] if isinstance(value, time | timedelta) else str(value)


def _main() -> int:
    resource.setrlimit(resource.RLIMIT_AS, (MEMORY_BYTES_MAX, MEMORY_BYTES_MAX))
    resource.setrlimit(resource.RLIMIT_CPU, (PROCESSOR_S_MAX, PROCESSOR_S_MAX))
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    from python_calamine import CalamineError

    try:
        sys.stdout.buffer.write(msgpack.packb(_sheets(sys.stdin.buffer.read())))
    except CalamineError as error:
        sys.stdout.write(" ".join(str(error).split()))
        return _UNREADABLE
    return 0


if __name__ == "__main__":
    sys.exit(_main())
