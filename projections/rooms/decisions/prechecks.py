"""Detect suspected mistakes: a different spelling of an open term, or a duplicate of a program's latest request."""

from __future__ import annotations

from projections.rooms import commands
from projections.rooms.commands import Reserve, Result
from projections.rooms.decisions.validation import cut
from projections.rooms.domain.name_matching import term_spelling
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.domain.transaction_ids import transaction_id_of
from projections.rooms.events import fit_of
from projections.rooms.state.inventory import Inventory
from projections.rooms.state.term import Term


def slip_in(state: Inventory, command: Reserve, term: Term | None) -> Result | None:
    """Return a refusal if the request looks like a mistake, otherwise None. `term` is None if it is not open yet."""
    if term is None:
        wanted = term_spelling(command.term)
        known = next((name for name in state.terms if term_spelling(name) == wanted), None)
        if known is None:
            return None
        reason = f"the term (semester) {command.term} is spelled like the existing term {known}"
        return _refused(command, commands.SIMILAR_NAME, reason, known)
    newest = _newest(state, command, term)
    if newest is None or newest[1] != (command.classrooms, command.labs, command.fit or ANY):
        return None
    reason = f"the program already has an identical request in this term: transaction {newest[0]}"
    return _refused(command, commands.REPEATED, reason, newest[0])


def _refused(command: Reserve, code: str, reason: str, known: str) -> Result:
    return Result(command.transaction_id, commands.INVALID, code, cut(reason), known=known)


def _newest(state: Inventory, command: Reserve, term: Term) -> tuple[str, tuple[int, int, Requirements]] | None:
    """Return the id and content of the program's latest request that has confirmed or held rooms, or None."""
    program = command.faculty_id, command.program_id
    found, found_seq = None, 0
    for (_, request_id), stored in state.confirmed(term, command.faculty_id):
        if stored.program_id == command.program_id and stored.seq > found_seq:
            found_seq = stored.seq
            found = transaction_id_of(request_id), (stored.asked_classrooms, stored.asked_labs, stored.fit)
    for hold in state.holds.of_term(term):
        r = hold.reserved
        if (r.faculty_id, r.program_id) == program and hold.seq > found_seq:
            found_seq = hold.seq
            found = transaction_id_of(hold.request_id), (r.asked_classrooms, r.asked_labs, fit_of(r) or ANY)
    return found
