"""Decide an operator's command to open a term or replace its room list."""

from collections.abc import Iterator, Mapping, Sequence
from itertools import product
from typing import Final
from uuid import NAMESPACE_OID, uuid5

import msgpack

from es.limits import ENTRY_BYTES_MAX
from es.machine import Accepted, Decision, Event, ReadResult, Refused
from es.name_validation import is_name
from projections.rooms import commands, events
from projections.rooms.commands import DetailedReason, OpenTerm, ReasonCode, Result, TermChangeResult
from projections.rooms.decisions.field_validation import term_reason, truncate_reason
from projections.rooms.decisions.quotas import QuotaRefusal, find_exceeded_term_quota
from projections.rooms.decisions.reserve import (
    DecisionSettings,
    catalog_adoption_events,
    configured_date_events,
    term_opening_events,
)
from projections.rooms.decisions.results import bad_name_result, invalid_result
from projections.rooms.decisions.room_users import rooms_contested_by_other_terms, users_by_room, users_in_other_terms
from projections.rooms.decisions.scratch_occupancy import describe_occupant
from projections.rooms.domain.catalog import Catalog, CatalogInvalid
from projections.rooms.domain.name_matching import find_renamed_rooms, guess_renamed_rooms
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.event_encoding import event_of
from projections.rooms.events import SAMPLES_REPLACED
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import CurrentAllocation, WriteModel

_RELEASED_BYTES_MAX: Final = ENTRY_BYTES_MAX * 7 // 8
"""The events of one decision must fit into one batch. An eighth is left for the log's per-event overhead."""


def open_term(state: WriteModel, settings: DecisionSettings, command: OpenTerm) -> Decision:
    """Decide a command to open a term with a room list, or to replace the room list of an open term.

    - A repeated command gets the first reply (requirement A10). Submitting the term's current list changes nothing.
    - Occupied rooms must remain in the list.
    - Sample rooms are an exception: allocations of sample rooms that are not in the new list are released, unless
      the command keeps allocations.
    """
    transaction_id, name, rooms, actor = command.transaction_id, command.term, command.rooms, command.actor
    for field, value in (("transaction_id", transaction_id), ("semester", name)):
        # The name of an open term is already in the log, so it is not checked again.
        if not is_name(value) and not (field == "semester" and name in state.terms):
            return ReadResult(bad_name_result(transaction_id, field, value))
    try:
        new_list = Catalog.in_given_order(rooms)
    except CatalogInvalid as error:
        return ReadResult(invalid_result(transaction_id, commands.BAD_FIELD, truncate_reason(f"aulas: {error}")))
    reply = TermChangeResult(transaction_id, name)
    previous_command = state.find_admin_outcome(actor, request_id := request_id_of(transaction_id))
    if previous_command is not None:
        # Older versions sorted every list, so the id of the sorted list is also accepted.
        if previous_command.listed_id not in (new_list.catalog_id, Catalog.of(rooms).catalog_id):
            conflict_reason = "this id was already used with a different list of rooms"
            return ReadResult(invalid_result(transaction_id, commands.CONFLICT, conflict_reason))
        return ReadResult(reply, previous_command.seq)
    if name in state.closed_terms:
        closed_reason = term_reason("the term (semester)", name, "is closed")
        return ReadResult(invalid_result(transaction_id, commands.TERM_CLOSED, closed_reason))
    if (term := state.terms.get(name)) is not None:
        return _replace_room_list(state, settings, command, term, new_list)
    new_term = Term(name, state.opened_term_count + 1, new_list)
    new_events = term_opening_events(state, new_term, actor, request_id)
    refusal = find_exceeded_term_quota(state, settings.bounds, is_new_term=True, is_new_list=len(new_events) > 1)
    if refusal is not None:
        return Refused(Result(transaction_id, commands.UNAVAILABLE, *refusal))
    date_events = configured_date_events(settings, new_term, request_id)
    # The receipt is that of `TermOpened`, which a retry also gets.
    return Accepted([*new_events, *date_events], reply, reports=-1 - len(date_events))


