"""Find the table in a file: its sheets, its header and the rows below.

If column titles are not recognized, their meaning is inferred from the cells.
"""

from __future__ import annotations

from collections.abc import Collection, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from dataclasses import field as dataclass_field
from functools import cached_property
from typing import Final

from es.name_validation import normalize_nfc
from nodes.imports.files.diagnostics import Diagnostic, Diagnostics, InvalidImportFile
from nodes.imports.files.tables import (
    COLUMNS_MAX,
    DecodedFile,
    Row,
    SourceRow,
    Table,
    check_cell_limit,
    check_row_limit,
)
from nodes.imports.files.workbook import HEADER_ROWS_MAX
from nodes.imports.room_types import is_generic_room_type, kind_of
from nodes.imports.tables.cells import (
    detect_spreadsheet_conversion,
    is_placeholder,
    means_no,
    parse_whole_number,
    split_labels,
)
from nodes.imports.tables.columns import (
    BUILDING,
    DAYS,
    FACULTY,
    FROM,
    HOURS,
    IGNORED,
    LABELS,
    SEATS,
    TYPE,
    UNTIL,
    Column,
    ColumnVocabulary,
    HeaderRow,
    cell_at,
    collapse_whitespace,
    field_for_title,
    find_header_row,
    format_columns_option,
    has_row_numbers,
    ignore_duplicate_columns,
    parse_column_names,
    truncate_for_message,
)
from nodes.imports.tables.row_cleanup import strip_zero_decimals, with_normalized_numbers
from nodes.imports.times.time_parser import are_mostly_times, are_weekday_cells, is_time
from nodes.imports.values.meanings import AppliedMeanings
from projections.rooms.domain.catalog import CLASSROOM
from projections.rooms.domain.name_matching import normalize_name

_ROOM_COUNT_MAX: Final = 10
"""Requests rarely ask for more rooms than this, so larger numbers are taken as seat counts."""

_WORD_CHARS_MIN: Final = 3

_REPEATING_FIELDS: Final = (BUILDING, FACULTY)
"""The fields whose values repeat across many rows."""

ALL_SHEETS: Final = "*"
"""A sheet name that selects all sheets with the same columns. Spreadsheets do not allow it as a real name."""


def find_title_row(rows: Sequence[Row], columns: Sequence[Column], vocabulary: ColumnVocabulary) -> int | None:
    """Return the index of a header row with unknown titles, or None if the first row may be data.

    An example is `Derslik;Kapasite` above `Z-12;40`. Preceding rows with a single cell are skipped as captions.
    """
    number = find_first_multi_cell_row(rows)
    key = next((index for index, column in enumerate(columns) if column.field == vocabulary.key), 0)
    titles = {index: cell for index in range(len(rows[number].cells)) if (cell := cell_at(rows[number], index))}
    cells_below = {index: _filled_cells(rows[number + 1 :], index) for index in titles}
    if _has_digit(titles.get(key, "")) or any(_is_data(title, cells_below[index]) for index, title in titles.items()):
        return None
    is_header = (
        field_for_title(title, vocabulary) or _differs_from_cells(title, cells_below[index])
        for index, title in titles.items()
    )
    return number if any(is_header) else None


def find_first_multi_cell_row(rows: Sequence[Row]) -> int:
    """Return the index of the first row with at least two non-empty cells, or 0 if there is none."""
    return next((index for index, row in enumerate(rows) if sum(map(bool, map(str.strip, row.cells))) > 1), 0)


def _filled_cells(rows: Sequence[Row], index: int) -> Sequence[str]:
    return [cell for row in rows if (cell := cell_at(row, index))]


def _has_digit(text: str) -> bool:
    return any(map(str.isdigit, text))


def _is_data(title: str, cells_below: Sequence[str]) -> bool:
    return parse_whole_number(title) is not None or normalize_name(title) in map(normalize_name, cells_below)


def _differs_from_cells(title: str, cells_below: Sequence[str]) -> bool:
    """Return whether a title has no digits, while the cells below mostly have digits or repeat a few values."""
    return not _has_digit(title) and (
        2 * sum(map(_has_digit, cells_below)) > len(cells_below) or 2 * len(set(cells_below)) <= len(cells_below) > 0
    )


