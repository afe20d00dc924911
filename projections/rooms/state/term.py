"""Occupancy of one open term: which rooms are free, held, confirmed, closed or shared by the hour.

Also checks that every room is accounted for (requirement A14).
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from functools import reduce
from operator import or_
from typing import NamedTuple

from es.codec import Plain
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.meeting_times import SLOTS_A_WEEK, Hours, Weeks, each_week, slots, weeks_in
from projections.rooms.domain.transaction_ids import has_digest, session_key
from projections.rooms.state.quota_usage import Pair


class Timetable:
    """The occupancy, in five-minute slots, of the rooms that are allocated by the hour.

    `rooms` is the bitmask of all such rooms.
    """

    __slots__ = ("_allocations", "_any_week", "_taken", "rooms")

    def __init__(self) -> None:
        self.rooms = 0
        self._taken: defaultdict[Weeks, dict[int, int]] = defaultdict(dict)
        """The occupied rooms by week and slot. Week 0 holds the allocations that apply every week."""
        self._any_week: dict[int, int] = {}
        """The union of all individual weeks by slot, which speeds up requests that need every week."""
        self._allocations: Counter[int] = Counter()
        """The number of allocations of each single room, keyed by the room's bit."""

    def free_at(self, hours: Hours) -> int:
        """Return the bitmask of the rooms allocated by the hour that are free at all of the given times."""
        taken, weeks = 0, weeks_in(hours)
        by_week = map(self._taken.get, each_week(weeks)) if weeks else (self._any_week,)
        for by_slot in filter(None, (self._taken.get(0), *by_week)):
            for slot in slots(hours):
                taken |= by_slot.get(slot, 0)
        return self.rooms & ~taken

    def take(self, rooms: int, hours: Hours) -> None:
        """Add an allocation, asserting that none of its rooms is already occupied at these times (requirement A14)."""
        assert not rooms & self.rooms & ~self.free_at(hours), "a room is granted twice at the same hour"
        own = self._week_entries(hours)
        for by_slot in (*own, self._any_week) if weeks_in(hours) else own:
            for slot in slots(hours):
                by_slot[slot] = by_slot.get(slot, 0) | rooms
        self._allocations.update(_single_bits(rooms))
        self.rooms |= rooms

    def leave(self, rooms: int, hours: Hours) -> int:
        """Remove an allocation, and return those of its rooms that have no other allocation."""
        for by_slot in self._week_entries(hours):
            for slot in slots(hours):
                assert by_slot[slot] & rooms == rooms, "an allocation released a room that it does not have"
                by_slot[slot] ^= rooms
        if weeks_in(hours):
            weekly = [by_slot for week, by_slot in self._taken.items() if week]
            for slot in slots(hours):
                self._any_week[slot] = reduce(or_, (by_slot.get(slot, 0) for by_slot in weekly))
        self._allocations.subtract(_single_bits(rooms))
        unused = sum(room for room in _single_bits(rooms) if not self._allocations[room])
        self.rooms ^= unused
        return unused

    def _week_entries(self, hours: Hours) -> Sequence[dict[int, int]]:
        """Return the occupancy map (time slot to rooms) of each term week in which the meetings take place."""
        return [self._taken[week] for week in each_week(weeks_in(hours)) or (0,)]

    def copy(self) -> Timetable:
        """Return an independent copy for trying out changes."""
        other = Timetable()
        other.rooms, other._any_week, other._allocations = self.rooms, self._any_week.copy(), self._allocations.copy()
        other._taken.update((week, by_slot.copy()) for week, by_slot in self._taken.items())
        return other

    def to_plain(self, size: int) -> Plain:
        """Return each occupied slot with its bitmask of rooms, encoded in `size` bytes.

        Slots that apply every week come first, followed by those of week 1, week 2 and so on.
        """
        return tuple(
            (week.bit_length() * SLOTS_A_WEEK + slot, rooms.to_bytes(size, "big"))
            for week, by_slot in sorted(self._taken.items()) for slot, rooms in sorted(by_slot.items()) if rooms
        )  # fmt: skip


