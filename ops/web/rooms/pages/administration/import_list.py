"""Describe imports for the log and for each term's list."""

from collections.abc import Collection, Sequence
from typing import NamedTuple

from ops.text.actors import person_in_words
from ops.text.translations import Translations
from ops.web.actions.import_archive import StoredFile
from ops.web.actions.permissions import principal_for_faculty
from ops.web.authentication import SignedInUser
from projections.rooms.domain.attribution import is_room_batch
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.import_index import ImportIndex
from projections.rooms.queries.import_summaries import ImportSummary


class ImportRow(NamedTuple):
    """An import, a stored file, or both. `undo_id` is empty unless the user may undo the import."""

    ts_us: int
    file: StoredFile | None
    result: str = ""
    person: str = ""
    undo_id: str = ""
    undone_us: int = 0
    is_fully_undone: bool = False
    is_room_batch: bool = False

    @property
    def has_download(self) -> bool:
        """An undone import's file is probably wrong, so the list's newest download is that of the import before it."""
        return self.file is not None and not self.undone_us


def import_result_in_words(summary: ImportSummary, translate: Translations) -> str:
    """Return a text such as `1,276 booked, 5 denied`."""
    kinds = [kind for kind in translate.table("log.import_counts") if summary.counts[kind]]
    return ", ".join(translate(f"log.import_counts.{kind}", count=summary.counts[kind]) for kind in kinds)


def import_rows_by_term(
    history: RequestHistory,
    index: ImportIndex,
    files: Sequence[StoredFile],
    person: SignedInUser | None,
    translate: Translations,
    *,
    collapsed_terms: Collection[str],
) -> dict[str, list[ImportRow]]:
    """Return each term's imports and files, newest first. A collapsed term that has any gets an empty list."""
    rows: dict[str, list[ImportRow]] = {file.term: [] for file in files}
    unlisted_files = [file for file in files if file.term not in collapsed_terms]
    for logged in index.imports():
        term_rows = rows.setdefault(logged.term, [])
        if logged.term in collapsed_terms:
            continue
        summary = index.summary(logged)
        first_seq = logged.first_seq
        # An import that was continued after another upload has several files.
        file = next((file for file in unlisted_files if file.import_id == logged.id), None)
        if file is not None:
            unlisted_files = [other for other in unlisted_files if other.import_id != logged.id]
        is_fully_undone = index.is_fully_undone(logged)
        is_open = history.terms[summary.term].closed_seq is None
        may_undo = all(principal_for_faculty(person, faculty_id) for faculty_id in summary.faculty_ids)
        row = ImportRow(
            ts_us=history.ts_us(first_seq),
            file=file,
            result=import_result_in_words(summary, translate),
            person=person_in_words(history, first_seq, translate),
            undo_id=logged.id if is_open and may_undo and not is_fully_undone else "",
            undone_us=history.ts_us(logged.undone_seq) if logged.undone_seq else 0,
            is_fully_undone=is_fully_undone,
            is_room_batch=is_room_batch(logged.id),
        )
        term_rows.append(row)
    # These files changed nothing, or were stored by a release that did not record their import.
    for file in unlisted_files:
        rows[file.term].append(ImportRow(file.stored_us, file))
    for term_rows in rows.values():
        term_rows.sort(key=lambda row: -row.ts_us)
    return rows