def guess_column_fields(rows: Sequence[Row], vocabulary: ColumnVocabulary) -> Sequence[str]:
    """Guess the field of each column, in file order. The guess is only shown to the user as a suggestion."""
    width = max(len(row.cells) for row in rows[:HEADER_ROWS_MAX])
    rows_below = rows[1:] or rows
    fields = [IGNORED] * width
    unassigned = [field for field in vocabulary.usual_fields if field != vocabulary.key]

    def key_penalties(cells: Sequence[str]) -> tuple[bool, bool, bool, bool]:
        """Rank a column as a source of room or program names; lower is better.

        The flags are, in order: contains times, repeats values, has only numbers, has no digits (ignored for sections).
        """
        is_number = all(parse_whole_number(cell) is not None for cell in cells)
        has_times = HOURS in unassigned and (are_mostly_times(cells) or are_weekday_cells(cells))
        lacks_digits = HOURS not in unassigned and not any(map(_has_digit, cells))
        return has_times, 10 * len(set(cells)) < 9 * len(rows_below), is_number, lacks_digits

    columns = [_filled_cells(rows_below, index) for index in range(width)]
    titled = _titled_fields(rows[0], vocabulary)
    for index, title_field in titled.items():
        fields[index] = title_field
        if title_field in unassigned:
            unassigned.remove(title_field)
    untitled = [index for index in range(width) if index not in titled]
    if untitled and vocabulary.key not in fields:
        fields[min(untitled, key=lambda index: key_penalties(columns[index]))] = vocabulary.key
    keys = [index for index, field in enumerate(fields) if field == vocabulary.key]
    for index in untitled:
        field = None if index in keys else _guess_field(columns[index], unassigned)
        if field is not None and not has_row_numbers(rows_below, index, instead=keys):
            fields[index] = field
            unassigned.remove(field)
    return fields


def has_values(cells: Sequence[str]) -> bool:
    """Return whether a row has numbers or times. It is then data, in which `Hall` or `Time Series` is no title."""
    return any(cell[:1].isdigit() or are_mostly_times([cell]) for cell in cells)


def _titled_fields(row: Row, vocabulary: ColumnVocabulary) -> Mapping[int, str]:
    """Return the fields of the known titles in a row, by index."""
    titles = [cell_at(row, index) for index in range(len(row.cells))]
    if has_values(titles):
        return {}
    fields = {}
    for index, title in enumerate(titles):
        if field := field_for_title(_split_compound_title(title, vocabulary), vocabulary):
            fields[index] = field
    return fields


def _split_compound_title(title: str, vocabulary: ColumnVocabulary) -> str:
    """Split a title that consists of two known words, such as `coursenumber`."""
    text = title.lower()
    for position in range(_WORD_CHARS_MIN, len(text) - _WORD_CHARS_MIN + 1):
        if {text[:position], text[position:]} <= vocabulary.all_words:
            return f"{text[:position]} {text[position:]}"
    return title


def _guess_field(cells: Sequence[str], unassigned: Sequence[str]) -> str | None:
    """Guess from a column's cells which of the `unassigned` fields it holds, or return None."""
    if HOURS in unassigned and are_mostly_times(cells):
        return next((field for field in (FROM, UNTIL) if field in unassigned), None) if is_time(cells[0]) else HOURS
    if DAYS in unassigned and are_weekday_cells(cells):
        return DAYS
    numbers = [parse_whole_number(cell) for cell in cells if not is_placeholder(cell)]
    parsed_numbers = [number for number in numbers if number is not None]
    if parsed_numbers and len(parsed_numbers) == len(numbers):
        return _guess_count_field(max(parsed_numbers), unassigned)
    if TYPE in unassigned and any(kind_of(cell) != CLASSROOM or is_generic_room_type(cell) for cell in cells):
        return TYPE
    is_repeated = len(set(cells)) < len(cells) or len(cells) == 1
    return next((field for field in unassigned if field in _REPEATING_FIELDS), None) if is_repeated else None


