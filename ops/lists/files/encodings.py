"""Decode the text of a table: as Unicode, or in the encoding that the user states.

Spreadsheet programs save CSV files in the local code page without recording which one, and a wrong guess would garble
names. A refusal therefore has samples, from which the user can tell the encoding.
"""

import codecs
import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Final, NamedTuple

from nodes.config.text_encoding import decode_text, error_line_number
from ops.diagnostic import Diagnostic
from ops.lists.files.diagnostics import InvalidImportFile

WINDOWS_1252: Final = "windows-1252"

OFFERED_ENCODINGS: Final = (
    WINDOWS_1252, "macintosh", "cp850", "windows-1250", "windows-1251", "windows-1253", "windows-1254", "windows-1255",
    "windows-1256", "windows-1257", "cp874", "gb18030", "big5", "cp932", "cp949",
)  # fmt: skip
"""The encodings that a refusal suggests. Their names on the pages are in `[lists.encodings]`."""

_CODECS_BY_BOM: Final = {codecs.BOM_UTF8: "utf-8", codecs.BOM_UTF16_LE: "utf-16-le", codecs.BOM_UTF16_BE: "utf-16-be"}

_ESCAPE_CODECS: Final = ("charmap", "idna", "punycode", "raw-unicode-escape", "unicode-escape", "utf-7")
"""Python's codecs that produce text, but in which no program saves a table."""

_NON_ASCII: Final = re.compile(rb"[\x80-\xff]")
_WORD: Final = re.compile(rb"[0-9@-\xff]+")
"""In East Asian encodings, the later bytes of a character can be digits, or any byte from `@` on."""

_SAMPLED_BYTES: Final = 200_000
_SAMPLED_WORDS: Final = 500
_SAMPLE_BYTES_MIN: Final = 3
_SAMPLE_CHARS_MAX: Final = 30


class DecodedText(NamedTuple):
    """A file's text without a byte order mark, and the codec that writes it again."""

    text: str
    codec: str


class UndecodableFile(InvalidImportFile):
    """A text file is not Unicode, and no encoding that can read it was stated.

    `samples` has one word of the file as each offered encoding reads it, for those that can read the whole file.
    """

    def __init__(self, diagnostic: Diagnostic, samples: Mapping[str, str]) -> None:
        super().__init__(diagnostic)
        self.samples = samples


def find_codec(encoding: str) -> str | None:
    """Return Python's name for the encoding of a text file, or None if there is no such encoding."""
    try:
        "".encode(encoding)  # unlike `lookup`, this refuses codecs such as base64
    except LookupError, ValueError:
        return None
    codec = codecs.lookup(encoding).name
    if codec in _ESCAPE_CODECS:
        return None
    # As in browsers, Latin-1 means Windows-1252, which adds characters such as the euro sign.
    return "cp1252" if codec == "iso8859-1" else codec


def decode_table_text(data: bytes, encoding: str | None = None) -> DecodedText:
    """Decode a text file, or raise `InvalidImportFile`.

    The stated `encoding` does not apply to a file that shows itself to be Unicode. Many HTTP clients declare a charset
    regardless of the file, and a nightly job must keep working when its export changes to UTF-8.
    """
    bom_codec = next((codec for bom, codec in _CODECS_BY_BOM.items() if data.startswith(bom)), None)
    codec = find_codec(encoding) if encoding else None
    # ASCII is valid UTF-8, but no sign of it: a copy of such a file must be written in the stated encoding.
    if codec is None or not data.isascii():
        try:
            return DecodedText(decode_text(data), bom_codec or "utf-8")
        except UnicodeDecodeError as error:
            lines = (error_line_number(error),)
        if bom_codec is not None:
            raise InvalidImportFile(Diagnostic("wrong_encoding", (bom_codec.upper(),), lines))
        if not encoding:
            raise UndecodableFile(Diagnostic("not_unicode", (), lines), _read_samples(data))
        if codec is None:
            raise UndecodableFile(Diagnostic("unknown_encoding", (encoding,)), _read_samples(data))
    try:
        return DecodedText(data.decode(codec), codec)
    except UnicodeDecodeError as error:
        diagnostic = Diagnostic("wrong_encoding", (encoding or codec,), (error_line_number(error),))
    raise UndecodableFile(diagnostic, _read_samples(data))


def _read_samples(data: bytes) -> Mapping[str, str]:
    """Return the word on which the encodings differ most, as each of them reads it.

    The first word with an accent would not do: `Ogólna` is the same in Windows-1250 and Windows-1252, unlike `Łódź`.
    """
    encodings = []
    for encoding in OFFERED_ENCODINGS:
        with suppress(UnicodeDecodeError):
            data.decode(encoding)
            encodings.append(encoding)

    def read_word(word: bytes) -> dict[str, str]:
        texts = {encoding: word.decode(encoding, "replace")[:_SAMPLE_CHARS_MAX] for encoding in encodings}
        # A no-break space is not printable, so it would make the right encoding look wrong.
        return {encoding: text.replace("\N{NO-BREAK SPACE}", " ") for encoding, text in texts.items()}

    words = _non_ascii_words(data)
    # A single letter, as in `Ñ-101`, is too short to show which encoding is right.
    words = [word for word in words if len(word) >= _SAMPLE_BYTES_MIN] or words
    return max(map(read_word, words), key=lambda samples: len(set(samples.values())), default={})


def _non_ascii_words(data: bytes) -> list[bytes]:
    """Return a file's first different words that are not ASCII."""
    first = _NON_ASCII.search(data)
    if first is None:
        return []
    start = max(0, first.start() - _SAMPLE_CHARS_MAX // 2)  # includes the beginning of the first word
    words = dict.fromkeys(_WORD.findall(data, start, start + _SAMPLED_BYTES))
    return [word for word in words if not word.isascii()][:_SAMPLED_WORDS]
