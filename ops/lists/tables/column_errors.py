"""Refuse a file because of its columns, and show how they were read."""

from collections.abc import Iterable, Sequence
from typing import Final

from ops.diagnostic import Diagnostic
from ops.lists.answers.column_meanings import with_meanings
from ops.lists.answers.summary import ColumnTable, summarize_columns
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.tables import DecodedFile, Table
from ops.lists.tables.cells import value_key
from ops.lists.tables.columns import IGNORED, ColumnVocabulary, name_columns
from ops.lists.tables.table_detection import DetectedTable, find_titles, select_tables, titles_of

COLUMN_ERRORS: Final = frozenset((
    "no_header", "no_column", "repeated_role", "no_faculty", "no_days", "no_start_and_end", "no_end", "passed_times",
    "partial_week", "compact_start",
))  # fmt: skip
"""The errors that other roles for the columns may correct."""


def require_columns(
    source: DecodedFile, vocabulary: ColumnVocabulary, sheets: Sequence[str], roles: Iterable[tuple[str, str]]
) -> list[str]:
    """Return the names of the selected sheets' columns. Raise `InvalidImportFile` if `roles` names another."""
    names: dict[str, str] = {}
    for table in select_tables(source, vocabulary, sheets)[0]:
        for name in name_columns(titles_of(table, find_titles(table, vocabulary))):
            names.setdefault(value_key(name), name)
    for name, _ in roles:
        if value_key(name) not in names:
            raise InvalidImportFile(Diagnostic("absent_column", (name, ", ".join(names.values()))))
    return list(names.values())


def refused_sheet(
    error: InvalidImportFile, source: DecodedFile, vocabulary: ColumnVocabulary, sheets: Sequence[str]
) -> Table:
    tables, _ = select_tables(source, vocabulary, sheets)
    return next((table for table in tables if table.sheet == error.diagnostic.sheet), tables[0])


def add_column_table(
    error: InvalidImportFile, source: DecodedFile, sheet: Table, table: DetectedTable, needed_roles: Sequence[str]
) -> None:
    """Add to an error how the columns of a sheet were read as `table`, and which of `needed_roles` none has."""
    code = error.diagnostic.code
    columns = []
    for index, column in enumerate(summarize_columns(with_meanings(table, ()), ())):
        # Without a choice, the same reading would be refused again.
        is_unconfirmed = code == "no_header" and column.role != IGNORED
        is_blamed = code in ("passed_times", "partial_week", "compact_start") and table.title(index) in (
            error.diagnostic.values[0],
            *error.diagnostic.values[0].split(", "),
        )
        columns.append(column._replace(needs_choice=is_unconfirmed or is_blamed))
    error.table = ColumnTable.of(columns, source, [sheet.sheet] if sheet.sheet else ())
    present_roles = {column.role for column in columns}
    error.missing_roles = [role for role in needed_roles if role not in present_roles]
