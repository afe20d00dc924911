"""Decide whether a booking that an import released can have its rooms again."""

from __future__ import annotations

from es.machine import Accepted, Decision, ReadResult, Refused
from es.name_validation import is_name
from projections.rooms import commands, events
from projections.rooms.commands import Reinstate, Reserve, Result, TermChangeResult
from projections.rooms.decisions.field_validation import truncate_reason
from projections.rooms.decisions.quotas import find_exceeded_quota
from projections.rooms.decisions.results import bad_name_result, invalid_result
from projections.rooms.decisions.scratch_occupancy import FreeRooms
from projections.rooms.domain.limits import Quotas
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.state import outcomes
from projections.rooms.state.term import Term, TransactionKey
from projections.rooms.state.write_model import WriteModel, placements_of


def decide_reinstatement(state: WriteModel, quotas: Quotas, command: Reinstate) -> Decision:
    """Give a booking the rooms and meetings that it had before a release. A booking that is in force stays as it is."""
    transaction_id, faculty_id = command.transaction_id, command.faculty_id
    key = faculty_id, request_id_of(transaction_id)
    outcome = state.find_outcome(*key)
    if outcome is None or outcome.ending != outcomes.CONFIRMED:
        reason = "no confirmed allocation with this id is known"
        return ReadResult(invalid_result(transaction_id, commands.UNKNOWN_TRANSACTION, reason))
    term = state.term_by_number(outcome.term)
    reply = TermChangeResult(transaction_id, term.name)
    if not outcome.released_seq:
        return ReadResult(reply)
    if not is_name(command.reason):
        return ReadResult(bad_name_result(transaction_id, "reason", command.reason))
    if outcome.released_seq != command.released_seq:
        reason = f"the booking was released by event {outcome.released_seq}, not by event {command.released_seq}"
        return ReadResult(invalid_result(transaction_id, commands.OVERTAKEN, reason))
    if key not in term.reinstatable:
        reason = "only an import's release can be reversed, and only until the term's rooms or dates change"
        return ReadResult(invalid_result(transaction_id, commands.OVERTAKEN, reason))
    if (room := _find_taken_room(term, key, outcome)) is not None:
        return ReadResult(
            invalid_result(transaction_id, commands.NOT_FREE, truncate_reason(f"room {room} is no longer free"))
        )
    # It counts as a request. Otherwise a faculty could fill the log by releasing and reinstating one booking.
    request = Reserve(transaction_id, faculty_id, "", outcome.program_id, "", term.name, 0, 0)
    if (
        refusal := find_exceeded_quota(state, quotas, term.catalog.catalog_id, request, term, is_known=True)
    ) is not None:
        return Refused(Result(transaction_id, commands.UNAVAILABLE, *refusal))
    return Accepted((events.event_of(events.Reinstated(faculty_id, command.reason), command.actor, key[1]),), reply)


def _find_taken_room(term: Term, key: TransactionKey, outcome: outcomes.TransactionOutcome) -> str | None:
    """Return a former room of a released booking that is now booked, held or closed at one of its times."""
    free_rooms = FreeRooms(term)
    if (past := term.past.get(key)) is not None:  # the booking's own earlier meetings are no obstacle
        for room, times, _ in past.placements:
            free_rooms.vacate_during(term.catalog.bits[room], times, outcome.hours)
    for room, times, _ in placements_of(outcome, term.reinstatable[key]):
        if term.catalog.bits[room] & ~free_rooms.free_during(times, outcome.hours):
            return term.catalog.ids[room]
    return None
