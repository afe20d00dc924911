"""Find the table in a file: its sheets, its header and the rows below."""

from collections.abc import Collection, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from dataclasses import field as dataclass_field
from functools import cached_property
from typing import Final

from es.name_validation import normalize_nfc
from ops.diagnostic import Diagnostic
from ops.lists.answers.meanings import AppliedMeanings
from ops.lists.files.diagnostics import Diagnostics, InvalidImportFile
from ops.lists.files.tables import (
    COLUMNS_MAX,
    DecodedFile,
    Row,
    SourceRow,
    Table,
    check_cell_limit,
    check_row_limit,
)
from ops.lists.tables.cells import (
    detect_spreadsheet_conversion,
    is_placeholder,
    means_no,
    parse_whole_number,
    split_labels,
    value_key,
)
from ops.lists.tables.columns import (
    DAYS,
    FEATURE,
    FROM,
    HOURS,
    IGNORED,
    LABELS,
    ROOMS,
    SEATS,
    SUGGESTED,
    Column,
    ColumnVocabulary,
    HeaderRow,
    cell_at,
    cells_at,
    collapse_whitespace,
    column_cells,
    column_with_role,
    field_for_title,
    find_fallback_header,
    find_fallback_key,
    find_header_row,
    ignore_duplicate_columns,
    name_columns,
    parse_column_names,
    truncate_for_message,
)
from ops.lists.tables.row_cleanup import strip_zero_decimals, with_normalized_numbers
from ops.times.time_parser import are_mostly_times
from projections.rooms.domain.name_matching import normalize_name

ALL_SHEETS: Final = "*"
"""A sheet name that selects all sheets with the same columns. Spreadsheets do not allow it as a real name."""


def find_title_row(rows: Sequence[Row], columns: Sequence[Column], vocabulary: ColumnVocabulary) -> int | None:
    """Return the index of a header row with unknown titles, or None if the first row may be data.

    An example is `Derslik;Kapasite` above `Z-12;40`. Preceding rows with a single cell are skipped as captions.
    """
    number = find_first_multi_cell_row(rows)
    key = next((index for index, column in enumerate(columns) if column.field == vocabulary.key), 0)
    first_cells = cells_at(rows[number], range(len(rows[number].cells)))
    titles = {index: cell for index, cell in enumerate(first_cells) if cell}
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
    return [cell for cell in column_cells(rows, index) if cell]


def _has_digit(text: str) -> bool:
    return any(map(str.isdigit, text))


def _is_data(title: str, cells_below: Sequence[str]) -> bool:
    return parse_whole_number(title) is not None or normalize_name(title) in map(normalize_name, cells_below)


def _differs_from_cells(title: str, cells_below: Sequence[str]) -> bool:
    """Return whether a title has no digits, while the cells below mostly have digits or repeat a few values."""
    return not _has_digit(title) and (
        2 * sum(map(_has_digit, cells_below)) > len(cells_below) or 2 * len(set(cells_below)) <= len(cells_below) > 0
    )


def find_known_header(table: Table, vocabulary: ColumnVocabulary) -> HeaderRow | None:
    return find_header_row(table, vocabulary) or find_fallback_header(table, vocabulary)


def find_titles(table: Table, vocabulary: ColumnVocabulary) -> HeaderRow | None:
    """Return a table's header even if few of its titles are known, or None if the table begins with data."""
    if (header := find_known_header(table, vocabulary)) is not None:
        return header
    index = find_first_multi_cell_row(table.rows)
    titles = list(map(collapse_whitespace, table.rows[index].cells))
    if any(title[:1].isdigit() or are_mostly_times([title]) for title in titles):
        return None
    return HeaderRow(index, [Column(title, field_for_title(title, vocabulary) or IGNORED) for title in titles])


def titles_of(table: Table, header: HeaderRow | None) -> list[str]:
    """Return the titles of a table's columns, which are empty if it has no header."""
    if header is None:
        return [""] * max(len(row.cells) for row in table.rows)
    return [column.title for column in header.columns]


