"""The commands of the rooms application and their replies.

Replies identify rooms by id rather than by catalog position, so they can be encoded without access to the state.
A command's `attribution` is logged with its events (`events.with_attribution`).
"""

# No postponed annotations here: NamedTuple would compile each one whenever a command starts.
from collections.abc import Mapping, Sequence
from enum import StrEnum
from operator import attrgetter
from typing import Any, Final, NamedTuple, TypeAlias

from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.meeting_times import Hours, Span, Weeks
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import ANY, Assignments, DatedSpan, NamedTexts, Requirements
from projections.rooms.domain.taken_dates import Substitute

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
MEETINGS_AHEAD: Final = "MEETINGS_AHEAD"
NOT_FREE: Final = "NOT_FREE"
OVERTAKEN: Final = "OVERTAKEN"
SIMILAR_NAME: Final = "SIMILAR_NAME"
REPEATED: Final = "REPEATED"
FORBIDDEN: Final = "FORBIDDEN"
RULE_VIOLATION: Final = "RULE_VIOLATION"
"""A term's rule forbids the command. The reason is a `DetailedReason` for a `term_rules.RuleViolation`."""

NO_TIME_ZONE: Final = "NO_TIME_ZONE"
"""The command would give a term dates, but the cluster has no time zone."""

VALUES_CHANGED: Final = "VALUES_CHANGED"
"""The values that the command would replace are not those that it expects (`decisions.expected_values`)."""

BUSY: Final = "BUSY"
"""A limit has been reached temporarily. Retry later."""

LIMIT_REACHED: Final = "LIMIT_REACHED"
"""A quota has been reached. Retrying does not help until a registrar or operator intervenes."""

ReasonValues: TypeAlias = Mapping[str, str | int | Sequence[str]]


class ReasonCode(StrEnum):
    """The codes of a `DetailedReason`. They refine the code of a refusal (docs/reference/zeromq.md)."""

    NO_OTHER_ROOM = "NO_OTHER_ROOM"
    ROOM_TAKEN = "ROOM_TAKEN"
    ROOM_IN_OTHER_TERM = "ROOM_IN_OTHER_TERM"
    ROOM_CLOSED = "ROOM_CLOSED"
    ROOM_CHANGED = "ROOM_CHANGED"
    ROOM_MUST_STAY = "ROOM_MUST_STAY"
    UNKNOWN_LABEL = "UNKNOWN_LABEL"
    TOO_FEW_SEATS = "TOO_FEW_SEATS"
    WEEK_ONE_FIXED = "WEEK_ONE_FIXED"
    DATES_CONFLICT = "DATES_CONFLICT"
    DATES_DROPPED = "DATES_DROPPED"
    EXCHANGE_PAST = "EXCHANGE_PAST"
    EXCHANGE_CLOSURE = "EXCHANGE_CLOSURE"
    EXCHANGE_BLOCKED = "EXCHANGE_BLOCKED"
    BOOKING_CHANGED = "BOOKING_CHANGED"
    DATES_CHANGED = "DATES_CHANGED"
    LIST_CHANGED = "LIST_CHANGED"
    CLOSURES_CHANGED = "CLOSURES_CHANGED"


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
        reason.code = str(code)
        reason.values = values
        return reason