def _guess_count_field(largest: int, unassigned: Sequence[str]) -> str | None:
    """Guess the field of a column of integers: seats if they are large, otherwise a number of rooms."""
    candidates = [field for field in unassigned if field not in (TYPE, *_REPEATING_FIELDS, DAYS, FROM, UNTIL, HOURS)]
    is_seats = largest > _ROOM_COUNT_MAX
    for field in candidates:
        if (field == SEATS) == is_seats:
            return field
    return candidates[0] if candidates else None


@dataclass(frozen=True)
class DetectedTable:
    """A table detected in an import file: its columns, its data rows, and notes on how it was interpreted.

    `sheets` are the sheets that were read. `similar_sheets` have the same columns, but were not read.
    `extra_fields` gives a field to some of the ignored columns, by index (see `extra_columns`).
    `released_fields` are the fields that earlier releases gave to some columns, by index (see `released_ids`).
    """

    columns: Sequence[Column]
    rows: Sequence[Row]
    notes: Sequence[Diagnostic]
    sheets: Sequence[str] = ()
    similar_sheets: Sequence[str] = ()
    extra_fields: Mapping[int, str] = dataclass_field(default_factory=dict)
    released_fields: Mapping[int, str] = dataclass_field(default_factory=dict)
    meanings: AppliedMeanings | None = None

    @cached_property
    def _index_cache(self) -> dict[tuple[str, ...], Sequence[int]]:
        return {}

    @cached_property
    def _distinct_cell_cache(self) -> dict[int, Collection[str]]:
        return {}

    @cached_property
    def _converted_cells(self) -> frozenset[str]:
        """The cells of used columns that a spreadsheet may have damaged, as they are stored in the rows."""
        used = [index for index, column in enumerate(self.columns) if column.field != IGNORED]
        cells = {cell for index in used for cell in self._stored_cells(index)}
        return frozenset(cell for cell in cells if detect_spreadsheet_conversion(collapse_whitespace(cell)))

    def _stored_cells(self, index: int) -> Iterable[str]:
        return dict.fromkeys([row.cells[index] for row in self.rows if index < len(row.cells)])

    def distinct_cells(self, index: int) -> Collection[str]:
        """Return the different values of a column in file order, without empty cells and placeholders."""
        if index not in self._distinct_cell_cache:
            cells = dict.fromkeys(map(collapse_whitespace, self._stored_cells(index)))
            self._distinct_cell_cache[index] = [cell for cell in cells if not is_placeholder(cell)]
        return self._distinct_cell_cache[index]

    def rows_with(self, index: int, cells: Collection[str]) -> Sequence[Row]:
        """Return the rows that have one of `cells` in a column."""
        wanted = set(cells)
        return [row for row in self.rows if cell_at(row, index) in wanted]

    def may_be_damaged(self, row: Row) -> bool:
        """Return False if a spreadsheet has certainly not damaged any cell that is used. This is a quick check."""
        return bool(row.cell_types) or not self._converted_cells.isdisjoint(row.cells)

    @property
    def all_columns(self) -> Sequence[Column]:
        """The columns with their fields, including the extra ones."""
        return [
            Column(column.title, self.extra_fields[index]) if index in self.extra_fields else column
            for index, column in enumerate(self.columns)
        ]

    def title(self, index: int) -> str:
        """Return a column's title for a message, or its number if it has none."""
        return truncate_for_message(self.columns[index].title) or str(index + 1)

    def with_field(self, index: int, field: str) -> DetectedTable:
        """Return a copy in which a column maps to the field `field`."""
        columns = list(self.columns)
        columns[index] = Column(columns[index].title, field)
        return replace(self, columns=columns)

    def with_note(self, note: Diagnostic) -> DetectedTable:
        return self if note in self.notes else replace(self, notes=[*self.notes, note])

    def source_rows(self, row: Row) -> tuple[SourceRow, ...]:
        """Return the position of a row in the file, followed by those of the rows that were joined to it."""
        sheet = row.sheet or next(iter(self.sheets), None)
        return tuple([SourceRow(sheet, line) for line in (row.line, *row.continuation_lines)])

    def column_index(self, field: str) -> int | None:
        """Return the index of the first column for the field `field`, or None."""
        indexes = self.column_indexes(field)
        return indexes[0] if indexes else None

    def cell(self, row: Row, field: str) -> str:
        """Return the row's text for the field `field` on one line, or an empty string if there is no such column."""
        indexes = self.column_indexes(field)
        return cell_at(row, indexes[0]) if indexes else ""

    def number(self, row: Row, field: str, maximum: int, problems: Diagnostics) -> int | None:
        """Return the row's integer for the field `field`, or None if the cell is empty or a placeholder.

        If the cell is not an integer from 0 to `maximum`, add an error to `problems` and return -1.
        """
        text = self.cell(row, field)
        if is_placeholder(text):
            return None
        number = parse_whole_number(text)
        if number is None or number > maximum:
            problems.add("bad_number", field, repr(text), str(maximum), rows=[row])
            return -1
        return number

    def labels(self, row: Row) -> list[str]:
        """Return a row's labels (room features), from columns that list them and from yes/no columns."""
        result = []
        for index in self.column_indexes(LABELS):
            label, text = self.columns[index].label, normalize_nfc("".join(row.cells[index : index + 1]))
            if label is None:
                result += split_labels(text)
            elif not means_no(text.strip()):
                result.append(label)
        return result

    def column_indexes(self, *fields: str) -> Sequence[int]:
        """Return the indexes of the columns for any of the fields in `fields`."""
        if fields not in self._index_cache:  # asked several times for every row
            self._index_cache[fields] = [index for index, column in enumerate(self.columns) if column.field in fields]
        return self._index_cache[fields]

    def extra_column_indexes(self, *fields: str) -> Sequence[int]:
        """Return the indexes of the extra columns for any of the fields in `fields`."""
        return sorted(index for index, field in self.extra_fields.items() if field in fields)

    def unused_column_indexes(self) -> Sequence[int]:
        """Return the indexes of the columns that are not read at all."""
        return [index for index in self.column_indexes(IGNORED) if index not in self.extra_fields]

    def damaged_cells(self, row: Row, *fields: str) -> Sequence[Diagnostic]:
        """Return errors for cells that a spreadsheet damaged.

        Failed formulas are reported in every column that is used; conversions, such as to dates, only in the first
        column of each field in `fields`.
        """
        if not self.may_be_damaged(row):
            return ()
        result = []
        checked_columns = set(map(self.column_index, fields))
        for index, column in enumerate(self.columns):
            if column.field == IGNORED:
                continue
            text = cell_at(row, index)
            cell_mark = row.cell_types.get(index) or detect_spreadsheet_conversion(text)
            if cell_mark == "error":
                result.append(Diagnostic(cell_mark, (column.field, text, row.address(index)), (row.line,), row.sheet))
            elif cell_mark == "formula" or (cell_mark is not None and index in checked_columns):
                result.append(Diagnostic(cell_mark, (column.field, text), (row.line,), row.sheet))
        return result

    def is_blank(self, row: Row, *fields: str) -> bool:
        """Return whether a row has neither text nor a formula in any column for the fields in `fields`."""
        for index in self.column_indexes(*fields):  # noqa: SIM110 - called several times for every row
            if cell_at(row, index) or index in row.cell_types:
                return False
        return True


