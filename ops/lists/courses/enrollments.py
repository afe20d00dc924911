"""Take the largest of a row's enrollments, and report numbers in unused columns that may be enrollments."""

import re
from collections.abc import Sequence
from statistics import median
from typing import Final

from es.text_cache import text_cache
from ops.lists.ambiguous_columns import id_columns
from ops.lists.courses.extra_columns import ENROLLMENT_WORDS, LIMIT_WORDS
from ops.lists.files.diagnostics import Diagnostics
from ops.lists.files.tables import Row
from ops.lists.request_rows import SECTIONS
from ops.lists.tables.cells import is_placeholder, parse_whole_number
from ops.lists.tables.columns import SEATS, SEATS_WORDS, cell_at, field_for_title, stated_cells
from ops.lists.tables.table_detection import DetectedTable
from ops.words import word_set, words_in
from projections.rooms.domain.catalog import SEATS_MAX

_GROUPED: Final = re.compile(r"[1-9]\d?[,.' \u2019]\d{3}")
_SIZE_WORDS: Final = (
    ENROLLMENT_WORDS | LIMIT_WORDS | word_set(f"{SEATS_WORDS} size quota headcount candidates expected")
)
_NOT_A_LIMIT: Final = ENROLLMENT_WORDS | word_set("actual act")
_CLASS_SIZE_WORDS: Final = ENROLLMENT_WORDS | word_set("headcount candidates")
_ACTUAL_WORDS: Final = word_set("actual act current enrolled registered inscritos matriculados inscrits iscritti")
_FORECAST_WORDS: Final = word_set("expected projected estimated previous prior demand demanda previstos esperados")
_OTHER_COUNTS: Final = word_set("id room wait waitlist xl xlst cross combined")
"""Title words of numbers that may well exceed a section's own enrollment."""

_SAMPLE_ROWS: Final = 1_000
_TYPICAL_CLASS: Final = range(10, 100)
"""The median of a column with an unknown title must lie here. Credits are smaller, and course numbers larger."""


class Enrollments:
    """The enrollment columns of a table. Student systems export both a limit and a count, and either may be larger."""

    def __init__(self, table: DetectedTable, notes: Diagnostics) -> None:
        self._table = table
        self._notes = notes
        self._extra_columns = table.extra_column_indexes(SEATS)
        self._used_columns = [*table.column_indexes(SEATS)[:1], *self._extra_columns]
        words = [set(words_in(column.title)) for column in table.columns]
        counts = [
            index for index, title in enumerate(words) if title & _NOT_A_LIMIT and not _is_enrollment_limit_title(title)
        ]
        self._count_columns = [index for index in counts if index in self._used_columns]
        self._actual_columns = self._find_actual_columns(words)
        unused = table.unused_column_indexes() if self._used_columns else ()
        self._unused_count_columns = [
            index for index in unused if words[index] & _CLASS_SIZE_WORDS and words[index].isdisjoint(_OTHER_COUNTS)
        ]
        if not self._used_columns and (index := self._guess_enrollment_column(words)) is not None:
            sizes = list(filter(_parse_seat_count, table.distinct_cells(index)))
            notes.add("unused_enrollment", table.title(index), rows=table.rows_with(index, sizes))

    def largest_enrollment(self, rows: Sequence[Row], seats: int) -> int:
        """Return the enrollment of a request whose first enrollment column says `seats`."""
        for index in self._extra_columns:
            for row in rows:
                number = _parse_seat_count(cell := cell_at(row, index))
                if number is None and not is_placeholder(cell):
                    self._notes.add("unread_enrollment", self._table.title(index), rows=[row])
                elif number is not None and number > seats:
                    seats = number
                    self._notes.add("larger_enrollment", self._table.title(index), rows=[row])
        for index in self._unused_count_columns:
            if _largest_in_column(rows, index) > seats:
                self._notes.add("larger_unused", self._table.title(index), rows=rows[:1])
        return seats

    def enrolled_count(self, rows: Sequence[Row]) -> int:
        """Return the number of students who are really enrolled, or 0 if the rows give only a limit."""
        return max((_largest_in_column(rows, index) for index in self._count_columns), default=0)

    def actual_count(self, rows: Sequence[Row]) -> int | None:
        """Return the number of enrolled students to report, or None if the rows state none. 0 is an empty class."""
        counts = [_parse_seat_count(cell_at(row, index)) for index in self._actual_columns for row in rows]
        return max((count for count in counts if count is not None), default=None)

    def _find_actual_columns(self, words: Sequence[set[str]]) -> list[int]:
        counts = [index for index in self._count_columns if words[index].isdisjoint(_FORECAST_WORDS)]
        if explicit := [index for index in counts if words[index] & _ACTUAL_WORDS]:
            return explicit
        # Without a limit beside it, a column such as `Students` only says how many seats to book.
        return counts if len(counts) < len(self._used_columns) else []

    def is_stated(self, rows: Sequence[Row]) -> bool:
        return any(_parse_seat_count(cell_at(row, index)) is not None for row in rows for index in self._used_columns)

    def _guess_enrollment_column(self, words: Sequence[set[str]]) -> int | None:
        """Return the unused column that most resembles an enrollment, by its title or else by its numbers."""
        table = self._table
        by_numbers = None
        for index in table.unused_column_indexes():
            cells = list(stated_cells(table.rows[:_SAMPLE_ROWS], index))
            numbers = [number for number in map(_parse_seat_count, cells) if number is not None]
            if 2 * len(numbers) <= len(cells):
                continue
            if words[index] & _SIZE_WORDS:
                return index
            is_known = index in id_columns(table) or field_for_title(table.columns[index].title, SECTIONS)
            is_counter = len(numbers) > 2 and numbers == list(range(numbers[0], numbers[0] + len(numbers)))
            is_code = is_counter or any(cell.startswith("0") and cell != "0" for cell in cells)
            if is_known or is_code:
                continue
            if by_numbers is None and int(median(numbers)) in _TYPICAL_CLASS:
                by_numbers = index
        return by_numbers


def _is_enrollment_limit_title(title_words: set[str]) -> bool:
    return bool(title_words & (LIMIT_WORDS | word_set(SEATS_WORDS)))


@text_cache
def _parse_seat_count(cell: str) -> int | None:
    number = parse_whole_number(cell)
    if number is None and _GROUPED.fullmatch(cell):
        number = int(re.sub(r"\D", "", cell))
    return None if number is None or number > SEATS_MAX else number


def _largest_in_column(rows: Sequence[Row], index: int) -> int:
    return max(_parse_seat_count(cell_at(row, index)) or 0 for row in rows)
