"""Parse the term weeks of a row, from a weeks column or from dates."""

from __future__ import annotations

import re
from collections.abc import Sequence
from datetime import date
from typing import Final

from es.name_validation import plain
from nodes.imports.cells import says_nothing
from nodes.imports.columns import cell_at
from nodes.imports.files.tables import Row
from nodes.imports.table_detection import DetectedTable
from nodes.imports.weekdays import AmbiguousText
from nodes.imports.wish_columns import DATES, WEEKS
from projections.rooms.domain.limits import WEEK_TEXTS_MAX, WEEKS_MAX
from projections.rooms.domain.meeting_times import Weeks, runs, week_set

_DASHES: Final = re.compile("[\u2010-\u2015\u2212]")
_WORDS: Final = re.compile(r"\b(?:weeks?|semanas?|wochen?|kw|semaines?|settiman[ae]|setman(?:a|es))\b\.?")
_RANGE: Final = re.compile(r"(\d{1,2})(?: ?(?:-|a|to|bis|au) ?(\d{1,2}))?")
_SEPARATORS: Final = re.compile(r" ?(?:[,;/+&]|\b(?:y|e|and|und|et|i)\b) ?")
_DATE: Final = re.compile(r"(\d{4}|\d{1,2})([-/.])(\d{1,2})\2(\d{4}|\d{2})(?:[T ].*)?")
_DAYS_A_WEEK: Final = 7


class RowWeeksParser:
    """Parse the term weeks of a table's rows.

    Date columns are used only if the term's `first_day` is given. The week that contains it is week 1.
    """

    def __init__(self, listing: DetectedTable, first_day: date | None) -> None:
        self._columns = listing.places(WEEKS)
        self._dates = listing.places(DATES) if first_day else ()
        self._monday = first_day.toordinal() - first_day.weekday() if first_day else 0
        cells = {cell_at(row, index) for row in listing.rows for index in self._dates}
        written = [match for match in map(_DATE.fullmatch, cells) if match and len(match[1]) < 4]
        self._is_day_first = any(int(match[1]) > 12 for match in written)
        self._is_month_first = any(int(match[3]) > 12 for match in written)

    def weeks(self, row: Row) -> Weeks:
        """Return a row's weeks as a bit set (0 means every week), or raise `AmbiguousText`."""
        weeks: Weeks = 0
        for index in self._columns:
            if not says_nothing(cell := cell_at(row, index)):
                weeks |= _weeks_in(cell)
        days = [self._week(cell) for index in self._dates if not says_nothing(cell := cell_at(row, index))]
        if days:
            weeks |= week_set(range(min(days), max(days) + 1))
        if len(runs(weeks)) > WEEK_TEXTS_MAX:
            raise AmbiguousText("many_weeks", str(WEEK_TEXTS_MAX))
        return weeks

    def _week(self, cell: str) -> int:
        """Return the number of the term week that contains a date, or raise `AmbiguousText`."""
        day = self._day(cell)
        number = 1 + (day.toordinal() - self._monday) // _DAYS_A_WEEK
        if not 1 <= number <= WEEKS_MAX:
            raise AmbiguousText("not_in_term", cell)
        return number

    def _day(self, cell: str) -> date:
        match = _DATE.fullmatch(cell)
        if match is None:
            raise AmbiguousText("no_date", cell)
        first, second, last = (int(match[part]) for part in (1, 3, 4))
        if len(match[1]) == 4:
            year, month, day = first, second, last
        elif self._is_day_first == self._is_month_first:
            raise AmbiguousText("unclear_date", cell)
        else:
            day, month = (first, second) if self._is_day_first else (second, first)
            year = last if last > 99 else 2000 + last
        try:
            return date(year, month, day)
        except ValueError:
            raise AmbiguousText("no_date", cell) from None


def _weeks_in(cell: str) -> Weeks:
    """Parse weeks such as `1-7`, `1,3,5` or `Semanas 1 a 7 y 9`, or raise `AmbiguousText`."""
    text = _WORDS.sub("", _DASHES.sub("-", plain(cell))).strip()
    numbers: list[int] = []
    for part in _SEPARATORS.split(text):
        run = _RANGE.fullmatch(part.strip())
        span: Sequence[int] = range(int(run[1]), int(run[2] or run[1]) + 1) if run else ()
        if not span or not 1 <= span[0] <= span[-1] <= WEEKS_MAX:
            raise AmbiguousText("no_weeks", cell)
        numbers += span
    return week_set(numbers)
