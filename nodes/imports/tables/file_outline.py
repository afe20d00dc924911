"""Describe a file's sheets and columns, so that the user can choose what they mean."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from nodes.imports.files.tables import read_candidate_tables
from nodes.imports.tables.columns import ColumnVocabulary, cell_at, find_header_row, truncate_for_message
from nodes.imports.tables.table_detection import find_first_multi_cell_row, has_values, select_tables

COLUMNS_MAX: Final = 200
_SHOWN_ROWS: Final = 5
_SAMPLE_ROWS: Final = 100
"""The rows that decide how many columns there are, since the first ones may omit empty cells at their end."""


class FileOutline(NamedTuple):
    """A file's sheets, those of them that are selected, and the titles and first rows of the first selected one.

    The titles are empty if the file begins with data.
    """

    sheets: Sequence[str]
    selected: Sequence[str]
    titles: Sequence[str]
    rows: Sequence[Sequence[str]]


def read_file_outline(data: bytes, vocabularies: Sequence[ColumnVocabulary], sheets: Sequence[str]) -> FileOutline:
    """Return the outline of a file, using the first vocabulary that finds a header. Raise `InvalidImportFile`."""
    source = read_candidate_tables(data)
    for vocabulary in vocabularies:
        tables, _ = select_tables(source, vocabulary, sheets)
        if (header := find_header_row(tables[0], vocabulary)) is not None:
            break
    start = find_first_multi_cell_row(tables[0].rows) if header is None else header.row_index
    sample = tables[0].rows[start : start + _SAMPLE_ROWS]
    width = min(max(len(row.cells) for row in sample), COLUMNS_MAX)
    rows = [[truncate_for_message(cell_at(row, index)) for index in range(width)] for row in sample[: _SHOWN_ROWS + 1]]
    titles = [""] * width if header is None and has_values(rows[0]) else rows.pop(0)
    names, selected_sheets = (
        [table.sheet for table in group if table.sheet is not None] for group in (source.tables, tables)
    )
    return FileOutline(names, selected_sheets, titles, rows[:_SHOWN_ROWS])
