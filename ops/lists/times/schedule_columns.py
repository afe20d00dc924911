"""Decide from their cells which columns hold the days, times and dates of sections."""

import re
from collections import Counter
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import islice
from typing import Final

from ops.diagnostic import Diagnostic
from ops.lists.files.diagnostics import Diagnostics
from ops.lists.request_rows import (
    CLASSROOMS,
    DATES,
    DEPARTMENT,
    DURATION,
    EXAM_WORDS,
    GROUP,
    PROGRAM,
    SECTIONS,
    SHIFT,
    WEEKDAYS,
    WEEKS,
)
from ops.lists.tables.cells import parse_whole_number
from ops.lists.tables.columns import (
    DAYS,
    FROM,
    HOURS,
    IGNORED,
    UNTIL,
    Column,
    cell_at,
    column_cells,
    field_for_title,
    stated_cells,
    truncate_for_message,
)
from ops.lists.tables.table_detection import DetectedTable
from ops.lists.times.date_cells import RowDates
from ops.lists.times.date_columns import are_mostly_datetimes
from ops.lists.times.meeting_rows import RowTimesParser, weekdays_of
from ops.lists.times.weekday_columns import map_weekday_row
from ops.times.calendar_names import fold_case, split_words
from ops.times.date_parser import is_serial_date, split_date_and_time
from ops.times.time_parser import (
    MeetingTimeParser,
    are_mostly_times,
    are_weekday_cells,
    are_weekday_initials,
    is_time,
    mentions_time,
    starts_with_time,
)
from ops.times.weekdays import TimeParseError, weekdays_of_titles
from ops.words import word_set, words_in
from projections.rooms.domain.meeting_times import (
    SLOT_MINUTES,
)

_DIGIT: Final = re.compile(r"\d")
_CLOCK: Final = r"(?:\d\d?:\d\d(?::? ?[ap]m)?|\d{1,4} ?[ap]m)"
_CLOCK_RANGE: Final = re.compile(rf"(?<![\d:]){_CLOCK} ?[-\u2013] ?{_CLOCK}", re.IGNORECASE)
_LEGEND: Final = re.compile(r"\([^()]*\)|\[[^][]*\]")
_ROOM_COUNT_MAX: Final = 10
"""Rows rarely request more rooms than this, so larger numbers are taken as room names."""

_SAMPLE_CELLS: Final = 100
"""The number of cells sampled to infer a column's field."""

_WEEK_COUNT: Final = re.compile(r"\d+(?:[.,]0+)?|(?:[6-9]|\d\d)[.,]5")
"""A number of weeks, such as `15` or `7,5`, as opposed to a list of weeks such as `1,3`."""


def resolve_ambiguous_columns(table: DetectedTable) -> DetectedTable:
    """Return the table with ambiguous column titles resolved by inspecting the cells."""
    chosen = {index: table.columns[index] for index in table.fixed_roles}
    for index in chosen.keys() - table.chosen_indexes:
        # Detection must see these columns as in the first list, to give the same warnings and `legacy_fields`.
        field = field_for_title(chosen[index].title, SECTIONS) or IGNORED
        if chosen[index].field in (IGNORED, *WEEKDAYS) and field in (IGNORED, *WEEKDAYS):
            table = table.with_field(index, field)
        elif chosen[index].field == IGNORED and field == WEEKS and not table.column_indexes(WEEKS):
            table = table.with_note(Diagnostic("unused_column", (table.title(index),)))
    table = replace(table, columns=_map_weekday_letters(table.columns))
    table = _map_exam_columns(map_weekday_row(replace(table, columns=_map_weekday_names(table))))
    table = _map_titles_with_legends(table)
    group = table.column_index(GROUP)
    shift = table.column_index(SHIFT)
    if group is None or (shift is not None and group not in chosen and _has_sections_in_shift(table, shift, group)):
        group = shift

    programs = table.column_indexes(PROGRAM)
    is_numbered = any(_DIGIT.match(cell) for index in programs[:1] for cell in table.distinct_cells(index))

    notes = [*table.notes]

    def resolve_field(index: int, column: Column) -> str:
        if column.field in (GROUP, SHIFT):
            return GROUP if index == group else IGNORED
        if column.field == IGNORED:
            return DATES if _is_date_and_time_title(column.title) and not table.column_indexes(DATES) else IGNORED
        cells = table.distinct_cells(index)
        if column.field == DEPARTMENT:
            return PROGRAM if is_numbered else IGNORED
        if column.field in (HOURS, FROM, UNTIL) and cells and all(map(is_serial_date, cells)):
            return column.field  # each row then names the mistake
        if column.field == HOURS:
            has_times = any(map(_DIGIT.search, cells)) or all(map(mentions_time, cells))
            return HOURS if has_times and not all(map(_is_number, cells)) else IGNORED
        if column.field in (FROM, UNTIL):
            return column.field if any(split_date_and_time(cell)[1] or is_time(cell) for cell in cells) else IGNORED
        if column.field == WEEKS and cells and all(map(_WEEK_COUNT.fullmatch, cells)):
            notes.append(Diagnostic("week_counts", (column.title,)))
            return IGNORED
        if column.field == CLASSROOMS:
            return CLASSROOMS if all(map(_is_count, cells)) else IGNORED
        return column.field

    columns = [
        chosen.get(index) or column._replace(field=resolve_field(index, column))
        for index, column in enumerate(table.columns)
    ]
    return replace(table, columns=columns, notes=notes)


