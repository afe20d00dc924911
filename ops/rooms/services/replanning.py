"""Decide how an import continues after rooms were taken while it was being sent."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from ops.rooms.services.bulk_submit import BulkSubmission
from ops.rooms.services.preview_mismatches import MismatchCause, options_for_rest
from projections.rooms.planning.preview import ImportOptions

REPLANS_MAX: Final = 5
"""How often an unattended import plans its remaining rows again. Then it sends them all."""


def prepare_replan(
    submission: BulkSubmission, causes: Iterable[MismatchCause], attempt: int, *, replaces: bool, is_unattended: bool
) -> ImportOptions | None:
    """Return the options for planning the remaining rows after call number `attempt` of `send`, or None to stop.

    Before the last attempt of an unattended import, this also disables further pauses in `submission`.
    """
    is_outdated = bool(submission.mismatches) or submission.moves_refused is not None
    if (
        not submission.is_halted
        or not is_outdated
        or submission.takes_whole_week
        or (is_unattended and attempt > REPLANS_MAX)
    ):
        return None
    options = options_for_rest(submission.preview.options._replace(again=False, replaces=replaces), causes)
    if is_unattended and attempt == REPLANS_MAX:
        options, submission.pauses_on_mismatch = options._replace(move=False), False
    return options
