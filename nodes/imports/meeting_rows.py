"""Read the meeting times and weeks of a row.

Times may be in one column, in several, or in one column per weekday. Weeks come from a column of weeks, or from dates
if the first day of the term is known. A row that has a date needs no weekday.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import date
from functools import reduce
from itertools import chain, islice, zip_longest
from operator import or_
from typing import Final

from es.name_validation import plain
from nodes.imports.calendar_names import fold, split_words
from nodes.imports.cells import detect_conversion, is_placeholder, means_no, whole_number, word_set, words_in
from nodes.imports.columns import DAYS, FROM, HOURS, IGNORED, UNTIL, Column, cell_at, field_for_title
from nodes.imports.date_parser import DateParser, split_time
from nodes.imports.files.diagnostics import Diagnostic
from nodes.imports.files.tables import Row
from nodes.imports.request_rows import (
    CLASSROOMS,
    DATES,
    DEPARTMENT,
    EXAM_WORDS,
    GROUP,
    PROGRAM,
    SECTIONS,
    SHIFT,
    WEEKDAYS,
    WEEKS,
)
from nodes.imports.table_detection import DetectedTable
from nodes.imports.time_parser import (
    EARLIEST,
    LONGEST,
    MeetingTimeParser,
    are_weekday_initials,
    is_time,
    mostly_times,
    starts_with_time,
)
from nodes.imports.weekdays import SUNDAY, TimeParseError, weekdays_of_titles
from projections.rooms.domain.limits import WEEK_TEXTS_MAX, WEEKS_MAX
from projections.rooms.domain.meeting_times import (
    SLOT_MINUTES,
    SLOTS_A_DAY,
    Hours,
    Weeks,
    by_times,
    meetings,
    runs,
    week_set,
)
from projections.rooms.domain.term_calendar import TermCalendar

_DIGIT: Final = re.compile(r"\d")
_ROOM_COUNT_MAX: Final = 10
"""Rows rarely request more rooms than this, so larger numbers are taken as room names."""

_SAMPLE_CELLS: Final = 100
"""The number of cells sampled to infer a column's field."""

_DASHES: Final = re.compile("[\u2010-\u2015\u2212]")
_WORDS: Final = re.compile(r"\b(?:weeks?|semanas?|wochen?|kw|semaines?|settiman[ae]|setman(?:a|es))\b\.?")
_RANGE: Final = re.compile(r"(\d{1,2})(?: ?(?:-|a|to|bis|au) ?(\d{1,2}))?")
_SEPARATORS: Final = re.compile(r"[,;/+&]|\b(?:y|e|and|und|et|i)\b|(?<=\d) (?=\d)")
_WEEK_COUNT: Final = re.compile(r"\d+(?:[.,]0+)?|(?:[6-9]|\d\d)[.,]5")
"""A number of weeks, such as `15` or `7,5`, as opposed to a list of weeks such as `1,3`."""

_DAYS_A_WEEK: Final = 7


class _RowDates:
    """The dates of a table's rows, from date columns and from start and end columns such as `2026-09-07 10:00`."""

    def __init__(self, table: DetectedTable) -> None:
        self._dates = table.column_indexes(DATES)
        self._times = table.column_indexes(FROM, UNTIL)
        self._parser = DateParser(cell for row in table.rows for cell in self.cells(row))

    def cells(self, row: Row) -> Sequence[str]:
        cells_with_time = [cell for index in self._times if split_time(cell := cell_at(row, index))[1]]
        return [cell for index in self._dates if not is_placeholder(cell := cell_at(row, index))] + cells_with_time

    def dates(self, row: Row) -> Mapping[date, str]:
        """Return a row's dates, each with its cell, or raise `TimeParseError`."""
        return {self._parser.read(cell): cell for cell in self.cells(row)}


