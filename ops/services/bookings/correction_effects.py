"""Determine the effects of a change: beforehand by a dry run, or afterwards from the log."""

from collections.abc import Iterable, Mapping, Sequence
from datetime import date
from typing import Final, NamedTuple, TypeAlias

from es.machine import Accepted, Event
from es.replication.fold import Fold
from ops.services.bookings.corrections import SectionKey
from projections.rooms.commands import (
    RELEASED,
    Amendment,
    Change,
    CorrectPlacements,
    PlacementChange,
    Reinstate,
    Release,
    Result,
    SetTermDates,
    TermChangeResult,
)
from projections.rooms.decisions.scratch_occupancy import FreeRooms
from projections.rooms.domain.catalog import LAB, Room, positions_in
from projections.rooms.domain.effects import BookingEffect, effect_between, sort_effects
from projections.rooms.domain.ended_meetings import with_altered_past
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_rules import ROOM_CLOSED
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.events import NAME, Corrected
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.planning.correction_preview import RejectedRequest, preview_change
from projections.rooms.queries.effects import current_booking, effects_of_event

ALTERNATIVES_MAX: Final = 8

BookingCommand: TypeAlias = CorrectPlacements | Release | Reinstate | SetTermDates
"""A command that can add, move or remove meetings of existing bookings."""


class DryRunResult(NamedTuple):
    """The reply that a command would get, its effects, and the rooms that are free whenever a section would have none.

    The servers did not choose those rooms because they are too small or lack a feature, but a user may accept one.
    """

    answer: TermChangeResult | Result
    effects: Sequence[BookingEffect]
    alternatives: Mapping[SectionKey, Sequence[Room]]
    rejected_requests: Sequence[RejectedRequest] = ()

    @property
    def refusal(self) -> Result | None:
        return self.answer if isinstance(self.answer, Result) and self.answer.code != RELEASED else None


def dry_run(state: Fold, command: BookingCommand, now: Moment | None = None) -> DryRunResult:
    """Try a command on `state`. This may change it, so it must be a copy that the caller has rebuilt from the log."""
    machine = rooms_machine(state)
    preview = preview_change(machine, command, None if now is None else now.day, now)
    answer, effects, rejected_requests = preview.answer, preview.effects, preview.rejected_requests
    reported_keys = _sections_always_reported(command)
    effects = [
        with_altered_past(effect, now) for effect in effects if not effect.is_empty or effect.key in reported_keys
    ]
    unplaced_by_section = {effect.key: effect.unplaced for effect in effects if effect.unplaced is not None}
    if not unplaced_by_section or not isinstance(command, CorrectPlacements):
        return DryRunResult(answer, effects, {}, rejected_requests)
    apply_command(state, command, now)
    term, alternatives = machine.inventory.terms[command.term], {}
    free_rooms = FreeRooms(term)
    catalog = term.catalog
    for faculty_id, transaction_id in unplaced_by_section.keys() & {_key_of(change) for change in command.changes}:
        missing_times = unplaced_by_section[faculty_id, transaction_id]
        _, placements = machine.inventory.placements((faculty_id, request_id_of(transaction_id)))
        free_mask = free_rooms.free_during(missing_times.times, missing_times.hours) & catalog.rooms_open_to(faculty_id)
        allows_labs = bool(placements) and all(placement.as_lab for placement in placements)
        rooms = (catalog.rooms[position] for position in positions_in(free_mask))
        usable = sorted((room for room in rooms if allows_labs or room.kind != LAB), key=lambda room: -room.seats)
        alternatives[faculty_id, transaction_id] = usable[:ALTERNATIVES_MAX]
    return DryRunResult(answer, effects, alternatives, rejected_requests)


def rooms_machine(state: Fold) -> RoomsMachine:
    machine = state.machines[NAME]
    assert isinstance(machine, RoomsMachine)
    return machine


