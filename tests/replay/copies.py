"""Copies of the state that were built in different ways, and the comparison between them."""

from typing import NamedTuple

from es.log.snapshot import SnapshotUnusable, catch_up, encode_state, restore_copy
from es.replication.fold import Fold
from projections.rooms.audit.term_filter import TERM_EVENT_PREFIX, outline_terms
from projections.rooms.directory.state import Directory
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.events import NAME
from projections.rooms.history.records import InternedValues, TermRoomHistory
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.allocations import AllocationHistory
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.replay import PartialReplay
from tests.replay.dict_orders import key_orders
from tests.replay.differences import assert_equal
from tests.replay.snapshot_fields import HISTORY, STATE, assert_same_snapshots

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
        for kind, original, fresh in zip((STATE, HISTORY), self, copy, strict=True):
            try:
                restore_copy(original, fresh)
            except SnapshotUnusable:
                if fresh.seq == original.seq:  # it was loaded, so the error is a difference that it does not locate
                    bodies = {"a copy": encode_state(original), "its restored snapshot": encode_state(fresh)}
                    assert_same_snapshots(kind, bodies)
                raise
        return copy

    def caught_up(self, log, seq):
        """Apply the log's next events up to `seq`, and return this copy."""
        for projection in self:
            catch_up(projection, log, seq)
        return self

    def catch_up_with(self, campus):
        """Apply the later events of a `Campus`, and return this copy."""
        for batch in campus.batches_after(self.state.seq):
            for projection in self:
                projection.apply(batch)
        return self


def assert_agree(copies, probes):
    """Assert that all copies decide every probe as expected, and have the same snapshot, expiries and read model."""
    (first_name, first), *others = copies.items()
    decisions = [probe.decide(first.machine) for probe in probes]
    for probe, decision in zip(probes, decisions, strict=True):
        if (outcome := probe.outcome(decision)) != probe.expected:
            subject = f"the outcome of {probe.command}\n  answer: {decision.answer}"
            assert_equal(subject, {first_name: outcome, "the prediction": probe.expected})
    in_state, in_history = _allocations_of_state(first.machine), _allocations_of_history(first.history)
    assert_equal("the allocations", {f"the state of {first_name}": in_state, "its read model": in_history})

    summary = _summary(first)
    for name, copy in others:
        # Only the first copy has decided the probes so far, so this also reveals a decision that changes the state.
        for part, value in _summary(copy).items():
            assert_equal(part, {first_name: summary[part], name: value})
        for probe, decision in zip(probes, decisions, strict=True):
            if (other_decision := probe.decide(copy.machine)) != decision:
                assert_equal(f"the decision of {probe.command}", {first_name: decision, name: other_decision})
    assert_same_snapshots(STATE, {name: encode_state(copy.state) for name, copy in copies.items()})


class QuickReplays:
    """What `aulario replay --quick` builds: replays that skip the requests of some terms.

    One skips the terms with even numbers and one those with odd numbers, so each term is both listed and skipped.
    """

    def __init__(self):
        self._replays = {parity: PartialReplay(range(1 - parity, 1_000, 2)) for parity in (0, 1)}

    def assert_agree_with(self, history, log):
        """Catch up with the full read model `history`, and assert that each open term has the same allocations."""
        terms = outline_terms(log.find_batches_containing(TERM_EVENT_PREFIX, history.seq), history.seq)
        for parity, replay in self._replays.items():
            violation = replay.apply(list(log.batches(replay.history.seq + 1)))
            assert violation is None, f"a quick replay stops: {violation}"
            assert replay.history.seq == history.seq
            for term in terms:
                if term.number % 2 == parity and term.closed_seq is None:
                    quick, full = _term_listings(replay.history, term.name), _term_listings(history, term.name)
                    assert_equal(f"the listings of {term.name}", {"a quick replay": quick, "a full replay": full})


def _term_listings(history, term):
    return list(AllocationHistory(history).allocations_in(term)), PlacementQuery(history, term).closures()