@dataclass(frozen=True)
class DetectedTable:
    """A table detected in an import file: its columns, its data rows, and notes on how it was interpreted.

    `sheets` are the sheets that were read. `similar_sheets` have the same columns, but were not read.
    `extra_fields` gives a field to some of the ignored columns, by index (see `extra_columns`).
    `legacy_fields` are the fields that earlier releases gave to some columns, by index (see `legacy_ids`).
    `names` are those by which a user refers to the columns.
    `fixed_roles` are the roles that the user or a kept table gave, by index. Detection leaves these columns alone.
    """

    columns: Sequence[Column]
    rows: Sequence[Row]
    notes: Sequence[Diagnostic]
    sheets: Sequence[str] = ()
    similar_sheets: Sequence[str] = ()
    extra_fields: Mapping[int, str] = dataclass_field(default_factory=dict)
    legacy_fields: Mapping[int, str] = dataclass_field(default_factory=dict)
    meanings: AppliedMeanings | None = None
    names: Sequence[str] = ()
    fixed_roles: Mapping[int, str] = dataclass_field(default_factory=dict)

    @cached_property
    def chosen_indexes(self) -> frozenset[int]:
        return frozenset(index for index, role in self.fixed_roles.items() if not role.startswith(SUGGESTED))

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

    @property
    def roles(self) -> dict[str, str]:
        """The `roles` with which `find_table` reads the columns in the same way."""
        roles, columns = {}, self.all_columns
        # Rows are grouped by their first enrollment, so further ones must follow it.
        for index in sorted(range(len(columns)), key=lambda index: self.extra_fields.get(index) == SEATS):
            is_feature = self.fixed_roles.get(index) in (FEATURE, SUGGESTED + FEATURE)
            roles[value_key(self.names[index])] = FEATURE if is_feature else columns[index].role
        return roles

    def title(self, index: int) -> str:
        """Return a column's title for a message, or its number if it has none."""
        return truncate_for_message(self.columns[index].title) or str(index + 1)

    def with_field(self, index: int, field: str) -> DetectedTable:
        """Return a copy in which a column maps to the field `field`."""
        columns = list(self.columns)
        columns[index] = Column(columns[index].title, field)
        return replace(self, columns=columns)

    def with_detected_field(self, index: int, field: str) -> DetectedTable:
        """Like `with_field`, unless the column's role is fixed."""
        return self if index in self.fixed_roles else self.with_field(index, field)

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
            label = self.columns[index].label
            text = normalize_nfc("".join(row.cells[index : index + 1]))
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
    source: DecodedFile,
    vocabulary: ColumnVocabulary,
    column_names: str | None,
    sheets: Sequence[str] = (),
    roles: Mapping[str, str] = frozendict(),
) -> DetectedTable:
    """Return the table in a file, or the combined table of the given `sheets`, which may include `ALL_SHEETS`.

    `column_names` overrides the header with the fields in column order, as in `room,type,-,seats`: `-` ignores a
    column, and an unknown word is a label. `roles` overrides single columns, by the `value_key` of their names; an
    empty role overrides nothing. The columns are read in the order of `roles`, so that moving one changes no request.
    Raise `InvalidImportFile` if no usable table is found.
    """
    tables, similar = select_tables(source, vocabulary, sheets)
    selected_sheets = [table.sheet for table in tables if table.sheet is not None]
    other_sheets = [
        other.sheet for other in source.tables if other.sheet is not None and other.sheet not in selected_sheets
    ]
    detected_tables = []
    for table in tables:
        try:
            detected_tables.append(_read_table(table, vocabulary, column_names, roles))
        except InvalidImportFile as error:
            if other_sheets or len(tables) > 1:
                error.diagnostic = error.diagnostic._replace(sheet=table.sheet)
                error.sheets = other_sheets
            raise
    detected = detected_tables[0] if len(tables) == 1 else _join_sheets(tables, detected_tables)
    check_row_limit(detected.rows)
    notes = [*detected.notes]
    if other_sheets and set(sheets) <= {ALL_SHEETS}:
        notes.append(Diagnostic("sheets", (", ".join(selected_sheets), ", ".join(other_sheets))))
    if similar:
        notes.append(Diagnostic("similar_sheets", (", ".join(similar),)))
    notes += source.notes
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
    first = find_header_row(first_table, vocabulary)
    second = find_header_row(second_table, vocabulary)
    if first is None and second is None:
        return _first_row_texts(first_table) == _first_row_texts(second_table)
    if first is None or second is None:
        return False
    if _unknown_titles(first.columns, vocabulary) != _unknown_titles(second.columns, vocabulary):
        return False
    first_fields = {column.field for column in first.columns} - {IGNORED}
    second_fields = {column.field for column in second.columns} - {IGNORED}
    if first_fields == second_fields:
        return True
    smaller_set, larger_set = sorted((first_fields, second_fields), key=len)
    has_same_times = bool(smaller_set & {HOURS, FROM, DAYS}) == bool(larger_set & {HOURS, FROM, DAYS})
    return smaller_set <= larger_set and vocabulary.key in smaller_set and has_same_times