def _replace_room_list(
    state: WriteModel, settings: DecisionSettings, command: OpenTerm, term: Term, new_list: Catalog
) -> Decision:
    transaction_id, name, actor, renames = command.transaction_id, command.term, command.actor, command.renamed
    request_id = request_id_of(transaction_id)
    reply = TermChangeResult(transaction_id, name)
    # Requests and closures refer to rooms by position, so only a term without them can take the list as it is.
    names = {} if term.is_unused else find_renamed_rooms(term.catalog, new_list, renames)
    try:
        catalog = new_list if term.is_unused else term.catalog.with_room_list(new_list, names)
    except CatalogInvalid as error:
        return ReadResult(
            invalid_result(transaction_id, commands.BAD_FIELD, truncate_reason(f"aulas plus earlier rooms: {error}"))
        )
    if catalog.catalog_id == term.catalog.catalog_id:
        return ReadResult(reply)
    release_events = []
    if term.catalog.is_sample and not command.keeps_allocations:
        affected_allocations = list(_affected_allocations(state, term, catalog))
        release_events = [
            event_of(events.Released(allocation.faculty_id, SAMPLES_REPLACED), actor, allocation.request_id)
            for allocation, _ in affected_allocations
        ]
        if (
            sample_refusal := _sample_rooms_in_use_reason(state, term, affected_allocations, release_events)
        ) is not None:
            return Refused(Result(transaction_id, commands.UNAVAILABLE, *sample_refusal))
    elif first_affected := next(_affected_allocations(state, term, catalog), None):
        reason = _room_in_use_reason(state, term, new_list, names, *first_affected)
        return ReadResult(Result(transaction_id, commands.INVALID, commands.NOT_FREE, reason))
    positions = tuple(position for position, room in enumerate(term.catalog.ids) if room in names)
    if (collision := _rename_collision_reason(state, term, catalog, positions)) is not None:
        return ReadResult(invalid_result(transaction_id, commands.NOT_FREE, collision))
    relisted_event = events.TermRelisted(term.number, catalog.catalog_id, new_list.catalog_id, positions)
    new_events = [
        *catalog_adoption_events(state, catalog, actor, request_id),
        event_of(relisted_event, actor, request_id),
    ]
    refusal = find_exceeded_term_quota(state, settings.bounds, is_new_term=False, is_new_list=len(new_events) > 1)
    if refusal is not None:
        return Refused(Result(transaction_id, commands.UNAVAILABLE, *refusal))
    return Accepted([*release_events, *_renamed_rules_events(state, command, term, new_list), *new_events], reply)


def _renamed_rules_events(state: WriteModel, command: OpenTerm, term: Term, new_list: Catalog) -> list[Event]:
    """Return the event that updates the term's rules, if they name a room or building that the new list renames."""
    if term.rules is None:
        return []
    transaction_id, actor, renames = command.transaction_id, command.actor, command.renamed
    rules = term.rules.with_room_list(term.catalog, new_list, find_renamed_rooms(term.catalog, new_list, renames))
    # This event ends a transaction too, so it needs an unused id of its own.
    request_id = request_id_of(str(uuid5(NAMESPACE_OID, transaction_id)))
    if rules == term.rules or state.find_admin_outcome(actor, request_id) is not None:
        return []
    return [event_of(events.TermRulesSet(term.number, *rules), actor, request_id)]


def _rename_collision_reason(
    state: WriteModel, term: Term, catalog: Catalog, renamed_rooms: Sequence[int]
) -> str | None:
    """Return a reason if a room's new name makes it the same room as one that an overlapping term uses at its times."""
    if not (renamed_rooms and term.neighbors and term.calendar):
        return None
    contested_rooms = rooms_contested_by_other_terms(state, term, term.calendar, catalog)
    for room in renamed_rooms:
        if not contested_rooms >> room & 1:
            continue
        users = users_by_room(state, term, term.calendar, 1 << room)
        other_users = users_in_other_terms(state, term, term.calendar, catalog, 1 << room)
        for user, other in product(users.get(room, ()), other_users.get(room, ())):
            if (user.transaction or other.transaction) and user.times.overlaps(other.times):
                day = term.calendar.occurrences(user.times & other.times)[0].day
                old_id, new_id = term.catalog.ids[room], catalog.ids[room]
                return truncate_reason(
                    f"cannot rename room {old_id} to {new_id}: term {other.term.name} also uses that on {day}"
                )
    return None


def _affected_allocations(state: WriteModel, term: Term, catalog: Catalog) -> Iterator[tuple[CurrentAllocation, int]]:
    """Yield each allocation with a room that the new `catalog` removes or changes, and the first such room's position.

    A room is changed if its kind (classroom or lab) or the rooms that it combines differ.
    """
    for allocation in state.allocations(term, term.rooms_changed_by(catalog)):
        for position in allocation.positions:
            if not catalog.has_unchanged_room(position, term.catalog):
                yield allocation, position
                break


def _room_in_use_reason(
    state: WriteModel,
    term: Term,
    new_list: Catalog,
    names: Mapping[str, str],
    allocation: CurrentAllocation,
    position: int,
) -> DetailedReason:
    """Return the refusal for an occupied room that the new list removes or changes, suggesting a possible rename."""
    room = term.catalog.ids[position]
    new_id = guess_renamed_rooms(term.catalog, new_list, names, [room]).get(room)
    question = "" if new_id is None else f". Is {new_id} the room {room}?"
    occupant, values = describe_occupant(state, allocation)
    text = truncate_reason(f"room {room} must stay as it is in the list: {occupant}{question}")
    return DetailedReason.of(text, ReasonCode.ROOM_MUST_STAY, {"room": room, **values})


def _sample_rooms_in_use_reason(
    state: WriteModel,
    term: Term,
    affected_allocations: Sequence[tuple[CurrentAllocation, int]],
    release_events: Sequence[Event],
) -> QuotaRefusal | None:
    """Return the reason why a term's built-in sample rooms cannot be replaced yet, or None if they can."""
    for allocation, position in affected_allocations:
        if allocation.is_held:
            program = describe_occupant(state, allocation)[1]["program"]
            reason = f"sample room {term.catalog.ids[position]} is held for {program}"
            return QuotaRefusal(commands.BUSY, truncate_reason(f"{reason}; try again when that proposal has ended"))
    if len(msgpack.packb(release_events)) > _RELEASED_BYTES_MAX:
        return QuotaRefusal(commands.LIMIT_REACHED, "too many requests have sample rooms: release some of them first")
    return None
