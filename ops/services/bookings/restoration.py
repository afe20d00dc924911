"""Internal: restore a meeting in the rooms that it had. The servers know only the rooms of its other meetings."""

from __future__ import annotations

from datetime import date

from ops.services.bookings.booking_editor import BookingEditor
from projections.rooms.commands import CorrectPlacements
from projections.rooms.domain.headcount import seats_in
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.periods import Times
from projections.rooms.events import is_operator
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.policies.best_fit import rooms_suitable_for
from projections.rooms.queries.availability import Availability


def restore_in_former_room(
    history: RequestHistory, editor: BookingEditor, on: date, start: int | None = None, during: Hours = ()
) -> CorrectPlacements:
    """Return a restoration with the meeting's former rooms, if those are free. Otherwise the servers choose."""
    command = editor.restore_meeting(on, start, during)
    faculty_id, transaction_id = editor.key
    bookings = history.bookings_with_id(transaction_id, faculty_id)
    booking = next(each for each in bookings if each.term.name == command.term)
    times = editor.added_times(command)
    catalog = booking.term.catalog
    rooms = _find_former_rooms(booking, times) if booking.room_count == 1 or booking.headcount else []
    is_as_usual = [placement.room for placement in booking.placements] == rooms
    if not rooms or is_as_usual or seats_in(catalog, rooms) < booking.headcount:
        return command
    free_rooms = Availability.of(history, command.term).free_during(times)
    if not is_operator(command.actor):
        free_rooms &= catalog.rooms_open_to(faculty_id)
    if catalog.mask(rooms) & ~free_rooms:
        return command
    return editor.with_destination_room(command, *catalog.names(tuple(rooms)))


def _find_former_rooms(booking: Booking, times: Times) -> list[int]:
    """Return the last rooms of the meeting at `times`, unless later changes show that one no longer suits it."""
    catalog = booking.term.catalog
    left_rooms = set[int | None]()
    for step in reversed(booking.timeline()):
        if rooms := [room for room, room_times, _ in step.before.placements if not times - room_times]:
            old = rooms_suitable_for(catalog, step.before.requirements)
            new = rooms_suitable_for(catalog, booking.requirements)
            return [] if any(room in left_rooms or (old & ~new) >> room & 1 for room in rooms) else rooms
        if step.scope.overlaps(times):  # the meeting would have moved too
            left_rooms.update(move.room for move in step.moves)
    return []
