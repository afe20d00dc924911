"""The write model: the current state of the rooms application, and how each event updates it.

Each term tracks its occupied rooms. A transaction is stored as a hold until it is answered, and as a compact outcome
afterwards. `apply_event` cannot reject an event: an event that is inconsistent with the state fails an assertion and
stops the process.
"""

from bisect import bisect_left, insort
from collections.abc import Callable, Iterable, Iterator
from functools import lru_cache
from operator import attrgetter
from typing import Any, NamedTuple

import msgpack

from es.codec import Plain, new_tuple
from es.machine import Event
from es.replication.deduplication import SessionTable
from projections.rooms import events
from projections.rooms.correction_results import allocations_after, closures_after
from projections.rooms.directory.events import DIRECTORY_TYPES
from projections.rooms.directory.format_levels import POSITIONS_LEVEL, SEVENTH_LEVEL
from projections.rooms.directory.state import Directory
from projections.rooms.domain.catalog import ALL_ROOMS, Catalog, CatalogRows
from projections.rooms.domain.meeting_times import Hours, is_weekly, weeks_in
from projections.rooms.domain.name_matching import SimilarNameIndex
from projections.rooms.domain.periods import ALWAYS, NEVER, Times
from projections.rooms.domain.placements import Placements, initial_placements, remaining_after_release, selection_of
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.domain.term_rules import TermRules
from projections.rooms.domain.transaction_ids import (
    ACT_KEY_PREFIX,
    admin_command_key,
    decode_lookup_key,
    has_digest,
    transaction_lookup_key,
)
from projections.rooms.event_encoding import STORED_FORMS, Stamp, attribution_of, stamp_of
from projections.rooms.policies.base import RoomSelection
from projections.rooms.policies.departments import CourseNames
from projections.rooms.state import outcomes
from projections.rooms.state.allocation_index import merge_room_masks, schedule_of, weekly_schedule
from projections.rooms.state.holds import Hold, Holds
from projections.rooms.state.outcomes import TermCommandOutcome, TransactionOutcome
from projections.rooms.state.owned_requests import OwnedRequest
from projections.rooms.state.quota_usage import QuotaUsage
from projections.rooms.state.term import (
    ClosedTermTotals,
    RoomSet,
    SplitAllocation,
    Term,
    TransactionKey,
    transaction_sort_key,
)
from projections.rooms.upcast import UPCASTER

Body = tuple[Any, ...]
Recorder = Callable[[Event, Body, int, int], None]


class CurrentAllocation(NamedTuple):
    """The rooms currently allocated to or held for a transaction.

    `is_held` is true while the proposal is unanswered. Empty `hours` mean all week. After a limited correction, the
    transaction has some of these rooms only at some of those times; see `WriteModel.placements`.
    """

    faculty_id: int
    request_id: str | bytes
    program_id: int
    positions: tuple[int, ...]
    is_held: bool
    hours: Hours = ()

    @property
    def occupancy_phrase(self) -> str:
        """The words before the program's name in an error message about an occupied room.

        They are "it is held for" while the proposal is unanswered, and "it belongs to" once it is confirmed.
        """
        return "it is held for" if self.is_held else "it belongs to"


