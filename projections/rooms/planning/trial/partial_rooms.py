"""Describe the rows whose rooms do not serve all their meetings, once the import has been tried."""

from collections.abc import Mapping, Sequence
from itertools import chain

from projections.rooms.commands import DENIED
from projections.rooms.decisions.room_users import RoomUser, users_by_room, users_in_other_terms
from projections.rooms.decisions.scratch_occupancy import section_name
from projections.rooms.domain.catalog import positions_in
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.periods import NEVER, Times, union
from projections.rooms.domain.requested_dates import resolve_dates, span_on_date
from projections.rooms.domain.taken_dates import TakenDate
from projections.rooms.domain.term_calendar import InvalidDates, Occurrence
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.planning.preview_results import PreviewRow, RowsByIndex
from projections.rooms.planning.trial.dry_run import DryRun, requirements_to_send
from projections.rooms.planning.trial.taken_dates import best_nearly_free_room, room_of_meeting, usual_room_of
from projections.rooms.state.term import Term


def rows_with_partial_rooms(dry_run: DryRun, term: Term, rows: RowsByIndex) -> RowsByIndex:
    """Return the rows that get `usual_room`, `unplaced` or `taken_dates`."""
    if term.calendar is None:
        return {}
    updated, elsewhere = {}, {}
    for index, row in rows.items():
        is_booked = row.has_room and not row.is_refused and row.result.now is not None
        if not is_booked or (row.wish.faculty_id, request_id_of(row.wish.transaction_id)) not in term.split:
            continue
        booking = dry_run.booking(*row.wish.key)
        if not booking.requirements.hours:
            continue
        coming = _coming_meetings(dry_run, booking)
        times_by_room = {room.id: times for room, times in booking.rooms_during(coming).items()}
        row = row._replace(unplaced=booking.dated_times(coming - union(times_by_room.values())).occurrences())
        is_booked_around_dates = row.usual_room in times_by_room
        has_one_room = sum(row.wish.room_counts) == 1 and not row.request.is_spread
        if times_by_room and has_one_room and not is_booked_around_dates:
            row = row._replace(usual_room=usual_room_of(booking, coming))
            is_booked_around_dates = bool(row.unplaced) and _has_new_times(row)
        if is_booked_around_dates:
            elsewhere[index] = booking, booking.dated_times(coming - times_by_room[row.usual_room]).occurrences()
        updated[index] = row
    users = _users_of_rooms(dry_run, term, {updated[index].usual_room for index in elsewhere})
    for index, (booking, meetings) in elsewhere.items():
        row = updated[index]
        updated[index] = row._replace(taken_dates=_taken_dates(dry_run, booking, meetings, users[row.usual_room]))
    return updated


def _has_new_times(row: PreviewRow) -> bool:
    return row.is_amended and any(effect.requirements.times != effect.old_requirements.times for effect in row.effects)


def rows_with_nearly_free_rooms(dry_run: DryRun, term: Term, rows: RowsByIndex) -> RowsByIndex:
    """Return the rows that were denied earlier and are not tried again, although they would get a nearly free room."""
    updated = {}
    for index, row in rows.items():
        if not (row.is_known and row.result.status == DENIED and row.wish.fit and row.conflict is None):
            continue
        try:
            requirements = resolve_dates(
                requirements_to_send(row.wish.fit, dry_run.since) or row.wish.fit, term.calendar
            )
        except InvalidDates:
            continue
        if room := best_nearly_free_room(row.wish._replace(fit=requirements), term, dry_run):
            updated[index] = row._replace(nearly_free_room=room)
    return updated


def _coming_meetings(dry_run: DryRun, booking: BookingState) -> Times:
    """Return a booking's meetings that have not ended, however far back the import applies."""
    calendar, now = booking.calendar, dry_run.now
    assert calendar is not None
    today = date_scope(calendar, str(now.day), since_minute=now.minute)
    if now.day > calendar.last:
        return NEVER
    return booking.meetings & today.for_request(booking.requirements, calendar).times


def _users_of_rooms(dry_run: DryRun, term: Term, room_ids: set[str]) -> Mapping[str, Sequence[RoomUser]]:
    """Return the bookings and closures of each room, also in overlapping terms."""
    catalog, calendar = term.catalog, term.calendar
    assert calendar is not None
    parts_by_id = {room: catalog.bits[catalog.ids.index(room)] for room in room_ids}
    if not parts_by_id:
        return {}
    rooms = catalog.mask(map(catalog.ids.index, room_ids))
    own = users_by_room(dry_run.state, term, calendar, rooms)
    others = users_in_other_terms(dry_run.state, term, calendar, rooms=rooms)
    users = {}
    for room, parts in parts_by_id.items():
        users[room] = [user for part in positions_in(parts) for user in chain(own.get(part, ()), others.get(part, ()))]
    return users


def _taken_dates(
    dry_run: DryRun, booking: BookingState, meetings: Sequence[Occurrence], users: Sequence[RoomUser]
) -> list[TakenDate]:
    """Return those of the meetings for which a room has one of these users. Others were moved by hand."""
    assert booking.calendar is not None
    taken_dates = []
    for meeting in meetings:
        times = Times((span_on_date(*meeting, booking.calendar),))
        if user := next((user for user in users if times.overlaps(user.times)), None):
            occupant = section_name(dry_run.state, user.transaction) if user.transaction else ""
            taken_dates.append(TakenDate(meeting, room_of_meeting(booking, meeting), occupant))
    return taken_dates
