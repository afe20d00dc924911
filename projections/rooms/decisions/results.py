"""Build the results of room requests, for a first answer and again for a retry."""

from es.machine import Event
from projections.rooms import commands, events
from projections.rooms.commands import DetailedReason, Result
from projections.rooms.decisions.field_validation import (
    bad_field_reason,
    bad_name_reason,
    truncate_reason,
)
from projections.rooms.decisions.prechecks import why_no_room_fits
from projections.rooms.decisions.substitute_rooms import was_booked_around_dates
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.requirements import ANY, NO_SUCH_ROOM, Requirements
from projections.rooms.domain.term_rules import Rejection, RuleViolation
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.event_encoding import event_of, with_stamp
from projections.rooms.policies.best_fit import reserved_for_others
from projections.rooms.state import outcomes
from projections.rooms.state.holds import Hold
from projections.rooms.state.outcomes import TransactionOutcome
from projections.rooms.state.write_model import WriteModel


def timeout_result(transaction_id: str) -> Result:
    """Return the result for a proposal that was not answered in time (requirement A9).

    Servers also push this result to the client when the `Expired` event is committed.
    """
    return Result(transaction_id, commands.CANCELED, commands.ACK_TIMEOUT, "no answer came before the deadline")


def expiry_event(hold: Hold) -> Event:
    """Return the `Expired` event that frees the rooms of an unanswered proposal."""
    return event_of(events.Expired(hold.reserved.faculty_id), events.SYSTEM_ACTOR, hold.request_id)


def rejection_event(hold: Hold, rejection: Rejection) -> Event:
    """Return the `Rejected` event of a pending request."""
    faculty_id = hold.reserved.faculty_id
    event = event_of(events.Rejected(faculty_id), events.faculty_actor(faculty_id), hold.request_id)
    return with_stamp(event, cause=rejection.cause, reason=rejection.reason)


def violation_result(transaction_id: str, violation: RuleViolation) -> Result:
    reason = DetailedReason.of(truncate_reason(str(violation)), *violation)
    return invalid_result(transaction_id, commands.RULE_VIOLATION, reason)


def bad_field_result(transaction_id: str, field: str) -> Result:
    """Return a BAD_FIELD refusal for a field with an invalid value, given its name in the wire format."""
    return invalid_result(transaction_id, commands.BAD_FIELD, bad_field_reason(field))


def bad_name_result(transaction_id: str, field: str, value: str) -> Result:
    """Return a BAD_FIELD refusal for a field whose value is not a valid name."""
    return invalid_result(transaction_id, commands.BAD_FIELD, bad_name_reason(field, value))


def invalid_result(transaction_id: str, code: str, reason: str) -> Result:
    """Return a result with the status INVALID."""
    return Result(transaction_id, commands.INVALID, code, reason)


def unknown_result(transaction_id: str) -> Result:
    return invalid_result(transaction_id, commands.UNKNOWN_TRANSACTION, "no transaction with this id is known")


def accepted_result(
    transaction_id: str,
    classrooms: tuple[str, ...],
    labs: tuple[str, ...],
    mobile: tuple[str, ...],
    requirements: Requirements | None,
) -> Result:
    return Result(transaction_id, commands.ACCEPTED, None, None, classrooms, labs, mobile, requirements)


def denied_result(
    transaction_id: str, catalog: Catalog, faculty_id: int, labs: int, requirements: Requirements
) -> Result:
    """Return a denial, naming the other faculties for which suitable rooms are reserved."""
    needs_text = f" with {needs}" if (needs := str(requirements)) else ""
    owners = (
        ", ".join(catalog.owning_faculties(reserved_for_others(catalog, faculty_id, labs, requirements)))
        if catalog.kept
        else ""
    )
    owners_text = f", besides those kept for {owners}" if owners else ""
    reason = truncate_reason(f"not enough rooms{needs_text} are free{requirements.times_suffix}{owners_text}")
    return Result(transaction_id, commands.DENIED, commands.NOT_ENOUGH_ROOMS, reason)


def rejected_result(transaction_id: str) -> Result:
    # Keep this wording: during an upgrade, another release may answer the retry, which must get the same result.
    return Result(transaction_id, commands.CANCELED, commands.REJECTED, "the faculty rejected the proposal")


def result_of(state: WriteModel, transaction_id: str, faculty_id: int, outcome: TransactionOutcome) -> Result:
    """Rebuild a transaction's original result. If its rooms were moved or renamed since, `now` has the current ones."""
    term = state.term_by_number(outcome.term)
    catalog = state.catalog_at(term, outcome.seq)
    if outcome.ending == outcomes.CONFIRMED:
        names = catalog.names
        original_requirements = state.original_requirements((faculty_id, request_id_of(transaction_id)), outcome)
        if original_requirements != outcome.fit and was_booked_around_dates(state, faculty_id, transaction_id):
            original_requirements = outcome.fit  # the sender never asked for the stretch that was reserved first
        requirements = None if original_requirements == ANY else original_requirements
        result = accepted_result(
            transaction_id, names(outcome.classrooms), names(outcome.labs), names(outcome.mobile), requirements
        )
        if outcome.now is None and catalog is term.catalog:
            return result
        current_rooms = term.catalog.names(outcome.positions)
        is_unchanged = outcome.now is None and current_rooms == names(outcome.positions)
        return result if is_unchanged else result._replace(now=current_rooms)
    if outcome.ending == outcomes.DENIED:
        if outcome.fit.origin and (
            reason := why_no_room_fits(catalog, outcome.asked_classrooms, outcome.asked_labs, outcome.fit)
        ):
            return invalid_result(transaction_id, NO_SUCH_ROOM, reason)
        return denied_result(transaction_id, catalog, faculty_id, outcome.asked_labs, outcome.fit)
    return rejected_result(transaction_id) if outcome.ending == outcomes.REJECTED else timeout_result(transaction_id)
