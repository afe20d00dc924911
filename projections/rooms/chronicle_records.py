"""The records that a chronicle keeps, and the values that many of its rows share."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable
from typing import Any, Generic, NamedTuple, TypeVar

from projections.rooms.fit import Fit

_Value = TypeVar("_Value", bound=Hashable)


class Asker(NamedTuple):
    """The program that asked. `program` is the name that came with the request."""

    faculty_id: int
    program_id: int
    program: str


class Wish(NamedTuple):
    """What a request asked for, and the policy that decided it. `fit` says what each room must be like. `hold_ms` is 0
    for a denial."""

    term: str
    classrooms: int
    labs: int
    partial: bool
    policy: int
    hold_ms: int
    fit: Fit | None

    @classmethod
    def from_plain(cls, *fields: Any) -> Wish:
        """The wish with these fields, which were read as plain data."""
        *others, fit = fields
        return cls._make((*others, fit and Fit(*fit)))


class Note(NamedTuple):
    """An event that is about no request. `body` has the event's fields without lists of rooms. It is empty for events
    of other applications."""

    type: str
    actor: str
    body: tuple[tuple[str, Any], ...] = ()


class Release(NamedTuple):
    """The actor that gave rooms back, and the reason."""

    actor: str
    reason: str


class Holder(NamedTuple):
    """A room's position, and the row of a request that has it. `waits`: the proposal has no answer yet. `mobile`: the
    room is a classroom that serves as a lab."""

    position: int
    row: int
    waits: bool
    mobile: bool


class Move(NamedTuple):
    """A correction gave a request the room `to` instead of `room`, or took `room` back (None). Both are positions."""

    seq: int
    row: int
    room: int
    to: int | None


class InternedValues(Generic[_Value]):
    """Values that many rows share. Each is kept once, and has a number."""

    def __init__(self) -> None:
        self.values: list[_Value] = []
        self._numbers: dict[_Value, int] = {}

    def number(self, value: _Value) -> int:
        """The number of a value, which is its index in `values`."""
        number = self._numbers.setdefault(value, len(self.values))
        if number == len(self.values):
            self.values.append(value)
        return number

    def number_of(self, make: Callable[..., _Value], fields: Any) -> int:
        """Return the number of the named tuple `make(*fields)`, creating it only if it is new."""
        number = self._numbers.get(fields)
        return self.number(make(*fields)) if number is None else number

    def restore(self, values: Iterable[_Value]) -> None:
        """Take over the values of another object."""
        self.values = list(values)
        self._numbers = {value: number for number, value in enumerate(self.values)}


Once = InternedValues