def find_table(
    source: DecodedFile, vocabulary: ColumnVocabulary, column_names: str | None, sheets: Sequence[str] = ()
) -> DetectedTable:
    """Return the table in a file, or the combined table of the given `sheets`, which may include `ALL_SHEETS`.

    `column_names` overrides the header with the fields in column order, as in `room,type,-,seats`: `-` ignores a
    column, and an unknown word is a label. Raise `InvalidImportFile` if no usable table is found.
    """
    tables, similar = select_tables(source, vocabulary, sheets)
    selected_sheets = [table.sheet for table in tables if table.sheet is not None]
    other_sheets = [
        other.sheet for other in source.tables if other.sheet is not None and other.sheet not in selected_sheets
    ]
    detected_tables = []
    for table in tables:
        try:
            detected_tables.append(_read_table(table, vocabulary, column_names))
        except InvalidImportFile as error:
            if other_sheets or len(tables) > 1:
                error.diagnostic, error.sheets = error.diagnostic._replace(sheet=table.sheet), other_sheets
            raise
    detected = detected_tables[0] if len(tables) == 1 else _join_sheets(tables, detected_tables)
    check_row_limit(detected.rows)
    notes = [*detected.notes]
    if other_sheets and set(sheets) <= {ALL_SHEETS}:
        notes.append(Diagnostic("sheets", (", ".join(selected_sheets), ", ".join(other_sheets))))
    if similar:
        notes.append(Diagnostic("similar_sheets", (", ".join(similar),)))
    if source.first_non_utf8_line is not None:
        notes.append(Diagnostic("encoding", (), (source.first_non_utf8_line,)))
    return replace(detected, notes=notes, sheets=selected_sheets, similar_sheets=similar)


