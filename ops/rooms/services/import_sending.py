"""Send an import to its end, planning the remaining rows again when rooms were taken in the meantime."""

from __future__ import annotations

import itertools
from collections.abc import Sequence
from typing import Final, Protocol

from ops.rooms.services.bulk_submit import BulkSubmission
from ops.rooms.services.preview_mismatches import MismatchCause, options_for_rest
from projections.rooms.planning.preview import ImportOptions, ListPreview

REPLANS_MAX: Final = 5
"""How often an unattended import plans its remaining rows again. Then it sends them all."""


class ImportFrontEnd(Protocol):
    """What the terminal, the pages and the API each do differently while an import is sent."""

    def send(self, submission: BulkSubmission) -> Sequence[MismatchCause]:
        """Call `submission.send`, and return why its results differ from the preview."""

    def replan(self, options: ImportOptions, earlier: ListPreview) -> ListPreview | None:
        """Preview the import again. Return None if that is impossible, or the user does not want to continue."""


def send_import(
    submission: BulkSubmission, front_end: ImportFrontEnd, *, is_unattended: bool, resumes: bool = False
) -> None:
    """Send until every row has a result, or the import cannot continue. Raises what `BulkSubmission.send` does.

    With `resumes`, unanswered rows are sent again for as long as each round gets some of them answered.
    """
    for attempt in itertools.count(1):
        unresolved_count = len(submission.unresolved)
        causes = front_end.send(submission)
        if submission.is_complete or submission.takes_whole_week:
            return
        if not (submission.is_halted and (submission.mismatches or submission.moves_refused is not None)):
            if resumes and len(submission.unresolved) < unresolved_count:
                continue  # a failover only interrupted the list
            return
        if is_unattended and attempt > REPLANS_MAX:
            return
        options = options_for_rest(submission.preview.options, causes)
        if all(booking.transaction_id in submission.withdrawn for booking in submission.preview.withdrawn):
            options = options._replace(releases_missing=False)  # only what the first preview showed is released
        if is_unattended and attempt == REPLANS_MAX:
            options, submission.pauses_on_mismatch = options._replace(move=False), False
        preview = front_end.replan(options, submission.preview)
        if preview is None:
            return
        submission.follow(preview)
