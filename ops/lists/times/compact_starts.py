"""Read starts such as `0930` that have no end.

Such a number may also be a year or a code, so it is a time only with a duration, in a column that the user chose.
"""

import re
from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from ops.diagnostic import Diagnostic
from ops.lists.courses.extra_columns import extra_field_for_title
from ops.lists.files.tables import Row
from ops.lists.list_options import ListOptions
from ops.lists.request_rows import DURATION, SECTIONS
from ops.lists.tables.columns import FROM, HOURS, UNTIL, cell_at, field_for_title
from ops.lists.tables.row_cleanup import with_cell
from ops.lists.tables.table_detection import DetectedTable
from ops.times.time_parser import EARLIEST
from projections.rooms.domain.meeting_times import SLOT_MINUTES

_COMPACT_TIME: Final = re.compile(r"([01]?\d|2[0-3])([0-5]\d)")
"""A spreadsheet drops the leading zero, so `930` counts too."""


def expand_compact_starts(table: DetectedTable, options: ListOptions) -> DetectedTable:
    """Return the table with `09:30` for each `0930` that is certainly a start."""
    has_duration_title = any(extra_field_for_title(column.title) == DURATION for column in table.columns)
    if not (options.duration or table.extra_column_indexes(DURATION) or has_duration_title):
        return table
    for index in table.column_indexes(FROM):
        if options.columns is not None or index in table.chosen_indexes:
            table = replace(table, rows=[_with_expanded_start(table, row, index) for row in table.rows])
    return table


def _with_expanded_start(table: DetectedTable, row: Row, index: int) -> Row:
    match = _COMPACT_TIME.fullmatch(cell_at(row, index))
    if match is None or not table.is_blank(row, UNTIL):
        return row
    return with_cell(row, index, f"{match[1]}:{match[2]}")


def compact_start_warnings(table: DetectedTable) -> Iterator[Diagnostic]:
    """Yield a warning for each column whose numbers seem to be starts, but are not read as times."""
    indexes = [*table.column_indexes(FROM)]
    if not indexes:
        titles = {index: table.columns[index].title for index in table.unused_column_indexes()}
        indexes = [index for index, title in titles.items() if field_for_title(title, SECTIONS) in (FROM, HOURS)]
    for index in indexes:
        starts = list(filter(_is_likely_start, table.distinct_cells(index)))
        if not starts:
            continue
        rows = [row for row in table.rows_with(index, starts) if table.is_blank(row, HOURS, UNTIL)]
        if rows:
            yield Diagnostic("compact_start", (table.title(index), cell_at(rows[0], index)))


def _is_likely_start(cell: str) -> bool:
    match = _COMPACT_TIME.fullmatch(cell)
    return match is not None and 60 * int(match[1]) >= EARLIEST and int(match[2]) % SLOT_MINUTES == 0
