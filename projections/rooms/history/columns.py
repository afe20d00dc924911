"""The storage of the request history. Code outside this package reads it through `Booking`.

Each request is a row, an index into arrays such as `decided`. A million requests take 110 MB, a fifth of what one
object per request would need. Values that many rows share, such as the requesting program, are interned.
`TermRoomHistory` indexes the requests by room.
"""

from array import array
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from datetime import date, tzinfo
from itertools import chain, pairwise
from operator import itemgetter
from typing import Any, Final
from zoneinfo import ZoneInfo

from es.codec import GENESIS_HASH, HASH_BYTES, Plain
from es.log.base import EMPTY, LogHead
from projections.rooms import events
from projections.rooms.directory.state import Directory
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.catalog import Catalog, CatalogRows
from projections.rooms.domain.event_declarations import stored_fields
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.moment import Moment, log_time_in
from projections.rooms.domain.origin import differ_only_in_counts
from projections.rooms.domain.periods import Times
from projections.rooms.domain.placements import (
    Placement,
    Placements,
    initial_placements,
    remaining_after_release,
    times_in_room,
)
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.taken_dates import AROUND_TAKEN_DATES
from projections.rooms.domain.transaction_ids import KEY_BYTES, request_id_key, request_id_of, transaction_id_of
from projections.rooms.history.parameter_table import ParameterTable
from projections.rooms.history.records import (
    AllocationVersion,
    InternedValues,
    MoveRecord,
    NonRequestEvent,
    Reinstatement,
    ReleaseRecord,
    Requester,
    RequestParameters,
    TermRoomHistory,
)
from projections.rooms.history.rule_records import RuleRecords
from projections.rooms.policies.base import RoomSelection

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

_COLUMNS: Final = (
    "decided", "answered", "ended", "result", "asker", "wish", "_release_numbers", "_room_offsets", "_request_keys",
    "kinds", "subjects", "_proposed_rooms", "_batch_first_seqs", "_batch_times_us", "_batch_hashes", "_attributed_seqs",
    "_attribution_numbers",
)  # fmt: skip
_MOMENT_COLUMNS: Final = ("_moment_seqs", "_moment_days", "_moment_minutes")
"""A snapshot omits these while they are empty, so that an old log keeps its digest."""
_TABLES: Final = ("faculties", "programs", "_text_ids", "_term_names", "_last_sent_names")
_INTERNED: Final[dict[str, Callable[..., Any]]] = {
    "notes": NonRequestEvent,
    "_releases": ReleaseRecord,
    "attributions": Attribution,
}
"""The attributes that are copied into a snapshot without conversion."""


