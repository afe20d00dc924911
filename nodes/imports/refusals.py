"""Find out why a list of requests was refused, and suggest only such columns as can really be imported."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import date
from itertools import zip_longest
from typing import Final

from nodes.imports.ambiguous_columns import detect_course_number_columns
from nodes.imports.courses.extra_columns import detect_extra_columns, extra_field_for_title, mark_named_extra_columns
from nodes.imports.files.diagnostics import DURATION_OPTION, Diagnostic, InvalidImportFile
from nodes.imports.files.tables import DecodedFile, Row
from nodes.imports.list_options import ListOptions
from nodes.imports.request_import import RequestImport
from nodes.imports.request_rows import DATES, DURATION, GROUP, PROGRAM, ROW_ID, SECTIONS, TITLE, WEEKDAYS
from nodes.imports.tables.cells import is_placeholder, parse_whole_number, words_in
from nodes.imports.tables.columns import (
    DAYS,
    FACULTY,
    FROM,
    HOURS,
    IGNORED,
    UNTIL,
    Column,
    cell_at,
    field_for_title,
    find_header_row,
    format_columns_option,
)
from nodes.imports.tables.table_detection import (
    DetectedTable,
    find_first_multi_cell_row,
    find_table,
    has_values,
    select_tables,
)
from nodes.imports.times.date_columns import are_mostly_dates, are_mostly_datetimes, detect_date_columns
from nodes.imports.times.date_parser import split_date_and_time
from nodes.imports.times.durations import has_unit
from nodes.imports.times.row_dates import RowDates
from nodes.imports.times.time_parser import are_mostly_start_times, are_mostly_times, are_weekday_cells, is_time

_SAMPLE_ROWS: Final = 200
_GRID_COLUMNS_MIN: Final = 3
_TIME_FIELDS: Final = (HOURS, FROM, UNTIL, DAYS, DATES, *WEEKDAYS)

_Read = Callable[[DecodedFile, ListOptions], RequestImport]


def diagnose_refusal(
    error: InvalidImportFile, source: DecodedFile, options: ListOptions, read: _Read
) -> InvalidImportFile:
    """Return the error for a refused file, after reading its first rows with the columns that it would suggest."""
    if error.columns is None:
        return error
    error.required_options = None
    if error.diagnostic.code == "nothing":
        return error
    # The first rows need not have every value that has a meaning.
    options = replace(options, meanings=(), kept_meanings=())
    tables, _ = select_tables(source, SECTIONS, options.sheets)
    table = next((table for table in tables if table.sheet == error.diagnostic.sheet), tables[0])
    table = table._replace(rows=table.rows[:_SAMPLE_ROWS])
    header = find_header_row(table, SECTIONS)
    start = find_first_multi_cell_row(table.rows) if header is None else header.row_index
    titles, columns = _titles_and_columns(table.rows[start:])
    # Named columns are not detected, so a suggestion must list every column that would be.
    detects_columns = header is not None and options.columns is None
    if error.diagnostic.code == "no_faculty":
        if detects_columns:
            error.columns = ",".join(_with_detected_fields(error.columns.split(","), titles, table.rows[start + 1 :]))
        return error
    if _is_timetable_grid(titles, columns):
        error.diagnostic, error.columns = Diagnostic("grid", sheet=error.diagnostic.sheet), None
        return error
    fields = error.columns.split(",")
    has_titles = header is not None or not has_values(titles)
    meanings = [_fields_named_by(title) if has_titles else set() for title in titles]
    if error.diagnostic.code == "no_header":
        fields = list(map(_field_unless_contradicted, fields, meanings))
    fields = _with_guessed_fields(fields, titles, columns, meanings)
    has_no_end = error.diagnostic.code == "no_end" and ",".join(fields) == error.columns
    if detects_columns:
        fields = _with_detected_fields(fields, titles, table.rows[start + 1 :])
    error.columns = ",".join(fields)
    if has_no_end:
        return error
    if error.diagnostic.code == "no_header" and FACULTY in fields:  # guessed merely because its values repeat
        candidates = [fields, [IGNORED if field == FACULTY else field for field in fields]]
    else:
        candidates = [fields]
    for candidate in candidates:
        trial_options = replace(options, columns=",".join(candidate), sheets=())
        outcome = _find_working_options(
            DecodedFile([table]), trial_options, read, may_add_faculties=candidate is candidates[-1]
        )
        if not isinstance(outcome, Diagnostic):
            error.columns, error.required_options, error.further_problem = ",".join(candidate), outcome, None
            break
        if outcome.code != error.diagnostic.code:
            error.further_problem = outcome._replace(lines=(), sheet=None)
    return error


def _titles_and_columns(rows: Sequence[Row]) -> tuple[Sequence[str], Sequence[Sequence[str]]]:
    """Return the cells of the first row, and the filled cells of each column below it."""
    indexes = range(max(len(row.cells) for row in rows))
    columns = [
        [cell for row in rows[1:] or rows if not is_placeholder(cell := cell_at(row, index))] for index in indexes
    ]
    return [cell_at(rows[0], index) for index in indexes], columns


def _is_timetable_grid(titles: Sequence[str], columns: Sequence[Sequence[str]]) -> bool:
    """Return whether a table is a timetable with the courses in its cells, under days, times or rooms."""
    if any(map(str.isdigit, titles[0])) or not columns[0]:
        return False
    headings = [
        title
        for title, cells in zip(titles[1:], columns[1:], strict=True)
        if title and cells and not are_mostly_times(cells) and any(len(cell) > 3 for cell in cells)
    ]
    days = [title for title in headings if field_for_title(title, SECTIONS) in WEEKDAYS or are_mostly_dates([title])]
    times = [title for title in headings if are_mostly_times([title])]
    lists_times = not titles[0] or are_mostly_times(columns[0]) or are_weekday_cells(columns[0])
    rooms = [title for title in headings if lists_times and any(map(str.isdigit, title))]
    return any(len(kind) >= _GRID_COLUMNS_MIN and 2 * len(kind) > len(headings) for kind in (days, times, rooms))


def _fields_named_by(title: str) -> set[str]:
    """Return the fields that a title or one of its words names. The set is empty if no word is known."""
    texts = [title, *words_in(title)]
    meanings = {field_for_title(text, SECTIONS) or IGNORED for text in texts} - {IGNORED}
    if extra_field := extra_field_for_title(title):
        meanings, extra_fields = set(), {extra_field}
    else:
        extra_fields = set(filter(None, map(extra_field_for_title, texts))) - {ROW_ID}
    if extra_fields - {TITLE}:
        meanings.discard(PROGRAM)  # as in `Course Instructor`
    elif extra_fields:
        meanings.add(PROGRAM)
    if not meanings.isdisjoint(_TIME_FIELDS):
        meanings.update((*_TIME_FIELDS, DURATION))  # `Day` may hold dates, and `Hours` durations
    return meanings | extra_fields


def _field_unless_contradicted(field: str, meanings: Collection[str]) -> str:
    """Return a field that was guessed from a column's cells, or `IGNORED` if its title means something else."""
    return field if not meanings or field in meanings else IGNORED


