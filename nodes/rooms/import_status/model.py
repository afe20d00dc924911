"""The outcome of a list's latest unattended import, and which earlier outcomes it replaces."""

from collections.abc import Iterable
from enum import StrEnum
from operator import attrgetter
from typing import Annotated, Final

import msgspec

STATUSES_MAX: Final = 20

_FAILURE_PRIORITY_S: Final = 7 * 24 * 3600
"""A failure outlasts the successes of this period, so that other lists cannot push it out before anyone sees it."""

_ENDED_TERM_FAILURE_S: Final = 7 * 24 * 3600
"""How long a failure in an ended term counts. A job that still runs renews it, and a removed job stops alerting."""

_SAME_NIGHT_S: Final = 12 * 3600

_Timestamp = Annotated[float, msgspec.Meta(ge=0, le=2**37)]
"""Seconds since the Unix epoch. The bound keeps a damaged value within the range of `datetime`."""


class ImportOutcome(StrEnum):
    IMPORTED = "imported"
    OVER_LIMIT = "over_limit"
    OTHER_LIST = "other_list"
    OTHER_NAME = "other_name"
    RENAMED = "renamed"
    RESCHEDULED = "rescheduled"
    UNREADABLE = "unreadable"
    REFUSED = "refused"
    UNFINISHED = "unfinished"


UNLIKE_OUTCOMES: Final = frozenset(
    {
        ImportOutcome.OVER_LIMIT,
        ImportOutcome.OTHER_LIST,
        ImportOutcome.OTHER_NAME,
        ImportOutcome.RENAMED,
        ImportOutcome.RESCHEDULED,
    }
)
"""The refusals of a file that is unlike its list."""


class ImportStatus(msgspec.Struct, frozen=True):
    """How an import ended. It holds no text of a row.

    - `sender`: a digest of the name of the key or token
    - `faculty_ids`: the list's faculties; empty if they are unknown, because its file could not be read
    - `time_s`: when it ended or, if it was killed, when it last wrote its status
    - `released`, `total`: for `UNLIKE_OUTCOMES`, how many of the list's bookings it would have released or changed
    - `problems`: for IMPORTED, the number of rows that were not applied and that only its output shows
    - `last_success_s`, `last_error_s`: of this import and those that it replaces, or 0
    - `is_term_over`: whether the term had ended when the import began
    - `file`: a digest of the file or rows, once they have been read
    - `former_list_name`: the name under which its bookings were imported, if that is another
    """

    term: str
    list_name: str
    sender: str
    faculty_ids: tuple[int, ...] = ()
    outcome: ImportOutcome = ImportOutcome.UNFINISHED
    time_s: _Timestamp = 0
    released: int = 0
    total: int = 0
    problems: int = 0
    last_success_s: _Timestamp = 0
    last_error_s: _Timestamp = 0
    is_term_over: bool = False
    file: str = ""
    former_list_name: str | None = None

    @property
    def has_failed(self) -> bool:
        return self.outcome != ImportOutcome.IMPORTED

    @property
    def key(self) -> tuple[str, str, str]:
        return self.term, self.list_name, self.sender

    def is_recent_failure_in_ended_term(self, now_s: float) -> bool:
        """Return whether to report it, although the statuses of an ended term are otherwise ignored."""
        return self.is_term_over and self.has_failed and now_s - self.time_s < _ENDED_TERM_FAILURE_S

    def replaces(self, earlier: ImportStatus) -> bool:
        # One sender may import each faculty's list under the same name, and one's success must not hide a refusal.
        has_common_faculty = not earlier.faculty_ids or not set(earlier.faculty_ids).isdisjoint(self.faculty_ids)
        # A job that wrote to an ended term is repaired by sending its list to another term.
        has_same_term = earlier.is_term_over or self.term == earlier.term
        if not (has_same_term and self.sender == earlier.sender and has_common_faculty):
            return False
        is_same_file = earlier.outcome in UNLIKE_OUTCOMES and earlier.file == self.file != ""
        if is_same_file or self.former_list_name == earlier.list_name or earlier.former_list_name == self.list_name:
            return True
        # Two files without names are sent as one list, and the success of one must not hide the other's refusal.
        is_same_night = self.time_s - earlier.time_s < _SAME_NIGHT_S
        if earlier.outcome == ImportOutcome.OTHER_LIST and is_same_night and not (self.list_name or self.has_failed):
            return False
        return self.list_name == earlier.list_name


def latest_statuses(statuses: Iterable[ImportStatus]) -> list[ImportStatus]:
    """Return the latest status of each list, oldest first, and at most STATUSES_MAX."""
    latest: list[ImportStatus] = []
    for status in sorted(statuses, key=attrgetter("time_s")):
        replaced = [earlier for earlier in latest if status.replaces(earlier)]
        latest = [earlier for earlier in latest if not status.replaces(earlier)]
        latest.append(_with_last_times(status, replaced))
    kept = sorted(latest, key=_retention_rank)[-STATUSES_MAX:]
    return [status for status in latest if status in kept]


def _with_last_times(status: ImportStatus, replaced: Iterable[ImportStatus]) -> ImportStatus:
    last_success_s = status.last_success_s if status.has_failed else status.time_s
    last_error_s = status.time_s if status.has_failed else status.last_error_s
    for earlier in replaced:
        last_success_s = max(last_success_s, earlier.last_success_s)
        last_error_s = max(last_error_s, earlier.last_error_s)
    return msgspec.structs.replace(status, last_success_s=last_success_s, last_error_s=last_error_s)


def _retention_rank(status: ImportStatus) -> float:
    return status.time_s + (_FAILURE_PRIORITY_S if status.has_failed else 0)