class WriteModel:
    """The state of the rooms application after all events so far. Only `apply_event` modifies it.

    `shares` tracks quota usage per faculty and program. It and `replaced_catalogs` are saved in snapshots, but left out
    of `to_plain`, whose output for an existing log must not change between releases.
    """

    def __init__(self) -> None:
        self.catalogs: dict[str, bytes] = {}
        """The packed rows of every catalog ever adopted, by id. Open terms share the unpacked catalogs."""
        self.replaced_catalogs: dict[int, list[tuple[int, str]]] = {}
        """The earlier catalogs of each open term, by term number: the event that replaced each one, and its id."""
        self.faculties: dict[int, str] = {}
        self.programs: dict[tuple[int, int], str] = {}
        """The registered (first) name of each program, by faculty id and program id."""
        self.program_ids: dict[int, dict[str, int]] = {}
        """For each faculty, the lowest program id of each registered name."""
        self.program_names: dict[int, SimilarNameIndex] = {}
        """For each faculty, its registered names, indexed so that checking a new one needs no scan."""
        self.asked_as: dict[tuple[int, int], str] = {}
        """The latest name used by each program, if it differs from the registered name."""
        self.terms: dict[str, Term] = {}
        self.terms_with_rules: dict[int, Term] = {}
        self.closed_terms: dict[str, ClosedTermTotals] = {}
        self.directory = Directory()
        self.holds = Holds()
        self.sessions = SessionTable()
        self.shares = QuotaUsage()
        self._terms_by_number: dict[int, Term] = {}
        self._event_handlers: dict[str, Recorder] = {
            "CatalogAdopted": self._on_catalog_adopted,
            "TermOpened": self._on_term_opened,
            "TermRelisted": self._on_term_relisted,
            "TermDated": self._on_term_dated,
            "TermRulesSet": self._on_term_rules_set,
            "TermClosed": self._on_term_closed,
            "FacultyRegistered": self._on_faculty_registered,
            "ProgramRegistered": self._on_program_registered,
            "Reserved": self._on_reserved,
            "Denied": self._on_denied,
            "Confirmed": self._on_confirmed,
            "Rejected": self._on_rejected,
            "Expired": self._on_expired,
            "Released": self._on_released,
            "Reinstated": self._on_reinstated,
            "Corrected": self._on_corrected,
            "AlertRaised": self._on_alert_raised,
            **dict.fromkeys(DIRECTORY_TYPES, self._on_directory_event),
        }

    @property
    def opened_term_count(self) -> int:
        """The number of terms opened so far, which is also the number of the latest term."""
        return len(self.terms) + len(self.closed_terms)

    @property
    def has_reversible_releases(self) -> bool:
        """Whether the log's format level allows `Released.is_reversible`."""
        return self.directory.format_level >= SEVENTH_LEVEL

    def term_by_number(self, number: int) -> Term:
        """Return the open term with this number."""
        return self._terms_by_number[number]

    def add_term(self, term: Term) -> None:
        """Add an open term."""
        self.terms[term.name] = self._terms_by_number[term.number] = term

    def add_program(self, faculty_id: int, program_id: int, name: str) -> None:
        self.programs[faculty_id, program_id] = name
        ids = self.program_ids.setdefault(faculty_id, {})
        ids[name] = min(program_id, ids.get(name, program_id))
        self.program_names.setdefault(faculty_id, SimilarNameIndex()).add(name)

    def overlapping_terms(self, name: str, calendar: TermCalendar | None) -> list[Term]:
        """Return the other open terms that would share their rooms with the term `name` if it had this calendar."""
        if calendar is None:
            return []
        other_terms = (term for term in self.terms.values() if term.name != name)
        return [term for term in other_terms if term.calendar is not None and term.calendar.overlaps(calendar)]

    def link_overlapping_terms(self, term: Term) -> None:
        """Update the `neighbors` of all terms after this one got new dates or was closed."""
        for neighbor in term.neighbors:
            neighbor.neighbors.remove(term)
        term.neighbors = self.overlapping_terms(term.name, term.calendar) if term.name in self.terms else []
        for neighbor in term.neighbors:
            insort(neighbor.neighbors, term, key=attrgetter("number"))

    def find_outcome(self, faculty_id: int, request_id: str | bytes) -> TransactionOutcome | None:
        """Return the outcome of a transaction, or None if it is unknown, still pending or in a closed term."""
        packed_bytes = self.sessions.get(transaction_lookup_key(faculty_id, request_id))
        return None if packed_bytes is None else outcomes.unpack(packed_bytes)

    def owner_of(self, key: TransactionKey) -> str:
        """Return the requester who owns a transaction of an open term, or "" if it has no owner."""
        return next(filter(None, (term.requests.owner_of(key) for term in self.terms_with_rules.values())), "")

    def set_rules(self, term: Term, rules: TermRules) -> None:
        term.rules = rules
        self.terms_with_rules[term.number] = term

    def rules_to_plain(self) -> tuple[Plain, ...]:
        terms = (term for _, term in sorted(self.terms_with_rules.items()))
        return tuple(
            (term.number, term.rules.to_stored() if term.rules else (), term.requests.to_plain()) for term in terms
        )

    def last_changes_to_plain(self) -> tuple[Plain, ...]:
        return tuple((term.number, term.last_changes.to_plain()) for term in self.terms.values() if term.last_changes)

    def cancellations_to_plain(self) -> tuple[Plain, ...]:
        """Return the term's number, the denial's event and the spans of each `Term.cancelled_without_room`."""
        return tuple(
            (term.number, seq, term.cancelled_without_room[seq].spans)
            for term in self.terms.values()
            for seq in sorted(term.cancelled_without_room)
        )

    def allocations(self, term: Term, rooms: int = ALL_ROOMS) -> Iterator[CurrentAllocation]:
        """Yield a term's confirmed allocations, followed by its pending proposals, that use any of these rooms."""
        keys = term.allocation_keys()
        if rooms != ALL_ROOMS:
            candidates = term.index.candidates_in_rooms(rooms)
            candidates.update(transaction_lookup_key(*split) for split in term.splits_in_rooms(term.split, rooms))
            keys = filter(candidates.__contains__, keys)
        for (faculty_id, request_id), outcome in self._outcomes_of(term, keys):
            positions = outcome.positions
            if term.catalog.mask(positions) & rooms:
                yield CurrentAllocation(
                    faculty_id, request_id, outcome.program_id, positions, is_held=False, hours=outcome.hours
                )
        for hold in self.holds.holds_in_term(term):
            if not hold.rooms.mask & rooms:
                continue
            reserved_event = hold.reserved
            positions = reserved_event.classrooms + reserved_event.labs + reserved_event.mobile
            yield CurrentAllocation(
                reserved_event.faculty_id,
                hold.request_id,
                reserved_event.program_id,
                positions,
                is_held=True,
                hours=reserved_event.times,
            )

    def course_names(self, faculty_id: int, program_id: int) -> CourseNames:
        return CourseNames(self.faculties[faculty_id], self.programs[faculty_id, program_id])

    def confirmed_outcomes(
        self, term: Term, faculty_id: int | None = None
    ) -> Iterator[tuple[TransactionKey, TransactionOutcome]]:
        """Yield the transactions with unreleased confirmed rooms in a term, in the order in which they got the rooms.

        `faculty_id` restricts the result to one faculty.
        """
        for transaction, outcome in self._outcomes_of(term, term.allocation_keys()):
            if faculty_id in (None, transaction[0]):
                yield transaction, outcome

    def latest_allocation(
        self, term: Term, program: tuple[int, int]
    ) -> tuple[TransactionKey, TransactionOutcome] | None:
        """Return the most recently confirmed of a program's transactions that still have rooms, or None."""
        keys = term.index.candidates_of_program(program)
        keys.sort(key=lambda key: outcomes.completion_order(self._packed_outcome(key)), reverse=True)
        for transaction, outcome in self._outcomes_of(term, keys):
            if (transaction[0], outcome.program_id) == program:
                return transaction, outcome
        return None

    def _outcomes_of(self, term: Term, keys: Iterable[bytes]) -> Iterator[tuple[TransactionKey, TransactionOutcome]]:
        for key in keys:
            yield decode_lookup_key(key, term.long_ids), outcomes.unpack(self._packed_outcome(key))

    def _packed_outcome(self, key: bytes) -> bytes:
        packed_bytes = self.sessions.get(key)
        assert packed_bytes is not None, "an allocation in an open term has no stored outcome"
        return packed_bytes

    def hourly_rooms(self, term: Term) -> Iterator[tuple[int, Hours]]:
        """Yield the rooms and hours of a term's holds and unsplit allocations by the hour, merging equal schedules."""
        for schedule, rooms_by_key in sorted(term.index.by_schedule.items()):
            for rooms in merge_room_masks(rooms_by_key.values()):
                yield rooms, schedule.hours
        for hold in self.holds.holds_in_term(term):
            if hold.rooms.hours:
                yield hold.rooms.mask, hold.rooms.hours

    def confirmed_keys(self, term: Term) -> tuple[TransactionKey, ...]:
        """Return the transactions that `confirmed_outcomes` yields, without the cost of rebuilding their outcomes."""
        return tuple(decode_lookup_key(key, term.long_ids) for key in term.allocation_keys())

    def outcomes_in(self, term: Term) -> Iterator[tuple[TransactionKey, TransactionOutcome]]:
        """Yield a term's finished transactions, in no defined order. Those with long ids count only if confirmed."""
        for key, packed_bytes in self.sessions.items_in(term.number):
            if not key.startswith(ACT_KEY_PREFIX) and (not has_digest(key) or key in term.long_ids):
                yield decode_lookup_key(key, term.long_ids), outcomes.unpack(packed_bytes)

    def outcomes_without_rooms(self, term: Term) -> Iterator[tuple[TransactionKey, TransactionOutcome]]:
        """Yield the unreleased transactions that corrections have left without any room, which `confirmed_outcomes`
        omits.
        """
        stored_commands = map(outcomes.unpack_admin_outcome, self.sessions.values_in(term.number, ACT_KEY_PREFIX))
        moves = (events.PlacementMoved(*change) for command in stored_commands for change in command.changes)
        vacating = {(move.faculty_id, move.request_id) for move in moves if move.to is None}
        for transaction in sorted(vacating, key=transaction_sort_key):
            outcome = self.find_outcome(*transaction)
            assert outcome is not None, "an allocation in an open term has no stored outcome"
            if not outcome.released_seq and not self.placements(transaction)[1]:
                yield transaction, outcome

    def placements(self, taker: TransactionKey) -> tuple[Requirements, Placements]:
        """Return the current requirements and placements of a confirmed, unreleased allocation, or of a denial."""
        outcome = self.find_outcome(*taker)
        assert outcome is not None and outcome.ending in (outcomes.CONFIRMED, outcomes.DENIED)
        assert not outcome.released_seq
        return outcome.fit, placements_of(outcome, self._terms_by_number[outcome.term].split.get(taker))

    def occupants(self, term: Term, rooms: int = ALL_ROOMS) -> Iterator[tuple[CurrentAllocation, int, Times]]:
        """Yield each room of each allocation, proposal and past meeting, with the times of its placement.

        Transactions that use none of the single `rooms` are skipped.
        """
        for allocation in self.allocations(term, rooms):
            split = term.split.get((allocation.faculty_id, allocation.request_id))
            partial_placements = (
                {} if split is None else {placement.room: placement.times for placement in split.placements}
            )
            for room in allocation.positions:
                yield allocation, room, partial_placements.get(room) or Times.of(allocation.hours)
        for transaction in term.splits_in_rooms(term.past, rooms):
            past_placements = term.past[transaction]
            outcome = self.find_outcome(*transaction)
            assert outcome is not None, "an allocation in an open term has no stored outcome"
            positions = tuple(placement.room for placement in past_placements.placements)
            allocation = CurrentAllocation(*transaction, outcome.program_id, positions, False, outcome.hours)
            for room, times, _ in past_placements.placements:
                yield allocation, room, times

    def original_requirements(self, taker: TransactionKey, stored: TransactionOutcome) -> Requirements:
        """Return the requirements with which a request was made, before any amendment."""
        return self._terms_by_number[stored.term].requested.get(taker, stored.fit)

    def find_admin_outcome(self, actor: str, request_id: str | bytes) -> TermCommandOutcome | None:
        """Return the stored outcome of an administrative command, such as a correction, to answer a retry.

        Return None if the command is new or its term has been closed.
        """
        packed_bytes = self.sessions.get(admin_command_key(actor, request_id))
        return None if packed_bytes is None else outcomes.unpack_admin_outcome(packed_bytes)

    def apply_event(self, event: Event, seq: int, ts_us: int) -> None:
        """Apply one event to the state. Raises UnknownEvent."""
        body = _latest_body(event)
        if body is None:
            body = UPCASTER.to_latest_version(event.type, event.version, event.body)
        self._event_handlers[event.type](event, body, seq, ts_us)

    def apply_event_pair(self, first: Event, second: Event, seq: int) -> bool:
        """Apply a proposal, event `seq`, and its immediate confirmation, without creating a hold in between.

        Return False, and change nothing, for any other two events, and for those of a requester.
        """
        if first.type != "Reserved" or second.type != "Confirmed":
            return False
        request_id = first.request_id
        reserved_body = _latest_body(first)
        confirmed_body = _latest_body(second)
        if reserved_body is None or confirmed_body is None:  # `apply_event` reports the unknown version
            return False
        reserved_event = events.Reserved._make(reserved_body)
        faculty_id = reserved_event.faculty_id
        if second.request_id != request_id or confirmed_body != (faculty_id,) or self.holds.find_all(request_id):
            return False
        term = self._terms_by_number[reserved_event.term]
        if _requester_stamp(term, first) is not None:
            return False
        rooms = build_room_set(
            term, reserved_event.classrooms, reserved_event.labs, reserved_event.mobile, reserved_event.times
        )
        key = term.allocate(rooms, (faculty_id, request_id))
        _index_reservation(term, key, reserved_event, rooms)
        term.count_transaction(self.shares.count_transaction(term.number, faculty_id, reserved_event.program_id))
        outcome = outcomes.pack_confirmed(seq + 1, reserved_event)
        self.sessions.add(term.number, key, outcome)
        return True

    def _on_catalog_adopted(self, event: Event, body: Body, seq: int, ts_us: int) -> None:
        catalog_id, *rows = body
        self.catalogs[catalog_id] = msgpack.packb(rows)

    def catalog(self, catalog_id: str) -> Catalog:
        """Return the catalog with this id, which an earlier event must have stored."""
        for term in reversed(self.terms.values()):
            if term.catalog.catalog_id == catalog_id:
                return term.catalog
        catalog = Catalog.from_rows(self._catalog_rows(catalog_id))
        assert catalog.catalog_id == catalog_id, "the stored catalog does not match its id"
        return catalog

    def catalog_at(self, term: Term, seq: int) -> Catalog:
        """Return the catalog that an open term had at event `seq`, so that a retry gets the original room names."""
        replaced_catalogs = self.replaced_catalogs.get(term.number)
        if not replaced_catalogs or replaced_catalogs[-1][0] < seq:
            return term.catalog
        _, catalog_id = replaced_catalogs[bisect_left(replaced_catalogs, (seq,))]
        return _unpack_catalog(self.catalogs[catalog_id])

    def _catalog_rows(self, catalog_id: str) -> CatalogRows:
        return CatalogRows(*msgpack.unpackb(self.catalogs[catalog_id], use_list=False))

    def _on_term_opened(self, event: Event, body: Body, seq: int, ts_us: int) -> None:
        record = events.TermOpened._make(body)
        assert record.number == self.opened_term_count + 1 and record.term not in self.closed_terms
        term = Term(record.term, record.number, self.catalog(record.catalog_id))
        self.add_term(term)
        self.sessions.open_scope(term.number)
        if events.is_operator(event.actor):  # such a term counts against no faculty's quota
            term.is_listed, term.opener = True, ()
            self._store_admin_outcome(event, TermCommandOutcome(seq, term.number, record.catalog_id))

    def _on_term_relisted(self, event: Event, body: Body, seq: int, ts_us: int) -> None:
        number, catalog_id, listed_id, _ = body
        term = self._terms_by_number[number]
        self.replaced_catalogs.setdefault(number, []).append((seq, term.catalog.catalog_id))
        term.replace_catalog(self.catalog(catalog_id))
        self._store_admin_outcome(event, TermCommandOutcome(seq, number, listed_id))

    def _on_term_dated(self, event: Event, body: Body, seq: int, ts_us: int) -> None:
        record = events.TermDated(*body)
        term = self._terms_by_number[record.number]
        allocations = [RoomSet(mask, 0, 0, 0, hours) for mask, hours in self.hourly_rooms(term)]
        term.set_calendar(record.to_calendar(), allocations)
        self.link_overlapping_terms(term)
        if self.directory.format_level >= POSITIONS_LEVEL:
            term.last_changes.dates_seq = seq
        if events.is_operator(event.actor):  # dates from the configuration have no command that could be retried
            self._store_admin_outcome(event, TermCommandOutcome(seq, term.number, None))

    def _on_term_rules_set(self, event: Event, body: Body, seq: int, ts_us: int) -> None:
        number, *rules = body
        self.set_rules(self._terms_by_number[number], TermRules(*rules))
        self._store_admin_outcome(event, TermCommandOutcome(seq, number, None))

    def _on_corrected(self, event: Event, body: Body, seq: int, ts_us: int) -> None:
        record = events.Corrected._make(body)
        term = self._terms_by_number[record.number]
        room_changes, split = [], {}
        for transaction, (requirements, placements, _) in allocations_after(record, self.placements).items():
            outcome = self.find_outcome(*transaction)
            assert outcome is not None
            if outcome.ending == outcomes.DENIED:
                self._amend_denial(term, transaction, outcome, requirements)
                self._record_change(term, transaction, event, seq)
                continue
            new_rooms, partial_rooms = _divide_placements(term, placements, requirements.times)
            if partial_rooms.placements:
                split[transaction] = partial_rooms
            room_changes.append((unsplit_rooms(term, transaction, outcome), new_rooms, transaction))
            key = transaction_lookup_key(*transaction)
            is_amended = requirements != outcome.fit
            if placements and key in term.takers and not is_amended:
                term.index.set_rooms(key, schedule_of(requirements), new_rooms.mask)
            else:
                _remove_from_indexes(term, key, transaction[0], outcome)
                if placements:
                    term.index.add(key, (transaction[0], outcome.program_id), schedule_of(requirements), new_rooms.mask)
            if is_amended:
                term.requested.setdefault(transaction, outcome.fit)  # a retry may still send the original values
                outcome = outcome._replace(fit=requirements)
            selection = RoomSelection(*selection_of(term.catalog, placements))
            self.sessions.replace(key, outcomes.pack_corrected(outcome, selection))
            self._record_change(term, transaction, event, seq)
        closures = closures_after(record, term.catalog, term.closed_times)
        closed_mask = sum(1 << room for room, times in closures.items() if times == ALWAYS)
        reopened_mask = sum(1 << room for room in closures) ^ closed_mask
        limited_closures = {room: times for room, times in closures.items() if times and times != ALWAYS}
        term.correct(room_changes, closed_mask, reopened_mask, split, limited_closures)
        term.last_changes.record_closures(record, closures, seq)
        self._store_admin_outcome(event, TermCommandOutcome(seq, term.number, None, record.changes))

    def _amend_denial(
        self, term: Term, transaction: TransactionKey, outcome: TransactionOutcome, requirements: Requirements
    ) -> None:
        """Cancel or restore meetings of a denied request."""
        term.requested.setdefault(transaction, outcome.fit)
        self.sessions.replace(transaction_lookup_key(*transaction), outcomes.pack_amended_denial(outcome, requirements))
        planned = term.cancelled_without_room.pop(outcome.seq, NEVER) | Times.of(outcome.hours)
        if cancelled := planned - Times.of(requirements.times):
            term.cancelled_without_room[outcome.seq] = cancelled

    def _record_change(self, term: Term, transaction: TransactionKey, event: Event, seq: int) -> None:
        # A log at a lower level must keep its digest.
        if self.directory.format_level >= POSITIONS_LEVEL:
            term.last_changes.record(transaction, seq, attribution_of(event))

    def _store_admin_outcome(self, event: Event, outcome: TermCommandOutcome) -> None:
        """Store the record of an administrative command until its term is closed, so that retries can be answered."""
        self.sessions.add(
            outcome.term, admin_command_key(event.actor, event.request_id), outcomes.pack_admin_outcome(outcome)
        )

    def _on_term_closed(self, event: Event, body: Body, seq: int, ts_us: int) -> None:
        term = self._terms_by_number.pop(body[0])
        del self.terms[term.name]
        self.terms_with_rules.pop(term.number, None)
        self.link_overlapping_terms(term)
        self.replaced_catalogs.pop(term.number, None)
        self.closed_terms[term.name] = term.closing_totals(seq)
        for hold in self.holds.remove_term_holds(term):
            self.shares.end_hold(hold.reserved.faculty_id)
        self.sessions.close_scope(term.number)
        self.shares.subtract_term(term.number)
        for usage in term.opener or ():
            usage.open_terms -= 1

    def _on_faculty_registered(self, event: Event, body: Body, seq: int, ts_us: int) -> None:
        faculty_id, name = body
        self.faculties[faculty_id] = name

    def _on_program_registered(self, event: Event, body: Body, seq: int, ts_us: int) -> None:
        faculty_id, program_id, name = body
        program = faculty_id, program_id
        registered_name = self.programs.get(program)
        # The event is repeated whenever a program's requests change their name. The first name stays registered.
        if registered_name is None:
            self.add_program(faculty_id, program_id, name)
            self.shares.counters_for_update(faculty_id, program_id)[0].programs += 1
        elif name == registered_name:
            self.asked_as.pop(program, None)
        else:
            self.asked_as[program] = name

    def _on_reserved(self, event: Event, body: Body, seq: int, ts_us: int) -> None:
        reserved_event = body if isinstance(body, events.Reserved) else events.Reserved._make(body)
        term = self._terms_by_number[reserved_event.term]
        rooms = build_room_set(
            term, reserved_event.classrooms, reserved_event.labs, reserved_event.mobile, reserved_event.times
        )
        term.hold(rooms)
        pair = self.shares.count_transaction(term.number, reserved_event.faculty_id, reserved_event.program_id)
        pair[0].held += 1
        term.count_transaction(pair)
        is_request = False
        if (stamp := _requester_stamp(term, event)) is not None:
            term.requests.add((reserved_event.faculty_id, event.request_id), OwnedRequest(stamp.owner, stamp.day))
            is_request = True
        deadline_us = ts_us + reserved_event.hold_ms * 1_000
        self.holds.add_hold(event.request_id, reserved_event, term, rooms, seq, deadline_us, is_request)

    def _on_denied(self, event: Event, body: Body, seq: int, ts_us: int) -> None:
        denied_event = events.Denied._make(body)
        pair = self.shares.count_transaction(denied_event.term, denied_event.faculty_id, denied_event.program_id)
        term = self._terms_by_number[denied_event.term]
        term.count_transaction(pair)
        if term.cancelled_without_room:
            requirements = events.recorded_requirements_of(denied_event) or ANY
            if cancelled := term.cancellations_inherited_by(requirements) - Times.of(requirements.times):
                term.cancelled_without_room[seq] = cancelled
        key = transaction_lookup_key(denied_event.faculty_id, event.request_id)
        self.sessions.add(denied_event.term, key, outcomes.pack_ended(outcomes.DENIED, seq, denied_event))

    def _on_confirmed(self, event: Event, body: Body, seq: int, ts_us: int) -> None:
        hold = self.holds.remove_hold(body[0], event.request_id)
        self.shares.end_hold(body[0])
        key = hold.term.confirm(hold.rooms, (body[0], event.request_id))
        _index_reservation(hold.term, key, hold.reserved, hold.rooms)
        self.sessions.add(hold.term.number, key, outcomes.pack_confirmed(seq, hold.reserved))
        if hold.is_request and (stamp := stamp_of(event)) is not None and stamp.owner:
            hold.term.requests.mark_granted_at_once((body[0], event.request_id))

    def _on_rejected(self, event: Event, body: Body, seq: int, ts_us: int) -> None:
        self._drop_hold(self.holds.remove_hold(body[0], event.request_id), outcomes.REJECTED, seq)

    def _on_expired(self, event: Event, body: Body, seq: int, ts_us: int) -> None:
        self._drop_hold(self.holds.remove_hold(body[0], event.request_id), outcomes.EXPIRED, seq)

    def _drop_hold(self, hold: Hold, ending: int, seq: int) -> None:
        hold.term.drop_hold(hold.rooms)
        self.shares.end_hold(hold.reserved.faculty_id)
        key = transaction_lookup_key(hold.reserved.faculty_id, hold.request_id)
        self.sessions.add(hold.term.number, key, outcomes.pack_ended(ending, seq, hold.reserved))

    def _on_released(self, event: Event, body: Body, seq: int, ts_us: int) -> None:
        outcome = self.find_outcome(body[0], event.request_id)
        assert outcome is not None and outcome.ending == outcomes.CONFIRMED and not outcome.released_seq
        term = self._terms_by_number[outcome.term]
        transaction = body[0], event.request_id
        rooms = unsplit_rooms(term, transaction, outcome)
        _, _, _, released_at, by_import, _, is_reversible = body
        past = (
            remaining_after_release(self.placements(transaction)[1], Times.during(released_at)) if released_at else ()
        )
        if is_reversible:
            term.record_reversible_release(transaction, seq)
        # The releases of older imports have no attribution, and must leave the state's digest as it was.
        elif by_import and attribution_of(event) is not None:
            term.reinstatable[transaction] = term.split.get(transaction, SplitAllocation((), is_weekly=False))
        term.remove_split_allocation(transaction)
        term.release(rooms)
        if past:
            term.add_past_meetings(transaction, SplitAllocation(past, is_weekly(outcome.hours)))
        key = transaction_lookup_key(*transaction)
        _remove_from_indexes(term, key, body[0], outcome)
        self.sessions.replace(key, outcomes.pack_released(seq, outcome))

    def _on_reinstated(self, event: Event, body: Body, seq: int, ts_us: int) -> None:
        transaction = body[0], event.request_id
        outcome = self.find_outcome(*transaction)
        assert outcome is not None and outcome.released_seq, "only a released allocation can be reinstated"
        term = self._terms_by_number[outcome.term]
        _, _, skipped = body
        placements = placements_before_release(term, transaction, outcome)
        if skipped:
            placements = remaining_after_release(placements, Times.during(skipped))
            outcome = outcome._replace(now=RoomSelection(*selection_of(term.catalog, placements)))
        rooms, split = _divide_placements(term, placements, outcome.hours)
        term.reinstate(transaction, rooms, split)
        self._record_change(term, transaction, event, seq)
        term.count_transaction(self.shares.count_transaction(term.number, body[0], outcome.program_id))
        key = transaction_lookup_key(*transaction)
        if placements:
            term.index.add(key, (body[0], outcome.program_id), schedule_of(outcome.fit), rooms.mask)
        self.sessions.replace(key, outcomes.pack_released(0, outcome))

    def _on_alert_raised(self, event: Event, body: Body, seq: int, ts_us: int) -> None:
        code, name = body
        term = self.terms.get(name)
        if term is not None:
            term.alerts.add(code)

    def _on_directory_event(self, event: Event, body: Body, seq: int, ts_us: int) -> None:
        self.directory.apply(DIRECTORY_TYPES[event.type]._make(body), seq, ts_us)

    def to_plain(self) -> Plain:
        """Return the state as plain data, sorted so that the same events always produce the same data.

        Each program is (faculty id, program id, registered name), followed by its latest name if that is different.
        """
        asked_as = {program: (name,) for program, name in sorted(self.asked_as.items())}
        return (
            tuple((catalog_id, *self._catalog_rows(catalog_id).to_plain()) for catalog_id in sorted(self.catalogs)),
            tuple(sorted(self.faculties.items())),
            tuple((*ids, name, *asked_as.get(ids, ())) for ids, name in sorted(self.programs.items())),
            tuple(term.to_plain() for _, term in sorted(self._terms_by_number.items())),
            tuple((name, *closure) for name, closure in sorted(self.closed_terms.items())),
            self.holds.to_plain(),
            self.sessions.to_plain(),
            *([self.directory.to_plain()] if self.directory.is_active else ()),
            *self.rules_to_plain(),
            *self.last_changes_to_plain(),
            *self.cancellations_to_plain(),
        )


