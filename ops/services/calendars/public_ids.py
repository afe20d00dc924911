"""Identify a booking in the UIDs of public calendars.

An id is a digest of the booking's first published name, hours and rooms. Bookings with the same digest are twins. A
twin continues the id of one that has lost all its meetings, and otherwise gets a suffix. The log decides this when the
twin appears, so neither later events nor the other classes of an address change an id.
"""

from collections.abc import Iterator, Sequence
from itertools import count
from typing import NamedTuple

from ops.services.calendars.calendar_sections import NO_ROOM, ChangeStamp, build_section_version, has_meetings
from ops.services.calendars.published_bookings import published_versions
from projections.rooms.domain.origin import short_digest
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory


class PublicId(NamedTuple):
    """`predecessors` are the other bookings that have had the id, each as it was when it lost its meetings."""

    text: str
    predecessors: Sequence[Booking]


def find_public_id(history: RequestHistory, booking: Booking) -> PublicId | None:
    """Return None for a booking that visitors have never seen, or whose id a later twin has taken."""
    if (first := _first_shown(history, booking)) is None:
        return None
    digest = _digest(first)
    twins = [booking]
    for other in history.candidates_by_name(booking.term.name, [first.name]):
        other_first = _first_shown(history, other) if other.row != booking.row and other.confirmed_seq else None
        if other_first is not None and other_first.hours == first.hours and _digest(other_first) == digest:
            twins.append(other.at(booking.seq))
    if len(twins) == 1:
        return PublicId(digest, ())

    ordinals: dict[int, int] = {}  # by row
    holders: dict[int, Booking] = {}  # by ordinal: the version in which its latest holder appeared or ended
    predecessors: dict[int, dict[int, Booking]] = {}  # by ordinal and row
    changes = [version for twin in twins for version in _appearances_and_ends(history, twin)]
    for version in sorted(changes, key=lambda version: (version.seq, has_meetings(version), version.number)):
        if has_meetings(version):
            taken = {ordinal for ordinal, holder in holders.items() if has_meetings(holder)}
            if version.row not in ordinals or ordinals[version.row] in taken:
                ordinals[version.row] = next(ordinal for ordinal in count(1) if ordinal not in taken)
        elif version.row != booking.row:
            predecessors.setdefault(ordinals[version.row], {})[version.row] = version
        holders[ordinals[version.row]] = version
    ordinal = ordinals[booking.row]
    if holders[ordinal].row != booking.row:
        return None
    text = digest if ordinal == 1 else f"{digest}-t{ordinal}"
    return PublicId(text, list(predecessors.get(ordinal, {}).values()))


def _first_shown(history: RequestHistory, booking: Booking) -> Booking | None:
    return next(filter(has_meetings, published_versions(history, booking)), None)


def _appearances_and_ends(history: RequestHistory, booking: Booking) -> Iterator[Booking]:
    """Yield the published versions in which a booking gained its first meetings, or lost all of them."""
    had_meetings = False
    for version in published_versions(history, booking):
        if has_meetings(version) != had_meetings:
            had_meetings = not had_meetings
            yield version


def _digest(first: Booking) -> str:
    """Subscribers' calendars already have these UIDs, so the formula must not change."""
    version = build_section_version(first, ChangeStamp(0, 0), first.term.catalog_at(first.seq))
    rooms = [room.id for room, _ in version.placements if room != NO_ROOM]
    name_digest = short_digest(f"{first.term.name} {version.summary}")
    return f"{name_digest}-{short_digest(f'{list(version.hours)} {rooms}')}"
