"""Look up which rooms the rows of a term's bookings named."""

from collections import defaultdict
from collections.abc import Mapping

from ops.lists.list_options import BookedRooms
from projections.rooms.domain.origin import NOT_KEPT, Origin
from projections.rooms.domain.requirements import section_name
from projections.rooms.history.booking import Booking


def find_booked_rooms(
    origins: Mapping[Booking, Origin | None], renamed_rooms: Mapping[str, str]
) -> dict[tuple[int, str], list[BookedRooms]]:
    """Return `TermDetails.booked_rooms` for these requests."""
    rooms_by_section = defaultdict[tuple[int, str], list[BookedRooms]](list)
    for booking, stored_origin in origins.items():
        requirements = booking.requirements
        origin = stored_origin or Origin(requirements)
        if origin.room:
            rooms = BookedRooms(origin.times, named_room=renamed_rooms.get(origin.room, origin.room))
        elif len(requirements.wishes) > 1 and origin.rooms_kept != NOT_KEPT:
            preferences = frozenset(renamed_rooms.get(label, label) for label in requirements.wishes)
            rooms = BookedRooms(origin.times, preferences=preferences)
        else:
            continue
        names = origin.name or section_name(booking.program, requirements.group), *requirements.also
        faculty_ids = [faculty_id for faculty_id, _ in origin.members] or [booking.faculty_id] * len(names)
        for section in zip(faculty_ids, names, strict=False):
            rooms_by_section[section].append(rooms)
    return dict(rooms_by_section)
