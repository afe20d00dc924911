"""Refuse a change of exchanged days that would alter the past, or put something on a wrong date."""

from collections.abc import Iterator
from datetime import date
from typing import Final

from projections.rooms import events
from projections.rooms.commands import DetailedReason, ReasonCode
from projections.rooms.decisions.booking_states import booking_from_state, term_booking_keys
from projections.rooms.decisions.field_validation import truncate_reason
from projections.rooms.decisions.named_bookings import describe_bookings
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.exchange_obstacles import (
    ExchangeObstacle,
    ObstacleCause,
    find_exchange_obstacle,
    find_misplaced_closure,
    redated_days,
)
from projections.rooms.domain.periods import Times
from projections.rooms.domain.placements import Placement
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.state.term import Term, TransactionKey
from projections.rooms.state.write_model import WriteModel

_PROBLEMS: Final = {
    ObstacleCause.DATED: "these bookings would move to the other date; cancel or move them first",
    ObstacleCause.EDITED: "these classes have a moved or cancelled meeting on one of the dates; restore it first",
    ObstacleCause.RANGE: "these classes run on only one of the dates; release them first, then book them again",
    ObstacleCause.CHANGED: (
        "these classes change hours, rooms, instructors or enrollments between or near the dates; undo that first"
    ),
}


def exchange_refusal_reason(state: WriteModel, term: Term, calendar: TermCalendar, today: date) -> str | None:
    """Return why a term cannot get the exchanges of this calendar, or None if it can."""
    old = term.calendar or calendar.without_breaks()
    days = redated_days(old, calendar)
    if not days:
        return None
    bookings = dict(_bookings_of(state, term))
    # Today counts, because its earlier meetings have ended, and a class that was released today has kept them.
    if bookings and days[0].old <= today:
        day = str(days[0].old)
        text = (
            f"an exchange of {day} cannot be added or undone, because that day has begun; "
            "to make up for a snow day, add a plain break, and book a make-up day with an exam grid"
        )
        return DetailedReason.of(text, ReasonCode.EXCHANGE_PAST, {"date": day})
    return _closure_reason(term, old, calendar) or _booking_reason(state, bookings, old, calendar)


def _bookings_of(state: WriteModel, term: Term) -> Iterator[tuple[TransactionKey, BookingState]]:
    """Yield a term's bookings, the released ones that have kept meetings, and its holds."""
    for key in term_booking_keys(state, term):
        yield key, booking_from_state(state, key)
    for hold in state.holds.holds_in_term(term):
        faculty_id = hold.reserved.faculty_id
        requirements = events.recorded_requirements_of(hold.reserved) or ANY
        placements = (Placement(0, Times.of(requirements.times)),)  # only their times matter
        booking = BookingState(faculty_id, "", "", requirements, placements, term.catalog, term.calendar)
        yield (faculty_id, hold.request_id), booking


def _closure_reason(term: Term, old: TermCalendar, new: TermCalendar) -> str | None:
    for position, times in sorted(term.closures.items()):
        if day := find_misplaced_closure(times, old, new):
            room = term.catalog.ids[position]
            text = f"the closure of room {room} on {day} would move to the other date; reopen the room first"
            return DetailedReason.of(
                truncate_reason(text), ReasonCode.EXCHANGE_CLOSURE, {"room": room, "date": str(day)}
            )
    return None


def _booking_reason(
    state: WriteModel, bookings: dict[TransactionKey, BookingState], old: TermCalendar, new: TermCalendar
) -> str | None:
    """Name the bookings that have the same obstacle as the first one, so that one remedy fits them all."""
    obstacles: dict[TransactionKey, ExchangeObstacle] = {}
    for key, booking in bookings.items():
        if obstacle := find_exchange_obstacle(booking, old, new):
            obstacles[key] = obstacle
    if not obstacles:
        return None
    cause = next(iter(obstacles.values())).cause
    values, names = describe_bookings(state, {key: each.day for key, each in obstacles.items() if each.cause == cause})
    text = truncate_reason(f"{_PROBLEMS[cause]}: {names}")
    return DetailedReason.of(text, ReasonCode.EXCHANGE_BLOCKED, values | {"cause": str(cause)})
