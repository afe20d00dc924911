"""Decide administrative commands: release rooms and record an alert."""

from datetime import date, timedelta

from es.machine import Accepted, Decision, ReadResult
from es.name_validation import ID_MAX, is_name
from projections.rooms import commands, events
from projections.rooms.commands import RaiseAlert, Release, Result
from projections.rooms.decisions.field_validation import bad_periods_reason, is_text, truncate_reason
from projections.rooms.decisions.read_position import refusal_if_overtaken
from projections.rooms.decisions.results import bad_field_result, bad_name_result, invalid_result
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.periods import ALWAYS, Period, Times
from projections.rooms.domain.placements import whole_meetings
from projections.rooms.domain.term_calendar import InvalidDates, requested_times
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.event_encoding import event_of
from projections.rooms.events import faculty_actor
from projections.rooms.state import outcomes
from projections.rooms.state.outcomes import TransactionOutcome
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import WriteModel


def decide_release(state: WriteModel, command: Release, today: date | None = None) -> Decision:
    """Release the rooms of a confirmed allocation (requirement A12).

    The original request keeps its result (requirement A10). A repeated release gets the first reply, even with a
    different reason or day. `today` is the primary's date, if it is known.
    """
    field = _find_bad_release_field(command)
    if field is not None:
        return ReadResult(bad_field_result(command.transaction_id, field))
    request_id = request_id_of(command.transaction_id)
    outcome = state.find_outcome(command.faculty_id, request_id)
    if outcome is None or outcome.ending != outcomes.CONFIRMED:
        return ReadResult(
            Result(
                command.transaction_id,
                commands.INVALID,
                commands.UNKNOWN_TRANSACTION,
                "no confirmed allocation with this id is known",
            )
        )
    reply = Result(command.transaction_id, commands.CANCELED, commands.RELEASED, "the rooms were given back")
    if outcome.released_seq:
        return ReadResult(reply, outcome.released_seq)
    needs_reason = command.actor != faculty_actor(command.faculty_id)
    if not is_name(command.reason) and (needs_reason or command.reason):
        return ReadResult(bad_name_result(command.transaction_id, "reason", command.reason))
    if (overtaken := refusal_if_overtaken(state, command)) is not None:
        return ReadResult(overtaken)
    released_event = events.Released(command.faculty_id, command.reason)
    term = state.term_by_number(outcome.term)
    try:
        if command.at is not None:
            released_event = released_event._replace(at=_released_periods(term, outcome, command.at, command.first))
        elif command.since or command.first:
            released_event = _build_dated_release_event(term, outcome, command, today)
    except InvalidDates as error:
        return ReadResult(invalid_result(command.transaction_id, commands.BAD_FIELD, truncate_reason(str(error))))
    released_event = released_event._replace(
        by_import=command.by_import, is_undo=command.is_undo, is_reversible=state.has_reversible_releases
    )
    return Accepted((event_of(released_event, command.actor, request_id),), reply)


def _released_periods(
    term: Term, outcome: TransactionOutcome, at: tuple[Period, ...], first: str
) -> tuple[Period, ...] | None:
    """Return all times except the meetings outside `at`, or None if there is no such meeting. Raises InvalidDates."""
    if (reason := bad_periods_reason(at)) is not None:
        raise InvalidDates(reason)
    if first:
        raise InvalidDates("a release has either periods (cuando) or a first day (desde); leave out one of them")
    if term.calendar is None:
        raise InvalidDates("the term has no dates yet; set them first, or leave out the periods")
    kept_times = requested_times(term.calendar, outcome.hours) - whole_meetings(outcome.hours, Times.during(at))
    return (ALWAYS - kept_times).periods() if kept_times else None


def _build_dated_release_event(
    term: Term, outcome: TransactionOutcome, command: Release, today: date | None
) -> events.Released:
    """Return the event of a release that leaves earlier meetings alone, if there were any. Raises InvalidDates."""
    released_event = events.Released(command.faculty_id, command.reason)
    scope = date_scope(term.calendar, command.since, command.first, since_minute=command.since_minute)
    scope = scope.for_request(outcome.fit, term.calendar)
    if scope.first is None or not requested_times(term.calendar, outcome.hours) - scope.times:
        return released_event
    # The sender's clock may be ahead of the primary's around midnight.
    if today is not None and scope.first > (today + timedelta(days=1) if scope.is_default else today):
        raise InvalidDates(
            f"a release cannot begin after today, {today}; cancel the meetings from {scope.first} on instead"
        )
    return released_event._replace(since=str(scope.first), at=scope.times.periods())


def raise_alert(state: WriteModel, command: RaiseAlert) -> Decision:
    """Record an alert raised by the server (requirement A13).

    An alert about a term is not recorded again until rooms of that term are freed. Other alerts are always recorded.
    """
    term = None if command.term is None else state.terms.get(command.term)
    if term is not None and command.code in term.alerts:
        return ReadResult(None)
    return Accepted((event_of(events.AlertRaised(command.code, command.term), events.SYSTEM_ACTOR, ""),), None)


def _find_bad_release_field(command: Release) -> str | None:
    if not 0 <= command.faculty_id <= ID_MAX:
        return "faculty_id"
    if not command.transaction_id or not is_text(command.transaction_id):
        return "transaction_id"
    if not command.actor or not is_text(command.actor):
        return "actor"
    return None
