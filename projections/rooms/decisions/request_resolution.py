"""Resolve the term and program of a room request.

Requests arrive through faculty processes, each of which numbers its programs itself, and through web interfaces, which
send only a name. The primary gives a program one id either way.
"""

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
    if first is not None and _is_name_of(state, command.faculty_id, first.program_id, command.program):
        command = command._replace(program_id=first.program_id)
    elif (program_id := _resolve_program(state, command)) != command.program_id:
        command = command._replace(program_id=program_id)
    if command.default_term:
        # A retry keeps its first term, even if the current term has changed since.
        term = state.directory.current_term if first is None else state.term_by_number(first.term).name
        if term is not None and term != command.term:
            command = command._replace(term=term)
    if command.program == EVENTS_PROGRAM and command.fit:
        command = command._replace(fit=command.fit._replace(name=command.fit.title))
    # The first request of a faculty that an operator added registers it under the directory's name.
    if command.faculty_id not in state.faculties and command.faculty_id in state.directory.faculties:
        command = command._replace(faculty=state.directory.faculties[command.faculty_id])
    return command


def _is_name_of(state: WriteModel, faculty_id: int, program_id: int, name: str) -> bool:
    """Return whether `name` is the program's registered name, or another one that its latest request used."""
    program = faculty_id, program_id
    return name in (state.programs[program], state.asked_as.get(program))


def _resolve_program(state: WriteModel, command: Reserve) -> int:
    faculty_id, sent_id, name = command.faculty_id, command.program_id, command.program
    registered_name = state.programs.get((faculty_id, sent_id))
    # Before format level 1 a name could get several ids, and each keeps its own requests.
    if not command.by_name and registered_name == name:
        return sent_id
    # Other clients identify a program by its id, whatever name they send.
    if not (command.by_name or command.local_id):
        if (faculty_id, sent_id) in state.directory.program_aliases:
            return state.directory.program_aliases[faculty_id, sent_id]
        if registered_name is not None and sent_id not in ASSIGNED_IDS:
            return sent_id
    known_ids = state.program_ids.get(faculty_id, {})
    if name in known_ids:
        return known_ids[name]
    # With `by_name`, an id other than 0 is the one that the configuration gives to this name.
    if is_unused_program_id(state, faculty_id, sent_id) and (sent_id or not command.by_name):
        return sent_id
    new_id = ASSIGNED_IDS.start + len(known_ids)
    while not is_unused_program_id(state, faculty_id, new_id):
        new_id += 1
    return new_id


def is_unused_program_id(state: WriteModel, faculty_id: int, program_id: int) -> bool:
    """Return whether the id is neither a program's nor an alias."""
    program = faculty_id, program_id
    return program not in state.programs and program not in state.directory.program_aliases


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
