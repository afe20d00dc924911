"""Decide room requests, and the faculties' acceptance or rejection of proposed rooms.

Each function returns the events that a command causes, or a reply without events. None of them modifies the state, and
invalid input is refused rather than raised.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import date, datetime
from functools import lru_cache
from typing import Final

from es.machine import Accepted, Decision, Event, ReadResult, Refused
from es.name_validation import ID_MAX, is_name
from projections.rooms import commands, events
from projections.rooms.commands import Answer, Proposal, Reserve, Result
from projections.rooms.decisions import term_admission
from projections.rooms.decisions.denied_classes import with_cancelled_meetings, without_cancelled_dates
from projections.rooms.decisions.field_validation import (
    find_bad_field,
    is_text,
    term_reason,
    truncate_reason,
)
from projections.rooms.decisions.prechecks import find_likely_mistake, why_no_room_fits
from projections.rooms.decisions.quotas import NOT_EXPIRED_YET, find_exceeded_quota
from projections.rooms.decisions.request_resolution import (
    is_unused_program_id,
    refuse_similar_program_name,
    resolve_term_and_program,
)
from projections.rooms.decisions.results import (
    accepted_result,
    bad_field_result,
    bad_name_result,
    denied_result,
    expiry_event,
    invalid_result,
    rejected_result,
    result_of,
    timeout_result,
    unknown_result,
)
from projections.rooms.decisions.retries import answer_retry_of_finished, answer_retry_of_hold, without_past_rooms
from projections.rooms.decisions.substitute_rooms import bad_elsewhere_reason, complete_booking, first_free_stretch
from projections.rooms.directory.events import ProgramAliased
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.headcount import seats_in
from projections.rooms.domain.limits import Quotas
from projections.rooms.domain.requested_dates import has_past_meeting, limit_from_today, resolve_dates
from projections.rooms.domain.requirements import ANY, NO_SUCH_ROOM, Requirements, allocation_requirements
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar, parse_date, requested_times
from projections.rooms.domain.term_rules import REQUESTS_PROGRAM
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.event_encoding import event_of
from projections.rooms.events import faculty_actor
from projections.rooms.policies.base import FEWEST_ROOMS, PLANNED, Policy, RoomSelection
from projections.rooms.policies.best_fit import BY_FIT, choose_rooms
from projections.rooms.policies.departments import CourseNames, preferred_department_rooms
from projections.rooms.policies.fewest_rooms import choose_by_fit
from projections.rooms.policies.planned import planned_room, planned_rooms
from projections.rooms.state.holds import Hold
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import WriteModel

_REQUIREMENT_FIELDS: Final = events.Reserved._fields[events.Reserved._fields.index("seats") :]


@dataclass(slots=True, frozen=True)
class DecisionSettings:
    """The configuration that a primary uses to decide requests.

    Events record the outcome of each decision, so replay does not need it. `terms` lists the terms that requests may
    name; None allows any. The first request for a term opens it, with its dates from `calendars` if there are any.
    `today` converts a log time to the cluster's date; without it, the primary knows only the dates in messages.
    Without `allows_sample_rooms`, the sample rooms are refused even before the cluster has real ones.
    """

    catalog: Catalog
    hold_ms: int
    policy: Policy
    bounds: Quotas
    terms: frozenset[str] | None = None
    calendars: Mapping[str, TermCalendar] | None = None
    today: Callable[[int], date] | None = None
    local_time: Callable[[int], datetime] | None = None
    allows_sample_rooms: bool = True
    first_unlocked_day: str = ""
    """Set for a request without meeting times in a term whose past is locked."""
    is_zone_unknown: bool = False
    """Whether local times are in UTC only because no time zone was chosen."""
    prefers_department_rooms: bool = True
    """False only in a dry run that finds out which requests would get a room without that preference."""

    def calendar_of(self, term: str) -> TermCalendar | None:
        return self.calendars.get(term) if self.calendars else None


def decide_reserve(
    state: WriteModel, settings: DecisionSettings, command: Reserve, now_us: int, owner: str = ""
) -> Decision:
    """Decide a room request: propose rooms or deny it (requirement A7).

    A repeated request gets the same proposal while it is pending, and its result afterwards (requirement A10), even if
    it was decided by an older version or under another configuration. With `accept`, a new request's rooms are
    confirmed at once; a proposal that is already pending still needs its answer. `owner` is set for a requester.
    """
    field = find_bad_field(command)
    if field is not None:
        return ReadResult(bad_field_result(command.transaction_id, field))
    request_id = request_id_of(command.transaction_id)
    hold = state.holds.find(command.faculty_id, request_id)
    outcome = state.find_outcome(command.faculty_id, request_id) if hold is None else None
    # Faculties accept every proposal that they get, so only its owner may get that of a pending request.
    if (hold or outcome) and state.owner_of((command.faculty_id, request_id)) != owner:
        reason = "this id was already used by someone else; send the request with a new id"
        return ReadResult(invalid_result(command.transaction_id, commands.CONFLICT, reason))
    sent_program_id = command.program_id
    command = resolve_term_and_program(state, command, outcome if hold is None else hold.reserved)
    term = state.terms.get(command.term)
    if term is not None and term.cancelled_without_room:
        command = without_cancelled_dates(command, term)
    if hold is not None:
        return answer_retry_of_hold(state, command, hold, now_us)
    if outcome is not None:
        decision = answer_retry_of_finished(state, command, outcome)
        if outcome.now is not None and settings.today is not None:  # a correction has changed its rooms
            return without_past_rooms(decision, state, (command.faculty_id, request_id), settings.today(now_us))
        return decision
    if command.program == REQUESTS_PROGRAM and not owner:
        reason = f"the program (programa) {REQUESTS_PROGRAM} is reserved for requesters' bookings; choose another name"
        return ReadResult(invalid_result(command.transaction_id, commands.BAD_FIELD, reason))
    if (refusal := _check_term_and_names(state, command, term, request_id)) is not None:
        return ReadResult(refusal)
    if command.elsewhere and (owner or not command.accept):
        # Only a confirmed booking can be corrected, and a requester's may have to wait for approval.
        command = command._replace(elsewhere=())
    decision = _decide_new_request(state, settings, command, term, request_id, now_us)
    # The faculty numbers this program differently from the log. Record its id as an alias for later requests.
    if command.program_id != sent_program_id and not command.by_name:
        alias = ProgramAliased(command.faculty_id, sent_program_id, command.program_id)
        return _with_alias_event(state, settings.bounds, decision, alias, request_id)
    return decision


def _check_term_and_names(
    state: WriteModel, command: Reserve, term: Term | None, request_id: str | bytes
) -> Result | None:
    """Return a refusal if a new request's term is closed, or if it would log an invalid or mistyped name."""
    if command.term in state.closed_terms:
        closed_reason = term_reason("the term (semester)", command.term, "is closed")
        return invalid_result(command.transaction_id, commands.TERM_CLOSED, closed_reason)
    is_known = (command.faculty_id, command.program_id) in state.programs
    # A UUID request of a known program in an open term adds no name to the log.
    if term is None or not is_known or isinstance(request_id, str):
        bad_name = _find_invalid_new_name(state, command, request_id)
        if bad_name is not None:
            return bad_name_result(command.transaction_id, *bad_name)
    if not is_known and command.checks:
        return refuse_similar_program_name(state, command)
    return None


