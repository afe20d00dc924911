"""Find the table of a list of requests, decide what its columns mean, and select its rows."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import groupby
from operator import attrgetter
from typing import Final

from ops.diagnostic import Diagnostic
from ops.lists.ambiguous_columns import (
    choose_faculty_column,
    detect_course_number_columns,
    find_days_column_without_times,
    id_columns,
)
from ops.lists.answers.column_meanings import with_meanings
from ops.lists.courses.extra_columns import detect_extra_columns, mark_named_extra_columns
from ops.lists.courses.roomless_rows import suggest_status_columns
from ops.lists.courses.sections import find_section_table
from ops.lists.export_tables import replace_room_names_with_counts
from ops.lists.faculty_lookup import FacultyResolver
from ops.lists.files.diagnostics import Diagnostics, InvalidImportFile
from ops.lists.files.tables import DecodedFile, Row
from ops.lists.list_options import ListOptions
from ops.lists.request_rows import (
    CLASSROOMS,
    CODE,
    CRN,
    DATES,
    GROUP,
    LABS,
    PROGRAM,
    REQUEST_COLUMNS,
    WEEKDAYS,
    WEEKS,
)
from ops.lists.tables.cells import parse_whole_number
from ops.lists.tables.columns import (
    DAYS,
    FACULTY,
    FROM,
    HOURS,
    IGNORED,
    LABELS,
    SEATS,
    UNTIL,
    cell_at,
    cells_at,
    column_cells,
)
from ops.lists.tables.row_cleanup import is_total_label, join_merged_rows, total_row_subject
from ops.lists.tables.table_detection import DetectedTable, find_table
from ops.lists.times.compact_starts import compact_start_warnings
from ops.lists.times.meeting_rows import RowTimesParser
from ops.lists.times.schedule_columns import find_ignored_times
from ops.lists.times.unread_times import find_unread_times
from ops.lists.times.weekday_columns import require_whole_week
from ops.words import words_in

_SECTION_FIELDS: Final = (HOURS, FROM, UNTIL, DAYS, DATES, WEEKS, CRN, *WEEKDAYS)
"""The fields that only a list with meeting times has."""


def find_request_table(source: DecodedFile, options: ListOptions) -> tuple[DetectedTable, bool]:
    """Return a file's table of requests, and whether its rows have meeting times. Raise `InvalidImportFile`."""
    is_explicit = options.columns is not None
    sections = find_section_table(source, options)
    times_parser = None if sections is None else RowTimesParser(sections)
    has_hours = times_parser is not None and times_parser.has_hours
    if sections is not None and has_hours:
        table = sections if is_explicit else detect_course_number_columns(sections)
    else:
        table = _table_without_times(source, sections, options)
    for warning in compact_start_warnings(sections) if sections else ():
        table = table.with_note(warning)
    table = _require_faculty_source(
        table, options.faculties, has_default=options.faculty_id is not None, is_explicit=is_explicit
    )
    if not has_hours and not is_explicit and (ignored_times := find_ignored_times(table)):
        # Each row would get its rooms for the whole week.
        raise InvalidImportFile(Diagnostic("passed_times", ignored_times))
    if not has_hours and any(row.meaning.week_limits for row in table.rows):
        raise InvalidImportFile(Diagnostic("weeks_without_times"))
    table = drop_hidden_and_join_merged(replace_room_names_with_counts(table))
    if options.faculty_id is not None or table.column_index(FACULTY) is not None:  # else each sheet is a faculty
        table = without_rows_of_copied_sheets(table, merges_sections=has_hours and not options.apart)
    if not is_explicit:
        lacks_ends = times_parser is not None and times_parser.lacks_ends
        table = detect_extra_columns(table, has_hours=has_hours, lacks_ends=lacks_ends)
        require_whole_week(table)
    if has_hours:
        return suggest_status_columns(table), True
    table = suggest_status_columns(without_totals(table))
    return _with_warnings_about_times(table, sections, options), False


def _with_warnings_about_times(
    table: DetectedTable, sections: DetectedTable | None, options: ListOptions
) -> DetectedTable:
    """Warn of the columns which suggest that the rows of a table without times do not need the whole week."""
    notes = Diagnostics(table.notes)
    warnings = list(find_unread_times(table, sections, options))
    notes.extend(warnings)
    if sections is not None and not warnings and (days := find_days_column_without_times(sections)) is not None:
        notes.add("no_times", sections.title(days), rows=sections.rows_with(days, sections.distinct_cells(days)))
    return replace(table, notes=notes.all())


def _table_without_times(source: DecodedFile, sections: DetectedTable | None, options: ListOptions) -> DetectedTable:
    """Return the table of a file in which no meeting times were found. `sections` is its reading as sections."""
    try:
        table = find_table(source, REQUEST_COLUMNS, options.columns, options.sheets, options.roles)
    except InvalidImportFile:
        if sections is not None and options.columns is None and (ignored_times := find_ignored_times(sections)):
            raise InvalidImportFile(Diagnostic("passed_times", ignored_times)) from None
        if sections is None or not (
            sections.column_indexes(HOURS, DAYS, FROM, UNTIL, DATES) or sections.extra_column_indexes(DATES)
        ):
            raise
        raise _no_times_error(sections) from None  # the header was recognized, so blame the cells
    table = with_meanings(mark_named_extra_columns(table), options.meanings, options.kept_meanings)
    for index in table.column_indexes(LABELS):
        if table.columns[index].label in _SECTION_FIELDS:  # these words must not be taken for room features
            table = table.with_field(index, IGNORED)
    if sections is None:
        return table
    for index in sections.column_indexes(HOURS, FROM, UNTIL):
        if (options.columns is not None or index in sections.chosen_indexes) and sections.distinct_cells(index):
            raise _no_times_error(sections)
    return table


