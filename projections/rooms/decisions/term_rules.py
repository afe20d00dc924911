"""Internal: decide an operator's command to set or change the rules of a term."""

from __future__ import annotations

from es.machine import Accepted, Decision, Event, ReadResult
from projections.rooms import commands, events
from projections.rooms.commands import SetTermRules, TermChangeResult
from projections.rooms.decisions.field_validation import truncate_reason
from projections.rooms.decisions.reserve import DecisionSettings, configured_date_events
from projections.rooms.decisions.results import invalid_result, not_activated_result
from projections.rooms.decisions.term_dates import answer_before_term_change, open_configured_term
from projections.rooms.domain.event_declarations import required_level
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.term_rules import TermRules
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.event_encoding import event_of
from projections.rooms.policies.best_fit import catalog_index
from projections.rooms.state.write_model import WriteModel


def set_term_rules(state: WriteModel, settings: DecisionSettings, command: SetTermRules) -> Decision:
    """Decide new rules for a term, and open it if necessary. Their ranges are checked when the message is decoded."""
    transaction_id, request_id = command.transaction_id, request_id_of(command.transaction_id)
    if state.directory.format_level < required_level(events.TermRulesSet):
        return ReadResult(not_activated_result(transaction_id))
    if (answer := answer_before_term_change(state, settings, command)) is not None:
        return answer
    term = state.terms.get(command.term)
    catalog, old_rules = (settings.catalog, None) if term is None else (term.catalog, term.rules)
    for name in (*(command.request_rooms or ()), *(command.without_approval or ())):
        if normalize_name(name) not in catalog_index(catalog).labelled:
            reason = truncate_reason(f"the term has no room, building or label {name}; see `aulario room list`")
            return ReadResult(invalid_result(transaction_id, commands.NO_SUCH_ROOM, reason))
    rules, reply = changed_rules(old_rules, command), TermChangeResult(transaction_id, command.term)
    if rules == old_rules:
        return ReadResult(reply)
    new_events: list[Event] = []
    if term is None:
        term, new_events = open_configured_term(state, settings, command.term, request_id)
        new_events += configured_date_events(settings, term, request_id)
    rules_event = event_of(events.TermRulesSet(term.number, *rules), command.actor, request_id)
    return Accepted([*new_events, rules_event], reply)


def changed_rules(before: TermRules | None, command: SetTermRules) -> TermRules:
    values = {name: getattr(command, name) for name in TermRules._fields}
    return (before or TermRules())._replace(**{name: value for name, value in values.items() if value is not None})
