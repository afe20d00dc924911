"""The states of the bookings before and after an event that has been decided but not applied."""

from collections.abc import Iterator

from es.machine import Event
from projections.rooms.correction_results import allocations_after
from projections.rooms.domain.effects import BookingState, state_class_for
from projections.rooms.domain.periods import ALWAYS, Times, union
from projections.rooms.domain.requirements import shown_program
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.domain.transaction_ids import transaction_id_of
from projections.rooms.events import Corrected, Reinstated, Released, TermDated
from projections.rooms.state.term import Term, TransactionKey, transaction_sort_key
from projections.rooms.state.write_model import WriteModel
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
        calendar = TermCalendar.from_plain(record.first, record.last, record.pauses)
        for term in (term for term in state.terms.values() if term.number == record.number):
            confirmed_requests = dict((*state.confirmed_outcomes(term), *state.outcomes_without_rooms(term)))
            for key in (*confirmed_requests, *sorted(term.past, key=transaction_sort_key)):
                booking = booking_from_state(state, key)
                yield key, (booking, booking._replace(calendar=calendar))


def reinstated_times(state: WriteModel, term: Term, record: Reinstated, request_id: str | bytes) -> Times:
    """Return the times at which a reinstatement gives a booking its rooms again."""
    key = record.faculty_id, request_id
    outcome = state.find_outcome(*key)
    assert outcome is not None
    past = term.past.get(key)
    kept_times = union(placement.times for placement in past.placements) if past else Times()
    return Times.of(outcome.fit.times) - kept_times - Times.during(record.skipped)


def booking_from_state(state: WriteModel, key: TransactionKey) -> BookingState:
    outcome = state.find_outcome(*key)
    assert outcome is not None, "an allocation in an open term has no stored outcome"
    term = state.term_by_number(outcome.term)
    past_placements = term.past.get(key)
    booking = state_class_for(outcome.asked_classrooms + outcome.asked_labs)(
        faculty_id=key[0],
        transaction_id=transaction_id_of(key[1]),
        program=shown_program(state.programs[key[0], outcome.program_id], state.original_requirements(key, outcome)),
        requirements=outcome.fit,
        placements=state.placements(key)[1] if past_placements is None else past_placements.placements,
        catalog=term.catalog,
        calendar=term.calendar,
    )
    if past_placements is None:
        return booking
    return booking._replace(released=ALWAYS - union(placement.times for placement in past_placements.placements))
