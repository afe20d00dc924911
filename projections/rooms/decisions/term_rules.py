"""Decide an operator's command to set or change the rules of a term."""

from datetime import date

from es.machine import Accepted, Decision, Event, ReadResult
from projections.rooms import commands, events
from projections.rooms.commands import SetTermRules, TermChangeResult
from projections.rooms.decisions.field_validation import truncate_reason
from projections.rooms.decisions.reserve import DecisionSettings, configured_date_events
from projections.rooms.decisions.results import invalid_result
from projections.rooms.decisions.term_dates import answer_before_term_change, open_configured_term
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.requirements import NO_SUCH_ROOM
from projections.rooms.domain.term_rules import EVERYONE, OPERATORS, TermRules
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.event_encoding import event_of
from projections.rooms.policies.best_fit import catalog_index
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import WriteModel


def set_term_rules(
    state: WriteModel, settings: DecisionSettings, command: SetTermRules, today: date = date.min
) -> Decision:
    """Decide new rules for a term, and open it if necessary. Their ranges are checked when the message is decoded."""
    transaction_id = command.transaction_id
    request_id = request_id_of(command.transaction_id)
    if (answer := answer_before_term_change(state, settings, command)) is not None:
        return answer
    term = state.terms.get(command.term)
    catalog, old_rules = (settings.catalog, None) if term is None else (term.catalog, term.rules)
    for name in (*(command.request_rooms or ()), *(command.without_approval or ())):
        if normalize_name(name) not in catalog_index(catalog).labelled:
            reason = truncate_reason(f"the term has no room, building or label {name}; see `aulario room list`")
            return ReadResult(invalid_result(transaction_id, NO_SUCH_ROOM, reason))
    rules = changed_rules(old_rules, command)
    reply = TermChangeResult(transaction_id, command.term)
    is_in_use = term is not None and _is_in_use(state, term, today)
    is_published = _is_published_after(old_rules or TermRules(), command, is_in_use)
    if rules.open_to == EVERYONE and not is_published:
        reason = "a term that is open to everyone cannot be hidden; open it only to faculties or operators"
        return ReadResult(invalid_result(transaction_id, commands.BAD_FIELD, reason))
    # The default is not stored, so that equal rules compare equal and the event keeps its lowest version.
    rules = rules._replace(published=None)
    if rules.is_published != is_published:
        rules = rules._replace(published=is_published)
    if rules == old_rules:
        return ReadResult(reply)
    new_events: list[Event] = []
    if term is None:
        term, new_events = open_configured_term(state, settings, command.term, request_id)
        new_events += configured_date_events(settings, term, request_id)
    rules_event = event_of(events.TermRulesSet(term.number, *rules), command.actor, request_id)
    return Accepted([*new_events, rules_event], reply)


def _is_published_after(old_rules: TermRules, command: SetTermRules, is_in_use: bool) -> bool:
    if command.published is not None:
        return command.published
    if command.open_to in (None, old_rules.open_to):
        return old_rules.is_published
    # Suspending the bookings of a running term must not empty everyone's calendar.
    return command.open_to != OPERATORS or (old_rules.is_published and is_in_use)


def _is_in_use(state: WriteModel, term: Term, today: date) -> bool:
    has_begun = term.calendar is not None and term.calendar.first <= today
    return has_begun and (bool(term.past) or any(state.confirmed_outcomes(term)))


def changed_rules(before: TermRules | None, command: SetTermRules) -> TermRules:
    values = {name: getattr(command, name) for name in TermRules._fields}
    return (before or TermRules())._replace(**{name: value for name, value in values.items() if value is not None})
