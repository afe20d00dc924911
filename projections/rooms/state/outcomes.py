"""Compact records of completed transactions, kept to answer retries idempotently (requirement A10)."""

from typing import Any, Final, NamedTuple

import msgpack

from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.events import Denied, Reserved, recorded_requirements_of
from projections.rooms.policies.base import RoomSelection

DENIED: Final = 0
CONFIRMED: Final = 1
REJECTED: Final = 2
EXPIRED: Final = 3

_pack = msgpack.Packer(use_bin_type=True).pack


class TransactionOutcome(NamedTuple):
    """A completed transaction. The requested values are kept to distinguish a retry from a conflicting request.

    - `ending`: DENIED, CONFIRMED, REJECTED or EXPIRED
    - `seq`: the event that completed it
    - `classrooms`, `labs`, `mobile`: the rooms' indexes in the term's catalog, if it was confirmed
    - `released_seq`: the event that released the rooms, or 0
    - `fit`: the request's requirements
    - `now`: the same three lists after rooms were moved or removed; None if there were no corrections
    """

    ending: int
    seq: int
    program_id: int
    term: int
    asked_classrooms: int
    asked_labs: int
    partial: bool
    classrooms: tuple[int, ...] = ()
    labs: tuple[int, ...] = ()
    mobile: tuple[int, ...] = ()
    released_seq: int = 0
    fit: Requirements = ANY
    now: tuple[tuple[int, ...], tuple[int, ...], tuple[int, ...]] | None = None

    @property
    def hours(self) -> Hours:
        """The meeting times of the allocation; empty means all week."""
        return self.fit.times

    @property
    def rooms(self) -> RoomSelection:
        """The current rooms including corrections, or the last rooms if they were released."""
        return RoomSelection(*(self.now or (self.classrooms, self.labs, self.mobile)))

    @property
    def positions(self) -> tuple[int, ...]:
        """The indexes in the term's catalog of all current classrooms and labs, as a single tuple."""
        classrooms, labs, mobile_labs = self.rooms
        return classrooms + labs + mobile_labs


_RELEASED: Final = TransactionOutcome._fields.index("released_seq")
_PLAIN_FIELDS: Final = _RELEASED + 1


def _pack_outcome(outcome: TransactionOutcome) -> bytes:
    """Serialize a transaction's outcome.

    Optional fields at the end are omitted while they have their default values. A new field therefore changes
    no stored outcome or digest.
    """
    requirements = outcome.fit.to_stored(shortest=1)
    fields: tuple[Any, ...] = outcome[:_PLAIN_FIELDS]
    if outcome.now is not None:
        fields += requirements, outcome.now
    elif outcome.fit != ANY:
        fields += (requirements,)
    data: bytes = _pack(fields)
    return data


class TermCommandOutcome(NamedTuple):
    """The record of a command that opened a term, replaced its room list or corrected rooms, kept to answer retries.

    `seq` is its event. `listed_id` is the catalog id of the submitted room list, if any, and `changes` holds the moves
    of a correction (`events.Moved`).
    """

    seq: int
    term: int
    listed_id: str | None
    changes: tuple[Any, ...] = ()


def pack_admin_outcome(act: TermCommandOutcome) -> bytes:
    """Serialize the outcome of an administrative command, such as opening a term, so that it can be stored."""
    data: bytes = _pack(act)
    return data


def unpack_admin_outcome(data: bytes) -> TermCommandOutcome:
    """Deserialize the stored outcome of an administrative command, such as opening a term or correcting rooms."""
    return TermCommandOutcome(*msgpack.unpackb(data, use_list=False))


def pack_corrected(kept: TransactionOutcome, rooms: RoomSelection) -> bytes:
    """Serialize a confirmed transaction's outcome, recording the rooms that it has after a correction."""
    return _pack_outcome(kept._replace(now=rooms))


def pack_amended_denial(kept: TransactionOutcome, requirements: Requirements) -> bytes:
    return _pack_outcome(kept._replace(fit=requirements))


def pack_confirmed(seq: int, reserved: Reserved) -> bytes:
    """Serialize the outcome of a confirmed transaction."""
    fields = (
        CONFIRMED,
        seq,
        reserved.program_id,
        reserved.term,
        reserved.asked_classrooms,
        reserved.asked_labs,
        reserved.partial,
        reserved.classrooms,
        reserved.labs,
        reserved.mobile,
    )
    requirements = recorded_requirements_of(reserved)
    if requirements is None:
        data: bytes = _pack(fields)
    elif requirements == ANY:
        data = _pack((*fields, 0))
    else:
        data = _pack((*fields, 0, requirements.to_stored(shortest=1)))  # as `_pack_outcome` does, with no release
    return data


def pack_released(seq: int, kept: TransactionOutcome) -> bytes:
    """Serialize a completed transaction's outcome, recording that event `seq` released its rooms."""
    if kept.now is None and kept.fit == ANY:
        data: bytes = _pack((*kept[:_RELEASED], seq))
        return data
    return _pack_outcome(kept._replace(released_seq=seq))


def pack_ended(ending: int, seq: int, asked: Reserved | Denied) -> bytes:
    """Serialize the outcome of a denied, rejected or expired transaction."""
    fields = ending, seq, asked.program_id, asked.term, asked.asked_classrooms, asked.asked_labs, asked.partial
    if requirements := recorded_requirements_of(asked):
        return _pack_outcome(TransactionOutcome(*fields, fit=requirements))
    data: bytes = _pack(fields)
    return data


def completion_order(data: bytes) -> bytes:
    """Return a key that sorts stored outcomes by `seq`, without unpacking them.

    The array's header and `ending` take one byte each, and MessagePack's unsigned integers sort like their bytes.
    """
    return data[2:11]


def unpack(data: bytes) -> TransactionOutcome:
    """Deserialize the stored outcome of a completed room request."""
    values = msgpack.unpackb(data, use_list=False)
    if len(values) <= _PLAIN_FIELDS:
        return TransactionOutcome(*values)
    requirements = Requirements.from_stored(values[_PLAIN_FIELDS])
    fields: tuple[Any, ...] = (*values[:_PLAIN_FIELDS], requirements, *values[_PLAIN_FIELDS + 1 :])
    return TransactionOutcome(*fields)
