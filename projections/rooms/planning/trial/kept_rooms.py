"""Give sections the rooms that their rows name. Internal."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from projections.rooms.commands import Amendment, Change, CorrectPlacements, Result
from projections.rooms.decisions.scratch_occupancy import FreeRooms
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.enrollments import meetings_by_enrollment
from projections.rooms.domain.periods import ALWAYS, NEVER, Times, union
from projections.rooms.domain.placements import whole_meetings
from projections.rooms.domain.predecessors import find_predecessors, successors_of
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.matching.row_changes import ROOMS
from projections.rooms.planning.preview_results import PreviewRow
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


def return_to_former_rooms(
    dry_run: DryRun, term: Term, row: PreviewRow, old_states: Sequence[BookingState], staying: Times = NEVER
) -> list[CorrectPlacements]:
    """Move a new booking to the room of one that it replaced, if that is free. Return the corrections.

    The meetings in `staying` keep their rooms.
    """
    new = dry_run.booking(*row.wish.key)
    if not _may_have_former_rooms(row, new):
        return []
    for old in old_states:
        targets = _former_rooms(old, new)
        # Meetings that had different rooms keep them. Otherwise new meetings follow the others.
        targets = dict.fromkeys(targets, ALWAYS) if len(targets) == 1 else targets
        if targets.keys() == new.rooms_during(new.meetings).keys() and not staying:
            break
        targets = {room: times - staying for room, times in targets.items()}
        if applied := _move_meetings(dry_run, term, row.wish, targets):
            return applied
    return []


def return_to_chosen_rooms(
    dry_run: DryRun, term: Term, row: PreviewRow, old_states: Sequence[BookingState], chosen: Collection[str]
) -> tuple[list[CorrectPlacements], Times]:
    """Give a new booking's meetings the `chosen` rooms that their predecessors had, if those are free.

    Return the corrections, and the times that are in such rooms afterwards.
    """
    new = dry_run.booking(*row.wish.key)
    if not (chosen and _may_have_former_rooms(row, new)):
        return [], NEVER
    coming = date_scope(term.calendar, dry_run.since).times
    targets: dict[Room, Times] = {}
    former_rooms: set[Room] = set()
    for old in old_states:
        _, predecessors = find_predecessors(old.requirements, new.requirements, new.calendar)
        for room, times in old.rooms_during(old.meetings & coming).items():
            former_rooms.add(room)
            if room.id in chosen:
                targets[room] = targets.get(room, NEVER) | (times & new.meetings) | successors_of(predecessors, times)
    corrections = []
    if len(former_rooms) == 1:  # the whole class was moved, so its new meetings follow if they can
        whole = dict.fromkeys(targets, ALWAYS)
        corrections = _move_meetings(dry_run, term, row.wish, whole)
        if dry_run.booking(*row.wish.key).rooms_during(new.meetings & coming).keys() == whole.keys():
            return corrections, ALWAYS
    corrections += _move_meetings(dry_run, term, row.wish, targets)
    moved = dry_run.booking(*row.wish.key)
    return corrections, union(moved.rooms_during(times).get(room, NEVER) for room, times in targets.items())


def _may_have_former_rooms(row: PreviewRow, new: BookingState) -> bool:
    request = row.wish
    is_timed_single_room = sum(request.room_counts) == 1 and bool(new.requirements.hours)
    has_new_room_counts = any(change.field == ROOMS for change in row.changes)
    is_spread = request.is_spread and len(new.placements) > 1
    return is_timed_single_room and not (has_new_room_counts or is_spread)


def _move_meetings(
    dry_run: DryRun, term: Term, request: ImportedRequest, targets: Mapping[Room, Times]
) -> list[CorrectPlacements]:
    """Move a booking's meetings to these rooms, where they suit. Return the corrections that are accepted."""
    new = dry_run.booking(*request.key)
    corrections = []
    for target, times in targets.items():
        for room, common_times in new.rooms_during(times).items():
            moving = common_times & _times_that_may_return(request, new, term, room, target)
            if room != target and moving:
                is_whole = len(targets) == 1 and moving == new.rooms_during(ALWAYS)[room]
                at = None if is_whole else whole_meetings(new.requirements.times, moving).periods()
                corrections.append(NO_CORRECTION._replace(changes=(Change(*request.key, room.id, target.id),), at=at))
    return [correction for correction in corrections if dry_run.apply(term.name, correction) is None]


def _former_rooms(old: BookingState, new: BookingState) -> dict[Room, Times]:
    """Return the rooms of an old booking, each with the meetings of the new one that had it."""
    if all(seats >= new.requirements.seats for _, seats in new.requirements.earlier_seats):
        return old.rooms_during(new.meetings & old.meetings)
    # Its room was chosen for its last enrollment, so its smaller meetings return even if their hours have changed.
    _, predecessors = find_predecessors(old.requirements, new.requirements, new.calendar)
    rooms = {}
    for room, times in old.rooms_during(old.meetings).items():
        if successors := successors_of(predecessors, times):
            rooms[room] = successors
    return rooms


def _times_that_may_return(request: ImportedRequest, new: BookingState, term: Term, room: Room, target: Room) -> Times:
    """Return the times at which `target` suits a new booking that is in `room`, given the enrollment of each date."""
    requirements = new.requirements
    suitable_times = NEVER
    for seats, times in meetings_by_enrollment(requirements, Times.of(requirements.times), term.calendar).items():
        # Meetings that lack seats anyway stay with the others, until a larger room is found for them.
        needed = min(seats, requirements.seats) if room.seats < seats else seats
        if is_suitable(target.id, request._replace(fit=requirements._replace(seats=needed)).as_listed(), term):
            suitable_times |= times
    return suitable_times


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
