"""Read XLSX, XLS and ODS files in a subprocess, because even a small file can take unbounded memory and time.

The subprocess runs this module: it reads the file from stdin and writes the sheets to stdout.

Merged cells (ODS) and formulas without a cached result (XLSX and ODS) are read from the XML, because cell values do not
reveal them. Such formulas occur in files that a script generated and no spreadsheet program has saved since.
"""

from __future__ import annotations

import posixpath
import re
import resource
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from datetime import date, time, timedelta
from io import BytesIO
from itertools import islice
from typing import Any, Final, NamedTuple
from xml.etree.ElementTree import Element, fromstring, iterparse
from zipfile import ZipFile, is_zipfile

import msgpack

from nodes.imports.files.diagnostics import Diagnostic, InvalidImportFile

_TABLE: Final = "{urn:oasis:names:tc:opendocument:xmlns:table:1.0}"
_OFFICE: Final = "{urn:oasis:names:tc:opendocument:xmlns:office:1.0}"
_CELL: Final = re.compile(r"([A-Z]+)([0-9]+)")
_FORMULA: Final = re.compile(rb"<(\w+:)?f[\s/>]")

Place = tuple[int, int]
"""A zero-based row and column."""

MEMORY_BYTES_MAX: Final = 512 << 20
PROCESSOR_S_MAX: Final = 5
WAIT_S_MAX: Final = 30
"""The wall-clock timeout, for a child that is starved of CPU time and so never reaches its CPU limit."""

ROWS_MAX: Final = 30_000
"""The maximum number of non-empty rows. The child returns at most one extra row, to signal that there are too many."""

_UNREADABLE: Final = 3
"""The child's exit status after it has written an error message to stdout."""


class MergedAndFormulaCells(NamedTuple):
    """A sheet's merged ranges, as pairs of first and last cell, and its formula cells without a cached result."""

    merged: Sequence[tuple[Place, Place]] = ()
    unsolved: Sequence[Place] = ()


def beside_values(book: ZipFile) -> Mapping[str, MergedAndFormulaCells]:
    """Return the merged ranges and unevaluated formulas by sheet name.

    The result is empty for XLSB files, because the programs that write them always store formula results.
    """
    if "content.xml" in book.namelist():
        return dict(_ods_sheets(book))
    return dict(_xlsx_sheets(book)) if "xl/workbook.xml" in book.namelist() else {}


def _ods_sheets(book: ZipFile) -> Iterator[tuple[str, MergedAndFormulaCells]]:
    with book.open("content.xml") as content:
        merged: list[tuple[Place, Place]] = []
        unevaluated: list[Place] = []
        row = 0
        for _, element in iterparse(content):
            if element.tag == f"{_TABLE}table":
                yield element.get(f"{_TABLE}name", ""), MergedAndFormulaCells(merged, unevaluated)
                merged, unevaluated, row = [], [], 0
            elif element.tag == f"{_TABLE}table-row":
                for column, cell in _ods_cells(element):
                    last = row + _number(cell, "number-rows-spanned") - 1, column
                    if last[0] > row:
                        merged.append(((row, column), last))
                    if cell.get(f"{_TABLE}formula") and not cell.get(f"{_OFFICE}value-type"):
                        unevaluated.append((row, column))
                row += _number(element, "number-rows-repeated")
                element.clear()


def _ods_cells(row: Element) -> Iterator[tuple[int, Element]]:
    column = 0
    for cell in row:
        yield column, cell
        column += _number(cell, "number-columns-repeated")


def _number(element: Element, name: str) -> int:
    return int(element.get(_TABLE + name, 1))


def _xlsx_sheets(book: ZipFile) -> Iterator[tuple[str, MergedAndFormulaCells]]:
    files = {rel.get("Id"): rel.get("Target", "") for rel in fromstring(book.read("xl/_rels/workbook.xml.rels"))}
    for sheet in fromstring(book.read("xl/workbook.xml")).findall(".//{*}sheet"):
        file = next(files[value] for name, value in sheet.items() if name.endswith("}id"))
        yield (
            sheet.get("name", ""),
            MergedAndFormulaCells(unsolved=[*_unsolved(book, posixpath.join("/xl", file).lstrip("/"))]),
        )


def _unsolved(book: ZipFile, file: str) -> Iterator[Place]:
    if not _FORMULA.search(book.read(file)):
        return
    with book.open(file) as content:
        for _, element in iterparse(content):
            if element.tag.endswith("}row"):
                for cell in element:
                    address = _CELL.fullmatch(cell.get("r", ""))
                    is_text = cell.get("t") == "str"  # an empty string is a valid result
                    if address and cell.find("{*}f") is not None and not is_text and not cell.findtext("{*}v"):
                        yield int(address[2]) - 1, _column(address[1])
                element.clear()


def _column(letters: str) -> int:
    number = 0
    for letter in letters:
        number = number * 26 + ord(letter) - ord("A") + 1
    return number - 1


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
        Sheet(sheet.name, _rows(book.get_sheet_by_name(sheet.name), details.get(sheet.name, MergedAndFormulaCells())))
        for sheet in book.sheets_metadata
        if sheet.visible == SheetVisibleEnum.Visible and sheet.typ == SheetTypeEnum.WorkSheet
    ]


def _rows(sheet: Any, details: MergedAndFormulaCells) -> list[tuple[int, list[Any]]]:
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
