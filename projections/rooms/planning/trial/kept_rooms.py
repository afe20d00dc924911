"""Give sections the rooms that their rows name."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from projections.rooms.commands import Amendment, Change, CorrectPlacements, Result
from projections.rooms.decisions.scratch_occupancy import FreeRooms
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.trial.amendment_batches import RowAmendment, amend_in_batches
from projections.rooms.planning.trial.dry_run import NO_CORRECTION, DryRun
from projections.rooms.policies.planned import planned_room
from projections.rooms.state.term import Term


class NamedRoomMove(NamedTuple):
    """The room that a booking is to get. `amendment` records it in the origin, or has only the booking's key.

    If the booking has `only_from`, it keeps its other rooms, to which some meetings were moved by hand.
    """

    request: ImportedRequest
    room: str
    amendment: Amendment
    only_from: str = ""


class RoomChanges(NamedTuple):
    """The corrections that move bookings, and the indexes of the rows that they concern."""

    corrections: Sequence[CorrectPlacements]
    moved: Sequence[int]


def is_suitable(room: str, request: ImportedRequest, term: Term, *, must_be_free: bool = False) -> bool:
    """Return whether a request for one room may have this one."""
    requirements, catalog = request.requirements, term.catalog
    rooms = term.free_at(requirements.times) if must_be_free else catalog.every
    rooms &= catalog.rooms_open_to(request.faculty_id)
    return planned_room(catalog, rooms, request.classrooms, request.labs, requirements, room) is not None


def change_rooms(dry_run: DryRun, term: Term, moves: Mapping[int, NamedRoomMove]) -> RoomChanges:
    """Move bookings to the rooms that their rows name. They move together, so that sections can swap their rooms.

    The same correction records the room in the origin, so a move that fails is tried again by the next import.
    """
    rows = dict[int, RowAmendment]()
    changes = dict[Amendment, list[Change]]()
    for index, (request, room, amendment, only_from) in moves.items():
        booking = dry_run.booking(*request.key)
        remaining = booking.meetings & date_scope(term.calendar, dry_run.since).times
        rooms = [each.id for each in booking.rooms_during(remaining)]
        rooms = [only_from] if only_from in rooms else rooms
        changes[amendment] = [Change(*request.key, old, room) for old in rooms if old != room]
        if request.is_spread:  # the named room seats everyone, so it replaces all the others
            replaced = [] if room in rooms else changes[amendment][:1]
            changes[amendment] = [each if each in replaced else each._replace(to="") for each in changes[amendment]]
        # A booking that is already in the room may still have to record it in its origin.
        needs_correction = changes[amendment] or amendment.origin
        if needs_correction and is_suitable(room, request._replace(fit=booking.requirements).as_listed(), term):
            rows[index] = RowAmendment(amendment, request.program, booking.requirements)

    # One blocked move would make the servers refuse all. Its section stays, which may block further ones.
    while blocked := _find_blocked_rows(dry_run, term, {index: changes[row.amendment] for index, row in rows.items()}):
        rows = {index: row for index, row in rows.items() if index not in blocked}

    def build_correction(batch: Sequence[Amendment]) -> CorrectPlacements:
        own_changes = tuple(change for amendment in batch for change in changes[amendment])
        amendments = tuple(amendment for amendment in batch if amendment.origin)
        return NO_CORRECTION._replace(changes=own_changes, amendments=amendments, exact=bool(amendments))

    def apply(batch: Sequence[Amendment]) -> Result | None:
        return dry_run.apply(term.name, build_correction(batch))

    result = amend_in_batches(list(rows.values()), apply)
    moved = [index for index, row in rows.items() if row.amendment not in result.refused]
    return RoomChanges([build_correction(batch) for batch in result.batches], moved)


def _find_blocked_rows(dry_run: DryRun, term: Term, changes: Mapping[int, Sequence[Change]]) -> set[int]:
    """Return the rows whose new rooms are taken even if all these rows leave their old ones."""
    free_rooms = FreeRooms(term)
    remaining_times = date_scope(term.calendar, dry_run.since).times
    catalog, moves = term.catalog, []
    for index, row_changes in changes.items():
        if not (row_changes and row_changes[0].to):
            continue
        key = row_changes[0].faculty_id, request_id_of(row_changes[0].transaction_id)
        new_room = catalog.bits[catalog.ids.index(row_changes[0].to or "")]
        requirements, placements = dry_run.state.placements(key)
        free_rooms.vacate(dry_run.state, key)
        for room, times, _ in placements:
            if any(change.to and change.room == catalog.ids[room] for change in row_changes):
                moves.append((index, new_room, times & remaining_times, requirements.times))
            else:
                free_rooms.take_during(catalog.bits[room], times, requirements.times)
    # A row that cannot move anyway must not win a room against another.
    if blocked := {index for index, rooms, times, hours in moves if rooms & ~free_rooms.free_during(times, hours)}:
        return blocked
    for index, rooms, times, hours in moves:
        if rooms & ~free_rooms.free_during(times, hours):
            blocked.add(index)
        else:
            free_rooms.take_during(rooms, times, hours)
    return blocked
