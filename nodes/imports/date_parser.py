"""Parse dates such as `2026-09-07`, `7.9.2026` or `7 de septiembre de 2026`."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from datetime import date
from typing import Final

from nodes.imports.calendar_names import all_languages, fold, split_words
from nodes.imports.weekdays import TimeParseError

_NUMERIC: Final = re.compile(r"(?:\D+ )?(\d{4}|\d{1,2})(?:[-/.年년] ?)(\d{1,2})(?:[-/.月월] ?)(\d{4}|\d{1,2})[.日일]?")
_WITH_TIME: Final = re.compile(r"(.*\d{4}.*?|\d\d?[-/.]\d\d?[-/.]\d\d),?[T ](\d\d?(?::\d\d| ?[aApP]\.?[mM]).*)")
_MILITARY_RANGE: Final = re.compile(r"\d{3} ?- ?\d{3}")
"""Times such as `1000-1150`, which would otherwise pass for a date with a year."""

_FULL_DATE: Final = re.compile(
    r"(?<![\d./-])(?:20\d\d([-/.])\d\d?\1\d\d?|\d\d?([-/.]) ?\d\d?\2 ?20\d\d|\d\d?/\d\d?/\d\d|\d\d?-[^\W\d]{3}-\d\d"
    r"|\d\d?\D{3,20}20\d\d|\b[^\W\d]{3,12}\.?[ -]\d\d?(?:st|nd|rd|th)?(?:, ?|[ -])20\d\d)(?!\d)"
)
_MONTH: Final = (
    r"(?:jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?|sep(?:t|tember)?|oct(?:ober)?|"
    r"nov(?:ember)?|dec(?:ember)?)"
)
_SPANISH_MONTHS: Final = "enero|febrero|marzo|abril|mayo|junio|julio|agosto|septiembre|octubre|noviembre|diciembre"
_DAY: Final = r"\d\d?(?:st|nd|rd|th)?"
_WITHOUT_YEAR: Final = re.compile(
    rf"(?:[^\W\d]+[.,]* )?(?:{_DAY}[ -]{_MONTH}\.?|{_MONTH}\.? {_DAY}|\d\d? de (?:{_SPANISH_MONTHS}))", re.IGNORECASE
)
_NAMED: Final = re.compile(r"(\D*)(\d{4}|\d\d?)(\D+)(\d{4}|\d\d?)\D*")
_SERIAL: Final = re.compile(r"[4-6]\d{4}(?:[.,]\d+)?|0[.,]\d{3,}")
_FILLERS: Final = frozenset(["-", "de", "del", "d", "of", "st", "nd", "rd", "th", "er", "o"])


def split_time(cell: str) -> tuple[str, str]:
    """Split `2026-09-07 10:00` into its date and its time. The time is empty if the cell does not have both."""
    match = _WITH_TIME.fullmatch(cell) if " " in cell or "T" in cell else None
    if match is None or ":" in match[1] or not re.search(r"\d\D+\d", match[1]) or _MILITARY_RANGE.search(match[1]):
        return cell, ""
    return match[1], match[2]


def is_serial(cell: str) -> bool:
    """Return whether a cell has a date or time as spreadsheets store it: days since 1900, such as `47833.375`."""
    return _SERIAL.fullmatch(cell) is not None


def cells_with_dates(cells: Collection[str], *, needs_year: bool = False) -> set[str]:
    """Return the cells that contain a date, even if the order of its day and month is ambiguous."""
    candidates = {cell: match[0] for cell in cells if len(cell) > 5 and (match := _FULL_DATE.search(cell))}
    dated_cells = set() if needs_year else set(filter(_WITHOUT_YEAR.fullmatch, cells))
    parser = DateParser(candidates.values())
    for cell, text in candidates.items():
        try:
            parser.read(text)
        except TimeParseError as error:
            if error.diagnostic.code != "unclear_date":
                continue
        dated_cells.add(cell)
    return dated_cells


class DateParser:
    """Parse the dates of a table, using all of them to find the order of day and month and the language."""

    def __init__(self, cells: Iterable[str]) -> None:
        texts = {fold(split_time(cell)[0]) for cell in set(cells)}
        numeric_dates = [match for match in map(_NUMERIC.fullmatch, texts) if match and len(match[1]) < 4]
        self._is_day_first = any(int(match[1]) > 12 for match in numeric_dates)
        self._is_month_first = any(int(match[2]) > 12 for match in numeric_dates)
        self._months = _months({word for text in texts if not _NUMERIC.fullmatch(text) and (word := _month_word(text))})
        self._cache: dict[str, date] = {}

    def read(self, cell: str) -> date:
        """Return the date in a cell, or raise `TimeParseError`."""
        if cell not in self._cache:
            year, month, day = self._parts(cell)
            try:
                self._cache[cell] = date(year if year > 99 else 2000 + year, month, day)
            except ValueError:
                raise TimeParseError("no_date", cell) from None
        return self._cache[cell]

    def readings(self, cell: str) -> set[date]:
        """Return the dates that a cell may mean: two if its day and month are ambiguous, and none if it is invalid."""
        with suppress(TimeParseError):
            return {self.read(cell)}
        dates = set()
        for example in ("13/1/2000", "1/13/2000"):
            with suppress(TimeParseError):
                dates.add(DateParser([example, cell]).read(cell))
        return dates

    def _parts(self, cell: str) -> tuple[int, int, int]:
        text = fold(split_time(cell)[0])
        if match := _NUMERIC.fullmatch(text):
            first, second, last = map(int, match.groups())
            if len(match[1]) == 4:
                return first, second, last
            if self._is_day_first == self._is_month_first and first != second:
                raise TimeParseError("unclear_date", cell)
            return (last, second, first) if self._is_day_first else (last, first, second)
        match, months = _NAMED.fullmatch(text), self._months.get(_month_word(text))
        if is_serial(cell):
            raise TimeParseError("serial", cell)
        if _WITHOUT_YEAR.fullmatch(split_time(cell)[0]):
            raise TimeParseError("no_year", cell)
        if match is None or not months:
            raise TimeParseError("no_date", cell)
        if len(months) > 1:
            raise TimeParseError("unclear_date", cell)
        day, year = (match[4], match[2]) if len(match[2]) == 4 else (match[2], match[4])
        return int(year), min(months) + 1, int(day)


def _month_word(text: str) -> str:
    """Return the word between a date's two numbers or, if there is none, the word before them."""
    match = _NAMED.fullmatch(text)
    words = [word for word in split_words(f"{match[1]} {match[3]}") if word not in _FILLERS] if match else []
    return words[-1] if words else ""


def _months(words: set[str]) -> Mapping[str, set[int]]:
    """Return the months that each word may mean in the languages that know the most of the words.

    For example, `listopad` is November in Polish and October in Croatian.
    """
    if not words:
        return {}
    readings = [
        {word: months for word in words if (months := language.months.find(word))} for language in all_languages()
    ]
    best_count = max(map(len, readings))
    best = [reading for reading in readings if len(reading) == best_count]
    return {word: {month for reading in best for month in reading.get(word, ())} for word in words}
