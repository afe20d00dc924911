"""Convert the numbers in a column of weeks to weeks of the term.

A cell that says `KW` or `CW` has calendar weeks. Plain numbers count what the user chooses, or else what the column's
title says, or else weeks of the term. In the last case they may be doubtful.
"""

from calendar import MONDAY
from collections import Counter
from datetime import date
from functools import cache, cached_property
from typing import Final, NamedTuple

from ops.diagnostic import Diagnostic
from ops.lists.files.tables import Row
from ops.lists.list_options import ListOptions
from ops.lists.request_rows import SECTIONS, WEEKS
from ops.lists.tables.cells import is_placeholder
from ops.lists.tables.columns import FROM, IGNORED, UNTIL, column_cells, field_for_title, truncate_for_message
from ops.lists.tables.table_detection import DetectedTable
from ops.lists.times.week_numbering import CALENDAR_WEEKS, TEACHING_WEEKS, TERM_WEEKS
from ops.times.teaching_weeks import recess_names, recess_weeks, to_term_week
from ops.times.week_parser import WeekNumbers, find_week_numbers, names_calendar_weeks, parse_week_numbers
from ops.times.weekdays import TimeParseError
from ops.words import words_in
from projections.rooms.domain.limits import WEEKS_MAX
from projections.rooms.domain.meeting_times import Weeks, week_mask, week_ranges
from projections.rooms.domain.real_week import iso_week, next_weekday
from projections.rooms.domain.requested_dates import week_numbering_calendar
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar

_HALF_A_YEAR: Final = 26
_OVERRUN_MAX: Final = 2
"""A list that counts the term's weeks may include this many more, such as the weeks of exams."""


class ListedWeeks(NamedTuple):
    """The weeks of the term that a cell means. `begins_early` is true if it also has weeks before the first."""

    weeks: Weeks = 0
    begins_early: bool = False
    is_calendar: bool = False


def detect_calendar_weeks(table: DetectedTable, options: ListOptions) -> DetectedTable:
    """Give the role `weeks` to a column of calendar weeks, if no other column has it."""
    if table.column_indexes(WEEKS):
        return table
    unchosen = [index for index in table.column_indexes(IGNORED) if index not in table.chosen_indexes]
    indexes = [index for index in unchosen if _holds_calendar_weeks(table, index)]
    if not indexes:
        return table
    index = indexes[0]
    title = table.title(index)
    if any(field_for_title(word, SECTIONS) in (FROM, UNTIL) for word in words_in(title)) or indexes[1:]:
        return table.with_note(Diagnostic("split_calendar_weeks", (", ".join(map(table.title, indexes)),)))
    if _may_be_coursework(table, index):
        return table.with_note(Diagnostic("week_counts", (title,)))
    if index in table.fixed_roles:  # an earlier release left it unused, and that answer was kept
        return table.with_note(Diagnostic("unused_calendar_weeks", (title,)))
    if options.first_day is None and options.week_numbers != TERM_WEEKS:
        return table.with_note(Diagnostic("dates", (title,)))
    return table.with_field(index, WEEKS)


def _may_be_coursework(table: DetectedTable, index: int) -> bool:
    """`CW` also stands for the share of coursework in a grade, such as 40 or 50."""
    are_shares = all(cell.isdecimal() and int(cell) % 5 == 0 for cell in table.distinct_cells(index))
    return are_shares and "cw" in words_in(table.columns[index].title)


def _holds_calendar_weeks(table: DetectedTable, index: int) -> bool:
    if names_calendar_weeks(table.columns[index].title):
        cells = table.distinct_cells(index)
        has_other_numbers = any(cell.isdigit() and not find_week_numbers(cell) for cell in cells)
        return not has_other_numbers and 2 * sum(bool(find_week_numbers(cell)) for cell in cells) > len(cells)
    first_cell = next((cell for cell in column_cells(table.rows, index) if not is_placeholder(cell)), "")
    if not names_calendar_weeks(first_cell):
        return False
    return all(names_calendar_weeks(cell) and find_week_numbers(cell) for cell in table.distinct_cells(index))


def _calendar_week(calendar: TermCalendar, week: int) -> int:
    return iso_week(next_weekday(calendar.week_start(week), MONDAY))


def _numbers_in(weeks: Weeks) -> set[int]:
    return {number for first, last in week_ranges(weeks) for number in range(first, last + 1)}


