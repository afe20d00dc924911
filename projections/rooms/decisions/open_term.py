"""Decide an operator's command to open a term or replace its room list, together with the lists of other terms."""

from collections.abc import Iterator, Mapping, Sequence
from hashlib import sha256
from itertools import count
from typing import Final, NamedTuple
from uuid import NAMESPACE_OID, uuid5

import msgpack

from es.limits import BATCH_BYTES_MAX, ENTRY_BYTES_MAX
from es.machine import Accepted, Decision, Event, ReadResult, Refused
from es.name_validation import is_name
from projections.rooms import commands, events
from projections.rooms.commands import DetailedReason, OpenTerm, ReasonCode, Result, RoomListEdit, TermChangeResult
from projections.rooms.decisions.field_validation import term_reason, truncate_reason
from projections.rooms.decisions.quotas import QuotaRefusal, find_exceeded_term_quota
from projections.rooms.decisions.rename_collisions import find_rename_collision
from projections.rooms.decisions.reserve import (
    DecisionSettings,
    catalog_adoption_events,
    configured_date_events,
    term_opening_events,
)
from projections.rooms.decisions.results import bad_name_result, invalid_result
from projections.rooms.decisions.scratch_occupancy import describe_occupant
from projections.rooms.directory.format_levels import SEVENTH_LEVEL
from projections.rooms.domain.catalog import Catalog, CatalogInvalid
from projections.rooms.domain.name_matching import find_renamed_rooms, guess_renamed_rooms
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.event_encoding import event_of
from projections.rooms.events import SAMPLES_REPLACED
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import CurrentAllocation, WriteModel

_RELEASED_BYTES_MAX: Final = ENTRY_BYTES_MAX * 7 // 8
_DECISION_BYTES_MAX: Final = BATCH_BYTES_MAX * 7 // 8
"""The events of one decision must fit into one batch. An eighth is left for the log's per-event overhead."""

_TOO_LARGE: Final = QuotaRefusal(
    commands.LIMIT_REACHED, "the room lists of these terms are too large to change together; close terms that are over"
)


class _ListRefused(Exception):
    """One list cannot be saved, so no term is changed."""

    def __init__(self, code: str, reason: str, status: str = commands.INVALID) -> None:
        super().__init__(reason)
        self.code = code
        self.reason = reason
        self.status = status


class _Relisting(NamedTuple):
    """An open term's new list. `catalog` has the same rooms; with `keeps_positions`, at their former positions."""

    term: Term
    listed: Catalog
    catalog: Catalog
    new_names: Mapping[str, str]
    keeps_positions: bool = False
    release_events: Sequence[Event] = ()

    @property
    def has_effect(self) -> bool:
        return self.catalog.catalog_id != self.term.catalog.catalog_id


