"""A read model with the history of every request and every room, built from a log.

This module applies the events. Readers look up a `Booking` (see `lookups`), and read its values and its timeline.
"""

from array import array
from collections.abc import Iterable
from typing import Any, Final, TypeAlias

from es.codec import Batch, LogEntry, new_tuple
from es.replication import events as kernel
from projections.rooms import events
from projections.rooms.correction_results import (
    allocations_after,
    closure_scopes,
    closures_after,
    rooms_with_covered_closure,
)
from projections.rooms.directory.events import DirectoryEvent, GrantsRevoked, LinkRedeemed, public_fields
from projections.rooms.domain.catalog import LAB, Catalog, CatalogRows
from projections.rooms.domain.periods import ALWAYS, NEVER
from projections.rooms.domain.placements import Placements
from projections.rooms.domain.requirements import ANY, NO_SUCH_ROOM, Requirements
from projections.rooms.domain.term_rules import Rejection, TermRules
from projections.rooms.domain.transaction_ids import request_id_key, transaction_id_of
from projections.rooms.event_encoding import attribution_of, has_suffix, moment_of, stamp_of
from projections.rooms.events import NAME
from projections.rooms.history.columns import (
    CLOSED,
    DENIED,
    HELD,
    KINDS,
    NOTE,
    RESULTS,
)
from projections.rooms.history.lookups import HistoryLookups
from projections.rooms.history.records import (
    AllocationVersion,
    MoveRecord,
    NonRequestEvent,
    Reinstatement,
    ReleaseRecord,
    Requester,
    RequestParameters,
    RoomReassignment,
    TermRoomHistory,
)
from projections.rooms.upcast import record_of

_KIND_NUMBERS: Final = {kind: number for number, kind in enumerate(KINDS)}
_ENDINGS: Final = {kind: RESULTS.index(kind.lower()) for kind in ("Confirmed", "Rejected", "Expired", "Released")}
_HELD = RESULTS.index(HELD)
_DENIED = RESULTS.index(DENIED)

_Subject: TypeAlias = tuple[int, int]
"""An event's entries in `RequestHistory.kinds` and `RequestHistory.subjects`."""


