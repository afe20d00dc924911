"""The one change that an instructor may make to a class, which is to cancel a single future meeting."""

from collections.abc import Callable
from typing import Any

from es.machine import Accepted, Decision, ReadResult
from projections.rooms.commands import FORBIDDEN, Amendment, CorrectPlacements
from projections.rooms.decisions.amendments import apply_amendment_or_cancel
from projections.rooms.decisions.attributed_commands import refuse_command
from projections.rooms.decisions.booking_states import changed_bookings
from projections.rooms.decisions.results import violation_result
from projections.rooms.decisions.room_requests import find_outcome
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.effects import BookingEffect, effect_between
from projections.rooms.domain.instructors import taught_meetings
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.term_rules import (
    PAST_LOCKED,
    REQUESTER_ROLE,
    TERM_NOT_OPEN,
    RuleViolation,
    TermRules,
    has_begun,
)
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import WriteModel


def amends_own_class(state: WriteModel, command: Any, account: str) -> bool:
    """Return whether a command only amends one booking, of which this account is an instructor."""
    if type(command) is not CorrectPlacements or len(command.amendments) != 1:
        return False
    if command.concerns_closures or command.changes or command.dismisses:
        return False
    faculty_id, transaction_id, *_ = command.amendments[0]
    outcome = find_outcome(state, faculty_id, transaction_id)
    return outcome is not None and account in outcome.fit.instructors


def decide_instructor_change(
    state: WriteModel,
    term: Term | None,
    account: str,
    now: Moment,
    decide: Callable[[Any, int], Decision],
    command: CorrectPlacements,
    now_us: int,
) -> Decision:
    """Decide a command that satisfies `amends_own_class`. `term` is None if it has no rules."""
    decision = decide(command, now_us)
    if not isinstance(decision, Accepted):  # a refusal or a retry
        return decision
    rules = TermRules() if term is None or term.rules is None else term.rules
    if not rules.is_open_to(REQUESTER_ROLE):
        violation = RuleViolation(TERM_NOT_OPEN, {"open_to": rules.open_to})
        return ReadResult(violation_result(command.transaction_id, violation))
    [(_, (before, after))] = changed_bookings(state, decision.events[-1])
    effect = effect_between(before, after)
    removed = sorted({meeting for _, when in effect.removed for meeting in when.occurrences()})
    if len(removed) != 1 or not _only_cancels(command, effect, str(removed[0].day)):
        reason = "an instructor may only cancel one future meeting at a time; ask the faculty for other changes"
        return refuse_command(command, FORBIDDEN, reason)
    own_meetings = taught_meetings(before.requirements, account)
    if any(when.times - own_meetings for _, when in effect.removed):
        return refuse_command(command, FORBIDDEN, "this meeting has another instructor; ask the faculty to cancel it")
    if has_begun(removed[0], now):
        violation = RuleViolation(PAST_LOCKED, {"date": str(removed[0].day)})
        return ReadResult(violation_result(command.transaction_id, violation))
    return decision


def _only_cancels(command: CorrectPlacements, effect: BookingEffect, day: str) -> bool:
    """Return whether a command does nothing but cancel on `day`.

    Its effect alone cannot show that: a change within a break takes effect only if the break is removed later.
    """
    old, calendar = effect.old_requirements, effect.calendar
    if effect.added or effect.moved or not old.hours:
        return False
    faculty_id, transaction_id, *_ = command.amendments[0]
    cancellation = Amendment(faculty_id, transaction_id, cancels=True)
    if not command.exact:
        return command.amendments[0] == cancellation and command.first == command.last == day
    # Only an exact correction can cancel a booking's only meeting.
    scope = date_scope(calendar, first=day, last=day).for_request(old, calendar)
    return effect.requirements == apply_amendment_or_cancel(old, cancellation, scope, calendar)