def _index_reservation(term: Term, key: bytes, reserved: events.Reserved, rooms: RoomSet) -> None:
    if weeks_in(rooms.hours):
        schedule = schedule_of(events.recorded_requirements_of(reserved) or ANY)
    else:  # most requests, for which decoding the requirements would cost throughput
        schedule = weekly_schedule(rooms.hours)
    term.index.add(key, (reserved.faculty_id, reserved.program_id), schedule, rooms.mask)


def _remove_from_indexes(term: Term, key: bytes, faculty_id: int, outcome: TransactionOutcome) -> None:
    if key in term.takers:  # corrections may have left the transaction without rooms
        del term.takers[key]
        term.index.remove(key, (faculty_id, outcome.program_id), schedule_of(outcome.fit))


def _latest_body(event: Event) -> Body | None:
    """Return what the upcaster would, but in one step, or None for an unknown type or version."""
    name, version, _, _, body = event
    if (conversion := STORED_FORMS.get((name, version))) is None:
        return None
    has_suffix, added_defaults = conversion
    fields: Body = body[:-1] if has_suffix else body
    return fields + added_defaults if added_defaults else fields


def _requester_stamp(term: Term, event: Event) -> Stamp | None:
    """Return the stamp of an event if it names a requester, which is possible only in a term with rules."""
    stamp = None if term.rules is None else stamp_of(event)
    return stamp if stamp is not None and stamp.owner else None


