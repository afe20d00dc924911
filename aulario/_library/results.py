"""Internal: the values that the Python interface returns. Times are in the cluster's time zone."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum
from typing import Any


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
    """The answer to a call about the booking `id`. `code` and `reason` explain a denial. A hold has `expires_at`."""

    id: str
    status: Status
    rooms: tuple[str, ...] = ()
    receipt: Receipt = Receipt()
    code: str | None = None
    reason: str | None = None
    expires_at: datetime | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class Meeting:
    room: str
    start: datetime
    end: datetime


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
