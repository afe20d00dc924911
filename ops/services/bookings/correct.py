"""Correct a term: move sections, close and reopen rooms, and amend bookings, all at once or not at all."""

from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import date
from typing import NamedTuple

from ops.services.bookings.attempts import Attempt
from ops.services.bookings.booking_editor import BookingEditor
from ops.services.bookings.class_links import check_class_link
from ops.services.bookings.correction_scope import CorrectionScope, InvalidCorrection
from ops.services.bookings.corrections import CorrectionBuilder
from ops.services.bookings.displaced_sections import moves_back_to_reopened_rooms
from ops.services.bookings.fields import BookingFields
from ops.services.bookings.restoration import restore_in_former_room
from ops.services.bookings.swaps import require_swap
from ops.services.closures.existing_closures import find_met_closures
from ops.services.closures.lifting import ClosureChoice, with_lifted_closures
from ops.services.days import DayRange
from ops.services.errors import Forbidden, InvalidInput
from ops.services.plans import Actor, CommandPlan, Note
from projections.rooms.commands import Amendment, Change, CorrectPlacements, PlacementChange
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.effects import current_booking


class RoomMove(NamedTuple):
    """Move a room's sections, or only those `meeting_at` some hours, `to` a room or to any that suits."""

    room: str
    to: str | None = None
    meeting_at: Hours = ()


def build_amendment(
    key: tuple[int, str], fields: BookingFields, first: date | None, last: date | None, *, cancels: bool
) -> Amendment:
    """Return the amendment that gives a booking new values or a new first or last day, or cancels its meetings."""
    first_day = str(first) if first else None
    last_day = str(last) if last else None
    return Amendment(*key, first=first_day, last=last_day, cancels=cancels, **fields.values)


@dataclass(kw_only=True)
class TermCorrection:
    """The corrections on `days`, at the weekly hours `during`. Raises InvalidInput.

    - `room_move` and `swap` apply to all sections in a room, and `changes` to one each
    - `swap_key`: the `Swap` that replaces the destination of `room_move`
    - `move`: find rooms for the sections in `closes` that have no change
    - `lifts`: which closures of `reopens` end
    - `returns`: move the sections that a closure displaced back to `reopens`
    - `restores`: the indexes of the amendments that restore the meeting of the day `on`, which must stand alone
    - `seq`: the event whose state the user saw, if not the last
    """

    term: str
    days: DayRange = field(default_factory=DayRange)
    during: Hours = ()
    room_move: RoomMove | None = None
    swap_key: str = ""
    swap: tuple[str, str] | None = None
    changes: tuple[PlacementChange, ...] = ()
    closes: tuple[str, ...] = ()
    move: bool = False
    reopens: tuple[str, ...] = ()
    lifts: ClosureChoice = field(default_factory=ClosureChoice)
    returns: bool = False
    amendments: tuple[Amendment, ...] = ()
    restores: tuple[int, ...] = ()
    allow_unplaced: bool = False
    seq: int | None = None

    def __post_init__(self) -> None:
        has_others = self.amendments[1:] or self.changes or self.closes or self.reopens
        for index, amendment in enumerate(self.amendments):
            has_values = amendment.values or amendment.cancels
            if index in self.restores and (self.days.on is None or has_values or has_others):
                raise InvalidInput(f"amendments[{index}].restore", "invalid_input.restore")
            if index not in self.restores and not has_values:
                raise InvalidInput(f"amendments[{index}]", "invalid_input.empty_amendment")
        if self.move and not self.closes:
            raise InvalidInput("move", "invalid_input.move_without_closure")
        if self.lifts.seqs and self.lifts.is_all:
            raise InvalidInput("closures", "invalid_input.some_and_all_closures")
        if any(self.lifts) and not self.reopens:
            raise InvalidInput("reopens", "invalid_input.closures_without_rooms")
        if self.during and not self.restores and not all(each.may_be_limited_to_hours for each in self.amendments):
            raise InvalidInput("amendments", "invalid_input.during_with_values")


