"""Undo a correction, a release or a reinstatement."""

from functools import partial

from nodes.rooms.principals import Principal
from ops.services.bookings.attempts import Attempt
from ops.services.closures.undoing import plan_partial_undo, returns_to_closed_room
from ops.services.errors import Forbidden
from ops.services.plans import Actor, CommandPlan
from projections.rooms.commands import CorrectPlacements, Reinstate, Release
from projections.rooms.domain.moment import Moment
from projections.rooms.events import Corrected, Released
from projections.rooms.history.booking import DISMISSED, BookingStep
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.release_undo import (
    AlreadyUndone,
    inverse_of_reinstatement,
    inverse_of_release,
    release_step_at,
)
from projections.rooms.queries.undo import UndoRefused, inverse_of


def plan_undo(
    history: RequestHistory, actor: Actor, seq: int, attempt: Attempt, now: Moment | None
) -> CommandPlan[CorrectPlacements]:
    """Plan the undo of correction `seq`, except for meetings that ended by `now`. Raises UndoRefused or Forbidden."""
    role = role_for_undo(history, actor, seq)
    empty = attempt.empty_correction("", role, history.seq)
    lift_closure = partial(plan_partial_undo, history, actor, seq, attempt, whole_term=now is None)
    try:
        command = inverse_of(history, seq, attempt.id, empty.actor, empty.reason, now)
    except UndoRefused as refusal:
        if refusal.conflict is None or (plan := lift_closure()) is None:
            raise
        return plan
    if command.concerns_closures and returns_to_closed_room(history, command) and (plan := lift_closure()):
        return plan
    # A closure within another moves nothing, but may be the last to keep the other's meetings out of the room.
    if command.concerns_closures and not command.changes and (plan := lift_closure()) and plan.command.changes:
        return plan
    return CommandPlan(command._replace(read_seq=empty.read_seq), role)


def plan_release_undo(
    history: RequestHistory, actor: Actor, step: BookingStep, attempt: Attempt, now: Moment | None
) -> CommandPlan[Reinstate | Release]:
    """Like `plan_undo`, for the step of a release or a reinstatement."""
    role = role_for_undo(history, actor, step.seq)
    empty = attempt.empty_correction("", role, history.seq)
    is_release = step.kind == Released.__name__
    command: Reinstate | Release
    try:
        command = (inverse_of_release if is_release else inverse_of_reinstatement)(step, empty.actor, empty.reason, now)
    except AlreadyUndone:
        if not attempt.may_be_retry or bool(history.booking(step.after.row).ended_seq) == is_release:
            raise
        # The first attempt may have undone it. The primary changes nothing, and reports success.
        fields = step.after.transaction_id, step.after.faculty_id, empty.actor, empty.reason
        command = Reinstate(*fields, step.seq) if is_release else Release(*fields)
    if isinstance(command, Release):
        command = command._replace(read_seq=empty.read_seq)
    return CommandPlan(command, role)


def role_for_undo(history: RequestHistory, actor: Actor, seq: int) -> Principal:
    """Return the role in which to undo event `seq`. Raises Forbidden.

    A faculty may undo an event that changed only its own bookings, and closed or reopened no room.
    """
    if actor.is_key:
        return actor.roles[0]
    if (release := release_step_at(history, seq)) is not None:
        return actor.role_for([release.after.faculty_id])
    note = history.event_summary(seq) if 0 < seq <= history.seq else None
    if note is None or note.type != Corrected.__name__:
        raise Forbidden(f"event {seq} is not a correction or a release")
    faculty_ids = {step.after.faculty_id for step in history.steps_at(seq) if step.kind != DISMISSED}
    if not faculty_ids and "dismissed" in dict(note.body):
        raise Forbidden("a dismissal cannot be undone")
    changes_closures = history.terms[dict(note.body)["term"]].changes_closures(seq)
    return actor.operator_role() if changes_closures else actor.role_for(faculty_ids)