def _with_alias_event(
    state: WriteModel, quotas: Quotas, decision: Decision, alias: ProgramAliased, request_id: str | bytes
) -> Decision:
    """Append the event for a new alias to a decision. Without an alias, the id is resolved by its name each time.

    The id of another program must not become an alias, because that would redirect the other program's requests.
    """
    is_new = is_unused_program_id(state, alias.faculty_id, alias.alias)
    is_within_quota = len(state.directory.program_aliases) < quotas.programs_ever_max
    if not (isinstance(decision, Accepted) and is_new and is_within_quota):
        return decision
    alias_event = event_of(alias, faculty_actor(alias.faculty_id), request_id)
    # Count `reports` from the start, because -1 would now refer to the alias.
    return Accepted([*decision.events, alias_event], decision.answer, decision.reports % len(decision.events))


def _decide_new_request(
    state: WriteModel,
    settings: DecisionSettings,
    command: Reserve,
    term: Term | None,
    request_id: str | bytes,
    now_us: int,
) -> Decision:
    """Decide a request whose transaction id is new. `term` is None if the request would open it."""
    if command.over_capacity and (command.planned is None or not command.planned_only):
        reason = "over capacity (sobrecupo) needs exactly one room; send prevista and solo_prevista"
        return ReadResult(invalid_result(command.transaction_id, commands.BAD_FIELD, reason))
    if command.also_planned and not (
        command.planned and len(command.also_planned) + 1 == command.classrooms + command.labs
    ):
        reason = "wrong number of planned rooms; name the first in prevista, and all others in otras_previstas"
        return ReadResult(invalid_result(command.transaction_id, commands.BAD_FIELD, reason))
    sender_day = ""
    calendar = settings.calendar_of(command.term) if term is None else term.calendar
    if command.fit is not None:
        sender_day = command.fit.since
        try:
            command = _with_resolved_dates(command, command.fit, calendar)
        except InvalidDates as error:
            return ReadResult(invalid_result(command.transaction_id, commands.BAD_FIELD, truncate_reason(str(error))))
    if command.elsewhere and (bad_elsewhere := bad_elsewhere_reason(command, calendar)):
        return ReadResult(invalid_result(command.transaction_id, commands.BAD_FIELD, bad_elsewhere))
    if command.checks and (mistake := find_likely_mistake(state, command, term)) is not None:
        return ReadResult(mistake)
    if (term_refusal := _term_refusal_reason(state, settings, command.term, term)) is not None:
        return ReadResult(invalid_result(command.transaction_id, commands.UNKNOWN_TERM, term_refusal))
    unsatisfiable = None
    if command.fit is not None and allocation_requirements(command.fit) is not None:
        unsatisfiable = _refuse_unsatisfiable(settings, command, command.fit, term)
        # A list row that no room could satisfy is recorded, so that it stays on the list of pending decisions.
        if unsatisfiable and not (command.fit.origin and unsatisfiable.code == NO_SUCH_ROOM and term):
            return ReadResult(unsatisfiable)
    is_known = (command.faculty_id, command.program_id) in state.programs
    refusal = find_exceeded_quota(state, settings.bounds, settings.catalog.catalog_id, command, term, is_known)
    if refusal is not None:
        return Refused(Result(command.transaction_id, commands.UNAVAILABLE, *refusal))
    if unsatisfiable and term:
        events_of_denial = _unsatisfiable_events(state, with_cancelled_meetings(command, term), term, request_id)
        return Accepted(events_of_denial, unsatisfiable)
    if command.elsewhere and (decision := _book_around_taken_dates(state, settings, command, request_id, now_us)):
        return decision
    return _propose_or_deny(state, settings, with_cancelled_meetings(command, term), request_id, now_us, sender_day)


