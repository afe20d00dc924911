"""Find out from the history why a booking has its rooms."""

from collections.abc import Mapping
from itertools import chain

from ops.services.imports.edit_history import is_by_import
from ops.text.reasons import IMPORT_UNDONE
from projections.rooms.domain.catalog import positions_in
from projections.rooms.domain.periods import ALWAYS, NEVER, Times, union
from projections.rooms.domain.questions import Question
from projections.rooms.domain.requested_dates import seats_during
from projections.rooms.history.booking import Booking, BookingStep
from projections.rooms.history.columns import CONFIRMED, RELEASED
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.matching.comparison_results import Conflict
from projections.rooms.planning.term_bookings import RoomSources
from projections.rooms.policies.base import PLANNED


def read_room_sources(history: RequestHistory, term: str) -> dict[int, RoomSources]:
    """Return the sources of the rooms of each booking that was corrected, or has taken over a chosen room.

    The key is the event that confirmed the booking.
    """
    closure_seqs = {change.seq for change in history.terms[term].closure_changes}
    revised = history.revised_bookings(term)
    sources = {booking.answered_seq: _trace_rooms(booking, closure_seqs) for booking in revised}
    # A replacement gets the rooms of its predecessor, and needs no correction if it was given them at once.
    moved = [booking for booking in revised if sources[booking.answered_seq].by_hand]
    while moved:
        successors = [booking for booking in history.successors_of(moved) if booking.confirmed_seq]
        moved = []
        for booking in successors:
            own = sources.get(booking.answered_seq) or _first_sources(booking)
            if inherited := _inherited_rooms(booking, sources) - own.by_hand:
                sources[booking.answered_seq] = own._replace(by_hand=own.by_hand | inherited)
                moved.append(booking)
    return sources


def read_requested_rooms(history: RequestHistory, term: str) -> dict[int, tuple[int, ...]]:
    """Return the rooms that a person asked for by name, by the event that confirmed the booking."""
    requested = {}
    for booking in history.bookings(term, (CONFIRMED, RELEASED)):
        attribution = history.attribution(booking.number)
        if attribution and attribution.import_id:  # a plan chose its room
            continue
        # Imports of early releases have no id. A booking that was made by hand for a denied row has room counts.
        origin = booking.at(0).origin
        is_imported = origin is not None and not origin.room_counts
        if booking.parameters.policy == PLANNED and not is_imported:
            requested[booking.answered_seq] = tuple(chain(*booking.proposed_rooms))
    return requested


def _inherited_rooms(booking: Booking, sources: Mapping[int, RoomSources]) -> frozenset[int]:
    """Return the rooms that were chosen by hand for a booking's predecessors, unless its row overrode that choice."""
    inherited = frozenset[int]()
    rooms = {room for room, _, _ in booking.placements}
    for predecessor in booking.replaced_bookings:
        chosen = sources.get(predecessor.answered_seq, RoomSources()).by_hand
        # A later import may have changed the named room. That is a conflict, and does not end the edit.
        has_same_named_room = _named_room(predecessor) == _named_room(booking.at(0))
        if has_same_named_room or not rooms <= chosen:
            inherited |= chosen
    return inherited - {_named_room(booking)}


def _trace_rooms(booking: Booking, closure_seqs: set[int]) -> RoomSources:
    sources = _first_sources(booking)
    undoable: list[tuple[BookingStep, RoomSources]] = []
    for step in map(booking.step_at, booking.correction_seqs):
        if step.before.placements == step.after.placements and _named_room(step.before) == _named_room(step.after):
            continue
        is_closure = step.seq in closure_seqs
        if undoable and not is_closure and _reverses(step, undoable[-1][0]):
            _, sources = undoable.pop()
            continue
        undoable.append((step, sources))
        if is_by_import(step):
            sources = _after_import(sources, step)
        elif is_closure:
            sources = _after_closure(sources, step)
        elif chosen := _destinations(step) - sources.imported:
            sources = sources._replace(by_hand=sources.by_hand | chosen, accepted_seats=step.after.requirements.seats)
    return sources