class RowTimesParser:
    """Parse the meeting times of a table's rows. `has_hours` is true if any row has meeting times.

    A row without weekdays takes the weekday of its date. This requires the term's `first_day`, because the row would
    otherwise request its room for every week.
    """

    def __init__(self, table: DetectedTable, first_day: date | None = None) -> None:
        columns = table.columns
        self._days = table.column_indexes(DAYS)
        self._times: Sequence[tuple[int, ...]] = [(index,) for index in table.column_indexes(HOURS)]
        if not self._times:
            self._times = list(zip(table.column_indexes(FROM), table.column_indexes(UNTIL), strict=False))
        self._weekdays = _weekday_names({index: columns[index] for index in table.column_indexes(*WEEKDAYS)})
        self._titles = {index: columns[index].title or word for index, word in self._weekdays.items()}
        self._names = [column.title or column.field for column in columns]
        self._dates = _RowDates(table)
        self._has_first_day = first_day is not None
        self._has_date_column = any(field_for_title(name, SECTIONS) == DATES for name in self._names)
        self._texts = {tuple(row.cells): self._meeting_text(row, self._weekdays) for row in table.rows}
        texts = dict.fromkeys(self._texts.values())
        self._time_parser = MeetingTimeParser(texts, self._names)
        self._cache: dict[tuple[str, tuple[int, ...]], Hours | TimeParseError] = {}
        self.has_hours = any(map(_DIGIT.search, texts))

    def typed(self, row: Row) -> str:
        """Return the original text of a row's meeting times, or an empty string if it has none."""
        text = self._meeting_text(row, self._titles)
        return text if _DIGIT.search(text) else ""

    def damaged_cells(self, row: Row) -> Sequence[Diagnostic]:
        """Return errors for time cells that a spreadsheet turned into dates or that hold unevaluated formulas."""
        errors = []
        for index in (*self._days, *chain.from_iterable(self._times), *self._weekdays):
            cell_mark = row.marks.get(index) or detect_conversion(cell_at(row, index))
            if cell_mark in ("date", "formula") and not split_time(cell_at(row, index))[1]:
                errors.append(Diagnostic(cell_mark, (self._names[index], cell_at(row, index)), (row.line,), row.sheet))
        return errors

    def hours(self, row: Row) -> Hours:
        """Return a row's meeting times, or raise `TimeParseError`."""
        text = self._texts.get(tuple(row.cells)) or self._meeting_text(row, self._weekdays)
        days = self._weekday_of_date(row) if starts_with_time(text) else ()
        result = self._cache.get((text, days))
        if result is None:
            try:
                result = self._time_parser.read(text, days)
            except TimeParseError as error:
                result = error
            self._cache[text, days] = result
        if isinstance(result, TimeParseError):
            raise result.with_traceback(None)
        return result

    def dates(self, row: Row) -> Sequence[date]:
        """Return a row's distinct dates, or raise `TimeParseError`. Dates are ignored without the term's first day."""
        return list(self._dates.dates(row)) if self._has_first_day else []

    def unusual_times(self, rows: Iterable[Row]) -> Iterator[Diagnostic]:
        """Yield warnings for valid meetings that start at night, are very long or contradict their row's date."""
        for row in rows:
            with suppress(TimeParseError):
                times = by_times(hours := self.hours(row))
                if any(start * SLOT_MINUTES < EARLIEST for start, _ in times):
                    yield Diagnostic("early_meeting", (), (row.line,), row.sheet)
                if any((end - start) * SLOT_MINUTES > LONGEST for start, end in times):
                    yield Diagnostic("long_meeting", (), (row.line,), row.sheet)
                dates = self.dates(row)
                days = {start // SLOTS_A_DAY for start, _ in meetings(hours)}
                if len(dates) == 1 and dates[0].weekday() not in days:
                    yield Diagnostic("other_weekday", (), (row.line,), row.sheet)

    def _weekday_of_date(self, row: Row) -> tuple[int, ...]:
        """Return the weekday of a row's date, or () if it has no date."""
        if not self._has_first_day:
            if self._has_date_column or self._dates.cells(row):
                raise TimeParseError("needs_first_day")
            return ()
        dates = self._dates.dates(row)
        if len(dates) > 1:
            raise TimeParseError("dates_without_day")
        return tuple(day.weekday() for day in dates)

    def _meeting_text(self, row: Row, weekdays: Mapping[int, str]) -> str:
        days = [cell_at(row, index) for index in self._days]
        times = ["-".join(filter(None, (_time_in(row, index) for index in indexes))) for indexes in self._times]
        marked_days = []
        for index, day in weekdays.items():
            cell = cell_at(row, index)
            if _DIGIT.search(cell) and not means_no(cell):
                times.append(f"{day} {cell}")
            elif not means_no(cell):
                marked_days.append(day)
        if marked_days:
            days.append(" ".join(marked_days))
        return ", ".join(text for pair in zip_longest(days, times, fillvalue="") if (text := " ".join(pair).strip()))


def _time_in(row: Row, index: int) -> str:
    """Return a cell's text without the date that may precede its time."""
    cell = cell_at(row, index)
    return split_time(cell)[1] or cell


def _weekday_names(columns: Mapping[int, Column]) -> Mapping[int, str]:
    """Return the day name to parse for each weekday column.

    Titles that were only matched one by one are kept, so that the parser reports them if they are ambiguous together.
    """
    if all(field_for_title(column.title, SECTIONS) == column.field for column in columns.values()):
        return {
            index: next(word for word in words_in(column.title) if field_for_title(word, SECTIONS) == column.field)
            for index, column in columns.items()
        }
    return {index: column.field for index, column in columns.items()}


def with_checked_columns(table: DetectedTable, *, has_first_day: bool = False) -> DetectedTable:
    """Return the table with ambiguous column titles resolved by inspecting the cells.

    Date columns are ignored unless the term's first day is known.
    """
    table = replace(table, columns=_map_weekday_letters(table.columns))
    table = _map_exam_columns(replace(table, columns=_map_weekday_names(table)))
    if (index := table.column_index(DATES)) is not None and not has_first_day:
        table = replace(table, notes=[*table.notes, Diagnostic("dates", (table.columns[index].title,))])
    group, shift = table.column_index(GROUP), table.column_index(SHIFT)
    if group is None or (shift is not None and _shift_names_sections(table, shift, group)):
        group = shift

    programs = table.column_indexes(PROGRAM)
    is_numbered = any(_DIGIT.match(cell_at(row, index)) for row in table.rows for index in programs[:1])

    notes = [*table.notes]

    def resolve(index: int, column: Column) -> str:
        if column.field in (GROUP, SHIFT):
            return GROUP if index == group else IGNORED
        cells = [cell for row in table.rows if not is_placeholder(cell := cell_at(row, index))]
        if column.field == DEPARTMENT:
            return PROGRAM if is_numbered else IGNORED
        if column.field == HOURS:
            return HOURS if any(map(_DIGIT.search, cells)) and not all(map(_is_number, cells)) else IGNORED
        if column.field in (FROM, UNTIL):
            return column.field if any(is_time(split_time(cell)[1] or cell) for cell in cells) else IGNORED
        if column.field == WEEKS and all(map(_WEEK_COUNT.fullmatch, cells)):
            if cells:
                notes.append(Diagnostic("week_counts", (column.title,)))
            return IGNORED
        if column.field == DATES and not has_first_day:
            return IGNORED
        if column.field == CLASSROOMS:
            return CLASSROOMS if all(map(_is_count, cells)) else IGNORED
        return column.field

    columns = [column._replace(field=resolve(index, column)) for index, column in enumerate(table.columns)]
    return replace(table, columns=columns, notes=notes)


def _map_weekday_names(table: DetectedTable) -> Sequence[Column]:
    """Map columns with titles such as `ma;di;wo;do;vr` to weekdays, in the language that knows the most of them."""
    titles = {
        index: fold(column.title)
        for index, column in enumerate(table.columns)
        if column.field in (IGNORED, *WEEKDAYS) and split_words(column.title)
    }
    if len(titles) < 3 or not (table.column_indexes(*WEEKDAYS) or _may_have_weekday_columns(table, titles)):
        return table.columns
    days = weekdays_of_titles(list(titles.values()))
    return [
        column._replace(field=WEEKDAYS[days[titles[index]]]) if titles.get(index) in days else column
        for index, column in enumerate(table.columns)
    ]


def _may_have_weekday_columns(table: DetectedTable, indexes: Iterable[int]) -> bool:
    """Return whether no column names the days, although one of the given columns contains times."""
    return not table.column_indexes(DAYS) and any(mostly_times(_sample(table, index)) for index in indexes)


def _sample(table: DetectedTable, index: int) -> Sequence[str]:
    filled = (cell for row in table.rows if not is_placeholder(cell := cell_at(row, index)))
    return list(islice(filled, _SAMPLE_CELLS))


def _map_exam_columns(table: DetectedTable) -> DetectedTable:
    """Use columns such as `Exam Date`, unless the table lists weekly classes and merely mentions their exams."""
    exams, exam_words = table, word_set(EXAM_WORDS)
    for index in table.column_indexes(IGNORED):
        words = words_in(table.columns[index].title)
        if not exam_words.isdisjoint(words):
            field = field_for_title(" ".join(word for word in words if word not in (*exam_words, "final")), SECTIONS)
            if field in (HOURS, FROM, UNTIL) and table.column_indexes(HOURS, FROM, UNTIL):
                return table
            if field in (DATES, DAYS, HOURS, FROM, UNTIL) and table.column_index(field) is None:
                exams = exams.with_field(index, field)
    if exams is table:
        return table
    classes, dates = RowTimesParser(table), _RowDates(exams)
    for row in table.rows:
        try:
            days = {start // SLOTS_A_DAY for start, _ in meetings(classes.hours(row))}
        except TimeParseError:
            continue
        with suppress(TimeParseError):
            if days <= {day.weekday() for day in dates.dates(row)}:
                continue
        return table
    return exams


def _map_weekday_letters(columns: Sequence[Column]) -> Sequence[Column]:
    """Map columns with single-letter titles such as `L;M;X;J;V` to weekdays."""
    indexes = [index for index, column in enumerate(columns) if len(column.title) == 1 and column.title.isalpha()]
    if not are_weekday_initials("".join(columns[index].title for index in indexes)):
        return columns
    days = dict(zip(indexes, WEEKDAYS, strict=False))
    return [column._replace(field=days.get(index, column.field)) for index, column in enumerate(columns)]


def _shift_names_sections(table: DetectedTable, shift: int, group: int) -> bool:
    """Return whether the `Turno` (shift) column holds section names rather than times of day.

    This is the case in Portuguese files, where `Turma` is a cohort of students.
    """
    shifts, groups = ({cell_at(row, index) for row in table.rows} for index in (shift, group))
    return len(shifts) > len(groups) and any(map(_DIGIT.search, shifts))


def _is_number(cell: str) -> bool:
    return re.fullmatch(r"[\d.,]+", cell) is not None


def _is_count(cell: str) -> bool:
    number = whole_number(cell)
    return number is not None and number <= _ROOM_COUNT_MAX


def find_ignored_time_column(table: DetectedTable) -> tuple[str, str, Sequence[str]] | None:
    """Find an ignored column that appears to contain meeting times.

    Return its title, a sample cell and suggested fields for all columns, or None if there is no such column.
    """
    fields, first_match = [], None
    for index, column in enumerate(table.columns):
        guess = field_for_title(column.title, SECTIONS) or HOURS
        if column.field == IGNORED and guess in (HOURS, FROM, UNTIL, DAYS, *WEEKDAYS):
            cells = _sample(table, index)
            if mostly_times(cells):
                first_match = first_match or (column.title or str(index + 1), cells[0])
                if guess == HOURS and is_time(cells[0]):
                    guess = UNTIL if FROM in fields else FROM
            elif guess == HOURS:
                guess = IGNORED
        fields.append(guess if column.field == IGNORED else column.field)
    return None if first_match is None else (*first_match, fields)


class RowWeeksParser:
    """Parse the term weeks of a table's rows.

    Date columns are used only if the term's `first_day` is given. The week that contains it is week 1. Weeks begin
    on Monday, or on Sunday if the term does. With the term's `calendar`, dates that span all weeks with classes mean
    ordinary weekly meetings, which leave their room free during breaks.
    """

    def __init__(self, table: DetectedTable, first_day: date | None, calendar: TermCalendar | None = None) -> None:
        self._columns, self._calendar = table.column_indexes(WEEKS), calendar
        self._class_weeks = reduce(or_, calendar.class_days) if calendar else 0
        self._dates = _RowDates(table) if first_day else None
        self._start = first_day.toordinal() - first_day.weekday() % SUNDAY if first_day else 0

    def weeks(self, row: Row) -> Weeks:
        """Return a row's weeks as a bit set (0 means every week), or raise `TimeParseError`."""
        weeks: Weeks = 0
        for index in self._columns:
            if not is_placeholder(cell := cell_at(row, index)):
                weeks |= _weeks_in(cell)
        if dates := self._dates.dates(row) if self._dates else {}:
            first, last = min(dates), max(dates)
            if self._calendar and (last < self._calendar.first or first > self._calendar.last):
                raise TimeParseError("not_in_term", dates[first])
            weeks |= week_set(range(self._week(first, dates[first]), self._week(last, dates[last]) + 1))
            if first != last and self._class_weeks and not self._class_weeks & ~weeks:
                return 0
        if len(runs(weeks)) > WEEK_TEXTS_MAX:
            raise TimeParseError("many_weeks", str(WEEK_TEXTS_MAX))
        return weeks

    def days(self, row: Row, hours: Hours) -> tuple[date, date] | tuple[None, None]:
        """Return the first and last day of a valid row, or None twice if its dates do not limit its meetings."""
        dates = self._dates.dates(row) if self._dates else {}
        if self._dates is None or not dates:
            return None, None
        first, last = min(dates), max(dates)
        spanned_weeks = week_set(range(self._week(first, ""), self._week(last, "") + 1))
        # A lone date beside several weekdays names their week.
        names_week = len(self._dates.cells(row)) == 1 and hours[0] // SLOTS_A_DAY != hours[-2] // SLOTS_A_DAY
        return (None, None) if names_week or self.weeks(row) & ~spanned_weeks else (first, last)

    def _week(self, day: date, cell: str) -> int:
        """Return the number of the term week that contains a date, or raise `TimeParseError`."""
        number = 1 + (day.toordinal() - self._start) // _DAYS_A_WEEK
        if not 1 <= number <= WEEKS_MAX:
            raise TimeParseError("not_in_term", cell)
        return number


def _weeks_in(cell: str) -> Weeks:
    """Parse weeks such as `1-7`, `1,3,5` or `Semanas 1 a 7 y 9`, or raise `TimeParseError`."""
    text = _WORDS.sub("", _DASHES.sub("-", plain(cell))).strip()
    numbers: list[int] = []
    for part in [part.strip() for part in _SEPARATORS.split(text) if part.strip()] or [text]:
        run = _RANGE.fullmatch(part)
        span: Sequence[int] = range(int(run[1]), int(run[2] or run[1]) + 1) if run else ()
        if not span or not 1 <= span[0] <= span[-1] <= WEEKS_MAX:
            raise TimeParseError("no_weeks", cell)
        numbers += span
    return week_set(numbers)