def _book_around_taken_dates(
    state: WriteModel, settings: DecisionSettings, command: Reserve, request_id: str | bytes, now_us: int
) -> Decision | None:
    """Decide a request with `elsewhere`, or return None if its planned room is taken for further meetings."""
    term = state.terms.get(command.term) or _unopened_term(state, settings, command.term)
    stretch = first_free_stretch(command, term)
    if stretch is None:
        return None
    decision = _propose_or_deny(state, settings, command._replace(fit=stretch), request_id, now_us)
    if not isinstance(decision, Accepted):
        return decision
    today = None if settings.today is None else settings.today(now_us)
    correction, reply = complete_booking(with_cancelled_meetings(command, term), term, stretch, decision.answer, today)
    return Accepted([*decision.events, correction], reply, decision.reports)


def _unopened_term(state: WriteModel, settings: DecisionSettings, name: str) -> Term:
    """Return a temporary term to choose rooms from, because deciding must not modify the state."""
    term = Term(name, state.opened_term_count + 1, settings.catalog)
    term.timetable.calendar = settings.calendar_of(name)
    term.neighbors = state.overlapping_terms(name, term.calendar)
    return term


def _term_refusal_reason(state: WriteModel, settings: DecisionSettings, name: str, term: Term | None) -> str | None:
    """Return why a term takes no new request, or None if it does."""
    # A term that an operator chose, or supplied the rooms for, need not be in the configuration.
    is_configured = settings.terms is None or name in settings.terms
    if not (is_configured or (term and term.is_listed) or name == state.directory.current_term):
        suffix = "is not listed in the configuration (terms)"
        return term_reason("the term (semester)", name, suffix, _sorted_terms(settings.terms))
    if settings.allows_sample_rooms and not term_admission.has_real_rooms(state, settings.catalog):
        return None  # trials and the reference load make up their terms
    if term is None and name not in (settings.terms or ()):
        similar_term = term_admission.find_similar_known_term(state, name, settings.calendars or ())
        if similar_term is not None:
            return term_admission.similar_term_reason(name, similar_term)
    catalog = settings.catalog if term is None else term.catalog
    return term_admission.sample_rooms_reason(state, name) if catalog.is_sample else None


