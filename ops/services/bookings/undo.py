"""Undo a correction."""

from nodes.rooms.principals import Principal
from ops.services.bookings.attempts import Attempt
from ops.services.errors import Forbidden
from ops.services.plans import Actor, CommandPlan
from projections.rooms.commands import CorrectPlacements
from projections.rooms.domain.moment import Moment
from projections.rooms.events import Corrected
from projections.rooms.history.booking import DISMISSED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.undo import inverse_of


def plan_undo(
    history: RequestHistory, actor: Actor, seq: int, attempt: Attempt, now: Moment | None
) -> CommandPlan[CorrectPlacements]:
    """Plan the undo of event `seq`, except for meetings that ended by `now`. Raises UndoRefused or Forbidden."""
    role = role_for_undo(history, actor, seq)
    empty = attempt.empty_correction("", role, history.seq)
    command = inverse_of(history, seq, attempt.id, empty.actor, empty.reason, now)
    return CommandPlan(command._replace(read_seq=empty.read_seq), role)


def role_for_undo(history: RequestHistory, actor: Actor, seq: int) -> Principal:
    """Return the role in which to undo event `seq`. Raises Forbidden.

    A faculty may undo a correction that changed only its own bookings, and closed or reopened no room.
    """
    if actor.is_key:
        return actor.roles[0]
    note = history.event_summary(seq) if 0 < seq <= history.seq else None
    if note is None or note.type != Corrected.__name__:
        raise Forbidden(f"event {seq} is not a correction")
    faculty_ids = {step.after.faculty_id for step in history.steps_at(seq) if step.kind != DISMISSED}
    if not faculty_ids and "dismissed" in dict(note.body):
        raise Forbidden("a dismissal cannot be undone")
    changes_closures = any(change.seq == seq for change in history.terms[dict(note.body)["term"]].closure_changes)
    return actor.operator_role() if changes_closures else actor.role_for(faculty_ids)
