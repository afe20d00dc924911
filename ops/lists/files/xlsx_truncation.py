"""Shorten the sheets of an XLSX file, because the spreadsheet library always loads a whole sheet."""

import re
from io import BytesIO
from shutil import copyfileobj
from typing import IO, Final
from zipfile import ZipFile

from ops.lists.files.sheet_xml import is_xlsx, xlsx_sheet_files

_ROW_END: Final = re.compile(rb"</(\w+:|)row>")
_CHUNK_BYTES: Final = 1 << 20


def truncate_sheets(data: bytes, rows_max: int) -> tuple[bytes, set[str]] | None:
    """Return a copy with at most `rows_max` rows per sheet, and the names of the shortened sheets.

    Return None if no sheet is that long, or if the file is not XLSX.
    """
    if not is_xlsx(data):
        return None
    archive = ZipFile(BytesIO(data))
    row_ends: dict[str, tuple[int, bytes]] = {}
    names = set()
    for name, file in xlsx_sheet_files(archive):
        with archive.open(file) as source:
            if row_end := _find_row_end(source, rows_max):
                row_ends[file] = row_end
                names.add(name)
    if not row_ends:
        return None
    result = BytesIO()
    with ZipFile(result, "w") as copy:
        for file in dict.fromkeys(archive.namelist()):
            with archive.open(file) as source, copy.open(file, "w") as target:
                if file in row_ends:
                    size, prefix = row_ends[file]
                    target.write(source.read(size))
                    target.write(b"</%ssheetData></%sworksheet>" % (prefix, prefix))
                else:
                    copyfileobj(source, target)
    return result.getvalue(), names


def _find_row_end(xml: IO[bytes], row_number: int) -> tuple[int, bytes] | None:
    """Return the offset at which a row ends and the sheet's namespace prefix, or None if there are fewer rows."""
    offset, row_count, incomplete_tag = 0, 0, b""
    while chunk := xml.read(_CHUNK_BYTES):
        complete, bracket, incomplete_tag = (incomplete_tag + chunk).rpartition(b">")
        for match in _ROW_END.finditer(complete + bracket):
            row_count += 1
            if row_count == row_number:
                return offset + match.end(), match[1]
        offset += len(complete) + len(bracket)
    return None
