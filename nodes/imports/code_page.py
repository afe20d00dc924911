"""Decode text files that are not UTF-8.

Spreadsheet programs save CSV files in the local code page, and the file does not record which one was used.
"""

from __future__ import annotations

import re
from typing import Final

WESTERN: Final = "cp1252"
"""Windows-1252, the code page of Western Europe and the Americas."""

_CONFIDENCE_RATIO_MIN: Final = 0.85
"""The minimum ratio of chardet's confidence in Windows-1252 to its confidence in the best candidate.

A higher value rejects three-row Spanish files; a lower one misreads Croatian and Lithuanian files.
"""

_OTHER_CODE_PAGES: Final = (
    "cp1250", "cp1251", "cp1253", "cp1254", "cp1255", "cp1256", "cp1257", "cp874", "gb18030", "big5", "cp932", "cp949",
    "mac-roman", "cp850",
)  # fmt: skip
_SAFE_CHARACTERS: Final = re.compile(
    r"(?<![^\x00-\x7f])"
    r"(?:[áéíóúüöäßçÁÉÍÓÚÜÖÄÇ‘’“”–—·«»°´]|(?<=m)²|[ñÑ](?=[aeiouAEIOUáéíóúÁÉÍÓÚ])|[ºª](?![a-z]))"
    r"(?![^\x00-\x7fáéíóúÁÉÍÓÚ])"
)
"""Non-ASCII characters that are safe to read as Windows-1252.

The Central European code page either encodes them identically or uses the same bytes for letters that do not occur in
these positions. Runs of such characters do not match, because they may be Greek or Chinese.
"""


_FOREIGN: Final = re.compile(
    r"[£¥¯¢¤¦¬][^\W\d_]|[^\W\d_]{2}[£¥¿¹²³ºª][^\W\d_]|[a-zà-ÿ][ŒŸ]|[a-z][aeiou]º|\bª[a-z]|"
    r"[ãÃ](?![eiosEIOS\W\d_]|$)|þ(?![aeiouyáéíóúýöærvj])|[aeiou]þ[aeiou]"
)
"""Character sequences that occur in no Western language but that chardet misses in short files.

Examples: `£ódŸ`, `Braºov`, `Bacãu`, `Güneþ`.
"""


def decoded_as_western(data: bytes) -> str | None:
    """Decode `data` as Windows-1252, or return None if another code page is more likely.

    For example, bytes that decode to `£ódŸ` were written as `Łódź`.
    """
    try:
        text = data.decode(WESTERN)
    except UnicodeDecodeError:
        return None
    if _FOREIGN.search(text):
        return None
    if _SAFE_CHARACTERS.sub("", text).isascii():
        return text
    from chardet import detect_all

    found = detect_all(data, ignore_threshold=True, include_encodings=(WESTERN, *_OTHER_CODE_PAGES), compat_names=False)
    confidence = {guess["encoding"]: guess["confidence"] for guess in found}
    return text if confidence.get(WESTERN, 0) >= _CONFIDENCE_RATIO_MIN * max(confidence.values()) else None