def _with_resolved_dates(command: Reserve, requirements: Requirements, calendar: TermCalendar | None) -> Reserve:
    resolved = resolve_dates(requirements, calendar)
    return command if resolved is requirements else command._replace(fit=None if resolved == ANY else resolved)


def _denied_event(command: Reserve, term: Term, policy_number: int, code: str) -> events.Denied:
    request = command.faculty_id, command.program_id, term.number, command.classrooms, command.labs, command.partial
    return events.Denied(*request, policy_number, code, *events.requirement_fields(command.fit))


def _unsatisfiable_events(state: WriteModel, command: Reserve, term: Term, request_id: str | bytes) -> list[Event]:
    actor = faculty_actor(command.faculty_id)
    denied_event = _denied_event(command, term, BY_FIT.number, NO_SUCH_ROOM)
    return [*_registration_events(state, command, actor, request_id), event_of(denied_event, actor, request_id)]


def decide_answer(state: WriteModel, command: Answer, now_us: int) -> Decision:
    """Decide a faculty's answer to a proposal: confirm the rooms or free them (requirement A8).

    An answer at or after the deadline is too late, even if the expiration has not been logged yet (requirement A9).
    Repeated answers get the first result (requirement A10).
    """
    transaction_id = command.transaction_id
    request_id = request_id_of(transaction_id)
    if command.faculty_id is None:  # the answer omitted it, and its connection does not identify a faculty
        holds = state.holds.find_all(request_id)
        if len(holds) > 1:
            reason = "several faculties have a proposal with this transaction id; send faculty_id"
            return ReadResult(invalid_result(transaction_id, commands.AMBIGUOUS, reason))
        hold = holds[0] if holds else None
    else:
        hold = state.holds.find(command.faculty_id, request_id)
    if hold is not None:
        return _end_hold(state, hold, transaction_id, command.accept, now_us)
    # No request with such an id was ever accepted, and it may not fit into a lookup key.
    if not is_text(transaction_id) or not 0 <= (command.faculty_id or 0) <= ID_MAX:
        return ReadResult(unknown_result(transaction_id))
    faculty_ids = sorted(state.faculties) if command.faculty_id is None else (command.faculty_id,)
    finished_transactions = []
    for owner in faculty_ids:
        outcome = state.find_outcome(owner, request_id)
        if outcome is not None:
            finished_transactions.append((owner, outcome))
    if len(finished_transactions) > 1:
        reason = "several faculties have used this transaction id; send faculty_id"
        return ReadResult(invalid_result(transaction_id, commands.AMBIGUOUS, reason))
    if not finished_transactions:
        return ReadResult(unknown_result(transaction_id))
    [(faculty_id, outcome)] = finished_transactions
    return ReadResult(result_of(state, transaction_id, faculty_id, outcome), outcome.seq)


def _find_invalid_new_name(state: WriteModel, command: Reserve, request_id: str | bytes) -> tuple[str, str] | None:
    """Return the field and value of the first invalid name that would be written to the log, or None.

    Names that are already in the log are not checked, and the faculty's name may be empty.
    """
    if isinstance(request_id, str) and not is_name(request_id):
        return "transaction_id", request_id
    if command.term not in state.terms and not is_name(command.term):
        return "semester", command.term
    if command.faculty and command.faculty_id not in state.faculties and not is_name(command.faculty):
        return "facultad", command.faculty
    if (command.faculty_id, command.program_id) not in state.programs and not is_name(command.program):
        return "programa", command.program
    return None


