"""The message types and result statuses of the rooms protocol.

Room requests (SOL), answers to proposals (ACK) and proposals (PROP) use `Reserve`, `Answer` and `Proposal` from
`projections.rooms.commands`. The wire fields of every message are declared in `nodes.rooms.wire.schema`.
"""

# No postponed annotations here: NamedTuple would compile each one whenever a command starts.
from typing import Final, NamedTuple, TypeAlias

from es.name_validation import TEXT_CHARS_MAX
from projections.rooms.commands import (
    ACCEPTED,
    BAD_FIELD,
    CANCELED,
    DENIED,
    INVALID,
    LIMIT_REACHED,
    UNAVAILABLE,
    Amendment,
    Answer,
    Change,
    ClosurePart,
    Days,
    PlacementChange,
    Proposal,
    Reserve,
    RoomListEdit,
    RoomPeriod,
)
from projections.rooms.decisions.field_validation import format_field_name
from projections.rooms.directory.events import DirectoryChange
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.taken_dates import Substitute

UNKNOWN: Final = "UNKNOWN"
STATUSES: Final = (ACCEPTED, DENIED, CANCELED, INVALID, UNAVAILABLE, UNKNOWN)
"""All statuses that a result can have."""

SERVER_STATUSES: Final = STATUSES[:-1]
"""The statuses that a server can send. Only faculties send UNKNOWN."""

NOT_ACTIVE: Final = "NOT_ACTIVE"
"""The code of UNAVAILABLE from a server that is not the active primary."""

FAILED: Final = "FAILED"
"""The code of UNAVAILABLE for a request that triggered a bug in the server."""

KEY_REVOKED: Final = "KEY_REVOKED"
"""The code of UNAVAILABLE for a key that the log revokes. INVALID would deny that an earlier attempt had an effect."""

NOT_RETRIED: Final = (LIMIT_REACHED, FAILED, KEY_REVOKED)
"""The codes of UNAVAILABLE for which retrying does not help."""

FORBIDDEN: Final = "FORBIDDEN"
"""The code of INVALID for a request that the client's key is not authorized to make."""


class ProgramRequest(NamedTuple):
    """A program's request to its faculty.

    If `term` is None, the faculty uses its configured term. If `transaction_id` is None, the faculty generates one.
    `planned` is the id of the room that a plan or a user chose for the request; see `Reserve` for `planned_only`.
    Only a `DirectClient` sends `over_capacity`, because a faculty may not.
    """

    program: str
    classrooms: int
    labs: int
    term: str | None = None
    transaction_id: str | None = None
    partial: bool = False
    fit: Requirements | None = None
    checks: bool = False
    """Refuse the request if it looks like a mistake."""
    planned: str | None = None
    planned_only: bool = False
    attribution: Attribution | None = None
    over_capacity: bool = False
    also_planned: tuple[str, ...] = ()
    elsewhere: tuple[Substitute, ...] = ()


class Receipt(NamedTuple):
    """Identifies the logged event that records a result.

    `hash` is the hex SHA-256 of its batch, and `copies` the number of nodes that store it.
    """

    epoch: int
    seq: int
    hash: str
    copies: int


class Res(NamedTuple):
    """The result of a transaction as sent to clients (wire type RES).

    All fields except `receipt`, `active` and `days` are those of `Result`. `receipt` is set if the result was logged,
    which is always the case for ACCEPTED. With NOT_ACTIVE, `active` is the endpoint of the active server, if known. If
    `reason` is a `DetailedReason`, its code and values are sent as `motivo` and `valores`.
    """

    transaction_id: str
    status: str
    code: str | None = None
    reason: str | None = None
    classrooms: tuple[str, ...] = ()
    labs: tuple[str, ...] = ()
    mobile: tuple[str, ...] = ()
    receipt: Receipt | None = None
    active: str | None = None
    fit: Requirements | None = None
    now: tuple[str, ...] | None = None
    known: str | None = None
    days: Days | None = None


class ReleaseRequest(NamedTuple):
    """A request to release a transaction's confirmed rooms (wire type LIB).

    See `projections.rooms.commands.Release`. The connection's key identifies the sender.
    """

    transaction_id: str
    faculty_id: int
    reason: str
    since: str = ""
    first: str = ""
    by_import: bool = False
    attribution: Attribution | None = None
    since_minute: int = 0
    at: tuple[Period, ...] | None = None
    is_undo: bool = False
    read_seq: int = 0


class ReinstateRequest(NamedTuple):
    """A request to reverse a release (wire type REI). See `projections.rooms.commands.Reinstate`."""

    transaction_id: str
    faculty_id: int
    reason: str
    released_seq: int
    attribution: Attribution | None = None
    at: tuple[Period, ...] | None = None


class CloseRequest(NamedTuple):
    """A request to close a term (wire type CIE). Its transaction id only matches the reply to it, and is not stored."""

    transaction_id: str
    term: str
    attribution: Attribution | None = None
    drops_meetings: bool = False


class TermClosedReply(NamedTuple):
    """The reply to a successful `CloseRequest` (wire type CER), with the term's totals and the receipt of its event."""

    transaction_id: str
    term: str
    classrooms: int
    labs: int
    holds: int
    receipt: Receipt


class OpenRequest(NamedTuple):
    """A request to open a term with these rooms, or to replace the rooms of an open term (wire type ABR).

    See `projections.rooms.commands.OpenTerm`. The transaction id is stored until the term is closed.
    """

    transaction_id: str
    term: str
    rooms: tuple[Room, ...]
    renamed: tuple[tuple[str, str], ...] = ()
    keeps_allocations: bool = False
    attribution: Attribution | None = None
    replaces: str | None = None
    other_terms: tuple[RoomListEdit, ...] = ()


