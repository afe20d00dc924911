"""Decide a requester's request for a room, and the answers to it.

A request that needs approval is a hold that lasts for days, and that only a coordinator or an operator may confirm.
"""

from dataclasses import replace
from typing import Any, Final

from es.machine import Accepted, Decision, ReadResult
from es.name_validation import ID_MAX, is_name
from projections.rooms import commands, events
from projections.rooms.commands import Answer, CorrectPlacements, Release, Reserve
from projections.rooms.decisions.attributed_commands import refuse_command
from projections.rooms.decisions.callers import Caller
from projections.rooms.decisions.field_validation import conflict_reason, find_bad_field, is_text, truncate_reason
from projections.rooms.decisions.reserve import DecisionSettings, decide_reserve
from projections.rooms.decisions.results import (
    bad_field_result,
    bad_name_result,
    invalid_result,
    rejected_result,
    rejection_event,
    violation_result,
)
from projections.rooms.domain.effects import BookingEffect
from projections.rooms.domain.moment import Moment, clock_change_minutes
from projections.rooms.domain.periods import union
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.requirements import ANY, NO_SUCH_ROOM
from projections.rooms.domain.term_calendar import InvalidDates
from projections.rooms.domain.term_rules import (
    BEGUN,
    DECLINED,
    FACULTIES,
    NO_MEETINGS_LEFT,
    REQUESTER_ROLE,
    REQUESTS_A_DAY_MAX,
    REQUESTS_PROGRAM,
    TERM_NOT_OPEN,
    TOO_MANY_PENDING,
    TOO_MANY_TODAY,
    WITHDRAWN,
    Rejection,
    RuleViolation,
    TermRules,
    find_break,
    find_rule_violation,
    has_begun,
    minutes_until,
    requested_meetings,
    starting_today,
)
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.state.outcomes import TransactionOutcome
from projections.rooms.state.term import Term, TransactionKey
from projections.rooms.state.write_model import WriteModel

_MINUTE_MS: Final = 60_000
_FIXED_FIELDS: Final = ("seats", "earlier_seats", "needs", "name", "details", "origin", "accounts", "assignments")
"""The fields of an approved booking that an amendment could change, and that its requester may not."""


class _InvalidRequest(Exception):
    """A request is refused. The argument is its result."""


def find_outcome(state: WriteModel, faculty_id: int, transaction_id: str) -> TransactionOutcome | None:
    """Look up a finished transaction by values that have not been validated yet."""
    if not is_text(transaction_id) or not 0 <= faculty_id <= ID_MAX:
        return None
    return state.find_outcome(faculty_id, request_id_of(transaction_id))


def is_retry(state: WriteModel, command: Reserve) -> bool:
    key = command.faculty_id, request_id_of(command.transaction_id)
    return state.holds.find(*key) is not None or state.find_outcome(*key) is not None


def decide_room_request(
    state: WriteModel,
    settings: DecisionSettings,
    term: Term | None,
    owner: str,
    now: Moment,
    command: Reserve,
    now_us: int,
) -> Decision:
    """Hold the room until a coordinator answers, or grant it if it needs no approval. `term` is None without rules."""
    if (field := find_bad_field(command)) is not None:
        return ReadResult(bad_field_result(command.transaction_id, field))
    if not is_name(command.program):
        return ReadResult(bad_name_result(command.transaction_id, "programa", command.program))
    requirements = starting_today(command.fit or ANY, now.day)._replace(name=command.program)
    command = command._replace(
        program=REQUESTS_PROGRAM, program_id=0, by_name=True, fit=requirements, planned_only=True, partial=False,
        checks=False, hold_ms=None, over_capacity=False,
    )  # fmt: skip
    if not is_retry(state, command):
        try:
            hold_ms, needs_approval = _check_room_request(state, settings, term, owner, now, command, now_us)
        except _InvalidRequest as error:
            return ReadResult(error.args[0])
        except InvalidDates as error:
            return ReadResult(invalid_result(command.transaction_id, commands.BAD_FIELD, truncate_reason(str(error))))
        settings = replace(settings, hold_ms=hold_ms)
        command = command._replace(accept=not needs_approval)
    decision = decide_reserve(state, settings, command, now_us, owner)
    # A plan's room is only a preference, so other retries ignore it.
    rooms = (*decision.answer.classrooms, *decision.answer.labs, *decision.answer.mobile)
    if rooms and command.planned not in rooms:
        return ReadResult(invalid_result(command.transaction_id, commands.CONFLICT, conflict_reason(["prevista"])))
    return decision


