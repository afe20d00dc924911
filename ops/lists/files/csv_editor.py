"""Set cells in a CSV file without changing the rest of its text."""

import re
from codecs import BOM_UTF8, BOM_UTF16_BE, BOM_UTF16_LE
from collections.abc import Iterator, Mapping
from typing import Final

from ops.lists.files.tables import WESTERN, decode_windows_1252

_BOM: Final = "\ufeff"
_ENCODINGS: Final = {BOM_UTF8: "utf-8", BOM_UTF16_LE: "utf-16-le", BOM_UTF16_BE: "utf-16-be"}
_LINE_END: Final = re.compile(r"\r\n|\r|\n")


def edit_csv(data: bytes, separator: str, cells: Mapping[int, Mapping[int, str]]) -> tuple[bytes, bool]:
    """Return the file with `cells` set, by line number and column index, and whether its encoding is unchanged.

    If the encoding cannot hold the new text, the result is UTF-8 with a byte order mark, which spreadsheets need in
    order to recognize it.
    """
    encoding = _detect_encoding(data)
    text = data.decode(encoding)
    parts = [_BOM] if text.startswith(_BOM) else []
    line = 1
    for fields, end in _split_raw_records(text.removeprefix(_BOM), separator):
        lines = 1 + len(_LINE_END.findall("".join(fields)))
        for column, value in cells.get(line, {}).items():
            fields += [""] * (column + 1 - len(fields))
            fields[column] = _quote_field(value, separator)
        parts += separator.join(fields), end
        line += lines
    edited = "".join(parts)
    try:
        encoded_bytes = edited.encode(encoding)
        if encoding != WESTERN or decode_windows_1252(encoded_bytes) is not None:
            return encoded_bytes, True
    except UnicodeEncodeError:
        pass
    return (_BOM + edited).encode(), encoding == "ascii"


def _detect_encoding(data: bytes) -> str:
    for byte_order_mark, encoding in _ENCODINGS.items():
        if data.startswith(byte_order_mark):
            return encoding
    try:
        return "ascii" if data.decode().isascii() else "utf-8"
    except UnicodeDecodeError:
        return WESTERN


def _split_raw_records(text: str, separator: str) -> Iterator[tuple[list[str], str]]:
    """Yield the fields of each record as they are written, including quotes, and its line ending."""
    pattern = re.compile(rf'((?:"[^"]*(?:""[^"]*)*"?)?[^{separator}\r\n]*)({separator}|\r\n|\r|\n|\Z)')
    fields = []
    for field, end in pattern.findall(text):
        fields.append(field)
        if end != separator:
            yield fields, end
            if not end:
                return
            fields = []


def _quote_field(value: str, separator: str) -> str:
    escaped = value.replace('"', '""')
    return f'"{escaped}"' if separator in value or escaped != value else value
