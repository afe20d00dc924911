"""The two columns that Aulario adds to a copy of an import file: write them, and read them back as preferences."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Final, NamedTuple

from ops.lists.files.csv_editor import edit_csv
from ops.lists.files.sheet_xml import is_xlsx
from ops.lists.files.tables import SEPARATORS, DecodedFile, Row, SourceRow, Table
from ops.lists.files.workbook import HEADER_ROWS_MAX
from ops.lists.files.xlsx_editor import SheetCells, edit_xlsx, values_as_xlsx
from ops.lists.tables.columns import ColumnVocabulary, cell_at, parse_column_names
from ops.lists.tables.table_detection import find_known_header, find_title_row, select_tables
from projections.rooms.planning.imported_request import ImportedRequest

TITLES: Final = ("Aulario room", "Aulario note")
"""The same in every language, so that any copy is recognized."""

ROOM_SEPARATOR: Final = "; "


class FileCopy(NamedTuple):
    """A copy of an import file.

    `converted_to` is `xlsx` or `utf-8` if the copy could not keep the file's format or encoding.
    """

    data: bytes
    converted_to: str | None = None


def with_result_columns(
    data: bytes,
    source: DecodedFile,
    values: Mapping[SourceRow, tuple[str, str]],
    vocabulary: ColumnVocabulary,
    columns: str | None,
    sheets: Sequence[str],
) -> FileCopy:
    """Return a copy of a file in which rows have the room and note in `values`. Raise `InvalidImportFile`.

    `source` is the decoded file. The last three arguments are those with which its table was found.
    """
    original, _ = split_result_columns(source)
    selected_tables, _ = select_tables(original, vocabulary, sheets)
    if selected_tables[0].sheet is None:
        index = original.tables.index(selected_tables[0])
        cells = _result_cells(source.tables[index], values, vocabulary, columns)
        edited, is_same_encoding = edit_csv(data, source.codec, SEPARATORS[index], cells)
        return FileCopy(edited, None if is_same_encoding else "utf-8")
    names = {table.sheet for table in selected_tables}
    edits = {
        table.sheet or "": _result_cells(table, values, vocabulary, columns)
        for table in source.tables
        if table.sheet in names
    }
    if is_xlsx(data):
        return FileCopy(edit_xlsx(data, edits))
    converted, new_names = values_as_xlsx(source.tables)
    renamed_edits = {
        new: edits[old.sheet] for old, new in zip(source.tables, new_names, strict=True) if old.sheet in edits
    }
    return FileCopy(edit_xlsx(converted, renamed_edits), "xlsx")


def _result_cells(
    table: Table, values: Mapping[SourceRow, tuple[str, str]], vocabulary: ColumnVocabulary, columns: str | None
) -> SheetCells:
    """Return the cells of the two columns in every row from the header on, so that no earlier text remains."""
    header, existing = _find_titles(table)
    if header is None and (known_header := find_known_header(table, vocabulary)) is not None:
        header = known_header.row_index
    elif header is None and columns is not None:
        header = find_title_row(table.rows, parse_column_names(columns, None, vocabulary), vocabulary)
    width = max(len(row.cells) for row in table.rows)
    unused = iter((width, width + 1))
    indexes = [existing[title] if title in existing else next(unused) for title in TITLES]
    return {
        row.line: dict(
            zip(
                indexes,
                TITLES if number == header else values.get(SourceRow(table.sheet, row.line), ("", "")),
                strict=True,
            )
        )
        for number, row in enumerate(table.rows)
        if number >= (header or 0)
    }


def _find_titles(table: Table) -> tuple[int | None, Mapping[str, int]]:
    """Return the index of the row that has any of `TITLES`, and the column of each title that it has."""
    titles = {title.casefold(): title for title in TITLES}
    for number, row in enumerate(table.rows[:HEADER_ROWS_MAX]):
        keys = (cell.strip().casefold() for cell in row.cells)
        if columns := {titles[key]: index for index, key in enumerate(keys) if key in titles}:
            return number, columns
    return None, {}


def split_result_columns(source: DecodedFile) -> tuple[DecodedFile, Mapping[SourceRow, Sequence[str]]]:
    """Return a file with the two columns emptied, and the rooms that they list for each row.

    The columns must not influence how the rest is read: a copy has to yield the same requests as its original.
    """
    tables, rooms = [], {}
    for table in source.tables:
        header, indexes = _find_titles(table)
        if header is not None:
            for row in table.rows[header + 1 :] if TITLES[0] in indexes else ():
                names = map(str.strip, cell_at(row, indexes[TITLES[0]]).split(ROOM_SEPARATOR.strip()))
                rooms[SourceRow(table.sheet, row.line)] = [name for name in names if name]
            rows = (_without_cells(row, indexes.values()) for row in table.rows[header:])
            table = table._replace(
                rows=[*table.rows[:header], *(row for row in rows if any(row.cells) or row.cell_types)]
            )
        tables.append(table)
    return source._replace(tables=tables), rooms


def _without_cells(row: Row, indexes: Iterable[int]) -> Row:
    cells = list(row.cells)
    for index in sorted(indexes, reverse=True):
        cells[index : index + 1] = [""] if index < len(cells) - 1 else []
    displayed = {index: text for index, text in row.displayed_texts.items() if index < len(cells) and cells[index]}
    return row._replace(cells=cells, displayed_texts=displayed)


def with_preferred_rooms(
    request: ImportedRequest, rows: Iterable[SourceRow], rooms: Mapping[SourceRow, Sequence[str]]
) -> ImportedRequest:
    """Add the rooms listed in a section's rows to its preferences.

    The transaction id stays the same, so that importing a copy in the same term requests nothing. Requests without
    meeting times are returned unchanged: they would be refused if a preferred room no longer existed.
    """
    listed_rooms = [room for row in rows for room in rooms.get(row, ())]
    if not listed_rooms or request.fit is None or not request.fit.hours:
        return request
    return request._replace(fit=request.fit._replace(wishes=tuple(dict.fromkeys((*request.fit.wishes, *listed_rooms)))))