@lru_cache(maxsize=8)
def _unpack_catalog(packed: bytes) -> Catalog:
    """Rebuild a stored catalog. Cached, because an import that is sent again repeats thousands of requests."""
    return Catalog.from_rows(CatalogRows(*msgpack.unpackb(packed, use_list=False)))


def placements_of(outcome: TransactionOutcome, split: SplitAllocation | None) -> Placements:
    """Return all placements of an allocation, given those that cover only some of its times."""
    if split is None:
        return initial_placements(outcome.rooms, outcome.hours)
    partial_placements = {placement.room: placement for placement in split.placements}
    return tuple(
        partial_placements.get(placement.room, placement)
        for placement in initial_placements(outcome.rooms, outcome.hours)
    )


def placements_before_release(term: Term, key: TransactionKey, outcome: TransactionOutcome) -> Placements:
    """Return the placements that a reinstatement gives back to a released allocation."""
    assert term.can_reinstate(key, outcome.released_seq), "the release can no longer be reversed"
    return placements_of(outcome, term.released_splits.get(key) or term.reinstatable.get(key))


def _divide_placements(term: Term, placements: Placements, hours: Hours) -> tuple[RoomSet, SplitAllocation]:
    """Return the rooms that an allocation has at all its times, and its other placements."""
    all_times = Times.of(hours)
    full_placements = [placement for placement in placements if placement.times == all_times]
    partial_placements = tuple(placement for placement in placements if placement not in full_placements)
    rooms = build_room_set(term, *selection_of(term.catalog, full_placements), hours)
    return rooms, SplitAllocation(partial_placements, is_weekly(hours))


