"""Find the table in a file: its sheets, its header and the rows below.

If column titles are not recognized, their meaning is inferred from the cells.
"""

from __future__ import annotations

import re
from collections.abc import Container, Iterator, Sequence
from typing import Final, NamedTuple

from es.name_validation import composed
from nodes.imports.cells import labels_in, mark_of, says_no, says_nothing, whole_number
from nodes.imports.columns import (
    BUILDING,
    DAYS,
    FACULTY,
    FROM,
    HEADER_ROWS_MAX,
    HOURS,
    LABELS,
    PASSED,
    SEATS,
    TYPE,
    UNTIL,
    Column,
    ColumnVocabulary,
    HeaderRow,
    cell_at,
    header_of,
    held_by,
    named_columns,
    numbers_rows,
    one_each,
    shortened,
)
from nodes.imports.files.diagnostics import Diagnostic, Diagnostics, InvalidImportFile
from nodes.imports.files.tables import DecodedFile, Row, Table, check_length
from nodes.imports.room_types import is_plain_kind, kind_of
from nodes.imports.time_parser import are_days, is_time, most_say_when
from projections.rooms.domain.catalog import CLASSROOM
from projections.rooms.domain.name_matching import spelling

_ROOM_COUNT_MAX: Final = 10
"""Requests rarely ask for more rooms than this, so larger numbers are taken as seat counts."""

_REPEATING_FIELDS: Final = (BUILDING, FACULTY)
"""The fields whose values repeat across many rows."""

_ZERO_DECIMAL: Final = re.compile(r"\d+\.0")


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
        """Rank a column as a source of room or program names; lower is better.

        The flags are, in order: contains times, repeats values, has only numbers, has no digits.
        """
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
    """Guess from a column's cells which of the `unassigned` fields it holds, or return None."""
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


class DetectedTable(NamedTuple):
    """A table detected in an import file: its columns, its data rows, and notes on how it was interpreted."""

    columns: Sequence[Column]
    rows: Sequence[Row]
    notes: Sequence[Diagnostic]

    def place(self, holds: str) -> int | None:
        """Return the index of the first column for the field `holds`, or None."""
        return next((index for index, column in enumerate(self.columns) if column.holds == holds), None)

    def cell(self, row: Row, holds: str) -> str:
        """Return the row's text for the field `holds` on one line, or an empty string if there is no such column."""
        index = self.place(holds)
        return "" if index is None else cell_at(row, index)

    def number(self, row: Row, holds: str, most: int, problems: Diagnostics) -> int | None:
        """Return the row's integer for the field `holds`, or None if the cell is empty or a placeholder.

        If the cell is not an integer from 0 to `most`, add an error to `problems` and return -1.
        """
        text = self.cell(row, holds)
        if says_nothing(text):
            return None
        number = whole_number(text)
        if number is None or number > most:
            problems.add("bad_number", holds, repr(text), str(most), rows=[row])
            return -1
        return number

    def labels(self, row: Row) -> list[str]:
        """Return a row's labels (room features), from columns that list them and from yes/no columns."""
        found = []
        for index in self.places(LABELS):
            label, text = self.columns[index].label, composed("".join(row.cells[index : index + 1]))
            if label is None:
                found += labels_in(text)
            elif not says_no(text.strip()):
                found.append(label)
        return found

    def places(self, *held: str) -> Sequence[int]:
        """Return the indexes of the columns for any of the fields in `held`."""
        return [index for index, column in enumerate(self.columns) if column.holds in held]

    def spoiled(self, row: Row, *held: str) -> Sequence[Diagnostic]:
        """Return errors for cells that a spreadsheet converted, such as to dates, or that hold unevaluated formulas."""
        found = []
        for holds in held:
            index = self.place(holds)
            if index is None:
                continue
            text = cell_at(row, index)
            mark = row.marks.get(index, mark_of(text))
            if mark is not None:
                found.append(Diagnostic(mark, (holds, text), (row.line,), row.sheet))
        return found


def find_listing(
    source: DecodedFile, words: ColumnVocabulary, named: str | None, sheets: Sequence[str] = ()
) -> DetectedTable:
    """Return the table in a file, or the combined table of the given `sheets`.

    `named` overrides the header with the fields in column order, as in `room,type,-,seats`: `-` ignores a column, and
    an unknown word is a label. Raise `InvalidImportFile` if no usable table is found.
    """
    tables = [_sheet_named(name, source) for name in dict.fromkeys(sheets)]
    if not tables:
        tables = [max(source.tables, key=lambda table: _rank_table(table, header_of(table, words), words))]
    others = [other.sheet for other in source.tables if other.sheet is not None and other not in tables]
    listings = []
    for table in tables:
        try:
            listings.append(_read_table(table, words, named))
        except InvalidImportFile as invalid:
            if others or len(tables) > 1:
                invalid.remark, invalid.sheets = invalid.remark._replace(sheet=table.sheet), others
            raise
    listing = listings[0] if len(tables) == 1 else _join_sheets(tables, listings)
    check_length(listing.rows)
    notes = [*listing.notes]
    if others and not sheets:
        notes.append(Diagnostic("sheets", (str(tables[0].sheet), ", ".join(others))))
    if source.guessed_at is not None:
        notes.append(Diagnostic("encoding", (), (source.guessed_at,)))
    return listing._replace(notes=notes)


