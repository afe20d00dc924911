"""Internal: the error with which `aulario import` refuses a list after its preview."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ops.lists.files.diagnostics import Diagnostic
from ops.lists.request_import import RequestImport
from ops.services.imports.list_import import ListImport, find_file_error


def find_import_error(job: ListImport, *, is_unattended: bool, is_default_term: bool) -> str:
    """Return why nothing may be sent, or an empty string."""
    parsed_file = job.parsed_file
    if error := find_file_error(parsed_file, is_unattended=is_unattended):
        if is_default_term and not parsed_file.requests:  # dates cannot be read for the wrong term
            return f"{error}. The list was read for the current term, {job.term}; to choose another, pass --term"
        return error
    if is_unattended and job.whole_week_error:
        return job.whole_week_error
    limit = job.exceeded_limit
    return "" if limit is None else f"{limit}; nothing was sent"


def without_notes_in(parsed_file: RequestImport, error: str) -> RequestImport:
    """Remove the notes that an error quotes, so that its cause is printed once."""

    def unquoted(notes: Sequence[Diagnostic]) -> list[Diagnostic]:
        return [note for note in notes if str(note) not in error]

    if not error:
        return parsed_file
    return replace(parsed_file, notes=unquoted(parsed_file.notes), answer_notes=unquoted(parsed_file.answer_notes))
