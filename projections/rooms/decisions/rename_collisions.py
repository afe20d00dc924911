"""Find the bookings that would collide because a rename makes two rooms of overlapping terms one room."""

from collections.abc import Mapping, Sequence

from projections.rooms.decisions.field_validation import truncate_reason
from projections.rooms.decisions.room_users import RoomUser, users_by_room
from projections.rooms.domain.catalog import Catalog, positions_in
from projections.rooms.domain.periods import NEVER, Times, union
from projections.rooms.domain.shared_rooms import translate_room_mask
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import WriteModel


def find_rename_collision(
    state: WriteModel, term: Term, renamed_rooms: Sequence[int], new_catalogs: Mapping[str, Catalog]
) -> str | None:
    """Return a reason if a room's new name makes it the same room as one that an overlapping term uses at its times.

    `new_catalogs` has the catalog of every term that the command changes, by the term's name.
    """
    if term.is_unused or not renamed_rooms:
        return None
    catalog = new_catalogs[term.name]
    for other in term.neighbors:
        assert term.calendar is not None and other.calendar is not None
        if other.is_unused:
            continue
        merged_rooms = _find_merged_rooms(term, other, catalog.mask(renamed_rooms), new_catalogs)
        users = users_by_room(state, term, term.calendar, sum({1 << room for room, _ in merged_rooms}))
        other_users = users_by_room(state, other, other.calendar, sum({1 << room for _, room in merged_rooms}))
        for room, other_room in merged_rooms:
            booked, closed = _booked_and_closed_times(users.get(room, ()))
            other_booked, other_closed = _booked_and_closed_times(other_users.get(other_room, ()))
            other_booked = other.calendar.convert_to_calendar(other_booked, term.calendar)
            other_closed = other.calendar.convert_to_calendar(other_closed, term.calendar)
            # Two closures do not collide.
            if times := (booked & (other_booked | other_closed)) | (closed & other_booked):
                day = term.calendar.occurrences(times)[0].day
                position = room if room in renamed_rooms else _joined_room_with(room, renamed_rooms, catalog)
                old_id, new_id = term.catalog.ids[position], catalog.ids[position]
                return truncate_reason(
                    f"cannot rename room {old_id} to {new_id}: term {other.name} also uses that on {day}"
                )
    return None


def _find_merged_rooms(
    term: Term, other: Term, rooms: int, new_catalogs: Mapping[str, Catalog]
) -> list[tuple[int, int]]:
    """Return the positions of the single rooms that two terms will share, but do not share yet.

    A room that both terms rename alike is not among them, so the usual rename never reads its bookings.
    """
    new_other_catalog = new_catalogs.get(other.name, other.catalog)
    merged_rooms = []
    for room in positions_in(rooms):
        shared_before = translate_room_mask(1 << room, term.catalog, other.catalog)
        shared_after = translate_room_mask(1 << room, new_catalogs[term.name], new_other_catalog)
        merged_rooms += [(room, other_room) for other_room in positions_in(shared_after & ~shared_before)]
    return merged_rooms


def _booked_and_closed_times(users: Sequence[RoomUser]) -> tuple[Times, Times]:
    booked = union(user.times for user in users if user.transaction)
    return booked, next((user.times for user in users if not user.transaction), NEVER)


def _joined_room_with(part: int, rooms: Sequence[int], catalog: Catalog) -> int:
    return next(room for room in rooms if catalog.bits[room] >> part & 1)
