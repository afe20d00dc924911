"""Detect an import that would exceed a quota, so that it can be refused before any of it is sent."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

from projections.rooms.commands import LIMIT_REACHED
from projections.rooms.decisions.quotas import program_quota_refusal
from projections.rooms.domain.limits import Quotas
from projections.rooms.planning.preview import ImportedRequest, PreviewRow


class ExceededLimit(NamedTuple):
    """The number of requests that a quota would refuse, the line of the first one, and the reason for its refusal."""

    requests: int
    line: int
    reason: str

    def __str__(self) -> str:
        return f"{self.requests} of the requests would exceed a limit, the first on line {self.line}: {self.reason}"


def find_exceeded_limit(
    requests: Sequence[ImportedRequest], preview_rows: Sequence[PreviewRow] | None
) -> ExceededLimit | None:
    """Return the limit that an import would exceed, or None.

    Without a dry run (`preview_rows`), the cluster's usage is unknown, and only the file's own programs are counted.
    """
    if preview_rows is None:
        reason = program_quota_refusal(Quotas()).reason
        refusals = [(request.line, reason) for request in _find_exceeded_faculty_limit(requests)]
    else:
        refusals = [
            (row.wish.line, row.result.reason or "") for row in preview_rows if row.result.code == LIMIT_REACHED
        ]
    return ExceededLimit(len(refusals), *min(refusals)) if refusals else None


def _find_exceeded_faculty_limit(requests: Sequence[ImportedRequest]) -> Sequence[ImportedRequest]:
    counts = Counter[int]()
    allowed_programs = set[tuple[int, str]]()
    limit = Quotas().programs_per_faculty_max
    for faculty_id, program in dict.fromkeys((request.faculty_id, request.program) for request in requests):
        counts[faculty_id] += 1
        if counts[faculty_id] <= limit:
            allowed_programs.add((faculty_id, program))
    return [request for request in requests if (request.faculty_id, request.program) not in allowed_programs]
