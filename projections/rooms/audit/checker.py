"""Check a log for allocations that were lost, granted twice or violate another invariant.

The checker is deliberately independent of `state.write_model` and uses plain sets of room ids, so that a bug in the
write model is not repeated here. It reads only committed batches and the results that clients observed.
"""

from collections.abc import Iterable, Mapping, Set
from copy import copy
from itertools import islice
from typing import Any, NamedTuple

from es.codec import Batch, LogEntry
from es.replication import events as kernel
from es.replication.log_invariants import BrokenRule
from projections.rooms import events
from projections.rooms.audit import date_rules
from projections.rooms.audit.checked_calendar import EVERYTHING
from projections.rooms.audit.checked_catalog import (
    CheckedCatalog,
    build_catalog_from_event,
    find_changed_rooms,
    find_misrecorded_renames,
    with_current_names,
)
from projections.rooms.audit.checked_directory import CheckedDirectory
from projections.rooms.audit.checked_rules import CheckedRules, RuledEvent
from projections.rooms.audit.checked_term import (
    CheckedAllocation,
    CheckedDenial,
    CheckedRelease,
    CheckedTerm,
    is_open_to,
    slots_of,
    weeks_of,
)
from projections.rooms.audit.client_observations import (
    SETTLED,
    ObservedTermClose,
    ReceiptMatchKey,
    Seen,
    Transaction,
    describe_observation,
    expected_log_facts,
    format_transaction,
)
from projections.rooms.audit.dated_occupancy import DatedOccupancy
from projections.rooms.audit.term_collisions import collisions_between
from projections.rooms.audit.term_filter import SKIPPED
from projections.rooms.directory.events import ErasureOrdered
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.domain.transaction_ids import transaction_id_of
from projections.rooms.event_encoding import Stamp, fields_version, has_suffix, stamp_of
from projections.rooms.events import NAME
from projections.rooms.upcast import record_of

VIOLATIONS_MAX = 1_000
"""The check stops after this many violations."""

ERASURE_HINT = "may explain the hash"
"""The end of the message for a receipt that differs only in its hash, in a log that an erasure rewrote."""

_TRANSACTION_EVENTS = frozenset(
    {
        events.Reserved,
        events.Denied,
        events.Confirmed,
        events.Rejected,
        events.Expired,
        events.Released,
        events.Reinstated,
    }
)
_FACULTY_EVENTS = frozenset(
    {
        events.Reserved,
        events.Denied,
        events.Confirmed,
        events.Rejected,
        events.FacultyRegistered,
        events.ProgramRegistered,
    }
)
"""Events whose actor must be the faculty that they name."""

_DATE_KEEPING_VERSIONS = {"Reserved": 6, "Denied": 6, "Released": 2, "Corrected": 3}
"""See `RoomsChecker._has_dated_events`."""

_REQUEST_START = events.Reserved._fields.index("seats")


class _ReceiptEvent(NamedTuple):
    """The logged event that a client's receipt (sequence number, epoch and hash) refers to.

    `names` maps former room names to current ones, because a retried request is answered with the current names.
    """

    epoch: int
    hash: str
    match_key: ReceiptMatchKey
    names: Mapping[str, str]


def check_rooms(
    batches: Iterable[Batch], observed: Iterable[Seen] = (), *, across_terms: bool = False
) -> list[BrokenRule]:
    """Check a committed log, and the results that clients `observed`, and return the rule violations.

    Violations within the log come first, in log order, followed by the observed results that the log contradicts.
    docs/use/audit.md lists the rules.

    With `across_terms`, a room that two terms ever use at once is a double grant too; that is slow, and
    the logs of older releases may fail it.
    """
    return audit_rooms(batches, observed, across_terms=across_terms).violations


def audit_rooms(batches: Iterable[Batch], observed: Iterable[Seen] = (), *, across_terms: bool = False) -> RoomsChecker:
    """Check a log like `check_rooms`, but return the checker, which also knows the `collisions` at the log's end."""
    observations = list(observed)
    checker = RoomsChecker({observation.seq for observation in observations})
    for batch in batches:
        checker.check_batch(batch)
        if across_terms and not checker.violations:
            checker.violations += (BrokenRule(checker.seq, "double-grant", text) for text in checker.collisions())
        if len(checker.violations) >= VIOLATIONS_MAX:
            return checker
    for observation in observations:
        checker.check_observation(observation)
    return checker


