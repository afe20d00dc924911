"""Answer a room request whose transaction id is already known (requirement A10)."""

from dataclasses import replace
from datetime import date
from typing import Final

from es.machine import Accepted, Decision, ReadResult
from projections.rooms import commands, events
from projections.rooms.commands import Proposal, Reserve
from projections.rooms.decisions.field_validation import (
    conflict_reason,
    name_on_wire,
)
from projections.rooms.decisions.results import (
    expiry_event,
    invalid_result,
    result_of,
    timeout_result,
)
from projections.rooms.decisions.substitute_rooms import rooms_only_of_past_meetings, was_booked_around_dates
from projections.rooms.domain.requested_dates import normalize_for_retry
from projections.rooms.domain.requirements import ANY, EVENTS_PROGRAM, FLAT_FIELDS, Requirements
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.events import Reserved
from projections.rooms.state.holds import Hold
from projections.rooms.state.outcomes import TransactionOutcome
from projections.rooms.state.term import Term, TransactionKey
from projections.rooms.state.write_model import WriteModel

_COMPARED_FIELDS: Final = ("program_id", "semester", "salones", "laboratorios", "parcial")
_IDENTITY_FIELDS: Final = tuple(map(name_on_wire, (*Requirements._fields[:FLAT_FIELDS], "first", "last", "dates")))
"""The wire names of the values that distinguish a retry from a different request."""


def answer_retry_of_hold(state: WriteModel, command: Reserve, hold: Hold, now_us: int) -> Decision:
    reserved_event = hold.reserved
    requirements = events.recorded_requirements_of(reserved_event)
    if differing := _differing_fields(command, hold.term, reserved_event, requirements or ANY):
        return _conflict_result(command, differing)
    deadline_us = state.holds.deadline_us(hold)
    if now_us >= deadline_us:  # the proposal is overdue, but its expiry has not been logged yet
        return Accepted((expiry_event(hold),), timeout_result(command.transaction_id))
    names = state.catalog_at(hold.term, hold.seq).names
    return ReadResult(
        Proposal(
            command.transaction_id,
            names(reserved_event.classrooms),
            names(reserved_event.labs),
            names(reserved_event.mobile),
            deadline_us,
            requirements,
        ),
        hold.seq,
    )


def answer_retry_of_finished(state: WriteModel, command: Reserve, outcome: TransactionOutcome) -> Decision:
    """Answer a retry, which may repeat the original request or the request as it was amended since."""
    term = state.term_by_number(outcome.term)
    original = state.original_requirements((command.faculty_id, request_id_of(command.transaction_id)), outcome)
    differing = _differing_fields(command, term, outcome, outcome.fit)
    is_different = differing and _differing_fields(command, term, outcome, original)
    if is_different and not _repeats_request_around_dates(state, command, term, outcome, original):
        return _conflict_result(command, differing)
    return ReadResult(result_of(state, command.transaction_id, command.faculty_id, outcome), outcome.seq)


def _repeats_request_around_dates(
    state: WriteModel, command: Reserve, term: Term, outcome: TransactionOutcome, stretch: Requirements
) -> bool:
    """Return whether a request includes the `stretch` that was reserved for it. The state has no more of its days."""
    requested = command.fit or ANY
    if not was_booked_around_dates(state, command.faculty_id, command.transaction_id):
        return False
    if stretch.dates:
        includes_stretch = set(stretch.dates) <= set(requested.dates)
    else:
        includes_stretch = requested.first <= stretch.first and stretch.last <= (requested.last or stretch.last)
    limited = requested._replace(first=stretch.first, last=stretch.last, dates=stretch.dates or requested.dates)
    return includes_stretch and not _differing_fields(command._replace(fit=limited), term, outcome, stretch)


def without_past_rooms(decision: Decision, state: WriteModel, transaction: TransactionKey, today: date) -> Decision:
    """Leave out of a retry's current rooms (`now`) those that the request had only for meetings that are over."""
    result = decision.answer
    outcome = state.find_outcome(*transaction)
    if not isinstance(decision, ReadResult) or not result.now or outcome is None:
        return decision
    term = state.term_by_number(outcome.term)
    split = term.split.get(transaction)
    if split is None:
        return decision
    past_rooms = term.catalog.names(tuple(rooms_only_of_past_meetings(split.placements, outcome.hours, term, today)))
    current_rooms = tuple(room for room in result.now if room not in past_rooms)
    return replace(decision, answer=result._replace(now=current_rooms))


def _differing_fields(
    command: Reserve, term: Term, first_request: Reserved | TransactionOutcome, stored_requirements: Requirements
) -> list[str]:
    """Return the wire names of the values in which a request differs from the first one with its transaction id."""
    requested_requirements = normalize_for_retry(stored_requirements, command.fit or ANY, term.calendar)
    old = (
        first_request.program_id,
        term.name,
        first_request.asked_classrooms,
        first_request.asked_labs,
        first_request.partial,
        *stored_requirements.identity,
    )
    new = (
        command.program_id,
        command.term,
        command.classrooms,
        command.labs,
        command.partial,
        *requested_requirements.identity,
    )
    if command.program == EVENTS_PROGRAM and stored_requirements.title != (command.fit or ANY).title:
        return [name_on_wire("details")]
    if old == new and not (command.classrooms or command.labs):
        return [] if stored_requirements.headcount == requested_requirements.headcount else ["headcount"]
    values = zip((*_COMPARED_FIELDS, *_IDENTITY_FIELDS), old, new, strict=True)
    return [field for field, old_value, new_value in values if old_value != new_value]


def _conflict_result(command: Reserve, fields: list[str]) -> ReadResult:
    return ReadResult(invalid_result(command.transaction_id, commands.CONFLICT, conflict_reason(fields)))