def _first_sources(booking: Booking) -> RoomSources:
    """A substitute for a closed room counts as it would if the room had closed after the import."""
    placements = booking.at(booking.number).placements
    rooms = frozenset(room for room, _, _ in placements)
    if not booking.completion_seq:
        return RoomSources(imported=rooms)
    planned_parts = positions_in(booking.term.catalog.mask(chain(*booking.proposed_rooms)))
    closures = booking.term.closures_at(booking.number)
    closed_times = union(closures.get(part, NEVER) for part in planned_parts)
    by_closure = frozenset(room for room, times, _ in placements if times.overlaps(closed_times))
    by_closure = by_closure.difference(*booking.proposed_rooms)
    return RoomSources(imported=rooms - by_closure, by_closure=by_closure)


def _reverses(step: BookingStep, earlier: BookingStep) -> bool:
    """Return whether a step undoes an earlier one. Moving a class back by hand after an import is a new choice."""
    may_undo = step.reason == IMPORT_UNDONE if is_by_import(earlier) else not is_by_import(step)
    has_same_rooms = _coming_times(step.after, step) == _coming_times(earlier.before, step)
    return may_undo and has_same_rooms and _named_room(step.after) == _named_room(earlier.before)


def _after_import(sources: RoomSources, step: BookingStep) -> RoomSources:
    old_rooms = frozenset(_coming_times(step.before, step))
    rooms = frozenset(_coming_times(step.after, step))
    given = rooms - old_rooms
    named_room = _named_room(step.after)
    is_outgrown = sources.is_outgrown
    if named_room != _named_room(step.before) or named_room in given:
        given |= rooms & {named_room}  # a row that names the room of a move by hand ends that edit
        is_outgrown = False
        question = Question.of(step.before.origin)
        # Someone has chosen the named room over the move by hand, and waits for it.
        if question is not None and question.overruled_cause and question.cause == Conflict.ROOM_UNAVAILABLE:
            sources = sources._replace(by_hand=frozenset())
    elif named_room is not None and named_room in old_rooms:
        seats = step.after.term.catalog_at(step.seq).rooms[named_room].seats
        requirements = step.after.requirements
        highest = seats_during(requirements, union(_coming_times(step.after, step).values()), step.after.calendar)
        is_outgrown = 0 < seats < max(requirements.seats, highest)
    imported = given | (sources.imported & rooms) if given else sources.imported
    return RoomSources(
        imported, sources.by_hand - given, sources.by_closure - given, is_outgrown, sources.accepted_seats
    )


def _after_closure(sources: RoomSources, step: BookingStep) -> RoomSources:
    rooms = _destinations(step) - sources.imported
    # A reopening returns meetings to the room that they had, however they got it.
    rooms -= step.after.term.closures_at(step.seq - 1).keys() & sources.by_hand
    # A move by hand whose meetings are over does not explain why the class is in that room again.
    entered = rooms.difference(_coming_times(step.before, step))
    return sources._replace(by_hand=sources.by_hand - entered, by_closure=sources.by_closure | rooms)


def _destinations(step: BookingStep) -> frozenset[int]:
    """Return the rooms that are new to a booking, or that took over meetings from its other rooms."""
    old = {room: times for room, times, _ in step.before.placements}
    placed = union(old.values())
    return frozenset(
        room for room, times, _ in step.after.placements if room not in old or placed.overlaps(times - old[room])
    )


def _coming_times(booking: Booking, step: BookingStep) -> dict[int, Times]:
    """Return a booking's times in each room, from the day of `step` on."""
    calendar = step.after.calendar
    coming = ALWAYS if calendar is None else calendar.days(booking.history.moment(step.seq).day)
    return {room: times & coming for room, times, _ in booking.placements if times.overlaps(coming)}


def _named_room(booking: Booking) -> int | None:
    name = dict(booking.requirements.origin).get("room")  # parsing the whole origin is slow
    return booking.term.position_of(name) if name else None