def _check_room_request(
    state: WriteModel,
    settings: DecisionSettings,
    term: Term | None,
    owner: str,
    now: Moment,
    command: Reserve,
    now_us: int,
) -> tuple[int, bool]:
    """Return how long to hold the room, and whether it needs approval. Raises _InvalidRequest or InvalidDates."""

    def refusal(code: str, reason: str) -> _InvalidRequest:
        return _InvalidRequest(invalid_result(command.transaction_id, code, truncate_reason(reason)))

    if term is None or term.rules is None:
        raise _InvalidRequest(
            violation_result(command.transaction_id, RuleViolation(TERM_NOT_OPEN, {"open_to": FACULTIES}))
        )
    rules, catalog, requirements = term.rules, term.catalog, command.fit or ANY
    room = next((room for room in catalog.current_rooms if room.id == command.planned), None)
    violation = find_rule_violation(rules, REQUESTER_ROLE, requirements, term.calendar, now, room)
    if violation:
        raise _InvalidRequest(violation_result(command.transaction_id, violation))
    if command.planned is None or command.classrooms + command.labs != 1:
        raise refusal(commands.BAD_FIELD, "a request needs exactly one room; name it (prevista)")
    if room is None:
        raise refusal(NO_SUCH_ROOM, f"the term has no room {command.planned}")
    if catalog.bits[catalog.ids.index(room.id)] & ~catalog.rooms_open_to(command.faculty_id):
        raise refusal(commands.FORBIDDEN, f"room {room.id} is kept for other faculties; ask one of those")
    if requirements.instructors:
        raise refusal(commands.FORBIDDEN, "a requester may not set accounts (cuentas); ask the faculty")
    if requirements.origin or requirements.group or requirements.also:
        raise refusal(commands.BAD_FIELD, "a request cannot be a section; leave out grupo, tambien and origen")
    requirements = resolve_dates(requirements, term.calendar)
    meetings = requested_meetings(requirements, term.calendar).occurrences()
    if not meetings:
        raise refusal(commands.BAD_FIELD, "a request needs meeting times within the dates of its term")
    if violation := _find_exceeded_limit(state, term, rules, owner, now):
        raise _InvalidRequest(violation_result(command.transaction_id, violation))
    minutes_left = minutes_until(meetings[0], now)
    if settings.local_time is not None:
        # The audit allows an additional hour for clocks that go back.
        clock_change = clock_change_minutes(settings.local_time, now_us, minutes_left)
        minutes_left -= max(clock_change, -60)
    hold_minutes = min(rules.answer_days * 24 * 60, max(minutes_left, 1))
    is_in_break = find_break(requirements, term.calendar) is not None
    return hold_minutes * _MINUTE_MS, rules.needs_approval(room, len(meetings), is_in_break)


def _find_exceeded_limit(
    state: WriteModel, term: Term, rules: TermRules, owner: str, now: Moment
) -> RuleViolation | None:
    today = str(now.day)
    today_count = 0
    open_count = 0
    for key, request in term.requests.of_owner(owner):
        today_count += request.day == today
        if request.was_granted_at_once:
            open_count += _has_future_meeting(state, term, key, now)
        else:
            open_count += state.holds.find(*key) is not None
    if open_count >= rules.pending_max:
        return RuleViolation(TOO_MANY_PENDING, {"limit": rules.pending_max})
    return RuleViolation(TOO_MANY_TODAY, {"limit": REQUESTS_A_DAY_MAX}) if today_count >= REQUESTS_A_DAY_MAX else None