def _single_bits(rooms: int) -> Iterator[int]:
    while rooms:
        yield rooms & -rooms
        rooms &= rooms - 1


class RoomSet(NamedTuple):
    """The rooms of one proposal or allocation, as a bitmask and as counts of individual classrooms and labs.

    A mobile lab (a classroom used as a lab) also counts as a classroom (requirement A14). The rooms are occupied at
    `hours`, or all week if that is empty.
    """

    mask: int
    classrooms: int
    labs: int
    mobile: int
    hours: Hours = ()


TransactionKey = tuple[int, str | bytes]
"""The faculty id and request id that identify a transaction."""


class OccupancyCounts(NamedTuple):
    """The number of a term's classrooms, or of its labs, in each state.

    `shared` counts rooms that are occupied only at some times of the week. Each room is in exactly one of `free`,
    `held`, `confirmed`, `closed` and `shared`. `mobile` is the number of held or confirmed classrooms used as labs.
    """

    free: int
    held: int
    confirmed: int
    mobile: int
    closed: int = 0
    shared: int = 0


class ClosedTermTotals(NamedTuple):
    """The numbers of confirmed classrooms, confirmed labs and pending proposals that a term had when it was closed.

    `seq` is the event that closed it. Classrooms used as labs count as classrooms, and a room allocated by the hour
    counts once per allocation.
    """

    seq: int
    classrooms: int
    labs: int
    holds: int