def _summary(copy):
    summary = {
        "last event": copy.state.seq,
        "open terms": set(copy.machine.inventory.terms),
        "next deadline": copy.state.next_deadline(),
        "expiries": copy.machine.due(END_OF_TIME_US, 1_000),
    }
    # Probes only sample the occupancy, and a snapshot omits the indexes.
    for term in copy.machine.inventory.terms.values():
        for name, value in _term_attributes(term).items():
            summary[f"the state's {name} of {term.name}"] = value
    for name, value in _state_attributes(copy.machine.inventory).items():
        summary[f"the state's {name}"] = value
    # Equal dictionaries may differ in order, which decides what is listed first and what is forgotten first.
    summary["the order of the state's dicts"] = key_orders(copy.machine.inventory)
    summary["the order of the read model's dicts"] = key_orders(copy.history)
    # Not `to_plain`, because an attribute that a snapshot omits must count as a difference.
    for name, value in vars(copy.history).items():
        summary[f"the read model's {name}"] = vars(value) if isinstance(value, InternedValues | Directory) else value
    summary["the read model's _catalogs"] = list(summary["the read model's _catalogs"])
    summary["the read model's _rows_by_correction"] = _without_empty(copy.history._rows_by_correction)
    summary["the read model's wishes"] = list(copy.history.wishes), copy.history.wishes._open_term_index_by_value
    # Readers fill this cache, so compare what it returns.
    revisions = {row: copy.history.revision_seqs(row) for row in sorted(copy.history.versions)}
    summary["the read model's _revisions_by_row"] = revisions
    del summary["the read model's terms"]  # compared by attribute
    del summary["the read model's _name_index"]  # a cache that readers fill; test_name_index compares it with a scan
    for term in copy.history.terms.values():
        for name in TermRoomHistory.__slots__:
            summary[f"{name} of {term.name}"] = getattr(term, name)
        summary[f"_catalogs of {term.name}"] = [(seq, each.rows) for seq, each in summary[f"_catalogs of {term.name}"]]
    return summary


def _state_attributes(state):
    """Return every attribute of a `WriteModel`, including its indexes, in a form that is equal between copies."""
    attributes = vars(state) | {"directory": vars(state.directory), "sessions": state.sessions.to_plain()}
    del attributes["_event_handlers"]
    for name in ("terms", "terms_with_rules", "_terms_by_number"):
        attributes[name] = {key: term.name for key, term in attributes[name].items()}
    attributes["program_names"] = {faculty_id: vars(index) for faculty_id, index in state.program_names.items()}
    holds = [hold for term in state.terms.values() for hold in state.holds.holds_in_term(term)]
    attributes["holds"] = {hold.seq: (hold.reserved, hold.rooms, hold.is_request) for hold in holds}
    attributes["hold counts"] = len(state.holds), state.holds.request_count
    attributes["shares"] = {ids: list(map(_attributes, pair)) for ids, pair in state.shares.pairs.items()}
    attributes["active programs"] = state.shares.active_programs
    return attributes


def _term_attributes(term):
    """Return every attribute of a `Term` and of its timetable, in a form that is equal between correct copies."""
    attributes = _attributes(term) | {f"timetable.{name}": value for name, value in _attributes(term.timetable).items()}
    del attributes["timetable"]
    attributes["catalog"] = term.catalog.catalog_id, term.catalog.rows
    attributes["neighbors"] = [neighbor.name for neighbor in term.neighbors]
    attributes["opener"] = term.opener and [_attributes(usage) for usage in term.opener]

    attributes["index"] = _attributes(term.index) | {
        "all_week": sorted(term.index.all_week),
        "by_program": {program: sorted(keys) for program, keys in term.index.by_program.items()},
    }
    # A snapshot drops the ids of released allocations.
    attributes["long_ids"] = {key: name for key, name in term.long_ids.items() if key in term.takers}

    # A timetable that has been in use keeps the boundaries of vacated meetings, so compare its slots.
    timetable = term.timetable
    by_week = {week: dict(timetable._occupied_slots(rooms)) for week, rooms in timetable._rooms_by_week.items()}
    attributes["timetable._rooms_by_week"] = _without_empty(by_week)
    attributes["timetable._rooms_in_any_week"] = dict(timetable._occupied_slots(timetable._rooms_in_any_week))
    attributes["timetable._dated_rooms"] = dict(timetable._occupied_slots(timetable._dated_rooms))
    del attributes["timetable._boundaries"]
    return attributes


def _attributes(instance):
    return {name: getattr(instance, name) for name in type(instance).__slots__}


def _without_empty(mapping):
    return {key: value for key, value in mapping.items() if value}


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