def _with_guessed_fields(
    fields: Sequence[str], titles: Sequence[str], columns: Sequence[Sequence[str]], meanings: Sequence[set[str]]
) -> list[str]:
    """Return the fields with the dates, times and course names that the cells of other columns appear to hold."""
    fields = [*fields, *[IGNORED] * (len(columns) - len(fields))]
    for index, (title, cells) in enumerate(zip(titles, columns, strict=True)):
        if not cells or fields[index] in _TIME_FIELDS:
            continue
        titled_field = field_for_title(title, SECTIONS)
        if are_mostly_dates(set(cells)) and (
            titled_field == DATES or are_mostly_datetimes(cells) or DATES not in fields
        ):
            guess: str | None = DATES
        elif fields[index] == IGNORED or not (titled_field or extra_field_for_title(title)):
            guess = _guess_time_field(title, cells, fields)
        else:
            continue
        if guess is not None and _field_unless_contradicted(guess, meanings[index]) == guess:
            fields[index] = guess
    if PROGRAM not in fields and (program_index := _guess_program_column(fields, columns, meanings)) is not None:
        fields[program_index] = PROGRAM
    return fields


def _with_detected_fields(fields: Sequence[str], titles: Sequence[str], rows: Sequence[Row]) -> list[str]:
    """Return the fields with the course numbers, further enrollments, rooms and details that titles name."""
    columns = [Column(title, field) for title, field in zip_longest(titles, fields, fillvalue="")]
    table = DetectedTable([column._replace(field=column.field or IGNORED) for column in columns], rows, ())
    table, has_hours = mark_named_extra_columns(table), not {HOURS, FROM, *WEEKDAYS}.isdisjoint(fields)
    if has_hours:
        table = detect_course_number_columns(table)
    table = detect_extra_columns(table, has_hours=has_hours, lacks_ends=False)
    return format_columns_option(table.all_columns).split(",")