class Reserve(NamedTuple):
    """Ask the server to propose rooms and hold them until the faculty answers.

    - `partial`: accept fewer rooms if not all are free (requirement A7)
    - `fit`: the requirements for each room, and the meeting times
    - `checks`: refuse the request if it looks like a mistake (`decisions.prechecks`)
    - `hold_ms`: how long to hold the rooms; None for the configured time
    - `planned`: the id of the room to choose, provided that it is free and suitable (`policies.planned`)
    - `accept`: accept the proposal in advance, so that the server confirms the rooms in the same decision
    - `planned_only`: refuse the request, without an event, instead of choosing a room other than `planned`
    - `default_term`: the sender named no term, so the current term replaces `term` if one was chosen
    - `by_name`: the primary finds the id of `program`, and ignores `program_id`
    - `over_capacity`: with `planned_only`, take that room even if it has too few seats. Only operators may send it
    - `also_planned`: the ids of the rooms after `planned` in a request for several, classrooms before labs
    - `elsewhere`: the meetings for which `planned` is taken, each with its substitute. It applies only with `accept`
    - `local_id`: other senders may use `program_id` for another program, so `program` decides if they differ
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
    fit: Requirements | None = None
    checks: bool = False
    hold_ms: int | None = None
    planned: str | None = None
    accept: bool = False
    planned_only: bool = False
    attribution: Attribution | None = None
    default_term: bool = False
    by_name: bool = False
    over_capacity: bool = False
    also_planned: tuple[str, ...] = ()
    elsewhere: tuple[Substitute, ...] = ()
    local_id: bool = False

    def is_same_request(self, other: Reserve | None) -> bool:
        """Return whether `other` is the same request, ignoring the options and what `Requirements.identity` omits."""
        if other is None or not self.differs_only_in_requirements(other):
            return False
        return self.fit == other.fit or _requirements_identity_as_sent(
            self.fit or ANY
        ) == _requirements_identity_as_sent(other.fit or ANY)

    def differs_only_in_requirements(self, other: Reserve) -> bool:
        """Return whether `other` asks for the same numbers of rooms, for the same program and term."""
        return _identifying_fields(self) == _identifying_fields(other)


def _requirements_identity_as_sent(requirements: Requirements) -> tuple[Any, ...]:
    """Return the identity of requirements as sent. The primary replaces the hours and weeks of a list of dates."""
    return (requirements._replace(hours=(), weeks=0) if requirements.dates else requirements).identity


_identifying_fields: Final = attrgetter(
    "transaction_id", "faculty_id", "faculty", "program_id", "program", "term", "classrooms", "labs", "partial"
)


class Answer(NamedTuple):
    """Accept or reject proposed rooms. Without `faculty_id`, the transaction id must be unique across faculties.

    `reason` is required to reject a requester's pending request, and ignored otherwise.
    """

    transaction_id: str
    faculty_id: int | None
    accept: bool
    attribution: Attribution | None = None
    reason: str = ""


class Release(NamedTuple):
    """Release confirmed rooms (requirement A12). `reason` is required unless the actor is the faculty itself.

    Meetings before the day `first` keep their rooms; `since` is its default, as in `CorrectPlacements`. The day must
    not be in the future: to end a series later, cancel its meetings with an `Amendment`. `by_import` records that the
    allocation's row was missing from a list.

    `at` replaces the days: only the meetings that overlap these periods lose their rooms. `is_undo` records that the
    release takes back the request itself, so that a denial which the request replaced needs a decision again.
    `read_seq` is as in `CorrectPlacements`.
    """

    transaction_id: str
    faculty_id: int
    actor: str
    reason: str
    since: str = ""
    first: str = ""
    by_import: bool = False
    attribution: Attribution | None = None
    since_minute: int = 0
    at: tuple[Period, ...] | None = None
    is_undo: bool = False
    read_seq: int = 0


class Reinstate(NamedTuple):
    """Reverse event `released_seq`, which released an allocation, if its rooms are still free and suitable.

    With `at`, only the released meetings that overlap these periods return. The others are cancelled.
    """

    transaction_id: str
    faculty_id: int
    actor: str
    reason: str
    released_seq: int
    attribution: Attribution | None = None
    at: tuple[Period, ...] | None = None


class CloseTerm(NamedTuple):
    """Close a term, ending its holds and discarding its transactions.

    Its name can never be reused (requirement A10). Without `drops_meetings`, the command is refused while a meeting or
    a pending request lies ahead.
    """

    term: str
    actor: str
    attribution: Attribution | None = None
    drops_meetings: bool = False


class RoomListEdit(NamedTuple):
    """The changes in another term's room list that accompany an `OpenTerm`.

    `replaces` is the id of the catalog to which they apply. `rooms` holds only the new, changed and renamed rooms, so
    that the lists of many terms fit into one message.
    """

    term: str
    replaces: str
    rooms: tuple[Room, ...]
    renamed: tuple[tuple[str, str], ...] = ()
    removed: tuple[str, ...] = ()


class OpenTerm(NamedTuple):
    """Open a term with these rooms, or replace the rooms of an open term.

    - `renamed`: (old id, new id) for each renamed room
    - `keeps_allocations`: refuse the command if it would release allocations of sample rooms
    - `replaces`: the id of the catalog that the sender read, or "" if the term was not open. If the term has another
      by now, the command is refused as OVERTAKEN. None replaces any catalog
    - `other_terms`: changes in the lists of other open terms. Either all terms get their lists, or none does
    """

    transaction_id: str
    term: str
    rooms: tuple[Room, ...]
    actor: str
    renamed: tuple[tuple[str, str], ...] = ()
    keeps_allocations: bool = False
    attribution: Attribution | None = None
    replaces: str | None = None
    other_terms: tuple[RoomListEdit, ...] = ()


class Change(NamedTuple):
    """Replace one room of a transaction with the room `to`.

    An empty `to` releases the room. With None, the server chooses a suitable replacement.
    """

    faculty_id: int
    transaction_id: str
    room: str
    to: str | None


class Correct(NamedTuple):
    """Move, close and reopen rooms of an open term in one atomic step."""

    transaction_id: str
    term: str
    actor: str
    reason: str
    closes: tuple[str, ...] = ()
    reopens: tuple[str, ...] = ()
    changes: tuple[Change, ...] = ()
    attribution: Attribution | None = None
    read_seq: int = 0


class PlacementChange(NamedTuple):
    """A `Change` that may be limited to the meetings at `hours` and in `weeks`, instead of the correction's `at`.

    With its own hours or weeks, the transaction must have `room` for all those meetings. An empty `room` assigns a room
    where the transaction lacks one.
    """

    faculty_id: int
    transaction_id: str
    room: str
    to: str | None
    hours: Hours = ()
    weeks: Weeks = 0

    def as_simple_change(self) -> Change | PlacementChange:
        """Return the equivalent `Change` if there is one."""
        is_simple = self.room and not self.hours and not self.weeks
        return Change(self.faculty_id, self.transaction_id, self.room, self.to) if is_simple else self


class Amendment(NamedTuple):
    """Change a confirmed request on the dates of its correction. None keeps a value; others are as in `Requirements`.

    - `hours`, `weeks`, `first`, `last`: change the series. Meetings that were cancelled or moved stay so
    - `dates`: replace the meetings on the correction's dates with these
    - `cancels`: cancel the meetings on the correction's dates; without a last day, this ends the series
    - `restores`: let these cancelled or moved meetings take place at their original date and time
    - `needs`, `name`: replace the required features or the displayed name; a room that lacks a feature is replaced
    - `details`: set these details and keep the others; an empty text removes one
    - `accounts`: the instructors. Those who stay keep their meetings, and new ones succeed those who are left out
    - `assignments`: with `accounts`, state who teaches when. An account without a period teaches every meeting
    - `unplaced`: the meetings that may be left without a room, up to the limit for a nearly free one

    In an `exact` correction every value is stored as it is given. Only then may `series` and the fields from
    `schedule` to `earlier_seats` be set. New times without a `series` discard the stored one.
    """

    faculty_id: int
    transaction_id: str
    seats: int | None = None
    hours: Hours | None = None
    weeks: Weeks | None = None
    first: str | None = None
    last: str | None = None
    dates: tuple[DatedSpan, ...] | None = None
    cancels: bool = False
    skips_breaks: bool | None = None
    details: NamedTexts | None = None
    origin: NamedTexts | None = None
    schedule: tuple[Span, ...] | None = None
    since: str | None = None
    term_start: str | None = None
    cancelled: tuple[str, ...] | None = None
    earlier_seats: tuple[tuple[str, int], ...] | None = None
    restores: tuple[DatedSpan, ...] = ()
    needs: tuple[str, ...] | None = None
    name: str | None = None
    series: NamedTexts | None = None
    accounts: tuple[str, ...] | None = None
    assignments: Assignments | None = None
    unplaced: tuple[DatedSpan, ...] = ()

    @property
    def may_be_limited_to_hours(self) -> bool:
        """Whether it can apply to only some weekly hours of its dates."""
        return bool(self.cancels or self.dates) or self.values.keys() - {"assignments"} == {"accounts"}

    @property
    def values(self) -> dict[str, Any]:
        """The fields of `Requirements` that the amendment sets."""
        return {
            name: value for name, value in self._asdict().items() if name in Requirements._fields and value is not None
        }


class RoomPeriod(NamedTuple):
    """Close a room, or reopen it if `closes` is false, at `hours` and in `weeks` instead of the correction's `at`."""

    room: str
    closes: bool
    hours: Hours = ()
    weeks: Weeks = 0


