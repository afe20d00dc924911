"""Send an import from the web process, for a page or for the API."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Sequence
from typing import Final, TypeVar

from nodes.config.cluster import ClusterConfig
from ops.services.imports.bulk_submit import BulkSubmission
from ops.services.imports.import_sending import overlaps_other_import, send_import
from ops.services.imports.preview_mismatches import MismatchCause, PreviewMismatch, find_mismatch_cause
from ops.web.actions.imports import ImportJob
from ops.web.live.log_follower import LogFollower
from projections.rooms.planning.import_options import ImportOptions
from projections.rooms.planning.preview_results import ListPreview

FOLLOWER_WAIT_S: Final = 60.0
MISMATCHES_PER_TURN: Final = 100
"""One booking during an import can change the room of every later row. Pages are served between these groups."""

_Result = TypeVar("_Result")


class ImportSender:
    """The web process's part of sending an import (`ImportFrontEnd`).

    Create it on the event loop, and `run` it in a thread. `approve` is asked before a new plan is sent. If it declines,
    the job shows that plan as its preview.
    """

    def __init__(
        self, job: ImportJob, config: ClusterConfig, follower: LogFollower, approve: Callable[[ListPreview], bool]
    ) -> None:
        self._import_job, self._config, self._follower, self._approve_preview = job, config, follower, approve
        self._loop = asyncio.get_running_loop()

    def run(self, *, is_unattended: bool) -> None:
        """Send the job's submission. Raises CommandExit, EsError or OSError."""
        assert self._import_job.submission is not None
        send_import(self._import_job.submission, self, is_unattended=is_unattended, resumes=True)

    def is_outdated(self, submission: BulkSubmission, start_seq: int) -> bool:
        async def check_for_other_import() -> bool:
            self._follower.record_receipt(submission.last_receipt)
            await self._follower.wait_for_seq(start_seq)
            self._import_job.was_outdated = overlaps_other_import(self._follower.history, submission, start_seq)
            if self._import_job.was_outdated:
                self._import_job.record_history_head(self._follower.history)
            return self._import_job.was_outdated

        return self._run_on_event_loop(check_for_other_import())

    def send(self, submission: BulkSubmission) -> Sequence[MismatchCause]:
        submission.send(stops_on_signals=False)
        self._run_on_event_loop(self._wait_for_results(submission))
        causes: list[MismatchCause] = []
        for start in range(0, len(submission.mismatches), MISMATCHES_PER_TURN):
            mismatches = submission.mismatches[start : start + MISMATCHES_PER_TURN]
            causes += self._run_on_event_loop(self._find_mismatch_causes(mismatches))
        self._import_job.mismatches += zip(submission.mismatches, causes, strict=True)
        return causes

    def _run_on_event_loop(self, reading: Coroutine[None, None, _Result]) -> _Result:
        """Read the history on the event loop, which is the only place where it changes."""
        return asyncio.run_coroutine_threadsafe(reading, self._loop).result(FOLLOWER_WAIT_S)

    async def _wait_for_results(self, submission: BulkSubmission) -> None:
        self._follower.record_receipt(submission.last_receipt)
        await self._follower.wait_for_seq(submission.last_seq)
        if not submission.is_complete:  # the next preview must know what this import has done so far
            self._import_job.record_history_head(self._follower.history)

    async def _find_mismatch_causes(self, mismatches: Sequence[PreviewMismatch]) -> list[MismatchCause]:
        return [find_mismatch_cause(self._follower.history, mismatch) for mismatch in mismatches]

    def replan(self, options: ImportOptions, earlier: ListPreview) -> ListPreview | None:
        job = self._import_job
        preview = job.preview_remaining_rows(self._config, options, earlier)
        if preview is None or self._approve_preview(preview):
            return preview
        job.refusal = None if job.submission is None else job.submission.move_refusal
        job.options, job.preview, job.submission, job.version = options, preview, None, job.version + 1
        return None
