"""Name the pending requests that block the rows of an import. Internal."""

from __future__ import annotations

from projections.rooms.commands import DENIED
from projections.rooms.decisions.blocking_requests import HeldRoom, PendingRequests, suitable_rooms
from projections.rooms.decisions.scratch_occupancy import FreeRooms
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.term_calendar import InvalidDates
from projections.rooms.planning.matching.list_comparison import Conflict
from projections.rooms.planning.preview_results import PreviewRow
from projections.rooms.planning.trial.dry_run import DryRun
from projections.rooms.state.term import Term


def add_held_rooms(dry_run: DryRun, term: Term, rows: list[PreviewRow]) -> None:
    """Set `held_room` in the rows, once the dry run has decided them all."""
    requests = PendingRequests(dry_run.state, term)
    if not requests:
        return
    free_rooms = FreeRooms(term)
    remaining_times = date_scope(term.calendar, dry_run.since).times
    for index, row in enumerate(rows):
        # Only the refusal of a change can tell the section's own meetings from other obstacles.
        held_room = HeldRoom.from_reason(row.result.reason)
        if held_room is None and (rooms := _missed_rooms(row, term)):
            try:
                hours = resolve_dates(row.wish.requirements, term.calendar).times
            except InvalidDates:
                continue
            held_room = requests.find_held_room(rooms, free_rooms, Times.of(hours) & remaining_times, hours)
        if held_room is not None:
            rows[index] = row._replace(held_room=held_room)


def _missed_rooms(row: PreviewRow, term: Term) -> int:
    """Return all suitable rooms if a row is denied, or the room that it names if it cannot have that one."""
    request, catalog = row.wish, term.catalog
    is_denied = row.result.status == DENIED
    is_displaced = request.keeps_room and not row.is_known and not row.former and row.planned != request.room
    if not (is_denied or is_displaced or row.conflict == Conflict.ROOM_UNAVAILABLE):
        return 0
    rooms = suitable_rooms(
        catalog,
        request.faculty_id,
        (request.as_sent() if is_denied else request).requirements,
        is_lab=bool(request.labs),
    )
    if is_denied:
        return rooms
    return rooms & (1 << catalog.ids.index(request.room)) if request.room in catalog.ids else 0
