"""Refuse a change that was planned from an outdated booking (optimistic concurrency control)."""

from projections.rooms.commands import (
    INVALID,
    OVERTAKEN,
    Correct,
    CorrectPlacements,
    DetailedReason,
    ReasonCode,
    Release,
    Result,
)
from projections.rooms.decisions.field_validation import truncate_reason
from projections.rooms.domain.catalog import positions_in
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.state.write_model import WriteModel


def refusal_if_overtaken(state: WriteModel, command: Release | Correct | CorrectPlacements) -> Result | None:
    """Return OVERTAKEN if a booking or a closure that the command affects has changed after its `read_seq`.

    Recognize retries first: the first attempt of a retry is itself such a change.
    """
    if not command.read_seq:
        return None
    for faculty_id, transaction_id in bookings_named_by(command):
        key = faculty_id, request_id_of(transaction_id)
        outcome = state.find_outcome(*key)
        if outcome is None:
            continue  # the decision refuses it as unknown
        changes = state.term_by_number(outcome.term).last_changes
        booking_seq = max(changes.last_seq(key, command.attribution), outcome.released_seq)
        if booking_seq > command.read_seq:
            subject = f"transaction {transaction_id} of faculty {faculty_id}"
            return _refusal(command.transaction_id, ReasonCode.BOOKING_CHANGED, subject, booking_seq)
        if changes.dates_seq > command.read_seq:
            return _refusal(command.transaction_id, ReasonCode.DATES_CHANGED, "the term's dates", changes.dates_seq)
    return None if isinstance(command, Release) else _refusal_if_closures_changed(state, command)


def _refusal_if_closures_changed(state: WriteModel, command: Correct | CorrectPlacements) -> Result | None:
    """Keep a reopening from ending a closure that its sender has not seen."""
    rooms = set(command.reopens)
    if isinstance(command, CorrectPlacements):
        rooms.update(closure.room for closure in command.closures if not closure.closes)
        rooms.update(room for part in (*command.lifts, *command.restores) for room in part.rooms)
    if not rooms:
        return None
    term = state.terms[command.term]
    mask = term.catalog.mask(position for position, room in enumerate(term.catalog.ids) if room in rooms)
    for position in positions_in(mask):
        if (seq := term.last_changes.closure_seqs.get(position, 0)) > command.read_seq:
            subject = f"the closures of room {term.catalog.ids[position]}"
            return _refusal(command.transaction_id, ReasonCode.CLOSURES_CHANGED, subject, seq)
    return None


def bookings_named_by(command: Release | Correct | CorrectPlacements) -> list[tuple[int, str]]:
    """Return the faculty id and transaction id of each booking that a command changes."""
    if isinstance(command, Release):
        return [(command.faculty_id, command.transaction_id)]
    keys = [(faculty_id, transaction_id) for faculty_id, transaction_id, *_ in command.changes]
    if isinstance(command, CorrectPlacements):
        keys += [(faculty_id, transaction_id) for faculty_id, transaction_id, *_ in command.amendments]
    return list(dict.fromkeys(keys))


def overtaking_seq(reason: str | None) -> int:
    """Return the event that a refusal of `refusal_if_overtaken` names, or 0 for the reason of any other reply."""
    codes = ReasonCode.BOOKING_CHANGED, ReasonCode.DATES_CHANGED, ReasonCode.CLOSURES_CHANGED
    if isinstance(reason, DetailedReason) and reason.code in codes:
        seq = reason.values.get("seq")
        return seq if isinstance(seq, int) else 0
    return 0


def _refusal(transaction_id: str, code: ReasonCode, subject: str, seq: int) -> Result:
    text = truncate_reason(f"event {seq} changed {subject} after this change was planned")
    return Result(transaction_id, INVALID, OVERTAKEN, DetailedReason.of(text, code, {"seq": seq}))
