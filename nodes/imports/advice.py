"""Try the remedy for a warning before it is offered, so that following it never makes an import worse."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from itertools import product
from typing import Final

from nodes.imports.files.diagnostics import UNUSED_COLUMN_WARNINGS, Diagnostic, InvalidImportFile
from nodes.imports.request_import import RequestImport
from nodes.imports.tables.columns import IGNORED, format_columns_option, truncate_for_message

_COLUMNS_TRIED_MAX: Final = 3


def suggest_columns(result: RequestImport, warning: Diagnostic, read: Callable[[str], RequestImport]) -> str | None:
    """Return a value for `--columns` that also uses the column in a warning, or None if that does not help.

    `read` reads the file with such a value.
    """
    names = warning.values[0].split(", ") if warning.code == "merged_courses" else warning.values[:1]
    for name, field in product(names[:_COLUMNS_TRIED_MAX], UNUSED_COLUMN_WARNINGS[warning.code]):
        columns = list(result.columns)
        for index, column in enumerate(columns):
            title = truncate_for_message(column.title) or str(index + 1)
            if column.field == IGNORED and title == name:
                columns[index] = column._replace(field=field)
        option = format_columns_option(columns)
        try:
            trial = read(option)
        except InvalidImportFile:
            continue
        keeps_rows = len(trial.skipped_rows) <= len(result.skipped_rows) and _row_count(trial) >= _row_count(result)
        if keeps_rows and not trial.problems and _contents(trial) != _contents(result):
            return option
    return None


def with_checked_sheet_advice(result: RequestImport, read_all_sheets: Callable[[], RequestImport]) -> RequestImport:
    """Drop the warning about other sheets if they only repeat the rows that were read.

    If they would stop the import, the warning stays, but they are not offered.
    """
    try:
        trial = read_all_sheets()
    except InvalidImportFile:
        return replace(result, similar_sheets=())
    if trial.problems and not result.problems and not trial.unknown_faculties:
        return replace(result, similar_sheets=())
    unclear_rows = [{(row.program, row.group, row.times_text) for row in one.skipped_rows} for one in (result, trial)]
    if trial.problems or _contents(trial) != _contents(result) or unclear_rows[0] != unclear_rows[1]:
        return result
    return replace(result, similar_sheets=(), notes=[note for note in result.notes if note.code != "similar_sheets"])


def _row_count(result: RequestImport) -> int:
    return sum(map(len, result.source_rows.values()))


def _contents(result: RequestImport) -> Counter[object]:
    return Counter(
        (request.faculty_id, request.program, request.room_counts, request.fit) for request in result.requests
    )