class ClosurePart(NamedTuple):
    """The closure that event `seq` recorded, in these single rooms, during a period. An empty period means always."""

    seq: int
    rooms: tuple[str, ...]
    hours: Hours = ()
    weeks: Weeks = 0


class CorrectPlacements(NamedTuple):
    """A `Correct` that can be limited to dates and hours, and can amend requests.

    - `at`: the periods to which it is limited, or None for the whole term; an empty tuple is refused
    - `allow_unplaced`: succeed even if the server finds no room for some meetings, which then have none
    - `exact`: choose no rooms for amended requests, and apply `changes` to them after the amendments; undo needs this
    - `closures`: rooms to close or reopen for periods that differ from room to room; undo needs this too
    - `first`, `last`: limit it to these days (YYYY-MM-DD), in addition to `at`; an empty end is open
    - `since`: the sender's current date, which is the default for `first` while a dated term is running. It does not
      apply if `at` names weeks, or to allocations without meeting times
    - `since_minute`: the sender's time of day, in minutes since midnight. Meetings that have ended by then stay too
    - `dismisses`: the faculty id and transaction id of denied requests that no longer need a decision
    - `read_seq`: the position at which the sender read the bookings, or 0. If one has changed since, the command is
      refused as OVERTAKEN. So is a reopening, if the closures of its rooms have changed
    - `vacates`, `lifts`, `restores`, `refills`: its links to closures, as in `events.Corrected`, from format level 7
    """

    transaction_id: str
    term: str
    actor: str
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

    @property
    def has_closure_links(self) -> bool:
        return bool(self.vacates or self.lifts or self.restores or self.refills)

    @property
    def concerns_closures(self) -> bool:
        return bool(self.closes or self.reopens or self.closures or self.has_closure_links)

    @property
    def is_simple_correction(self) -> bool:
        """Whether it uses nothing that `Correct` lacks."""
        changes = (PlacementChange(*change).as_simple_change() for change in self.changes)
        is_whole = self.at is None and all(isinstance(change, Change) for change in changes)
        has_days = self.since or self.first or self.last
        has_later_fields = self.amendments or self.allow_unplaced or self.closures or self.dismisses
        return is_whole and not (has_days or has_later_fields or self.has_closure_links)


