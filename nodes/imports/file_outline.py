"""Describe a file's sheets and columns, so that the user can choose what they mean."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import islice
from typing import Final, NamedTuple

from nodes.imports.columns import ColumnVocabulary, cell_at, header_of, shortened
from nodes.imports.files.tables import read_source
from nodes.imports.table_detection import first_full_row, select_tables

COLUMNS_MAX: Final = 200
_EXAMPLES: Final = 3
_SAMPLE_ROWS: Final = 100


class ColumnSample(NamedTuple):
    """A column's title (its first cell, if the file has no recognized header) and a few of its values."""

    title: str
    examples: Sequence[str]


class FileOutline(NamedTuple):
    """A file's sheets, those of them that are selected, and the columns of the first selected one."""

    sheets: Sequence[str]
    selected: Sequence[str]
    columns: Sequence[ColumnSample]


def outline_of(data: bytes, vocabularies: Sequence[ColumnVocabulary], sheets: Sequence[str]) -> FileOutline:
    """Return the outline of a file, using the first vocabulary that finds a header. Raise `InvalidImportFile`."""
    source = read_source(data)
    for vocabulary in vocabularies:
        tables, _ = select_tables(source, vocabulary, sheets)
        if (header := header_of(tables[0], vocabulary)) is not None:
            break
    start = first_full_row(tables[0].rows) if header is None else header.row_index
    titles, *rows = tables[0].rows[start : start + _SAMPLE_ROWS]
    columns = []
    for index in range(min(max(len(row.cells) for row in (titles, *rows)), COLUMNS_MAX)):
        cells = dict.fromkeys(shortened(cell) for row in rows if (cell := cell_at(row, index)))
        columns.append(ColumnSample(shortened(cell_at(titles, index)), list(islice(cells, _EXAMPLES))))
    names, selected_sheets = (
        [table.sheet for table in group if table.sheet is not None] for group in (source.tables, tables)
    )
    return FileOutline(names, selected_sheets, columns)
