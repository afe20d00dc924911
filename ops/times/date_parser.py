"""Parse dates such as `2026-09-07`, `7.9.2026`, `7 de septiembre de 2026` or `Friday, Nov. 06`."""

import re
from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import date, timedelta
from typing import Final

from es.text_cache import text_cache
from ops.times.calendar_names import fold_case, load_all_languages, split_words
from ops.times.weekdays import TimeParseError
from projections.rooms.domain.real_week import real_weekday

_NUMERIC: Final = re.compile(r"(?:\D+ )?(\d{4}|\d{1,2})(?:[-/.年년] ?)(\d{1,2})(?:[-/.月월] ?)(\d{4}|\d{1,2})[.日일]?")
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
_WITH_TIME: Final = re.compile(
    rf"(.*\d{{4}}.*?|\d\d?[-/.]\d\d?[-/.]\d\d|(?i:{_WITHOUT_YEAR.pattern})),?[T ]"
    r"((?:\d\d?(?::\d\d| ?[aApP]\.?[mM])|(?i:noon)).*)"
)
_NAMED: Final = re.compile(r"(\D*)(\d{4}|\d\d?)(\D+)(\d{4}|\d\d?)\D*")
_SERIAL: Final = re.compile(r"[4-6]\d{4}(?:[.,]\d+)?|0[.,]\d{3,}")
_FILLERS: Final = frozenset(["-", "de", "del", "d", "of", "st", "nd", "rd", "th", "er", "o"])
_NUMERIC_WITHOUT_YEAR: Final = re.compile(r"((?:\D+ )?\d\d?[/.]\d\d?)\.?")
_NAMED_WITHOUT_YEAR: Final = re.compile(r"(?:\D*[^\d-])?\d\d?\D*")
"""A day and the name of a month. `Nov-26` is not one: spreadsheets write a month and its year that way."""

_DAY_OR_YEAR: Final = re.compile(r"\D+ \d\d? ?- ?\d\d")
"""`Oct 12-26`, which is more likely a range of days than October 12, 2026."""

_MONTH_FIRST: Final = re.compile(r"\D+(\d\d?)(?:st|nd|rd|th)?\W+(\d\d?)\D*")
_DAYS_MAX: Final = 31

_RANGE_SEPARATOR: Final = re.compile(r"\.\.+|[-\u2010-\u2015\u2212]|\b(?:to|through|until|al?|hasta|bis|au)\b", re.I)
_OPEN_RANGE: Final = re.compile(
    r"\b(?:from|since|start(?:s|ing)?|begin(?:s|ning)?|after|onwards?|until|till|through|thru|end(?:s|ing)|before|"
    r"except|desde|partir|hasta|excepto|salvo|ab|bis|depuis|jusqu)\b|(?:[-\u2010-\u2015]|\.\.)$",
    re.IGNORECASE,
)
_RANGE_CHARS_MAX: Final = 100
_SOME_YEAR: Final = 2000


def split_date_and_time(cell: str) -> tuple[str, str]:
    """Split `2026-09-07 10:00` into its date and its time. The time is empty if the cell does not have both."""
    match = _WITH_TIME.fullmatch(cell) if " " in cell or "T" in cell else None
    if match is None or ":" in match[1] or _MILITARY_RANGE.search(match[1]):
        return cell, ""
    is_date = re.search(r"\d\D+\d", match[1]) or _WITHOUT_YEAR.fullmatch(match[1])
    return (match[1], match[2]) if is_date else (cell, "")


@text_cache
def split_date_range(cell: str) -> Sequence[str]:
    """Split `13/10/2026 - 05/11/2026` into its first and last day. Any other cell is returned alone."""
    if len(cell) <= _RANGE_CHARS_MAX:
        for separator in _RANGE_SEPARATOR.finditer(cell):
            days = cell[: separator.start()].strip(), cell[separator.end() :].strip()
            if all(map(_looks_like_date, days)):
                return days
    return (cell,)


