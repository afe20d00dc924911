"""Summarize the statuses of all lists as the background job `import`."""

from collections.abc import Callable, Sequence
from typing import Final

from nodes.config import today
from nodes.process.jobs import JobStatus
from nodes.rooms.import_status.model import ImportOutcome, ImportStatus

_CAUSES: Final = {
    ImportOutcome.OVER_LIMIT: "it would release {released} of {total} sections",
    ImportOutcome.OTHER_LIST: "its file seems to be another list",
    ImportOutcome.OTHER_NAME: "its list was imported under another name",
    ImportOutcome.RENAMED: "it lacks {released} of {total} sections, and adds others",
    ImportOutcome.RESCHEDULED: "it would give new times to {released} of {total} sections",
    ImportOutcome.UNREADABLE: "its list could not be read",
    ImportOutcome.REFUSED: "it was refused",
    ImportOutcome.UNFINISHED: "it did not finish",
}


def summarize_imports(statuses: Sequence[ImportStatus], is_term_ongoing: Callable[[str], bool]) -> JobStatus:
    """Return the job's status, given those of the lists, oldest first.

    A failure counts until its term ends, unless the import was sent to a term that had already ended.
    """
    now_s = today.wall_clock_us() / 1_000_000
    failures = [
        status
        for status in statuses
        if (status.has_failed and is_term_ongoing(status.term)) or status.is_recent_failure_in_ended_term(now_s)
    ]
    return JobStatus(
        failing=bool(failures),
        last_success_s=max((status.last_success_s for status in statuses), default=0) or None,
        last_error_s=max((status.last_error_s for status in statuses), default=0) or None,
        last_error=_describe_failures(failures) if failures else None,
    )


def _describe_failures(failures: Sequence[ImportStatus]) -> str:
    *earlier, latest = failures
    cause = _CAUSES[latest.outcome].format(released=latest.released, total=latest.total)
    others = f", and {len(earlier)} more failed" if earlier else ""
    ended = ", which has ended" if latest.is_term_over else ""
    return f"{cause} (term {latest.term}{ended}){others}"
