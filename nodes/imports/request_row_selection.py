"""Select the rows of a request file that request rooms, leaving out hidden rows, continuation rows and totals."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from nodes.imports.ambiguous_columns import id_columns
from nodes.imports.files.diagnostics import Diagnostic, Diagnostics
from nodes.imports.files.tables import Row
from nodes.imports.request_rows import CLASSROOMS, CODE, CRN, LABS, PROGRAM, WEEKDAYS
from nodes.imports.tables.cells import parse_whole_number, words_in
from nodes.imports.tables.columns import FACULTY, FROM, HOURS, IGNORED, SEATS, cell_at
from nodes.imports.tables.row_cleanup import is_total_label, join_merged_rows, total_row_subject
from nodes.imports.tables.table_detection import DetectedTable


def drop_hidden_and_join_merged(table: DetectedTable) -> DetectedTable:
    """Return the table without hidden rows, and with each group of merged rows joined into one."""
    notes = Diagnostics(table.notes)
    if hidden := [row for row in table.rows if row.is_hidden]:
        notes.add("hidden", rows=hidden)
    times, names = table.column_indexes(HOURS, FROM, *WEEKDAYS), table.column_indexes(PROGRAM)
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
        if row.continued:
            notes.extend([Diagnostic("continued", (), row.continued, row.sheet)])
        if any(index in amounts and cell_at(row, index) for index in row.merged):
            notes.add("shared_cells", rows=[row])
    return replace(table, rows=rows, notes=notes.all())


def without_totals(table: DetectedTable) -> DetectedTable:
    """Return the table without its totals and subtotals."""
    notes, rows, group_start = Diagnostics(table.notes), list[Row](), 0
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