def is_open_range(cell: str) -> bool:
    """Return whether a cell's date limits a period, as in `until Oct 13`, instead of naming the day of a meeting."""
    return _OPEN_RANGE.search(split_date_and_time(cell)[0]) is not None


def _looks_like_date(cell: str) -> bool:
    text = _with_placeholder_year(fold_case(cell))
    if _NUMERIC.fullmatch(text):
        return True
    word = _find_month_word(text)
    return bool(word) and any(language.months.find(word) for language in load_all_languages())


def _with_placeholder_year(text: str) -> str:
    """Add a year to a date that has none, so that the patterns of complete dates match it."""
    if match := _NUMERIC_WITHOUT_YEAR.fullmatch(text):
        return f"{match[1]}/{_SOME_YEAR}"
    if _NAMED_WITHOUT_YEAR.fullmatch(text) and any(map(str.isalpha, text)):
        return f"{text} {_SOME_YEAR}"
    return text


def is_serial_date(cell: str) -> bool:
    """Return whether a cell has a date or time as spreadsheets store it: days since 1900, such as `47833.375`."""
    return _SERIAL.fullmatch(cell) is not None


def cells_with_dates(cells: Collection[str], *, needs_year: bool = False) -> set[str]:
    """Return the cells that contain a date, even if the order of its day and month is ambiguous."""
    candidates = {}
    for cell in cells:
        if len(cell) > 5 and (match := _FULL_DATE.search(cell)):
            candidates[cell] = match[0]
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
    """Parse the dates of a table, using all of them to find the order of day and month and the language.

    A date without a year gets the year that puts it closest to `midterm`, a day in the middle of the term.
    """

    def __init__(self, cells: Iterable[str], midterm: date | None = None) -> None:
        self._middle_of_term = midterm
        texts = {_with_placeholder_year(fold_case(split_date_and_time(cell)[0])) for cell in set(cells)}
        numeric_dates = [match for match in map(_NUMERIC.fullmatch, texts) if match and len(match[1]) < 4]
        self._is_day_first = any(int(match[1]) > 12 for match in numeric_dates)
        self._is_month_first = any(int(match[2]) > 12 for match in numeric_dates)
        month_words = [_find_month_word(text) for text in texts if not _NUMERIC.fullmatch(text)]
        self._months_by_word = _possible_months({word for word in month_words if word})
        self._short_years = _find_short_years(texts)
        self._cache: dict[str, date] = {}

    def read(self, cell: str) -> date:
        """Return the date in a cell, or raise `TimeParseError`."""
        if cell not in self._cache:
            text = fold_case(split_date_and_time(cell)[0])
            complete_text = _with_placeholder_year(text)
            year, month, day = self._parse_year_month_day(complete_text, cell)
            try:
                result = date(year if year > 99 else 2000 + year, month, day)
            except ValueError:
                raise TimeParseError("no_date", cell) from None
            self._cache[cell] = result if complete_text == text else self._with_term_year(result, complete_text, cell)
        return self._cache[cell]

    def _with_term_year(self, day: date, text: str, cell: str) -> date:
        """Move a date that had no year into the term's year, or raise `TimeParseError`."""
        if (midterm := self._middle_of_term) is None:
            raise TimeParseError("no_year", cell)
        days_into_month = timedelta(day.day - 1)
        years = range(midterm.year - 1, midterm.year + 2)
        year = min(years, key=lambda year: abs(date(year, day.month, 1) + days_into_month - midterm))
        try:
            day = day.replace(year=year)
        except ValueError:  # February 29
            raise TimeParseError("no_date", cell) from None
        # Only the weekday can reveal that the list was written for another year.
        words = set(split_words(text)) - _FILLERS - {_find_month_word(text)}
        weekdays = {
            number for word in words for language in load_all_languages() for number in language.days.find(word)
        }
        if weekdays and real_weekday(day) not in weekdays:
            raise TimeParseError("other_year", cell, str(year))
        return day

    def possible_dates(self, cell: str) -> set[date]:
        """Return the dates that a cell may mean: two if its day and month are ambiguous, and none if it is invalid."""
        with suppress(TimeParseError):
            return {self.read(cell)}
        dates = set()
        for example in ("13/1/2000", "1/13/2000"):
            with suppress(TimeParseError):
                dates.add(DateParser([example, cell]).read(cell))
        return dates

    def _parse_year_month_day(self, text: str, cell: str) -> tuple[int, int, int]:
        if match := _NUMERIC.fullmatch(text):
            first, second, last = map(int, match.groups())
            if len(match[1]) == 4:
                return first, second, last
            if self._is_day_first == self._is_month_first and first != second:
                raise TimeParseError("unclear_date", cell)
            return (last, second, first) if self._is_day_first else (last, first, second)
        match = _NAMED.fullmatch(text)
        months = self._months_by_word.get(_find_month_word(text))
        if is_serial_date(cell):
            raise TimeParseError("serial", cell)
        if match is not None and self._may_list_days(match):
            raise TimeParseError("several_dates", cell)
        if match is None or not months or _DAY_OR_YEAR.fullmatch(text):
            raise TimeParseError("no_date", cell)
        if len(months) > 1:
            raise TimeParseError("unclear_date", cell)
        day, year = (match[4], match[2]) if len(match[2]) == 4 else (match[2], match[4])
        return int(year), min(months) + 1, int(day)

    def _may_list_days(self, match: re.Match[str]) -> bool:
        """Return whether both numbers of a named date may be days, as in `12 Oct, 26 Oct` or `Oct 12, 26`."""
        if len(match[2]) == 4 or len(match[4]) == 4 or _DAY_OR_YEAR.fullmatch(match[0]):
            return False
        before = match[1]
        between = match[3]
        after = match.string[match.end(4) :]
        if not _words(between):
            return _has_month(before) and int(match[4]) not in self._short_years
        word = _find_month_word(match[0])
        # `mar` before a date may also be a Tuesday, but no month follows a comma in one date.
        is_second_month = _has_month(before) and (not _has_weekday(before) or between.startswith((",", ";")))
        return is_second_month or word in split_words(after) or (_has_month(after) and not _has_weekday(after))


