"""Describe imports for the log and for each term's list."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from ops.text.actors import person_in_words
from ops.text.translations import Translations
from ops.web.actions.import_archive import StoredFile
from ops.web.actions.permissions import principal_for_faculty
from ops.web.authentication import SignedInUser
from projections.rooms.domain.attribution import is_room_batch
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.import_summaries import ImportSummary, list_imports, summarize_import


class ImportRow(NamedTuple):
    """An import, a stored file, or both. `undo_id` is empty unless the user may undo the import."""

    ts_us: int
    file: StoredFile | None
    result: str = ""
    person: str = ""
    undo_id: str = ""
    undone_us: int = 0
    is_room_batch: bool = False


def import_result_in_words(summary: ImportSummary, translate: Translations) -> str:
    """Return a text such as `1,276 booked, 5 denied`."""
    kinds = [kind for kind in translate.table("log.import_counts") if summary.counts[kind]]
    return ", ".join(translate(f"log.import_counts.{kind}", count=summary.counts[kind]) for kind in kinds)


def import_rows_by_term(
    history: RequestHistory, files: Sequence[StoredFile], person: SignedInUser | None, translate: Translations
) -> dict[str, list[ImportRow]]:
    """Return each term's imports and files, newest first."""
    rows: dict[str, list[ImportRow]] = {}
    unlisted_files = list(files)
    for logged in list_imports(history):
        summary = summarize_import(history, logged)
        first_seq = logged.seqs[0]
        file = next((file for file in unlisted_files if file.import_id == logged.id), None)
        if file is not None:
            unlisted_files.remove(file)
        is_open = history.terms[summary.term].closed_seq is None
        may_undo = all(principal_for_faculty(person, faculty_id) for faculty_id in summary.faculty_ids)
        row = ImportRow(
            ts_us=history.ts_us(first_seq),
            file=file,
            result=import_result_in_words(summary, translate),
            person=person_in_words(history, first_seq, translate),
            undo_id=logged.id if is_open and may_undo else "",
            undone_us=history.ts_us(logged.undo_seqs[-1]) if logged.undo_seqs else 0,
            is_room_batch=is_room_batch(logged.id),
        )
        rows.setdefault(summary.term, []).append(row)
    # These files changed nothing, or were stored by a release that did not record their import.
    for file in unlisted_files:
        rows.setdefault(file.term, []).append(ImportRow(file.stored_us, file))
    for term_rows in rows.values():
        term_rows.sort(key=lambda row: -row.ts_us)
    return rows
