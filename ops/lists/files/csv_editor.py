"""Set cells in a CSV file without changing the rest of its text."""

import re
from collections.abc import Iterator, Mapping
from typing import Final

_BOM: Final = "\ufeff"
_LINE_END: Final = re.compile(r"\r\n|\r|\n")


def edit_csv(data: bytes, codec: str, separator: str, cells: Mapping[int, Mapping[int, str]]) -> tuple[bytes, bool]:
    """Return the file with `cells` set, by line number and column index, and whether its encoding is unchanged.

    If the encoding cannot hold the new text, or an ASCII file stops being one, the result is UTF-8 with a byte order
    mark, which spreadsheets need in order to recognize it.
    """
    text = data.decode(codec)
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
    if codec == "utf-8" and data.isascii() and not edited.isascii():
        return (_BOM + edited).encode(), True
    try:
        return edited.encode(codec), True
    except UnicodeEncodeError:
        return (_BOM + edited).encode(), False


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
