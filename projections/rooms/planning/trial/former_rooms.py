"""Give a new booking the rooms of the bookings that it replaces."""

from collections.abc import Collection, Mapping, Sequence
from functools import partial

from projections.rooms.commands import Change, CorrectPlacements, PlacementChange
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.enrollments import meetings_by_enrollment
from projections.rooms.domain.meeting_times import spans_of
from projections.rooms.domain.periods import ALWAYS, NEVER, Times, union
from projections.rooms.domain.placements import meeting_periods, whole_meetings
from projections.rooms.domain.predecessors import find_predecessors, successors_of
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.matching.row_changes import ROOMS
from projections.rooms.planning.preview_results import PreviewRow
from projections.rooms.planning.trial.dry_run import NO_CORRECTION, DryRun
from projections.rooms.planning.trial.kept_rooms import is_suitable
from projections.rooms.state.term import Term


def restore_rooms(
    dry_run: DryRun,
    term: Term,
    row: PreviewRow,
    old_states: Sequence[BookingState],
    chosen: Collection[str],
    *,
    follows_named_room: bool,
) -> tuple[list[CorrectPlacements], Times]:
    """Return the corrections, and the times at which the booking then has the rooms that were `chosen` by hand.

    Its other meetings get their former rooms, unless they are in the named room and are meant to be.
    """
    corrections, staying = _return_to_chosen_rooms(dry_run, term, row, old_states, chosen)
    rooms = {room.id for room in dry_run.booking(*row.wish.key).rooms_during(ALWAYS - staying)}
    if rooms and not (row.wish.room in rooms and follows_named_room):
        # They follow a predecessor that was not moved, if there is one.
        ordered = sorted(old_states, key=lambda old: any(room.id in chosen for room in old.rooms_during(ALWAYS)))
        corrections += _return_to_former_rooms(dry_run, term, row, ordered, staying)
    return corrections, staying


def release_rooms(dry_run: DryRun, term: Term, request: ImportedRequest, times: Times) -> list[CorrectPlacements]:
    """Leave a new booking's meetings at these times without a room, and return the corrections."""
    new = dry_run.booking(*request.key)
    corrections = []
    for room, own_times in new.rooms_during(times & date_scope(term.calendar, dry_run.since).times).items():
        periods = meeting_periods(new.requirements.times, own_times)
        corrections.append(NO_CORRECTION._replace(changes=(Change(*request.key, room.id, ""),), at=periods))
    return [correction for correction in corrections if dry_run.apply(term.name, correction) is None]


def _return_to_former_rooms(
    dry_run: DryRun, term: Term, row: PreviewRow, old_states: Sequence[BookingState], staying: Times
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


def _return_to_chosen_rooms(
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
    # A room may have been chosen although it is too small. That holds until the class grows or gets other times.
    has_same_times = not (new.meetings & coming) - union(old.meetings for old in old_states)
    may_be_small = has_same_times and all(new.requirements.seats <= old.requirements.seats for old in old_states)
    move = partial(_move_meetings, dry_run, term, row.wish, may_be_small=may_be_small)
    corrections = []
    if len(former_rooms) == 1:  # the whole class was moved, so its new meetings follow if they can
        whole = dict.fromkeys(targets, ALWAYS)
        corrections = move(whole)
        if dry_run.booking(*row.wish.key).rooms_during(new.meetings & coming).keys() == whole.keys():
            return corrections, ALWAYS
    corrections += move(targets)
    corrections += _place_roomless_meetings(dry_run, term, row.wish, targets)
    for span in spans_of(new.requirements.times):  # another part of the section may have the room at some hours
        weekly_targets = {room: times & Times((span,)) for room, times in targets.items()}
        corrections += move(weekly_targets)
    moved = dry_run.booking(*row.wish.key)
    return corrections, union(moved.rooms_during(times).get(room, NEVER) for room, times in targets.items())


def _place_roomless_meetings(
    dry_run: DryRun, term: Term, request: ImportedRequest, targets: Mapping[Room, Times]
) -> list[CorrectPlacements]:
    """A new booking in a nearly free room has none on the dates on which its predecessor had that room."""
    new = dry_run.booking(*request.key)
    roomless = new.meetings - union(times for _, times, _ in new.placements)
    corrections = []
    for room, times in targets.items():
        if times.overlaps(roomless) and is_suitable(room.id, request, term):
            periods = meeting_periods(new.requirements.times, times & roomless)
            changes = tuple(PlacementChange(*request.key, "", room.id, *period) for period in periods)
            corrections.append(NO_CORRECTION._replace(changes=changes))
    return [correction for correction in corrections if dry_run.apply(term.name, correction) is None]


def _may_have_former_rooms(row: PreviewRow, new: BookingState) -> bool:
    request = row.wish
    is_timed_single_room = sum(request.room_counts) == 1 and bool(new.requirements.hours)
    has_new_room_counts = any(change.field == ROOMS for change in row.changes)
    is_spread = request.is_spread and len(new.placements) > 1
    return is_timed_single_room and not (has_new_room_counts or is_spread)


def _move_meetings(
    dry_run: DryRun, term: Term, request: ImportedRequest, targets: Mapping[Room, Times], *, may_be_small: bool = False
) -> list[CorrectPlacements]:
    """Move a booking's meetings to these rooms, where they suit. Return the corrections that are accepted."""
    new = dry_run.booking(*request.key)
    if may_be_small:
        new = new._replace(requirements=new.requirements._replace(seats=0, earlier_seats=()))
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
