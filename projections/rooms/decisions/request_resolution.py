"""Resolve the term and program of a room request once the directory is active.

Requests arrive through faculty processes, which number their programs themselves, and through web interfaces, which
send only a name. The primary gives a program one id either way.
"""

from __future__ import annotations

from typing import Final

from projections.rooms.commands import INVALID, SIMILAR_NAME, Reserve, Result
from projections.rooms.decisions.field_validation import truncate_reason
from projections.rooms.domain.requirements import EVENTS_PROGRAM
from projections.rooms.domain.term_rules import REQUESTS_PROGRAM
from projections.rooms.events import Reserved
from projections.rooms.state.outcomes import TransactionOutcome
from projections.rooms.state.write_model import WriteModel

ASSIGNED_IDS: Final = range(1_000_000_000, 1_002_000_000)
"""The program ids that the primary assigns. A faculty that sends one of them gets it only for the same name."""


def resolve_term_and_program(
    state: WriteModel, command: Reserve, first: Reserved | TransactionOutcome | None
) -> Reserve:
    """Return the request with the term and program id that the log uses. `first` is the request that it retries."""
    if command.default_term:
        # A retry keeps its first term, even if the current term has changed since.
        term = state.directory.current_term if first is None else state.term_by_number(first.term).name
        if term is not None and term != command.term:
            command = command._replace(term=term)
    if command.program == EVENTS_PROGRAM and command.fit and state.directory.allows_events_program:
        command = command._replace(fit=command.fit._replace(name=command.fit.title))
    program_id = _resolve_program(state, command, first)
    # The first request of a faculty that an operator added registers it under the directory's name.
    if command.faculty_id not in state.faculties and command.faculty_id in state.directory.faculties:
        command = command._replace(faculty=state.directory.faculties[command.faculty_id])
    return command if program_id == command.program_id else command._replace(program_id=program_id)


def _resolve_program(state: WriteModel, command: Reserve, first: Reserved | TransactionOutcome | None) -> int:
    faculty_id, sent_id, name = command.faculty_id, command.program_id, command.program
    aliases = state.directory.program_aliases
    registered_name = state.programs.get((faculty_id, sent_id))
    if not command.by_name:
        if aliases and (faculty_id, sent_id) in aliases:
            return aliases[faculty_id, sent_id]
        if registered_name is not None and (registered_name == name or sent_id not in ASSIGNED_IDS):
            return sent_id
        # A retry with another id is a conflict, unless the primary chose the first request's id.
        if first is not None and first.program_id not in ASSIGNED_IDS and sent_id not in ASSIGNED_IDS:
            return sent_id
    # Before the activation a name could get several ids, and a retry must keep the one that it had.
    if first is not None and state.programs[faculty_id, first.program_id] == name:
        return first.program_id
    known_ids = state.program_ids.get(faculty_id, {})
    if name in known_ids:
        return known_ids[name]
    # With `by_name`, an id other than 0 is the one that the configuration gives to this name.
    if registered_name is None and (faculty_id, sent_id) not in aliases and (sent_id or not command.by_name):
        return sent_id
    new_id = ASSIGNED_IDS.start + len(known_ids)
    while (faculty_id, new_id) in state.programs or (faculty_id, new_id) in aliases:
        new_id += 1
    return new_id


def refuse_similar_program_name(state: WriteModel, command: Reserve) -> Result | None:
    """Return a refusal if a new program's name may be another spelling of a known one."""
    known_ids = state.program_ids.get(command.faculty_id, {})
    if not known_ids or command.program in known_ids:
        return None
    similar_names = state.program_names[command.faculty_id].similar_names(command.program)
    similar_name = next((name for name in similar_names if name not in (REQUESTS_PROGRAM, EVENTS_PROGRAM)), None)
    if similar_name is None:
        return None
    reason = truncate_reason(f"the existing program {similar_name} has a name similar to {command.program}")
    return Result(command.transaction_id, INVALID, SIMILAR_NAME, reason, known=similar_name)