class CorrectRequest(NamedTuple):
    """A request to move, release, close or reopen rooms of a term (wire type CAM).

    See `projections.rooms.commands.Correct`. The transaction id is stored until the term is closed.
    """

    transaction_id: str
    term: str
    reason: str
    closes: tuple[str, ...] = ()
    reopens: tuple[str, ...] = ()
    changes: tuple[Change, ...] = ()
    attribution: Attribution | None = None
    read_seq: int = 0


class PlacementsRequest(NamedTuple):
    """A correction that can be limited to dates and hours, and can amend requests (wire type COR).

    See `projections.rooms.commands.CorrectPlacements`.
    """

    transaction_id: str
    term: str
    reason: str
    closes: tuple[str, ...] = ()
    reopens: tuple[str, ...] = ()
    changes: tuple[Change | PlacementChange, ...] = ()
    at: tuple[Period, ...] | None = None
    amendments: tuple[Amendment, ...] = ()
    allow_unplaced: bool = False
    exact: bool = False
    closures: tuple[RoomPeriod, ...] = ()
    since: str = ""
    first: str = ""
    last: str = ""
    dismisses: tuple[tuple[int, str], ...] = ()
    attribution: Attribution | None = None
    since_minute: int = 0
    read_seq: int = 0
    vacates: tuple[str, ...] = ()
    lifts: tuple[ClosurePart, ...] = ()
    restores: tuple[ClosurePart, ...] = ()
    refills: tuple[str, ...] = ()


class DatesRequest(NamedTuple):
    """A request to set the dates of a term (wire type FEC). See `projections.rooms.commands.SetTermDates`."""

    transaction_id: str
    term: str
    first: str | None = None
    last: str | None = None
    pauses: tuple[tuple[str, ...], ...] = ()
    drops: tuple[str, ...] = ()
    attribution: Attribution | None = None
    zone: str | None = None
    expected: str = ""


class RulesRequest(NamedTuple):
    """A request to set the rules of a term (wire type REG). See `projections.rooms.commands.SetTermRules`."""

    transaction_id: str
    term: str
    open_to: str | None = None
    hours: Hours | None = None
    lock_past: bool | None = None
    request_rooms: tuple[str, ...] | None = None
    without_approval: tuple[str, ...] | None = None
    notice_hours: int | None = None
    answer_days: int | None = None
    pending_max: int | None = None
    attribution: Attribution | None = None
    published: bool | None = None
    longest_hours: int | None = None
    days_ahead: int | None = None
    expected: str = ""


class TermChangeReply(NamedTuple):
    """The reply to a successful request to open, date or correct a term (wire type HEC).

    `changes` names the room actually assigned for each change. `receipt` is None if nothing had to change.
    """

    transaction_id: str
    term: str
    receipt: Receipt | None
    changes: tuple[Change | PlacementChange, ...] = ()
    days: Days | None = None


class DirectoryRequest(NamedTuple):
    """A request to change the directory (wire type DIR). Its reply is a `Res`, with a receipt if it succeeds."""

    transaction_id: str
    change: DirectoryChange
    attribution: Attribution | None = None
    expected: str = ""


class PositionRequest(NamedTuple):
    """A request for the primary's commit point (wire type POS). Its reply is a `Res` with a receipt for that point."""

    transaction_id: str
    attribution: Attribution | None = None


class InvalidMessage(NamedTuple):
    """A malformed message with a readable transaction id. `field` is the wire name of the invalid field."""

    transaction_id: str
    field: str
    reason: str

    def as_res(self) -> Res:
        """Return the error reply (BAD_FIELD).

        Its reason is truncated, because a field's name can exceed the length limit.
        """
        return Res(
            self.transaction_id, INVALID, BAD_FIELD, f"{format_field_name(self.field)}: {self.reason}"[:TEXT_CHARS_MAX]
        )


class DroppedMessage(NamedTuple):
    """A malformed message without a readable transaction id. `why` is the metric label under which it is counted."""

    why: str

    def as_res(self) -> Res:
        """Return a BAD_FIELD reply with an empty transaction id. Without a reply, a REQ client would block forever."""
        lacks_id = self.why == "no_transaction_id"
        rule = f"transaction_id: must be text of 1 to {TEXT_CHARS_MAX} characters"
        return Res("", INVALID, BAD_FIELD, rule if lacks_id else f"message: {self.why.replace('_', ' ')}")


DROPPED_WHYS: Final = ("not_a_map", "no_transaction_id")
"""The values of `DroppedMessage.why` for a single message. A whole payload can also be dropped with one of
UNREADABLE_WHYS.
"""

Malformed: TypeAlias = InvalidMessage | DroppedMessage
TermRequest: TypeAlias = CloseRequest | OpenRequest | CorrectRequest | PlacementsRequest | DatesRequest | RulesRequest
RegistrarRequest: TypeAlias = ReleaseRequest | ReinstateRequest | TermRequest | DirectoryRequest
ServerRequest: TypeAlias = Reserve | Answer | RegistrarRequest | PositionRequest
RegistrarAnswer: TypeAlias = TermClosedReply | TermChangeReply | Res
AnyMessage: TypeAlias = ServerRequest | Proposal | RegistrarAnswer | ProgramRequest
