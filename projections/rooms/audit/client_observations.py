"""Results that clients received, for comparison with the log.

Each has a receipt: the sequence number, epoch and batch hash of the event that produced it.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple, TypeAlias

from projections.rooms import commands
from projections.rooms.domain.requirements import NO_SUCH_ROOM

Transaction = tuple[int, str]
"""A faculty id and a transaction id."""


class ObservedAllocation(NamedTuple):
    """An ACCEPTED result observed by a client, with its receipt and rooms. `epoch` is None if it was not recorded."""

    transaction_id: str
    faculty_id: int
    seq: int
    hash: str
    classrooms: Sequence[str]
    labs: Sequence[str]
    mobile: Sequence[str]
    epoch: int | None = None


class ObservedResult(NamedTuple):
    """A denial, rejection, expiration or release observed by a client, with its receipt."""

    transaction_id: str
    faculty_id: int
    seq: int
    hash: str
    status: str
    code: str | None
    epoch: int | None = None


class ObservedTermClose(NamedTuple):
    """A term closure observed by a client, with its receipt and the number of rooms and holds that it ended.

    Mobile labs (classrooms used as labs) count as classrooms.
    """

    term: str
    seq: int
    hash: str
    classrooms: int
    labs: int
    holds: int
    epoch: int | None = None


class ObservedTermChange(NamedTuple):
    """A client's observation that a term was opened, given a new room list or corrected.

    It holds the reply's receipt and, for a correction, the room changes.
    """

    term: str
    seq: int
    hash: str
    changes: Sequence[commands.Change | commands.PlacementChange]
    epoch: int | None = None


Seen: TypeAlias = ObservedAllocation | ObservedResult | ObservedTermClose | ObservedTermChange
"""Any reply with a receipt that a client observed."""

EVENTS_OF_ENDINGS: Final[Mapping[tuple[str, str | None], str]] = {
    (commands.DENIED, commands.NOT_ENOUGH_ROOMS): "Denied",
    (commands.INVALID, NO_SUCH_ROOM): "Denied",
    (commands.CANCELED, commands.REJECTED): "Rejected",
    (commands.CANCELED, commands.ACK_TIMEOUT): "Expired",
    (commands.CANCELED, commands.RELEASED): "Released",
}
"""The event type for each status and code of an `ObservedResult`. No other combination corresponds to an event."""


SETTLED: Final = "Settled"
"""A placeholder for any event type that answers a command to open a term, replace its rooms or correct them."""


class ReceiptMatchKey(NamedTuple):
    """The facts on which a logged event and the result that a client received for it must agree.

    `whose` is the transaction or the name of the term. `what` holds the rooms, changes or counts.
    """

    event_type: str | None
    whose: Transaction | str
    what: tuple[Any, ...] = ()


def expected_log_facts(seen: Seen) -> ReceiptMatchKey:
    """Return the facts that the log must contain for a result that a client observed."""
    match seen:
        case ObservedTermChange():
            moves = tuple((faculty, transaction, room, to) for faculty, transaction, room, to, *_ in seen.changes)
            return ReceiptMatchKey(SETTLED, seen.term, moves)
        case ObservedTermClose():
            return ReceiptMatchKey("TermClosed", seen.term, (seen.classrooms, seen.labs, seen.holds))
        case ObservedAllocation():
            rooms = tuple(map(tuple, (seen.classrooms, seen.labs, seen.mobile)))
            return ReceiptMatchKey("Confirmed", (seen.faculty_id, seen.transaction_id), rooms)
        case ObservedResult():
            event_type = EVENTS_OF_ENDINGS.get((seen.status, seen.code))
            return ReceiptMatchKey(event_type, (seen.faculty_id, seen.transaction_id))


def describe_observation(seen: Seen) -> str:
    """Describe a client's observation, as the beginning of an error message."""
    if isinstance(seen, ObservedTermClose):
        return f"a client saw term {seen.term} closed"
    if isinstance(seen, ObservedTermChange):
        return f"a client saw the rooms of term {seen.term} changed"
    outcome = "accepted"
    if isinstance(seen, ObservedResult):
        outcome = seen.status if seen.code is None else f"{seen.status} ({seen.code})"
    return f"a client saw {format_transaction((seen.faculty_id, seen.transaction_id))} {outcome}"


def format_transaction(transaction: Transaction) -> str:
    """Format a transaction for an error message."""
    return f"transaction {transaction[1]} of faculty {transaction[0]}"