def _has_future_meeting(state: WriteModel, term: Term, key: TransactionKey, now: Moment) -> bool:
    outcome = state.find_outcome(*key)
    if outcome is None:
        return False
    meetings = requested_meetings(outcome.fit, term.calendar)
    if outcome.released_seq:
        # A release from a later day keeps the meetings before that day.
        kept_placements = term.past[key].placements if key in term.past else ()
        kept_times = union(placement.times for placement in kept_placements)
        meetings = meetings._replace(stored=meetings.stored & kept_times)
    return any(minutes_until(meeting, now) > 0 for meeting in meetings.occurrences())


def review_answer(state: WriteModel, caller: Caller, now: Moment, command: Answer, decision: Decision) -> Decision:
    """Apply the rules for pending requests to `decision`, which is what a proposal would get."""
    if not isinstance(decision, Accepted):
        return decision
    [event], transaction_id = decision.events, command.transaction_id
    hold = state.holds.find(event.body[0], event.request_id)
    if hold is None or not hold.is_request or event.type == events.Expired.__name__:
        return decision
    if caller.role == REQUESTER_ROLE:
        return Accepted((rejection_event(hold, Rejection(WITHDRAWN)),), decision.answer)
    if not caller.may_approve:
        reason = "a program cannot answer a pending request; sign in as a coordinator of its faculty or an operator"
        return ReadResult(invalid_result(transaction_id, commands.FORBIDDEN, reason))
    if not command.accept:
        if not is_name(command.reason):
            return ReadResult(bad_name_result(transaction_id, "reason", command.reason))
        return Accepted((rejection_event(hold, Rejection(DECLINED, command.reason)),), decision.answer)
    requirements = events.recorded_requirements_of(hold.reserved) or ANY
    meetings = requested_meetings(requirements, hold.term.calendar).occurrences()
    if not meetings:  # the term's dates or breaks changed while the request was pending
        return ReadResult(violation_result(transaction_id, RuleViolation(NO_MEETINGS_LEFT, {})))
    # An outage extends the deadline, possibly beyond the start of the first meeting.
    if has_begun(meetings[0], now):
        return Accepted((rejection_event(hold, Rejection(BEGUN)),), rejected_result(transaction_id))
    return decision


def is_allowed_for_owner(state: WriteModel, command: Any, owner: str) -> bool:
    """Return whether a command only withdraws, releases or amends this requester's own bookings."""
    if (type(command) is Answer and not command.accept) or (type(command) is Release and not command.by_import):
        transactions = [] if command.faculty_id is None else [(command.faculty_id, command.transaction_id)]
    elif type(command) is CorrectPlacements:
        if command.concerns_closures or command.changes or command.dismisses:
            return False
        transactions = [(faculty_id, transaction_id) for faculty_id, transaction_id, *_ in command.amendments]
    else:
        return False
    keys = [(faculty_id, request_id_of(transaction_id)) for faculty_id, transaction_id in transactions]
    is_one_faculty = len({faculty_id for faculty_id, _ in keys}) == 1  # the event's actor
    return is_one_faculty and all(state.owner_of(key) == owner != "" for key in keys)


def is_cancellation(effect: BookingEffect) -> bool:
    old, new = effect.old_requirements, effect.requirements
    return not (effect.added or effect.moved) and all(
        getattr(old, name) == getattr(new, name) for name in _FIXED_FIELDS
    )


def refuse_requester(command: Any) -> ReadResult:
    reason = "a requester may only ask for a room, withdraw their own requests and cancel their own meetings"
    return refuse_command(command, commands.FORBIDDEN, reason)