def _first_row_texts(table: Table) -> list[str]:
    row = table.rows[find_first_multi_cell_row(table.rows)]
    return [text for text in map(normalize_name, row.cells) if text]


def _unknown_titles(columns: Sequence[Column], vocabulary: ColumnVocabulary) -> set[str]:
    ignored_titles = [column.title for column in columns if column.field == IGNORED]
    return {normalize_name(title) for title in ignored_titles if not field_for_title(title, vocabulary)} - {""}


def _find_sheet(name: str, source: DecodedFile) -> Table:
    """Return the sheet with this name, ignoring case and accents, or raise `InvalidImportFile`."""
    for table in source.tables:
        if table.sheet is not None and normalize_name(table.sheet) == normalize_name(name):
            return table
    sheet_names = ", ".join(table.sheet for table in source.tables if table.sheet is not None)
    raise InvalidImportFile(Diagnostic("no_sheet", (repr(name), sheet_names or "none")))


def _join_sheets(tables: Sequence[Table], detected_tables: Sequence[DetectedTable]) -> DetectedTable:
    """Concatenate the rows of several sheets, reordering their cells to match the first sheet's columns."""
    columns = [*detected_tables[0].columns]
    rows = []
    chosen = dict[int, str]()
    for table, detected in zip(tables, detected_tables, strict=True):
        indexes: dict[int, int] = {}
        for index, column in enumerate(detected.columns):
            indexes[index] = _find_or_add_column(columns, column, {*indexes.values()})
        chosen |= {indexes[index]: role for index, role in detected.fixed_roles.items()}
        old_indexes = {new: old for old, new in indexes.items()}
        rows += [row.with_moved_cells(old_indexes, len(columns))._replace(sheet=table.sheet) for row in detected.rows]
    notes = [note for detected in detected_tables for note in detected.notes]
    first_names = detected_tables[0].names
    names = [*first_names, *name_columns([column.title for column in columns])[len(first_names) :]]
    return DetectedTable(columns, rows, notes, names=names, fixed_roles=chosen)


def _find_or_add_column(columns: list[Column], column: Column, used_indexes: Container[int]) -> int:
    """Return the index of the entry in `columns` that matches `column`, appending it if there is none."""
    for index, existing_column in enumerate(columns):
        is_same = existing_column.title == column.title if column.field in (LABELS, IGNORED) else True
        has_same_role = existing_column.field == column.field and existing_column.label == column.label
        if index not in used_indexes and is_same and has_same_role:
            return index
    columns.append(column)
    return len(columns) - 1


def _read_table(
    table: Table, vocabulary: ColumnVocabulary, column_names: str | None, roles: Mapping[str, str]
) -> DetectedTable:
    check_cell_limit(table)
    detected = read_columns(table, vocabulary, column_names, roles)
    check_row_limit(detected.rows, is_truncated=table.is_truncated)
    if column_names is None and not detected.fixed_roles and find_known_header(table, vocabulary) is None:
        row = table.rows[find_first_multi_cell_row(table.rows)]
        raise InvalidImportFile(Diagnostic("no_header", (str(row.line), truncate_for_message(",".join(row.cells)))))
    if detected.column_index(vocabulary.key) is None:
        titles = truncate_for_message(", ".join(column.title for column in detected.columns if column.title))
        raise InvalidImportFile(Diagnostic("no_column", (vocabulary.key, titles)))
    chosen_names: dict[str, str] = {}
    for index in sorted(detected.chosen_indexes):
        field, name = detected.columns[index].field, detected.names[index]
        if chosen_names.setdefault(field, name) != name and not _may_repeat(field, vocabulary):
            raise InvalidImportFile(Diagnostic("repeated_role", (field, chosen_names[field], name)))
    return replace(detected, rows=with_normalized_numbers(detected.rows, detected.columns))


