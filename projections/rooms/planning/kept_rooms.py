"""Give sections the rooms that their rows name. Internal."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from projections.rooms.commands import Amendment, Change, CorrectPlacements, Result
from projections.rooms.decisions.scratch_occupancy import FreeRooms
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.periods import ALWAYS
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.planning.amendment_batches import RowAmendment, amend_in_batches
from projections.rooms.planning.dry_run import NO_CORRECTION, DryRun
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.list_comparison import RowComparison
from projections.rooms.planning.preview_results import PreviewRow
from projections.rooms.planning.row_changes import FACULTY, ROOM, ROOMS, TIMES
from projections.rooms.policies.planned import planned_room
from projections.rooms.state.term import Term


class RoomChanges(NamedTuple):
    """The corrections that move bookings, and the indexes of the rows that cannot have their new rooms."""

    corrections: Sequence[CorrectPlacements]
    refused: Sequence[int]


def is_suitable(room: str, request: ImportedRequest, term: Term, *, must_be_free: bool = False) -> bool:
    """Return whether a request for one room may have this one."""
    requirements, catalog = request.fit or ANY, term.catalog
    rooms = term.free_at(requirements.times) if must_be_free else catalog.every
    rooms &= catalog.rooms_open_to(request.faculty_id)
    return planned_room(catalog, rooms, request.classrooms, request.labs, requirements, room) is not None


def change_rooms(dry_run: DryRun, term: Term, comparisons: Mapping[int, RowComparison]) -> RoomChanges:
    """Move the bookings whose rows name new rooms. They move together, so that sections can swap their rooms.

    The same correction records the room in the origin, so a move that fails is tried again by the next import.
    """
    rows, changes, refused = dict[int, RowAmendment](), dict[Amendment, list[Change]](), []
    for index, comparison in comparisons.items():
        booking, amendment, room = comparison.booking, comparison.room_amendment, comparison.request.room
        assert booking is not None and amendment is not None
        outcome = dry_run.outcome(booking.request)
        assert outcome is not None
        if not is_suitable(room, booking.request._replace(fit=outcome.fit), term):
            refused.append(index)
            continue
        rooms = booking.with_outcome(outcome).rooms(term, dry_run.since)
        if booking.is_moved_by_hand and booking.origin.room in rooms:
            rooms = (booking.origin.room,)  # meetings that were moved to other rooms stay there
        changes[amendment] = [Change(*booking.request.key, old, room) for old in rooms if old != room]
        rows[index] = RowAmendment(amendment, booking.request.program, outcome.fit)

    # One blocked move would make the servers refuse all. Its section stays, which may block further ones.
    while blocked := _find_blocked_rows(dry_run, term, {index: changes[row.amendment] for index, row in rows.items()}):
        refused += blocked
        rows = {index: row for index, row in rows.items() if index not in blocked}

    def build_correction(batch: Sequence[Amendment]) -> CorrectPlacements:
        moves = tuple(change for amendment in batch for change in changes[amendment])
        return NO_CORRECTION._replace(changes=moves, amendments=tuple(batch), exact=True)

    def apply(batch: Sequence[Amendment]) -> Result | None:
        return dry_run.apply(term.name, build_correction(batch))

    result = amend_in_batches(list(rows.values()), apply)
    refused += [index for index, row in rows.items() if row.amendment in result.refused]
    return RoomChanges([build_correction(batch) for batch in result.batches], refused)


def move_replacement_to_kept_room(
    dry_run: DryRun, term: Term, row: PreviewRow, old: BookingState
) -> tuple[CorrectPlacements, ...]:
    """Move a new booking to the room that it should keep, which the booking that it replaced may have occupied.

    If only its faculty requires the new booking, each meeting returns to its former room. Return the corrections.
    """
    request, fields = row.wish, {change.field for change in row.changes}
    if sum(request.room_counts) != 1 or not fields:
        return ()
    targets = {request.room: ALWAYS} if request.keeps_room else {}
    if FACULTY in fields and fields.isdisjoint((ROOM, ROOMS, TIMES)):
        targets = {room.id: times for room, times in old.rooms_during(ALWAYS).items()}
    new, corrections = dry_run.booking(*request.key), []
    for target, times in targets.items():
        for room, common_times in new.rooms_during(times).items():
            if room.id != target and is_suitable(target, request._replace(fit=new.requirements), term):
                change = Change(*request.key, room.id, target)
                corrections.append(NO_CORRECTION._replace(changes=(change,), at=common_times.periods()))
    return tuple(correction for correction in corrections if dry_run.apply(term.name, correction) is None)


def _find_blocked_rows(dry_run: DryRun, term: Term, changes: Mapping[int, Sequence[Change]]) -> set[int]:
    """Return the rows whose new rooms are taken even if all these rows leave their old ones."""
    free_rooms, remaining_times = FreeRooms(term), date_scope(term.calendar, dry_run.since).times
    catalog, moves = term.catalog, []
    for index, row_changes in changes.items():
        if not row_changes:
            continue
        key = row_changes[0].faculty_id, request_id_of(row_changes[0].transaction_id)
        new_room = catalog.bits[catalog.ids.index(row_changes[0].to or "")]
        requirements, placements = dry_run.state.placements(key)
        free_rooms.vacate(dry_run.state, key)
        for room, times, _ in placements:
            if any(change.room == catalog.ids[room] for change in row_changes):
                moves.append((index, new_room, times & remaining_times, requirements.times))
            else:
                free_rooms.take_during(catalog.bits[room], times, requirements.times)
    blocked = set()
    for index, rooms, times, hours in moves:
        if rooms & ~free_rooms.free_during(times, hours):
            blocked.add(index)
        else:
            free_rooms.take_during(rooms, times, hours)
    return blocked
