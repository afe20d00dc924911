"""Read what cell values do not reveal from the XML of an XLSX or ODS file.

That is: hidden rows, error cells, number formats, merged cells (ODS only) and formulas without a cached result. Such
formulas occur in files that a script generated and no spreadsheet program has saved since.
"""

import posixpath
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from io import BytesIO
from typing import Final
from xml.etree.ElementTree import Element, fromstring, iterparse
from zipfile import ZipFile, is_zipfile

from ops.lists.files.number_formats import BUILT_IN_FORMATS, NumberFormat, parse_format

_TABLE: Final = "{urn:oasis:names:tc:opendocument:xmlns:table:1.0}"
_OFFICE: Final = "{urn:oasis:names:tc:opendocument:xmlns:office:1.0}"
_CALC: Final = "{urn:org:documentfoundation:names:experimental:calc:xmlns:calcext:1.0}"
_CELL: Final = re.compile(r"([A-Z]+)([0-9]+)")
_FORMULA: Final = re.compile(rb"<(\w+:)?f[\s/>]")

# Scanning the XML with these patterns is several times faster than parsing it, which matters under the CPU limit.
_ADDRESS: Final = re.compile(rb"""\sr=["']([A-Z]*)([0-9]+)""")
_HIDDEN_ROW: Final = re.compile(rb"""<(?:\w+:)?row\s[^>]*?\b(?:hidden=["'](?:1|true)|ht=["']0)["'][^>]*>""")
_ERROR_CELL: Final = re.compile(rb"""<(?:\w+:)?c\s[^>]*?\bt=["']e["'][^>]*(?<!/)>(.*?)</(?:\w+:)?c>""", re.DOTALL)
_VALUE: Final = re.compile(rb"<(?:\w+:)?v>([^<]+)")
_STYLED_CELL: Final = rb"""<(?:\w+:)?c\s[^>]*?\bs=["'](%s)["'][^>]*(?<!/)>"""

_REPEATS_MAX: Final = 1_000
"""ODS files describe the unused rest of a sheet as one row or cell that is repeated up to a million times."""

Place = tuple[int, int]
"""A zero-based row and column."""


@dataclass(slots=True)
class SheetDetails:
    """The details of one sheet.

    merged_ranges: The first and last cell of each merged range.
    unevaluated_cells: Formula cells without a cached result.
    errors: The text of each error cell, such as `#N/A`.
    hidden_rows: The hidden rows, zero-based.
    formats: The number format of each cell that has one (XLSX), or the text that the cell displays (ODS).
    """

    merged_ranges: list[tuple[Place, Place]] = field(default_factory=list)
    unevaluated_cells: list[Place] = field(default_factory=list)
    errors: dict[Place, str] = field(default_factory=dict)
    hidden_rows: set[int] = field(default_factory=set)
    formats: dict[Place, NumberFormat | str] = field(default_factory=dict)


def read_sheet_details(archive: ZipFile) -> Mapping[str, SheetDetails]:
    """Return the details of each sheet by name. The result is empty for XLSB files, which contain no XML sheets."""
    if "content.xml" in archive.namelist():
        return dict(_read_ods_sheets(archive))
    return dict(_read_xlsx_sheets(archive)) if "xl/workbook.xml" in archive.namelist() else {}


def _read_ods_sheets(archive: ZipFile) -> Iterator[tuple[str, SheetDetails]]:
    with archive.open("content.xml") as content:
        details = SheetDetails()
        row = 0
        for _, element in iterparse(content):
            if element.tag == f"{_TABLE}table":
                yield element.get(f"{_TABLE}name", ""), details
                details = SheetDetails()
                row = 0
            elif element.tag == f"{_TABLE}table-row":
                rows = range(row, row + _read_count_attribute(element, "number-rows-repeated"))
                _read_ods_row(element, rows[:_REPEATS_MAX], details)
                row = rows.stop
                element.clear()


def _read_ods_row(element: Element, rows: range, details: SheetDetails) -> None:
    if element.get(f"{_TABLE}visibility") in ("collapse", "filter"):
        details.hidden_rows.update(rows)
    columns = range(0)
    for cell in element:
        columns = range(columns.stop, columns.stop + _read_count_attribute(cell, "number-columns-repeated"))
        places = ((row, column) for row in rows for column in columns[:_REPEATS_MAX])
        if (span := _read_count_attribute(cell, "number-rows-spanned")) > 1:
            details.merged_ranges.append(((rows.start, columns.start), (rows.start + span - 1, columns.start)))
        value_type = cell.get(f"{_OFFICE}value-type")
        if cell.get(f"{_CALC}value-type") == "error":
            details.errors.update(dict.fromkeys(places, _read_ods_cell_text(cell)))
        elif value_type == "float":
            details.formats.update(dict.fromkeys(places, _read_ods_cell_text(cell)))
        elif cell.get(f"{_TABLE}formula") and not value_type:
            details.unevaluated_cells += places


