"""Read the dates of a table's rows, from date columns and from times such as `2026-09-07 10:00`."""

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import date, timedelta
from functools import cached_property
from typing import Final

from ops.lists.files.tables import Row
from ops.lists.request_rows import DATES, GROUP, PROGRAM, SECTIONS
from ops.lists.tables.cells import is_placeholder
from ops.lists.tables.columns import FROM, HOURS, UNTIL, cache_by_cells, cell_at, cells_at, field_for_title
from ops.lists.tables.table_detection import DetectedTable
from ops.times.date_parser import DateParser, is_open_range, split_date_and_time, split_date_range
from ops.times.weekdays import TimeParseError
from projections.rooms.domain.real_week import real_weekday
from projections.rooms.domain.term_calendar import TermCalendar

_MONTHS: Final = 12
_DAY_AND_MONTH: Final = re.compile(r"(\d\d?)[-/.](\d\d?)(?:[-/.]\d{0,4})?")

_HALF_A_TERM: Final = timedelta(weeks=13)
"""The distance from the first day to the middle of a term whose last day is unknown."""


class RowDates:
    """The dates of a table's rows. `indexes` are the columns that have any.

    Dates without a year need the term's `calendar` or `first_day`.
    """

    def __init__(
        self, table: DetectedTable, first_day: date | None = None, calendar: TermCalendar | None = None
    ) -> None:
        self._table = table
        self._calendar = calendar
        self._date_columns = sorted((*table.column_indexes(DATES), *table.extra_column_indexes(DATES)))
        self._time_columns = [
            index
            for index in table.column_indexes(HOURS, FROM, UNTIL)
            if any(map(_has_date_and_time, table.distinct_cells(index)))
        ]
        self.indexes = [*self._date_columns, *self._time_columns]
        self.cells = cache_by_cells(self.indexes, self._date_cells)
        self.dates = cache_by_cells(self.indexes, self._parse)
        cells = [
            day
            for index in self._date_columns
            for cell in table.distinct_cells(index)
            for day in split_date_range(cell)
        ]
        for index in self._time_columns:
            cells += filter(_has_date_and_time, table.distinct_cells(index))
        if calendar is not None:
            self._parser = DateParser(cells, calendar.middle)
        else:
            self._parser = DateParser(cells, first_day and first_day + _HALF_A_TERM)

    @property
    def has_date_per_row(self) -> bool:
        """Whether the table has a place for the date of a meeting, rather than for a course's first or last day."""
        if len(self._date_columns) != 1:
            return not self._date_columns and bool(self._time_columns)
        words = self._table.columns[self._date_columns[0]].title.replace("_", " ").split()
        return not any(field_for_title(word, SECTIONS) in (FROM, UNTIL) for word in words)

    def single_date(self, row: Row) -> date | None:
        """Return the date of a row that has exactly one, and a valid one."""
        with suppress(TimeParseError):
            if len(dates := self.dates(row)) == 1:
                return next(iter(dates))
        return None

    def possible_weekdays(self, row: Row) -> set[int]:
        return {real_weekday(day) for cell in self.cells(row) for day in self._parser.possible_dates(cell)}

    def lists_single_meetings(self) -> bool:
        """Return whether most sections with a single date per row have only one such row, as exams do."""
        names = self._table.column_indexes(PROGRAM, GROUP)
        days: dict[tuple[str, ...], set[str]] = {}
        for row in self._table.rows if self.indexes else ():
            if self.is_single_day(row):
                section = tuple(cell_at(row, index) for index in names)
                days.setdefault(section, set()).add(split_date_and_time(self.cells(row)[0])[0])
        return 2 * sum(len(section_days) <= 2 for section_days in days.values()) > len(days)

    def is_single_day(self, row: Row) -> bool:
        """Return whether a row is for one day, even if its date is ambiguous."""
        cells = self.cells(row)
        return len({split_date_and_time(cell)[0] for cell in cells}) == 1 and (len(cells) > 1 or self.has_date_per_row)

    def _date_cells(self, row: Row) -> Sequence[str]:
        cells = [cell for cell in cells_at(row, self._date_columns) if not is_placeholder(cell)]
        days = [day for cell in cells for day in split_date_range(cell)]
        return days + [cell for cell in cells_at(row, self._time_columns) if _has_date_and_time(cell)]

    def _parse(self, row: Row) -> Mapping[date, str]:
        """Return a row's dates, each with its cell, or raise `TimeParseError`."""
        if row.cell_types and self._has_swapped_cells:
            for day in self._converted_dates(row):
                if day.day != day.month:
                    raise TimeParseError("swapped_date", str(day), str(_swap_day_and_month(day)))
        for index in self._date_columns:
            days = split_date_range(cell := cell_at(row, index))
            if days[1:] and self._parser.read(days[1]) < self._parser.read(days[0]):
                raise TimeParseError("reversed_dates", cell)
        cells = self.cells(row)
        dates = {self._parser.read(cell): cell for cell in cells}
        if len(cells) == 1 and is_open_range(cells[0]):
            raise TimeParseError("open_range", cells[0])
        return dates

    @cached_property
    def _has_swapped_cells(self) -> bool:
        """Whether a spreadsheet that expected day and month in the other order has converted some of the dates.

        It converts only those whose day could be a month, and leaves the others as text.
        """
        converted = [day for row in self._table.rows for day in self._converted_dates(row)]
        if not converted or any(day.day > _MONTHS for day in converted):
            return False
        texts = set[str]()
        for row in self._table.rows:
            texts.update(cell_at(row, index) for index in self.indexes if row.cell_types.get(index) != "date")
        matches = [match for match in map(_DAY_AND_MONTH.fullmatch, map(_without_time, texts)) if match]
        if not matches or any(max(int(match[1]), int(match[2])) <= _MONTHS for match in matches):
            return False
        term = self._calendar
        if term is None:
            return True
        # Someone may have typed one date as text, beside cells that are right.
        return sum(_swap_day_and_month(day) in term for day in converted) >= sum(day in term for day in converted)

    def _converted_dates(self, row: Row) -> list[date]:
        """Return the dates in those of a row's cells that a spreadsheet stores as dates."""
        days = []
        for index in self.indexes:
            if row.cell_types.get(index) == "date":
                with suppress(ValueError):  # a meaning may have replaced the text
                    days.append(date.fromisoformat(cell_at(row, index)[:10]))
        return days


def _swap_day_and_month(day: date) -> date:
    return day.replace(month=day.day, day=day.month)


def _without_time(cell: str) -> str:
    day, _ = split_date_and_time(cell)
    return day


def _has_date_and_time(cell: str) -> bool:
    _, time = split_date_and_time(cell)
    return bool(time)