def plan_correction(
    history: RequestHistory, actor: Actor, correction: TermCorrection, attempt: Attempt
) -> CommandPlan[CorrectPlacements]:
    """Plan a correction. Raises InvalidInput or Forbidden.

    A faculty may amend, move and swap its own bookings. Closures and explicit `changes` need an operator.
    """
    if correction.closes or correction.reopens or correction.changes:
        actor.operator_role()
    elif not (correction.room_move or correction.swap):
        actor.role_for([amendment.faculty_id for amendment in correction.amendments])
    for amendment in correction.amendments:
        check_class_link(history, actor, correction.term, amendment.details)
    empty = attempt.empty_correction(correction.term, "", history.seq)
    command, problem = attempt.build(empty, correction.days, lambda: _build_command(history, actor, empty, correction))
    role = actor.role_for([each.faculty_id for each in (*command.changes, *correction.amendments)])
    if problem is not None and correction.amendments:  # raise a problem that no earlier amendment can have caused
        plan_correction(history, Actor.with_key(role), replace(correction, amendments=()), Attempt())
    notes = () if problem else _notes_on_pending_requests(history, actor, empty, correction)
    return CommandPlan(command._replace(actor=str(role)), role, notes, problem)


def _notes_on_pending_requests(
    history: RequestHistory, actor: Actor, empty: CorrectPlacements, correction: TermCorrection
) -> tuple[Note, ...]:
    """Name the requests that a move or swap leaves in their rooms, so that nobody approves them there by mistake."""
    move = correction.room_move
    rooms = (move.room,) if move else correction.swap
    if not rooms or not history.pending_request_count:
        return ()
    builder = CorrectionBuilder(history, empty, CorrectionScope.of(correction.days, correction.during), correction.seq)
    notes = []
    for request in builder.pending_requests(rooms, move.meeting_at if move else ()):
        with suppress(Forbidden):  # another faculty's request is not the actor's to read or answer
            actor.role_for([request.faculty_id])
            values = {"name": request.name, "room": ", ".join(request.proposed_room_ids), "id": request.transaction_id}
            notes.append(Note("amend.request_stays", values))
    return tuple(notes)


def _build_command(
    history: RequestHistory, actor: Actor, empty: CorrectPlacements, correction: TermCorrection
) -> CorrectPlacements:
    scope = CorrectionScope.of(correction.days, correction.during)
    builder = CorrectionBuilder(history, empty, scope, correction.seq)
    changes: list[Change | PlacementChange] = []
    if correction.room_move and correction.swap_key:
        occupants = builder.occupants([correction.room_move.room], correction.room_move.meeting_at)
        changes += require_swap(builder.swaps_for(actor, occupants), correction.swap_key).changes
    elif correction.room_move:
        changes += builder.move(*correction.room_move).changes
    if correction.swap:
        changes += builder.swap(*correction.swap).changes
    for change in correction.changes:
        room = builder.canonical_room_name(change.room)
        to = change.to and builder.canonical_room_name(change.to)
        changes.append(change._replace(room=room, to=to).as_simple_change())
    named_rooms = {(change.faculty_id, change.transaction_id, change.room) for change in changes}
    closing = builder.close(correction.closes, move=correction.move)
    changes += [
        move for move in closing.changes if (move.faculty_id, move.transaction_id, move.room) not in named_rooms
    ]
    command = scope.apply_to_command(empty, builder.calendar, amends=bool(correction.amendments))._replace(
        closes=closing.closes,
        reopens=builder.reopen(correction.reopens).reopens,
        changes=tuple(changes),
        amendments=correction.amendments,
        allow_unplaced=correction.allow_unplaced,
    )
    if correction.reopens:
        lifted, kept = correction.lifts.divide_in_term(find_met_closures(history, command), command.term)
        command = with_lifted_closures(history, command, lifted, kept)
        if correction.returns:
            changes += moves_back_to_reopened_rooms(builder, correction.reopens, kept)
            command = command._replace(changes=tuple(changes))
    amendments = []
    for amendment in correction.amendments:
        term, booking = current_booking(history, amendment.faculty_id, amendment.transaction_id) or ("", None)
        if booking is None or term != command.term:
            if correction.restores:
                raise InvalidCorrection("not_cancelled", {"section": amendment.transaction_id})
            amendments.append(amendment)  # the servers refuse it
        elif correction.restores and (day := correction.days.on):
            editor = BookingEditor(booking, command._replace(at=None))
            return restore_in_former_room(history, editor, day, during=scope.hours).command
        else:
            amendments.append(BookingEditor(booking, command).validate_amendment(amendment, scope))
    return command._replace(amendments=tuple(amendments))
