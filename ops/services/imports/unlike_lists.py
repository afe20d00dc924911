"""Recognize a file that is unlike the list which it would continue. Only a person can say which list it is."""

from decimal import Decimal
from pathlib import PurePath
from typing import Final, NamedTuple

from es.name_validation import clean_text, is_name
from nodes.rooms.import_status.model import ImportOutcome
from ops.services.imports.release_limit import ALWAYS_ALLOWED_MAX, ReleaseCount
from ops.text.translations import Translations
from projections.rooms.planning.matching.list_changes import ListChanges
from projections.rooms.planning.preview_results import ListPreview

_RENAMED_PERCENT_MAX: Final = 5
_RESCHEDULED_PERCENT_MAX: Final = 25


class ListDoubt(NamedTuple):
    """Why a file may not be imported until someone confirms that it is a new version of its list.

    - `concerned`: how many of the list's `total` sections the `cause` concerns
    - `released`: the number of sections that the import would release
    - `needs_force`, `needed_limit`: the options that would let it pass. The limit is 0 if the present one does
    - `former_name`: the name of the list whose sections and times most of its rows have
    """

    cause: ImportOutcome
    concerned: int
    total: int
    released: int
    needs_force: bool
    needed_limit: int
    former_name: str = ""

    def in_words(self, translate: Translations) -> str:
        return translate(f"unlike_list.{self.cause}", concerned=self.concerned, total=self.total, name=self.former_name)


def find_doubt(preview: ListPreview, releases: ReleaseCount, limit: Decimal, *, is_forced: bool) -> ListDoubt | None:
    """Return the first reason to refuse an import. `is_forced` leaves only the `limit` on its `releases`."""
    changes = preview.changes
    unlike = None if is_forced else _find_unlikeness(changes, preview)
    needed_limit = releases.percent if releases.exceeds(limit) else 0
    # A file whose rows all keep their bookings is cut off rather than another list.
    is_excerpt = changes.kept and not (changes.added or changes.rescheduled or changes.taken_over)
    if needed_limit and (unlike is None or is_excerpt):
        cause, count, total = ImportOutcome.OVER_LIMIT, releases.released, releases.total
    elif unlike is not None:
        cause, count = unlike
        total = changes.total
    else:
        return None
    former_name = (changes.former_name or "") if cause == ImportOutcome.OTHER_NAME else ""
    return ListDoubt(cause, count, total, releases.released, unlike is not None, needed_limit, former_name)


def _find_unlikeness(changes: ListChanges, preview: ListPreview) -> tuple[ImportOutcome, int] | None:
    def is_many(count: int, percent: int) -> bool:
        return count > ALWAYS_ALLOWED_MAX and 100 * count > percent * changes.total

    if changes.former_name:
        return ImportOutcome.OTHER_NAME, changes.total
    has_effect = changes.added or changes.rescheduled or changes.taken_over or preview.release_count
    if changes.missing and 2 * changes.kept < changes.total and has_effect:
        return ImportOutcome.OTHER_LIST, changes.missing + changes.rescheduled
    renamed_count = min(changes.added, changes.missing)
    if not preview.options.releases_missing and is_many(renamed_count, _RENAMED_PERCENT_MAX):
        return ImportOutcome.RENAMED, changes.missing
    if is_many(changes.rescheduled, _RESCHEDULED_PERCENT_MAX):
        return ImportOutcome.RESCHEDULED, changes.rescheduled
    return None


def suggest_list_name(doubt: ListDoubt, file_name: str, list_name: str) -> str:
    """Return the name to offer for a file that is not of the list `list_name`."""
    stem = clean_text(PurePath(file_name).stem)
    return doubt.former_name or (stem if is_name(stem) and stem != list_name else f"{list_name[:20] or 'list'} 2")
