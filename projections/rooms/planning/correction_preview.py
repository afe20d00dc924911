"""Preview a correction, a release or a change of a term's dates by deciding it without applying it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import date
from typing import NamedTuple

from es.machine import Accepted, Event
from projections.rooms.commands import Correct, CorrectPlacements, Release, Result, SetTermDates, TermChangeResult
from projections.rooms.correction_results import allocations_after
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.effects import BookingEffect, BookingState, effect_between, sort_effects
from projections.rooms.domain.periods import ALWAYS, Times, union
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.domain.transaction_ids import request_id_of, transaction_id_of
from projections.rooms.events import Corrected, Released, TermDated
from projections.rooms.machine import RoomsMachine
from projections.rooms.state.term import TransactionKey
from projections.rooms.state.write_model import WriteModel
from projections.rooms.upcast import record_of


class ChangePreview(NamedTuple):
    """The reply that a command would get, and its effect on each booking that it changes or names."""

    answer: TermChangeResult | Result
    effects: Sequence[BookingEffect] = ()


def preview_change(
    machine: RoomsMachine, command: Correct | CorrectPlacements | Release | SetTermDates, today: date | None = None
) -> ChangePreview:
    """Decide a command without changing `machine`."""
    decision, state = machine.decide(command._replace(attribution=None), now_us=0), machine.inventory
    states = dict(_changed_bookings(state, decision.events[-1])) if isinstance(decision, Accepted) else {}
    effects = {
        key: effect_between(old_booking, new_booking, today) for key, (old_booking, new_booking) in states.items()
    }
    if isinstance(command, Correct | CorrectPlacements) and isinstance(decision.answer, TermChangeResult):
        correction = CorrectPlacements(**command._asdict())
        is_retry = state.find_admin_outcome(command.actor, request_id_of(command.transaction_id)) is not None
        for entry in () if is_retry else (*correction.changes, *correction.amendments):
            if (key := (entry[0], request_id_of(entry[1]))) not in effects:
                booking = booking_from_state(state, key)
                effects[key] = effect_between(booking, booking, today)
    else:
        effects = {key: effect for key, effect in effects.items() if not effect.is_empty}
    return ChangePreview(decision.answer, sort_effects(list(effects.values())))


def _changed_bookings(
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
            for key in (*confirmed_requests, *term.past):
                booking = booking_from_state(state, key)
                yield key, (booking, booking._replace(calendar=calendar))


def booking_from_state(state: WriteModel, key: TransactionKey) -> BookingState:
    outcome = state.find_outcome(*key)
    assert outcome is not None, "an allocation in an open term has no stored outcome"
    term = state.term_by_number(outcome.term)
    past_placements = term.past.get(key)
    booking = BookingState(
        faculty_id=key[0],
        transaction_id=transaction_id_of(key[1]),
        program=state.programs[key[0], outcome.program_id],
        requirements=outcome.fit,
        placements=state.placements(key)[1] if past_placements is None else past_placements.placements,
        catalog=term.catalog,
        calendar=term.calendar,
    )
    if past_placements is None:
        return booking
    return booking._replace(released=ALWAYS - union(placement.times for placement in past_placements.placements))


class PreviewedMove(NamedTuple):
    """A move from `room` to `to`. Either is None if the section has no room then."""

    room: str | None
    to: str | None
    when: DatedTimes


class PreviewedSection(NamedTuple):
    """The effect of a correction on one section. `fit`, `unplaced` and `over_capacity` describe it afterwards."""

    faculty_id: int
    transaction_id: str
    name: str
    fit: Requirements
    moves: Sequence[PreviewedMove]
    unplaced: DatedTimes | None
    over_capacity: Sequence[str]


class CorrectionPreview(NamedTuple):
    """The reply that a correction would get: a `Result` if it is refused. Sections that lack a room come first."""

    answer: TermChangeResult | Result
    sections: Sequence[PreviewedSection] = ()


def preview_correction(machine: RoomsMachine, command: Correct | CorrectPlacements) -> CorrectionPreview:
    """Like `preview_change`, but list only changes of room. Kept for backward compatibility."""
    answer, effects = preview_change(machine, command)
    sections = [
        PreviewedSection(
            *effect.key,
            name=effect.names[0],
            fit=effect.requirements,
            moves=[PreviewedMove(*change) for change in effect.room_changes],
            unplaced=effect.unplaced,
            over_capacity=effect.over_capacity,
        )
        for effect in effects
        if not effect.is_empty
    ]
    return CorrectionPreview(answer, sections)
