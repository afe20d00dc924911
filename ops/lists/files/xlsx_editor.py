"""Set cells in an XLSX file by editing the XML of its sheets, and copy all other parts unchanged.

Libraries that load and save a whole workbook drop the results of formulas, which the importer needs, and parts that
they do not model.
"""

import posixpath
import re
import zlib
from collections.abc import Iterator, Mapping, Sequence
from html import escape
from io import BytesIO
from shutil import copyfileobj
from typing import Final
from xml.etree.ElementTree import ParseError, fromstring
from zipfile import ZIP_DEFLATED, BadZipFile, ZipFile

lazy from xlsxwriter import Workbook
lazy from xlsxwriter.exceptions import XlsxInputError

from ops.diagnostic import Diagnostic
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.sheet_xml import column_index, xlsx_sheet_files
from ops.lists.files.tables import Row, Table

UNPACKED_BYTES_MAX: Final = 128 << 20

_ROW: Final = re.compile(r"<((?:\w+:)?)row(\s[^>]*?)?(?:/>|>(.*?)</\1row>)", re.DOTALL)
_CELL: Final = re.compile(r"<((?:\w+:)?)c(\s[^>]*?)?(?:/>|>.*?</\1c>)", re.DOTALL)
_ROW_NUMBER: Final = re.compile(r"""\sr=["'](\d+)""")
_CELL_COLUMN: Final = re.compile(r"""\sr=["']([A-Z]+)""")
_STYLE: Final = re.compile(r"""\ss=["']\d+["']""")
_SPANS: Final = re.compile(r"""\sspans=["'][^"']*["']""")
_DIMENSION: Final = re.compile(r"""(<(?:\w+:)?dimension\s+ref=["'][A-Z]+\d+:)([A-Z]+)""")
_COLUMN_END: Final = re.compile(r"""<(?:\w+:)?col\s[^>]*?\bmax=["'](\d+)""")
_SHEET_DATA: Final = re.compile(r"(</(?:\w+:)?cols>\s*)?<((?:\w+:)?)sheetData\b")
_FILTER_RANGE: Final = re.compile(r"""(<(?:\w+:)?(?:autoFilter|table)\s[^>]*?\bref=["'][A-Z]+(\d+):)([A-Z]+)""")
_TABLE_COLUMNS: Final = re.compile(r"<((?:\w+:)?)tableColumns\b[^>]*>(.*)</\1tableColumns>", re.DOTALL)
_TABLE_COLUMN_ID: Final = re.compile(r"""<(?:\w+:)?tableColumn\s[^>]*?\bid=["'](\d+)""")
_INTEGER: Final = re.compile(r"0|[1-9][0-9]{0,8}")
_WIDTH_MAX: Final = 60

SheetCells = Mapping[int, Mapping[int, str]]
"""Text by row number (from 1) and column index (from 0)."""


def edit_xlsx(data: bytes, sheets: Mapping[str, SheetCells]) -> bytes:
    """Return the workbook with cells of existing rows set to text. Raise `InvalidImportFile`.

    The first edited row of a sheet holds column titles.
    """
    result = BytesIO()
    with ZipFile(BytesIO(data)) as archive, ZipFile(result, "w", ZIP_DEFLATED) as copy:
        if sum(part.file_size for part in archive.infolist()) > UNPACKED_BYTES_MAX:
            raise InvalidImportFile(Diagnostic("too_large"))
        try:
            edits = {file: sheets[name] for name, file in xlsx_sheet_files(archive) if name in sheets}
            tables = {table: cells for file, cells in edits.items() for table in _table_files(archive, file)}
            for name in dict.fromkeys(archive.namelist()):
                with archive.open(name) as source, copy.open(name, "w") as target:
                    if name in edits:
                        target.write(_edit_sheet(source.read().decode(), edits[name]).encode())
                    elif name in tables:
                        target.write(_edit_table(source.read().decode(), tables[name]).encode())
                    else:
                        copyfileobj(source, target)
        except (BadZipFile, zlib.error, ParseError, UnicodeDecodeError) as error:
            raise InvalidImportFile(Diagnostic("broken", (str(error),))) from None
    return result.getvalue()


def _edit_sheet(xml: str, cells: SheetCells) -> str:
    first = min(cells)
    last = max(column for row in cells.values() for column in row)
    number = 0

    def edit(row: re.Match[str]) -> str:
        nonlocal number
        prefix, attributes, content = row.groups("")
        number = int(explicit[1]) if (explicit := _ROW_NUMBER.search(attributes)) else number + 1
        if number not in cells:
            return row[0]
        content = _edit_row(content, prefix, number, cells[number], is_first=number == first)
        return f"<{prefix}row{_SPANS.sub('', attributes)}>{content}</{prefix}row>"

    xml = _DIMENSION.sub(lambda old: old[1] + _column_letters(max(last, column_index(old[2]))), xml, count=1)
    return _ROW.sub(edit, _fit_column_widths(_widen_filter_range(xml, cells), cells))


def _widen_filter_range(xml: str, cells: SheetCells) -> str:
    """Extend a filter or table that ends just before the new titles. Sorting it would otherwise leave them behind."""
    header = min(cells)

    def widen_range(old: re.Match[str]) -> str:
        last = column_index(old[3])
        while int(old[2]) == header and last + 1 in cells[header]:
            last += 1
        return old[1] + _column_letters(last)

    return _FILTER_RANGE.sub(widen_range, xml)


