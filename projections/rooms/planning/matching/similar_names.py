"""Pair a new row with a missing booking that has its faculty and times, and nearly its name.

Otherwise a corrected name would book its class twice. But `Macroeconomics` is just as near to `Microeconomics`, so
such a pair usually becomes a question.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Hashable, Sequence
from difflib import SequenceMatcher
from typing import Final

from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.questions import Question
from projections.rooms.planning.matching.answers import listed_values
from projections.rooms.planning.matching.comparison_results import Conflict
from projections.rooms.planning.matching.list_row import ListRow, is_same_activity
from projections.rooms.planning.matching.pairing_pool import Item, PairingPool
from projections.rooms.planning.matching.row_identity import LEVELS, RowIds
from projections.rooms.planning.term_bookings import TermBooking

_SIMILARITY_MIN: Final = 0.75
"""One wrong letter in four. A question costs little, so this is lower than for the typos that are applied."""

_NUMBER: Final = re.compile(r"\d[^\W_]*")
"""A number with the letters that follow it, because `BIO 140L` is not `BIO 140`."""


class SimilarNames:
    """`coming_meetings` returns an item's remaining meetings, because a list may omit those that are over."""

    def __init__(self, pool: PairingPool, ids: RowIds, coming_meetings: Callable[[Item], Hashable]) -> None:
        self._pool = pool
        self._ids = ids
        self._coming_meetings = coming_meetings

    def pair(self, bookings: Sequence[TermBooking]) -> None:
        """Pair the open rows with these active bookings, and mark those that found one."""
        pool = self._pool
        rows = pool.open_rows()
        bookings = pool.open_bookings(bookings)
        if not bookings:
            return
        # A section's parallel classes differ in their rooms or sizes.
        pool.pair_unambiguous_matches(bookings, lambda item: (self._key(item), item.origin.room), self._is_match)
        pool.pair_unambiguous_matches(bookings, lambda item: (self._key(item), item.origin.seats), self._is_match)
        pool.pair_unambiguous_matches(bookings, self._key, self._is_match)
        self._pair_cross_listed([booking for booking in pool.open_bookings(bookings) if booking.names[1:]])
        self._pair_asked_names(pool.open_bookings(bookings))
        for row in rows:
            row.has_similar_name = not row.is_unpaired

    def _pair_cross_listed(self, bookings: Sequence[TermBooking]) -> None:
        """Only a new request can rename several members. Their rows may be combined already, or still apart."""
        rows_by_key = defaultdict[Hashable, list[ListRow]](list)
        for row in self._pool.open_rows():
            rows_by_key[self._key(row)].append(row)
        for booking in bookings:
            successors = []
            for key in dict.fromkeys(self._key(booking, name) for name in booking.names):
                for row in rows_by_key.get(key, ()):
                    if self._may_pair(row, booking) and self._is_match(row, booking):
                        successors.append(row)
            self._pool.replace(successors, booking)

    def _pair_asked_names(self, bookings: Sequence[TermBooking]) -> None:
        """The rows that a booking's question names stay that booking's, even if they have other times now."""
        rows_by_name = defaultdict[tuple[int, str], list[ListRow]](list)
        for row in self._pool.open_rows():
            rows_by_name[row.request.faculty_id, listed_values(row).name].append(row)
        for booking in bookings:
            question = Question.of(booking.origin)
            if question is None or question.cause != Conflict.SIMILAR_NAME:
                continue
            rows = [row for each in question.listed for row in rows_by_name[booking.request.faculty_id, each.name]]
            rows = [row for row in rows if self._may_pair(row, booking)]
            if booking.names[1:]:
                self._pool.replace(rows, booking)
            elif rows:
                self._pool.pair(rows[0], booking)

    def _may_pair(self, row: ListRow, booking: TermBooking) -> bool:
        return row.is_unpaired and is_same_activity(row, booking) and self._pool.may_change(row, booking)

    def _key(self, item: Item, name: str = "") -> Hashable:
        times = self._coming_meetings(item) or item.origin.times
        return item.request.faculty_id, times, _levels(name or item.names[0])

    def _is_match(self, row: ListRow, booking: TermBooking) -> bool:
        if row.names == booking.names or not is_same_activity(row, booking):
            return False
        if self._ids.are_different_sections(row, booking) and not booking.names[1:]:  # a class has one member's id
            return False
        return any(_is_near(row.names[0], name) for name in booking.names)


def _levels(name: str) -> tuple[str, ...]:
    """Return the parts of a name in which one character makes another course."""
    name = normalize_name(name)
    return (*_NUMBER.findall(name), *LEVELS.findall(_NUMBER.sub("", name)))


def _is_near(name: str, other: str) -> bool:
    """Equal numbers are left out, or they would make `MATH 1010 01` resemble `CHEM 1010 01`."""
    words = _NUMBER.sub("", normalize_name(name)).strip()
    other_words = _NUMBER.sub("", normalize_name(other)).strip()
    return _levels(name) == _levels(other) and SequenceMatcher(None, words, other_words).ratio() >= _SIMILARITY_MIN