def read_columns(
    table: Table, vocabulary: ColumnVocabulary, column_names: str | None, roles: Mapping[str, str]
) -> DetectedTable:
    """Return a sheet's table with the fields that its titles or the user give, even if it cannot be imported so."""
    notes = []
    if table.overlong_lines:
        notes.append(Diagnostic("far_cells", (str(COLUMNS_MAX),), table.overlong_lines, table.sheet))
    if (header := find_known_header(table, vocabulary)) is None:
        if column_names is None:
            header = find_titles(table, vocabulary)
        else:
            header = _find_unrecognized_header(table.rows, column_names, vocabulary)
        if header is not None:
            notes.append(Diagnostic("titles", (vocabulary.key,), (table.rows[header.row_index].line,)))
    rows = strip_zero_decimals(table.rows if header is None else table.rows[header.row_index + 1 :])
    if column_names is not None:
        columns = [*parse_column_names(column_names, header, vocabulary)]
    else:
        columns = [*header.columns] if header else [Column(title, IGNORED) for title in titles_of(table, None)]
    if header is not None and table.sheet is None:
        width = max(len(columns), len(table.rows[header.row_index].cells))
        if lines := tuple(row.line for row in rows if any(map(str.strip, row.cells[width:]))):
            notes.append(Diagnostic("extra_cells", (), lines))
    names = name_columns([column.title for column in columns])
    if column_names is None:
        ranks = {key: rank for rank, key in enumerate(roles)}
        order = sorted(range(len(names)), key=lambda index: ranks.get(value_key(names[index]), len(ranks)))
        if order != sorted(order):
            columns = [columns[index] for index in order]
            names = [names[index] for index in order]
            old_indexes = dict(enumerate(order))
            rows = [row.with_moved_cells(old_indexes, len(order)) for row in rows]
    fixed = {index: roles[key] for index, key in enumerate(map(value_key, names)) if roles.get(key)}
    chosen = {}
    taken_fields = set()
    # A role that only one column can have passes from a suggested column to a chosen one.
    for index in sorted(fixed, key=lambda index: fixed[index].startswith(SUGGESTED)):
        title = columns[index].title
        role = fixed[index].removeprefix(SUGGESTED)
        column = Column(title, LABELS, names[index]) if role == FEATURE else column_with_role(title, role, vocabulary)
        chosen[index] = Column(title, IGNORED) if role != fixed[index] and column.field in taken_fields else column
        if not _may_repeat(column.field, vocabulary):
            taken_fields.add(column.field)
    titled = [
        Column(column.title, IGNORED) if index in chosen or column.field in taken_fields else column
        for index, column in enumerate(columns)
    ]
    unique = titled if column_names is not None else ignore_duplicate_columns(titled, rows, vocabulary.repeatable)
    notes += _ambiguous_key_notes(titled, unique, vocabulary.key)
    columns = [chosen.get(index, column) for index, column in enumerate(unique)]
    detected = DetectedTable(columns, rows, notes, names=names, fixed_roles=fixed)
    if column_names is None and (key_index := find_fallback_key(columns, vocabulary)) is not None:
        return detected.with_detected_field(key_index, vocabulary.key)
    return detected


def _may_repeat(field: str, vocabulary: ColumnVocabulary) -> bool:
    """Return whether several columns can have a role. A request joins its names, and takes its largest enrollment."""
    combined_fields = () if vocabulary is ROOMS else (vocabulary.key, SEATS, *vocabulary.explicit_fields)
    return field in (IGNORED, *vocabulary.repeatable, *combined_fields)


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