def _map_titles_with_legends(table: DetectedTable) -> DetectedTable:
    """Use columns such as `Meeting Days (MTWRFSU)` or `Start (24h)` if no other column has the times or the days.

    The words in parentheses may also change the meaning, as in `Date (exam)`, so such a column is the last resort.
    """
    fields = {
        index: field_for_title(_LEGEND.sub(" ", table.columns[index].title), SECTIONS)
        for index in table.column_indexes(IGNORED)
    }
    if not table.column_indexes(HOURS, FROM, UNTIL, *WEEKDAYS):
        for index, field in fields.items():
            if field in (HOURS, FROM, UNTIL) and are_mostly_times(_sample_cells(table, index)):
                table = table.with_field(index, field)
    times = [cell for index in table.column_indexes(HOURS, FROM) for cell in _sample_cells(table, index)]
    lacks_days = 2 * sum(is_time(cell) or starts_with_time(cell) for cell in times) > len(times)
    if lacks_days and not table.column_indexes(DAYS, DATES, *WEEKDAYS):
        for index, field in fields.items():
            if field in (DAYS, DATES):
                table = table.with_field(index, field)
    return table


def _is_date_and_time_title(title: str) -> bool:
    """Return whether a title is like `Date and time` or `Fecha y hora`."""
    words = words_in(title)
    fields = [field_for_title(word, SECTIONS) for word in words if word not in ("and", "y", "e", "und", "et")]
    return fields == [DATES, HOURS] or words == ["datetime"]


def without_unusable_dates(table: DetectedTable) -> DetectedTable:
    """Set aside the date columns, which cannot be converted to weeks unless the term's first day is known."""
    indexes = [index for index in table.column_indexes(DATES) if index not in table.chosen_indexes]
    for index in indexes:
        table = table.with_field(index, IGNORED)
    return replace(table, extra_fields={**table.extra_fields, **dict.fromkeys(indexes, DATES)})


