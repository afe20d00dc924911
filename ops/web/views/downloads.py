"""Serve tables as CSV and XLSX downloads."""

from collections.abc import Iterable, Sequence
from io import StringIO
from typing import Any, Final
from urllib.parse import quote

from starlette.responses import Response

from ops.text.output_formats import CSV, XLSX, write_csv
from ops.text.workbook import NamedSheet, build_workbook

EXPORTS: Final = (CSV, XLSX)
XLSX_MEDIA_TYPE: Final = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"


def table_download_response(
    name: str,
    path: str,
    headings: Sequence[str],
    rows: Iterable[Sequence[Any]],
    further_sheets: Iterable[NamedSheet] = (),
) -> Response:
    """Return a table as a download, in the format given by the suffix of `path`. CSV has no `further_sheets`."""
    kind = path.rpartition(".")[2]
    if kind != CSV:
        return attachment_response(f"{name}.{kind}", build_workbook(headings, rows, further_sheets), XLSX_MEDIA_TYPE)
    file = StringIO("\ufeff")  # the byte order mark makes spreadsheet applications read the file as UTF-8
    file.seek(0, 2)
    write_csv(file, headings, rows)
    return attachment_response(f"{name}.{kind}", file.getvalue(), "text/csv")


def attachment_response(name: str, content: str | bytes, media_type: str) -> Response:
    """Return a response that downloads `content` under the file name `name`."""
    headers = {"Content-Disposition": f"attachment; filename*=UTF-8''{quote(name, safe='')}"}
    return Response(content, media_type=media_type, headers=headers)