def _refuse_unsatisfiable(
    settings: DecisionSettings, command: Reserve, requirements: Requirements, term: Term | None
) -> Result | None:
    """Return a refusal if no room meets the requirements, or if no meeting falls within the term."""
    catalog = settings.catalog if term is None else term.catalog
    if command.over_capacity:
        requirements = requirements._replace(seats=0)
    reason = why_no_room_fits(catalog, command.classrooms, command.labs, requirements)
    if reason is not None:
        return invalid_result(command.transaction_id, NO_SUCH_ROOM, reason)
    calendar = settings.calendar_of(command.term) if term is None else term.calendar
    if calendar is not None and not requested_times(calendar, requirements.times):
        reason = (
            f"the request has no meeting within the term, {requirements.since or calendar.first} to {calendar.last}"
        )
        return invalid_result(command.transaction_id, commands.BAD_FIELD, reason)
    return None


@lru_cache(maxsize=8)
def _sorted_terms(terms: frozenset[str]) -> tuple[str, ...]:
    """Sort the configured terms. Cached, because there may be a thousand and a client may repeat an unknown one."""
    return tuple(sorted(terms))


def _end_hold(state: WriteModel, hold: Hold, transaction_id: str, accept: bool, now_us: int) -> Accepted:
    if now_us >= state.holds.deadline_us(hold):
        return Accepted((expiry_event(hold),), timeout_result(transaction_id))
    faculty_id = hold.reserved.faculty_id
    if not accept:
        rejected = event_of(events.Rejected(faculty_id), faculty_actor(faculty_id), hold.request_id)
        return Accepted((rejected,), rejected_result(transaction_id))
    confirmed_event = event_of(events.Confirmed(faculty_id), faculty_actor(faculty_id), hold.request_id)
    names = hold.term.catalog.names
    reserved_event = hold.reserved
    rooms = names(reserved_event.classrooms), names(reserved_event.labs), names(reserved_event.mobile)
    return Accepted(
        (confirmed_event,), accepted_result(transaction_id, *rooms, events.recorded_requirements_of(reserved_event))
    )


def _propose_or_deny(
    state: WriteModel,
    settings: DecisionSettings,
    command: Reserve,
    request_id: str | bytes,
    now_us: int,
    sender_day: str = "",
) -> Decision:
    """Choose rooms for a new request, or deny it.

    Expired proposals are cleaned up slightly after their deadline (requirement A9), so rooms may be about to become
    free. If a request finds too few rooms while such a cleanup is due, it gets BUSY and can be retried, instead of
    being denied for good.
    """
    actor = faculty_actor(command.faculty_id)
    new_events = _registration_events(state, command, actor, request_id)
    term = state.terms.get(command.term)
    if term is None:
        term = _unopened_term(state, settings, command.term)
        new_events += [
            *term_opening_events(state, term, actor, request_id),
            *configured_date_events(settings, term, request_id),
        ]
    catalog = term.catalog
    if settings.first_unlocked_day:
        command = _limit_request_from_today(settings, command, term, now_us, settings.first_unlocked_day) or command
    selection, policy_number, shortages = _select_rooms(state, settings, command, term)
    if commands.NOT_ENOUGH_ROOMS in shortages and (
        future_command := _limit_request_from_today(settings, command, term, now_us, sender_day)
    ):
        # Past meetings block nothing, also for senders that do not know about dates.
        second_try = _select_rooms(state, settings, future_command, term)
        if _room_count(second_try[0]) > _room_count(selection):
            command, (selection, policy_number, shortages) = future_command, second_try
    faculty_id, classrooms, labs, requirements = command.faculty_id, command.classrooms, command.labs, command.fit
    hold_ms, accept = command.hold_ms or settings.hold_ms, command.accept
    if shortages and state.holds.has_overdue(now_us):
        return Refused(Result(command.transaction_id, commands.UNAVAILABLE, *NOT_EXPIRED_YET))
    # The sender wants this room or none, so a taken room is an error rather than a denial to be logged.
    if command.planned_only and command.planned is not None and selection is None:
        room_ids = " or ".join((command.planned, *command.also_planned))
        reason = truncate_reason(f"room {room_ids} is not free or does not suit the request")
        return ReadResult(invalid_result(command.transaction_id, commands.NOT_FREE, reason))
    reply: Proposal | Result
    if selection is None:
        denied_event = _denied_event(command, term, policy_number, commands.NOT_ENOUGH_ROOMS)
        new_events.append(event_of(denied_event, actor, request_id))
        reply = denied_result(command.transaction_id, catalog, faculty_id, labs, requirements or ANY)
    else:
        reserved_event = events.Reserved(
            faculty_id=faculty_id,
            program_id=command.program_id,
            term=term.number,
            asked_classrooms=classrooms,
            asked_labs=labs,
            partial=command.partial,
            policy=policy_number,
            hold_ms=hold_ms,
            classrooms=selection.classrooms,
            labs=selection.labs,
            mobile=selection.mobile,
            **dict(zip(_REQUIREMENT_FIELDS, events.requirement_fields(requirements), strict=True)),
        )
        new_events.append(event_of(reserved_event, actor, request_id))
        names = catalog.names
        rooms = names(selection.classrooms), names(selection.labs), names(selection.mobile)
        # A retry is answered from the event, in which empty requirements are the same as none.
        recorded_requirements = None if requirements == ANY else requirements
        if accept:
            reply = accepted_result(command.transaction_id, *rooms, recorded_requirements)
        else:
            reply = Proposal(command.transaction_id, *rooms, now_us + hold_ms * 1_000, recorded_requirements)
    reported_index = len(new_events) - 1
    for code in shortages:
        if code not in term.alerts:  # raise each alert only once until rooms are freed
            new_events.append(event_of(events.AlertRaised(code, term.name), events.SYSTEM_ACTOR, request_id))
    if accept and selection is not None:  # after the alerts, as in the log of a full exchange
        reported_index = len(new_events)
        new_events.append(event_of(events.Confirmed(faculty_id), actor, request_id))
    return Accepted(new_events, reply, reports=reported_index)


