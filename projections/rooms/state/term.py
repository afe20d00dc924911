"""Occupancy of one open term: which rooms are free, held, confirmed, closed or shared by the hour.

Also checks that every room is accounted for (requirement A14).
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from itertools import chain
from typing import Any, Final, NamedTuple

from es.codec import Plain
from projections.rooms.domain.catalog import Catalog, positions_in
from projections.rooms.domain.meeting_times import (
    Hours,
    Span,
)
from projections.rooms.domain.origin import replaced_seqs
from projections.rooms.domain.periods import ALWAYS, NEVER, Times, union
from projections.rooms.domain.placements import Placement, Placements
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.shared_rooms import translate_room_mask
from projections.rooms.domain.term_calendar import TermCalendar, requested_times, times_within_term
from projections.rooms.domain.term_rules import TermRules
from projections.rooms.domain.transaction_ids import has_digest, transaction_lookup_key
from projections.rooms.state.allocation_index import AllocationIndex, merge_equal_times, merge_room_masks
from projections.rooms.state.last_changes import LastChanges
from projections.rooms.state.owned_requests import OwnedRequests
from projections.rooms.state.quota_usage import Pair
from projections.rooms.state.timetable import Timetable

_convert_to_calendar = lru_cache(maxsize=1_024)(TermCalendar.convert_to_calendar)

_REQUESTED_FIELDS_MIN: Final = 6
"""How many fields of a booking's original requirements a snapshot has at least. Its digest depends on that."""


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


def transaction_sort_key(key: TransactionKey) -> bytes:
    """Return a different key for each transaction. Text and binary request ids cannot be compared directly."""
    return transaction_lookup_key(*key)


class SplitAllocation(NamedTuple):
    """Those placements of an allocation that cover only some of its times. `is_weekly` limits them to class days."""

    placements: Placements
    is_weekly: bool


def _splits_to_plain(splits: Mapping[TransactionKey, SplitAllocation]) -> tuple[Any, ...]:
    return tuple(
        (key, tuple(map(Placement.to_plain, splits[key].placements)), splits[key].is_weekly)
        for key in sorted(splits, key=transaction_sort_key)
    )


def _splits_from_plain(plain_data: Iterable[Any]) -> Iterator[tuple[TransactionKey, SplitAllocation]]:
    for key, placements, is_weekly in plain_data:
        yield key, SplitAllocation(tuple(map(Placement.from_plain, placements)), is_weekly)


