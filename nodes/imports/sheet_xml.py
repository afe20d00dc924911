"""Read details from a workbook's XML that its cell values do not reveal.

These are merged cells (ODS) and formulas without a cached result (XLSX and ODS). Such formulas occur in files that a
script generated and no spreadsheet program has saved since.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple
from xml.etree.ElementTree import Element, fromstring, iterparse
from zipfile import ZipFile

_TABLE: Final = "{urn:oasis:names:tc:opendocument:xmlns:table:1.0}"
_OFFICE: Final = "{urn:oasis:names:tc:opendocument:xmlns:office:1.0}"
_CELL: Final = re.compile(r"([A-Z]+)([0-9]+)")
_FORMULA: Final = re.compile(rb"<(\w+:)?f[\s/>]")

Place = tuple[int, int]
"""A zero-based row and column."""


class SheetMetadata(NamedTuple):
    """A sheet's merged ranges, as pairs of first and last cell, and its formula cells without a cached result."""

    merged: Sequence[tuple[Place, Place]] = ()
    unsolved: Sequence[Place] = ()


def beside_values(book: ZipFile) -> Mapping[str, SheetMetadata]:
    """Return the merged ranges and unevaluated formulas by sheet name.

    The result is empty for XLSB files, because the programs that write them always store formula results.
    """
    if "content.xml" in book.namelist():
        return dict(_ods_sheets(book))
    return dict(_xlsx_sheets(book)) if "xl/workbook.xml" in book.namelist() else {}


def _ods_sheets(book: ZipFile) -> Iterator[tuple[str, SheetMetadata]]:
    with book.open("content.xml") as content:
        merged: list[tuple[Place, Place]] = []
        unevaluated: list[Place] = []
        row = 0
        for _, element in iterparse(content):
            if element.tag == f"{_TABLE}table":
                yield element.get(f"{_TABLE}name", ""), SheetMetadata(merged, unevaluated)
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


def _xlsx_sheets(book: ZipFile) -> Iterator[tuple[str, SheetMetadata]]:
    files = {rel.get("Id"): rel.get("Target", "") for rel in fromstring(book.read("xl/_rels/workbook.xml.rels"))}
    for sheet in fromstring(book.read("xl/workbook.xml")).findall(".//{*}sheet"):
        file = next(files[value] for name, value in sheet.items() if name.endswith("}id"))
        yield sheet.get("name", ""), SheetMetadata(unsolved=[*_unsolved(book, posixpath.join("/xl", file).lstrip("/"))])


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
