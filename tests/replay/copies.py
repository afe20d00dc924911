"""Copies of the state that were built in different ways, and the comparison between them."""

from __future__ import annotations

from typing import NamedTuple

from es.log.snapshot import catch_up, restore_copy, state_digest
from es.replication.fold import Fold
from projections.rooms.directory.state import Directory
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.history.records import InternedValues, TermRoomHistory
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import NAME
from projections.rooms.queries.event_log import EventLogReader
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.queries.requests import RequestQuery

END_OF_TIME_US = 1 << 62


class Copy(NamedTuple):
    """The state that decides commands, and the read model, after the same event."""

    state: Fold
    history: RequestHistory

    @property
    def machine(self):
        return self.state.machines[NAME]

    def restored(self):
        """Return a new copy, loaded from snapshots of this one."""
        copy = Copy(self.state.fresh(), RequestHistory())
        restore_copy(self.state, copy.state)
        restore_copy(self.history, copy.history)
        return copy

    def caught_up(self, log, seq):
        """Apply the log's next events up to `seq`, and return this copy."""
        for projection in self:
            catch_up(projection, log, seq)
        return self


def assert_agree(copies, probes):
    """Assert that all copies decide every probe as expected, and have the same digest, expiries and read model."""
    (first_name, first), *others = copies.items()
    decisions = [probe.decide(first.machine) for probe in probes]
    for probe, decision in zip(probes, decisions, strict=True):
        assert probe.outcome(decision) == probe.expected, f"{first_name}: {probe} got {decision}"
    assert _allocations_of_state(first.machine) == _allocations_of_history(first.history), first_name

    summary = _summary(first)
    for name, copy in others:
        for probe, decision in zip(probes, decisions, strict=True):
            other_decision = probe.decide(copy.machine)
            assert other_decision == decision, f"{probe}\n{first_name}: {decision}\n{name}: {other_decision}"
        for part, value in _summary(copy).items():
            assert value == summary[part], f"{name} and {first_name} differ in {part}"


def assert_same_answers(history, other):
    """Assert that queries give equal results on two read models. This is slower than comparing their contents."""
    for query in (
        lambda each: RequestQuery(each).search(limit=each.seq),
        lambda each: [EventLogReader(each).event(seq) for seq in range(1, each.seq + 1)],
        lambda each: [PlacementQuery(each, term).closures() for term in each.terms],
        lambda each: [PlacementQuery(each, term).released_sections for term in each.terms],
    ):
        assert query(history) == query(other)


def _summary(copy):
    summary = {
        "last event": copy.state.seq,
        "state digest": state_digest(copy.state),
        "occupancy": copy.machine.inventory.to_plain(),
        "next deadline": copy.state.next_deadline(),
        "expiries": copy.machine.due(END_OF_TIME_US, 1_000),
    }
    # Probes sample the occupancy. These attributes, which the digest omits, show a difference at any other time.
    for term in copy.machine.inventory.terms.values():
        summary[f"free rooms of {term.name}"] = term.free, term.timetable.rooms, term.timetable._rooms_by_span
        summary[f"weeks of {term.name}"] = {
            slot: rooms for slot, rooms in term.timetable._rooms_in_any_week.items() if rooms
        }
    # Not `to_plain`, because an attribute that a snapshot omits must count as a difference.
    for name, value in vars(copy.history).items():
        summary[f"the read model's {name}"] = vars(value) if isinstance(value, InternedValues | Directory) else value
    summary["the read model's _catalogs"] = list(summary["the read model's _catalogs"])
    summary["the read model's wishes"] = list(copy.history.wishes), copy.history.wishes._open_term_index_by_value
    summary["the read model's terms"] = list(copy.history.terms)
    for term in copy.history.terms.values():
        for name in TermRoomHistory.__slots__:
            summary[f"{name} of {term.name}"] = getattr(term, name)
        summary[f"_catalogs of {term.name}"] = [(seq, each.rows) for seq, each in summary[f"_catalogs of {term.name}"]]
    return summary


def _allocations_of_state(machine):
    inventory = machine.inventory
    return {
        transaction: inventory.placements(transaction)
        for term in inventory.terms.values()
        for transaction, _ in inventory.confirmed_outcomes(term)
    }


def _allocations_of_history(history):
    allocations = {}
    for row, ended_seq in enumerate(history.ended):
        if history.answered[row] and not ended_seq and (placements := history.placements(row, history.seq)):
            transaction = history.requester_of(row).faculty_id, request_id_of(history.transaction_id(row))
            allocations[transaction] = history.parameters_of(row).fit or ANY, placements
    return allocations
