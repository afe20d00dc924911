"""Parse cell values, and normalize text for comparison without case or accents."""

import re
from typing import Final

from es.name_validation import TEXT_CHARS_MAX, clean_text
from es.text_cache import text_cache
from ops.times.calendar_names import fold_case, load_all_languages
from ops.words import word_set
from projections.rooms.domain.name_matching import normalize_name

_NUMBER: Final = re.compile(r"([0-9]{1,6})([.,]0{1,2})?")
_PLACEHOLDERS: Final = frozenset(("", "-", "?", "n/a", "na", "n.a.", "s/d", "nd", "n/d"))
_DITTO_MARKS: Final = frozenset(('"', '""', "''", "“", "”", "〃"))
_NO: Final = _PLACEHOLDERS | {"0", "no", "n", "false", "falso", "nao", "nein", "non"}
_DATE: Final = re.compile(r"\d{4}-\d\d-\d\d|\d{1,2}([./])\d{1,2}\1\d{4}|\d{1,2}[-/. ]{1,2}(?P<month>[^\W\d_]{3,4})\.?")
_SCIENTIFIC: Final = re.compile(r"\d([.,]\d+)?E\+\d+")
_ERROR: Final = re.compile(r"#(?:N/[ADB]|NV|¡?[^\W\d_]{3,}(?:/0)?!|¿?[^\W\d_]{3,}\?|#{2,})|Err:\d{3}")
"""Spreadsheet errors in a CSV file, in any language: `#N/A`, `#¡VALOR!`, `#NAME?`, `#DIV/0!`, `####`, `Err:502`."""


@text_cache
def value_key(value: str) -> str:
    """Return the form in which values and the names of columns are compared and kept."""
    return normalize_name(clean_text(value))[:TEXT_CHARS_MAX].strip()


_MONTHS: Final = word_set(
    "jan ene janv gen gener feb fev fevr febr mar mars marz mrz apr abr avr may mai mag maig jun juin giu jul juil lug "
    "aug ago aout sep sept set oct okt out ott nov dec dic dez des"
)
_LABEL_SEPARATORS: Final = re.compile(r"[,;|\r\n]")


def is_placeholder(text: str) -> bool:
    """Return whether a cell is empty or holds a placeholder such as `N/A`."""
    return text.casefold() in _PLACEHOLDERS


def is_ditto_mark(text: str) -> bool:
    """Return whether a cell stands for the one above it."""
    return text.strip("- ") in _DITTO_MARKS


def means_no(text: str) -> bool:
    """Return whether a cell of a yes/no column means no. Empty cells and placeholders count as no."""
    return normalize_name(text) in _NO


def parse_whole_number(text: str) -> int | None:
    """Parse an integer written as `45`, `45.0` or `45,0`.

    Return None for any other text, including `1.000`, which may mean one thousand.
    """
    number = _NUMBER.fullmatch(text)
    return None if number is None else int(number[1])


@text_cache
def detect_spreadsheet_conversion(text: str) -> str | None:
    """Detect text that a spreadsheet probably converted automatically.

    Return `date` for text like `01-feb` (typed as `1-2`), `short` for scientific notation like `2,00E+03` (typed as
    `2E3`), `error` for the result of a failed formula, and None otherwise.
    """
    if _ERROR.fullmatch(text):
        return "error"
    date = _DATE.fullmatch(text)
    if date is None:
        return "short" if _SCIENTIFIC.fullmatch(text) else None
    month = date["month"]
    return "date" if month is None or (month[1:].islower() and _is_month(month, text)) else None


def _is_month(word: str, text: str) -> bool:
    """Return whether the word in a text such as `01-feb` is a month.

    In less common languages only the exact form that spreadsheets write counts, because `2 pro` may be a real name.
    """
    if normalize_name(word) in _MONTHS:
        return True
    return bool(re.match(r"\d\d[-.]\w", text)) and any(
        language.months.find(fold_case(word)) for language in load_all_languages()
    )


def split_labels(text: str) -> list[str]:
    """Split a cell into labels (room features such as `projector`) at commas, semicolons, `|` and line breaks."""
    labels = [" ".join(clean_text(part).split()) for part in _LABEL_SEPARATORS.split(text)]
    return [label for label in labels if label]
