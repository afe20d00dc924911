"""Select the rows of a request file that request rooms, leaving out hidden rows, continuation rows and totals."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from itertools import groupby
from operator import attrgetter

from ops.lists.ambiguous_columns import id_columns
from ops.lists.files.diagnostics import Diagnostic, Diagnostics
from ops.lists.files.tables import Row
from ops.lists.request_rows import CLASSROOMS, CODE, CRN, GROUP, LABS, PROGRAM, WEEKDAYS
from ops.lists.tables.cells import parse_whole_number, words_in
from ops.lists.tables.columns import FACULTY, FROM, HOURS, IGNORED, SEATS, cell_at
from ops.lists.tables.row_cleanup import is_total_label, join_merged_rows, total_row_subject
from ops.lists.tables.table_detection import DetectedTable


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
    compared = [
        index
        for index, column in enumerate(table.columns)
        if (column.field != IGNORED or (column.title and index not in ids))
        and all(index in rows[0].file_columns for rows in sheets)
    ]
    notes = Diagnostics(table.notes)
    kept_rows = []
    earlier = Counter[tuple[str, ...]]()
    for rows in sheets:
        keys = [tuple(cell_at(row, index) for index in compared) for row in rows]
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
        if subject is None and not any(map(is_total_label, labels)):
            rows.append(row)
        elif any(map(is_total_label, labels)) or any(
            _is_sum_of_rows(table, row, subject, rows_above)
            for rows_above in (rows[group_start:], [other for other in rows if other.sheet == row.sheet])
        ):
            notes.add("total", rows=[row])
            group_start = len(rows)
        else:
            rows.append(row)
    return replace(table, rows=rows, notes=notes.all())


def _is_sum_of_rows(table: DetectedTable, row: Row, subject: str | None, rows_above: Sequence[Row]) -> bool:
    """Return whether a row's numbers are the sums of the rows above it.

    A single row may have the same numbers by chance, so the `subject` of the total must then name it.
    """
    if len(rows_above) < 2 and subject not in {
        " ".join(words_in(cell)) for other in rows_above for cell in other.cells
    }:
        return False
    sums = [
        total == sum(parse_whole_number(cell_at(other, index)) or 0 for other in rows_above)
        for index in table.column_indexes(CLASSROOMS, LABS, SEATS)
        if (total := parse_whole_number(cell_at(row, index)))
    ]
    return bool(sums) and all(sums)
