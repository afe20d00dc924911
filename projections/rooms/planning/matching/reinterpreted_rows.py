"""Pair the rows that differ from their bookings because the user has changed how the file is read.

With `--value Type:LAB=lab`, a row that asked for a classroom asks for a lab. With `--column`, the row that was booked
as `Biology` may now be named `BIOL 1400`.
"""

from collections.abc import Sequence
from itertools import chain
from operator import attrgetter

from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.name_matching import name_key
from projections.rooms.planning.matching.changed_meanings import (
    find_groups,
    find_reinterpreted_groups,
    have_same_hours,
    may_share_meetings,
    source_key,
)
from projections.rooms.planning.matching.list_row import ListRow, room_kind
from projections.rooms.planning.matching.pairing_pool import PairingPool
from projections.rooms.planning.matching.row_identity import Listed
from projections.rooms.planning.matching.unstated_fields import kept_values
from projections.rooms.planning.term_bookings import TermBooking


def pair_reinterpreted(pool: PairingPool, bookings: Sequence[TermBooking]) -> None:
    """Pair rows with the bookings that were made from them under other roles of columns, or meanings of values."""
    _pair_under_earlier_names(pool, bookings)
    for test in (have_same_hours, may_share_meetings):
        for rows, group in find_reinterpreted_groups(pool.open_rows(), pool.open_bookings(bookings), test):
            _pair_group(pool, rows, group)


def pair_reinterpreted_at_other_hours(pool: PairingPool, bookings: Sequence[TermBooking]) -> None:
    """Pair the rows whose hours and meanings have both changed."""
    # A separate file of labs must not take over the lectures, so the list needs other rows like the booking's.
    listed_meanings = {booking.origin.meanings for booking in pool.paired}
    unpaired = [each for each in pool.open_bookings(bookings) if each.origin.meanings in listed_meanings]
    for rows, group in find_reinterpreted_groups(pool.open_rows(), unpaired, lambda _row, _booking: True):
        _pair_group(pool, rows, group)


def _pair_under_earlier_names(pool: PairingPool, bookings: Sequence[TermBooking]) -> None:
    """Several rows may have had one name, so the tests go from the closest resemblance to the weakest."""
    if not any(row.request.former_keys for row in pool.open_rows()):
        return
    for test in (_have_same_demand, have_same_hours, may_share_meetings, _have_same_room_counts):
        for rows, group in find_groups(pool.open_rows(), pool.open_bookings(bookings), _earlier_name_keys, test):
            is_cross_listed = any(item.names[1:] for item in chain[Listed](rows, group))
            if is_cross_listed:
                if test is not _have_same_demand:  # members differ in size, so this test finds only some of them
                    _pair_renamed_classes(pool, rows, group)
            elif len(rows) == len(group) or test in (_have_same_demand, have_same_hours):
                for row, booking in zip(rows, group, strict=False):
                    _pair_group(pool, [row], [booking])
            else:  # the new roles divide or combine sections
                _pair_group(pool, rows, group)


def _pair_renamed_classes(pool: PairingPool, rows: Sequence[ListRow], bookings: Sequence[TermBooking]) -> None:
    """Replace cross-listed classes, because an amendment can rename only their first section."""
    names = {name_key(name) for row in rows for _, name in row.request.former_keys}
    for booking in bookings:
        if not booking.is_active:
            for row in rows:
                pool.pair(row, booking)
        elif names.issuperset(map(name_key, booking.names)):
            pool.replace(rows, booking)
        else:  # releasing it would cost a section that the list does not mention its room
            pool.mark_unclear(rows, [booking])


def _pair_group(pool: PairingPool, rows: Sequence[ListRow], bookings: Sequence[TermBooking]) -> None:
    """Let rows amend or replace the bookings that were made from the same lines of the file."""
    heir = _find_heir(rows, bookings[0]) if len(bookings) == 1 else None
    if heir is not None:
        if pool.may_change(heir, bookings[0]):
            pool.pair(heir, bookings[0])
        return
    active = [booking for booking in bookings if booking.is_active]
    kept = {item for booking in active for item in kept_values(rows[0], booking).items()}
    if len(kept) > len(dict(kept)):
        # A field has two values. One request cannot keep, say, both a lecture's classroom and a lab.
        pool.mark_unclear(rows, active)
        return
    names = {name for row in rows for name in row.names}
    for booking in active:
        # A cross-listed class keeps its room while the list omits one of its sections.
        if len(booking.names) == 1 or names.issuperset(booking.names):
            pool.replace(rows, booking)


def _find_heir(rows: Sequence[ListRow], booking: TermBooking) -> ListRow | None:
    """Return the row that keeps a booking. If a class becomes a lecture and a lab, the lecture keeps the classroom."""
    if any(len(row.names) != len(booking.names) for row in rows):
        return None
    if len(rows) == 1:
        return rows[0]
    if booking.outcome.fit.hours != booking.origin.times.hours:  # hours that were changed by hand cannot be divided
        return None
    return next((row for row in rows if room_kind(row) == room_kind(booking)), None)


def _earlier_name_keys(item: Listed) -> list[str]:
    """Return the keys of a booking's names, or of the names that a row no longer has."""
    keys = [(item.request.faculty_id, name) for name in item.names]
    if isinstance(item, ListRow):
        own_keys = {*keys, *zip((faculty_id for faculty_id, _ in item.origin.members), item.names, strict=False)}
        keys = [key for key in item.request.former_keys if key not in own_keys]
    return [source_key(*key, is_short=is_short_event(item.origin.times)) for key in keys]


def _have_same_room_counts(row: Listed, booking: Listed) -> bool:
    return row.request.room_counts == booking.request.room_counts


def _have_same_demand(row: Listed, booking: Listed) -> bool:
    demand = attrgetter("origin.times", "origin.seats", "origin.row_id", "origin.room", "request.room_counts")
    return demand(row) == demand(booking)