def _find_short_years(texts: Collection[str]) -> set[int]:
    """Return the last numbers of texts such as `Oct 12, 26` that the table shows to be years."""
    counts = Counter[int]()
    years = set()
    for match in filter(None, map(_MONTH_FIRST.fullmatch, texts)):
        day = int(match[1])
        number = int(match[2])
        counts[number] += 1
        if number <= day or number > _DAYS_MAX:  # a list of days ascends
            years.add(number)
    return years | {number for number, count in counts.items() if count > 2 and 2 * count > len(texts)}


def _has_month(text: str) -> bool:
    return any(language.months.find(word) for word in _words(text) for language in load_all_languages())


def _has_weekday(text: str) -> bool:
    return any(language.days.find(word) for word in _words(text) for language in load_all_languages())


def _words(text: str) -> list[str]:
    return [word for word in split_words(text) if word not in _FILLERS]


def _find_month_word(text: str) -> str:
    """Return the word between a date's two numbers or, if there is none, the word before them."""
    match = _NAMED.fullmatch(text)
    words = _words(f"{match[1]} {match[3]}") if match else []
    return words[-1] if words else ""


def _possible_months(words: set[str]) -> Mapping[str, set[int]]:
    """Return the months that each word may mean in the languages that know the most of the words.

    For example, `listopad` is November in Polish and October in Croatian.
    """
    if not words:
        return {}
    readings = []
    for language in load_all_languages():
        found = {word: language.months.find(word) for word in words}
        readings.append({word: months for word, months in found.items() if months})
    best_count = max(map(len, readings))
    best = [reading for reading in readings if len(reading) == best_count]
    months_by_word = {word: set[int]() for word in words}
    for reading in best:
        for word, months in reading.items():
            months_by_word[word].update(months)
    return months_by_word
