"""Prepare one of Aulario's own exports for being read as a list."""

import re
from contextlib import suppress
from dataclasses import replace
from typing import Final

from ops.lists.files.diagnostics import Diagnostics
from ops.lists.files.tables import Row
from ops.lists.list_options import ListOptions
from ops.lists.request_rows import CLASSROOMS, DATES, LABS, WEEKS
from ops.lists.tables.cells import parse_whole_number
from ops.lists.tables.columns import cell_at
from ops.lists.tables.row_cleanup import with_cell
from ops.lists.tables.table_detection import DetectedTable
from ops.lists.times.date_cells import RowDates
from ops.times.weekdays import TimeParseError
from projections.rooms.domain.term_calendar import TermCalendar

ALLOCATION_TITLES: Final = ("transaction_id", "classrooms", "labs", "mobile")
TIMETABLE_TITLES: Final = frozenset(("Shown as", "Se muestra como"))

_EXCEPTIONS: Final = re.compile(r"(?:except|excepto|salvo) ")
_SEVERAL_PERIODS: Final = re.compile(r" (?:and|y) ")


def is_export(table: DetectedTable) -> bool:
    """Return whether a table is an export of allocations, or a timetable from the pages or the command."""
    titles = {column.title for column in table.columns}
    return titles.issuperset(ALLOCATION_TITLES) or not titles.isdisjoint((*TIMETABLE_TITLES, "display_name"))


def without_dates_of_other_terms(table: DetectedTable, options: ListOptions) -> DetectedTable:
    """Let weeks replace the dates in an export of another term.

    Those dates have no year, and would fall on other weekdays in this term.
    """
    weeks_index = table.column_index(WEEKS)
    date_indexes = table.column_indexes(DATES)
    if weeks_index is None or not date_indexes or not is_export(table):
        return table
    term_index = next((index for index, column in enumerate(table.columns) if column.title == "term"), None)
    calendar = options.details.calendar
    dates = RowDates(table, options.first_day, calendar)
    notes = Diagnostics(table.notes)
    rows = []
    for row in table.rows:
        # A timetable does not name its term.
        is_own = options.is_own_export if term_index is None else cell_at(row, term_index) == options.term
        if is_own or _may_have_moved(table, row):
            rows.append(row)
            continue
        text = table.cell(row, DATES)
        lists_exceptions = _EXCEPTIONS.match(text) is not None
        weeks = cell_at(row, weeks_index) or _weeks_of_dates(row, dates, calendar)
        if weeks or lists_exceptions:
            # A gap in the dates may be a cancelled meeting, or a weekday that ends earlier than the others.
            if "," not in weeks and (lists_exceptions or _SEVERAL_PERIODS.search(text)):
                notes.add("other_term_dates", rows=[row])
            row = with_cell(row, weeks_index, weeks)
            for index in date_indexes:
                row = with_cell(row, index, "")
        rows.append(row)
    return replace(table, rows=rows, notes=notes.all())


def _may_have_moved(table: DetectedTable, row: Row) -> bool:
    """Return whether a row's dates may name a room for each period. Its number of rooms is then unknown."""
    room_count = sum(parse_whole_number(table.cell(row, field)) or 0 for field in (CLASSROOMS, LABS))
    return room_count > 1 and ";" in table.cell(row, DATES)


def _weeks_of_dates(row: Row, dates: RowDates, calendar: TermCalendar | None) -> str:
    """Return the weeks that a row's range of dates touches, or "" unless it has a valid one."""
    with suppress(TimeParseError):
        days = dates.dates(row)
        if calendar is not None and len(days) > 1 and min(days) <= calendar.last and max(days) >= calendar.first:
            return f"{calendar.week_of(max(min(days), calendar.first))}-{calendar.week_of(max(days))}"
    return ""


def replace_room_names_with_counts(table: DetectedTable) -> DetectedTable:
    """Replace the room names of an allocation export by their number. Other tables are returned unchanged."""
    indexes = {column.title: index for index, column in enumerate(table.columns)}
    if not indexes.keys() >= set(ALLOCATION_TITLES):
        return table
    notes = Diagnostics(table.notes)
    rows = []
    for row in table.rows:
        cells = [cell_at(row, indexes[title]) for title in ALLOCATION_TITLES[1:]]
        if "ended" in indexes and cell_at(row, indexes["ended"]):
            cells = ["", "", ""]
        classrooms, labs, mobile_count = counts = list(map(_count_rooms, cells))
        if any(count == 1 and " " in cell for count, cell in zip(counts, cells, strict=True)):
            notes.add("one_room", rows=[row])
        row = with_cell(row, indexes["classrooms"], str(classrooms))
        row = with_cell(row, indexes["labs"], str(labs + mobile_count))
        if "weeks" in indexes:
            row = with_cell(row, indexes["weeks"], re.sub(r"(?<=\d) (?=\d)", ",", cell_at(row, indexes["weeks"])))
        rows.append(row)
    table = replace(table, rows=rows, notes=notes.all())
    table = table.with_field(indexes["classrooms"], CLASSROOMS).with_field(indexes["labs"], LABS)
    has_weeks = "weeks" in indexes and any(cell_at(row, indexes["weeks"]) for row in rows)
    return table.with_field(indexes["weeks"], WEEKS) if has_weeks else table


def _count_rooms(cell: str) -> int:
    """Count the names in a cell, which are separated by semicolons if any has a space, and otherwise by spaces.

    Without semicolons, words count as separate rooms if they are numbered alike: `A101 B7`, but not `Lab 1`.
    """
    if ";" in cell:
        return cell.count(";") + 1
    shapes = {re.sub(r"[^\W\d]+", "a", re.sub(r"\d+", "9", word)).rstrip("a") for word in cell.split()}
    return len(cell.split()) if len(shapes) == 1 and "9" in min(shapes) else int(bool(cell))
