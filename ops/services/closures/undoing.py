"""Undo a closure whose moves cannot all be reversed, or lie in other terms, by lifting only that closure."""

from datetime import date

from nodes.config.cluster import ClusterConfig
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.correct import TermCorrection, plan_correction
from ops.services.bookings.correction_scope import InvalidCorrection
from ops.services.closures.existing_closures import find_closures, find_met_closures
from ops.services.closures.lifting import ClosureChoice
from ops.services.closures.reopening import plan_reopening
from ops.services.closures.steps import StepPlan
from ops.services.days import DayRange
from ops.services.plans import Actor, CommandPlan, Note
from projections.rooms.commands import CorrectPlacements
from projections.rooms.domain.periods import ALWAYS
from projections.rooms.events import Corrected
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.closure_reversal import reverse_closures


def reopening_that_undoes(history: RequestHistory, seq: int, *, whole_term: bool) -> TermCorrection | None:
    """Return the reopening that lifts the closure of event `seq`, if that event did nothing else and is unchanged."""
    summary = history.event_summary(seq) if 0 < seq <= history.seq else None
    if summary is None or summary.type != Corrected.__name__:
        return None
    fields = dict(summary.body)
    term = history.terms[fields["term"]]
    if term.closed_seq is not None or not fields["closed"] or fields["reopened"] or fields.get("amended"):
        return None
    closures = [each for each in find_closures(history, term.name, term.catalog.ids, ALWAYS) if each.seq == seq]
    if not closures or reverse_closures(history, term, seq).conflict:
        return None
    return TermCorrection(
        term=term.name,
        days=DayRange(whole_term=whole_term),
        reopens=tuple(room for closure in closures for room in closure.rooms),
        lifts=ClosureChoice((seq,)),
        returns=True,
    )


def plan_partial_undo(
    history: RequestHistory, actor: Actor, seq: int, attempt: Attempt, *, whole_term: bool
) -> CommandPlan[CorrectPlacements] | None:
    """Lift the closure of event `seq`, and move back the meetings that can return. Returns None for other events."""
    if (reopening := reopening_that_undoes(history, seq, whole_term=whole_term)) is None:
        return None
    try:
        plan = plan_correction(history, actor, reopening, attempt)
    except InvalidCorrection:
        return None  # the closure is over
    return None if plan.problem else CommandPlan(plan.command, plan.role, (Note("closures.partly_undone", {}),))


def returns_to_closed_room(history: RequestHistory, undo: CorrectPlacements) -> bool:
    """Return whether an undo moves a section to a room that another term has closed on any date."""
    rooms = tuple(change.to for change in undo.changes if change.to)
    return any(closure.term != undo.term for closure in find_met_closures(history, undo._replace(reopens=rooms)))


def plan_undo_across_terms(
    history: RequestHistory, config: ClusterConfig, actor: Actor, reopening: TermCorrection, reason: str, today: date
) -> StepPlan | None:
    """Return the steps of `reopening_that_undoes` if it moves sections back in other terms. Raises Forbidden."""
    try:
        return plan_reopening(history, config, actor, reopening, reason, today)
    except InvalidCorrection:
        return None  # the closure is over
