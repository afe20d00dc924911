"""Recognize the situations in which one term affects another, to prove that the random histories reach them."""

from datetime import date
from enum import StrEnum

from projections.rooms.commands import (
    ACCEPTED,
    DENIED,
    NOT_FREE,
    CloseTerm,
    CorrectPlacements,
    ReasonCode,
    Reinstate,
    SetTermDates,
)
from projections.rooms.domain.term_rules import TERM_NOT_OPEN
from projections.rooms.domain.years import first_day_in_name
from tests.replay.expected_occupancy import Meeting
from tests.replay.overlap_operations import LAB


class Situation(StrEnum):
    DENIAL = "a request is denied because of another term"
    OTHER_ROOM = "a request gets another room because of another term"
    REFUSED_CORRECTION = "a correction is refused because of another term"
    REFUSED_REINSTATEMENT = "a reinstatement is refused because its room was taken"
    REFUSED_DATES = "new dates are refused because of another term"
    NEW_OVERLAP = "changed dates create an overlap"
    ENDED_OVERLAP = "changed dates remove an overlap"
    CLOSED_TERM = "a term is closed while it overlaps another"
    BOOKING_IN_GAP = "a faculty books between terms"
    REFUSAL_OUTSIDE_GAP = "a faculty may not book in a year on these dates"
    MOVES_IN_TWO_TERMS = "a closure moves classes in two terms"
    CLOSURE_IN_YEAR = "a closure is stored in a year"
    REOPENING = "a reopening lifts the closure of another term"
    RETURN = "a reopening moves classes back"


def situations_of_change(kind, command, answer, before, after):
    """Yield the situations of a logged command. `before` and `after` are instances of `ExpectedOccupancy`."""
    old_pairs = before.overlapping_pairs()
    new_pairs = after.overlapping_pairs()
    if isinstance(command, SetTermDates) and command.term in before.calendars:
        if new_pairs - old_pairs:
            yield Situation.NEW_OVERLAP
        if old_pairs - new_pairs:
            yield Situation.ENDED_OVERLAP
    elif isinstance(command, CloseTerm) and old_pairs - new_pairs:
        yield Situation.CLOSED_TERM
    elif kind == "book_between_terms" and answer.status == ACCEPTED:
        yield Situation.BOOKING_IN_GAP
    elif kind == "request_remaining_rooms" and answer.status == DENIED:
        classrooms = _rooms_unused_by_own_term(command, before) - {LAB.id}
        if len(classrooms) >= command.classrooms:
            yield Situation.DENIAL
    elif kind == "request_used_room" and answer.status == ACCEPTED and command.fit.dates:
        passed_over = _rooms_unused_by_own_term(command, before) - set(answer.classrooms)
        if command.planned in passed_over:
            yield Situation.OTHER_ROOM


def _rooms_unused_by_own_term(request, occupancy):
    [(day, start, end)] = request.fit.dates
    meeting = Meeting(date.fromisoformat(day), start, end)
    rooms = set()
    for room in occupancy.single_rooms(request.term):
        if all(use.term != request.term for use in occupancy.uses_during(request.term, room, meeting)):
            rooms.add(room)
    return rooms


def situations_of_refusal(command, answer):
    reason = getattr(answer, "reason", None)
    code = getattr(reason, "code", None)
    if isinstance(command, Reinstate) and getattr(answer, "code", None) == NOT_FREE:
        yield Situation.REFUSED_REINSTATEMENT
    elif code == ReasonCode.ROOM_IN_OTHER_TERM:
        yield Situation.REFUSED_CORRECTION
    elif code == ReasonCode.DATES_CONFLICT and "term" in reason.values:
        yield Situation.REFUSED_DATES
    elif code == TERM_NOT_OPEN and "open_dates" in reason.values:
        yield Situation.REFUSAL_OUTSIDE_GAP


def situations_of_plan(correction, commands):
    steps = [command for command in commands if isinstance(command, CorrectPlacements)]
    terms_with_moves = {step.term for step in steps for change in step.changes if change.to}
    if correction.closes and len(terms_with_moves) > 1:
        yield Situation.MOVES_IN_TWO_TERMS
    if any(step.closes and first_day_in_name(step.term) for step in steps):
        yield Situation.CLOSURE_IN_YEAR
    if any(step.reopens and step.term != correction.term for step in steps):
        yield Situation.REOPENING
    if correction.reopens and terms_with_moves:
        yield Situation.RETURN