class RequestColumns:
    """The columns of `RequestHistory`, their snapshot, and the methods that read one row or event."""

    def __init__(self) -> None:
        self.seq = 0
        """The sequence number of the last event applied."""
        self.faculties: dict[int, str] = {}
        self.programs: dict[tuple[int, int], str] = {}
        """Registered program names by (faculty id, program id)."""
        self.terms: dict[str, TermRoomHistory] = {}
        """Terms by name, in opening order."""
        self.directory = Directory()
        self.rule_records = RuleRecords()
        self.zone: tzinfo | None = None
        """The zone for events whose moment and zone are not logged. None is this machine's. A snapshot omits it."""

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
        """The distinct programs that sent requests."""
        self.wishes = ParameterTable()
        """The distinct parameters of requests."""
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
        """The releases that kept some meetings or were made by an import or undo, by row; see `past_placements`."""
        self.reinstatements: dict[int, list[Reinstatement]] = {}
        """The releases that were reversed, by row.

        Because of them, use `ending_seq_at` to ask about an earlier event.
        """
        self.reversible_since = 0
        """The first release that is marked as reversible, or 0. All later ones have that mark too."""
        self.unsatisfiable: set[int] = set()
        """The rows of the denied requests that no room of their term could satisfy."""
        self.dismissed: dict[int, int] = {}
        """The event that dismissed a denied request, by row."""
        self._undone_dismissals: dict[int, list[tuple[int, int]]] = {}
        """The events that dismissed a request and that undid this, by row; see `dismissal_seq_at`."""

        self.attributions = InternedValues[Attribution]()
        self._attributed_seqs = array("I")
        self._attribution_numbers = array("I")
        """For each event in `_attributed_seqs`, an index into `attributions.values`."""
        self._moment_seqs = array("I")
        self._moment_days = array("I")
        self._moment_minutes = array("H")
        """For each event in `_moment_seqs`, the ordinal of its day and its minute."""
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
        self._revisions_by_row: dict[int, tuple[int, list[int]]] = {}
        """A cache of `revision_seqs`, with the number of versions that each entry covers."""
        self._rows_by_correction = defaultdict[int, set[int]](set)
        """The requests that each correction moved, amended or dismissed. A snapshot omits this index."""
        self._rows_by_account: dict[str, dict[str, set[int]]] = {}
        """The requests that now name each instructor's account, by open term. A snapshot omits this index too."""

    # -- snapshots

    def to_plain(self) -> Plain:
        """Return the state as plain data for a snapshot."""
        later_fields = (
            tuple((row, stored_fields(release)) for row, release in self.dated_releases.items()),
            tuple(sorted(self.unsatisfiable)),
            tuple(self.dismissed.items()),
            tuple((row, tuple(map(Reinstatement.to_plain, each))) for row, each in self.reinstatements.items()),
            tuple((row, tuple(seqs)) for row, seqs in self._undone_dismissals.items()),
            *([(self.reversible_since,)] if self.reversible_since else ()),
        )
        other_values = (tuple(getattr(self, name).values) for name in _INTERNED)
        columns = (*_COLUMNS, *_MOMENT_COLUMNS) if self._moment_seqs else _COLUMNS
        versions_by_row = []
        for row, versions in self.versions.items():
            plain_versions = tuple(
                (seq, parameters_index, tuple(map(Placement.to_plain, rooms)))
                for seq, parameters_index, rooms in versions
            )
            versions_by_row.append((row, plain_versions))
        return (
            tuple(bytes(memoryview(getattr(self, name))) for name in columns),
            tuple(tuple(getattr(self, name).items()) for name in _TABLES),
            (tuple(self.askers.values), self.wishes.to_plain(), *other_values),
            tuple(catalog.rows.to_plain() for catalog in self._catalogs.values()),
            tuple(term.to_plain() for term in self.terms.values()),
            tuple(versions_by_row),
            tuple(self.moves),
            tuple(self.epochs),
            tuple(self._deadline_extensions),
            *([later_fields] if any(later_fields) or self.directory.is_active else ()),
            *([self.directory.to_plain()] if self.directory.is_active else ()),
            *([self.rule_records.to_plain()] if self.rule_records.rules else ()),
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
        for name, data in zip((*_COLUMNS, *_MOMENT_COLUMNS), columns, strict=False):
            column = getattr(self, name)
            setattr(self, name, array(column.typecode, data) if isinstance(column, array) else bytearray(data))
        for name, items in zip(_TABLES, tables, strict=True):
            setattr(self, name, dict(items))
        requesters, parameters, *other_values = interned
        self.askers.restore(map(Requester._make, requesters))
        for (name, factory), values in zip(_INTERNED.items(), other_values, strict=False):
            getattr(self, name).restore(factory(*value) for value in values)
        restored_catalogs = (Catalog.from_rows(CatalogRows(*rows)) for rows in catalogs)
        self._catalogs = {catalog.catalog_id: catalog for catalog in restored_catalogs}
        restored_terms = (TermRoomHistory.from_plain(saved_term, self._catalogs) for saved_term in terms)
        self.terms = {term.name: term for term in restored_terms}
        closed_terms = {name: term for name, term in self.terms.items() if term.closed_seq is not None}
        self.wishes.restore(parameters, closed_terms)
        self._restore_versions(versions)
        self.moves = [MoveRecord(*move) for move in moves]
        for row in (row for row, seq in enumerate(self.ended) if not seq):
            self._active_row_by_transaction[self._transaction_key(row)] = row
        for term in self.terms.values():
            if term.former:
                term.restore_renames(self._first_request_seq(term))
            if term.closed_seq is None and self._has_accounts(term.name):
                for row in range(self.row_count_until(term.opened_seq), len(self.decided)):
                    if self.term_of(row) == term.name:
                        self._index_accounts(row)

    def _first_request_seq(self, term: TermRoomHistory) -> int | None:
        """Return the event of a term's first request, or None if none precedes its last catalog change."""
        rows = range(self.row_count_until(term.opened_seq), self.row_count_until(term.catalog_change_seqs[-1]))
        return next((self.decided[row] for row in rows if self.term_of(row) == term.name), None)

    def _has_accounts(self, term: str) -> bool:
        return any((parameters.fit or ANY).instructors for _, parameters in self.wishes.parameters_of_term(term))

    def _index_accounts(self, row: int, old_accounts: Iterable[str] = ()) -> None:
        parameters = self.parameters_of(row)
        accounts = (parameters.fit or ANY).instructors
        index = self._rows_by_account.setdefault(parameters.term, {})
        for account in sorted(set(old_accounts).difference(accounts)):
            index[account].remove(row)
            if not index[account]:
                del index[account]
        for account in accounts:
            index.setdefault(account, set()).add(row)

    def _restore_added_fields(self, later_fields: list[Any]) -> None:
        # Each layout only appends to its lists, so what an earlier one lacks stays empty.
        releases, unsatisfiable, dismissed, reinstatements, undone, reversible, *_ = chain(*later_fields[:1], [()] * 6)
        self.reversible_since = reversible[0] if reversible else 0
        self.reinstatements = {row: list(map(Reinstatement.from_plain, saved)) for row, saved in reinstatements}
        self.directory = Directory.from_plain(later_fields[1] if len(later_fields) > 1 else ())
        self.rule_records = RuleRecords()
        if len(later_fields) > 2:
            self.rule_records.restore(later_fields[2])
        self.dated_releases = {row: events.Released(*fields) for row, fields in releases}
        self.unsatisfiable = set(unsatisfiable)
        self.dismissed = dict(dismissed)
        self._undone_dismissals = {row: list(seqs) for row, seqs in undone}
        for row, seq in chain(dismissed, ((row, seq) for row, seqs in undone for seq, _ in seqs)):
            self._rows_by_correction[seq].add(row)

    def _restore_versions(self, versions: list[Any]) -> None:
        for row, saved_versions in versions:
            self.versions[row] = [
                AllocationVersion(seq, parameters_index, tuple(map(Placement.from_plain, rooms)))
                for seq, parameters_index, rooms in saved_versions
            ]
            self.corrected[row] = {placement.room for placement in self.versions[row][-1].placements}
            for version in self.versions[row][1:]:
                self._rows_by_correction[version.seq].add(row)

    def _transaction_key(self, row: int) -> tuple[int, str | bytes]:
        """Return the faculty id and request id of the request at this row index."""
        request_id = self._text_ids.get(row) or bytes(self._request_keys[KEY_BYTES * row : KEY_BYTES * (row + 1)])
        return self.requester_of(row).faculty_id, request_id

    # -- rows

    def row_of(self, decided_seq: int) -> int | None:
        """Return the row index of the request that this event proposed rooms for or denied, or None."""
        row = self.row_count_until(decided_seq) - 1
        return row if row >= 0 and self.decided[row] == decided_seq else None

    def row_count_until(self, seq: int) -> int:
        """Return the number of requests decided up to event `seq`, which is also the row index of the next one."""
        return bisect_right(self.decided, seq)

    def rows_with_id(self, transaction_id: str) -> Iterator[int]:
        """Yield the row indexes of all requests with this transaction id."""
        key = request_id_key(request_id_of(transaction_id))
        offset = -1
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

    def revision_seqs(self, row: int) -> list[int]:
        """Return the events of a request's versions, except those that only have new numbers of enrolled students."""
        versions = self.versions[row][:]  # another thread may add one
        version_count, seqs = self._revisions_by_row.get(row, (1, []))
        if version_count < len(versions):
            pairs = pairwise(versions[version_count - 1 :])
            seqs = seqs + [new.seq for old, new in pairs if not self._is_count_update(old, new)]
            self._revisions_by_row[row] = len(versions), seqs
        return seqs

    def _is_count_update(self, old: AllocationVersion, new: AllocationVersion) -> bool:
        if old.placements != new.placements:
            return False
        return differ_only_in_counts(self.wishes[old.wish].fit or ANY, self.wishes[new.wish].fit or ANY)

    def cancelled_seq(self, row: int, at: int | None = None) -> int:
        """Return the correction that cancelled all of a request's meetings, or 0 if it has any after event `at`."""
        seq = 0
        for version in self.versions.get(row, ()):
            if at is None or version.seq <= at:
                seq = (seq or version.seq) if (self.wishes[version.wish].fit or ANY).is_cancelled else 0
        return seq

    def completion_seq(self, row: int) -> int:
        """Return the correction that completed a booking around taken dates (see `substitute_rooms`), or 0."""
        seq = self.answered[row] + 1
        if row not in self._rows_by_correction.get(seq, ()):
            return 0
        summary = self.event_summary(seq) if seq <= len(self.subjects) else None  # another thread may be applying it
        if summary is None or ("reason", AROUND_TAKEN_DATES) not in summary.body:
            return 0
        # A person may type the same reason, but only the primary logs a correction together with a confirmation.
        return seq if self.hash_of(seq) == self.hash_of(seq - 1) else 0

    def result_of(self, row: int) -> str:
        """Return a request's result as it is reported. A booking whose meetings were all cancelled is RELEASED."""
        return RELEASED if self.cancelled_seq(row) else RESULTS[self.result[row]]

    def parameters_at(self, row: int, seq: int) -> RequestParameters:
        """Return what a request asked for after event `seq`. For any earlier event, that is the original request."""
        version = self._version_at(row, seq) if row in self.versions else None
        return self.wishes[self.wish[row] if version is None else version.wish]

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

    def dismissal_seq_at(self, row: int, seq: int) -> int:
        """Return the correction because of which a denied request was dismissed after event `seq`, or 0."""
        for dismissed_seq, undone_seq in self._undone_dismissals.get(row, ()):
            if dismissed_seq <= seq < undone_seq:
                return dismissed_seq
        dismissed_seq = self.dismissed.get(row, 0)
        return dismissed_seq if dismissed_seq <= seq else 0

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
        return times_in_room(self.placements(row, seq), position)

    def _version_at(self, row: int, seq: int) -> AllocationVersion | None:
        versions = self.versions.get(row)
        return None if versions is None else versions[max(bisect_right(versions, seq, key=itemgetter(0)) - 1, 0)]

    def requester_of(self, row: int) -> Requester:
        """Return the program that made a request."""
        return self.askers.values[self.asker[row]]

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

    # -- events

    def event_type(self, seq: int) -> str:
        return KINDS[self.kinds[seq - 1]] or self.notes.values[self.subjects[seq - 1]].type

    def event_summary(self, seq: int) -> NonRequestEvent | None:
        """Return the summary of event `seq`, such as a term's opening, or None if the event belongs to one request."""
        return None if self.kinds[seq - 1] else self.notes.values[self.subjects[seq - 1]]

    def moves_at(self, seq: int) -> list[MoveRecord]:
        """Return the room changes of correction `seq`, in the order in which it listed them."""
        first = bisect_left(self.moves, seq, key=itemgetter(0))
        return self.moves[first : bisect_right(self.moves, seq, key=itemgetter(0))]

    def attribution(self, seq: int) -> Attribution | None:
        """Return who caused event `seq` and the import that it belongs to, or None if only its actor was logged."""
        index = bisect_right(self._attributed_seqs, seq) - 1
        if index < 0 or self._attributed_seqs[index] != seq:
            return None
        return self.attributions.values[self._attribution_numbers[index]]

    def moment(self, seq: int) -> Moment:
        """Return the primary's local time at event `seq` or, if the event does not record it, its log time."""
        index = bisect_right(self._moment_seqs, seq) - 1
        if index < 0 or self._moment_seqs[index] != seq:
            logged_zone = self.directory.time_zone_at(seq)
            return Moment.of(log_time_in(ZoneInfo(logged_zone) if logged_zone else self.zone, self.ts_us(seq)))
        return Moment(date.fromordinal(self._moment_days[index]), self._moment_minutes[index])

    def closing_moment(self, term: TermRoomHistory, seq: int) -> Moment | None:
        """Return when a term was closed, or None if it was still open after event `seq`."""
        return None if term.closed_seq is None or seq < term.closed_seq else self.moment(term.closed_seq)

    def person(self, seq: int) -> str | None:
        """Return the name of the person or token that caused an event, if it was recorded."""
        attribution = self.attribution(seq)
        return attribution.name or None if attribution else None

    @property
    def people(self) -> set[str]:
        return {attribution.name for attribution in self.attributions.values if attribution.name}

    def is_undone(self, row: int, seq: int | None = None) -> bool:
        """Return whether an undo had withdrawn a request, or the undo of an import dismissed it, by event `seq`."""
        seq = self.seq if seq is None else seq
        if (release := self.dated_release_at(row, seq)) is not None and release.is_undo:
            return True
        attribution = self.attribution(self.dismissal_seq_at(row, seq) or self.ending_seq_at(row, seq))
        return attribution is not None and bool(attribution.undone_import_id)

    def attributed_events(self) -> Iterator[tuple[int, Attribution]]:
        """Yield the sequence number and attribution of each event that has one, oldest first."""
        attributions = map(self.attributions.values.__getitem__, self._attribution_numbers)
        return zip(self._attributed_seqs, attributions, strict=True)

    def undone_import_ids(self) -> set[str]:
        """Return the ids of the imports whose undo has begun."""
        return {attribution.undone_import_id for attribution in self.attributions.values} - {""}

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
        decided_seq = self.decided[row]
        hold_us = self.parameters_of(row).hold_ms * 1_000
        extension_us = self._total_extension_us(self.answered[row] or self.seq) - self._total_extension_us(decided_seq)
        return self.ts_us(decided_seq) + hold_us + extension_us

    def _total_extension_us(self, seq: int) -> int:
        """Return the total time in µs by which server outages had postponed proposal deadlines as of event `seq`."""
        return self._deadline_extensions[bisect_right(self._deadline_extensions, seq, key=itemgetter(0)) - 1][1]
