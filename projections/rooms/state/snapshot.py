"""Serialize the state of the rooms application for snapshots, and restore it.

Derived data is not saved. `load` rebuilds it by reapplying each allocation and hold to its term, which also asserts
that no room was lost (requirement A14).
"""

from collections.abc import Iterable
from typing import Any, Final

from es.codec import Plain
from projections.rooms.directory.state import Directory
from projections.rooms.domain.periods import Times
from projections.rooms.domain.term_rules import TermRules
from projections.rooms.domain.transaction_ids import transaction_lookup_key
from projections.rooms.events import Reserved
from projections.rooms.state.allocation_index import schedule_of
from projections.rooms.state.last_changes import LastChanges
from projections.rooms.state.term import ClosedTermTotals, Term, TransactionKey
from projections.rooms.state.write_model import WriteModel, build_room_set, unsplit_rooms

LAYOUT: Final = 4
"""The version of the snapshot format (`es.machine.Machine.layout`)."""

_DIRECTORY: Final = "directory"
_RULES: Final = "rules"
_LAST_CHANGES: Final = "last changes"
_CANCELLATIONS: Final = "cancelled without a room"


def save(state: WriteModel) -> Plain:
    """Return the state of the rooms application as plain data for a snapshot.

    The same events always produce the same data, so servers can compare their states by hashing it. The fields at
    the end are the dates, placements and amendments of those terms that have any, the directory if it is active,
    the rules and requests of the terms that have rules, the bookings' last changes, and the cancelled meetings
    of denied requests.
    """
    programs = {pair: ids for ids, pair in state.shares.pairs.items()}
    dates_by_term = ((term.number, term.dates_to_plain()) for term in state.terms.values())
    dates = tuple((number, plain_dates) for number, plain_dates in dates_by_term if plain_dates)
    last_changes = state.last_changes_to_plain()
    cancellations = state.cancellations_to_plain()
    return (
        tuple(sorted(state.catalogs.items())),
        tuple(sorted(state.faculties.items())),
        tuple(sorted(state.programs.items())),
        tuple(sorted(state.asked_as.items())),
        tuple((name, tuple(closure)) for name, closure in state.closed_terms.items()),
        state.sessions.to_plain(),
        state.shares.to_plain(),
        tuple(
            (
                term.name,
                term.number,
                term.catalog.catalog_id,
                _mask_to_bytes(term.closed),
                term.is_listed,
                term.transactions,
                term.opener and programs[term.opener],
                state.confirmed_keys(term),
                tuple(sorted(term.alerts)),
            )
            for term in state.terms.values()
        ),
        state.holds.to_plain(),
        tuple(
            (number, tuple(replaced_catalogs)) for number, replaced_catalogs in sorted(state.replaced_catalogs.items())
        ),
        *dates,
        *([(_DIRECTORY, state.directory.to_plain())] if state.directory.is_active else ()),
        *([(_RULES, state.rules_to_plain())] if state.terms_with_rules else ()),
        *([(_LAST_CHANGES, last_changes)] if last_changes else ()),
        *([(_CANCELLATIONS, cancellations)] if cancellations else ()),
    )


def load(saved: Any) -> WriteModel:
    """Rebuild the state of the rooms application from a snapshot's plain data (see `save`)."""
    state = WriteModel()
    (
        catalogs,
        faculties,
        programs,
        asked_as,
        closed_terms,
        sessions,
        shares,
        terms,
        holds,
        replaced_catalogs,
        *term_dates,
    ) = saved
    state.replaced_catalogs = {number: list(old_catalogs) for number, old_catalogs in replaced_catalogs}
    dates = dict(term_dates)
    state.directory = Directory.from_plain(dates.pop(_DIRECTORY, ()))
    state.catalogs = dict(catalogs)
    state.faculties = dict(faculties)
    for (faculty_id, program_id), name in programs:
        state.add_program(faculty_id, program_id, name)
    state.asked_as = dict(asked_as)
    state.closed_terms = {name: ClosedTermTotals(*closure) for name, closure in closed_terms}
    state.sessions.restore(sessions)
    state.shares.restore(shares)
    for name, number, catalog_id, closed_mask, is_listed, transactions, opener, allocation_keys, alerts in terms:
        name_copy = name.encode().decode()  # copy, so that the memory of the decoded snapshot can be freed
        term = Term(name_copy, number, state.catalog(catalog_id))
        state.add_term(term)
        term.closed = int.from_bytes(closed_mask, "big")
        term.free &= ~term.closed
        term.is_listed, term.transactions = is_listed, transactions
        term.opener = opener and state.shares.counters_for_update(*opener)
        if number in dates:
            term.restore_dates(dates[number])
            state.link_overlapping_terms(term)
        _restore_allocations(state, term, allocation_keys)
        term.alerts = set(alerts)
    for number, rules, requests in dates.get(_RULES, ()):
        state.set_rules(state.term_by_number(number), TermRules(*rules))
        state.term_by_number(number).requests.restore(requests)
    for number, last_changes in dates.get(_LAST_CHANGES, ()):
        state.term_by_number(number).last_changes = LastChanges.from_plain(last_changes)
    for number, seq, spans in dates.get(_CANCELLATIONS, ()):
        state.term_by_number(number).cancelled_without_room[seq] = Times(spans)
    for seq, request_id, fields, deadline_us in holds:
        reserved_event = Reserved(*fields)
        term = state.term_by_number(reserved_event.term)
        rooms = build_room_set(
            term, reserved_event.classrooms, reserved_event.labs, reserved_event.mobile, reserved_event.times
        )
        term.hold(rooms)
        is_request = bool(term.requests.owner_of((reserved_event.faculty_id, request_id)))
        state.holds.add_hold(request_id, reserved_event, term, rooms, seq, deadline_us, is_request)
    return state


def _restore_allocations(state: WriteModel, term: Term, transactions: Iterable[TransactionKey]) -> None:
    # The indexes share their keys with the session table, to save memory.
    shared_keys = {key: key for key, _ in state.sessions.items_in(term.number)}
    for transaction in transactions:
        outcome = state.find_outcome(*transaction)
        assert outcome is not None, "an allocation in an open term has no stored outcome"
        key = shared_keys[transaction_lookup_key(*transaction)]
        rooms = unsplit_rooms(term, transaction, outcome)
        term.takers[key] = None
        term.allocate(rooms, transaction)
        term.index.add(key, (transaction[0], outcome.program_id), schedule_of(outcome.fit), rooms.mask)


def _mask_to_bytes(room_mask: int) -> bytes:
    return room_mask.to_bytes((room_mask.bit_length() + 7) // 8, "big")
