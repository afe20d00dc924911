"""Try a file's other sheets before they are offered, so that reading them never makes an import worse."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import replace

from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.request_import import RequestImport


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


def _contents(result: RequestImport) -> Counter[object]:
    return Counter(
        (request.faculty_id, request.program, request.room_counts, request.fit) for request in result.requests
    )