def _guess_program_column(
    fields: Sequence[str], columns: Sequence[Sequence[str]], meanings: Sequence[set[str]]
) -> int | None:
    """Return the column with the most distinct names, preferring those whose titles mention a course."""
    names = [index for index, cells in enumerate(columns) if _are_names(cells)]
    # A title such as `Course Name/Group Name` was taken for the section.
    titled = [index for index in names if PROGRAM in meanings[index] and fields[index] in (IGNORED, GROUP)]
    untitled = [index for index in names if not meanings[index] and fields[index] == IGNORED]
    return max(titled or untitled, key=lambda index: len(set(columns[index])), default=None)


def _guess_time_field(title: str, cells: Sequence[str], fields: Sequence[str]) -> str | None:
    """Return the field of a column with days, times or durations that `fields` still lack, or None."""
    titled_field = field_for_title(title, SECTIONS)
    has_start = HOURS in fields or FROM in fields
    if extra_field_for_title(title) == DURATION or (has_start and all(map(has_unit, cells))):
        return None if UNTIL in fields or DURATION in fields else DURATION
    if parse_whole_number(cells[0]) is None and are_weekday_cells(cells):
        return None if DAYS in fields else DAYS
    times = [split_date_and_time(cell)[1] or cell for cell in cells]
    if not are_mostly_times(times) and not are_mostly_start_times(times):
        return None
    if titled_field in _TIME_FIELDS:
        return titled_field
    if not is_time(times[0]):
        return None if has_start else HOURS
    return next((field for field in (FROM, UNTIL) if field not in fields), None)


def _are_names(cells: Sequence[str]) -> bool:
    return 2 * sum(any(map(str.isalpha, cell)) for cell in cells) > len(cells)


def _find_working_options(
    source: DecodedFile, options: ListOptions, read: _Read, *, may_add_faculties: bool
) -> list[str] | Diagnostic:
    """Read a file. Return the further options with which most of its rows are valid, or the reason why they are not."""
    required_options: list[str] = []
    while True:
        unknown_faculties: Mapping[str, int] = {}
        try:
            result = read(source, options)
            reasons = [*result.problems, *(reason for row in result.skipped_rows for reason in row.reasons)]
            if not result.problems and len(result.requests) > len(result.skipped_rows):
                return required_options
            reason, unknown_faculties = (
                reasons[0] if reasons else Diagnostic("no_start_and_end"),
                result.unknown_faculties,
            )
        except InvalidImportFile as error:
            reason = error.diagnostic
        remedies = _suggested_options(
            reason, options, unknown_faculties if may_add_faculties else {}, _find_first_date(source, options)
        )
        remedy = next((remedy for remedy in remedies if remedy[0] not in required_options), None)
        if remedy is None:
            return reason
        required_options.append(remedy[0])
        options = remedy[1]


def _find_first_date(source: DecodedFile, options: ListOptions) -> date | None:
    with suppress(InvalidImportFile):
        table = detect_date_columns(find_table(source, SECTIONS, options.columns), None)
        return min(filter(None, map(RowDates(table).single_date, table.rows)), default=None)
    return None


def _suggested_options(
    reason: Diagnostic, options: ListOptions, unknown_faculties: Mapping[str, int], first_date: date | None
) -> Iterator[tuple[str, ListOptions]]:
    """Yield the command-line options that may remove an obstacle, each with options that simulate it."""
    if reason.code == "no_faculty":
        yield "--faculty ID", replace(options, faculty_id=0)
    if reason.code == "no_end":
        yield DURATION_OPTION, replace(options, duration=5)
    if reason.code == "needs_first_day" and first_date is not None:
        yield "--from DATE", replace(options, first_day=first_date)
    if unknown_faculties:
        new_faculties = dict(enumerate(unknown_faculties, max(options.faculties, default=0) + 1))
        yield "--add-faculties", replace(options, faculties={**options.faculties, **new_faculties})
