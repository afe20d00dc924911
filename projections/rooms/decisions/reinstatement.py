"""Decide whether a released booking can have its rooms again."""

from es.machine import Accepted, Decision, Event, ReadResult, Refused
from es.name_validation import is_name
from projections.rooms import commands, events
from projections.rooms.commands import Amendment, Reinstate, Reserve, Result, TermChangeResult
from projections.rooms.decisions.amendments import apply_amendment
from projections.rooms.decisions.field_validation import (
    bad_field_reason,
    bad_periods_reason,
    bad_requirements_field,
    truncate_reason,
)
from projections.rooms.decisions.former_rooms import FormerRooms
from projections.rooms.decisions.quotas import find_exceeded_quota
from projections.rooms.decisions.results import bad_name_result, invalid_result
from projections.rooms.domain.date_scope import DateScope
from projections.rooms.domain.limits import Quotas
from projections.rooms.domain.periods import NEVER, Period, Times, union
from projections.rooms.domain.placements import whole_meetings
from projections.rooms.domain.term_calendar import InvalidDates, requested_times
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.event_encoding import correction_event, event_of
from projections.rooms.state import outcomes
from projections.rooms.state.term import Term, TransactionKey
from projections.rooms.state.write_model import WriteModel


def decide_reinstatement(state: WriteModel, quotas: Quotas, command: Reinstate) -> Decision:
    """Give a booking the rooms and meetings that it had before a release. A booking that is in force stays as it is."""
    transaction_id, faculty_id = command.transaction_id, command.faculty_id
    key = faculty_id, request_id_of(transaction_id)
    outcome = state.find_outcome(*key)
    if outcome is None or outcome.ending != outcomes.CONFIRMED:
        reason = "no confirmed allocation with this id is known"
        return ReadResult(invalid_result(transaction_id, commands.UNKNOWN_TRANSACTION, reason))
    term = state.term_by_number(outcome.term)
    reply = TermChangeResult(transaction_id, term.name)
    if not outcome.released_seq:
        return ReadResult(reply)
    if not is_name(command.reason):
        return ReadResult(bad_name_result(transaction_id, "reason", command.reason))
    if outcome.released_seq != command.released_seq:
        reason = f"the booking was released by event {outcome.released_seq}, not by event {command.released_seq}"
        return ReadResult(invalid_result(transaction_id, commands.OVERTAKEN, reason))
    if not term.can_reinstate(key, outcome.released_seq):
        reason = "the term has changed since the release, or the release precedes format level 7"
        return ReadResult(invalid_result(transaction_id, commands.OVERTAKEN, reason))
    try:
        skipped = NEVER if command.at is None else _skipped_meetings(term, key, outcome, command.at)
        cancellations = [_cancellation_event(term, key, outcome, command, skipped)] if skipped else []
    except InvalidDates as error:
        return ReadResult(invalid_result(transaction_id, commands.BAD_FIELD, truncate_reason(str(error))))
    former_rooms = FormerRooms(state, term, key, outcome, skipped)
    if (changed_reason := former_rooms.changed_room_reason(command.actor)) is not None:
        return ReadResult(invalid_result(transaction_id, commands.OVERTAKEN, changed_reason))
    if (taken_reason := former_rooms.taken_room_reason()) is not None:
        return ReadResult(invalid_result(transaction_id, commands.NOT_FREE, taken_reason))
    # It counts as a request. Otherwise a faculty could fill the log by releasing and reinstating one booking.
    request = Reserve(
        transaction_id=transaction_id,
        faculty_id=faculty_id,
        faculty="",
        program_id=outcome.program_id,
        program="",
        term=term.name,
        classrooms=0,
        labs=0,
    )
    if (
        refusal := find_exceeded_quota(state, quotas, term.catalog.catalog_id, request, term, is_known=True)
    ) is not None:
        return Refused(Result(transaction_id, commands.UNAVAILABLE, *refusal))
    reinstated = events.Reinstated(faculty_id, command.reason, skipped.periods())
    return Accepted((event_of(reinstated, command.actor, key[1]), *cancellations), reply)


def _skipped_meetings(
    term: Term, key: TransactionKey, outcome: outcomes.TransactionOutcome, at: tuple[Period, ...]
) -> Times:
    """Return the meetings that were released and do not overlap `at`. Raises InvalidDates."""
    if (reason := bad_periods_reason(at)) is not None:
        raise InvalidDates(reason)
    if term.calendar is None or not outcome.hours:
        raise InvalidDates("the booking has no meetings with dates; leave out the periods (cuando)")
    past = term.past.get(key)
    kept_times = NEVER if past is None else union(placement.times for placement in past.placements)
    return requested_times(term.calendar, outcome.hours) - whole_meetings(outcome.hours, Times.during(at) | kept_times)


def _cancellation_event(
    term: Term, key: TransactionKey, outcome: outcomes.TransactionOutcome, command: Reinstate, skipped: Times
) -> Event:
    """Return the correction that takes the skipped meetings out of a booking's schedule. Raises InvalidDates."""
    assert term.calendar is not None
    if skipped == requested_times(term.calendar, outcome.hours):
        raise InvalidDates("no meeting would return; give periods (cuando) that include one")
    meetings = term.calendar.occurrences(skipped)
    scope = DateScope(skipped, meetings[0].day, meetings[-1].day)
    requirements = apply_amendment(outcome.fit, Amendment(0, "", cancels=True), scope, term.calendar)
    if (field := bad_requirements_field(requirements)) is not None:
        raise InvalidDates(bad_field_reason(field))
    amended = events.Amended.from_difference(key, outcome.fit, requirements)
    correction = events.Corrected(term.number, (), (), (), command.reason, skipped.periods(), (amended,))
    # Each correction needs its own id. A release is reversed only once, and no client's id may contain a tab.
    return correction_event(correction, command.actor, f"reinstatement\t{command.released_seq}")
