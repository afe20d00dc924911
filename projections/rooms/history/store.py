"""A read model with the history of every request and every room, built from a log.

Storage is columnar: each request is a row, an index into arrays such as `decided`. A million requests take 110 MB, a
fifth of what one object per request would need. Values that many rows share, such as the requesting program, are
interned. `TermRoomHistory` indexes the requests by room.

`RoomStatusQuery`, `RequestQuery`, `EventLogReader` and `UtilizationQuery` are the queries on this model.
"""

from __future__ import annotations

from array import array
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from itertools import chain
from operator import itemgetter
from typing import Any, Final, TypeAlias

from es.codec import GENESIS_HASH, HASH_BYTES, Batch, LogEntry, Plain
from es.log.base import EMPTY, LogHead
from es.replication import events as kernel
from projections.rooms import events
from projections.rooms.correction_results import allocations_after, closure_scopes, closures_after
from projections.rooms.directory.events import DirectoryEvent, GrantsRevoked, LinkRedeemed, public_fields
from projections.rooms.directory.state import Directory
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.catalog import LAB, Catalog, CatalogRows
from projections.rooms.domain.meeting_times import Hours, has_weeks_per_meeting, hours_overlap
from projections.rooms.domain.periods import ALWAYS, NEVER, Times
from projections.rooms.domain.placements import Placement, Placements, initial_placements, remaining_after_release
from projections.rooms.domain.requirements import ANY, NO_SUCH_ROOM, Requirements
from projections.rooms.domain.term_calendar import TermCalendar, is_weekly, requested_times, times_within_term
from projections.rooms.domain.transaction_ids import KEY_BYTES, request_id_key, request_id_of, transaction_id_of
from projections.rooms.events import NAME
from projections.rooms.history.parameter_table import ParameterTable
from projections.rooms.history.records import AllocationVersion, Reinstatement, RoomReassignment
from projections.rooms.history.records import InternedValues as InternedValues
from projections.rooms.history.records import MoveRecord as MoveRecord
from projections.rooms.history.records import NonRequestEvent as NonRequestEvent
from projections.rooms.history.records import OccupiedRoom as OccupiedRoom
from projections.rooms.history.records import Once as Once
from projections.rooms.history.records import ReleaseRecord as ReleaseRecord
from projections.rooms.history.records import Requester as Requester
from projections.rooms.history.records import RequestParameters as RequestParameters
from projections.rooms.history.records import TermRoomHistory as TermRoomHistory
from projections.rooms.policies.base import RoomSelection
from projections.rooms.upcast import record_of

HELD: Final = "held"
CONFIRMED: Final = "confirmed"
DENIED: Final = "denied"
REJECTED: Final = "rejected"
EXPIRED: Final = "expired"
RELEASED: Final = "released"
CLOSED: Final = "closed"
RESULTS: Final = (HELD, CONFIRMED, DENIED, REJECTED, EXPIRED, RELEASED, CLOSED)
"""Request results. `RequestHistory.result` stores indexes into this tuple.

held        the proposal awaits the faculty's answer
confirmed   the faculty accepted the proposal
denied      there were not enough rooms
rejected    the faculty rejected the proposal
expired     the faculty did not answer in time
released    the rooms were released
closed      the proposal or allocation ended when its term was closed
"""

NOTE: Final = 0
KINDS: Final = ("", "Reserved", "Denied", "Confirmed", "Rejected", "Expired", "Released", "Reinstated")
"""Types of events that concern one request, indexed by `RequestHistory.kinds`. Any other event is stored as a
`NonRequestEvent`.
"""
_KIND_NUMBERS: Final = {kind: number for number, kind in enumerate(KINDS)}
_ENDINGS: Final = {kind: RESULTS.index(kind.lower()) for kind in ("Confirmed", "Rejected", "Expired", "Released")}
_HELD, _DENIED = RESULTS.index(HELD), RESULTS.index(DENIED)

_Subject: TypeAlias = tuple[int, int]
"""An event's entries in `RequestHistory.kinds` and `RequestHistory.subjects`."""

_COLUMNS: Final = (
    "decided", "answered", "ended", "result", "asker", "wish", "_release_numbers", "_room_offsets", "_request_keys",
    "kinds", "subjects", "_proposed_rooms", "_batch_first_seqs", "_batch_times_us", "_batch_hashes", "_attributed_seqs",
    "_attribution_numbers",
)  # fmt: skip
_TABLES: Final = ("faculties", "programs", "_text_ids", "_term_names", "_last_sent_names")
_INTERNED: Final[dict[str, Callable[..., Any]]] = {
    "notes": NonRequestEvent,
    "_releases": ReleaseRecord,
    "attributions": Attribution,
}
"""The attributes that are copied into a snapshot without conversion."""


