"""Apply the changes of rows that find a room for all but a few of their meetings."""

from collections.abc import Sequence
from itertools import chain

from projections.rooms.commands import Amendment, CorrectPlacements, PlacementChange
from projections.rooms.decisions.corrections import meetings_left_without_room
from projections.rooms.decisions.scratch_occupancy import FreeRooms
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.periods import Times, union
from projections.rooms.domain.placements import meeting_periods
from projections.rooms.domain.taken_dates import is_nearly_free, meetings_by_weekly_time
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.planning.trial.dry_run import NO_CORRECTION, DryRun
from projections.rooms.planning.trial.kept_rooms import NamedRoomMove, is_suitable
from projections.rooms.planning.trial.taken_dates import may_be_booked_around_dates
from projections.rooms.state.term import Term


def amend_around_dates(dry_run: DryRun, term: Term, amendments: Sequence[Amendment]) -> CorrectPlacements | None:
    """Apply those of the amendments that leave only a few meetings without a room. Return the correction, if any.

    They are applied together, so that sections can exchange their times.
    """
    while amendments:
        trial = NO_CORRECTION._replace(amendments=tuple(amendments), actor="operator:preview", since=dry_run.since)
        unplaced = meetings_left_without_room(dry_run.state, term, trial)
        if not unplaced:
            return None
        allowed = []
        for amendment in amendments:
            meetings = unplaced.get((amendment.faculty_id, request_id_of(amendment.transaction_id)), ())
            if meetings is not None:
                allowed.append(amendment._replace(unplaced=meetings))
        if len(allowed) == len(amendments):
            correction = NO_CORRECTION._replace(amendments=tuple(allowed))
            return correction if dry_run.apply(term.name, correction) is None else None
        # The others keep their old times, and so may take rooms from these.
        amendments = [amendment._replace(unplaced=()) for amendment in allowed]
    return None


def move_where_free(dry_run: DryRun, term: Term, move: NamedRoomMove, released: Times) -> CorrectPlacements | None:
    """Give a nearly free named room to each coming meeting for which it is free. Return the correction, if any.

    The same correction records the room in the origin, as in `change_rooms`. The `released` meetings get no room.
    """
    booking = dry_run.booking(*move.request.key)
    request = move.request._replace(fit=booking.requirements)
    if not may_be_booked_around_dates(request, term) or not is_suitable(move.room, request, term):
        return None
    assert term.calendar is not None
    coming = booking.meetings & date_scope(term.calendar, dry_run.since).times
    times_by_room = {room.id: times for room, times in booking.rooms_during(coming).items()}
    times_by_room[""] = coming - union(times_by_room.values()) - released
    if move.only_from in times_by_room.keys() - {""}:
        times_by_room = {move.only_from: times_by_room[move.only_from]}
    times_by_room.pop(move.room, None)
    if not any(times_by_room.values()):
        return None
    meetings = meetings_by_weekly_time(booking.requirements.times, term.calendar, coming)
    taken = _times_taken_by_others(dry_run, term, booking, move.room, meetings)
    if not is_nearly_free(meetings, taken):
        return None
    changes = []
    for room, times in times_by_room.items():
        for period in meeting_periods(booking.requirements.times, times - taken):
            changes.append(PlacementChange(*request.key, room, move.room, *period))
    amendments = (move.amendment,) if move.amendment.origin else ()
    correction = NO_CORRECTION._replace(changes=tuple(changes), amendments=amendments, exact=bool(amendments))
    return correction if changes and dry_run.apply(term.name, correction) is None else None


def _times_taken_by_others(
    dry_run: DryRun, term: Term, booking: BookingState, room: str, meetings: Sequence[Sequence[Times]]
) -> Times:
    """Return the meetings for which a room is taken. The booking's own rooms may be parts of it."""
    free_rooms = FreeRooms(term)
    free_rooms.vacate(dry_run.state, (booking.faculty_id, request_id_of(booking.transaction_id)))
    parts = term.catalog.bits[term.catalog.ids.index(room)]
    hours = booking.requirements.times
    return union(each for each in chain.from_iterable(meetings) if parts & ~free_rooms.free_during(each, hours))
