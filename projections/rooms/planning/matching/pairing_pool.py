"""The rows and bookings that are not paired yet, and the general ways to pair them.

`RowPairing` decides which rules apply, and in which order.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from itertools import chain, product
from typing import Final, TypeAlias

from projections.rooms.planning.matching.changed_meanings import (
    have_same_hours,
)
from projections.rooms.planning.matching.list_row import ListRow, room_kind
from projections.rooms.planning.term_bookings import TermBooking

_CANDIDATES_MAX: Final = 50
"""A key that more bookings share, such as an id column with one value, identifies none of them."""

PairTest: TypeAlias = Callable[[ListRow, TermBooking], bool]
Item: TypeAlias = ListRow | TermBooking
_Key: TypeAlias = Callable[[Item], Hashable]
_Group: TypeAlias = tuple[list[ListRow], list[TermBooking]]


class PairingPool:
    """A row is open until it has a booking, bookings to replace, or candidates. `paired` has all those bookings."""

    def __init__(self, rows: Sequence[ListRow], may_change: PairTest) -> None:
        self.may_change = may_change
        self.paired: set[TermBooking] = set()
        self._open_rows = dict.fromkeys(rows)
        self.remove_paired(rows)

    def open_rows(self) -> list[ListRow]:
        return list(self._open_rows)

    def open_bookings(self, bookings: Iterable[TermBooking]) -> list[TermBooking]:
        """Return those of these bookings that a row can still get."""
        if not self._open_rows:
            return []
        return [booking for booking in bookings if booking not in self.paired]

    @contextmanager
    def without_rows(self, rows: Collection[ListRow]) -> Iterator[None]:
        """Keep these rows open, whatever rules are applied in the meantime."""
        open_rows = self._open_rows
        self._open_rows = {row: None for row in open_rows if row not in rows}
        yield
        self._open_rows = {row: None for row in open_rows if row in rows or row in self._open_rows}

    def pair(self, row: ListRow, booking: TermBooking) -> None:
        row.booking = booking
        self.paired.add(booking)
        self._open_rows.pop(row, None)

    def replace(self, rows: Sequence[ListRow], booking: TermBooking) -> None:
        """Record that new requests for these rows take over a booking's meetings."""
        for row in rows:
            row.former = [*row.former, booking]
        self.remove_paired(rows)

    def mark_unclear(self, rows: Sequence[ListRow], bookings: Sequence[TermBooking]) -> None:
        """Leave it to a person: the rows become conflicts, and the bookings are not missing."""
        for row in rows:
            row.candidates = [*row.candidates, *bookings]
        self.remove_paired(rows)

    def remove_paired(self, rows: Iterable[ListRow]) -> None:
        """Remove from the pool those of these rows that are no longer open, and their bookings."""
        for row in rows:
            if not row.is_unpaired:
                self.paired.update(filter(None, (row.booking, *row.former, *row.candidates)))
                self._open_rows.pop(row, None)

    def pair_first_matches(self, bookings: Iterable[TermBooking], key: _Key, test: PairTest) -> None:
        """Give each row the first booking that has its key and its names, and passes the test."""
        groups = defaultdict[Hashable, list[TermBooking]](list)
        for booking in self.open_bookings(bookings):
            groups[key(booking)].append(booking)
        if not groups:
            return
        for row in self.open_rows():
            candidates = groups.get(key(row), [])
            for position, booking in enumerate(candidates):
                if booking.names == row.names and test(row, booking):
                    self.pair(row, candidates.pop(position))
                    break

    def pair_by_crn(self, bookings: Iterable[TermBooking], key: _Key, test: PairTest) -> None:
        """Like `pair_first_matches`, for the rows that also have a booking's CRN (course registration number)."""
        if any(row.request.has_crn for row in self._open_rows):
            self.pair_first_matches(
                bookings,
                lambda item: (key(item), item.origin.row_id),
                lambda row, booking: row.request.has_crn and test(row, booking),
            )

    def pair_unambiguous_matches(self, bookings: Iterable[TermBooking], key: _Key, test: PairTest) -> None:
        """Pair a row with a booking that has its key if they pass the test, and neither passes it with another."""
        for rows, candidates in self.group_by_key(bookings, key):
            if len(candidates) > _CANDIDATES_MAX:
                continue
            pairs = []
            for row, booking in product(rows, candidates):
                if _are_comparable(row, booking) and test(row, booking) and self.may_change(row, booking):
                    pairs.append((row, booking))
            counts = Counter[Item](chain.from_iterable(pairs))
            for row, booking in pairs:
                if counts[row] == counts[booking] == 1:
                    self.pair(row, booking)

    def group_by_key(self, bookings: Iterable[TermBooking], key: _Key) -> list[_Group]:
        """Return the open rows and bookings that share a key, unless it is None."""
        groups = defaultdict[Hashable, _Group](lambda: ([], []))
        for booking in self.open_bookings(bookings):
            groups[key(booking)][1].append(booking)
        groups.pop(None, None)
        if not groups:
            return []
        for row in self._open_rows:
            if group := groups.get(key(row)):
                group[0].append(row)
        return [(rows, candidates) for rows, candidates in groups.values() if rows]

    def only_pairs(self, bookings: Iterable[TermBooking], key: _Key) -> list[tuple[ListRow, TermBooking]]:
        """Return the open rows and bookings that share a key with each other alone."""
        groups = self.group_by_key(bookings, key)
        return [(rows[0], candidates[0]) for rows, candidates in groups if len(rows) == len(candidates) == 1]


def weekly_key(item: Item) -> Hashable:
    """Return a row's section and weekly hours, or those of a booking's last import."""
    return item.request.faculty_id, item.names, item.origin.times.hours


def _are_comparable(row: ListRow, booking: TermBooking) -> bool:
    if row.names[1:] != booking.names[1:]:  # `Regrouping` matches the classes that gain or lose a member
        return False
    # Tuesday's lab is not Monday's lecture, but a lab at the lecture's hours is that class in another kind of room.
    return room_kind(row) == room_kind(booking) or have_same_hours(row, booking)
