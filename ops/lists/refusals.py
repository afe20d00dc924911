"""Advise on a list that was refused or read in part: which roles its columns lack, and whether other sheets help."""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Final

from ops.diagnostic import Diagnostic
from ops.lists.ambiguous_columns import choose_faculty_column, detect_course_number_columns
from ops.lists.courses.extra_columns import detect_extra_columns, mark_named_extra_columns
from ops.lists.courses.roomless_rows import suggest_status_columns
from ops.lists.courses.sections import detect_time_columns
from ops.lists.exam_grid import has_grid_header
from ops.lists.faculty_lookup import FacultyResolver
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.tables import DecodedFile, Row
from ops.lists.list_options import ListOptions
from ops.lists.request_import import RequestImport
from ops.lists.request_rows import DATES, DURATION, PROGRAM, REQUEST_COLUMNS, SECTIONS, WEEKDAYS
from ops.lists.tables.column_errors import COLUMN_ERRORS, add_column_table, refused_sheet
from ops.lists.tables.columns import (
    DAYS,
    FACULTY,
    FROM,
    HOURS,
    SEATS,
    UNTIL,
    cells_at,
    field_for_title,
    find_header_row,
    stated_cells,
    truncate_for_message,
)
from ops.lists.tables.table_detection import find_first_multi_cell_row, read_columns
from ops.lists.times.date_columns import are_mostly_dates
from ops.times.time_parser import are_mostly_times, are_weekday_cells

_SAMPLE_ROWS: Final = 200
_GRID_COLUMNS_MIN: Final = 3
_ROLES_BY_ERROR: Final = {"no_faculty": [FACULTY], "no_days": [DAYS, DATES], "no_end": [UNTIL, DURATION]}


def describe_refusal(error: InvalidImportFile, source: DecodedFile, options: ListOptions) -> InvalidImportFile:
    """Return the error for a refused file, with its table of columns if choosing their roles may help."""
    code = error.diagnostic.code
    if code not in COLUMN_ERRORS:
        return error
    if code in ("no_header", "no_column") and has_grid_header(source):
        error.diagnostic = Diagnostic("grid_as_list", sheet=error.diagnostic.sheet)
        return error
    sheet = refused_sheet(error, source, SECTIONS, options.sheets)
    header = find_header_row(sheet, SECTIONS)
    start = find_first_multi_cell_row(sheet.rows) if header is None else header.row_index
    if code != "no_faculty" and _is_timetable_grid(*_titles_and_columns(sheet.rows[start : start + _SAMPLE_ROWS])):
        error.diagnostic = Diagnostic("grid", sheet=error.diagnostic.sheet)
        return error
    if code == "no_header" and header is not None:  # it is a header only for a list with meeting times
        titles = truncate_for_message(", ".join(column.title for column in header.columns if column.title))
        error.diagnostic = error.diagnostic._replace(code="no_column", values=(PROGRAM, titles))
    table = detect_time_columns(read_columns(sheet, SECTIONS, options.columns, options.roles), options)
    has_times = bool(table.column_indexes(HOURS, FROM, *WEEKDAYS))
    is_explicit = options.columns is not None
    needed_roles = [PROGRAM, *_ROLES_BY_ERROR.get(code, ()), SEATS]
    if code == "no_faculty" and not has_times:
        table = mark_named_extra_columns(read_columns(sheet, REQUEST_COLUMNS, options.columns, options.roles))
    elif not has_times:
        needed_roles.insert(1, HOURS)
    has_default = options.faculty_id is not None
    table = choose_faculty_column(
        table, FacultyResolver(options.faculties), has_default=has_default, is_explicit=is_explicit
    )
    if not is_explicit:
        lacks_ends = not table.column_indexes(UNTIL)
        table = detect_extra_columns(detect_course_number_columns(table), has_hours=True, lacks_ends=lacks_ends)
    add_column_table(error, source, sheet, suggest_status_columns(table), needed_roles)
    return error


def _titles_and_columns(rows: Sequence[Row]) -> tuple[Sequence[str], Sequence[Sequence[str]]]:
    """Return the cells of the first row, and the filled cells of each column below it."""
    indexes = range(max(len(row.cells) for row in rows))
    body = rows[1:] or rows
    columns = [list(stated_cells(body, index)) for index in indexes]
    return cells_at(rows[0], indexes), columns


def _may_be_courses(cells: Sequence[str]) -> bool:
    """Return whether a column holds more than times, or marks such as `X`."""
    return any(len(cell) > 3 for cell in cells) and not are_mostly_times(cells)


def _is_timetable_grid(titles: Sequence[str], columns: Sequence[Sequence[str]]) -> bool:
    """Return whether a table is a timetable with the courses in its cells, under days, times or rooms."""
    if any(map(str.isdigit, titles[0])) or not columns[0]:
        return False
    headings = [title for title, cells in zip(titles[1:], columns[1:], strict=True) if title and _may_be_courses(cells)]
    days = [title for title in headings if field_for_title(title, SECTIONS) in WEEKDAYS or are_mostly_dates([title])]
    times = [title for title in headings if are_mostly_times([title])]
    lists_times = not titles[0] or are_mostly_times(columns[0]) or are_weekday_cells(columns[0])
    # The first row of a list without a header has codes too, which would pass for the names of rooms.
    repeats_title = any(title and title in cells for title, cells in zip(titles, columns, strict=True))
    is_data = repeats_title or (bool(titles[0]) and are_weekday_cells([titles[0], *columns[0]]))
    rooms = [title for title in headings if lists_times and not is_data and any(map(str.isdigit, title))]
    return any(len(kind) >= _GRID_COLUMNS_MIN and 2 * len(kind) > len(headings) for kind in (days, times, rooms))


def with_checked_sheet_advice(result: RequestImport, read_all_sheets: Callable[[], RequestImport]) -> RequestImport:
    """Drop the warning about other sheets if they only repeat the rows that were read.

    If they would stop the import, the warning stays, but they are not offered.
    """
    try:
        trial = read_all_sheets()
    except InvalidImportFile:
        return replace(result, similar_sheets=())
    if trial.problems and not result.problems and not trial.unknown_faculties:
        return replace(result, similar_sheets=())
    if trial.problems or _contents(trial) != _contents(result) or _unclear_rows(trial) != _unclear_rows(result):
        return result
    return replace(result, similar_sheets=(), notes=[note for note in result.notes if note.code != "similar_sheets"])


def _contents(result: RequestImport) -> Counter[object]:
    return Counter(
        (request.faculty_id, request.program, request.room_counts, request.fit) for request in result.requests
    )


def _unclear_rows(result: RequestImport) -> set[tuple[str, str, str]]:
    return {(row.program, row.group, row.times_text) for row in result.skipped_rows}
