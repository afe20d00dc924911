"""Build small XLSX and ODS files for import tests."""

from collections.abc import Callable, Sequence
from io import BytesIO
from typing import Any
from zipfile import ZipFile

from xlsxwriter import Workbook


def workbook(
    *sheets: Sequence[Sequence[object]], names: str = "", change: Callable[[Any, Any], object] | None = None
) -> bytes:
    """Return an XLSX file. `names` are comma-separated sheet names; `change(book, first_sheet)` runs before saving."""
    file = BytesIO()
    book = Workbook(file)
    for number, rows in enumerate(sheets, 1):
        sheet = book.add_worksheet(names.split(",")[number - 1] if names else f"Hoja{number}")
        for row_index, row in enumerate(rows):
            sheet.write_row(row_index, 0, row)
    if change is not None:
        change(book, book.worksheets()[0])
    book.close()
    return file.getvalue()


def open_document(*rows: Sequence[str]) -> bytes:
    """Return an ODS file with one sheet. The cell `A|3` is merged over three rows; `=` is an uncalculated formula."""
    namespaces = "".join(
        f' xmlns:{name}="urn:oasis:names:tc:opendocument:xmlns:{name}:1.0"' for name in ("office", "table", "text")
    )
    body = "".join(f"<table:table-row>{''.join(map(_open_document_cell, row))}</table:table-row>" for row in rows)
    sheet = f'<table:table table:name="Hoja1">{body}</table:table>'
    file = BytesIO()
    with ZipFile(file, "w") as book:
        book.writestr("mimetype", "application/vnd.oasis.opendocument.spreadsheet")
        book.writestr("META-INF/manifest.xml", "<manifest/>")
        book.writestr(
            "content.xml",
            f"<office:document-content{namespaces}><office:body><office:spreadsheet>{sheet}</office:spreadsheet>"
            "</office:body></office:document-content>",
        )
    return file.getvalue()


def _open_document_cell(cell: str) -> str:
    if cell == "":
        return "<table:covered-table-cell/>"
    if cell == "=":
        return '<table:table-cell table:formula="of:=1+1"/>'
    text, _, rows = cell.partition("|")
    span_attribute = f' table:number-rows-spanned="{rows}"' if rows else ""
    return f'<table:table-cell office:value-type="string"{span_attribute}><text:p>{text}</text:p></table:table-cell>'
