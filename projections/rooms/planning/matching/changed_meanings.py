"""Find the bookings that were made from a row while its values had other meanings.

A meaning can change everything by which a row is otherwise recognized: its name, times, weeks and kind of room. It can
also split a section's rows into several requests, or join them.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from hashlib import blake2b

from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.meeting_times import hours_overlap
from projections.rooms.domain.name_matching import name_key
from projections.rooms.domain.origin import MEANS_LAB, MEANS_TEXT
from projections.rooms.planning.matching.row_identity import Listed
from projections.rooms.planning.term_bookings import TermBooking


def source_key(faculty_id: int | None, name: str, *, is_short: bool) -> str:
    """Return what identifies a section's classes, or its exams, as they are read without meanings."""
    text = f"{faculty_id} {is_short} {name_key(name)}"
    return blake2b(text.encode(), digest_size=8).hexdigest()


def _source_keys(item: Listed) -> Sequence[str]:
    is_short = is_short_event(item.origin.times)
    return item.origin.sources or [source_key(item.request.faculty_id, name, is_short=is_short) for name in item.names]


def have_same_hours(row: Listed, booking: Listed) -> bool:
    return row.origin.times.hours == booking.origin.times.hours


def may_share_meetings(row: Listed, booking: Listed) -> bool:
    """Return whether the hours overlap, or may differ only because a value is or was read as other text."""
    if hours_overlap(row.origin.times.hours, booking.origin.times.hours):
        return True
    meanings = *row.origin.meanings, *booking.origin.meanings
    return MEANS_TEXT in meanings and (MEANS_LAB in meanings or row.request.room_counts == booking.request.room_counts)


def find_reinterpreted_groups[Row: Listed](
    rows: Sequence[Row], bookings: Sequence[TermBooking], are_related: Callable[[Listed, Listed], bool]
) -> Iterator[tuple[list[Row], list[TermBooking]]]:
    """Yield each group of related rows and bookings from the same source, if their meanings differ."""
    if not any(row.origin.meanings for row in rows) and not any(booking.origin.meanings for booking in bookings):
        return
    for group_rows, group_bookings in find_groups(rows, bookings, _source_keys, are_related):
        if {row.origin.meanings for row in group_rows} != {booking.origin.meanings for booking in group_bookings}:
            yield group_rows, group_bookings


def find_groups[Row: Listed](
    rows: Sequence[Row],
    bookings: Sequence[TermBooking],
    keys_of: Callable[[Listed], Sequence[str]],
    are_related: Callable[[Listed, Listed], bool],
) -> Iterator[tuple[list[Row], list[TermBooking]]]:
    """Yield each group of related rows and bookings that common keys connect."""
    bookings_by_source = defaultdict[str, list[TermBooking]](list)
    for booking in bookings:
        for key in keys_of(booking):
            bookings_by_source[key].append(booking)
    group_of: dict[TermBooking, tuple[list[Row], list[TermBooking]]] = {}
    for row in rows:
        group_rows = [row]
        group_bookings: list[TermBooking] = []
        group = group_rows, group_bookings
        for key in keys_of(row):
            for booking in bookings_by_source.get(key, ()):
                if group_of.get(booking) is not group and are_related(row, booking):
                    # The row connects the booking's group, if it has one, with its own.
                    earlier_rows, earlier_bookings = group_of.get(booking, ([], [booking]))
                    group_rows[:0] = earlier_rows
                    group_bookings += earlier_bookings
                    group_of.update(dict.fromkeys(earlier_bookings, group))
    yield from {id(group): group for group in group_of.values()}.values()
