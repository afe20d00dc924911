"""Small files in the shapes in which people keep lists."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from io import BytesIO
from typing import Any
from zipfile import ZipFile

from xlsxwriter import Workbook


def workbook(
    *sheets: Sequence[Sequence[object]], names: str = "", change: Callable[[Any, Any], object] | None = None
) -> bytes:
    """An XLSX file; `names` are those of its sheets, with commas between, and `change` gets the workbook and its first
    sheet before it is saved."""
    file = BytesIO()
    book = Workbook(file)
    for number, rows in enumerate(sheets, 1):
        sheet = book.add_worksheet(names.split(",")[number - 1] if names else f"Hoja{number}")
        for place, row in enumerate(rows):
            sheet.write_row(place, 0, row)
    if change is not None:
        change(book, book.worksheets()[0])
    book.close()
    return file.getvalue()


def open_document(*rows: Sequence[str]) -> bytes:
    """An ODS file with one sheet. A cell such as `A|3` is merged over three rows, and `=` is a formula that no
    spreadsheet has calculated."""
    names = "".join(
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
            f"<office:document-content{names}><office:body><office:spreadsheet>{sheet}</office:spreadsheet>"
            "</office:body></office:document-content>",
        )
    return file.getvalue()


def _open_document_cell(cell: str) -> str:
    if cell == "":
        return "<table:covered-table-cell/>"
    if cell == "=":
        return '<table:table-cell table:formula="of:=1+1"/>'
    text, _, rows = cell.partition("|")
    merged = f' table:number-rows-spanned="{rows}"' if rows else ""
    return f'<table:table-cell office:value-type="string"{merged}><text:p>{text}</text:p></table:table-cell>'
