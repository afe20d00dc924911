"""Preview a correction, a release, a reinstatement or a change of a term's dates by deciding it without applying it."""

from collections.abc import Iterator, Sequence
from datetime import date
from typing import NamedTuple

from es.machine import Accepted, Event
from projections.rooms.commands import (
    Correct,
    CorrectPlacements,
    Reinstate,
    Release,
    Result,
    SetTermDates,
    TermChangeResult,
)
from projections.rooms.decisions.booking_states import booking_from_state, changed_bookings, reinstated_booking
from projections.rooms.decisions.scratch_occupancy import section_name
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.effects import BookingEffect, effect_between, sort_effects
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.events import Rejected
from projections.rooms.machine import RoomsMachine
from projections.rooms.state.write_model import WriteModel


class RejectedRequest(NamedTuple):
    """A pending request that a closure would reject. `number` is that of its `Booking`."""

    number: int
    name: str
    owner: str


class ChangePreview(NamedTuple):
    """The reply that a command would get, and its effect on each booking that it changes or names."""

    answer: TermChangeResult | Result
    effects: Sequence[BookingEffect] = ()
    rejected_requests: tuple[RejectedRequest, ...] = ()


def preview_change(
    machine: RoomsMachine,
    command: Correct | CorrectPlacements | Release | Reinstate | SetTermDates,
    today: date | None = None,
    now: Moment | None = None,
) -> ChangePreview:
    """Decide a command without changing `machine`. The term's rules are checked as of `now`, or else of `today`."""
    # A preview has no log time by which to check a grant, so only the sender's role is kept.
    sender = command.attribution and Attribution(command.attribution.name, role=command.attribution.role)
    now = now or (None if today is None else Moment(today, 0))
    decision = machine.decide_at(command._replace(attribution=sender), 0, now)
    state = machine.inventory
    if not isinstance(decision, Accepted):
        states = {}
    elif isinstance(command, Reinstate):
        states = dict([reinstated_booking(state, decision.events)])
    else:
        states = dict(changed_bookings(state, decision.events[-1]))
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
    rejected_requests = tuple(_rejected_requests(state, decision.events)) if isinstance(decision, Accepted) else ()
    return ChangePreview(decision.answer, sort_effects(list(effects.values())), rejected_requests)


def _rejected_requests(state: WriteModel, events: Sequence[Event]) -> Iterator[RejectedRequest]:
    for event in events:
        key = event.body[0], event.request_id
        if event.type == Rejected.__name__ and (hold := state.holds.find(*key)) is not None:
            yield RejectedRequest(hold.seq, section_name(state, key), state.owner_of(key))