class RequestHistory(HistoryLookups):
    """The history of all requests and rooms, as a `Projection` (`es.log.snapshot`). Only `apply` modifies it."""

    name = "history"
    layout = "6"

    @classmethod
    def of(cls, batches: Iterable[Batch]) -> RequestHistory:
        """Build the history from a log's committed batches. Raise UnknownEvent."""
        history = cls()
        for batch in batches:
            history.apply(batch)
        return history

    def apply(self, batch: Batch) -> None:
        """Apply the next committed batch; the first must start at event 1. Raise UnknownEvent."""
        assert batch.first_seq == self.seq + 1, f"expected seq {self.seq + 1}, not {batch.first_seq}"
        self._name_index.assign_to_current_thread()
        self._batch_first_seqs.append(batch.first_seq)
        self._batch_times_us.append(batch.ts_us)
        self._batch_hashes += batch.hash
        if not self.epochs or self.epochs[-1][1] != batch.epoch:
            self.epochs.append((batch.first_seq, batch.epoch))
        for entry in batch.entries:
            self.seq += 1
            if entry.application == NAME:
                kind, subject = self._apply_event(entry)
            elif entry.application == kernel.APPLICATION:
                kind, subject = self._apply_kernel_event(entry)
            else:
                kind, subject = self._add_event_summary(entry, {})
            if self.rule_records.rules and entry.application == NAME:
                self._add_role_and_owner(entry, subject)
            self.kinds.append(kind)
            self.subjects.append(subject)

    def _apply_kernel_event(self, entry: LogEntry) -> _Subject:
        event = kernel.decode_event(entry)
        if isinstance(event, kernel.OutageExtended):
            self._deadline_extensions.append((self.seq, self._deadline_extensions[-1][1] + event.by_us))
        return self._add_event_summary(entry, event._asdict())

    def _apply_event(self, entry: LogEntry) -> _Subject:
        record = record_of(entry)
        if has_suffix(entry.version):
            self._add_moment_and_attribution(entry)
        if kind := _KIND_NUMBERS.get(entry.type):
            if type(record) is events.Reinstated:
                return kind, self._reinstate(entry, record)
            return kind, self._apply_outcome_event(entry, record) if entry.type in _ENDINGS else self._add_request(
                entry, record
            )
        if isinstance(record, DirectoryEvent):
            return self._add_event_summary(entry, self._apply_directory_event(record))
        match record:
            case events.CatalogAdopted():
                rows = CatalogRows(record.rooms, record.words, record.missing, record.kept)
                self._catalogs[record.catalog_id] = Catalog.from_rows(rows)
                return self._add_event_summary(entry, {"catalog_id": record.catalog_id})
            case events.TermOpened():
                self._term_names[record.number] = record.term
                self.terms[record.term] = TermRoomHistory(record.term, self._catalogs[record.catalog_id], self.seq)
                return self._add_event_summary(entry, {"term": record.term})
            case events.TermRelisted():
                term = self.terms[self._term_names[record.number]]
                catalog = self._catalogs[record.catalog_id]
                term.replace_catalog(self.seq, catalog, record.renamed, self.directory.format_level)
                return self._add_event_summary(entry, {"term": term.name})
            case events.TermDated():
                term = self.terms[self._term_names[record.number]]
                calendar = record.to_calendar()
                term.set_calendar(self.seq, calendar)
                dates = dict(zip(("first", "last", "pauses"), calendar.to_plain(), strict=True))
                return self._add_event_summary(entry, {"term": term.name, **dates})
            case events.TermRulesSet():
                name = self._term_names[record.number]
                rules = TermRules(**{field: getattr(record, field) for field in TermRules._fields})
                self.rule_records.rules.setdefault(name, []).append((self.seq, rules))
                stored_rules = dict(zip(rules._fields, rules.to_stored(), strict=False))
                return self._add_event_summary(entry, {"term": name, **stored_rules})
            case events.Corrected():
                return self._add_event_summary(entry, self._apply_correction(record))
            case events.TermClosed():
                return self._add_event_summary(entry, {"term": self._close_term(record.number)})
            case events.FacultyRegistered():
                self.faculties[record.faculty_id] = record.faculty
            case events.ProgramRegistered():
                program = record.faculty_id, record.program_id
                self.programs.setdefault(program, record.program)
                self._last_sent_names[program] = record.program
        return self._add_event_summary(entry, record._asdict())

    def _add_moment_and_attribution(self, entry: LogEntry) -> None:
        if (moment := moment_of(entry)) is not None:
            self._moment_seqs.append(self.seq)
            self._moment_days.append(moment.day.toordinal())
            self._moment_minutes.append(moment.minute)
        if (attribution := attribution_of(entry)) is not None:
            known_count = len(self.attributions.values)
            self._attributed_seqs.append(self.seq)
            self._attribution_numbers.append(self.attributions.intern(attribution))
            if attribution.undone_import_id and len(self.attributions.values) > known_count:  # the undo's first event
                self._reopen_denials(attribution.undone_import_id)

    def _add_role_and_owner(self, entry: LogEntry, row: int) -> None:
        if (stamp := stamp_of(entry)) is None or not stamp.role:
            return
        self.rule_records.add_role(self.seq, stamp.role)
        if stamp.owner and entry.type == events.Reserved.__name__:
            self.rule_records.add_owner(row, stamp.owner)
        elif stamp.cause:
            self.rule_records.rejections[row] = Rejection(stamp.cause, stamp.reason)

    def _reopen_denials(self, import_id: str) -> None:
        for row, seq in list(self.dismissed.items()):
            if (attribution := self.attribution(seq)) and attribution.import_id == import_id:
                del self.dismissed[row]
                self._undone_dismissals.setdefault(row, []).append((seq, self.seq))

    def _apply_directory_event(self, record: DirectoryEvent) -> dict[str, Any]:
        """Apply an event and return its summary. It names the grants, because the directory forgets revoked ones."""
        summary = public_fields(record)
        grants = self.directory.grants
        if isinstance(record, LinkRedeemed | GrantsRevoked):
            grant_ids = record.grant_ids if isinstance(record, GrantsRevoked) else (record.grant_id,)
            summary["names"] = tuple(grants[each].name if each in grants else each for each in grant_ids)
        self.directory.apply(record, self.seq, self._batch_times_us[-1])
        return summary

    def _add_event_summary(self, entry: LogEntry, body: dict[str, Any]) -> _Subject:
        return NOTE, self.notes.intern_fields(NonRequestEvent, (entry.type, entry.actor, tuple(body.items())))

    def _add_request(self, entry: LogEntry, record: Any) -> int:
        """Add a request to the history for a Reserved or Denied event, and return its row index."""
        row = len(self.decided)
        request_id = entry.request_id
        is_held = type(record) is events.Reserved
        faculty_id, program_id, term_number, classrooms, labs, partial, policy = record[:7]
        term, hold_ms = self._term_names[term_number], record.hold_ms if is_held else 0
        self.decided.append(self.seq)
        requester = faculty_id, program_id, self._last_sent_names[faculty_id, program_id]
        self.asker.append(self.askers.intern_fields(Requester, requester))
        requirements = events.recorded_requirements_of(record)
        parameters = term, classrooms, labs, partial, policy, hold_ms, requirements
        self.wish.append(self.wishes.intern(new_tuple(RequestParameters, parameters)))
        self._release_numbers.append(0)
        self._request_keys += request_id_key(request_id)
        if isinstance(request_id, str):
            self._text_ids[row] = request_id
        self.answered.append(0 if is_held else self.seq)
        self.ended.append(0 if is_held else self.seq)
        self.result.append(_HELD if is_held else _DENIED)
        self._room_offsets.append(len(self._proposed_rooms) if is_held else 0)
        if is_held:
            self._active_row_by_transaction[faculty_id, request_id] = row
            self._assign_rooms(row, record, requirements or ANY, self.terms[term])
        elif record.code == NO_SUCH_ROOM:
            self.unsatisfiable.add(row)
        if requirements is not None and requirements.instructors:
            self._index_accounts(row)
        return row

    def _assign_rooms(
        self, row: int, reserved_event: events.Reserved, requirements: Requirements, term: TermRoomHistory
    ) -> None:
        classrooms, labs, mobile_labs = reserved_event.classrooms, reserved_event.labs, reserved_event.mobile
        positions, proposal_marks = classrooms + labs + mobile_labs, term.given
        self._proposed_rooms.extend((len(classrooms), len(labs), len(mobile_labs), *positions))
        for position in positions:
            mark = 2 * row + (position in mobile_labs)
            if position in proposal_marks:
                proposal_marks[position].append(mark)
            else:
                proposal_marks[position] = array("I", (mark,))
        if requirements.times:
            term.shared.update(positions)

    def _apply_outcome_event(self, entry: LogEntry, record: Any) -> int:
        """Record a confirmation, rejection, expiry or release, and return the row index of its request."""
        transaction = record.faculty_id, entry.request_id
        row = self._active_row_by_transaction[transaction]
        self.result[row] = _ENDINGS[entry.type]
        if type(record) is events.Released:
            self._release_numbers[row] = self._releases.intern(ReleaseRecord(entry.actor, record.reason))
            if record.at is not None or record.by_import or record.is_undo or row in self.dated_releases:
                self.dated_releases[row] = record
            if record.is_reversible and not self.reversible_since:
                self.reversible_since = self.seq
        else:
            self.answered[row] = self.seq
        if type(record) is not events.Confirmed:
            self.ended[row] = self.seq
            del self._active_row_by_transaction[transaction]
        return row

    def _reinstate(self, entry: LogEntry, record: events.Reinstated) -> int:
        """Reverse a request's release, and return its row index."""
        row = self.bookings_with_id(transaction_id_of(entry.request_id), record.faculty_id)[-1].row
        self.reinstatements.setdefault(row, []).append(
            Reinstatement(
                self.seq,
                entry.actor,
                record.reason,
                self.ended[row],
                self.release_record(row),
                self.dated_releases.get(row),
            )
        )
        self.ended[row], self.result[row] = 0, _ENDINGS["Confirmed"]
        self._active_row_by_transaction[record.faculty_id, entry.request_id] = row
        # Others may have had its rooms in the meantime, so it becomes their latest occupant again.
        term = self.terms[self.term_of(row)]
        for room, mark in _occupant_marks_of(term, row, self.placements(row, self.seq)):
            term.moved.setdefault(room, []).append(RoomReassignment(self.seq, mark, is_given=True))
        return row

    def _apply_correction(self, correction: events.Corrected) -> dict[str, Any]:
        """Apply a room correction, and return a summary of it for the event list (`NonRequestEvent.body`)."""
        term = self.terms[self._term_names[correction.number]]

        def row_of_amended(transaction: tuple[int, str | bytes]) -> int:
            if transaction in self._active_row_by_transaction:
                return self._active_row_by_transaction[transaction]
            faculty_id, request_id = transaction  # a denial, of which meetings are cancelled or restored
            return self.bookings_with_id(transaction_id_of(request_id), faculty_id)[-1].row

        def current_booking(transaction: tuple[int, str | bytes]) -> tuple[Requirements, Placements]:
            row = row_of_amended(transaction)
            return self.parameters_of(row).fit or ANY, self.placements(row, self.seq)

        reassignments: list[tuple[int, RoomReassignment]] = []
        for transaction, (requirements, placements, _) in allocations_after(correction, current_booking).items():
            reassignments += self._add_request_version(term, row_of_amended(transaction), requirements, placements)
        for room, reassignment in sorted(reassignments, key=lambda pair: pair[1].is_given):
            term.moved.setdefault(room, []).append(reassignment)
        moves = dict.fromkeys(
            (self._active_row_by_transaction[change[0], change[1]], change[2], change[3])
            for change in correction.changes
        )
        self.moves += [MoveRecord(self.seq, *move) for move in moves]
        old_closures = term.closures_at(self.seq)
        closures = closures_after(correction, term.catalog, lambda room: old_closures.get(room, NEVER))
        covered_rooms = rooms_with_covered_closure(correction, term.catalog, lambda room: old_closures.get(room, NEVER))
        term.change_closures(self.seq, closures, closure_scopes(correction, term.catalog), covered_rooms)
        term.link_closures(self.seq, correction)
        closed_rooms = {room for room, is_closing, _, _ in correction.closures if is_closing}
        reopened_rooms = {room for room, is_closing, _, _ in correction.closures if not is_closing}
        counts = {
            "moved": len(moves),
            "closed": len(correction.closed) + len(closed_rooms),
            "reopened": len(correction.reopened) + len(reopened_rooms),
        }
        for faculty_id, request_id in correction.dismissed:
            for denial in self.bookings_with_id(transaction_id_of(request_id), faculty_id):
                if denial.term is term and not denial.dismissed_seq:
                    self.dismissed[denial.row] = self.seq
                    self._rows_by_correction[self.seq].add(denial.row)
        optional_fields = {
            "at": correction.at,
            "amended": len(correction.amendments),
            "dismissed": len(correction.dismissed),
        }
        return {"term": term.name, **counts, "reason": correction.reason} | {
            name: value for name, value in optional_fields.items() if value
        }

    def _add_request_version(
        self, term: TermRoomHistory, row: int, requirements: Requirements, placements: Placements
    ) -> list[tuple[int, RoomReassignment]]:
        """Add a version of a request, and return the rooms that it leaves and gets."""
        old_placements = self.placements(row, self.seq)
        old_accounts = (self.parameters_of(row).fit or ANY).instructors
        versions = self.versions.setdefault(row, [AllocationVersion(self.decided[row], self.wish[row], old_placements)])
        self.wish[row] = self.wishes.intern(
            self.parameters_of(row)._replace(fit=None if requirements == ANY else requirements)
        )
        versions.append(AllocationVersion(self.seq, self.wish[row], placements))
        if requirements.instructors != old_accounts:
            self._index_accounts(row, old_accounts)
        self._rows_by_correction[self.seq].add(row)
        self.corrected[row] = {placement.room for placement in placements}
        term.shared.update(
            placement.room for placement in placements if requirements.times or placement.times != ALWAYS
        )
        old_marks = _occupant_marks_of(term, row, old_placements)
        new_marks = _occupant_marks_of(term, row, placements)
        return [
            (room, RoomReassignment(self.seq, mark, (room, mark) in new_marks))
            for room, mark in sorted(old_marks ^ new_marks)
        ]

    def _close_term(self, number: int) -> str:
        """End all proposals and allocations of a term, and return its name."""
        term = self.terms[self._term_names[number]]
        term.closed_seq = self.seq
        for row in sorted({mark // 2 for marks in term.given.values() for mark in marks}):
            if not self.ended[row]:
                self.answered[row] = self.answered[row] or self.seq
                self.ended[row] = self.seq
                self.result[row] = RESULTS.index(CLOSED)
                del self._active_row_by_transaction[self._transaction_key(row)]
        self.wishes.close_term(term.name)
        self._rows_by_account.pop(term.name, None)
        return term.name


def _occupant_marks_of(term: TermRoomHistory, row: int, placements: Placements) -> set[tuple[int, int]]:
    """Return the position of each of a request's rooms, with the request's mark there (see `TermRoomHistory`)."""
    return {(room, 2 * row + (as_lab and term.catalog.rooms[room].kind != LAB)) for room, _, as_lab in placements}
