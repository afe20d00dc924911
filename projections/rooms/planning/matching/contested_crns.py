"""Find the rows that a CRN (course registration number) and a name would pair with different bookings."""

from collections import defaultdict
from collections.abc import Hashable, Sequence

from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.pairing_pool import Item, PairingPool
from projections.rooms.planning.term_bookings import TermBooking


def find_contested_crns(
    pool: PairingPool, bookings: Sequence[TermBooking]
) -> list[tuple[list[ListRow], list[TermBooking]]]:
    """Return the open rows and bookings of each CRN, if one of their names also occurs with another CRN."""
    groups = pool.group_by_key(bookings, _crn_key)
    if not groups:
        return []
    crns_by_name = defaultdict[Hashable, set[Hashable]](set)
    items: list[Item] = [*pool.open_rows(), *pool.open_bookings(bookings)]
    for item in filter(_crn_key, items):
        crns_by_name[_name_key(item)].add(_crn_key(item))
    contested = []
    for rows, own_bookings in groups:
        items = [*rows, *own_bookings]
        if _is_one_class(rows, own_bookings) and any(len(crns_by_name[_name_key(item)]) > 1 for item in items):
            contested.append((rows, own_bookings))
    return contested


def _is_one_class(rows: Sequence[ListRow], bookings: Sequence[TermBooking]) -> bool:
    """Return False for a CRN that several sections share, such as `TBA`, and for a class with other members now.

    A booking records only the CRN of its first member, so `Regrouping` must see the rows of the others too.
    """
    new_names = {row.names for row in rows}
    old_names = {booking.names for booking in bookings}
    return len(new_names) == len(old_names) == 1 and rows[0].names[1:] == bookings[0].names[1:]


def _crn_key(item: Item) -> Hashable:
    has_crn = item.request.has_crn if isinstance(item, ListRow) else item.origin.row_id
    return (item.request.faculty_id, item.origin.row_id) if has_crn else None


def _name_key(item: Item) -> Hashable:
    return item.request.faculty_id, item.names[0]