def open_term(state: WriteModel, settings: DecisionSettings, command: OpenTerm) -> Decision:
    """Decide a command to open a term with a room list, or to replace the room lists of open terms.

    - A repeated command gets the first reply (requirement A10). Submitting the term's current list changes nothing.
    - A list is refused if its term's rooms have changed since the sender read them.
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
    previous_command = state.find_admin_outcome(actor, request_id_of(transaction_id))
    if previous_command is not None:
        # `TermOpened` records only its own list. Older versions sorted every list.
        accepted_ids = _listed_id(command, new_list), new_list.catalog_id, Catalog.of(rooms).catalog_id
        if previous_command.listed_id not in accepted_ids:
            conflict_reason = "this id was already used with a different list of rooms"
            return ReadResult(invalid_result(transaction_id, commands.CONFLICT, conflict_reason))
        return ReadResult(TermChangeResult(transaction_id, name), previous_command.seq)
    try:
        return _decide_lists(state, settings, command, new_list)
    except _ListRefused as refusal:
        result = Result(transaction_id, refusal.status, refusal.code, refusal.reason)
        return ReadResult(result) if refusal.status == commands.INVALID else Refused(result)


def _listed_id(command: OpenTerm, new_list: Catalog) -> str:
    """Identify all lists of a command, so that a retry can be told from another command with the same id."""
    if not command.other_terms:
        return new_list.catalog_id
    edits = []
    for edit in command.other_terms:
        # Without the field for departments, the id is the same as in the releases that lack it.
        rooms = [room.with_stored_labels()[:-1] for room in edit.rooms]
        edits.append((edit.term, edit.replaces, rooms, edit.renamed, edit.removed))
    return sha256(msgpack.packb((new_list.catalog_id, edits))).hexdigest()[:32]


def _decide_lists(state: WriteModel, settings: DecisionSettings, command: OpenTerm, new_list: Catalog) -> Decision:
    """Raises _ListRefused."""
    name = command.term
    if name in state.closed_terms:
        raise _ListRefused(commands.TERM_CLOSED, term_reason("the term (semester)", name, "is closed"))
    if len({name, *(edit.term for edit in command.other_terms)}) <= len(command.other_terms):
        raise _ListRefused(commands.BAD_FIELD, "otros: a term occurs twice")
    # The term's own events come last, because its receipt leads to the allocations that it released.
    relistings = [_plan_other_term(state, edit) for edit in command.other_terms]
    term = state.terms.get(name)
    if term is not None:
        relistings.append(_plan_own_term(state, command, term, new_list))
    elif command.replaces:
        raise _stale_list_error(name)
    relistings = [relisting for relisting in relistings if relisting.has_effect]
    catalogs = {relisting.term.name: relisting.catalog for relisting in relistings}
    for relisting in relistings:
        if collision := find_rename_collision(state, relisting.term, _renamed_positions(relisting), catalogs):
            raise _ListRefused(commands.NOT_FREE, collision)

    new_events = _relisting_events(state, command, relistings, _listed_id(command, new_list), is_last=term is not None)
    date_events = []
    if term is None:
        request_id = request_id_of(command.transaction_id)
        new_term = Term(name, state.opened_term_count + 1, new_list)
        new_events += term_opening_events(state, new_term, command.actor, request_id)
        date_events = configured_date_events(settings, new_term, request_id)
    reply = TermChangeResult(command.transaction_id, name)
    if not new_events:
        return ReadResult(reply)
    new_events = _without_repeated_catalogs(new_events)
    is_new_list = any(event.type == events.CatalogAdopted.__name__ for event in new_events)
    refusal = find_exceeded_term_quota(state, settings.bounds, is_new_term=term is None, is_new_list=is_new_list)
    if len(msgpack.packb(new_events)) > _DECISION_BYTES_MAX:
        refusal = _TOO_LARGE
    if refusal is not None:
        raise _ListRefused(*refusal, commands.UNAVAILABLE)
    # The receipt is that of the event with the command's id, which a retry also gets.
    return Accepted([*new_events, *date_events], reply, reports=-1 - len(date_events))


def _stale_list_error(term: str) -> _ListRefused:
    text = truncate_reason(f"the rooms of term {term} have changed since they were read; read them again")
    return _ListRefused(commands.OVERTAKEN, DetailedReason.of(text, ReasonCode.LIST_CHANGED, {"term": term}))


def _plan_own_term(state: WriteModel, command: OpenTerm, term: Term, new_list: Catalog) -> _Relisting:
    # A list that the term already has reverts no change, as when two people open the same year.
    is_stale = command.replaces not in (None, term.catalog.catalog_id)
    if is_stale and tuple(new_list.current_rooms) != tuple(term.catalog.current_rooms):
        raise _stale_list_error(term.name)
    relisting = _plan_relisting(state, term, new_list, command.renamed)
    if not term.catalog.is_sample or command.keeps_allocations:
        _check_occupied_rooms(state, relisting)
        return relisting
    affected_allocations = list(_affected_allocations(state, term, relisting.catalog))
    release = events.Released(0, SAMPLES_REPLACED, is_reversible=state.has_reversible_releases)
    release_events = [
        event_of(release._replace(faculty_id=allocation.faculty_id), command.actor, allocation.request_id)
        for allocation, _ in affected_allocations
    ]
    if (refusal := _sample_rooms_in_use_reason(state, term, affected_allocations, release_events)) is not None:
        raise _ListRefused(*refusal, commands.UNAVAILABLE)
    return relisting._replace(release_events=release_events)


def _plan_other_term(state: WriteModel, edit: RoomListEdit) -> _Relisting:
    term = state.terms.get(edit.term)
    if term is None or term.catalog.catalog_id != edit.replaces:
        raise _stale_list_error(edit.term)
    try:
        relisting = _plan_relisting(state, term, _edited_list(term.catalog, edit), edit.renamed)
        _check_occupied_rooms(state, relisting)
    except _ListRefused as refusal:
        reason = truncate_reason(f"term {term.name}: {refusal.reason}")
        if isinstance(refusal.reason, DetailedReason):
            reason = DetailedReason.of(reason, refusal.reason.code, refusal.reason.values)
        raise _ListRefused(refusal.code, reason) from None
    return relisting


def _edited_list(catalog: Catalog, edit: RoomListEdit) -> Catalog:
    new_names = dict(edit.renamed)
    removed = set(edit.removed)
    changed_rooms = {room.id: room for room in edit.rooms}
    rooms = []
    for room in catalog.current_rooms:
        if room.id not in removed:
            rooms.append(changed_rooms.pop(new_names.get(room.id, room.id), room))
    try:
        return Catalog.in_given_order([*rooms, *changed_rooms.values()])
    except CatalogInvalid as error:
        raise _ListRefused(commands.BAD_FIELD, truncate_reason(f"aulas: {error}")) from None


def _plan_relisting(state: WriteModel, term: Term, listed: Catalog, renamed: Sequence[tuple[str, str]]) -> _Relisting:
    new_names = find_renamed_rooms(term.catalog, listed, renamed)
    records_renames = state.directory.format_level >= SEVENTH_LEVEL and not term.catalog.is_sample
    # Requests, closures and renames refer to rooms by position, so only a list without them can be taken as it is.
    if term.is_unused and not (new_names and records_renames):
        return _Relisting(term, listed, listed, new_names)
    try:
        return _Relisting(term, listed, term.catalog.with_room_list(listed, new_names), new_names, keeps_positions=True)
    except CatalogInvalid as error:
        raise _ListRefused(commands.BAD_FIELD, truncate_reason(f"aulas plus earlier rooms: {error}")) from None


def _renamed_positions(relisting: _Relisting) -> tuple[int, ...]:
    if not relisting.keeps_positions:
        return ()
    return tuple(position for position, room in enumerate(relisting.term.catalog.ids) if room in relisting.new_names)


def _check_occupied_rooms(state: WriteModel, relisting: _Relisting) -> None:
    if first_affected := next(_affected_allocations(state, relisting.term, relisting.catalog), None):
        reason = _room_in_use_reason(state, relisting.term, relisting.listed, relisting.new_names, *first_affected)
        raise _ListRefused(commands.NOT_FREE, reason)


def _relisting_events(
    state: WriteModel, command: OpenTerm, relistings: Sequence[_Relisting], listed_id: str, *, is_last: bool
) -> list[Event]:
    """Return the events that give open terms their lists. With `is_last`, the last one gets the command's id."""
    actor = command.actor
    own_id = request_id_of(command.transaction_id)
    request_ids = _derived_request_ids(state, command)
    new_events: list[Event] = []
    for relisting in relistings:
        term = relisting.term
        new_events += relisting.release_events
        # The rules may name a room or building that the list renames.
        rules = term.rules and term.rules.with_room_list(term.catalog, relisting.listed, relisting.new_names)
        if rules and rules != term.rules:
            new_events.append(event_of(events.TermRulesSet(term.number, *rules), actor, next(request_ids)))
        steps = [(relisting.catalog, _renamed_positions(relisting))]
        if term.is_unused and relisting.catalog.catalog_id != relisting.listed.catalog_id:
            steps.append((relisting.listed, ()))  # once its renames are recorded, the term takes the list's order
        for catalog, positions in steps:
            is_final = is_last and relisting is relistings[-1] and catalog is steps[-1][0]
            request_id = own_id if is_final else next(request_ids)
            new_events += catalog_adoption_events(state, catalog, actor, request_id)
            relisted = events.TermRelisted(term.number, catalog.catalog_id, listed_id, positions)
            new_events.append(event_of(relisted, actor, request_id))
    return new_events


def _derived_request_ids(state: WriteModel, command: OpenTerm) -> Iterator[str | bytes]:
    """Yield unused ids. Each event that changes a term ends a transaction, so only one can have the command's id."""
    for number in count():
        name = f"{command.transaction_id} {number}" if number else command.transaction_id
        request_id = request_id_of(str(uuid5(NAMESPACE_OID, name)))
        if state.find_admin_outcome(command.actor, request_id) is None:
            yield request_id


def _without_repeated_catalogs(new_events: Sequence[Event]) -> list[Event]:
    """Store each catalog once, although several terms may get it."""
    adopted_ids = set()
    remaining = []
    for event in new_events:
        if event.type == events.CatalogAdopted.__name__:
            if event.body[0] in adopted_ids:
                continue
            adopted_ids.add(event.body[0])
        remaining.append(event)
    return remaining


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