def _select_rooms(
    state: WriteModel, settings: DecisionSettings, command: Reserve, term: Term
) -> tuple[RoomSelection | None, int, tuple[str, ...]]:
    """Return the rooms for a request or None for a denial, the number of the deciding policy, and its shortages."""
    catalog, classrooms, labs = term.catalog, command.classrooms, command.labs
    requirements = allocation_requirements(command.fit)
    free_mask = term.free_at(() if requirements is None else requirements.times) & catalog.rooms_open_to(
        command.faculty_id
    )
    if command.fit is not None and not (classrooms or labs):
        return _select_spread_rooms(catalog, free_mask, command, command.fit)
    selection, policy_number = None, PLANNED
    if (room := command.planned) is not None:
        rooms = room, *command.also_planned
        selection = planned_rooms(catalog, free_mask, classrooms, labs, requirements or ANY, rooms)
        if selection is None and command.over_capacity and requirements is not None:
            selection = planned_room(catalog, free_mask, classrooms, labs, requirements._replace(seats=0), room)
            policy_number = events.OVER_CAPACITY
    if selection is None and (room is None or not command.planned_only):
        policy = settings.policy if requirements is None else BY_FIT
        preferred = _department_rooms(state, command, catalog) if settings.prefers_department_rooms else 0
        selection = choose_rooms(policy, catalog, free_mask, classrooms, labs, command.partial, requirements, preferred)
        policy_number = policy.number
    return selection, policy_number, _shortage_alert_codes(command, selection, free_mask & catalog.labs)


def _department_rooms(state: WriteModel, command: Reserve, catalog: Catalog) -> int:
    if command.fit is None:
        return 0
    faculty = state.faculties.get(command.faculty_id, command.faculty)
    program = state.programs.get((command.faculty_id, command.program_id), command.program)
    return preferred_department_rooms(catalog, CourseNames(faculty, program), command.fit)


def _select_spread_rooms(
    catalog: Catalog, free_mask: int, command: Reserve, fit: Requirements
) -> tuple[RoomSelection | None, int, tuple[str, ...]]:
    """Decide a spread request like `_select_rooms`. Its planned room counts only if that seats everyone."""
    if command.planned is not None:
        selection = planned_room(catalog, free_mask, 1, 0, fit._replace(seats=fit.headcount), command.planned)
        if selection or command.planned_only:
            return selection, PLANNED, () if selection else (commands.NOT_ENOUGH_ROOMS,)
    selection = choose_by_fit(catalog, free_mask, 0, 0, command.partial, fit)
    is_seated = selection and seats_in(catalog, selection.classrooms) >= fit.headcount
    return selection, FEWEST_ROOMS, () if is_seated else (commands.NOT_ENOUGH_ROOMS,)


