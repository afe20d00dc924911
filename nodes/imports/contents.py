"""Infer the fields of a table's columns from their cells when the titles are unknown."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from nodes.imports.cells import says_nothing, whole_number
from nodes.imports.columns import (
    BUILDING,
    DAYS,
    FACULTY,
    FROM,
    HEADER_ROWS_MAX,
    HOURS,
    PASSED,
    SEATS,
    TYPE,
    UNTIL,
    Column,
    ColumnVocabulary,
    cell_at,
    held_by,
    numbers_rows,
)
from nodes.imports.files.tables import Row
from nodes.imports.room_types import is_plain_kind, kind_of
from nodes.imports.time_parser import is_time, most_say_when
from nodes.imports.weekdays import are_days
from projections.rooms.domain.catalog import CLASSROOM
from projections.rooms.domain.name_matching import spelling

_ROOM_COUNT_MAX: Final = 10
"""Requests rarely ask for more rooms than this, so larger numbers are taken as seat counts."""

_REPEATING_FIELDS: Final = (BUILDING, FACULTY)
"""The fields whose values repeat across many rows."""


def title_row(rows: Sequence[Row], columns: Sequence[Column], words: ColumnVocabulary) -> int | None:
    """Return the index of a header row with unknown titles, or None if the first row may be data.

    An example is `Derslik;Kapasite` above `Z-12;40`. Preceding rows with a single cell are skipped as captions.
    """
    number = first_full(rows)
    key = next((index for index, column in enumerate(columns) if column.holds == words.key), 0)
    titles = {index: cell for index in range(len(rows[number].cells)) if (cell := cell_at(rows[number], index))}
    below = {index: _cells(rows[number + 1 :], index) for index in titles}
    if _has_digit(titles.get(key, "")) or any(_is_data(title, below[index]) for index, title in titles.items()):
        return None
    is_header = (held_by(title, words) or _differs_from_cells(title, below[index]) for index, title in titles.items())
    return number if any(is_header) else None


def first_full(rows: Sequence[Row]) -> int:
    """Return the index of the first row with at least two non-empty cells, or 0 if there is none."""
    return next((index for index, row in enumerate(rows) if sum(map(bool, map(str.strip, row.cells))) > 1), 0)


def _cells(rows: Sequence[Row], index: int) -> Sequence[str]:
    return [cell for row in rows if (cell := cell_at(row, index))]


def _has_digit(text: str) -> bool:
    return any(map(str.isdigit, text))


def _is_data(title: str, below: Sequence[str]) -> bool:
    return whole_number(title) is not None or spelling(title) in map(spelling, below)


def _differs_from_cells(title: str, below: Sequence[str]) -> bool:
    """Return whether a title has no digits, while the cells below mostly have digits or repeat a few values."""
    return not _has_digit(title) and (
        2 * sum(map(_has_digit, below)) > len(below) or 2 * len(set(below)) <= len(below) > 0
    )


def proposed_columns(rows: Sequence[Row], words: ColumnVocabulary) -> Sequence[str]:
    """Guess the field of each column, in file order. The guess is only shown to the user as a suggestion."""
    width = max(len(row.cells) for row in rows[:HEADER_ROWS_MAX])
    below = rows[1:] or rows
    fields = [PASSED] * width
    unassigned = [field for field in words.usual if field != words.key]

    def key_penalties(cells: Sequence[str]) -> tuple[bool, bool, bool, bool]:
        """Return the evidence against a key column: times, repeated values, plain numbers, no digits at all."""
        is_number = all(whole_number(cell) is not None for cell in cells)
        has_times = HOURS in unassigned and (most_say_when(cells) or are_days(cells))
        return has_times, 10 * len(set(cells)) < 9 * len(below), is_number, not any(map(_has_digit, cells))

    columns = [_cells(below, index) for index in range(width)]
    key = min(range(width), key=lambda index: key_penalties(columns[index]))
    for index, cells in enumerate(columns):
        if index == key:
            fields[index] = words.key
        elif (field := _guess_field(cells, unassigned)) is not None and not numbers_rows(below, index, instead=(key,)):
            fields[index] = field
            unassigned.remove(field)
    return fields


def _guess_field(cells: Sequence[str], unassigned: Sequence[str]) -> str | None:
    """Return the field in `unassigned` that fits these cells, or None."""
    if HOURS in unassigned and most_say_when(cells):
        return next((field for field in (FROM, UNTIL) if field in unassigned), None) if is_time(cells[0]) else HOURS
    if DAYS in unassigned and are_days(cells):
        return DAYS
    numbers = [whole_number(cell) for cell in cells if not says_nothing(cell)]
    known = [number for number in numbers if number is not None]
    if known and len(known) == len(numbers):
        counted = [field for field in unassigned if field not in (TYPE, *_REPEATING_FIELDS)]
        is_seats = max(known) > _ROOM_COUNT_MAX
        return next((field for field in counted if (field == SEATS) == is_seats), next(iter(counted), None))
    if TYPE in unassigned and any(kind_of(cell) != CLASSROOM or is_plain_kind(cell) for cell in cells):
        return TYPE
    is_repeated = len(set(cells)) < len(cells) or len(cells) == 1
    return next((field for field in unassigned if field in _REPEATING_FIELDS), None) if is_repeated else None