class RequestHistory:
    """The history of all requests and rooms, as a `Projection` (`es.log.snapshot`). Only `apply` modifies it."""

    name = "history"
    layout = "4"

    def __init__(self) -> None:
        self.seq = 0
        """The sequence number of the last event applied."""
        self.faculties: dict[int, str] = {}
        self.programs: dict[tuple[int, int], str] = {}
        """Registered program names by (faculty id, program id)."""
        self.terms: dict[str, TermRoomHistory] = {}
        """Terms by name, in opening order."""
        self.directory = Directory()

        # Columns with one entry per request, sorted by `decided`:
        self.decided = array("I")
        """The event that proposed rooms or denied the request."""
        self.answered = array("I")
        """The event that answered the proposal, or 0 while it is pending. For a denial, the Denied event."""
        self.ended = array("I")
        """The event that left the request without rooms, or 0 while it has rooms."""
        self.result = bytearray()
        """An index in RESULTS."""
        self.asker = array("I")
        """An index in `askers.values`; see `requester_of`."""
        self.wish = array("I")
        """An index in `wishes.values`; see `parameters_of`. An amendment changes it."""
        self._release_numbers = array("I")
        self._room_offsets = array("I")
        self._request_keys = bytearray()
        self._text_ids: dict[int, str] = {}

        self.askers = InternedValues[Requester]()
        self.wishes = ParameterTable()
        self.notes = InternedValues[NonRequestEvent]()
        self.kinds = bytearray()
        """For each event, an index into KINDS."""
        self.subjects = array("I")
        """For each event, its request's row or, if it has no request, an index into `notes.values`."""
        self.corrected: dict[int, set[int]] = {}
        """The current room positions of each corrected request, by row."""
        self.versions: dict[int, list[AllocationVersion]] = {}
        """For each corrected or amended request, its state as proposed and after each correction, by row."""
        self.moves: list[MoveRecord] = []
        """The room changes made by corrections, in log order."""
        self.dated_releases: dict[int, events.Released] = {}
        """The releases that left earlier meetings alone or were made by an import, by row; see `past_placements`."""
        self.reinstatements: dict[int, list[Reinstatement]] = {}
        """The releases that were reversed, by row.

        Because of them, use `ending_seq_at` to ask about an earlier event.
        """
        self.unsatisfiable: set[int] = set()
        """The rows of the denied requests that no room of their term could satisfy."""
        self.dismissed: dict[int, int] = {}
        """The event that dismissed a denied request, by row."""

        self.attributions = InternedValues[Attribution]()
        self._attributed_seqs = array("I")
        self._attribution_numbers = array("I")
        """For each event in `_attributed_seqs`, an index into `attributions.values`."""
        self._releases = InternedValues[ReleaseRecord]()
        self._proposed_rooms = array("H", (0, 0, 0))
        """For each proposal, its counts of classrooms, labs and mobile labs, followed by their positions.

        The first entry has no rooms and is shared by all denials.
        """
        self.epochs: list[tuple[int, int]] = []
        """For each epoch, its first event (which names the primary) and its number."""
        self._batch_first_seqs = array("I")
        self._batch_times_us = array("Q")
        self._batch_hashes = bytearray()
        self._deadline_extensions = [(0, 0)]
        """The events that extended all deadlines, each with the cumulative extension in µs."""
        self._catalogs: dict[str, Catalog] = {}
        self._term_names: dict[int, str] = {}
        self._last_sent_names: dict[tuple[int, int], str] = {}
        self._active_row_by_transaction: dict[tuple[int, str | bytes], int] = {}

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
            self.kinds.append(kind)
            self.subjects.append(subject)

    feed = apply
    """An alias of `apply`, kept for backward compatibility."""

    def _apply_kernel_event(self, entry: LogEntry) -> _Subject:
        event = kernel.decode_event(entry)
        if isinstance(event, kernel.OutageExtended):
            self._deadline_extensions.append((self.seq, self._deadline_extensions[-1][1] + event.by_us))
        return self._add_event_summary(entry, event._asdict())

    def _apply_event(self, entry: LogEntry) -> _Subject:
        record = record_of(entry)
        if entry.version > events.ATTRIBUTED:
            self._attributed_seqs.append(self.seq)
            attribution, known_count = Attribution(*entry.body[-1]), len(self.attributions.values)
            self._attribution_numbers.append(self.attributions.intern(attribution))
            if attribution.undone_import_id and len(self.attributions.values) > known_count:  # the undo's first event
                self._reopen_denials(attribution.undone_import_id)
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
                self._catalogs[record.catalog_id] = Catalog.from_rows(CatalogRows(*record[1:]))
                return self._add_event_summary(entry, {"catalog_id": record.catalog_id})
            case events.TermOpened():
                self._term_names[record.number] = record.term
                self.terms[record.term] = TermRoomHistory(record.term, self._catalogs[record.catalog_id], self.seq)
                return self._add_event_summary(entry, {"term": record.term})
            case events.TermRelisted():
                term = self.terms[self._term_names[record.number]]
                term.replace_catalog(self.seq, self._catalogs[record.catalog_id], record.renamed)
                return self._add_event_summary(entry, {"term": term.name})
            case events.TermDated():
                term = self.terms[self._term_names[record.number]]
                term.set_calendar(self.seq, TermCalendar.from_plain(*record[1:]))
                dates = {"first": record.first, "last": record.last, "pauses": record.pauses}
                return self._add_event_summary(entry, {"term": term.name, **dates})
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

    def _apply_directory_event(self, record: DirectoryEvent) -> dict[str, Any]:
        """Apply an event and return its summary. It names the grants, because the directory forgets revoked ones."""
        summary, grants = public_fields(record), self.directory.grants
        if isinstance(record, LinkRedeemed | GrantsRevoked):
            grant_ids = record.grant_ids if isinstance(record, GrantsRevoked) else (record.grant_id,)
            summary["names"] = tuple(grants[each].name if each in grants else each for each in grant_ids)
        self.directory.apply(record, self.seq, self._batch_times_us[-1])
        return summary

    def _add_event_summary(self, entry: LogEntry, body: dict[str, Any]) -> _Subject:
        return NOTE, self.notes.intern_fields(NonRequestEvent, (entry.type, entry.actor, tuple(body.items())))

    def _add_request(self, entry: LogEntry, record: Any) -> int:
        """Add a request to the history for a Reserved or Denied event, and return its row index."""
        row, request_id, is_held = len(self.decided), entry.request_id, type(record) is events.Reserved
        faculty_id, program_id, term_number, classrooms, labs, partial, policy = record[:7]
        term, hold_ms = self._term_names[term_number], record.hold_ms if is_held else 0
        self.decided.append(self.seq)
        requester = faculty_id, program_id, self._last_sent_names[faculty_id, program_id]
        self.asker.append(self.askers.intern_fields(Requester, requester))
        parameters = term, classrooms, labs, partial, policy, hold_ms, events.recorded_requirements_of(record)
        self.wish.append(self.wishes.intern_fields(RequestParameters, parameters))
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
            self._assign_rooms(row, record, self.terms[term])
        elif record.code == NO_SUCH_ROOM:
            self.unsatisfiable.add(row)
        return row

    def _assign_rooms(self, row: int, reserved_event: events.Reserved, term: TermRoomHistory) -> None:
        classrooms, labs, mobile_labs = reserved_event.classrooms, reserved_event.labs, reserved_event.mobile
        positions, proposal_marks = classrooms + labs + mobile_labs, term.given
        self._proposed_rooms.extend((len(classrooms), len(labs), len(mobile_labs), *positions))
        for position in positions:
            mark = 2 * row + (position in mobile_labs)
            if position in proposal_marks:
                proposal_marks[position].append(mark)
            else:
                proposal_marks[position] = array("I", (mark,))
        if reserved_event.times:
            term.shared.update(positions)

    def _apply_outcome_event(self, entry: LogEntry, record: Any) -> int:
        """Record a confirmation, rejection, expiry or release, and return the row index of its request."""
        transaction = record.faculty_id, entry.request_id
        row = self._active_row_by_transaction[transaction]
        self.result[row] = _ENDINGS[entry.type]
        if type(record) is events.Released:
            self._release_numbers[row] = self._releases.intern(ReleaseRecord(entry.actor, record.reason))
            if record.at is not None or record.by_import or row in self.dated_releases:
                self.dated_releases[row] = record
        else:
            self.answered[row] = self.seq
        if type(record) is not events.Confirmed:
            self.ended[row] = self.seq
            del self._active_row_by_transaction[transaction]
        return row

    def _reinstate(self, entry: LogEntry, record: events.Reinstated) -> int:
        """Reverse a request's release, and return its row index."""
        rows = self.rows_with_id(transaction_id_of(entry.request_id))
        row = max(row for row in rows if self.requester_of(row).faculty_id == record.faculty_id)
        self.reinstatements.setdefault(row, []).append(
            Reinstatement(
                self.seq,
                entry.actor,
                record.reason,
                self.ended[row],
                self.release_record(row),
                self.dated_releases[row],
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

        def current_booking(transaction: tuple[int, str | bytes]) -> tuple[Requirements, Placements]:
            row = self._active_row_by_transaction[transaction]
            return self.parameters_of(row).fit or ANY, self.placements(row, self.seq)

        reassignments: list[tuple[int, RoomReassignment]] = []
        for transaction, (requirements, placements, _) in allocations_after(correction, current_booking).items():
            reassignments += self._add_request_version(
                term, self._active_row_by_transaction[transaction], requirements, placements
            )
        for room, reassignment in sorted(reassignments, key=lambda pair: pair[1].is_given):
            term.moved.setdefault(room, []).append(reassignment)
        moves = dict.fromkeys(
            (self._active_row_by_transaction[change[0], change[1]], change[2], change[3])
            for change in correction.changes
        )
        self.moves += [MoveRecord(self.seq, *move) for move in moves]
        old_closures = term.closures_at(self.seq)
        closures = closures_after(correction, term.catalog, lambda room: old_closures.get(room, NEVER))
        term.change_closures(self.seq, closures, closure_scopes(correction, term.catalog))
        closed_rooms, reopened_rooms = (
            {closure[0] for closure in correction.closures if closure[1] == is_closing} for is_closing in (True, False)
        )
        counts = {
            "moved": len(moves),
            "closed": len(correction.closed) + len(closed_rooms),
            "reopened": len(correction.reopened) + len(reopened_rooms),
        }
        for faculty_id, request_id in correction.dismissed:
            for row in self.rows_with_id(transaction_id_of(request_id)):
                if self.requester_of(row).faculty_id == faculty_id and self.term_of(row) == term.name:
                    self.dismissed.setdefault(row, self.seq)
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
        versions = self.versions.setdefault(row, [AllocationVersion(self.decided[row], self.wish[row], old_placements)])
        self.wish[row] = self.wishes.intern(
            self.parameters_of(row)._replace(fit=None if requirements == ANY else requirements)
        )
        versions.append(AllocationVersion(self.seq, self.wish[row], placements))
        self.corrected[row] = {placement.room for placement in placements}
        term.shared.update(
            placement.room for placement in placements if requirements.times or placement.times != ALWAYS
        )
        old_marks, new_marks = _occupant_marks_of(term, row, old_placements), _occupant_marks_of(term, row, placements)
        return [
            (room, RoomReassignment(self.seq, mark, (room, mark) in new_marks))
            for room, mark in sorted(old_marks ^ new_marks)
        ]

    def _close_term(self, number: int) -> str:
        """End all proposals and allocations of a term, and return its name."""
        term = self.terms[self._term_names[number]]
        term.closed_seq = self.seq
        for row in {mark // 2 for marks in term.given.values() for mark in marks}:
            if not self.ended[row]:
                self.answered[row] = self.answered[row] or self.seq
                self.ended[row] = self.seq
                self.result[row] = RESULTS.index(CLOSED)
                del self._active_row_by_transaction[self._transaction_key(row)]
        self.wishes.close_term(term.name)
        return term.name

    def _transaction_key(self, row: int) -> tuple[int, str | bytes]:
        """Return the faculty id and request id of the request at this row index."""
        request_id = self._text_ids.get(row) or bytes(self._request_keys[KEY_BYTES * row : KEY_BYTES * (row + 1)])
        return self.requester_of(row).faculty_id, request_id

    # -- snapshots

    def to_plain(self) -> Plain:
        """Return the state as plain data for a snapshot."""
        later_fields = (
            tuple(self.dated_releases.items()),
            tuple(sorted(self.unsatisfiable)),
            tuple(self.dismissed.items()),
            tuple((row, tuple(reinstatements)) for row, reinstatements in self.reinstatements.items()),
        )
        other_values = (tuple(getattr(self, name).values) for name in _INTERNED)
        return (
            tuple(bytes(memoryview(getattr(self, name))) for name in _COLUMNS),
            tuple(tuple(getattr(self, name).items()) for name in _TABLES),
            (tuple(self.askers.values), self.wishes.to_plain(), *other_values),
            tuple(catalog.rows.to_plain() for catalog in self._catalogs.values()),
            tuple(term.to_plain() for term in self.terms.values()),
            tuple(
                (
                    row,
                    tuple(
                        (seq, parameters_index, tuple(map(Placement.to_plain, rooms)))
                        for seq, parameters_index, rooms in versions
                    ),
                )
                for row, versions in self.versions.items()
            ),
            tuple(self.moves),
            tuple(self.epochs),
            tuple(self._deadline_extensions),
            *([later_fields] if any(later_fields) or self.directory.is_active else ()),
            *([self.directory.to_plain()] if self.directory.is_active else ()),
        )

    def restore(self, plain: Any) -> None:
        """Restore the state from the output of `to_plain`."""
        (
            columns,
            tables,
            interned,
            catalogs,
            terms,
            versions,
            moves,
            self.epochs,
            self._deadline_extensions,
            *later_fields,
        ) = map(list, plain)
        self._restore_added_fields(later_fields)
        for name, data in zip(_COLUMNS, columns, strict=False):
            column = getattr(self, name)
            setattr(self, name, array(column.typecode, data) if isinstance(column, array) else bytearray(data))
        for name, items in zip(_TABLES, tables, strict=True):
            setattr(self, name, dict(items))
        requesters, parameters, *other_values = interned
        self.askers.restore(map(Requester._make, requesters))
        for (name, factory), values in zip(_INTERNED.items(), other_values, strict=False):
            getattr(self, name).restore(factory(*value) for value in values)
        self._catalogs = {
            catalog.catalog_id: catalog for catalog in (Catalog.from_rows(CatalogRows(*rows)) for rows in catalogs)
        }
        self.terms = {
            term.name: term for term in (TermRoomHistory.from_plain(saved_term, self._catalogs) for saved_term in terms)
        }
        self.wishes.restore(parameters, {name for name, term in self.terms.items() if term.closed_seq is not None})
        self._restore_versions(versions)
        self.moves = [MoveRecord(*move) for move in moves]
        for row in (row for row, seq in enumerate(self.ended) if not seq):
            self._active_row_by_transaction[self._transaction_key(row)] = row

    def _restore_added_fields(self, later_fields: list[Any]) -> None:
        # Each layout only appends to its lists, so what an earlier one lacks stays empty.
        releases, unsatisfiable, dismissed, reinstatements, *_ = chain(*later_fields[:1], [()] * 4)
        self.reinstatements = {row: list(map(Reinstatement.from_plain, saved)) for row, saved in reinstatements}
        self.directory = Directory.from_plain(later_fields[1] if len(later_fields) > 1 else ())
        self.dated_releases = {row: events.Released(*fields) for row, fields in releases}
        self.unsatisfiable, self.dismissed = set(unsatisfiable), dict(dismissed)

    def _restore_versions(self, versions: list[Any]) -> None:
        for row, saved_versions in versions:
            self.versions[row] = [
                AllocationVersion(seq, parameters_index, tuple(map(Placement.from_plain, rooms)))
                for seq, parameters_index, rooms in saved_versions
            ]
            self.corrected[row] = {placement.room for placement in self.versions[row][-1].placements}

    # -- rows

    def row_of(self, decided_seq: int) -> int | None:
        """Return the row index of the request that this event proposed rooms for or denied, or None."""
        row = self.row_count_until(decided_seq) - 1
        return row if row >= 0 and self.decided[row] == decided_seq else None

    def row_count_until(self, seq: int) -> int:
        """Return the number of requests decided up to event `seq`, which is also the row index of the next one."""
        return bisect_right(self.decided, seq)

    def rows_of_term(self, name: str) -> Iterator[int]:
        """Yield the row indexes of a term's requests, without reading those made before or after it was open."""
        if (term := self.terms.get(name)) is not None:
            for row in range(self.row_count_until(term.opened_seq), self.row_count_until(term.closed_seq or self.seq)):
                if self.term_of(row) == name:
                    yield row

    def rows_with_id(self, transaction_id: str) -> Iterator[int]:
        """Yield the row indexes of all requests with this transaction id."""
        key, offset = request_id_key(request_id_of(transaction_id)), -1
        while (offset := self._request_keys.find(key, offset + 1)) >= 0:
            if offset % KEY_BYTES == 0:
                yield offset // KEY_BYTES

    def rows_by_id(self, transaction_ids: Iterable[str]) -> dict[str, list[int]]:
        """Return `rows_with_id` for many transaction ids, in one pass over the requests."""
        keys = {transaction_id: request_id_key(request_id_of(transaction_id)) for transaction_id in transaction_ids}
        rows_by_key: dict[bytes, list[int]] = {key: [] for key in keys.values()}
        all_keys = bytes(self._request_keys) if keys else b""
        for offset in range(0, len(all_keys), KEY_BYTES):
            if (rows := rows_by_key.get(all_keys[offset : offset + KEY_BYTES])) is not None:
                rows.append(offset // KEY_BYTES)
        return {transaction_id: rows_by_key[key] for transaction_id, key in keys.items()}

    def parameters_of(self, row: int) -> RequestParameters:
        """Return what the request at this row index asks for, including all amendments."""
        parameters: RequestParameters = self.wishes[self.wish[row]]
        return parameters

    def term_of(self, row: int) -> str:
        """Return the name of a request's term. Unlike `parameters_of`, this does not decompress a closed term."""
        return self.wishes.term_of(self.wish[row])

    def cancelled_seq(self, row: int) -> int:
        """Return the correction that cancelled all of a request's meetings, or 0 if it has any."""
        seq = 0
        for version in reversed(self.versions.get(row, ())):
            if not (self.wishes.values[version.wish].fit or ANY).is_cancelled:
                break
            seq = version.seq
        return seq

    def result_of(self, row: int) -> str:
        """Return a request's result as it is reported. A booking whose meetings were all cancelled is RELEASED."""
        return RELEASED if self.cancelled_seq(row) else RESULTS[self.result[row]]

    def parameters_at(self, row: int, seq: int) -> RequestParameters:
        """Return what a request asked for after event `seq`. For any earlier event, that is the original request."""
        version = self._version_at(row, seq)
        return self.wishes.values[self.wish[row] if version is None else version.wish]

    def placements(self, row: int, seq: int) -> Placements:
        """Return a request's placements after event `seq`, whether or not it has ended."""
        version = self._version_at(row, seq)
        return initial_placements(self.proposed_rooms(row), self.hours(row)) if version is None else version.placements

    def past_placements(self, row: int, seq: int) -> Placements:
        """Return the meetings that keep their rooms although the request was released, as of event `seq`."""
        release = self.dated_release_at(row, seq)
        if release is None or release.at is None:
            return ()
        return remaining_after_release(self.placements(row, seq), Times.during(release.at))

    def ending_seq_at(self, row: int, seq: int) -> int:
        """Return the event because of which a request had no rooms after event `seq`, or 0 if it had not ended."""
        if row in self.reinstatements and (reinstatement := self._reinstatement_after(row, seq)):
            return reinstatement.released_seq
        return self.ended[row] if self.ended[row] <= seq else 0

    def dated_release_at(self, row: int, seq: int) -> events.Released | None:
        """Return the release that was in force after event `seq`, if it is one of `dated_releases`."""
        if reinstatement := self._reinstatement_after(row, seq):
            return reinstatement.dated_release
        is_released = RESULTS[self.result[row]] == RELEASED and self.ended[row] <= seq
        return self.dated_releases.get(row) if is_released else None

    def _reinstatement_after(self, row: int, seq: int) -> Reinstatement | None:
        """Return the later reversal of a release that was in force after event `seq`."""
        reinstatements = self.reinstatements.get(row, ())
        return next((later for later in reinstatements if later.released_seq <= seq < later.seq), None)

    def placed_times(self, row: int, position: int, seq: int) -> Times:
        """Return the times at which a request has the room at `position` after event `seq`."""
        return next((placement.times for placement in self.placements(row, seq) if placement.room == position), NEVER)

    def occupied_hours(self, holder: OccupiedRoom, seq: int) -> Sequence[Hours]:
        """Return when an occupant uses its room after event `seq`, in the format of `Requirements.times`.

        This is the request's own times unless it has the room for only some of them.
        """
        parameters = self.parameters_at(holder.row, seq)
        hours = (parameters.fit or ANY).times
        times = self.placed_times(holder.row, holder.position, seq) if holder.row in self.versions else None
        if times is None or times == Times.of(hours):
            if not has_weeks_per_meeting(hours):
                return (hours,)
            times = Times.of(hours)
        calendar = self.terms[parameters.term].calendar_at(seq)
        return [period.times for period in times_within_term(calendar, times, is_weekly(hours)).periods()]

    def is_occupying(self, holder: OccupiedRoom, seq: int, hours: Hours) -> bool:
        """Return whether an occupant kept a request for `hours` from getting its room after event `seq`."""
        parameters = self.parameters_at(holder.row, seq)
        occupant_hours, calendar = (parameters.fit or ANY).times, self.terms[parameters.term].calendar_at(seq)
        if not hours or (calendar is None and holder.row not in self.versions):
            return hours_overlap(occupant_hours, hours)
        times = (
            self.placed_times(holder.row, holder.position, seq)
            if holder.row in self.versions
            else Times.of(occupant_hours)
        )
        if not occupant_hours and times == ALWAYS:
            return True
        return times_within_term(calendar, times, is_weekly(occupant_hours)).overlaps(requested_times(calendar, hours))

    def conflict_predicate(self, seq: int, hours: Hours) -> Callable[[int, int], bool]:
        """Return `is_occupying` as a function of a position and a mark of one term. It tests equal times only once."""
        known: dict[Hours, bool] = {}

        def conflicts(position: int, mark: int) -> bool:
            if mark // 2 in self.versions:
                return self.is_occupying(self.occupant_of_mark(position, mark, seq), seq, hours)
            requirements = self.wishes.values[self.wish[mark // 2]].fit or ANY
            if (times := requirements.times) not in known:
                known[times] = self.is_occupying(self.occupant_of_mark(position, mark, seq), seq, hours)
            return known[times]

        return conflicts

    def _version_at(self, row: int, seq: int) -> AllocationVersion | None:
        versions = self.versions.get(row)
        return None if versions is None else versions[max(bisect_right(versions, seq, key=itemgetter(0)) - 1, 0)]

    def requester_of(self, row: int) -> Requester:
        """Return the program that made a request."""
        return self.askers.values[self.asker[row]]

    def program_of(self, row: int) -> str:
        """Return the registered name of the program that made a request."""
        return self.programs[self.requester_of(row)[:2]]

    def transaction_id(self, row: int) -> str:
        """Return a request's transaction id as the client spelled it."""
        return self._text_ids.get(row) or transaction_id_of(
            bytes(self._request_keys[KEY_BYTES * row : KEY_BYTES * (row + 1)])
        )

    def transaction_ids(self, faculty_id: int | None = None) -> Iterator[str]:
        """Yield the transaction id of every request, or of one faculty's requests."""
        for row in range(len(self.decided)):
            if faculty_id is None or self.requester_of(row).faculty_id == faculty_id:
                yield self.transaction_id(row)

    def proposed_rooms(self, row: int) -> RoomSelection:
        """Return the rooms proposed to the request at index `row`, as indexes into its term's list of rooms.

        The selection is empty if the request was denied.
        """
        offset, rooms = self._room_offsets[row], self._proposed_rooms
        classrooms, labs, mobile_labs = rooms[offset : offset + 3]
        positions = tuple(rooms[offset + 3 : offset + 3 + classrooms + labs + mobile_labs])
        mobile_from = classrooms + labs
        return RoomSelection(positions[:classrooms], positions[classrooms:mobile_from], positions[mobile_from:])

    def release_record(self, row: int, seq: int | None = None) -> ReleaseRecord:
        """Return the actor and reason of a request's last release, or of its release or reinstatement `seq`."""
        for reinstatement in self.reinstatements.get(row, ()):
            if seq == reinstatement.released_seq:
                return reinstatement.release
            if seq == reinstatement.seq:
                return ReleaseRecord(reinstatement.actor, reinstatement.reason)
        return self._releases.values[self._release_numbers[row]]

    def hours(self, row: int) -> Hours:
        """Return a request's meeting times; empty for the whole week."""
        requirements = self.parameters_of(row).fit
        return () if requirements is None else requirements.times

    def room_occupants(
        self, term: TermRoomHistory, seq: int, rooms: Collection[str] | None = None
    ) -> Iterator[OccupiedRoom]:
        """Yield the occupants of a term's rooms after event `seq`. A room shared by the hour may have several.

        `rooms` limits the result to these single rooms and the joined rooms that contain them.
        """
        catalog_rooms = term.catalog_at(seq).rooms
        for position in (position for position in term.used_positions() if position < len(catalog_rooms)):
            room = catalog_rooms[position]
            if rooms is None or room.id in rooms or (room.parts and any(part in rooms for part in room.parts)):
                for mark in self.occupant_marks(term, position, seq):
                    yield self.occupant_of_mark(position, mark, seq)

    def occupant_marks(self, term: TermRoomHistory, position: int, seq: int) -> list[int]:
        """Return the occupants of one room after event `seq` as marks (see `TermRoomHistory`), oldest first."""
        proposal_marks, ended_seqs = term.given.get(position, ()), self.ended
        end = len(proposal_marks) if seq >= self.seq else bisect_left(proposal_marks, 2 * self.row_count_until(seq))
        reassignments: Sequence[RoomReassignment] = term.moved.get(position, ())
        if reassignments:
            reassignments = reassignments[: bisect_right(reassignments, seq, key=itemgetter(0))]
        if position in term.shared:
            marks = (
                _shared_room_occupants(proposal_marks[:end], reassignments) if reassignments else proposal_marks[:end]
            )
        else:
            marks = self._latest_occupant(proposal_marks[end - 1 : end], reassignments)
        if self.reinstatements:
            return [mark for mark in marks if not self.ending_seq_at(mark // 2, seq)]
        return [mark for mark in marks if not 0 < ended_seqs[mark // 2] <= seq]

    def occupant_of_mark(self, position: int, mark: int, seq: int) -> OccupiedRoom:
        """Describe a result of `occupant_marks`."""
        return OccupiedRoom(position, mark // 2, not 0 < self.answered[mark // 2] <= seq, bool(mark % 2))

    def _latest_occupant(
        self, proposal_marks: Sequence[int], reassignments: Sequence[RoomReassignment]
    ) -> Sequence[int]:
        """Return the latest request that was given a room for the whole week, by proposal or correction, if any.

        The request is returned as an integer: twice its index, plus one if it uses the room as a mobile lab.
        """
        if reassignments and (not proposal_marks or reassignments[-1].seq > self.decided[proposal_marks[0] // 2]):
            return [reassignments[-1].mark] if reassignments[-1].is_given else ()
        return proposal_marks

    def event_summary(self, seq: int) -> NonRequestEvent | None:
        """Return the summary of event `seq`, such as a term's opening, or None if the event belongs to one request."""
        return None if self.kinds[seq - 1] else self.notes.values[self.subjects[seq - 1]]

    def attribution(self, seq: int) -> Attribution | None:
        """Return who caused event `seq` and the import that it belongs to, or None if only its actor was logged."""
        index = bisect_right(self._attributed_seqs, seq) - 1
        if index < 0 or self._attributed_seqs[index] != seq:
            return None
        return self.attributions.values[self._attribution_numbers[index]]

    def _reopen_denials(self, import_id: str) -> None:
        for row, seq in list(self.dismissed.items()):
            if (attribution := self.attribution(seq)) and attribution.import_id == import_id:
                del self.dismissed[row]

    def is_undone(self, row: int) -> bool:
        """Return whether the undo of an import withdrew or dismissed a request."""
        attribution = self.attribution(self.dismissed.get(row) or self.ended[row])
        return attribution is not None and bool(attribution.undone_import_id)

    def attributed_events(self) -> Iterator[tuple[int, Attribution]]:
        """Yield the sequence number and attribution of each event that has one, oldest first."""
        attributions = map(self.attributions.values.__getitem__, self._attribution_numbers)
        return zip(self._attributed_seqs, attributions, strict=True)

    def rows_changed_after(self, seq: int) -> set[int]:
        """Return the row indexes of the requests that have events after `seq`."""
        return {row for kind, row in zip(self.kinds[seq:], self.subjects[seq:], strict=True) if kind}

    # -- batches

    def hash_of(self, seq: int) -> bytes:
        """Return the hash of the batch that contains event `seq`, as it appears in receipts."""
        end = HASH_BYTES * bisect_right(self._batch_first_seqs, seq)
        return bytes(self._batch_hashes[end - HASH_BYTES : end]) or GENESIS_HASH

    @property
    def head(self) -> LogHead:
        """The log position after the last batch applied."""
        return (
            LogHead(self.seq, self.epoch(self.seq), self.hash_of(self.seq), self.ts_us(self.seq)) if self.seq else EMPTY
        )

    def ts_us(self, seq: int) -> int:
        """Return the log time of event `seq`."""
        return self._batch_times_us[bisect_right(self._batch_first_seqs, seq) - 1]

    def epoch(self, seq: int) -> int:
        """Return the epoch of event `seq`."""
        return self.epochs[bisect_right(self.epochs, seq, key=itemgetter(0)) - 1][1]

    def deadline_us(self, row: int) -> int:
        """Return the log time by which a proposal must be answered, including extensions for server outages."""
        decided_seq, hold_us = self.decided[row], self.parameters_of(row).hold_ms * 1_000
        extension_us = self._total_extension_us(self.answered[row] or self.seq) - self._total_extension_us(decided_seq)
        return self.ts_us(decided_seq) + hold_us + extension_us

    def _total_extension_us(self, seq: int) -> int:
        """Return the total time in µs by which server outages had postponed proposal deadlines as of event `seq`."""
        return self._deadline_extensions[bisect_right(self._deadline_extensions, seq, key=itemgetter(0)) - 1][1]


def _occupant_marks_of(term: TermRoomHistory, row: int, placements: Placements) -> set[tuple[int, int]]:
    """Return the position of each of a request's rooms, with the request's mark there (see `TermRoomHistory`)."""
    return {(room, 2 * row + (as_lab and term.catalog.rooms[room].kind != LAB)) for room, _, as_lab in placements}


def _shared_room_occupants(proposal_marks: Sequence[int], reassignments: Sequence[RoomReassignment]) -> Iterable[int]:
    """Return the requests assigned to a room that is allocated by the hour, except those moved out by a correction.

    Each request is returned as an integer: twice its index, plus one if it uses the room as a mobile lab.
    """
    marks = dict.fromkeys(proposal_marks)
    for reassignment in reassignments:
        if reassignment.is_given:
            marks[reassignment.mark] = None
        else:
            del marks[reassignment.mark]
    return marks