def _room_count(selection: RoomSelection | None) -> int:
    return sum(map(len, selection or ()))


def _limit_request_from_today(
    settings: DecisionSettings, command: Reserve, term: Term, now_us: int, sender_day: str
) -> Reserve | None:
    """Return the request limited to today onward, or None if it names its own dates or the term is not running."""
    requirements, calendar = command.fit or ANY, term.calendar
    if calendar is None or requirements.weeks or requirements.schedule or requirements.first:
        return None
    today = parse_date(sender_day) if sender_day else settings.today and settings.today(now_us)
    if not today or not has_past_meeting(requirements.times, calendar, today):
        return None
    future_requirements = limit_from_today(requirements, calendar, today)
    has_future = future_requirements.schedule and requested_times(calendar, future_requirements.times)
    return command._replace(fit=future_requirements) if has_future else None


def _registration_events(state: WriteModel, command: Reserve, actor: str, request_id: str | bytes) -> list[Event]:
    """Return the events that register a faculty and a program on their first request (requirement A21).

    A program is also logged again whenever its name differs from that of its previous request.
    """
    new_events = []
    if command.faculty_id not in state.faculties:
        new_events.append(event_of(events.FacultyRegistered(command.faculty_id, command.faculty), actor, request_id))
    program = command.faculty_id, command.program_id
    registered_name = state.programs.get(program)
    previous_name = state.asked_as.get(program, registered_name)
    if command.program != previous_name:
        # Accept a known program id regardless of the name sent with it. An invalid name is not logged and is treated as
        # the registered name; otherwise the log would imply that the previous name was used again.
        name = command.program if registered_name is None or is_name(command.program) else registered_name
        if name != previous_name:
            new_events.append(event_of(events.ProgramRegistered(*program, name), actor, request_id))
    return new_events


def term_opening_events(state: WriteModel, term: Term, actor: str, request_id: str | bytes) -> list[Event]:
    """Return the events that open a term, on behalf of an operator or of the first request that names it."""
    opened_event = event_of(events.TermOpened(term.name, term.number, term.catalog.catalog_id), actor, request_id)
    return [*catalog_adoption_events(state, term.catalog, actor, request_id), opened_event]


def configured_date_events(settings: DecisionSettings, term: Term, request_id: str | bytes) -> list[Event]:
    """Return the event that gives a new term its configured dates, or no event if it has none."""
    if (calendar := settings.calendar_of(term.name)) is None:
        return []
    return [event_of(events.TermDated.of(term.number, calendar), events.SYSTEM_ACTOR, request_id)]


def catalog_adoption_events(state: WriteModel, catalog: Catalog, actor: str, request_id: str | bytes) -> list[Event]:
    """Return the event that stores a catalog in the log, or no event if it is already there."""
    if catalog.catalog_id in state.catalogs:
        return []
    return [event_of(events.CatalogAdopted(catalog.catalog_id, *catalog.rows), actor, request_id)]


def _shortage_alert_codes(command: Reserve, selection: RoomSelection | None, free_labs: int) -> tuple[str, ...]:
    """Return the codes of the room shortage alerts that a request's chosen rooms trigger (requirement A13).

    An alert stays active until rooms of the term are freed. Labs do not count as exhausted if there are free labs that
    merely fail the request's requirements.
    """
    if selection is None:
        return (commands.NOT_ENOUGH_ROOMS,)
    missing_labs = command.labs - len(selection.labs)
    if not missing_labs and len(selection.classrooms) == command.classrooms:
        return ()
    are_exhausted = missing_labs and not (free_labs and (allocation_requirements(command.fit) or command.planned))
    labs_exhausted = (commands.LABS_EXHAUSTED,) if are_exhausted else ()
    is_fully_served = len(selection.classrooms) == command.classrooms and len(selection.mobile) == missing_labs
    return labs_exhausted if is_fully_served else (*labs_exhausted, commands.NOT_ENOUGH_ROOMS)