def _keeps_all_dates(old: TermCalendar | None, new: TermCalendar) -> bool:
    """Return whether a new calendar has every day of the old one, under the same stored week and weekday."""
    if old is None or old.exchanges != new.exchanges:
        return False
    return old.week_one_start == new.week_one_start and old.first in new and old.last in new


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
    - `takers`: the `transaction_lookup_key` of each transaction that has rooms, in the order in which they got them
    - `index`: the same keys by room, program and schedule; `WriteModel` maintains it
    - `long_ids`: the full request id for each of those keys that holds only a hash of a long id
    - `shared_classrooms`, `shared_labs`: single rooms allocated by the hour, counted once per allocation
    - `transactions`: the number of stored transactions
    - `opener`: the quota usage of the faculty and program whose request opened the term; None until that request is
      recorded, and empty if an operator opened the term
    - `is_listed`: whether an operator supplied the term's rooms, as opposed to the configuration
    - `split`: the allocations that have a room for only some of their times
    - `closures`: the times at which a single room is closed, unless that is always; such a room counts as shared
    - `requested`: the original requirements of amended requests, to recognize retries
    - `past`: the meetings that released allocations had before the day of their release
    - `reversible_since`: the first release that can still be reversed, or 0. All later ones can be reversed too, so a
      release needs no entry of its own
    - `released_splits`: the former entries in `split` of the allocations that those events released
    - `reinstatable`: the allocations that an import released before format level 7, and since the term's rooms and
      dates last changed, each with its former entry in `split`, or an empty one
    - `cancelled_without_room`: the cancelled meetings of each denied request that has any, by the event that denied it
    - `neighbors`: the open terms whose dates overlap this one's, and which therefore share its rooms
    - `requests`: the owners of the requesters' transactions, which only a term with `rules` has
    """

    __slots__ = (
        "alerts", "cancelled_without_room",
        "catalog", "closed", "closures", "confirmed", "confirmed_classrooms", "confirmed_labs", "free",
        "held", "held_classrooms", "held_labs", "holds", "index", "is_listed", "last_changes", "long_ids", "mobile",
        "name", "neighbors", "number", "opener", "past", "reinstatable", "released_splits", "requested", "requests",
        "reversible_since", "rules", "shared_classrooms", "shared_labs", "split", "takers", "timetable", "transactions",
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
        self.takers: dict[bytes, None] = {}
        self.index = AllocationIndex()
        self.long_ids: dict[bytes, str] = {}
        self.alerts: set[str] = set()
        self.split: dict[TransactionKey, SplitAllocation] = {}
        self.closures: dict[int, Times] = {}
        self.requested: dict[TransactionKey, Requirements] = {}
        self.past: dict[TransactionKey, SplitAllocation] = {}
        self.reinstatable: dict[TransactionKey, SplitAllocation] = {}
        self.reversible_since = 0
        self.released_splits: dict[TransactionKey, SplitAllocation] = {}
        self.cancelled_without_room: dict[int, Times] = {}
        self.neighbors: list[Term] = []
        self.rules: TermRules | None = None
        self.requests = OwnedRequests()
        self.last_changes = LastChanges()

    @property
    def calendar(self) -> TermCalendar | None:
        return self.timetable.calendar

    def cancellations_inherited_by(self, requirements: Requirements) -> Times:
        """Return the cancelled meetings of the denials that a request replaces."""
        if not self.cancelled_without_room:
            return NEVER
        return union(self.cancelled_without_room.get(seq, NEVER) for seq in replaced_seqs(requirements.origin))

    def closed_times(self, room: int) -> Times:
        """Return the times at which the single room at this position is closed."""
        return ALWAYS if self.closed >> room & 1 else self.closures.get(room, NEVER)

    def set_calendar(self, calendar: TermCalendar, allocations: Iterable[RoomSet]) -> None:
        """Rebuild the timetable for new dates. `allocations` has all holds and allocations, without `split` rooms."""
        if not _keeps_all_dates(self.calendar, calendar):  # released meetings would be lost, or move to other dates
            self.reversible_since = 0
            self.released_splits.clear()
        hourly_rooms = [(rooms.mask, rooms.hours) for rooms in allocations if rooms.hours]
        self.timetable, conflicts = self.timetable.with_calendar(calendar, hourly_rooms, self.dated_occupancy(calendar))
        assert not conflicts, "a room is granted twice at the same hour"
        self.reinstatable.clear()
        self.alerts.clear()
        self._assert_rooms_conserved()

    def dated_occupancy(self, calendar: TermCalendar) -> Iterator[tuple[int, Times]]:
        """Yield the rooms and times that `split`, `past` and `closures` would occupy, merging equal times."""
        masks_by_times = defaultdict[tuple[tuple[Span, ...], bool], list[int]](list)
        for placements, is_weekly in chain(self.split.values(), self.past.values()):
            for room, times, _ in placements:
                masks_by_times[times.spans, is_weekly].append(self.catalog.bits[room])
        for room, times in sorted(self.closures.items()):
            masks_by_times[times.spans, False].append(1 << room)
        for (spans, is_weekly), masks in sorted(masks_by_times.items()):
            for mask in merge_room_masks(masks):
                yield mask, times_within_term(calendar, Times(spans), is_weekly)

    def splits_in_rooms(self, splits: Mapping[TransactionKey, SplitAllocation], rooms: int) -> list[TransactionKey]:
        """Return the transactions of `split` or `past` that have a placement in any of these single rooms."""
        transactions, bits = [], self.catalog.bits
        for transaction, split in splits.items():
            for placement in split.placements:
                if bits[placement.room] & rooms:
                    transactions.append(transaction)
                    break
        return sorted(transactions, key=transaction_sort_key)

    def rooms_changed_by(self, catalog: Catalog) -> int:
        """Return the single rooms that make up the rooms which a new catalog removes or changes."""
        if self.is_unused:  # the new catalog may have other positions, but nothing refers to the old ones
            return 0
        positions = [room for room in range(len(self.catalog.rooms)) if room not in self.catalog.missing]
        return self.catalog.mask(room for room in positions if not catalog.has_unchanged_room(room, self.catalog))

    def occupied_by(self, split: SplitAllocation) -> Iterator[tuple[int, Times]]:
        """Yield the bitmask of each room of a split allocation, and the times at which it is in use."""
        for room, times, _ in split.placements:
            yield self.catalog.bits[room], times_within_term(self.calendar, times, split.is_weekly)

    def add_split_allocation(self, taker: TransactionKey, split: SplitAllocation) -> None:
        self._add_split_allocations({taker: split})

    def _add_split_allocations(self, splits: Mapping[TransactionKey, SplitAllocation]) -> None:
        self.split.update(splits)
        for mask, times in merge_equal_times(chain.from_iterable(map(self.occupied_by, splits.values()))):
            self.timetable.take_during(mask, times)
            self.free &= ~mask
        for split in splits.values():
            self._adjust_split_counters(split, 1)

    def remove_split_allocation(self, taker: TransactionKey) -> None:
        """Free the rooms that an allocation has for only some of its times, if there are any."""
        if (split := self.split.pop(taker, None)) is not None:
            for mask, times in self.occupied_by(split):
                self.free |= self.timetable.vacate_during(mask, times)
            self._adjust_split_counters(split, -1)

    def add_past_meetings(self, transaction: TransactionKey, past: SplitAllocation) -> None:
        """Keep the rooms of the meetings that an allocation had before it was released."""
        self.past[transaction] = past
        for mask, times in self.occupied_by(past):
            self.timetable.take_during(mask, times)
            self.free &= ~mask

    def record_reversible_release(self, transaction: TransactionKey, seq: int) -> None:
        """Keep what is needed to reverse event `seq`, which is about to release an allocation."""
        self.reversible_since = self.reversible_since or seq
        if transaction in self.split:
            self.released_splits[transaction] = self.split[transaction]

    def can_reinstate(self, transaction: TransactionKey, released_seq: int) -> bool:
        return 0 < self.reversible_since <= released_seq or transaction in self.reinstatable

    def reinstate(self, transaction: TransactionKey, rooms: RoomSet, split: SplitAllocation) -> None:
        """Give a released allocation the `rooms` that it had at all its times, and its `split` placements."""
        if (past := self.past.pop(transaction, None)) is not None:
            for mask, times in self.occupied_by(past):
                self.timetable.vacate_during(mask, times)
        self.reinstatable.pop(transaction, None)
        self.released_splits.pop(transaction, None)
        splits = {transaction: split} if split.placements else {}
        self.correct([(RoomSet(0, 0, 0, 0), rooms, transaction)], 0, 0, splits)

    def _forget_past_of_removed_rooms(self, catalog: Catalog) -> None:
        for transaction in self.splits_in_rooms(self.past, self.rooms_changed_by(catalog)):
            past_placements = self.past.pop(transaction)
            for mask, times in self.occupied_by(past_placements):
                self.timetable.vacate_during(mask, times)
            remaining_placements = tuple(
                placement
                for placement in past_placements.placements
                if catalog.has_unchanged_room(placement.room, self.catalog)
            )
            if remaining_placements:
                self.add_past_meetings(transaction, past_placements._replace(placements=remaining_placements))

    def _adjust_split_counters(self, split: SplitAllocation, sign: int) -> None:
        rooms = [self.catalog.bits[placement.room] for placement in split.placements]
        self.shared_labs += sign * sum((mask & self.catalog.labs).bit_count() for mask in rooms)
        self.shared_classrooms += sign * sum((mask & ~self.catalog.labs).bit_count() for mask in rooms)

    def add_closure(self, room: int, times: Times) -> None:
        """Close a single room at some times. It must have no closure yet."""
        self.closures[room] = times
        self.timetable.take_during(1 << room, times_within_term(self.calendar, times))
        self.free &= ~(1 << room)

    def remove_closure(self, room: int) -> None:
        if (times := self.closures.pop(room, None)) is not None:
            self.free |= self.timetable.vacate_during(1 << room, times_within_term(self.calendar, times))

    @property
    def is_unused(self) -> bool:
        """Whether this term has no requests and no closed rooms yet.

        Events identify a room by its index in the catalog, so the catalog may be reordered only while this is true.
        """
        return not self.transactions and not self.closed and not self.closures

    def count_transaction(self, pair: Pair) -> None:
        """Count a new transaction in this term.

        `pair` holds the quota counters of the requesting faculty and program. If this request caused the term to be
        opened, the term counts against their quotas of open terms.
        """
        self.transactions += 1
        if self.opener is None:
            self.opener = pair
            for usage in pair:
                usage.open_terms += 1
                usage.terms_ever += 1

    def free_at(self, hours: Hours) -> int:
        """Return the rooms that are free at the given times, or all week if `hours` is empty."""
        free_mask = self.free | self.timetable.free_at(hours) if hours else self.free
        return (
            free_mask & ~self.taken_by_other_terms(requested_times(self.calendar, hours))
            if self.neighbors
            else free_mask
        )

    def taken_by_other_terms(self, times: Times) -> int:
        """Return the single rooms that another term has held, booked or closed at some of these times.

        Only decisions consult this. Applying an event does not, because older logs may contain such collisions.
        """
        taken_rooms = 0
        for neighbor in self.neighbors:
            assert self.calendar is not None
            taken_rooms |= neighbor.rooms_taken_during(times, self.calendar, self.catalog)
        return taken_rooms

    def rooms_taken_during(self, times: Times, calendar: TermCalendar, catalog: Catalog) -> int:
        """Return the single rooms that this term uses at some of `times`, in another term's calendar and catalog."""
        assert self.calendar is not None
        shared_times = _convert_to_calendar(calendar, times, self.calendar)
        if not shared_times:
            return 0
        free_mask = self.free | self.timetable.free_during(shared_times)
        return translate_room_mask(self.catalog.every & ~free_mask, self.catalog, catalog)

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
        self._assert_rooms_conserved()

    def replace_catalog(self, catalog: Catalog) -> None:
        """Replace the term's catalog. Rooms that are in use must keep their index in the new catalog."""
        for room in sorted(room for room in self.closures if not catalog.every >> room & 1):
            self.remove_closure(room)
        self._forget_past_of_removed_rooms(catalog)
        self.reinstatable.clear()
        self.catalog = catalog
        self.is_listed = True
        self.closed &= catalog.every
        self.free = self._unused_rooms()
        self.alerts.clear()
        self._assert_rooms_conserved()

    def correct(
        self,
        changes: Sequence[tuple[RoomSet, RoomSet, TransactionKey]],
        closed: int,
        reopened: int,
        split: Mapping[TransactionKey, SplitAllocation] | None = None,
        closures: Mapping[int, Times] | None = None,
    ) -> None:
        """Move allocations, and close and reopen rooms.

        `changes` holds (old rooms, new rooms, transaction) for each move. `closed` and `reopened` are bitmasks of
        rooms, whose earlier closures end. `split` and `closures` hold the new entries of the attributes so named.
        """
        for room in positions_in(closed | reopened):
            self.remove_closure(room)
        for old_rooms, _, transaction in changes:
            self.remove_split_allocation(transaction)
            self._adjust_counters(old_rooms, -1)
            if old_rooms.hours:
                self.timetable.vacate_rooms(old_rooms.mask, old_rooms.hours)
            else:
                self.confirmed &= ~old_rooms.mask
        for _, rooms, _ in changes:
            self._adjust_counters(rooms, 1)
            if rooms.hours:
                self.timetable.take(rooms.mask, rooms.hours)
            else:
                self.confirmed |= rooms.mask
        self._add_split_allocations(split or {})
        for room, times in (closures or {}).items():
            self.add_closure(room, times)
        for _, rooms, transaction in changes:
            key = self._key_of(transaction)
            self.takers.pop(key, None)
            if rooms.mask or transaction in self.split:
                self.takers[key] = None
        self.closed = (self.closed | closed) & ~reopened
        self.free = self._unused_rooms()
        self.alerts.clear()
        self._assert_rooms_conserved()

    def allocation_keys(self) -> Iterator[bytes]:
        """Yield the lookup key of each transaction that has rooms in this term."""
        return iter(self.takers)

    def _key_of(self, transaction: TransactionKey) -> bytes:
        """Return a transaction's lookup key, and remember its id if the key holds only a digest."""
        key = transaction_lookup_key(*transaction)
        if isinstance(transaction[1], str) and has_digest(key):
            self.long_ids[key] = transaction[1]
        return key

    def _unused_rooms(self) -> int:
        return self.catalog.every & ~(self.held | self.confirmed | self.closed | self.timetable.rooms)

    def _adjust_counters(self, rooms: RoomSet, sign: int) -> None:
        if rooms.hours:
            self.shared_classrooms += sign * rooms.classrooms
            self.shared_labs += sign * rooms.labs
        else:
            self.confirmed_classrooms += sign * rooms.classrooms
            self.confirmed_labs += sign * rooms.labs
            self.mobile += sign * rooms.mobile

    def confirm(self, rooms: RoomSet, taker: TransactionKey = (0, "")) -> bytes:
        """Turn held rooms into a confirmed allocation of the transaction `taker`, and return its lookup key."""
        self._subtract_hold(rooms)
        key = self._key_of(taker)
        self.takers[key] = None
        if rooms.hours:
            self._adjust_counters(rooms, 1)
        else:
            self.confirmed |= rooms.mask
            self.confirmed_classrooms += rooms.classrooms
            self.confirmed_labs += rooms.labs
            self._assert_rooms_conserved()
        return key

    def allocate(self, rooms: RoomSet, transaction: TransactionKey) -> bytes:
        """Confirm free rooms at once, with the same result as `hold` followed by `confirm`."""
        if rooms.hours:
            self.timetable.take(rooms.mask, rooms.hours)
            self.free &= ~rooms.mask
        else:
            self.free ^= rooms.mask
            self.confirmed |= rooms.mask
        self._adjust_counters(rooms, 1)
        key = self._key_of(transaction)
        self.takers[key] = None
        self._assert_rooms_conserved()
        return key

    def drop_hold(self, rooms: RoomSet) -> None:
        """Free the rooms that were held for a proposal."""
        self._subtract_hold(rooms)
        self._free(rooms)

    def release(self, rooms: RoomSet) -> None:
        """Free confirmed rooms."""
        if rooms.hours:
            self._adjust_counters(rooms, -1)
        else:
            self.confirmed ^= rooms.mask
            self.confirmed_classrooms -= rooms.classrooms
            self.confirmed_labs -= rooms.labs
        self._free(rooms)

    def closing_totals(self, seq: int) -> ClosedTermTotals:
        """Return the numbers of confirmed rooms and pending proposals that end if event `seq` closes the term now."""
        classrooms, labs = self.shared_classrooms, self.shared_labs
        return ClosedTermTotals(seq, self.confirmed_classrooms + classrooms, self.confirmed_labs + labs, self.holds)

    def _subtract_hold(self, rooms: RoomSet) -> None:
        self.holds -= 1
        if not rooms.hours:
            self.held ^= rooms.mask
            self.held_classrooms -= rooms.classrooms
            self.held_labs -= rooms.labs

    def _free(self, rooms: RoomSet) -> None:
        if rooms.hours:
            self.free |= self.timetable.vacate_rooms(rooms.mask, rooms.hours)
        else:
            self.free |= rooms.mask
            self.mobile -= rooms.mobile
        self.alerts.clear()
        self._assert_rooms_conserved()

    def _assert_rooms_conserved(self) -> None:
        """Assert that every room is exactly one of free, held, confirmed, closed and shared, and that counters agree.

        Only the labs are totalled separately: if the total of all rooms and that of the labs are right, so is that of
        the classrooms. Overlapping bookings of a shared room are checked by `Timetable.take`, not here.
        """
        catalog, closed_mask, hourly_rooms = self.catalog, self.closed, self.timetable.rooms
        free_mask, held_rooms, confirmed_rooms = self.free | closed_mask | hourly_rooms, self.held, self.confirmed
        held_total = held_rooms.bit_count()
        confirmed_total = confirmed_rooms.bit_count()
        assert (
            not self.free & (closed_mask | hourly_rooms)
            and not closed_mask & hourly_rooms
            and free_mask ^ held_rooms ^ confirmed_rooms == catalog.every
            and free_mask.bit_count() + held_total + confirmed_total == catalog.total
            and held_total == self.held_classrooms + self.held_labs
            and confirmed_total == self.confirmed_classrooms + self.confirmed_labs
            and (free_mask & catalog.labs).bit_count() + self.held_labs + self.confirmed_labs == catalog.labs_total
        ), f"rooms of term {self.name!r} are not conserved"

    def classrooms(self) -> OccupancyCounts:
        """Count the classrooms in each state, including those used as labs."""
        return self._occupancy(self.catalog.classrooms, self.held_classrooms, self.confirmed_classrooms, self.mobile)

    def labs(self) -> OccupancyCounts:
        """Count the labs in each state."""
        return self._occupancy(self.catalog.labs, self.held_labs, self.confirmed_labs, 0)

    def _occupancy(self, kind: int, held_rooms: int, confirmed_rooms: int, mobile: int) -> OccupancyCounts:
        free_count = (self.free & kind).bit_count()
        closed_count = (self.closed & kind).bit_count()
        shared_count = (self.timetable.rooms & kind).bit_count()
        return OccupancyCounts(free_count, held_rooms, confirmed_rooms, mobile, closed_count, shared_count)

    def dates_to_plain(self) -> tuple[Any, ...]:
        """Return the calendar, split allocations, closures and amended requests as plain data, or () without any."""
        has_releases = self.reinstatable or self.reversible_since
        if self.calendar is None and not (self.split or self.closures or self.requested or has_releases):
            return ()
        requested = sorted(self.requested, key=transaction_sort_key)
        return (
            None if self.calendar is None else self.calendar.to_plain(),
            _splits_to_plain(self.split),
            tuple((room, self.closures[room].spans) for room in sorted(self.closures)),
            tuple((key, self.requested[key].to_stored(shortest=_REQUESTED_FIELDS_MIN)) for key in requested),
            *([_splits_to_plain(self.past)] if self.past or has_releases else ()),
            *([_splits_to_plain(self.reinstatable)] if has_releases else ()),
            *([_splits_to_plain(self.released_splits), self.reversible_since] if self.reversible_since else ()),
        )

    def restore_dates(self, plain: Any) -> None:
        """Load the output of `dates_to_plain` into a term that has no allocations yet."""
        calendar, split, closures, requested, *released = plain
        self.timetable = Timetable(calendar and TermCalendar.from_plain(*calendar))
        for key, allocation in _splits_from_plain(split):
            self.add_split_allocation(key, allocation)
        for key, allocation in _splits_from_plain(chain(*released[:1])):
            self.add_past_meetings(key, allocation)
        self.reinstatable = dict(_splits_from_plain(chain(*released[1:2])))
        if released[2:]:
            released_splits, self.reversible_since = released[2:]
            self.released_splits = dict(_splits_from_plain(released_splits))
        for room, spans in closures:
            self.add_closure(room, Times(spans))
        self.requested = {key: Requirements.from_stored(requirements) for key, requirements in requested}

    def to_plain(self) -> Plain:
        """Return the term as plain data, with bitmasks as big-endian bytes.

        Trailing fields are optional. The bitmask of closed rooms is present only if an operator supplied the room
        list or closed a room. The timetable is present only if some room is allocated by the hour.
        """
        size = (len(self.catalog.ids) + 7) // 8
        closed_field = (self.closed.to_bytes(size, "big"),) if self.is_listed or self.closed else ()
        timetable_field = (self.timetable.to_plain(size),) if self.timetable.rooms else ()
        return (
            self.number,
            self.name,
            self.catalog.catalog_id,
            self.held.to_bytes(size, "big"),
            self.confirmed.to_bytes(size, "big"),
            self.held_classrooms,
            self.held_labs,
            self.confirmed_classrooms,
            self.confirmed_labs,
            self.mobile,
            tuple(sorted(self.alerts)),
            *closed_field,
            *timetable_field,
            *self.dates_to_plain(),
        )
