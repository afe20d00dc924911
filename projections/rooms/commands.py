"""The commands of the rooms application, and its answers.

Room ids in answers are strings, so that an answer can be encoded without any state.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple, TypeAlias

from projections.rooms.catalog_rows import Room
from projections.rooms.fit import Fit

ACCEPTED: Final = "ACCEPTED"
DENIED: Final = "DENIED"
CANCELED: Final = "CANCELED"
INVALID: Final = "INVALID"
UNAVAILABLE: Final = "UNAVAILABLE"

NOT_ENOUGH_ROOMS: Final = "NOT_ENOUGH_ROOMS"
LABS_EXHAUSTED: Final = "LABS_EXHAUSTED"
REJECTED: Final = "REJECTED"
ACK_TIMEOUT: Final = "ACK_TIMEOUT"
RELEASED: Final = "RELEASED"
BAD_FIELD: Final = "BAD_FIELD"
CONFLICT: Final = "CONFLICT"
UNKNOWN_TRANSACTION: Final = "UNKNOWN_TRANSACTION"
AMBIGUOUS: Final = "AMBIGUOUS"
TERM_CLOSED: Final = "TERM_CLOSED"
UNKNOWN_TERM: Final = "UNKNOWN_TERM"
NOT_FREE: Final = "NOT_FREE"
OVERTAKEN: Final = "OVERTAKEN"
SIMILAR_NAME: Final = "SIMILAR_NAME"
REPEATED: Final = "REPEATED"
NO_SUCH_ROOM: Final = "NO_SUCH_ROOM"
BUSY: Final = "BUSY"
"""A bound is reached for now: ask again later."""

LIMIT_REACHED: Final = "LIMIT_REACHED"
"""A bound is reached until a registrar or an operator acts. Asking again does not help."""

# Codes of a `DetailedReason`. They refine NOT_FREE and NO_SUCH_ROOM; docs/clients.md lists their values.
NO_OTHER_ROOM: Final = "NO_OTHER_ROOM"
ROOM_TAKEN: Final = "ROOM_TAKEN"
ROOM_MUST_STAY: Final = "ROOM_MUST_STAY"
UNKNOWN_LABEL: Final = "UNKNOWN_LABEL"
TOO_FEW_SEATS: Final = "TOO_FEW_SEATS"

ReasonValues: TypeAlias = Mapping[str, str | int | Sequence[str]]


class DetailedReason(str):
    """The English reason for a refusal, with a code and values from which a client can build its own message.

    It subclasses `str` so that it fits the `reason` field of existing result tuples, whose length is public. It
    compares as its text, and any string operation on it returns a plain `str` without the details.
    """

    code: str
    values: ReasonValues

    @classmethod
    def of(cls, text: str, code: str, values: ReasonValues) -> DetailedReason:
        """Attach a code and values to `text`."""
        reason = cls(text)
        reason.code, reason.values = code, values
        return reason


class Reserve(NamedTuple):
    """Propose rooms (SOL).

    partial   accept fewer rooms if not all are free (A7)
    fit       what each room has to be like, and when it is needed
    checks    refuse a request that looks like a slip (`slips`)
    hold_ms   how long the rooms are held; None for the configured time
    """

    transaction_id: str
    faculty_id: int
    faculty: str
    program_id: int
    program: str
    term: str
    classrooms: int
    labs: int
    partial: bool = False
    fit: Fit | None = None
    checks: bool = False
    hold_ms: int | None = None

    def asks_like(self, other: Reserve | None) -> bool:
        """Whether both ask for the same. `checks` and `hold_ms` do not count."""
        return other is not None and self[:_TREATMENT] == other[:_TREATMENT]


_TREATMENT: Final = Reserve._fields.index("checks")


class Answer(NamedTuple):
    """Accept or reject a proposal (ACK). Without `faculty_id`, the id must be held by one faculty only."""

    transaction_id: str
    faculty_id: int | None
    accept: bool


class Release(NamedTuple):
    """Give confirmed rooms back (A12). An actor other than the faculty itself must give a reason."""

    transaction_id: str
    faculty_id: int
    actor: str
    reason: str


class CloseTerm(NamedTuple):
    """End a term: its holds end with it, its transactions are forgotten, its name is never reused (A10)."""

    term: str
    actor: str


class OpenTerm(NamedTuple):
    """Open a term with these rooms, or replace the rooms of an open one (ABR). `renamed` has the old and the new names
    of rooms that are the same."""

    transaction_id: str
    term: str
    rooms: tuple[Room, ...]
    actor: str
    renamed: tuple[tuple[str, str], ...] = ()


class Change(NamedTuple):
    """Replace a room of a transaction by the room `to`. With an empty `to` the room is given back; with None the server
    chooses one that fits."""

    faculty_id: int
    transaction_id: str
    room: str
    to: str | None


class Correct(NamedTuple):
    """Move, close and reopen rooms of an open term: all of it or nothing (CAM)."""

    transaction_id: str
    term: str
    actor: str
    reason: str
    closes: tuple[str, ...] = ()
    reopens: tuple[str, ...] = ()
    changes: tuple[Change, ...] = ()


class RaiseAlert(NamedTuple):
    """Record an alert of the server itself, such as an overload (A13). `term` is None if it concerns no term."""

    code: str
    term: str | None


Command = Reserve | Answer | Release | CloseTerm | OpenTerm | Correct | RaiseAlert


class Proposal(NamedTuple):
    """Rooms that are held until `deadline_us` (PROP). The three tuples of room ids are disjoint. `fit` repeats what was
    asked of each room."""

    transaction_id: str
    classrooms: tuple[str, ...]
    labs: tuple[str, ...]
    mobile: tuple[str, ...]
    deadline_us: int
    fit: Fit | None = None


class Result(NamedTuple):
    """The result of a transaction (RES).

    classrooms, labs, mobile   the rooms that were given, with ACCEPTED only
    fit                        what was asked of each room, with ACCEPTED only
    now                        the rooms after corrections, None if there was no correction
    known                      for a request that looks like a slip: the name or the transaction that was probably meant
    """

    transaction_id: str
    status: str
    code: str | None = None
    reason: str | None = None
    classrooms: tuple[str, ...] = ()
    labs: tuple[str, ...] = ()
    mobile: tuple[str, ...] = ()
    fit: Fit | None = None
    now: tuple[str, ...] | None = None
    known: str | None = None


class TermResult(NamedTuple):
    """The answer to CloseTerm: ACCEPTED, or INVALID with a code. With ACCEPTED, `classrooms` and `labs` count the
    confirmed rooms that ended with the term, mobile labs as classrooms, and `holds` the proposals."""

    term: str
    status: str
    code: str | None = None
    reason: str | None = None
    classrooms: int = 0
    labs: int = 0
    holds: int = 0


class Done(NamedTuple):
    """The answer to OpenTerm and Correct: it is done (HEC). Each change names the room that was given."""

    transaction_id: str
    term: str
    changes: tuple[Change, ...] = ()
