"""The error with which `aulario import` refuses a list after its preview."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from ops.config.command_lines import pasteable_option
from ops.config.time_zone import today
from ops.diagnostic import Diagnostic
from ops.lists.courses.rows_outside_term import RowsOutsideTerm
from ops.lists.request_import import RequestImport
from ops.services.errors import InvalidInput
from ops.services.imports.list_import import ListImport, find_file_error
from ops.services.imports.other_term import OtherTerm, find_other_term
from ops.text.outside_dates import outside_dates_in_words
from ops.text.translations import get_translations
from projections.rooms.history.store import RequestHistory

ENGLISH: Final = get_translations("en")


def find_import_error(job: ListImport, *, is_unattended: bool, is_default_term: bool) -> str:
    """Return why nothing may be sent, or an empty string."""
    parsed_file = job.parsed_file
    if error := find_file_error(parsed_file, is_unattended=is_unattended):
        rows = parsed_file.rows_outside_term
        if rows is not None and rows.is_whole_list:
            return f"{outside_dates_in_words(rows, ENGLISH)} Nothing was sent. {_advise_other_term(job, rows)}"
        if is_default_term and not parsed_file.requests:  # dates cannot be read for the wrong term
            return f"{error}. The list was read for the current term, {job.term}; to choose another, pass --term"
        return error
    if is_unattended and job.whole_week_error:
        return job.whole_week_error
    limit = job.exceeded_limit
    return "" if limit is None else f"{limit}; nothing was sent"


def _advise_other_term(job: ListImport, rows: RowsOutsideTerm) -> str:
    def find_term(history: RequestHistory) -> OtherTerm | str:
        try:
            return find_other_term(history, job.config, rows, job.options.list_name, today())
        except InvalidInput as error:
            return error.text(ENGLISH)

    other_term = job.log.query(find_term)
    if isinstance(other_term, str):
        return other_term
    option = pasteable_option("--term", other_term.name)
    if other_term.missing_year is None:
        return f"To book them, pass {option}"
    return (
        "Their year is not open yet. Import the list on the page Import courses, which opens it; "
        f"after that, commands can pass {option}"
    )


def without_notes_in(parsed_file: RequestImport, error: str) -> RequestImport:
    """Remove the notes that an error quotes, so that its cause is printed once."""

    def unquoted(notes: Sequence[Diagnostic]) -> list[Diagnostic]:
        return [note for note in notes if str(note) not in error]

    if not error:
        return parsed_file
    return replace(parsed_file, notes=unquoted(parsed_file.notes), answer_notes=unquoted(parsed_file.answer_notes))
