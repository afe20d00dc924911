"""Find the meetings that lack a room or seats, and whether a person chose that.

An import seats the others once a room is free, although their rows are unchanged. That also completes the work of an
interrupted import.
"""

from collections.abc import Mapping
from typing import NamedTuple

from ops.services.imports.edit_history import is_by_import, is_edit
from ops.text.reasons import IMPORT_UNDONE
from projections.rooms.domain.periods import NEVER, Times, union
from projections.rooms.domain.placements import meetings_within, whole_meetings
from projections.rooms.history.booking import Booking, BookingStep
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.term_bookings import MeetingsByBooking, RoomSources
from projections.rooms.planning.trial.seating import meetings_to_seat


class UnseatedMeetings(NamedTuple):
    """The meetings that are `waiting` for a room or a larger one, and those whose room a person has `released`."""

    waiting: MeetingsByBooking
    released: MeetingsByBooking


def read_unseated_meetings(
    history: RequestHistory, term: str, room_sources: Mapping[int, RoomSources]
) -> UnseatedMeetings:
    waiting_by_key, released_by_key = {}, {}
    for booking in history.revised_bookings(term):
        if booking.state != CONFIRMED or not _may_lack_seats(booking):
            continue
        chosen_rooms = room_sources.get(booking.answered_seq, RoomSources()).by_hand
        roomless = booking.unplaced_times
        released = _released_times(booking) if roomless else NEVER
        if released:
            released_by_key[booking.key] = released
        if waiting := (roomless | _times_left_to_imports(booking, chosen_rooms)) - released:
            waiting_by_key[booking.key] = waiting
    return UnseatedMeetings(waiting_by_key, released_by_key)


def _may_lack_seats(booking: Booking) -> bool:
    """This quick test ignores dates. It spares most changed classes the exact one."""
    requirements = booking.requirements
    if requirements.headcount or booking.unplaced_times:
        return True
    highest = max((requirements.seats, *(seats for _, seats in requirements.earlier_seats)))
    rooms = booking.term.catalog.rooms
    return any(0 < rooms[room].seats < highest for room, _, _ in booking.placements)


def _released_times(booking: Booking) -> Times:
    """Return the meetings that have had no room since a person took it, from this booking or a predecessor."""
    released = union(map(_released_times, booking.replaced_bookings))
    was_edit = False
    for step in map(booking.step_at, booking.correction_seqs):
        # The rooms that a person booked all at once are undone like an import.
        if is_edit(step) or (was_edit and step.reason == IMPORT_UNDONE):
            placed_before = Times.of(step.before.hours) - step.before.unplaced_times
            released = (released | placed_before) & step.after.unplaced_times
        was_edit = is_edit(step)
    # A meeting that a list has given other hours since is another meeting.
    return meetings_within(booking.hours, released & booking.unplaced_times)


def _times_left_to_imports(booking: Booking, chosen_rooms: frozenset[int]) -> Times:
    """Return the meetings that an import had to seat, unless they were seated or a person has moved them since."""
    own_import_id = booking.step_at(booking.answered_seq).import_id
    waiting = NEVER
    for step in map(booking.step_at, booking.correction_seqs):
        if step.reason == IMPORT_UNDONE or not _may_lack_seats(step.after):
            waiting = NEVER
        elif is_by_import(step):
            waiting |= meetings_to_seat(step.before.to_state(), step.after.to_state())
            if step.import_id == own_import_id:  # a small room that it took over from a predecessor was chosen
                waiting -= union(map(step.after.times_in, chosen_rooms))
        elif is_edit(step):
            waiting -= _times_with_other_rooms(step)
    return whole_meetings(booking.hours, waiting)


def _times_with_other_rooms(step: BookingStep) -> Times:
    """Return the meetings that have gained or lost a room. Cancelled ones do not count."""
    before, after = step
    rooms = {room for room, _, _ in (*before.placements, *after.placements)}
    gained = union(after.times_in(room) - before.times_in(room) for room in rooms)
    lost = union(before.times_in(room) - after.times_in(room) for room in rooms)
    return (gained | lost) & Times.of(after.hours)