class Term:
    """The rooms of an open term, partitioned into free, held, confirmed, closed and shared (allocated by the hour).

    Counters are maintained separately from these bitmasks. Every change asserts that both agree and that each room is
    in exactly one set (requirement A14).

    - `timetable`: the shared rooms
    - `takers`: the length-prefixed `session_key` of each transaction with an allocation, in the order in which they got
      their rooms; it includes allocations that have since been released
    - `long_ids`: the full request id for each of those keys that holds only a hash of a long id
    - `shared_classrooms`, `shared_labs`: single rooms allocated by the hour, counted once per allocation
    - `transactions`: the number of stored transactions
    - `opener`: the quota usage of the faculty and program whose request opened the term; None until that request is
      recorded, and empty if an operator opened the term
    - `is_listed`: whether an operator supplied the term's rooms, as opposed to the configuration
    """

    __slots__ = (
        "alerts", "catalog", "closed", "confirmed", "confirmed_classrooms", "confirmed_labs", "free", "held",
        "held_classrooms", "held_labs", "holds", "is_listed", "long_ids", "mobile", "name", "number", "opener",
        "shared_classrooms", "shared_labs", "takers", "timetable", "transactions",
    )  # fmt: skip

    def __init__(self, name: str, number: int, catalog: Catalog) -> None:
        self.name = name
        self.number = number
        self.catalog = catalog
        self.free = catalog.every
        self.held = 0
        self.confirmed = 0
        self.closed = 0
        self.held_classrooms = 0
        self.held_labs = 0
        self.confirmed_classrooms = 0
        self.confirmed_labs = 0
        self.mobile = 0
        self.holds = 0
        self.transactions = 0
        self.opener: Pair | tuple[()] | None = None
        self.is_listed = False
        self.timetable = Timetable()
        self.shared_classrooms = 0
        self.shared_labs = 0
        self.takers = bytearray()
        self.long_ids: dict[bytes, str] = {}
        self.alerts: set[str] = set()

    @property
    def is_untouched(self) -> bool:
        """Whether this term has no requests and no closed rooms yet.

        Events identify a room by its index in the catalog, so the catalog may be reordered only while this is true.
        """
        return not self.transactions and not self.closed

    def begin(self, pair: Pair) -> None:
        """Count a new transaction in this term.

        `pair` holds the quota counters of the requesting faculty and program. If this request caused the term to be
        opened, the term counts against their quotas of open terms.
        """
        self.transactions += 1
        if self.opener is None:
            self.opener = pair
            for share in pair:
                share.open_terms += 1
                share.terms_ever += 1

    def free_at(self, hours: Hours) -> int:
        """Return the rooms that are free at the given times, or all week if `hours` is empty."""
        return self.free | self.timetable.free_at(hours) if hours else self.free

    def hold(self, rooms: RoomSet) -> None:
        """Mark free rooms as held for a proposal."""
        self.holds += 1
        if rooms.hours:
            self.timetable.take(rooms.mask, rooms.hours)
            self.free &= ~rooms.mask
        else:
            self.free ^= rooms.mask
            self.held |= rooms.mask
            self.held_classrooms += rooms.classrooms
            self.held_labs += rooms.labs
            self.mobile += rooms.mobile
        self._assert_conserved()

    def relist(self, catalog: Catalog) -> None:
        """Replace the term's catalog. Rooms that are in use must keep their index in the new catalog."""
        self.catalog = catalog
        self.is_listed = True
        self.closed &= catalog.every
        self.free = self._unused()
        self.alerts.clear()
        self._assert_conserved()

    def correct(self, changes: Sequence[tuple[RoomSet, RoomSet, TransactionKey]], closed: int, reopened: int) -> None:
        """Move allocations, and close and reopen rooms.

        `changes` holds (old rooms, new rooms, transaction) for each move; the other arguments are bitmasks of rooms.
        """
        for before, _, _ in changes:
            self._count(before, -1)
            if before.hours:
                self.timetable.leave(before.mask, before.hours)
            else:
                self.confirmed &= ~before.mask
        for _, rooms, _ in changes:
            self._count(rooms, 1)
            if rooms.hours:
                self.timetable.take(rooms.mask, rooms.hours)
            else:
                self.confirmed |= rooms.mask
        changed = {session_key(*taker): rooms.mask for _, rooms, taker in changes}
        unchanged = [key for key in self.each_taker() if key not in changed]
        self.takers = bytearray()
        for key in (*unchanged, *(key for key, mask in changed.items() if mask)):
            self._add_taker(key)
        self.closed = (self.closed | closed) & ~reopened
        self.free = self._unused()
        self.alerts.clear()
        self._assert_conserved()

    def each_taker(self) -> Iterator[bytes]:
        """Yield the lookup key of each transaction that got rooms in this term, even if it later released them."""
        end = 0
        while end < len(self.takers):
            begin = end + 1
            end = begin + self.takers[end]
            yield bytes(self.takers[begin:end])

    def _add_taker(self, key: bytes) -> None:
        self.takers.append(len(key))
        self.takers += key

    def _unused(self) -> int:
        return self.catalog.every & ~(self.held | self.confirmed | self.closed | self.timetable.rooms)

    def _count(self, rooms: RoomSet, sign: int) -> None:
        if rooms.hours:
            self.shared_classrooms += sign * rooms.classrooms
            self.shared_labs += sign * rooms.labs
        else:
            self.confirmed_classrooms += sign * rooms.classrooms
            self.confirmed_labs += sign * rooms.labs
            self.mobile += sign * rooms.mobile

    def confirm(self, rooms: RoomSet, taker: TransactionKey = (0, "")) -> None:
        """Turn held rooms into a confirmed allocation of the transaction `taker`."""
        self._leave_hold(rooms)
        key = session_key(*taker)
        self._add_taker(key)
        if isinstance(taker[1], str) and has_digest(key):
            self.long_ids[key] = taker[1]
        if rooms.hours:
            self._count(rooms, 1)
        else:
            self.confirmed |= rooms.mask
            self.confirmed_classrooms += rooms.classrooms
            self.confirmed_labs += rooms.labs
            self._assert_conserved()

    def drop_hold(self, rooms: RoomSet) -> None:
        """Free the rooms that were held for a proposal."""
        self._leave_hold(rooms)
        self._free(rooms)

    def release(self, rooms: RoomSet) -> None:
        """Free confirmed rooms."""
        if rooms.hours:
            self._count(rooms, -1)
        else:
            self.confirmed ^= rooms.mask
            self.confirmed_classrooms -= rooms.classrooms
            self.confirmed_labs -= rooms.labs
        self._free(rooms)

    def closure(self, seq: int) -> ClosedTermTotals:
        """Return the numbers of confirmed rooms and pending proposals that end if event `seq` closes the term now."""
        classrooms, labs = self.shared_classrooms, self.shared_labs
        return ClosedTermTotals(seq, self.confirmed_classrooms + classrooms, self.confirmed_labs + labs, self.holds)

    def _leave_hold(self, rooms: RoomSet) -> None:
        self.holds -= 1
        if not rooms.hours:
            self.held ^= rooms.mask
            self.held_classrooms -= rooms.classrooms
            self.held_labs -= rooms.labs

    def _free(self, rooms: RoomSet) -> None:
        if rooms.hours:
            self.free |= self.timetable.leave(rooms.mask, rooms.hours)
        else:
            self.free |= rooms.mask
            self.mobile -= rooms.mobile
        self.alerts.clear()
        self._assert_conserved()

    def _assert_conserved(self) -> None:
        """Assert that every room is exactly one of free, held, confirmed, closed and shared, and that counters agree.

        Only the labs are totalled separately: if the total of all rooms and that of the labs are right, so is that of
        the classrooms. Overlapping bookings of a shared room are checked by `Timetable.take`, not here.
        """
        catalog, closed, shared = self.catalog, self.closed, self.timetable.rooms
        free, held, confirmed = self.free | closed | shared, self.held, self.confirmed
        held_total, confirmed_total = held.bit_count(), confirmed.bit_count()
        assert (
            not self.free & (closed | shared)
            and not closed & shared
            and free ^ held ^ confirmed == catalog.every
            and free.bit_count() + held_total + confirmed_total == catalog.total
            and held_total == self.held_classrooms + self.held_labs
            and confirmed_total == self.confirmed_classrooms + self.confirmed_labs
            and (free & catalog.labs).bit_count() + self.held_labs + self.confirmed_labs == catalog.labs_total
        ), f"rooms of term {self.name!r} are not conserved"

    def classrooms(self) -> OccupancyCounts:
        """Count the classrooms in each state, including those used as labs."""
        return self._occupancy(self.catalog.classrooms, self.held_classrooms, self.confirmed_classrooms, self.mobile)

    def labs(self) -> OccupancyCounts:
        """Count the labs in each state."""
        return self._occupancy(self.catalog.labs, self.held_labs, self.confirmed_labs, 0)

    def _occupancy(self, kind: int, held: int, confirmed: int, mobile: int) -> OccupancyCounts:
        free, closed, shared = ((rooms & kind).bit_count() for rooms in (self.free, self.closed, self.timetable.rooms))
        return OccupancyCounts(free, held, confirmed, mobile, closed, shared)

    def to_plain(self) -> Plain:
        """Return the term as plain data, with bitmasks as big-endian bytes.

        Two trailing fields are optional. The bitmask of closed rooms is present only if an operator supplied the room
        list or closed a room. The timetable is present only if some room is allocated by the hour.
        """
        size = (len(self.catalog.ids) + 7) // 8
        by_operators = (self.closed.to_bytes(size, "big"),) if self.is_listed or self.closed else ()
        shared = (self.timetable.to_plain(size),) if self.timetable.rooms else ()
        return (
            self.number, self.name, self.catalog.catalog_id,
            self.held.to_bytes(size, "big"), self.confirmed.to_bytes(size, "big"),
            self.held_classrooms, self.held_labs, self.confirmed_classrooms, self.confirmed_labs, self.mobile,
            tuple(sorted(self.alerts)), *by_operators, *shared,
        )  # fmt: skip