def _sheet_named(name: str, source: DecodedFile) -> Table:
    """Return the sheet with this name, ignoring case and accents, or raise `InvalidImportFile`."""
    for table in source.tables:
        if table.sheet is not None and spelling(table.sheet) == spelling(name):
            return table
    available = ", ".join(table.sheet for table in source.tables if table.sheet is not None)
    raise InvalidImportFile(Diagnostic("no_sheet", (repr(name), available or "none")))


def _join_sheets(tables: Sequence[Table], listings: Sequence[DetectedTable]) -> DetectedTable:
    """Concatenate the rows of several sheets, reordering their cells to match the first sheet's columns."""
    columns, rows = [*listings[0].columns], []
    for table, listing in zip(tables, listings, strict=True):
        indexes: dict[int, int] = {}
        for index, column in enumerate(listing.columns):
            if column.holds != PASSED:
                indexes[index] = _find_or_add_column(columns, column, {*indexes.values()})
        for row in listing.rows:
            cells = {indexes[index]: cell for index, cell in enumerate(row.cells) if index in indexes}
            marks = {indexes[index]: mark for index, mark in row.marks.items() if index in indexes}
            rows.append(Row(row.line, [cells.get(index, "") for index in range(len(columns))], marks, table.sheet))
    return DetectedTable(columns, rows, [note for listing in listings for note in listing.notes])


def _find_or_add_column(columns: list[Column], column: Column, taken: Container[int]) -> int:
    """Return the index of the entry in `columns` that matches `column`, appending it if there is none."""
    for index, existing in enumerate(columns):
        is_same = existing.title == column.title if column.holds == LABELS else True
        if index not in taken and is_same and existing[1:] == column[1:]:
            return index
    columns.append(column)
    return len(columns) - 1


def _read_table(table: Table, words: ColumnVocabulary, named: str | None) -> DetectedTable:
    check_length(table.rows)
    header = header_of(table, words)
    notes = []
    if header is None and named is not None:
        header = _unknown_header(table.rows, named, words)
        if header is not None:
            notes.append(Diagnostic("titles", (words.key,), (table.rows[header.place].line,)))
    rows = _strip_zero_decimals(table.rows if header is None else table.rows[header.place + 1 :])
    if named is not None:
        columns = named_columns(named, header, words)
    elif header is None:
        raise _no_header(table.rows, words)
    else:
        columns = one_each(header.columns, rows, words.several)
    if all(column.holds != words.key for column in columns):
        titles = shortened(", ".join(column.title for column in columns if column.title))
        raise InvalidImportFile(
            Diagnostic("no_column", (words.key, titles)), ",".join(column.holds for column in columns)
        )
    titled = columns if header is None or named is not None else header.columns
    return DetectedTable(columns, rows, [*notes, *_ambiguous_key_notes(titled, columns, words.key)])


def _rank_table(table: Table, header: HeaderRow | None, words: ColumnVocabulary) -> tuple[bool, bool, int]:
    """Return a sort key that prefers tables with the required column, then with a header, then with even rows.

    The candidates for a text file differ only in the separator used to split it.
    """
    has_key = header is not None and any(column.holds == words.key for column in header.columns)
    return has_key, header is not None, table.evenness


def _ambiguous_key_notes(titled: Sequence[Column], columns: Sequence[Column], key: str) -> Iterator[Diagnostic]:
    """Yield a note if more than one column could supply the names of the rooms or programs."""
    title = next((column.title for column in columns if column.holds == key), "")
    others = [old.title for old, column in zip(titled, columns, strict=True) if old.holds == key != column.holds]
    if others:
        yield Diagnostic("names", (key, title, ", ".join(others)))


def _strip_zero_decimals(rows: Sequence[Row]) -> Sequence[Row]:
    """Strip `.0` from integer columns: some programs write `101.0` if any cell of the column is empty."""
    width = max((len(row.cells) for row in rows), default=0)
    columns = [{cell for row in rows if (cell := cell_at(row, index))} for index in range(width)]
    floats = {index for index, cells in enumerate(columns) if cells and all(map(_ZERO_DECIMAL.fullmatch, cells))}
    return [
        row._replace(cells=[cell.strip()[:-2] if index in floats else cell for index, cell in enumerate(row.cells)])
        for row in rows
    ] if floats else rows  # fmt: skip


def _unknown_header(rows: Sequence[Row], named: str, words: ColumnVocabulary) -> HeaderRow | None:
    """Return the header row of a table whose columns the user specified, or None if the first row may be data."""
    index = title_row(rows, named_columns(named, None, words), words)
    if index is None:
        return None
    return HeaderRow(index, [Column(cell_at(rows[index], column), PASSED) for column in range(len(rows[index].cells))])


def _no_header(rows: Sequence[Row], words: ColumnVocabulary) -> InvalidImportFile:
    """Build the error for a table without a recognized header, quoting the first row that could be one."""
    index = first_full(rows)
    about = str(rows[index].line), shortened(",".join(rows[index].cells))
    return InvalidImportFile(Diagnostic("no_header", about), ",".join(proposed_columns(rows[index:], words)))
