"""The record types stored in a `RequestHistory`, and a table for interning them."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable
from typing import Any, Generic, NamedTuple, TypeVar

from projections.rooms.domain.requirements import Requirements

_Value = TypeVar("_Value", bound=Hashable)


class Requester(NamedTuple):
    """The program that made a request. `program` is the name used in the request."""

    faculty_id: int
    program_id: int
    program: str


class RequestDetails(NamedTuple):
    """The details of a request, and the policy that decided it.

    `fit` holds the requirements for each room. `hold_ms` is 0 for a denial.
    """

    term: str
    classrooms: int
    labs: int
    partial: bool
    policy: int
    hold_ms: int
    fit: Requirements | None

    @classmethod
    def from_plain(cls, *fields: Any) -> RequestDetails:
        """Build an instance from the plain fields stored in a snapshot."""
        *others, fit = fields
        return cls._make((*others, fit and Requirements(*fit)))


class NonRequestEvent(NamedTuple):
    """An event that does not concern a single request.

    `body` holds the event's fields except room lists. It is empty for events of other applications.
    """

    type: str
    actor: str
    body: tuple[tuple[str, Any], ...] = ()


class ReleaseRecord(NamedTuple):
    """The actor that released a request's rooms, and the reason."""

    actor: str
    reason: str


class RoomHolder(NamedTuple):
    """An occupied room's position and the row of the occupying request.

    `waits` is true for a pending proposal, and `mobile` for a classroom that serves as a lab.
    """

    position: int
    row: int
    waits: bool
    mobile: bool


class MoveRecord(NamedTuple):
    """A correction that moved a request from position `room` to `to`, or released `room` if `to` is None."""

    seq: int
    row: int
    room: int
    to: int | None


class InternedValues(Generic[_Value]):
    """A table that stores each distinct value once and identifies it by its index."""

    def __init__(self) -> None:
        self.values: list[_Value] = []
        self._numbers: dict[_Value, int] = {}

    def number(self, value: _Value) -> int:
        """Return the index of a value in `values`, adding the value if it is new."""
        number = self._numbers.setdefault(value, len(self.values))
        if number == len(self.values):
            self.values.append(value)
        return number

    def number_of(self, make: Callable[..., _Value], fields: Any) -> int:
        """Return the number of the named tuple `make(*fields)`, creating it only if it is new."""
        number = self._numbers.get(fields)
        return self.number(make(*fields)) if number is None else number

    def restore(self, values: Iterable[_Value]) -> None:
        """Replace the table's content with values from a snapshot."""
        self.values = list(values)
        self._numbers = {value: number for number, value in enumerate(self.values)}


Once = InternedValues