def apply_command(state: Fold, command: object, now: Moment | None) -> object:
    """Decide a command on a copy of the state, apply its events, and return its reply."""
    decision = rooms_machine(state).decide_at(command, 0, now)
    if isinstance(decision, Accepted):
        apply_events(state, decision.events)
    return decision.answer


def apply_events(state: Fold, events: Iterable[Event]) -> None:
    for seq, event in enumerate(events, start=state.seq + 1):
        rooms_machine(state).evolve(event, seq, 0)


def applied_effects(
    history: RequestHistory, command: BookingCommand, seq: int, today: date | None = None
) -> list[BookingEffect]:
    """Return the effects of a command that became event `seq`, which is 0 if nothing had to change."""
    if isinstance(command, Reinstate) and seq:  # `seq` may be the cancellation of the meetings that did not return
        [step] = history.steps_at(seq)
        released = step.before.at(seq - 2) if step.kind == Corrected.__name__ else step.before
        return [step._replace(before=released).effect(today)]
    effects = {effect.key: effect for effect in effects_of_event(history, seq, today)} if seq else {}
    for key in _sections_always_reported(command) - effects.keys():
        if (current := current_booking(history, *key)) is not None:
            effects[key] = effect_between(current[1], current[1], today)
    return sort_effects(list(effects.values()))


def requests_rejected_by(history: RequestHistory, seq: int) -> list[RejectedRequest]:
    """Return the pending requests that the closure `seq` rejected. Their events directly precede it."""
    requests = []
    while (booking := history.booking_of_event(seq := seq - 1)) is not None and booking.ended_seq == seq:
        if booking.rejection is not None and booking.rejection.cause == ROOM_CLOSED:
            requests.append(RejectedRequest(booking.number, booking.name, booking.owner))
    return requests[::-1]


def _key_of(change: Change | PlacementChange | Amendment) -> SectionKey:
    return change.faculty_id, change.transaction_id


def _sections_always_reported(command: BookingCommand) -> set[SectionKey]:
    """Return the sections that a command amends or finds a room for. Users expect a result even if nothing changes."""
    if not isinstance(command, CorrectPlacements):
        return set()
    searches = {_key_of(change) for change in command.changes if not change.room and change.to is None}
    return searches | {_key_of(amendment) for amendment in command.amendments}


def require_previewed_outcome(command: CorrectPlacements, preview: DryRunResult) -> CorrectPlacements:
    """Return the correction with the results of its dry run, so that the servers apply exactly that or nothing."""
    assert isinstance(preview.answer, TermChangeResult), "a refused correction has no results"
    if command.exact:
        return command
    amended = {_key_of(amendment) for amendment in command.amendments}
    amendments = tuple(
        build_exact_amendment(effect.key, effect.old_requirements, effect.requirements)
        for effect in preview.effects
        if effect.key in amended
    )
    return command._replace(
        changes=preview.answer.changes, amendments=amendments, allow_unplaced=False, exact=bool(amendments)
    )


def build_exact_amendment(key: SectionKey, old: Requirements, new: Requirements) -> Amendment:
    """Return the amendment from `old` to `new` for an `exact` correction."""
    old_values = old._asdict()
    values = new._asdict()
    changed_values = {name: value for name, value in values.items() if value != old_values[name]}
    return Amendment(*key, **changed_values or {"seats": new.seats})


def with_alternative_room(command: CorrectPlacements, effect: BookingEffect, room: str) -> CorrectPlacements:
    """Give a room to a section at the times at which a previewed correction would leave it without one."""
    assert effect.unplaced is not None
    key = effect.key
    changes = list(command.changes)
    if any(_key_of(change) == key and change.to == "" for change in changes):
        changes = [
            change._replace(to=room) if _key_of(change) == key and change.to == "" else change for change in changes
        ]
    else:
        changes += [PlacementChange(*key, "", room, *period) for period in effect.unplaced.periods]
    return command._replace(changes=tuple(changes))