class WeekColumn:
    """A table's column of weeks. `calendar` numbers the term's weeks, and is None if its first day is unknown."""

    def __init__(self, table: DetectedTable, options: ListOptions) -> None:
        self._table = table
        self._term = options.details.calendar
        self.calendar = week_numbering_calendar(Requirements(term_start=str(options.first_day or "")), self._term)
        self._index = table.column_index(WEEKS)
        self._numbering = options.week_numbers
        if self._numbering is None and self._index is not None:
            self._numbering = CALENDAR_WEEKS if names_calendar_weeks(table.columns[self._index].title) else None
        self._convert = cache(self._convert_cell)

    def cell(self, row: Row) -> str:
        cell = self._table.cell(row, WEEKS)
        return "" if is_placeholder(cell) else cell

    def term_weeks(self, row: Row) -> ListedWeeks:
        """Return a row's weeks, of which there are none if its cell is empty. Raises `TimeParseError`."""
        cell = self.cell(row)
        return self._convert(cell) if cell else ListedWeeks()

    def is_doubtful(self, row: Row) -> bool:
        """Return whether a row has plain numbers that may not be weeks of the term."""
        if self._misfit is not None:
            return self._plain_numbers(self.cell(row)) is not None
        return self.cell(row) in self._cells_around_recess

    @cached_property
    def doubt(self) -> Diagnostic | None:
        """Why some plain numbers have more than one reading, unless it is known what they count."""
        if self._misfit is not None or not self._cells_around_recess:
            return self._misfit
        assert self._index is not None and self._term is not None
        return Diagnostic("weeks_around_recess", (self._table.title(self._index), ", ".join(recess_names(self._term))))

    @cached_property
    def _cells_around_recess(self) -> set[str]:
        """The cells whose plain numbers give other meetings if they count teaching weeks."""
        if self._index is None or self._numbering is not None or self._term is None or not self._recess_weeks:
            return set()
        class_weeks = set(range(1, self._term.week_count + 1)).difference(self._recess_weeks)
        cells = set()
        for cell in set(column_cells(self._table.rows, self._index)):
            parsed = self._plain_numbers(cell)
            numbers = set() if parsed is None else _numbers_in(parsed.numbers)
            # A row meets during a recess only if it has no other weeks.
            as_term_weeks = numbers & class_weeks or numbers.intersection(self._recess_weeks)
            as_teaching_weeks = {to_term_week(number, self._recess_weeks) for number in numbers} & class_weeks
            if as_term_weeks != as_teaching_weeks:
                cells.add(cell)
        return cells

    @cached_property
    def _misfit(self) -> Diagnostic | None:
        """Why the plain numbers do not look like weeks of the term, unless it is known what they count."""
        if self._index is None or self._numbering is not None:
            return None
        row_count = 0
        late_cells = Counter[str]()
        for cell, count in Counter(column_cells(self._table.rows, self._index)).items():
            parsed = self._plain_numbers(cell)
            if parsed is None:
                continue
            if parsed.passes_new_year:
                return self._doubt_about(self._index, cell)
            row_count += count
            if self._ends_too_late(parsed.numbers):
                late_cells[cell] = count
        return self._doubt_about(self._index, next(iter(late_cells))) if 2 * late_cells.total() > row_count else None

    def describe_counting(self) -> Diagnostic | None:
        """Return a note on whether the numbers skip the term's recess, if there is one and the column has numbers."""
        if self._index is None or self._term is None or not self._recess_weeks or self.doubt is not None:
            return None
        cells = self._table.distinct_cells(self._index)
        if not any(map(find_week_numbers, cells)):
            return None
        values = self._table.title(self._index), ", ".join(recess_names(self._term))
        has_plain_numbers = any(map(self._plain_numbers, cells))
        if has_plain_numbers and self._numbering is None:
            return None  # either counting gives the same meetings
        if has_plain_numbers and self._numbering == TEACHING_WEEKS:
            return Diagnostic("recess_skipped", values)
        return Diagnostic("recess_counted", values)

    @cached_property
    def _recess_weeks(self) -> list[int]:
        return recess_weeks(self._term) if self._term else []

    def _doubt_about(self, index: int, cell: str) -> Diagnostic:
        return Diagnostic("doubtful_weeks", (self._table.title(index), truncate_for_message(cell)))

    def _plain_numbers(self, cell: str) -> WeekNumbers | None:
        parsed = find_week_numbers(cell)
        return None if parsed is None or parsed.is_calendar else parsed

    def _ends_too_late(self, numbers: Weeks) -> bool:
        ranges = week_ranges(numbers)
        is_whole_term = len(ranges) == 1 and ranges[0][0] == 1  # such as `1-18`, whatever the term's length
        return self._term is not None and not is_whole_term and ranges[-1][1] > self._term.week_count + _OVERRUN_MAX

    def _convert_cell(self, cell: str) -> ListedWeeks:
        parsed = parse_week_numbers(cell)
        numbering = CALENDAR_WEEKS if parsed.is_calendar else self._numbering or TERM_WEEKS
        if parsed.needs_calendar and numbering != CALENDAR_WEEKS:
            if self._misfit is not None:
                raise TimeParseError("unclear_week_numbers")
            raise TimeParseError("needs_calendar_weeks", cell)
        if numbering == TERM_WEEKS:
            return ListedWeeks(parsed.numbers)
        if numbering == TEACHING_WEEKS and self._term is None:  # a first day alone does not give the breaks
            raise TimeParseError("teaching_weeks_need_dates", cell)
        calendar = self.calendar
        if calendar is None:
            raise TimeParseError("weeks_need_first_day", cell)
        numbers = _numbers_in(parsed.numbers)
        if isinstance(numbering, date):
            weeks = [calendar.week_of(numbering) + number - 1 for number in numbers]
        elif numbering == TEACHING_WEEKS:
            weeks = [to_term_week(number, self._recess_weeks) for number in numbers]
        else:
            weeks = [week for week in self._year_around_term if _calendar_week(calendar, week) in numbers]
        if not any(1 <= week <= calendar.week_count for week in weeks):
            raise TimeParseError("not_in_term", cell)
        mask = week_mask([week for week in weeks if 1 <= week <= WEEKS_MAX])
        return ListedWeeks(mask, begins_early=min(weeks) < 1, is_calendar=numbering == CALENDAR_WEEKS)

    @property
    def _year_around_term(self) -> range:
        """The weeks, numbered from the term's first, in which a calendar week is looked for."""
        week_count = self._term.week_count if self._term else _HALF_A_YEAR
        middle = week_count // 2
        return range(min(1, middle - _HALF_A_YEAR + 1), max(week_count, middle + _HALF_A_YEAR) + 1)
