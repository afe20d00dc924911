"""Decode the text files that editors save: UTF-8 with or without a byte order mark (BOM), or UTF-16 with one."""

from codecs import BOM_UTF16_BE, BOM_UTF16_LE
from collections.abc import Iterator
from io import StringIO


def decode_text(data: bytes) -> str:
    """Decode a file's contents and strip the BOM. Raises UnicodeDecodeError."""
    if data.startswith((BOM_UTF16_LE, BOM_UTF16_BE)):
        return data.decode("utf-16")
    # The utf-8-sig codec is imported on first use, which fails if the process is out of file descriptors.
    return data.decode().removeprefix("\ufeff")


def decode_lines(data: bytes) -> Iterator[str]:
    """Return an iterator over a file's lines. Raises UnicodeDecodeError immediately, not during iteration.

    A BOM is stripped from every line, because the file may have been concatenated from several.
    """
    return (line.removeprefix("\ufeff") for line in StringIO(decode_text(data), newline=None))


def error_line_number(error: UnicodeDecodeError) -> int:
    """Return the number of the line on which decoding failed."""
    before = error.object[: error.start]
    return max(before.count(b"\n"), before.count(b"\r")) + 1  # Excel for Mac ends lines with CR alone