def _no_times_error(sections: DetectedTable) -> InvalidImportFile:
    if warning := next(compact_start_warnings(sections), None):
        lacks_only_duration = not sections.chosen_indexes.isdisjoint(sections.column_indexes(FROM))
        return InvalidImportFile(Diagnostic("no_end") if lacks_only_duration else warning)
    return InvalidImportFile(Diagnostic("no_start_and_end") if sections.rows else Diagnostic("nothing", ("request",)))


def _require_faculty_source(
    table: DetectedTable, faculties: Mapping[int, str], *, has_default: bool, is_explicit: bool
) -> DetectedTable:
    """Choose the faculty column. Raise `InvalidImportFile` if no column, sheet name or default names a faculty."""
    table = choose_faculty_column(table, FacultyResolver(faculties), has_default=has_default, is_explicit=is_explicit)
    if not has_default and table.column_index(FACULTY) is None and all(row.sheet is None for row in table.rows):
        error = InvalidImportFile(Diagnostic("no_faculty"))
        error.similar_sheets = table.similar_sheets
        raise error
    return table


def drop_hidden_and_join_merged(table: DetectedTable) -> DetectedTable:
    """Return the table without hidden rows, and with each group of merged rows joined into one."""
    notes = Diagnostics(table.notes)
    if hidden := [row for row in table.rows if row.is_hidden]:
        notes.add("hidden", rows=hidden)
    times = table.column_indexes(HOURS, FROM, *WEEKDAYS)
    names = table.column_indexes(PROGRAM)
    rows = list(
        join_merged_rows(
            [row for row in table.rows if not row.is_hidden],
            used=[index for index, column in enumerate(table.columns) if column.field != IGNORED],
            names=names,
            identifying=[
                *id_columns(table),
                *table.column_indexes(CODE, CRN),
                *(table.column_indexes(SEATS) if times else ()),
            ],
        )
    )
    amounts = times or table.column_indexes(CLASSROOMS, LABS)
    for row in rows:
        if row.continuation_lines:
            notes.extend([Diagnostic("continued", (), row.continuation_lines, row.sheet)])
        if any(index in amounts and cell_at(row, index) for index in row.merged_columns):
            notes.add("shared_cells", rows=[row])
    return replace(table, rows=rows, notes=notes.all())


def without_rows_of_copied_sheets(table: DetectedTable, *, merges_sections: bool) -> DetectedTable:
    """Return the table without the rows that a sheet copies from earlier ones, as another view of the same list does.

    A few equal rows may be a coincidence, and stay. So do the rows of sections that are merged later anyway.
    """
    sheets = [list(rows) for _, rows in groupby(table.rows, attrgetter("sheet"))]
    if len(sheets) < 2:
        return table
    ids = id_columns(table)
    compared = []
    for index, column in enumerate(table.columns):
        # A copy may number its rows differently, under `ID` or without a title.
        has_content = column.field != IGNORED or (column.title and index not in ids)
        if has_content and all(index in rows[0].file_columns for rows in sheets):
            compared.append(index)
    notes = Diagnostics(table.notes)
    kept_rows = []
    earlier = Counter[tuple[str, ...]]()
    for rows in sheets:
        keys = [tuple(cells_at(row, compared)) for row in rows]
        copies = earlier & Counter(keys)
        is_copy = 2 * copies.total() > min(len(rows), earlier.total())
        for row, key in zip(rows, keys, strict=True):
            is_merged = merges_sections and not table.is_blank(row, GROUP, CRN)
            if is_copy and copies[key] and not is_merged:
                copies[key] -= 1
                notes.add("other_sheet_row", rows=[row])
            else:
                kept_rows.append(row)
        earlier |= Counter(keys)
    return replace(table, rows=kept_rows, notes=notes.all())


def without_totals(table: DetectedTable) -> DetectedTable:
    """Return the table without its totals and subtotals."""
    notes = Diagnostics(table.notes)
    rows = list[Row]()
    group_start = 0
    for row in table.rows:
        if rows and rows[-1].sheet != row.sheet:
            group_start = len(rows)
        labels = [cell_at(row, index) for index in table.column_indexes(FACULTY, CODE, PROGRAM)]
        subject = next((words for words in map(total_row_subject, labels) if words is not None), None)
        is_total = any(map(is_total_label, labels))
        if not is_total and subject is not None:
            # `Total Quality` may be a course, so its numbers must be the sums of its group or of its sheet.
            group_rows = rows[group_start:]
            sheet_rows = [other for other in rows if other.sheet == row.sheet]
            is_total = any(_is_sum_of_rows(table, row, subject, above) for above in (group_rows, sheet_rows))
        if is_total:
            notes.add("total", rows=[row])
            group_start = len(rows)
        else:
            rows.append(row)
    return replace(table, rows=rows, notes=notes.all())


def _is_sum_of_rows(table: DetectedTable, row: Row, subject: str | None, rows_above: Sequence[Row]) -> bool:
    """Return whether a row's numbers are the sums of the rows above it.

    A single row may have the same numbers by chance, so the `subject` of the total must then name it.
    """
    if len(rows_above) < 2:
        names = {" ".join(words_in(cell)) for other in rows_above for cell in other.cells}
        if subject not in names:
            return False
    matches = []
    for index in table.column_indexes(CLASSROOMS, LABS, SEATS):
        if total := parse_whole_number(cell_at(row, index)):
            sum_above = sum(parse_whole_number(cell) or 0 for cell in column_cells(rows_above, index))
            matches.append(total == sum_above)
    return bool(matches) and all(matches)
