"""Read the effects of a logged correction, release or change of a term's dates."""

from datetime import date, timedelta

from projections.rooms.domain.effects import BookingEffect, BookingState, effect_between, sort_effects
from projections.rooms.domain.ended_meetings import meetings_ending_in, times_between
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import ALWAYS
from projections.rooms.events import TermDated
from projections.rooms.history.booking import BookingStep
from projections.rooms.history.columns import CONFIRMED, DENIED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.denial_trace import DenialTrace


def effects_of_event(history: RequestHistory, seq: int, today: date | None = None) -> list[BookingEffect]:
    """Return the effect of event `seq` on each booking that it changed."""
    effects = [step.effect(today) for step in steps_with_effect(history, seq)]
    return sort_effects([effect for effect in effects if not effect.is_empty])


def net_effect(step: BookingStep, now: Moment | None = None) -> BookingEffect:
    """Compare a booking across any number of events. With `now`, leave out the meetings that have ended by then."""
    # The events may include new dates of the term, which are no change of the booking.
    before = step.before.to_state()._replace(calendar=step.after.calendar)
    after = step.after.to_state()
    if now is not None:
        before = without_ended_meetings(before, now)
        after = without_ended_meetings(after, now)
    return effect_between(before, after)


def without_ended_meetings(state: BookingState, now: Moment) -> BookingState:
    calendar = state.calendar
    if calendar is None:
        return state
    if state.requirements.hours:
        ended = meetings_ending_in(state.requirements, times_between(Moment(calendar.first, 0), now, calendar))
    else:
        ended = calendar.days(None, now.day - timedelta(days=1))
    return state._replace(released=state.released | ended)


def booking_of(history: RequestHistory, number: int, seq: int | None = None) -> BookingState:
    """Return the request with this number after event `seq`: by default now or, if its term is closed, at its end."""
    booking = history.booking_by_number(number)
    if seq:
        return booking.at(seq).to_state()
    state = booking.at(booking.term.last_seq or history.seq).to_state()
    if booking.state == DENIED:  # the class still meets, until another request takes its place
        superseded = DenialTrace.around(history, [booking]).superseded_meetings()
        state = state._replace(released=superseded.get(booking.row, ALWAYS))
    return state._replace(released=state.released | booking.dropped_times)


def current_booking(history: RequestHistory, faculty_id: int, transaction_id: str) -> tuple[str, BookingState] | None:
    """Return the term and the state of a transaction, or None unless it is confirmed and has not been released."""
    for booking in history.bookings_with_id(transaction_id, faculty_id):
        if booking.state == CONFIRMED:
            return booking.term.name, booking.to_state()
    return None


def steps_with_effect(history: RequestHistory, seq: int) -> list[BookingStep]:
    summary = history.event_summary(seq)
    if summary is None or summary.type != TermDated.__name__:
        return [step for step in history.steps_at(seq) if step.kind in ("Corrected", "Released", "Reinstated")]
    bookings = history.bookings_in_rooms(history.terms[dict(summary.body)["term"]], at=seq)
    return [booking.step_at(seq) for booking in bookings if booking.state == CONFIRMED or booking.release]
