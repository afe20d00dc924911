"""Decide a command in a term with rules.

A change is decided as usual and then judged by its effect on the meetings, so that no kind of command can bypass a
rule. Retries cause no events, and therefore get their first answer even if the rules have changed since.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any

from es.machine import Accepted, Decision, Event, ReadResult
from projections.rooms import events
from projections.rooms.commands import Answer, Reinstate, Release, Reserve
from projections.rooms.decisions import between_terms, locked_past, room_requests
from projections.rooms.decisions.booking_states import changed_bookings, reinstated_times
from projections.rooms.decisions.callers import Caller
from projections.rooms.decisions.field_validation import find_bad_field
from projections.rooms.decisions.instructor_changes import amends_own_class, decide_instructor_change
from projections.rooms.decisions.reserve import DecisionSettings, decide_reserve
from projections.rooms.decisions.results import violation_result
from projections.rooms.domain.effects import BookingEffect, effect_between
from projections.rooms.domain.ended_meetings import altered_past_meetings
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import ANY, WHOLE_TERM
from projections.rooms.domain.term_calendar import InvalidDates
from projections.rooms.domain.term_rules import (
    FACULTY_ROLE,
    OPERATOR_ROLE,
    PAST_LOCKED,
    REQUESTER_ROLE,
    TERM_NOT_OPEN,
    RuleViolation,
    TermRules,
    check_new_meetings,
    find_rule_violation,
    requested_meetings,
    starting_today,
)
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import WriteModel
from projections.rooms.upcast import record_of


def find_term_with_rules(state: WriteModel, command: Any) -> Term | None:
    """Return the term that a command would change, if that term has rules or is a year, whose gaps are a rule too."""
    term: Term | None = None
    if type(command) is Answer:
        for hold in state.holds.find_all(request_id_of(command.transaction_id)):
            if command.faculty_id in (None, hold.reserved.faculty_id):
                term = hold.term
    elif type(command) is Reserve and command.default_term:
        term = state.terms.get(state.directory.current_term or command.term)
    elif isinstance(command, Release | Reinstate):
        outcome = room_requests.find_outcome(state, command.faculty_id, command.transaction_id)
        term = None if outcome is None else state.term_by_number(outcome.term)
    else:
        term = state.terms.get(getattr(command, "term", ""))
    if term is None or (term.rules is None and not between_terms.is_year(state, term)):
        return None
    return term


def decide_under_rules(
    state: WriteModel,
    settings: DecisionSettings,
    term: Term | None,
    caller: Caller,
    now: Moment,
    decide: Callable[[Any, int], Decision],
    command: Any,
    now_us: int,
) -> Decision:
    """Decide a command for a `term` with rules, or any command of a requester. `decide` ignores the rules."""
    if caller.role == REQUESTER_ROLE:
        if type(command) is Reserve:
            return room_requests.decide_room_request(state, settings, term, caller.owner, now, command, now_us)
        if not room_requests.is_allowed_for_owner(state, command, caller.owner):
            if amends_own_class(state, command, caller.owner):
                return decide_instructor_change(state, term, caller.owner, now, decide, command, now_us)
            return room_requests.refuse_requester(command)
    if term is None or term.rules is None:  # a requester's repeated withdrawal, or a year that is being opened
        return decide(command, now_us)
    if type(command) is Reserve and caller.role == FACULTY_ROLE:
        return _decide_faculty_request(state, settings, term, now, command, now_us)
    decision = decide(command, now_us)
    if type(command) is Answer:
        decision = room_requests.review_answer(state, caller, now, command, decision)
    if caller.role == OPERATOR_ROLE or not isinstance(decision, Accepted):
        return decision
    # The correction that may follow a reinstatement only records which meetings did not return.
    event = decision.events[0 if type(command) is Reinstate else -1]
    effects = _effects_of(state, event)
    if caller.role == REQUESTER_ROLE and not all(map(room_requests.is_cancellation, effects)):
        return room_requests.refuse_requester(command)
    violation = next(filter(None, _check_event(state, term, caller.role, now, event, effects)), None)
    if violation is None and term.rules.locks_past_for(caller.role):
        violation = locked_past.check_locked_times(effects, now)
        # A change for the rest of the term should not fail because of this morning's meeting, so try a later start.
        later_command = violation and locked_past.without_locked_times(command, effects, now)
        if later_command and later_command != command:
            later = decide_under_rules(state, settings, term, caller, now, decide, later_command, now_us)
            if isinstance(later, Accepted):
                # Reporting success for a running meeting that stays would suggest that its room is free.
                has_effect = not all(effect.is_empty for effect in _effects_of(state, later.events[-1]))
                if has_effect or not locked_past.erases_running_meeting(effects[0], now):
                    return later
    return decision if violation is None else ReadResult(violation_result(command.transaction_id, violation))


def _effects_of(state: WriteModel, event: Event) -> list[BookingEffect]:
    return [effect_between(before, after) for _, (before, after) in changed_bookings(state, event)]


def _decide_faculty_request(
    state: WriteModel, settings: DecisionSettings, term: Term, now: Moment, command: Reserve, now_us: int
) -> Decision:
    if find_bad_field(command) is None and not room_requests.is_retry(state, command):
        try:
            violation = find_rule_violation(term.rules, FACULTY_ROLE, command.fit or ANY, term.calendar, now)
        except InvalidDates:
            violation = None  # `decide_reserve` refuses these dates
        if violation is not None:
            return ReadResult(violation_result(command.transaction_id, violation))
        locks_past = term.rules is not None and term.rules.lock_past
        if command.fit is not None and locks_past:
            command = command._replace(fit=starting_today(command.fit, now.day))
        requirements = command.fit or ANY
        if not (requirements.hours or requirements.dates) and locks_past:
            names_days = requirements.weeks or requirements.since == WHOLE_TERM
            if not names_days and term.calendar is not None and now.day in term.calendar:
                settings = replace(settings, first_unlocked_day=str(now.day))
            elif violation := locked_past.check_earlier_days(Times.of(requirements.times), term.calendar, now):
                return ReadResult(violation_result(command.transaction_id, violation))
    return decide_reserve(state, settings, command, now_us)


def _check_event(
    state: WriteModel, term: Term, role: str, now: Moment, event: Event, effects: list[BookingEffect]
) -> Iterator[RuleViolation | None]:
    assert term.rules is not None
    rules = term.rules
    record = record_of(event)
    if isinstance(record, events.Confirmed):
        hold = state.holds.find(record.faculty_id, event.request_id)
        assert hold is not None
        meetings = requested_meetings(events.recorded_requirements_of(hold.reserved) or ANY, term.calendar)
        yield check_new_meetings(rules._replace(hours=()), role, meetings, now)  # new hours leave a hold alone
    elif isinstance(record, events.Reinstated):
        outcome = state.find_outcome(record.faculty_id, event.request_id)
        assert outcome is not None
        meetings = requested_meetings(outcome.fit, term.calendar)
        returning_times = reinstated_times(state, term, record, event.request_id)
        yield check_new_meetings(rules, role, meetings._replace(stored=meetings.stored & returning_times), now)
        if not outcome.fit.hours and rules.locks_past_for(role):
            yield locked_past.check_earlier_days(returning_times, term.calendar, now)
    for effect in effects:
        yield from _check_effect(rules, role, now, effect)


def _check_effect(rules: TermRules, role: str, now: Moment, effect: BookingEffect) -> Iterator[RuleViolation | None]:
    gains_room = effect.added or any(move.to for move in effect.moved)
    if gains_room and not rules.is_open_to(role):
        yield RuleViolation(TERM_NOT_OPEN, {"open_to": rules.open_to})
    locked_until = now if role == REQUESTER_ROLE else Moment(now.day, 0)
    if rules.locks_past_for(role) and (past_meetings := altered_past_meetings(effect, locked_until)):
        yield RuleViolation(PAST_LOCKED, {"date": str(past_meetings[0].day)})
    if effect.requirements.hours:
        for _, meetings in effect.added:
            yield check_new_meetings(rules, role, meetings, now)
