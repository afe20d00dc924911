"""Decide whether to close a term."""

from collections.abc import Iterator

from es.machine import Accepted, Decision, ReadResult
from projections.rooms import commands, events
from projections.rooms.commands import CloseTerm, TermResult
from projections.rooms.decisions.field_validation import is_text, term_reason
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.term_losses import TermLosses, count_term_losses
from projections.rooms.event_encoding import event_of
from projections.rooms.state.term import ClosedTermTotals, Term
from projections.rooms.state.write_model import WriteModel


def decide_close_term(state: WriteModel, command: CloseTerm, moment: Moment) -> Decision:
    """Close a term, ending its holds and discarding its transactions (requirement A10).

    A retry gets the first reply.
    """
    if not is_text(command.actor) or not is_text(command.term):
        return _refusal(command, commands.BAD_FIELD, "term or actor is too long")
    if (totals := state.closed_terms.get(command.term)) is not None:
        return ReadResult(_closed_result(command.term, totals), totals.seq)
    term = state.terms.get(command.term)
    if term is None:
        suffix = "was ever opened; open terms" if state.terms else "was ever opened"
        reason = term_reason("no term (semester)", command.term, suffix, state.terms)
        return _refusal(command, commands.UNKNOWN_TERM, reason)
    if not command.drops_meetings:
        pending = (hold.rooms.hours for hold in state.holds.holds_in_term(term))
        losses = count_term_losses(term.calendar, moment, _confirmed_hours(state, term), pending)
        if any(losses):
            return _refusal(command, commands.MEETINGS_AHEAD, losses_reason(term.name, losses))
    event = event_of(events.TermClosed(term.number), command.actor, "")
    return Accepted((event,), _closed_result(command.term, term.closing_totals(0)))


def losses_reason(term: str, losses: TermLosses) -> str:
    """Return the reason for refusing to close a term that has these losses."""
    nouns = "coming meeting", "booking without dates", "pending request"
    plurals = "coming meetings", "bookings without dates", "pending requests"
    counts = []
    for count, noun, plural in zip(losses, nouns, plurals, strict=True):
        if count:
            counts.append(f"{count} {noun if count == 1 else plural}")
    return term_reason("term", term, f"has {' and '.join(counts)}; to close it anyway, add --drop-meetings")


def _confirmed_hours(state: WriteModel, term: Term) -> Iterator[Hours]:
    """Yield the meeting times of each unreleased booking. A class that has lost its room still meets."""
    for _, outcome in state.confirmed_outcomes(term):
        yield outcome.hours
    for _, outcome in state.outcomes_without_rooms(term):
        yield outcome.hours


def _refusal(command: CloseTerm, code: str, reason: str) -> ReadResult:
    return ReadResult(TermResult(command.term, commands.INVALID, code, reason))


def _closed_result(term: str, totals: ClosedTermTotals) -> TermResult:
    return TermResult(term, commands.ACCEPTED, classrooms=totals.classrooms, labs=totals.labs, holds=totals.holds)