def _table_files(archive: ZipFile, sheet: str) -> Iterator[str]:
    """Yield the paths of the ranges that a sheet formats as tables."""
    folder, name = posixpath.split(sheet)
    if (relations := f"{folder}/_rels/{name}.rels") in archive.namelist():
        for relation in fromstring(archive.read(relations)):
            if relation.get("Type", "").endswith("/table"):
                yield posixpath.normpath(posixpath.join("/", folder, relation.get("Target", ""))).lstrip("/")


def _edit_table(xml: str, cells: SheetCells) -> str:
    """Add the new titles to a table's definition, which must list one column for each column of its range."""
    wider = _widen_filter_range(xml, cells)
    old = _FILTER_RANGE.search(xml)
    new = _FILTER_RANGE.search(wider)
    columns = _TABLE_COLUMNS.search(wider)
    if old is None or new is None or columns is None or wider == xml:
        return xml
    prefix = columns[1]
    ids = list(map(int, _TABLE_COLUMN_ID.findall(columns[2])))
    titles = [cells[min(cells)][index + 1] for index in range(column_index(old[3]), column_index(new[3]))]
    added_xml = "".join(
        f'<{prefix}tableColumn id="{number}" name="{escape(title)}"/>'
        for number, title in enumerate(titles, max(ids, default=0) + 1)
    )
    element = f'<{prefix}tableColumns count="{len(ids) + len(titles)}">{columns[2]}{added_xml}</{prefix}tableColumns>'
    return wider[: columns.start()] + element + wider[columns.end() :]


def _edit_row(content: str, prefix: str, number: int, texts: Mapping[int, str], *, is_first: bool) -> str:
    """Return a row's cells with `texts` set. New cells of the first row, the titles, look like their neighbor."""
    elements, styles, column, end = {}, {}, -1, 0
    for cell in _CELL.finditer(content):
        attributes = cell[2] or ""
        end = cell.end()
        column = column_index(explicit[1]) if (explicit := _CELL_COLUMN.search(attributes)) else column + 1
        elements[column] = cell[0]
        if is_first or column in texts:
            styles[column] = "".join(_STYLE.findall(attributes))
    for column, text in sorted(texts.items()):
        style = styles.setdefault(column, styles.get(column - 1, "") if is_first else "")
        start = f'<{prefix}c r="{_column_letters(column)}{number}"{style}'
        value = f"<{prefix}t>{escape(text, quote=False)}</{prefix}t>"
        inline = f'{start} t="inlineStr"><{prefix}is>{value}</{prefix}is></{prefix}c>'
        elements[column] = inline if text else f"{start}/>"
    return "".join(elements[column] for column in sorted(elements)) + content[end:]


def _fit_column_widths(xml: str, cells: SheetCells) -> str:
    """Fit the edited columns to their text, unless the sheet already defines their widths."""
    data = _SHEET_DATA.search(xml)
    if data is None:
        return xml
    defined = max(map(int, _COLUMN_END.findall(xml, 0, data.end())), default=0)
    prefix = data[2]
    widths: dict[int, int] = {}
    for row in cells.values():
        for column, text in row.items():
            widths[column + 1] = max(widths.get(column + 1, 0), min(len(text) + 2, _WIDTH_MAX))
    added_xml = "".join(
        f'<{prefix}col min="{number}" max="{number}" width="{width}" customWidth="1"/>'
        for number, width in sorted(widths.items())
        if number > defined
    )
    if added_xml and not data[1]:
        added_xml = f"<{prefix}cols>{added_xml}</{prefix}cols>"
    return xml[: data.start()] + added_xml + xml[data.start() :]


def _column_letters(column: int) -> str:
    return Row(0, ()).address(column)[:-1]


def values_as_xlsx(tables: Sequence[Table]) -> tuple[bytes, Sequence[str]]:
    """Return a workbook with the values of these sheets, and its sheet names. XLSX allows fewer names than ODS."""
    file = BytesIO()
    with Workbook(file, {"in_memory": True}) as workbook:
        for table in tables:
            try:
                sheet = workbook.add_worksheet(table.sheet)
            except XlsxInputError:
                sheet = workbook.add_worksheet()
            for top, bottom, column in _merged_ranges(table.rows):
                sheet.merge_range(top - 1, column, bottom - 1, column, "")
            for row in table.rows:
                if row.is_hidden:
                    sheet.set_row(row.line - 1, options={"hidden": True})
                for column, value in enumerate(row.cells):
                    if (text := row.displayed_texts.get(column, value)) and column not in row.merged_columns:
                        if _INTEGER.fullmatch(text):
                            sheet.write_number(row.line - 1, column, int(text))
                        else:
                            sheet.write_string(row.line - 1, column, text)
        names = [sheet.name for sheet in workbook.worksheets()]
    return file.getvalue(), names


def _merged_ranges(rows: Sequence[Row]) -> Iterator[tuple[int, int, int]]:
    """Yield the first row, last row and column of each vertically merged cell."""
    tops: dict[int, int] = {}
    for previous_row, row in zip(rows, (*rows[1:], Row(0, ())), strict=True):
        for column in tops.keys() - set(row.merged_columns):
            yield tops.pop(column), previous_row.line, column
        for column in row.merged_columns:
            tops.setdefault(column, previous_row.line)