class RoomsChecker:
    """Check the allocation invariants of a log, batch by batch.

    `receipts` holds the sequence numbers of the client-observed results that will be passed to `check_observation`.
    """

    def __init__(self, receipts: Set[int] = frozenset()) -> None:
        self.violations: list[BrokenRule] = []
        self.seq = 0
        """The event that is being checked."""
        self._catalogs: dict[str, CheckedCatalog] = {}
        self._terms: dict[int, CheckedTerm] = {}
        self._term_names: set[str] = set()
        self._term_by_transaction: dict[Transaction, CheckedTerm] = {}
        self._directory = CheckedDirectory(self._report_violation)
        self._receipts = receipts
        self._term_opened_seq = 0
        self._has_reversible_release = False
        self._has_rules = False
        self._has_dated_events = False
        """Whether the log has `Reserved` or `Denied` 6, `Released` 2 or `Corrected` 3.

        Servers that let new term dates drop a booking halt at these events, so they wrote none of the later ones.
        """
        self._receipt_events: dict[int, _ReceiptEvent] = {}
        self._last_erasure_seq = 0
        """The last erasure order that was carried out, or 0. A pending or cancelled order has changed no hash."""

    def check_batch(self, batch: Batch) -> list[BrokenRule]:
        """Check the next batch, and return the rules that it breaks. They are also added to `violations`."""
        first_new = len(self.violations)
        for entry in batch.entries:
            self.seq = batch.first_seq + entry.offset
            if entry.application == NAME:
                record = record_of(entry)
                self._directory.check(entry, record, batch.ts_us)
                # Reading a stamp is slow, and few events need it in a term without rules.
                stamp = stamp_of(entry) if self._has_rules or type(record) is events.TermDated else None
                if has_suffix(entry.version):
                    entry = entry._replace(version=fields_version(entry.version))
                try:
                    if self._has_rules:
                        self._apply_under_rules(record, entry, batch, stamp)
                    else:
                        self._apply(record, entry, batch, stamp)
                except (KeyError, IndexError) as error:
                    self._report_violation(
                        "reference", f"{entry.type} refers to {error}, which no earlier event defines"
                    )
                if len(self.violations) >= VIOLATIONS_MAX:
                    break
            elif entry.application == SKIPPED:
                first_version = _DATE_KEEPING_VERSIONS.get(entry.type)
                self._has_dated_events |= first_version is not None and fields_version(entry.version) >= first_version
            elif entry.application == kernel.APPLICATION and entry.type == "OutageExtended":
                self._extend_deadlines(entry.body[0])
        return self.violations[first_new:]

    def collisions(self) -> list[str]:
        """Describe the rooms that two open terms currently use at the same time, up to VIOLATIONS_MAX."""
        terms = {term.name: term.dated for term in self._terms.values() if term.dated is not None}
        return list(islice(collisions_between(terms), VIOLATIONS_MAX))

    def _apply_under_rules(self, record: events.Record, entry: LogEntry, batch: Batch, stamp: Stamp | None) -> None:
        """Apply an event and, if its term has rules, check what it did to each booking."""
        term, transactions = self._changed_transactions(record, entry)
        if term is None or term.rules is None:
            self._apply(record, entry, batch, stamp)
            if stamp is not None and stamp.role == "requester":
                self._report_violation("role", f"{entry.type} was caused by a requester in a term without rules")
            return
        before = {transaction: term.rules.copy_of(transaction) for transaction in transactions}
        denied = _amended_denial(term, record) if type(record) is events.Corrected else None
        old_denial = term.denied[denied] if denied else None
        self._apply(record, entry, batch, stamp)
        if entry.actor == events.SYSTEM_ACTOR:
            return  # an expiry
        if stamp is None or stamp.role not in ("operator", "faculty", "requester"):
            self._report_violation("role", f"{entry.type} records no role, although its term has rules")
            return
        event = RuledEvent(
            record, stamp, self._directory.is_coordinator(stamp, entry.actor), self._directory.format_level
        )
        if denied and old_denial:
            term.rules.check_denial(event, denied, old_denial.booking(), term.denied[denied].booking())
            return
        for transaction, booking in before.items():
            term.rules.check(event, transaction, booking, term.rooms.labels)

    def _changed_transactions(self, record: Any, entry: LogEntry) -> tuple[CheckedTerm | None, list[Transaction]]:
        if type(record) is events.Corrected:
            items = (*record.changes, *record.amendments)
            return self._terms[record.number], [(item[0], transaction_id_of(item[1])) for item in items]
        if type(record) not in _TRANSACTION_EVENTS:
            return None, []
        transaction = record.faculty_id, transaction_id_of(entry.request_id)
        is_new = type(record) in (events.Reserved, events.Denied)
        return self._terms[record.term] if is_new else self._term_by_transaction[transaction], [transaction]

    def _set_rules(self, term: CheckedTerm, record: events.TermRulesSet) -> None:
        self._has_rules = True
        term.rules = term.rules or CheckedRules(record, self._dated_occupancy(term), self._report_violation)
        term.rules.rules = record

    def _apply(self, record: events.Record, entry: LogEntry, batch: Batch, stamp: Stamp | None) -> None:
        if not self._is_authorized(entry, record):
            self._report_violation("actor", f"{entry.type} was caused by {entry.actor!r}, who is not authorized")
        if type(record) in _TRANSACTION_EVENTS:
            self._apply_transaction_event(record, entry, batch)
            return
        match record:
            case events.CatalogAdopted():
                self._catalogs[record.catalog_id] = build_catalog_from_event(record)
            case events.TermOpened():
                self._open_term(record)
                self._remember_for_receipt(batch, ReceiptMatchKey(SETTLED, record.term))
            case events.TermRelisted():
                self._terms[record.number].reinstatable.clear()
                self._replace_catalog(record)
                self._remember_for_receipt(batch, ReceiptMatchKey(SETTLED, self._terms[record.number].name))
            case events.TermDated():
                self._set_dates(self._terms[record.number], record, stamp)
                self._remember_for_receipt(batch, ReceiptMatchKey(SETTLED, self._terms[record.number].name))
            case events.TermRulesSet():
                self._set_rules(self._terms[record.number], record)
                self._remember_for_receipt(batch, ReceiptMatchKey(SETTLED, self._terms[record.number].name))
            case events.Corrected():
                term = self._terms[record.number]
                if entry.version > 2:
                    self._has_dated_events = True
                    self._check_dismissals(term, record)
                term_days = EVERYTHING if term.dated is None else term.dated.term_days
                for problem in term.closures.correct(self.seq, record, term.rooms, term_days):
                    self._report_violation("closure", problem)
                if entry.version == 1 and term.dated is None:
                    self._apply_correction(record)
                elif (denied := _amended_denial(term, record)) is not None:
                    self._amend_denial(term, denied, record)
                else:
                    self._apply_dated_correction(term, record, is_operator=events.is_operator(entry.actor))
                self._remember_for_receipt(
                    batch, ReceiptMatchKey(SETTLED, term.name, self._changes_by_id(record)), term.names
                )
            case events.TermClosed():
                self._close_term(record, batch)
            case ErasureOrdered(is_done=True):
                self._last_erasure_seq = self.seq

    def _is_authorized(self, entry: LogEntry, record: events.Record) -> bool:
        if type(record) is events.TermDated and entry.actor == events.SYSTEM_ACTOR:
            return self._term_opened_seq == self.seq - 1  # configured dates apply only when a term opens
        if type(record) is events.Corrected and entry.version > 1 and not events.is_operator(entry.actor):
            term = self._terms[record.number]
            arrivals = [
                (faculty_id, term.rooms.order[destination])
                for faculty_id, _, _, destination, *_ in record.changes
                if destination is not None
            ]
            items = (*record.changes, *record.amendments, *record.dismissed)
            return (
                all(entry.actor == events.faculty_actor(item[0]) for item in items)
                and not (record.closed or record.reopened or record.closures)
                and not (record.vacates or record.lifts or record.restores or record.refills)
                and all(is_open_to(term, room, faculty_id) for faculty_id, room in arrivals)
            )
        return _may_cause(entry.actor, record)

    def _check_dismissals(self, term: CheckedTerm, correction: events.Corrected) -> None:
        for faculty_id, request_id in correction.dismissed:
            if (transaction := (faculty_id, transaction_id_of(request_id))) not in term.denied:
                self._report_violation(
                    "one-outcome", f"{format_transaction(transaction)} is dismissed but was not denied"
                )

    def _amend_denial(self, term: CheckedTerm, transaction: Transaction, correction: events.Corrected) -> None:
        """Check that a correction only cancels or restores meetings of a denied request, and apply it."""
        name = format_transaction(transaction)
        old = term.denied[transaction]
        new = old._replace(request=events.Amended(*correction.amendments[0]).applied_to(old.request))
        if self._directory.format_level < 7:
            self._report_violation("activation", f"{name} is amended although it was denied, below format level 7")
        planned_times = term.cancelled_without_room.get(old.seq, 0) | old.booking().times
        fields = ("seats", "needs", "name", "details", "origin", "accounts")
        has_new_values = any(getattr(old.request, field) != getattr(new.request, field) for field in fields)
        has_other_parts = correction.changes or correction.amendments[1:] or correction.closed or correction.reopened
        if has_new_values or has_other_parts or new.booking().times & ~planned_times:
            self._report_violation("one-outcome", f"{name} was denied, but a correction does more than cancel meetings")
        term.denied[transaction] = new
        term.cancelled_without_room[old.seq] = planned_times & ~new.booking().times

    def _dated_occupancy(self, term: CheckedTerm) -> DatedOccupancy:
        if term.dated is None:
            term.dated = DatedOccupancy(term.rooms.parts, term.closed, self._report_violation)
            for transaction, allocation in (*term.held.items(), *term.confirmed.items()):
                term.dated.add(transaction, allocation.booking())
        return term.dated

    def _apply_dated_correction(self, term: CheckedTerm, correction: events.Corrected, *, is_operator: bool) -> None:
        occupancy = self._dated_occupancy(term)
        amended_transactions = (
            []
            if is_operator
            else [(amendment[0], transaction_id_of(amendment[1])) for amendment in correction.amendments]
        )
        rooms_before = {
            transaction: dict(occupancy.bookings[transaction].rooms) for transaction in amended_transactions
        }
        for transaction in sorted(occupancy.correct(correction, term.rooms.order, self._directory.format_level)):
            booking = occupancy.bookings[transaction]
            for room, times in booking.rooms.items() if transaction in rooms_before else ():
                if times & ~rooms_before[transaction].get(room, 0) and not is_open_to(term, room, transaction[0]):
                    self._report_violation(
                        "actor", f"{format_transaction(transaction)} extends its use of the reserved room {room}"
                    )
            as_labs = sorted(booking.as_labs)
            allocation = CheckedAllocation(
                term.number,
                tuple(room for room in booking.rooms if room not in as_labs),
                tuple(room for room in as_labs if self._is_lab(term, room)),
                tuple(room for room in as_labs if not self._is_lab(term, room)),
                term.confirmed[transaction].deadline_us,
            )
            self._occupy_rooms(term, transaction, allocation)
            term.confirmed.put(transaction, allocation)

    def _open_term(self, event: events.TermOpened) -> None:
        rooms = self._catalogs[event.catalog_id]
        if event.term in self._term_names:
            self._report_violation("one-outcome", f"term {event.term!r} is opened twice")
        self._term_names.add(event.term)
        self._term_opened_seq = self.seq
        self._terms[event.number] = CheckedTerm(event.term, event.number, rooms, set(rooms.kinds))

    def _set_dates(self, term: CheckedTerm, record: events.TermDated, stamp: Stamp | None) -> None:
        dated = self._dated_occupancy(term)
        old = dated.calendar
        # Older releases let two terms use a room at once, but none of them could exchange days.
        has_exchanges = bool(record.exchanges or (old and old.partners))
        checks_other_terms = has_exchanges and not self.collisions()
        dated.set_dates(record, stamp.day if stamp else "", keeps_dates=self._has_dated_events)
        for collision in self.collisions() if checks_other_terms else ():
            self._report_violation("double-grant", collision)
        new = dated.calendar
        term.reinstatable.clear()
        keeps_numbering = old and new and (old.week_one, old.partners) == (new.week_one, new.partners)
        if old is None or new is None or not keeps_numbering or old.term_days & ~new.term_days:
            term.reversible.clear()

    def _check_renames(self, term: CheckedTerm, rooms: CheckedCatalog, positions: Iterable[int]) -> None:
        if term.is_unused and self._directory.format_level < 7:
            self._report_violation("activation", f"a rename in the unused term {term.name} precedes format level 7")
        for room in find_misrecorded_renames(term.rooms, rooms, set(positions)):
            self._report_violation("conservation", f"the recorded renames do not match the new name of room {room}")

    def _replace_catalog(self, event: events.TermRelisted) -> None:
        term, rooms = self._terms[event.number], self._catalogs[event.catalog_id]
        if event.renamed:
            self._check_renames(term, rooms, event.renamed)
        old_catalog, term.rooms = term.rooms, rooms
        names = {old_catalog.order[position]: rooms.order[position] for position in event.renamed}
        term.names |= {old_name: names.get(new_name, new_name) for old_name, new_name in term.names.items()} | names
        term.closed = {names.get(room, room) for room in term.closed} & rooms.kinds.keys()
        term.closures.replace_catalog(names, rooms)
        term.shared = {names.get(room, room): slots for room, slots in term.shared.items()}
        term.free = rooms.kinds.keys() - term.closed
        changed_rooms = find_changed_rooms(old_catalog, rooms, names)
        if term.dated is not None:
            term.dated.forget_released(changed_rooms)
            term.dated.replace_catalog(names, rooms.parts, rooms.kinds)
        for allocation in term.active_allocations():
            for room in (*allocation.classrooms, *allocation.labs, *allocation.mobile):
                if room in changed_rooms:
                    self._report_violation(
                        "conservation", f"room {room} is in use but changed or missing in the new catalog"
                    )
            allocation.rename(names)
            term.free.difference_update(allocation.single_rooms())
        self._check_rooms_conserved(term)

    def _apply_correction(self, correction: events.Corrected) -> None:
        """Apply a correction: free all rooms of the affected allocations, then assign their new rooms."""
        term = self._terms[correction.number]
        order, parts = term.rooms.order, term.rooms.parts
        moves_by_transaction: dict[Transaction, dict[str, str | None]] = {}
        for faculty_id, request_id, position, destination in map(events.Moved._make, correction.changes):
            moves = moves_by_transaction.setdefault((faculty_id, transaction_id_of(request_id)), {})
            moves[order[position]] = None if destination is None else order[destination]
        for transaction in moves_by_transaction:
            term.release_allocation_rooms(transaction, term.confirmed[transaction])

        def single_rooms_at(positions: Iterable[int]) -> set[str]:
            return {part for position in positions for part in parts.get(order[position], (order[position],))}

        reopened_rooms = single_rooms_at(correction.reopened)
        closed_rooms = single_rooms_at(correction.closed)
        term.free |= term.closed & reopened_rooms
        term.closed -= reopened_rooms
        for room in closed_rooms - term.free - term.closed:
            self._report_violation("double-grant", f"room {room} is closed while in use")
        term.free -= closed_rooms
        term.closed |= closed_rooms
        for transaction, rooms in moves_by_transaction.items():
            previous = term.confirmed[transaction]
            if not rooms.keys() <= {*previous.classrooms, *previous.labs, *previous.mobile}:
                self._report_violation(
                    "one-outcome", f"{format_transaction(transaction)} is moved out of rooms that it does not have"
                )
            as_labs = [rooms.get(room, room) for room in (*previous.labs, *previous.mobile)]
            classrooms = [rooms.get(room, room) for room in previous.classrooms]
            allocation = CheckedAllocation(
                term=previous.term,
                classrooms=tuple(room for room in classrooms if room is not None),
                labs=tuple(room for room in as_labs if room is not None and self._is_lab(term, room)),
                mobile=tuple(room for room in as_labs if room is not None and not self._is_lab(term, room)),
                deadline_us=previous.deadline_us,
                slots=previous.slots,
                weeks=previous.weeks,
                request=previous.request,
                granted=previous.granted,
                is_for_one_room=previous.is_for_one_room,
            )
            self._occupy_rooms(term, transaction, allocation)
            term.confirmed.put(transaction, allocation)
        self._check_rooms_conserved(term)

    def _changes_by_id(self, correction: events.Corrected) -> tuple[Any, ...]:
        order = self._terms[correction.number].rooms.order

        def room_id(position: int | None) -> str:
            return "" if position is None else order[position]

        return tuple(
            (faculty_id, transaction_id_of(request_id), room_id(room), room_id(destination))
            for faculty_id, request_id, room, destination, *_ in correction.changes
        )

    def _is_lab(self, term: CheckedTerm, room: str) -> bool:
        return term.rooms.parts.get(room, (room,))[0] in term.rooms.labs

    def _close_term(self, closed_event: events.TermClosed, batch: Batch) -> None:
        term = self._terms.pop(closed_event.number)
        for transaction in (*term.held, *term.ended):
            if self._term_by_transaction.get(transaction) is term:
                del self._term_by_transaction[transaction]
        allocations = term.confirmed.values()
        classrooms = sum(len(allocation.single_classrooms) for allocation in allocations)
        counts = classrooms, sum(len(allocation.single_labs) for allocation in allocations), len(term.held)
        self._remember_for_receipt(batch, ReceiptMatchKey("TermClosed", term.name, counts))

    def _apply_transaction_event(self, record: Any, entry: LogEntry, batch: Batch) -> None:
        transaction = (record.faculty_id, transaction_id_of(entry.request_id))
        kind = type(record)
        if kind is events.Reserved or kind is events.Denied:
            if transaction in self._term_by_transaction:
                self._report_violation("one-outcome", f"{format_transaction(transaction)} is decided a second time")
            if not self._directory.has_program(record.faculty_id, record.program_id):
                self._report_violation("reference", f"{format_transaction(transaction)} names an unregistered program")
            term = self._term_by_transaction[transaction] = self._terms[record.term]
        else:
            term = self._term_by_transaction[transaction]
        if kind is events.Reserved:
            request = (
                record[_REQUEST_START:-1]
                if entry.version <= 5
                else self._check_dated_request(term, transaction, record)
            )
            self._apply_reservation(term, transaction, record, request, batch.ts_us + record.hold_ms * 1_000)
        elif kind is events.Denied:
            if entry.version > 5:
                self._check_dated_request(term, transaction, record)
            self._mark_ended(term, transaction)
            denial = term.denied[transaction] = CheckedDenial(self.seq, events.recorded_requirements_of(record) or ANY)
            if inherited := term.cancellations_inherited_by(denial.request):
                term.cancelled_without_room[self.seq] = inherited & ~denial.booking().times
            self._remember_for_receipt(batch, ReceiptMatchKey("Denied", transaction))
        elif kind is events.Reinstated:
            self._apply_reinstatement(term, transaction, record, batch)
        elif kind is not events.Released:
            self._close_hold(term, transaction, record, batch)
        else:
            self._has_dated_events |= entry.version > 1
            self._apply_release(term, transaction, record, batch)
        if kind is not events.Confirmed and kind is not events.Denied:  # these neither take nor free a room
            self._check_rooms_conserved(term)

    def _check_dated_request(
        self, term: CheckedTerm, transaction: Transaction, record: events.Reserved | events.Denied
    ) -> Requirements:
        """Check the dates and details of a request in version 6, and return its requirements."""
        request = events.recorded_requirements_of(record) or ANY
        self._has_dated_events = True
        if problem := date_rules.find_oversized_field(request):
            self._report_violation("limit", f"{format_transaction(transaction)} {problem}")
        calendar = None if term.dated is None else term.dated.calendar
        if problem := date_rules.find_date_problem(request, calendar, term.cancellations_inherited_by(request)):
            self._report_violation("calendar", f"{format_transaction(transaction)} {problem}")
            if date_rules.find_malformed_dates(request):  # the remaining checks cannot use such dates
                request = Requirements(hours=request.hours, weeks=request.weeks)
        if request.schedule:
            self._dated_occupancy(term)
        return request

    def _apply_release(
        self, term: CheckedTerm, transaction: Transaction, released_event: events.Released, batch: Batch
    ) -> None:
        if transaction not in term.confirmed:
            self._report_violation("one-outcome", f"{format_transaction(transaction)} is released but not confirmed")
            return
        if released_event.is_reversible or released_event.by_import:
            booking = None if term.dated is None else copy(term.dated.bookings[transaction])
            releases = term.reversible if released_event.is_reversible else term.reinstatable
            releases[transaction] = CheckedRelease(term.confirmed[transaction], booking, term.rooms)
        # The state records only the first reversible release, and so relies on the mark of all later ones.
        if self._has_reversible_release and not released_event.is_reversible:
            self._report_violation("activation", "a release is not reversible, although an earlier one is")
        self._has_reversible_release |= released_event.is_reversible
        if released_event.since or released_event.at is not None:
            self._dated_occupancy(term).release_from(transaction, released_event)
        else:
            term.release_allocation_rooms(transaction, term.confirmed[transaction])
        term.confirmed.take(transaction)
        self._remember_for_receipt(batch, ReceiptMatchKey("Released", transaction))

    def _apply_reinstatement(
        self, term: CheckedTerm, transaction: Transaction, record: events.Reinstated, batch: Batch
    ) -> None:
        release = term.reversible.pop(transaction, None) or term.reinstatable.pop(transaction, None)
        if release is None:
            self._report_violation(
                "one-outcome", f"{format_transaction(transaction)} is reinstated without a release that can be reversed"
            )
            return
        allocation = release.allocation
        booking = release.booking or allocation.booking()
        # A room keeps its position under a new name.
        names = dict(zip(release.rooms.order, term.rooms.order, strict=False))
        for room in sorted(find_changed_rooms(release.rooms, term.rooms, names) & booking.rooms.keys()):
            self._report_violation("conservation", f"room {room} is reinstated but has been changed or removed")
        allocation.rename(names)
        booking.rename(names)
        self._dated_occupancy(term).reinstate(transaction, booking, record)
        term.confirmed.put(transaction, allocation)
        self._remember_for_receipt(batch, ReceiptMatchKey(SETTLED, term.name))

    def _apply_reservation(
        self,
        term: CheckedTerm,
        transaction: Transaction,
        reserved_event: events.Reserved,
        request: tuple[Any, ...],
        deadline_us: int,
    ) -> None:
        catalog, positions = term.rooms, reserved_event.classrooms + reserved_event.labs + reserved_event.mobile
        if positions and min(positions) < 0:
            raise IndexError(f"room index {min(positions)}")
        rooms = tuple(map(catalog.order.__getitem__, positions))
        labs_from = len(reserved_event.classrooms)
        mobile_from = len(positions) - len(reserved_event.mobile)
        allocation = CheckedAllocation(
            term.number,
            rooms[:labs_from],
            rooms[labs_from:mobile_from],
            rooms[mobile_from:],
            deadline_us,
            slots_of(reserved_event.hours),
            weeks_of(reserved_event.weeks),
            request,
            len(rooms),
            is_for_one_room=reserved_event.asked_classrooms + reserved_event.asked_labs == 1,
        )
        self._occupy_rooms(term, transaction, allocation)
        if term.dated is not None:
            term.dated.add(transaction, allocation.booking())
        classrooms = labs_from
        labs = len(positions) - labs_from
        if not (reserved_event.asked_classrooms or reserved_event.asked_labs):
            if not _suits_headcount(allocation, [catalog.seats[room] for room in rooms], reserved_event.partial):
                self._report_violation(
                    "conservation", f"{format_transaction(transaction)} is granted the wrong number of seats"
                )
        elif classrooms != reserved_event.asked_classrooms or labs != reserved_event.asked_labs:
            is_fewer = classrooms <= reserved_event.asked_classrooms and labs <= reserved_event.asked_labs
            if not (reserved_event.partial and is_fewer):
                self._report_violation(
                    "conservation", f"{format_transaction(transaction)} is granted the wrong number of rooms"
                )
        if reserved_event.seats or reserved_event.needs:
            needs = set(map(normalize_name, reserved_event.needs))
            seats = 0 if reserved_event.policy == events.OVER_CAPACITY else reserved_event.seats
            for room in rooms:
                if catalog.seats[room] < seats or not needs <= catalog.labels[room]:
                    self._report_violation(
                        "conservation", f"room {room} does not have what {format_transaction(transaction)} needs"
                    )
        if catalog.owners:
            for room in allocation.single_rooms():
                if room in catalog.owners and reserved_event.faculty_id not in catalog.owners[room]:
                    self._report_violation(
                        "conservation", f"room {room} of {format_transaction(transaction)} is kept for other faculties"
                    )
        term.held.put(transaction, allocation)

    def _occupy_rooms(self, term: CheckedTerm, transaction: Transaction, allocation: CheckedAllocation) -> None:
        """Assign an allocation its rooms, which must be free. A joined room occupies each of its parts."""
        parts, labs, free_mask = term.rooms.parts, term.rooms.labs, term.free
        for rooms, single_rooms, as_labs in (
            (allocation.classrooms + allocation.mobile, allocation.single_classrooms, False),
            (allocation.labs, allocation.single_labs, True),
        ):
            single_rooms += [part for room in rooms for part in parts.get(room, (room,))] if parts else rooms
            for room in single_rooms:
                if (room in labs) != as_labs:
                    self._report_violation("conservation", f"room {room} is granted as the wrong kind of room")
                if term.dated is not None and room in term.rooms.kinds:
                    continue
                if room in free_mask:
                    free_mask.remove(room)
                elif not term.can_share(room, allocation):
                    self._report_violation(
                        "double-grant", f"room {room} is granted to {format_transaction(transaction)} but not free"
                    )
                if allocation.slots:
                    term.shared.setdefault(room, []).append(allocation)

    def _close_hold(self, term: CheckedTerm, transaction: Transaction, record: Any, batch: Batch) -> None:
        allocation = term.held.take(transaction)
        kind = type(record)
        if allocation is None:
            self._report_violation(
                "one-outcome", f"{kind.__name__} event for {format_transaction(transaction)}, which has no hold"
            )
            return
        self._mark_ended(term, transaction)
        is_expired = kind is events.Expired
        if is_expired != (batch.ts_us >= allocation.deadline_us):
            timing = "before" if is_expired else "at or after"
            self._report_violation(
                "expiry", f"{format_transaction(transaction)} is {kind.__name__} {timing} its deadline"
            )
        if kind is not events.Confirmed:
            term.release_allocation_rooms(transaction, allocation)
            self._remember_for_receipt(batch, ReceiptMatchKey(kind.__name__, transaction))
            return
        term.confirmed.put(transaction, allocation)
        if self._receipts:
            self._remember_for_receipt(
                batch, ReceiptMatchKey("Confirmed", transaction, allocation.rooms_by_kind()), term.names
            )

    def _mark_ended(self, term: CheckedTerm, transaction: Transaction) -> None:
        if transaction in term.ended:
            self._report_violation("one-outcome", f"{format_transaction(transaction)} has a second final result")
        term.ended.add(transaction)

    def _check_rooms_conserved(self, term: CheckedTerm) -> None:
        if term.dated is not None:
            return  # it keeps no set of free rooms that could disagree with the allocations
        held_rooms = term.held
        confirmed_rooms = term.confirmed
        labs = len(term.rooms.labs)
        unused_rooms = term.free | term.closed | term.shared.keys() if term.closed or term.shared else term.free
        free_labs = len(unused_rooms & term.rooms.labs)
        used_labs = held_rooms.labs + confirmed_rooms.labs
        if free_labs + used_labs != labs:
            self._report_violation(
                "conservation", f"{free_labs} free labs and {used_labs} in use do not add up to {labs}"
            )
        classrooms = len(term.rooms.kinds) - labs
        free_classrooms = len(unused_rooms) - free_labs
        used_classrooms = held_rooms.classrooms + confirmed_rooms.classrooms
        if free_classrooms + used_classrooms != classrooms:
            self._report_violation(
                "conservation",
                f"{free_classrooms} free classrooms and {used_classrooms} in use do not add up to {classrooms}",
            )

    def _extend_deadlines(self, by_us: int) -> None:
        for term in self._terms.values():
            for allocation in term.held.values():
                allocation.deadline_us += by_us

    def _remember_for_receipt(
        self, batch: Batch, match_key: ReceiptMatchKey, names: Mapping[str, str] | None = None
    ) -> None:
        """Remember the current event if a client's receipt refers to it, so that `check_observation` can compare the
        two.
        """
        if self.seq in self._receipts:
            names = {} if names is None else names  # keep the same dict even if empty: a later catalog may add to it
            self._receipt_events[self.seq] = _ReceiptEvent(batch.epoch, batch.hash.hex(), match_key, names)

    def check_observation(self, seen: Seen) -> None:
        """Record a violation unless a result seen by a client matches the logged event's contents, epoch and hash.

        The hash is compared last: an erasure changes only the hash, and must not hide a receipt's false contents.
        """
        self.seq = seen.seq
        event = self._receipt_events.get(seen.seq)
        expected = expected_log_facts(seen)
        claim = describe_observation(seen)
        if (
            event is None
            or event.match_key.event_type != expected.event_type
            or event.match_key.whose != expected.whose
        ):
            self._report_violation("receipt", f"{claim}, but the log has no such event there")
        elif with_current_names(event.match_key.what, event.names) != with_current_names(expected.what, event.names):
            self._report_violation(
                "receipt", f"{claim} with other {'counts' if isinstance(seen, ObservedTermClose) else 'rooms'}"
            )
        elif seen.epoch not in (None, event.epoch):
            self._report_violation("receipt", f"{claim}, but the log has another epoch")
        elif event.hash != seen.hash:
            message = f"{claim}, but the log has another hash; the checked contents match"
            # The log does not record when an order was carried out, so it may also explain a receipt after the order.
            if self._last_erasure_seq:
                message += f", and erasure order {self._last_erasure_seq} {ERASURE_HINT}"
            self._report_violation("receipt", message)

    def _report_violation(self, rule: str, message: str) -> None:
        self.violations.append(BrokenRule(self.seq, rule, message))


