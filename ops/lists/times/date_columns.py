"""Find dates where a table does not announce them: beside times, under other titles, or with a UTC offset.

A date that is overlooked turns an exam into a weekly class, so a date that is not used is always reported.
"""

import re
from collections.abc import Collection, Iterator
from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from typing import Final
from zoneinfo import ZoneInfo

from ops.diagnostic import Diagnostic
from ops.lists.files.diagnostics import Diagnostics
from ops.lists.request_rows import DATE_WORDS, DATES, WEEKDAYS, WEEKS
from ops.lists.tables.columns import DAYS, FROM, HOURS, IGNORED, UNTIL, cell_at
from ops.lists.tables.row_cleanup import with_replaced_cells
from ops.lists.tables.table_detection import DetectedTable
from ops.times.date_parser import cells_with_dates, split_date_and_time
from ops.times.time_parser import starts_with_time
from ops.words import word_set, words_in

_WITH_OFFSET: Final = re.compile(
    r"\d{4}-\d\d-\d\d[T ](?P<time>\d\d:\d\d)(?P<seconds>:\d\d(?:\.\d+)?)? ?(?P<offset>Z|UTC|[+-]\d\d(?::?\d\d)?)"
)
_ODD_TIME: Final = re.compile(r"\d\d?:\d(?:[1-46-9]|\d:(?!00))")
"""A time that is not a multiple of five minutes. It records when something happened, rather than a meeting's start."""

_MIDNIGHT: Final = re.compile(r"0?0:00|12:00(?::00)? ?am", re.IGNORECASE)


def detect_date_columns(table: DetectedTable, time_zone: str | None) -> DetectedTable:
    """Return the table with days that are dates read as dates, and dates that include a time read as times."""
    for index in table.column_indexes(DAYS):
        if are_mostly_dates(table.distinct_cells(index)):
            table = table.with_field(index, DATES)
    if not table.column_indexes(HOURS, FROM, *WEEKDAYS):
        timed = [index for index in table.column_indexes(DATES) if are_mostly_datetimes(table.distinct_cells(index))]
        for index, field in zip(timed, (FROM, UNTIL), strict=False):
            has_ranges = any(_has_start_and_end(cell) for cell in table.distinct_cells(index))
            table = table.with_field(index, HOURS if has_ranges else field)
    for index in table.column_indexes(HOURS, FROM, UNTIL):
        table = _with_local_times(table, index, time_zone)
    return table


def are_mostly_dates(cells: Collection[str]) -> bool:
    return 2 * len(cells_with_dates(cells)) > len(cells)


def are_mostly_datetimes(cells: Collection[str]) -> bool:
    """Return whether most cells have a date and a time at which a meeting might begin."""
    times = [time for _, time in map(split_date_and_time, cells) if time and not _ODD_TIME.match(time)]
    return 2 * len(times) > len(cells) and not all(map(_MIDNIGHT.match, times))


def is_timestamp(cell: str) -> bool:
    return _ODD_TIME.match(split_date_and_time(cell)[1]) is not None


def _has_start_and_end(cell: str) -> bool:
    """Return whether a cell has a start and an end. In `09:00-05:00` or `09:00:00-11:00`, the second is an offset."""
    if match := _WITH_OFFSET.fullmatch(cell):
        return not match["seconds"] and match["offset"][0] == "-" and match["offset"][1:] > match["time"]
    return starts_with_time(split_date_and_time(cell)[1])


def _with_local_times(table: DetectedTable, index: int, time_zone: str | None) -> DetectedTable:
    """Convert a column's times with a UTC offset to the cluster's zone. If it has none, the offsets are dropped."""
    local_times = {}
    is_shifted = False
    for cell in filter(_WITH_OFFSET.fullmatch, table.distinct_cells(index)):
        if table.columns[index].field == HOURS and _has_start_and_end(cell):
            continue
        with suppress(ValueError, OverflowError):  # the row is then unclear
            written = datetime.fromisoformat(cell.replace("UTC", "Z"))
            local = written if time_zone is None else written.astimezone(ZoneInfo(time_zone))
            local_times[cell] = f"{local:%Y-%m-%d %H:%M}"
            is_shifted |= local.utcoffset() != written.utcoffset()
    if not local_times:
        return table
    table = replace(table, rows=with_replaced_cells(table.rows, index, local_times))
    if time_zone is None:
        return table.with_note(Diagnostic("offset_ignored"))
    return table.with_note(Diagnostic("offset_converted", (time_zone,))) if is_shifted else table


def unused_date_warnings(table: DetectedTable) -> Iterator[Diagnostic]:
    """Yield a warning for each column with dates that is not read as dates or times."""
    used_indexes = {
        *table.column_indexes(DATES, WEEKS, DAYS, HOURS, FROM, UNTIL, *WEEKDAYS),
        *table.extra_column_indexes(DATES, IGNORED),
    }
    reported_titles = {note.values[0] for note in table.notes if note.code == "unread_dates"}
    for index, column in enumerate(table.columns):
        if index in used_indexes or table.title(index) in reported_titles:
            continue
        cells = table.distinct_cells(index)
        is_unused = column.field == IGNORED and index not in table.extra_fields
        if is_unused and not word_set(DATE_WORDS).isdisjoint(words_in(column.title)):
            dates = {cell for cell in cells if any(map(str.isdigit, cell))}
        else:
            dates = cells_with_dates(cells, needs_year=not is_unused)
        timestamps = list(filter(is_timestamp, dates))
        if 2 * len(timestamps) < len(dates):
            notes = Diagnostics()
            notes.add(
                "unused_dates", table.title(index), rows=[row for row in table.rows if cell_at(row, index) in dates]
            )
            yield from notes.all()
