"""The states of the bookings before and after an event that has been decided but not applied."""

from collections.abc import Iterator, Sequence

from es.machine import Event
from projections.rooms.correction_results import allocations_after
from projections.rooms.domain.effects import BookingState, state_class_for
from projections.rooms.domain.periods import ALWAYS, Times, union
from projections.rooms.domain.placements import Placements, remaining_after_release
from projections.rooms.domain.requirements import shown_program
from projections.rooms.domain.transaction_ids import transaction_id_of
from projections.rooms.events import Amended, Corrected, Reinstated, Released, TermDated
from projections.rooms.state.outcomes import TransactionOutcome
from projections.rooms.state.term import Term, TransactionKey, transaction_sort_key
from projections.rooms.state.write_model import WriteModel, placements_before_release
from projections.rooms.upcast import record_of


def changed_bookings(
    state: WriteModel, event: Event
) -> Iterator[tuple[TransactionKey, tuple[BookingState, BookingState]]]:
    """Yield the states before and after an event of each booking that it concerns."""
    record = record_of(event)
    if isinstance(record, Corrected):
        for key, (requirements, placements, _) in allocations_after(record, state.placements).items():
            booking = booking_from_state(state, key)
            yield key, (booking, booking._replace(requirements=requirements, placements=placements))
    elif isinstance(record, Released):
        booking = booking_from_state(state, key := (record.faculty_id, event.request_id))
        yield key, (booking, booking._replace(released=Times.during(record.at)))
    elif isinstance(record, TermDated):
        calendar = record.to_calendar()
        for term in (term for term in state.terms.values() if term.number == record.number):
            for key in term_booking_keys(state, term):
                booking = booking_from_state(state, key)
                yield key, (booking, booking._replace(calendar=calendar))


def term_booking_keys(state: WriteModel, term: Term) -> list[TransactionKey]:
    """Return a term's confirmed bookings, with or without rooms, and the released ones that have kept meetings."""
    confirmed_requests = dict((*state.confirmed_outcomes(term), *state.outcomes_without_rooms(term)))
    return [*confirmed_requests, *sorted(term.past, key=transaction_sort_key)]


def reinstated_times(state: WriteModel, term: Term, record: Reinstated, request_id: str | bytes) -> Times:
    """Return the times at which a reinstatement gives a booking its rooms again."""
    key = record.faculty_id, request_id
    outcome = state.find_outcome(*key)
    assert outcome is not None
    past = term.past.get(key)
    kept_times = union(placement.times for placement in past.placements) if past else Times()
    return Times.of(outcome.fit.times) - kept_times - Times.during(record.skipped)


def reinstated_booking(
    state: WriteModel, decided_events: Sequence[Event]
) -> tuple[TransactionKey, tuple[BookingState, BookingState]]:
    """Return a booking's states before a reinstatement, and after it and the cancellation that may follow it."""
    record, *cancellations = map(record_of, decided_events)
    assert isinstance(record, Reinstated)
    key = record.faculty_id, decided_events[0].request_id
    outcome = state.find_outcome(*key)
    assert outcome is not None
    term = state.term_by_number(outcome.term)
    placements = placements_before_release(term, key, outcome)
    booking = _booking_with(state, key, outcome, placements)
    before = booking._replace(released=_times_except(term.past[key].placements if key in term.past else ()))
    requirements = outcome.fit
    for cancellation in cancellations:
        assert isinstance(cancellation, Corrected)
        requirements = Amended(*cancellation.amendments[0]).applied_to(requirements)
    remaining = remaining_after_release(placements, Times.during(record.skipped))
    return key, (before, booking._replace(requirements=requirements, placements=remaining))


def booking_from_state(state: WriteModel, key: TransactionKey) -> BookingState:
    outcome = state.find_outcome(*key)
    assert outcome is not None, "an allocation in an open term has no stored outcome"
    past = state.term_by_number(outcome.term).past.get(key)
    if past is None:
        return _booking_with(state, key, outcome, state.placements(key)[1])
    return _booking_with(state, key, outcome, past.placements)._replace(released=_times_except(past.placements))


def _booking_with(
    state: WriteModel, key: TransactionKey, outcome: TransactionOutcome, placements: Placements
) -> BookingState:
    term = state.term_by_number(outcome.term)
    return state_class_for(outcome.asked_classrooms + outcome.asked_labs)(
        faculty_id=key[0],
        transaction_id=transaction_id_of(key[1]),
        program=shown_program(state.programs[key[0], outcome.program_id], state.original_requirements(key, outcome)),
        requirements=outcome.fit,
        placements=placements,
        catalog=term.catalog,
        calendar=term.calendar,
    )


def _times_except(placements: Placements) -> Times:
    return ALWAYS - union(placement.times for placement in placements)