def _may_cause(actor: str, record: Any) -> bool:
    """Return whether an actor (a faculty, an operator or the system) may cause this event (requirement A18)."""
    if type(record) in _FACULTY_EVENTS:
        return actor == events.faculty_actor(record.faculty_id)
    match record:
        case events.TermClosed() | events.TermRelisted() | events.TermDated() | events.TermRulesSet():
            return events.is_operator(actor)
        case events.Corrected():
            is_own_release = all(
                actor == events.faculty_actor(change[0]) and change[3] is None for change in record.changes
            )
            return events.is_operator(actor) or (is_own_release and not record.closed and not record.reopened)
        case events.Released() | events.Reinstated():
            return actor == events.faculty_actor(record.faculty_id) or events.is_operator(actor)
        case events.Expired() | events.AlertRaised():
            return actor == events.SYSTEM_ACTOR
        case _:
            return True  # any request may open a term and adopt its catalog


def _suits_headcount(allocation: CheckedAllocation, seats: list[int], is_partial: bool) -> bool:
    """Return whether a spread request needs each of its rooms, and has enough unless it accepted fewer."""
    people = dict(allocation.booking().request.details).get("headcount", "")
    if not (seats and people.isdecimal()):
        return False
    return sum(seats) - min(seats) < int(people) and (is_partial or int(people) <= sum(seats))


def _amended_denial(term: CheckedTerm, correction: events.Corrected) -> Transaction | None:
    """Return the denied request that a correction's first amendment names, if it names one."""
    for faculty_id, request_id, *_ in correction.amendments[:1]:
        if (transaction := (faculty_id, transaction_id_of(request_id))) in term.denied:
            return transaction
    return None
