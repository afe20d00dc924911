"""Find the warnings that mean that some rows have two readings, which book different dates, times or rooms.

Most concern a column, and are settled once the user chooses its role. That choice is a kept answer.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property
from typing import Final, NamedTuple

from ops.diagnostic import Diagnostic
from ops.lists.courses.sections import ImportedSection
from ops.lists.export_tables import is_export
from ops.lists.files.tables import Row
from ops.lists.list_options import ListOptions
from ops.lists.request_rows import DATES, PROGRAM, WEEKDAYS, WEEKS
from ops.lists.tables.columns import DAYS, FROM, HOURS, IGNORED, SEATS, cell_at, cells_at
from ops.lists.tables.table_detection import DetectedTable
from ops.lists.times.date_cells import RowDates
from ops.lists.times.row_weeks import RowWeeksParser
from ops.lists.times.unread_times import rows_limited_by_dates
from ops.times.time_parser import WORD

_ROLES_OF_UNUSED_COLUMNS: Final = {
    "week_counts": WEEKS,
    "unused_column": WEEKS,
    "unused_calendar_weeks": WEEKS,
    "split_calendar_weeks": WEEKS,
    "unused_dates": DATES,
    "unused_days": DAYS,
    "unused_times": HOURS,
    "compact_start": FROM,
    "unused_enrollment": SEATS,
    "larger_unused": SEATS,
    "merged_courses": PROGRAM,
}
"""For each warning about unused columns, the role of its other reading."""

_SU: Final = re.compile("su", re.IGNORECASE)


class Doubt(NamedTuple):
    """Why some rows have two readings. Choosing the role of the column with the index `column` settles it.

    `hides_meetings` is true if even a row without meeting times has some in the other reading.
    """

    reason: Diagnostic
    rows: Sequence[Row]
    column: int | None = None
    hides_meetings: bool = False


class DoubtFinder:
    """Find the doubts about the `sections` of a table. `rows` are those of its rows that may need a room."""

    def __init__(
        self,
        table: DetectedTable,
        rows: Sequence[Row],
        sections: Sequence[ImportedSection],
        weeks_parser: RowWeeksParser,
        options: ListOptions,
        *,
        has_hours: bool,
    ) -> None:
        self._table = table
        self._rows = rows
        self._sections = sections
        self._weeks_parser = weeks_parser
        self._options = options
        self._has_hours = has_hours

    def find(self, notes: Iterable[Diagnostic]) -> list[Doubt]:
        """Return the open doubts among the notes of a finished reading."""
        doubts = []
        weeks = self._weeks_parser.column
        if self._has_hours and weeks.doubt is not None:
            doubts.append(Doubt(Diagnostic("unclear_week_numbers"), list(filter(weeks.is_doubtful, self._rows))))
        # The meaning of an export's columns is known.
        if not (self._options.is_own_export or is_export(self._table)):
            doubts += [doubt for note in notes for doubt in self._doubts_in(note)]
        return [doubt for doubt in doubts if doubt.rows]

    def _doubts_in(self, note: Diagnostic) -> Iterable[Doubt]:
        table = self._table
        # A JSON row has a field for each purpose, so an omitted one is no oversight.
        is_file = self._options.rooms_and_instructors is None
        match note.code:
            case code if code in _ROLES_OF_UNUSED_COLUMNS:
                return self._doubts_about_unused_columns(note)
            case "dates":
                return self._doubts_about_undated_term(note)
            case "other_weekday":
                indexes = table.column_indexes(DAYS) or table.column_indexes(HOURS, FROM, *WEEKDAYS)
                return self._unless_confirmed("unclear_weekday", indexes, note)
            case "weekly_row" if is_file and self._has_mostly_single_dates:
                return self._unless_confirmed("unclear_weekly_row", self._dates.indexes, note)
            case "one_day_range":
                return self._unless_confirmed("unclear_one_day", table.column_indexes(WEEKS), note)
            case "offset_ignored":
                return self._unless_confirmed("unclear_offset", table.column_indexes(HOURS, FROM), note)
            case "su_is_sunday":
                return self._doubts_about_su(note)
            case "nameless_meeting" if is_file:
                return [Doubt(Diagnostic("unclear_name"), self._with_rows_above(note), hides_meetings=True)]
            case "many_dates":
                return [Doubt(Diagnostic("unclear_dates"), self._rows_of(note))]
            case "extra_cells":
                return [Doubt(Diagnostic(note.code), self._rows_of(note))]
            case "similar_sheets":
                return [Doubt(Diagnostic("unclear_sheet", note.values), self._rows)]
        return ()

    @cached_property
    def _dates(self) -> RowDates:
        return RowDates(self._table, self._options.first_day, self._options.details.calendar)

    @cached_property
    def _has_mostly_single_dates(self) -> bool:
        """Among ranges of dates, an empty cell is the usual way to write the whole term."""
        return 2 * sum(map(self._dates.is_single_day, self._rows)) >= len(self._rows)

    def _rows_of(self, note: Diagnostic) -> Sequence[Row]:
        """Return the rows that a note names, or all if it is about the whole file."""
        lines = set(note.lines)
        if not lines:
            return self._rows
        return [row for row in self._rows if row.line in lines and row.sheet == note.sheet]

    def _filled_rows(self, note: Diagnostic, index: int) -> list[Row]:
        cells = set(self._table.distinct_cells(index))
        return [row for row in self._rows_of(note) if cell_at(row, index) in cells]

    def _columns_of(self, note: Diagnostic, indexes: Iterable[int]) -> list[int]:
        titles = {note.values[0], *note.values[0].split(", ")}
        return [index for index in indexes if self._table.title(index) in titles]

    def _doubt_about_column(self, code: str, index: int, role: str, rows: Sequence[Row]) -> Doubt:
        name = self._table.names[index]
        return Doubt(Diagnostic(code, (name, f"{name}={role}", f"{name}={IGNORED}")), rows, index)

    def _unless_confirmed(self, code: str, indexes: Sequence[int], note: Diagnostic) -> Iterator[Doubt]:
        """Yield a doubt about the reading of a column that is used, unless the user has chosen its role."""
        if indexes and indexes[0] not in self._table.chosen_indexes:
            index = indexes[0]
            yield self._doubt_about_column(code, index, self._table.columns[index].field, self._rows_of(note))

    def _doubts_about_undated_term(self, note: Diagnostic) -> Iterator[Doubt]:
        for index in self._columns_of(note, range(len(self._table.columns))):
            yield self._doubt_about_column("unclear_without_term_dates", index, DATES, self._filled_rows(note, index))

    def _doubts_about_unused_columns(self, note: Diagnostic) -> Iterator[Doubt]:
        table = self._table
        if self._options.columns is not None:  # it gives every column its role
            return
        answered = table.chosen_indexes.union(table.meanings.by_column if table.meanings else ())
        role = _ROLES_OF_UNUSED_COLUMNS[note.code]
        for index in self._columns_of(note, table.unused_column_indexes()):
            if index not in answered:
                rows = self._rows_changed_by(index, role, self._filled_rows(note, index))
                doubt = self._doubt_about_column("unclear_column", index, role, rows)
                yield doubt._replace(hides_meetings=role in (HOURS, FROM))

    def _rows_changed_by(self, index: int, role: str, rows: Sequence[Row]) -> Sequence[Row]:
        """Return those rows that would be booked differently if an unused column had this role."""
        if role == PROGRAM:
            return list(self._simultaneous_courses(index))
        if role not in (WEEKS, DATES):
            return rows
        if not self._has_hours:  # see `unread_times`
            return ()
        undated_rows = [row for row in rows if not self._has_all_dates(row)]
        if role == WEEKS:
            return undated_rows
        return rows_limited_by_dates(self._table, index, undated_rows, self._options.details.calendar)

    def _has_all_dates(self, row: Row) -> bool:
        """Return whether a row has the date of its only meeting, or its first and last day."""
        return self._dates.is_single_day(row) or len(self._dates.cells(row)) > 1

    def _simultaneous_courses(self, index: int) -> Iterator[Row]:
        """Yield the rows that count as one meeting although they differ in a column, and may need a room each."""
        for section in self._sections:
            if section.crn or len(section.rows) == 1:
                continue
            rows_by_schedule = defaultdict[object, list[Row]](list)
            for row in section.rows:
                # A list may have a row for each instructor's address.
                if cell_at(row, index) and "@" not in cell_at(row, index):
                    rows_by_schedule[self._weeks_parser.schedule(row)].append(row)
            for rows in rows_by_schedule.values():
                if len({cell_at(row, index) for row in rows}) > 1:
                    yield from rows

    def _doubts_about_su(self, note: Diagnostic) -> Iterator[Doubt]:
        indexes = self._table.column_indexes(DAYS, HOURS)
        for row in self._rows_of(note):
            for index, cell in zip(indexes, cells_at(row, indexes), strict=True):
                for word in filter(_SU.search, WORD.findall(cell)):
                    values = self._table.names[index], word, _SU.sub("U", word)
                    yield Doubt(Diagnostic("unclear_su", values), [row])

    def _with_rows_above(self, note: Diagnostic) -> list[Row]:
        """Return a note's rows, each with the row above, whose section would otherwise lose a meeting."""
        lines = set(note.lines)
        rows = list[Row]()
        for position, row in enumerate(self._rows):
            if row.line in lines and row.sheet == note.sheet:
                rows += self._rows[max(position - 1, 0) : position + 1]
        return rows
