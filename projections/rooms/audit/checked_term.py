"""The checker's own view of a term and its allocations."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any, NamedTuple

from projections.rooms.audit.checked_booking import CheckedBooking
from projections.rooms.audit.checked_catalog import (
    CheckedCatalog,
    with_current_names,
)
from projections.rooms.audit.checked_closures import CheckedClosures
from projections.rooms.audit.checked_rules import CheckedRules
from projections.rooms.audit.client_observations import (
    Transaction,
)
from projections.rooms.audit.dated_occupancy import DatedOccupancy
from projections.rooms.domain.requirements import Requirements


@dataclass(slots=True)
class CheckedAllocation:
    """A proposal or confirmed allocation.

    `classrooms`, `labs` and `mobile` are the granted rooms; the `single_…` lists expand joined rooms into their parts.
    `slots` holds the occupied five-minute slots of the week and `weeks` the weeks of the term; empty means all.
    """

    term: int
    classrooms: tuple[str, ...]
    labs: tuple[str, ...]
    mobile: tuple[str, ...]
    deadline_us: int
    slots: frozenset[int] = frozenset()
    weeks: frozenset[int] = frozenset()
    request: tuple[Any, ...] = ()
    """The stored fields of the requirements, as requested."""
    granted: int = 0
    single_classrooms: list[str] = field(default_factory=list)
    single_labs: list[str] = field(default_factory=list)
    is_for_one_room: bool = True

    def single_rooms(self) -> list[str]:
        return self.single_classrooms + self.single_labs

    def overlaps(self, other: CheckedAllocation) -> bool:
        """Return whether the two allocations overlap in time."""
        in_different_weeks = self.weeks and other.weeks and not self.weeks & other.weeks
        return not in_different_weeks and bool(self.slots & other.slots)

    def booking(self) -> CheckedBooking:
        request = self.request if isinstance(self.request, Requirements) else Requirements.from_stored(self.request)
        booking = CheckedBooking(request.hours, request.weeks, self.granted, {}, {*self.labs, *self.mobile}, request)
        booking.rooms = dict.fromkeys((*self.classrooms, *self.labs, *self.mobile), booking.times)
        booking.is_for_one_room = self.is_for_one_room
        return booking

    def rooms_by_kind(self) -> tuple[tuple[str, ...], ...]:
        return self.classrooms, self.labs, self.mobile

    def rename(self, names: Mapping[str, str]) -> None:
        """Rename rooms, given a mapping from old to new names."""
        self.classrooms, self.labs, self.mobile = (with_current_names(rooms, names) for rooms in self.rooms_by_kind())
        self.single_classrooms = list(with_current_names(self.single_classrooms, names))
        self.single_labs = list(with_current_names(self.single_labs, names))


@dataclass(slots=True)
class CheckedRelease:
    """An allocation and its term's rooms just before its release. `booking` is None in a term without `dated`."""

    allocation: CheckedAllocation
    booking: CheckedBooking | None
    rooms: CheckedCatalog


class _Allocations(dict[Transaction, CheckedAllocation]):
    """Allocations by transaction.

    `classrooms` and `labs` count the rooms allocated for the whole week; each part of a joined room counts separately.
    """

    classrooms = labs = 0

    def put(self, transaction: Transaction, allocation: CheckedAllocation) -> None:
        if transaction in self:
            self.take(transaction)
        self[transaction] = allocation
        if not allocation.slots:
            self.classrooms += len(allocation.single_classrooms)
            self.labs += len(allocation.single_labs)

    def take(self, transaction: Transaction) -> CheckedAllocation | None:
        """Remove and return an allocation."""
        allocation = self.pop(transaction, None)
        if allocation is not None and not allocation.slots:
            self.classrooms -= len(allocation.single_classrooms)
            self.labs -= len(allocation.single_labs)
        return allocation


class CheckedDenial(NamedTuple):
    seq: int
    request: Requirements

    def booking(self) -> CheckedBooking:
        return CheckedBooking(self.request.hours, self.request.weeks, 0, {}, set(), self.request)


@dataclass(slots=True)
class CheckedTerm:
    name: str
    number: int
    rooms: CheckedCatalog
    free: set[str]
    closed: set[str] = field(default_factory=set)
    shared: dict[str, list[CheckedAllocation]] = field(default_factory=dict)
    """The allocations of each room that is shared by the hour."""
    held: _Allocations = field(default_factory=_Allocations)
    confirmed: _Allocations = field(default_factory=_Allocations)
    ended: set[Transaction] = field(default_factory=set)
    denied: dict[Transaction, CheckedDenial] = field(default_factory=dict)
    cancelled_without_room: dict[int, int] = field(default_factory=dict)
    """The times of each denial's cancelled meetings, by the event that denied it."""
    reinstatable: dict[Transaction, CheckedRelease] = field(default_factory=dict)
    """The bookings that imports have released before level 7, and since the term's rooms or dates last changed."""
    reversible: dict[Transaction, CheckedRelease] = field(default_factory=dict)
    """The bookings whose releases are marked as reversible, since the term last lost or renumbered days."""
    names: dict[str, str] = field(default_factory=dict)
    """Current room names by former name."""
    dated: DatedOccupancy | None = None
    """Replaces `free`, `closed` and `shared` once the term has dates, a schedule or a correction in version 2."""
    rules: CheckedRules | None = None
    closures: CheckedClosures = field(default_factory=CheckedClosures)

    @property
    def is_unused(self) -> bool:
        has_closures = self.closed or (self.dated is not None and self.dated.has_closures)
        return not (self.held or self.confirmed or self.ended or self.denied or has_closures)

    def cancellations_inherited_by(self, request: Requirements) -> int:
        """Return the times of the cancelled meetings of the denials that a request replaces."""
        times = 0
        for seq in filter(str.isdecimal, dict(request.origin).get("replaces", "").split()):
            times |= self.cancelled_without_room.get(int(seq), 0)
        return times

    def active_allocations(self) -> list[CheckedAllocation]:
        return [*self.held.values(), *self.confirmed.values()]

    def can_share(self, room: str, allocation: CheckedAllocation) -> bool:
        """Return whether a room that others use at some hours is free at the allocation's hours."""
        return bool(allocation.slots and room in self.shared) and not any(map(allocation.overlaps, self.shared[room]))

    def release_allocation_rooms(self, transaction: Transaction, allocation: CheckedAllocation) -> None:
        """Free an allocation's rooms. A room that is allocated by the hour is free when its last allocation ends."""
        if self.dated is not None:
            del self.dated.bookings[transaction]
            return
        for room in allocation.single_rooms():
            other_allocations = [other for other in self.shared.pop(room, ()) if other is not allocation]
            if other_allocations:
                self.shared[room] = other_allocations
            else:
                self.free.add(room)


@lru_cache(maxsize=4_096)
def slots_of(hours: tuple[int, ...]) -> frozenset[int]:
    """Return the five-minute slots covered by `hours`, a flat sequence of (first slot, exclusive end slot) pairs."""
    return frozenset(slot for start in range(0, len(hours), 2) for slot in range(hours[start], hours[start + 1]))


@lru_cache(maxsize=4_096)
def weeks_of(weeks: int) -> frozenset[int]:
    """Return the week numbers in a bit set."""
    return frozenset(week for week in range(weeks.bit_length()) if weeks >> week & 1)


def is_open_to(term: CheckedTerm, room: str, faculty_id: int) -> bool:
    catalog = term.rooms
    return all(faculty_id in catalog.owners.get(part, (faculty_id,)) for part in catalog.parts.get(room, (room,)))