class SetTermDates(NamedTuple):
    """Set or change the dates of a term, opening it if necessary. Dates are YYYY-MM-DD; None keeps a date.

    `pauses` holds each break to add, as in `Break.to_plain`, and `drops` the first day of each to remove. Adding an
    existing break again can only give its classes a date; for another change, do both. A `zone` becomes the cluster's
    time zone in the same decision.
    """

    transaction_id: str
    term: str
    actor: str
    first: str | None = None
    last: str | None = None
    pauses: tuple[tuple[str, ...], ...] = ()
    drops: tuple[str, ...] = ()
    attribution: Attribution | None = None
    zone: str | None = None
    expected: str = ""


class SetTermRules(NamedTuple):
    """Set or change the rules of a term (`term_rules.TermRules`), opening it if necessary. None keeps a value."""

    transaction_id: str
    term: str
    actor: str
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


class RaiseAlert(NamedTuple):
    """Record an alert raised by the server, such as an overload (requirement A13).

    `term` is None if no term is affected.
    """

    code: str
    term: str | None


Command = (
    Reserve
    | Answer
    | Release
    | Reinstate
    | CloseTerm
    | OpenTerm
    | Correct
    | CorrectPlacements
    | SetTermDates
    | SetTermRules
    | RaiseAlert
)


class Days(NamedTuple):
    """The days of a message, which the server repeats in its reply."""

    since: str = ""
    first: str = ""
    last: str = ""


class Proposal(NamedTuple):
    """Rooms that the server offers for a request and holds until `deadline_us`.

    The three tuples of room ids are disjoint. `fit` echoes the request's requirements. The frontend adds `days`.
    """

    transaction_id: str
    classrooms: tuple[str, ...]
    labs: tuple[str, ...]
    mobile: tuple[str, ...]
    deadline_us: int
    fit: Requirements | None = None
    days: Days | None = None


class Result(NamedTuple):
    """The final result of a room request or release.

    - `reason`: an English message; for some refusals, a `DetailedReason`
    - `classrooms`, `labs`, `mobile`: the rooms granted (ACCEPTED only)
    - `fit`: the request's requirements (ACCEPTED only)
    - `now`: the rooms after corrections and renames; None if there were none
    - `known`: for a suspected mistake, the similar name or the id of the duplicated transaction
    """

    transaction_id: str
    status: str
    code: str | None = None
    reason: str | None = None
    classrooms: tuple[str, ...] = ()
    labs: tuple[str, ...] = ()
    mobile: tuple[str, ...] = ()
    fit: Requirements | None = None
    now: tuple[str, ...] | None = None
    known: str | None = None


class TermResult(NamedTuple):
    """The reply to `CloseTerm`: ACCEPTED, or INVALID with a code.

    If accepted, `classrooms` and `labs` count the confirmed rooms that ended with the term, with mobile labs counted as
    classrooms, and `holds` counts the pending proposals.
    """

    term: str
    status: str
    code: str | None = None
    reason: str | None = None
    classrooms: int = 0
    labs: int = 0
    holds: int = 0


class TermChangeResult(NamedTuple):
    """The reply to a successful `OpenTerm`, `Correct`, `CorrectPlacements`, `SetTermDates` or `Reinstate`.

    Each change names the room that was actually assigned. Only `CorrectPlacements` can get a `PlacementChange`.
    """

    transaction_id: str
    term: str
    changes: tuple[Change | PlacementChange, ...] = ()
