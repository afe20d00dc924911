"""The steps of a closure or a reopening across terms, and their dry run."""

from collections.abc import Sequence
from typing import NamedTuple
from uuid import uuid4

from es.replication.fold import Fold
from nodes.rooms.clients.operator_client import correction_request
from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import PlacementsRequest
from nodes.rooms.wire.request_types import REQUEST_TYPES
from ops.services.bookings.correction_effects import (
    DryRunResult,
    apply_command,
    apply_events,
    dry_run,
    require_previewed_outcome,
    rooms_machine,
)
from ops.services.closures.existing_closures import ExistingClosure
from ops.services.terms.years import OpeningRequest
from ops.text.corrections import correction_times
from projections.rooms import events
from projections.rooms.commands import CorrectPlacements, Result
from projections.rooms.decisions.reserve import term_opening_events
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.event_encoding import correction_event, event_of
from projections.rooms.state.term import Term


class OpeningStep(NamedTuple):
    """Open a year."""

    calendar: TermCalendar
    requests: Sequence[OpeningRequest]


class CorrectionStep(NamedTuple):
    """Correct one term. A dry run adds `result`, and makes the command name every room.

    `moves_back` means that its sections return to reopened rooms. `lifted_closures` are those that it reopens.
    """

    calendar: TermCalendar
    command: CorrectPlacements
    result: DryRunResult | None = None
    moves_back: bool = False
    lifted_closures: Sequence[ExistingClosure] = ()

    @property
    def requests(self) -> Sequence[PlacementsRequest]:
        return [correction_request(self.command)]

    @property
    def changes_closures(self) -> bool:
        return bool(self.command.closes or self.lifted_closures)


class StepPlan(NamedTuple):
    """Steps to send in order. After any of them no class is in a closed room, so a failure needs no rollback.

    `covering_closures` already keep some of a closure's rooms closed at all its times.
    """

    role: Principal
    openings: Sequence[OpeningStep]
    corrections: Sequence[CorrectionStep]
    covering_closures: Sequence[ExistingClosure] = ()

    @property
    def lifted_closures(self) -> list[ExistingClosure]:
        return [closure for step in self.corrections for closure in step.lifted_closures]

    @property
    def steps(self) -> list[OpeningStep | CorrectionStep]:
        return [*self.openings, *self.corrections]

    def without_returns(self) -> StepPlan:
        """Return a reopening that leaves the displaced sections where they are."""
        return self._replace(corrections=[step for step in self.corrections if not step.moves_back])


def dry_run_steps(state: Fold, plan: StepPlan, now: Moment) -> StepPlan | Result:
    """Return the plan with each step's result, or else the first refusal. This changes `state`."""
    for opening in plan.openings:
        for request in opening.requests:
            command_type = REQUEST_TYPES[type(request)].command
            assert command_type is not None
            answer = apply_command(state, command_type(**request._asdict(), actor=str(plan.role)), now)
            if isinstance(answer, Result):
                return answer
    for step in plan.corrections:
        if step.command.closes:
            _close_in_scratch_term(state, step)
    corrections = []
    for step in plan.corrections:
        result = dry_run(state, step.command, now)
        if result.refusal is not None:
            return result.refusal
        # If `dry_run` has applied the command to find alternatives, this is a retry and changes nothing.
        apply_command(state, step.command, now)
        corrections.append(step._replace(command=require_previewed_outcome(step.command, result), result=result))
    return plan._replace(corrections=corrections)


def _close_in_scratch_term(state: Fold, step: CorrectionStep) -> None:
    """Keep the earlier steps from choosing a room that this one closes.

    A decision would refuse to close rooms that are still in use, so the events are applied without one.
    """
    model = rooms_machine(state).inventory
    catalog = model.terms[step.command.term].catalog
    term = Term(str(uuid4()), model.opened_term_count + 1, catalog)
    # The step itself is refused if its term has removed one of the rooms.
    current_positions = (position for position in range(len(catalog.ids)) if position not in catalog.missing)
    rooms = tuple(position for position in current_positions if catalog.ids[position] in step.command.closes)
    periods = correction_times(step.command, step.calendar).periods()
    closure = events.Corrected(term.number, (), rooms, (), step.command.reason, at=periods)
    actor = step.command.actor
    scratch_events = [
        *term_opening_events(model, term, actor, uuid4().bytes),
        event_of(events.TermDated.of(term.number, step.calendar), actor, uuid4().bytes),
        correction_event(closure, actor, uuid4().bytes),
    ]
    apply_events(state, scratch_events)