def select_tables(
    source: DecodedFile, vocabulary: ColumnVocabulary, sheets: Sequence[str]
) -> tuple[Sequence[Table], Sequence[str]]:
    """Return the tables to read and, unless the user chose the sheets, the other sheets with the same columns."""
    tables = [_find_sheet(name, source) for name in dict.fromkeys(sheets) if name != ALL_SHEETS]
    if tables and ALL_SHEETS not in sheets:
        return tables, ()
    tables = tables or [
        max(source.tables, key=lambda table: _table_sort_key(table, find_header_row(table, vocabulary), vocabulary))
    ]
    similar = [
        other.sheet
        for other in source.tables
        if other.sheet is not None and other not in tables and _have_same_columns(tables[0], other, vocabulary)
    ]
    if ALL_SHEETS in sheets:
        return [table for table in source.tables if table in tables or table.sheet in similar], ()
    return tables, similar


def _have_same_columns(first_table: Table, second_table: Table, vocabulary: ColumnVocabulary) -> bool:
    """Return whether two sheets list the same kind of record.

    The order and language of known titles may differ, and one sheet may have additional known columns. Unknown titles
    must match: a timetable that has columns for room and capacity is not a list of rooms.
    """
    headers = [
        header for table in (first_table, second_table) if (header := find_header_row(table, vocabulary)) is not None
    ]
    if not headers:
        first, second = (
            [*filter(None, map(normalize_name, table.rows[find_first_multi_cell_row(table.rows)].cells))]
            for table in (first_table, second_table)
        )
        return first == second
    if len(headers) == 1:
        return False
    header_fields = [{column.field for column in header.columns} - {IGNORED} for header in headers]
    unknown = [
        {
            normalize_name(title)
            for title, field, _ in header.columns
            if field == IGNORED and not field_for_title(title, vocabulary)
        }
        - {""}
        for header in headers
    ]
    smaller_set, larger_set = sorted(header_fields, key=len)
    has_same_times = bool(smaller_set & {HOURS, FROM, DAYS}) == bool(larger_set & {HOURS, FROM, DAYS})
    return (
        smaller_set <= larger_set
        and (vocabulary.key in smaller_set or smaller_set == larger_set)
        and has_same_times
        and unknown[0] == unknown[1]
    )


def _find_sheet(name: str, source: DecodedFile) -> Table:
    """Return the sheet with this name, ignoring case and accents, or raise `InvalidImportFile`."""
    for table in source.tables:
        if table.sheet is not None and normalize_name(table.sheet) == normalize_name(name):
            return table
    sheet_names = ", ".join(table.sheet for table in source.tables if table.sheet is not None)
    raise InvalidImportFile(Diagnostic("no_sheet", (repr(name), sheet_names or "none")))


def _join_sheets(tables: Sequence[Table], detected_tables: Sequence[DetectedTable]) -> DetectedTable:
    """Concatenate the rows of several sheets, reordering their cells to match the first sheet's columns."""
    columns, rows = [*detected_tables[0].columns], []
    for table, detected in zip(tables, detected_tables, strict=True):
        indexes: dict[int, int] = {}
        for index, column in enumerate(detected.columns):
            indexes[index] = _find_or_add_column(columns, column, {*indexes.values()})
        file_columns = {new: old for old, new in indexes.items()}
        for row in detected.rows:
            cells = {indexes[index]: cell for index, cell in enumerate(row.cells) if index in indexes}
            rows.append(
                row._replace(
                    cells=[cells.get(index, "") for index in range(len(columns))],
                    cell_types={
                        indexes[index]: cell_mark for index, cell_mark in row.cell_types.items() if index in indexes
                    },
                    displayed_texts={},
                    merged_columns=[indexes[index] for index in row.merged_columns if index in indexes],
                    sheet=table.sheet,
                    file_columns=file_columns,
                )
            )
    return DetectedTable(columns, rows, [note for detected in detected_tables for note in detected.notes])