def _map_weekday_names(table: DetectedTable) -> Sequence[Column]:
    """Map columns with titles such as `ma;di;wo;do;vr` to weekdays, in the language that knows the most of them."""
    titles = {
        index: fold_case(column.title)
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
    return not table.column_indexes(DAYS) and any(are_mostly_times(_sample_cells(table, index)) for index in indexes)


def _sample_cells(table: DetectedTable, index: int) -> Sequence[str]:
    return list(islice(stated_cells(table.rows, index), _SAMPLE_CELLS))


def _map_exam_columns(table: DetectedTable) -> DetectedTable:
    """Use columns such as `Exam Date`, unless the table lists weekly classes and merely mentions their exams."""
    exams = table
    exam_words = word_set(EXAM_WORDS)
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
    classes = RowTimesParser(table, duration=SLOT_MINUTES)
    dates = RowDates(exams)
    agreements = Counter[bool]()
    for row in table.rows:
        try:
            days = weekdays_of(classes.hours(row))
        except TimeParseError:
            continue
        if len(days) > 1:
            return table
        agreements[days <= dates.possible_weekdays(row)] += 1
    # A few weekdays that contradict their dates are mistakes, which get a warning.
    return exams if agreements[True] > agreements[False] or not agreements else table


def _map_weekday_letters(columns: Sequence[Column]) -> Sequence[Column]:
    """Map columns with single-letter titles such as `L;M;X;J;V` to weekdays."""
    indexes = [index for index, column in enumerate(columns) if len(column.title) == 1 and column.title.isalpha()]
    if not are_weekday_initials("".join(columns[index].title for index in indexes)):
        return columns
    days = dict(zip(indexes, WEEKDAYS, strict=False))
    return [column._replace(field=days.get(index, column.field)) for index, column in enumerate(columns)]


def _has_sections_in_shift(table: DetectedTable, shift: int, group: int) -> bool:
    """Return whether the `Turno` (shift) column holds section names rather than times of day.

    This is the case in Portuguese files, where `Turma` is a cohort of students.
    """
    shifts = set(column_cells(table.rows, shift))
    groups = set(column_cells(table.rows, group))
    return len(shifts) > len(groups) and any(map(_DIGIT.search, shifts))


def _is_number(cell: str) -> bool:
    return re.fullmatch(r"[\d.,]+", cell) is not None


def _is_count(cell: str) -> bool:
    number = parse_whole_number(cell)
    return number is not None and number <= _ROOM_COUNT_MAX


def unused_times(table: DetectedTable, *, lacks_ends: bool) -> Sequence[Diagnostic]:
    """Return a warning for each ignored column that may hold the missing ends, or further meetings."""
    notes = Diagnostics()
    needs_ends = lacks_ends and not table.extra_column_indexes(DURATION)
    for index in table.unused_column_indexes():
        words = words_in(table.columns[index].title)
        cells = _sample_cells(table, index)
        names_times = any(field_for_title(word, SECTIONS) in (HOURS, FROM, UNTIL, *WEEKDAYS) for word in words)
        counts_hours = 2 * sum(map(_is_number, cells)) > len(cells)  # credits, of which some are ranges
        if needs_ends and _seems_to_hold_times(table, index):
            times: Sequence[str] = cells
        elif counts_hours or not word_set(EXAM_WORDS).isdisjoint(words):
            continue
        elif names_times:
            times = [cell for cell in dict.fromkeys(cells) if _CLOCK_RANGE.search(cell) or are_mostly_times([cell])]
        else:
            times = _unmistakable_meetings([cell for cell in cells if mentions_time(cell)])
        if times:
            rows = table.rows_with(index, list(filter(mentions_time, table.distinct_cells(index))))
            notes.add("unused_times", table.title(index), truncate_for_message(times[0]), rows=rows)
    return notes.all()


def _unmistakable_meetings(cells: Sequence[str]) -> Sequence[str]:
    """Return the cells if most have a day with times, or a range of clock times among other text."""
    if 2 * len(ranges := list(filter(_CLOCK_RANGE.search, cells))) > len(cells):
        return ranges
    with_days = [cell for cell in cells if cell[0].isalpha()]
    return with_days if 2 * len(with_days) > len(cells) and are_mostly_times(with_days) else ()


def unused_days(table: DetectedTable, times_parser: RowTimesParser) -> Sequence[Diagnostic]:
    """Return a warning for each ignored column that names days on which its rows are not booked."""
    notes = Diagnostics()
    for index in table.unused_column_indexes():
        words = words_in(table.columns[index].title)
        cells = list(table.distinct_cells(index))
        if not cells or len(cells) > _SAMPLE_CELLS or not word_set(EXAM_WORDS).isdisjoint(words):
            continue
        # Single letters are more often codes for something else, such as `M` for the main campus.
        names_days = any(field_for_title(word, SECTIONS) == DAYS for word in words)
        looks_like_days = sum(len(cell) > 1 for cell in cells) > 1 and len(cells) > 2
        # Further days would be in the language of the file's own. Codes such as `LEC` need not load all languages.
        built_in_only = times_parser.has_built_in_days and not names_days
        if not (names_days or looks_like_days) or not are_weekday_cells(cells, built_in_only=built_in_only):
            continue
        parser = MeetingTimeParser([f"{cell} 8-9" for cell in cells])
        rows = []
        for row in table.rows_with(index, cells):
            with suppress(TimeParseError):
                if not weekdays_of(times_parser.hours(row)).issuperset(parser.days_in(cell_at(row, index))):
                    rows.append(row)
        if rows:
            notes.add("unused_days", table.title(index), truncate_for_message(cell_at(rows[0], index)), rows=rows)
    return notes.all()


def find_ignored_times(table: DetectedTable) -> tuple[str, str] | None:
    """Return the title and a cell of an ignored column that appears to contain meeting times, or None."""
    for index in table.unused_column_indexes():
        if _seems_to_hold_times(table, index):
            return table.title(index), _sample_cells(table, index)[0]
    return None


def _seems_to_hold_times(table: DetectedTable, index: int) -> bool:
    field = field_for_title(table.columns[index].title, SECTIONS)
    cells = _sample_cells(table, index)
    may_name_times = field in (None, HOURS, FROM, UNTIL, DAYS, *WEEKDAYS)
    return (may_name_times and are_mostly_times(cells)) or are_mostly_datetimes(cells)