def _read_ods_cell_text(cell: Element) -> str:
    return "".join(text for child in cell if child.tag.endswith("}p") for text in child.itertext()).strip()


def _read_count_attribute(element: Element, name: str) -> int:
    return int(element.get(_TABLE + name, 1))


def is_xlsx(data: bytes) -> bool:
    """Return whether a spreadsheet is an XLSX or XLSM file, rather than XLS, XLSB or ODS."""
    file = BytesIO(data)
    return data.startswith(b"PK") and is_zipfile(file) and "xl/workbook.xml" in ZipFile(file).namelist()


def xlsx_sheet_files(archive: ZipFile) -> Iterator[tuple[str, str]]:
    """Yield the name of each sheet and the path of its XML in the archive."""
    files = {rel.get("Id"): rel.get("Target", "") for rel in fromstring(archive.read("xl/_rels/workbook.xml.rels"))}
    for sheet in fromstring(archive.read("xl/workbook.xml")).findall(".//{*}sheet"):
        target = next(files[value] for name, value in sheet.items() if name.endswith("}id"))
        yield sheet.get("name", ""), posixpath.join("/xl", target).lstrip("/")


def _read_xlsx_sheets(archive: ZipFile) -> Iterator[tuple[str, SheetDetails]]:
    formats = _read_xlsx_number_formats(archive)
    for name, file in xlsx_sheet_files(archive):
        xml = archive.read(file)
        details = SheetDetails()
        details.hidden_rows.update(cell_position[0] for _, cell_position in _find_with_positions(_HIDDEN_ROW, xml))
        for match, place in _find_with_positions(_ERROR_CELL, xml):
            if value := _VALUE.search(match[1]):
                details.errors[place] = value[1].decode()
        if formats:
            styled = re.compile(_STYLED_CELL % b"|".join(formats))
            details.formats.update((place, formats[match[1]]) for match, place in _find_with_positions(styled, xml))
        if _FORMULA.search(xml):
            details.unevaluated_cells += _unevaluated_formulas(archive, file)
        yield name, details


def _find_with_positions(pattern: re.Pattern[bytes], xml: bytes) -> Iterator[tuple[re.Match[bytes], Place]]:
    """Yield each row or cell element that matches `pattern`, with its position."""
    for match in pattern.finditer(xml):
        if address := _ADDRESS.search(match[0]):
            yield match, (int(address[2]) - 1, column_index(address[1].decode()))


def _read_xlsx_number_formats(archive: ZipFile) -> Mapping[bytes, NumberFormat]:
    """Return the supported number formats by style index."""
    if "xl/styles.xml" not in archive.namelist():
        return {}
    styles = fromstring(archive.read("xl/styles.xml"))
    custom = {
        element.get("numFmtId", ""): element.get("formatCode", "") for element in styles.findall("{*}numFmts/{*}numFmt")
    }
    codes = {**BUILT_IN_FORMATS, **custom}
    formats = (parse_format(codes.get(style.get("numFmtId", ""), "")) for style in styles.findall("{*}cellXfs/{*}xf"))
    return {b"%d" % index: number_format for index, number_format in enumerate(formats) if number_format is not None}


def _unevaluated_formulas(archive: ZipFile, file: str) -> Iterator[Place]:
    with archive.open(file) as content:
        for _, element in iterparse(content):
            if element.tag.endswith("}row"):
                for cell in element:
                    address = _CELL.fullmatch(cell.get("r", ""))
                    is_text = cell.get("t") == "str"  # an empty string is a valid result
                    is_unevaluated = cell.find("{*}f") is not None and not is_text and not cell.findtext("{*}v")
                    if address and is_unevaluated:
                        yield int(address[2]) - 1, column_index(address[1])
                element.clear()


def column_index(letters: str) -> int:
    """Return the zero-based index of a column such as `AB`."""
    number = 0
    for letter in letters:
        number = number * 26 + ord(letter) - ord("A") + 1
    return number - 1