def _find_or_add_column(columns: list[Column], column: Column, used_indexes: Container[int]) -> int:
    """Return the index of the entry in `columns` that matches `column`, appending it if there is none."""
    for index, existing_column in enumerate(columns):
        is_same = existing_column.title == column.title if column.field in (LABELS, IGNORED) else True
        if index not in used_indexes and is_same and existing_column[1:] == column[1:]:
            return index
    columns.append(column)
    return len(columns) - 1


def _read_table(table: Table, vocabulary: ColumnVocabulary, column_names: str | None) -> DetectedTable:
    check_cell_limit(table)
    header = find_header_row(table, vocabulary)
    notes = []
    if table.overlong_lines:
        notes.append(Diagnostic("far_cells", (str(COLUMNS_MAX),), table.overlong_lines, table.sheet))
    if header is None and column_names is not None:
        header = _find_unrecognized_header(table.rows, column_names, vocabulary)
        if header is not None:
            notes.append(Diagnostic("titles", (vocabulary.key,), (table.rows[header.row_index].line,)))
    rows = table.rows if header is None else table.rows[header.row_index + 1 :]
    check_row_limit(rows, is_truncated=table.is_truncated)
    rows = strip_zero_decimals(rows)
    if column_names is not None:
        columns = parse_column_names(column_names, header, vocabulary)
    elif header is None:
        raise _no_header_error(table.rows, vocabulary)
    else:
        columns = ignore_duplicate_columns(header.columns, rows, vocabulary.repeatable)
    if all(column.field != vocabulary.key for column in columns):
        titles = truncate_for_message(", ".join(column.title for column in columns if column.title))
        raise InvalidImportFile(Diagnostic("no_column", (vocabulary.key, titles)), format_columns_option(columns))
    if header is not None and table.sheet is None:
        width = max(len(columns), len(table.rows[header.row_index].cells))
        if lines := tuple(row.line for row in rows if any(map(str.strip, row.cells[width:]))):
            notes.append(Diagnostic("extra_cells", (), lines))
    rows = with_normalized_numbers(rows, columns)
    titled = columns if header is None or column_names is not None else header.columns
    return DetectedTable(columns, rows, [*notes, *_ambiguous_key_notes(titled, columns, vocabulary.key)])


def _table_sort_key(table: Table, header: HeaderRow | None, vocabulary: ColumnVocabulary) -> tuple[bool, bool, int]:
    """Return a sort key that prefers tables with the required column, then with a header, then with even rows.

    The candidates for a text file differ only in the separator used to split it.
    """
    has_key = header is not None and any(column.field == vocabulary.key for column in header.columns)
    return has_key, header is not None, table.regular_row_count


def _ambiguous_key_notes(titled: Sequence[Column], columns: Sequence[Column], key: str) -> Iterator[Diagnostic]:
    """Yield a note if more than one column could supply the names of the rooms or programs."""
    title = next((column.title for column in columns if column.field == key), "")
    other_titles = [old.title for old, column in zip(titled, columns, strict=True) if old.field == key != column.field]
    if other_titles:
        yield Diagnostic("names", (key, title, ", ".join(other_titles)))


def _find_unrecognized_header(rows: Sequence[Row], column_names: str, vocabulary: ColumnVocabulary) -> HeaderRow | None:
    """Return the header row of a table whose columns the user specified, or None if the first row may be data."""
    index = find_title_row(rows, parse_column_names(column_names, None, vocabulary), vocabulary)
    if index is None:
        return None
    return HeaderRow(index, [Column(cell_at(rows[index], column), IGNORED) for column in range(len(rows[index].cells))])


def _no_header_error(rows: Sequence[Row], vocabulary: ColumnVocabulary) -> InvalidImportFile:
    """Build the error for a table without a recognized header, quoting the first row that could be one."""
    index = find_first_multi_cell_row(rows)
    values = str(rows[index].line), truncate_for_message(",".join(rows[index].cells))
    return InvalidImportFile(Diagnostic("no_header", values), ",".join(guess_column_fields(rows[index:], vocabulary)))
