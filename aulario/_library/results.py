"""The values that the Python interface returns. Times are in the cluster's time zone."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum
from typing import Any, Final


class Status(StrEnum):
    ACCEPTED = "ACCEPTED"
    DENIED = "DENIED"
    HELD = "HELD"
    REJECTED = "REJECTED"
    EXPIRED = "EXPIRED"
    CHANGED = "CHANGED"
    RELEASED = "RELEASED"


@dataclass(frozen=True, kw_only=True)
class Receipt:
    """A committed event, with the hash of its batch. It is false, and `seq` is 0, if a result names no event."""

    seq: int = 0
    epoch: int = 0
    hash: str = ""

    def __bool__(self) -> bool:
        return self.seq > 0


@dataclass(frozen=True, kw_only=True)
class Result:
    """The answer to a call about the booking `id`. `code` and `reason` explain a denial. A hold has `expires_at`.

    After a change, `over_capacity` lists the rooms that are too small for the booking.
    """

    id: str
    status: Status
    rooms: tuple[str, ...] = ()
    receipt: Receipt = Receipt()
    code: str | None = None
    reason: str | None = None
    expires_at: datetime | None = None
    over_capacity: tuple[str, ...] = ()


@dataclass(frozen=True, kw_only=True, slots=True)
class Meeting:
    room: str
    start: datetime
    end: datetime
    accounts: tuple[str, ...] = field(default=(), compare=False)


@dataclass(frozen=True, kw_only=True)
class Booking:
    """A confirmed request. `meetings` is empty if it has its rooms all week, or its term has no dates."""

    id: str
    term: str
    faculty: int
    program: str
    group: str | None
    name: str
    seats: int | None
    hours: tuple[str, ...]
    rooms: tuple[str, ...]
    meetings: tuple[Meeting, ...] = field(repr=False)
    details: Mapping[str, str] = field(hash=False)
    person: str | None
    confirmed_at: datetime
    ended_at: datetime | None
    receipt: Receipt
    accounts: tuple[str, ...] = ()


@dataclass(frozen=True, kw_only=True)
class Event:
    """A committed event. `body` is the same as in `aulario log export`."""

    seq: int
    epoch: int
    time: datetime
    actor: str
    type: str
    hash: str
    body: Mapping[str, Any] = field(hash=False)


@dataclass(frozen=True, kw_only=True)
class ChangedValue:
    """A value in which a row differs from its booking, in words. With `conflict`, the booking keeps its value."""

    field: str
    before: str
    after: str
    conflict: bool


@dataclass(frozen=True, kw_only=True)
class SectionResult:
    """The result of one row of an import. `id` is the row's own key, and `transaction_id` the id of its booking.

    `unplaced` lists the coming meetings of an accepted row that have no room, such as `2026-10-13 10:00-12:00`.
    """

    id: int | str | None
    status: str
    transaction_id: str | None
    rooms: tuple[str, ...]
    reason: str | None
    receipt: Receipt
    notes: tuple[str, ...]
    change: str
    changes: tuple[ChangedValue, ...]
    name: str = ""
    line: int | None = None
    unplaced: tuple[str, ...] = ()


@dataclass(frozen=True, kw_only=True)
class MissingSection:
    """A booking of the list's faculties that matches no row. `imported` is true if the list once had it."""

    faculty_id: int
    transaction_id: str
    program: str
    group: str | None
    rooms: tuple[str, ...]
    imported: bool
    released: bool


@dataclass(frozen=True, kw_only=True)
class MissingMember:
    """A section that has left the list, while its cross-listed class goes on."""

    faculty_id: int
    name: str
    released: bool
    note: str


@dataclass(frozen=True, kw_only=True)
class ImportResult:
    """`sections` has a result for each row, in order. `counts` counts them by status, and `changes` by change."""

    sections: tuple[SectionResult, ...] = field(repr=False)
    missing: tuple[MissingSection, ...] = field(repr=False)
    counts: Mapping[str, int] = field(hash=False)
    changes: Mapping[str, int] = field(hash=False)
    import_id: str | None
    warning: str | None
    notes: tuple[str, ...] = field(default=(), repr=False)
    missing_members: tuple[MissingMember, ...] = field(default=(), repr=False)
    repeated: bool = False
    department_rooms: Mapping[str, int] = field(default_factory=dict, hash=False, repr=False)


@dataclass(frozen=True, kw_only=True)
class QuestionValue:
    """A field in which a booking differs from its row, in words. `listed` is None if the log lacks the row's value."""

    field: str
    mine: str
    listed: str | None


@dataclass(frozen=True, kw_only=True)
class Question:
    """A row that an import did not apply to the booking `id`. `seq` is the last event that changed that booking."""

    id: str
    faculty: int
    term: str
    name: str
    seq: int
    cause: str
    reason: str
    values: tuple[QuestionValue, ...]
    can_use_list: bool


@dataclass(frozen=True, kw_only=True)
class Settlement:
    """A recorded answer. With `awaits_import`, only the next import applies some of the list's values."""

    receipt: Receipt
    awaits_import: bool


RESULT_TYPES: Final[Mapping[str, Any]] = {
    **dict.fromkeys(("book", "hold", "confirm", "reject", "send_change"), Result),
    "bookings": list[Booking],
    "meetings": tuple[Meeting, ...],
    "import_sections": ImportResult,
    "questions": list[Question],
    "settle": Settlement,
}
"""The type to which the fields that a function of the worker or the API returns are converted."""
