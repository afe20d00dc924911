"""Send an import to its end, planning the remaining rows again when rooms were taken in the meantime."""

from __future__ import annotations

import itertools
from collections.abc import Sequence
from typing import Final, Protocol

from ops.services.imports.bulk_submit import BulkSubmission
from ops.services.imports.preview_mismatches import MismatchCause, options_for_remaining_rows
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.preview import ImportOptions, ListPreview

REPLANS_MAX: Final = 5
"""How often an unattended import plans its remaining rows again. Then it sends them all."""


class ImportFrontEnd(Protocol):
    """What the terminal, the pages and the API each do differently while an import is sent."""

    def is_outdated(self, submission: BulkSubmission, start_seq: int) -> bool:
        """Return `overlaps_other_import` for a history that includes event `start_seq`."""

    def send(self, submission: BulkSubmission) -> Sequence[MismatchCause]:
        """Call `submission.send`, and return why its results differ from the preview."""

    def replan(self, options: ImportOptions, earlier: ListPreview) -> ListPreview | None:
        """Preview the import again. Return None if that is impossible, or the user does not want to continue."""


def overlaps_other_import(history: RequestHistory, submission: BulkSubmission, start_seq: int) -> bool:
    """Return whether another import or an undo logged events between a submission's preview and its start."""
    if history.seq < start_seq:
        return True
    # The start of an import that continues logs nothing, so `start_seq` may precede the events that matter.
    end_seq = history.seq + 1 if submission.is_continued else start_seq
    for seq in range(submission.preview.seq + 1, end_seq):
        attribution = history.attribution(seq)
        if attribution is not None and (attribution.import_id or attribution.undone_import_id):
            return True
    return False


def send_import(
    submission: BulkSubmission, front_end: ImportFrontEnd, *, is_unattended: bool, resumes: bool = False
) -> None:
    """Send until every row has a result, or the import cannot continue. Raises what `BulkSubmission.send` does.

    With `resumes`, unanswered rows are sent again for as long as each round gets some of them answered.
    """
    # Once this import has started, earlier ones can add nothing. But what they added since its preview would make a
    # changed row look new, and book it twice.
    start_seq = submission.start()
    may_have_missed_events = start_seq > submission.preview.seq + 1 or (start_seq and submission.is_continued)
    if submission.preview.rows and may_have_missed_events and front_end.is_outdated(submission, start_seq):
        preview = front_end.replan(submission.preview.options, submission.preview)
        if preview is None:
            submission.is_halted = True
            return
        submission.adopt_preview(preview)
    submission.save_answers()
    for attempt in itertools.count(1):
        unresolved_count = len(submission.unresolved_requests)
        causes = front_end.send(submission)
        if submission.is_complete or submission.takes_whole_week:
            return
        if not (submission.is_halted and (submission.mismatches or submission.move_refusal is not None)):
            if resumes and len(submission.unresolved_requests) < unresolved_count:
                continue  # a failover only interrupted the list
            return
        if is_unattended and attempt > REPLANS_MAX:
            return
        options = options_for_remaining_rows(submission.preview.options, causes)
        if all(booking.transaction_id in submission.withdrawn_ids for booking in submission.preview.withdrawn_bookings):
            options = options._replace(releases_missing=False)  # only what the first preview showed is released
        if is_unattended and attempt == REPLANS_MAX:
            options, submission.pauses_on_mismatch = options._replace(move=False), False
        preview = front_end.replan(options, submission.preview)
        if preview is None:
            return
        submission.adopt_preview(preview)
