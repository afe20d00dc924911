"""Find the rows that a CRN (course registration number) and a name would pair with different bookings."""

from collections import defaultdict
from collections.abc import Hashable, Sequence
from typing import NamedTuple

from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.pairing_pool import Item, PairingPool
from projections.rooms.planning.term_bookings import TermBooking


class RenumberedMember(NamedTuple):
    """A section of a booking, and the row that has its CRN. The positions are indexes into their names."""

    booking: TermBooking
    position: int
    row: ListRow
    row_position: int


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


def find_renumbered_members(rows: Sequence[ListRow], bookings: Sequence[TermBooking]) -> list[RenumberedMember]:
    """Return the sections that are or become cross-listed, and whose CRN now has another number in their course."""
    rows_by_crn = defaultdict[str, list[tuple[ListRow, int]]](list)
    for row in rows:
        for position in range(len(row.names)) if row.request.has_crn else ():
            rows_by_crn[row.origin.id_of_member(position)].append((row, position))
    rows_by_crn.pop("", None)
    renumbered = []
    for booking in bookings if rows_by_crn else ():
        for position, old_name in enumerate(booking.names):
            matches = rows_by_crn.get(booking.origin.id_of_member(position), [])
            # A CRN that several sections share, such as `TBA`, identifies none.
            if len({row.names[index] for row, index in matches}) != 1:
                continue
            for row, index in matches:
                is_cross_listed = len(booking.names) > 1 or len(row.names) > 1
                if is_cross_listed and _is_other_section_of_course(row.names[index], old_name):
                    renumbered.append(RenumberedMember(booking, position, row, index))
    return renumbered


def _is_other_section_of_course(name: str, other: str) -> bool:
    return name != other and name.rpartition(" ")[0] == other.rpartition(" ")[0] != ""


def _is_one_class(rows: Sequence[ListRow], bookings: Sequence[TermBooking]) -> bool:
    """Return False for a CRN that several sections share, such as `TBA`, and for a class with other members now.

    `Regrouping` must see the rows of all its members, and gets their new names from `find_renumbered_members`.
    """
    new_names = {row.names for row in rows}
    old_names = {booking.names for booking in bookings}
    return len(new_names) == len(old_names) == 1 and rows[0].names[1:] == bookings[0].names[1:]


def _crn_key(item: Item) -> Hashable:
    has_crn = item.request.has_crn if isinstance(item, ListRow) else item.origin.row_id
    return (item.request.faculty_id, item.origin.row_id) if has_crn else None


def _name_key(item: Item) -> Hashable:
    return item.request.faculty_id, item.names[0]