def unsplit_rooms(term: Term, taker: TransactionKey, stored: TransactionOutcome) -> RoomSet:
    """Return the rooms that a confirmed allocation has at all its times."""
    classrooms, labs, mobile_labs = stored.now or (stored.classrooms, stored.labs, stored.mobile)
    if (split := term.split.get(taker)) is not None:
        partial_placements = {placement.room for placement in split.placements}
        classrooms, labs, mobile_labs = (
            tuple(room for room in kind if room not in partial_placements) for kind in stored.rooms
        )
    return build_room_set(term, classrooms, labs, mobile_labs, stored.hours)


def build_room_set(
    term: Term, classrooms: tuple[int, ...], labs: tuple[int, ...], mobile: tuple[int, ...], hours: Hours
) -> RoomSet:
    """Build a `RoomSet` from the rooms' indexes in the term's catalog.

    A joined room (several rooms used as one) counts as the number of rooms that it combines.
    """
    catalog = term.catalog
    mask = catalog.mask(classrooms + labs + mobile)
    if catalog.is_joined:
        mobile_count = catalog.count_single_rooms(mobile)
        return RoomSet(
            mask,
            catalog.count_single_rooms(classrooms) + mobile_count,
            catalog.count_single_rooms(labs),
            mobile_count,
            hours,
        )
    return new_tuple(RoomSet, (mask, len(classrooms) + len(mobile), len(labs), len(mobile), hours))
