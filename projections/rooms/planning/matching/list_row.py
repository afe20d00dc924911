"""A row of a list while it is being matched with bookings."""

from collections.abc import Hashable, Sequence
from dataclasses import dataclass

from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.origin import Origin
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.term_bookings import TermBooking


@dataclass(slots=True, eq=False)
class ListRow:
    """A row with meeting times, its values, and what `RowPairing` found for it.

    - `booking`: the booking that it stands for. If that is a cross-listed class, `classmates` are all its rows
    - `former`: the bookings that only a new request can replace, because they are divided or combined differently
    - `candidates`: the bookings of which it is unclear whether the row stands for one
    - `misread_as`: the request, under a shorter name, with which an earlier release gave it no room of its own
    - `has_similar_name`: only a person can tell whether it is its booking under a corrected name, or another class
    - `leaving`: the faculty id and name of each member to remove from its cross-listed class
    - `counts_as_short`: set by `RowKinds` if the booking that it continues, or its list, decides instead of its length
    """

    index: int
    request: ImportedRequest
    names: tuple[str, ...]
    origin: Origin
    booking: TermBooking | None = None
    classmates: Sequence[ListRow] = ()
    former: Sequence[TermBooking] = ()
    candidates: Sequence[TermBooking] = ()
    misread_as: TermBooking | None = None
    has_similar_name: bool = False
    leaving: Sequence[tuple[int, str]] = ()
    counts_as_short: bool | None = None

    @property
    def is_short(self) -> bool:
        """Whether it is paired with exams and other short events, and not with classes."""
        return is_short_event(self.origin.times) if self.counts_as_short is None else self.counts_as_short

    @property
    def is_unpaired(self) -> bool:
        return self.booking is None and not self.former and not self.candidates


def section_key(item: ListRow | TermBooking) -> Hashable:
    """Return an item's faculty id, its names, and whether it is a short event. A renamed row has a new key."""
    return item.request.faculty_id, item.names, item.is_short


def room_kind(item: ListRow | TermBooking) -> Hashable:
    counts = item.request.room_counts if isinstance(item, ListRow) else item.room_counts
    return tuple(count > 0 for count in counts)


def is_same_activity(row: ListRow, booking: TermBooking) -> bool:
    return row.is_short == booking.is_short
