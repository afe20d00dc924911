"""Give rooms to the meetings of a confirmed booking that have none."""

from ops.services.bookings.corrections import SectionKey, room_search
from projections.rooms.commands import CorrectPlacements, PlacementChange
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import Times
from projections.rooms.domain.placements import meeting_periods
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.availability import Availability
from projections.rooms.queries.unplaced_meetings import UnplacedMeetings


def changes_for_meetings(key: SectionKey, hours: Hours, times: Times, room_id: str | None) -> list[PlacementChange]:
    """Return the changes that give a room to some meetings without one. With None, the primary chooses it."""
    return [PlacementChange(*key, "", room_id, *period) for period in meeting_periods(hours, times)]


def plan_room_search(
    history: RequestHistory, base: CorrectPlacements, number: int, now: Moment, room_id: str = ""
) -> CorrectPlacements:
    """Return a `room_search` that uses this room, or else the booking's usual one, whenever that is free."""
    booking = history.booking_by_number(number)
    unplaced = UnplacedMeetings(booking, now, Availability.of(history, booking.term.name))
    if not room_id and unplaced.usual_room is not None:
        room_id = unplaced.usual_room.id
    if room_id not in booking.term.catalog.ids or not (free_times := unplaced.times_free_in(room_id)):
        return room_search(base, booking.key)
    changes = changes_for_meetings(booking.key, booking.hours, free_times, room_id)
    changes += changes_for_meetings(booking.key, booking.hours, unplaced.times - free_times, None)
    return base._replace(changes=tuple(changes), allow_unplaced=True)
