"""Record types of the request history: requests, terms, and the assignments of each room.

Values that many requests share are interned.
"""

from array import array
from bisect import bisect_right
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping
from functools import lru_cache
from operator import itemgetter
from typing import Any, NamedTuple

from es.codec import Plain
from projections.rooms.directory.format_levels import SEVENTH_LEVEL
from projections.rooms.domain.catalog import Catalog, positions_in
from projections.rooms.domain.event_declarations import stored_fields
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.periods import ALWAYS, NEVER, Times
from projections.rooms.domain.placements import Placements
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar, requested_times
from projections.rooms.events import Corrected, Released


class Requester(NamedTuple):
    """The program that made a request. `program` is the name used in the request."""

    faculty_id: int
    program_id: int
    program: str


class RequestParameters(NamedTuple):
    """The details of a request, and the policy that decided it.

    `fit` holds the requirements for each room. `hold_ms` is 0 for a denial.
    """

    term: str
    classrooms: int
    labs: int
    partial: bool
    policy: int
    hold_ms: int
    fit: Requirements | None

    def to_plain(self) -> Plain:
        return self if self.fit is None else (*self[:-1], self.fit.to_padded())

    @classmethod
    def from_plain(cls, *fields: Any) -> RequestParameters:
        """Build an instance from the plain fields stored in a snapshot."""
        *other_fields, requirements = fields
        return cls._make((*other_fields, requirements and Requirements.from_stored(requirements)))


class NonRequestEvent(NamedTuple):
    """An event that does not concern a single request.

    `body` holds the event's fields except room lists. It is empty for events of other applications.
    """

    type: str
    actor: str
    body: tuple[tuple[str, Any], ...] = ()


class ReleaseRecord(NamedTuple):
    """The actor that released a request's rooms, and the reason."""

    actor: str
    reason: str


class Reinstatement(NamedTuple):
    """Event `seq` reversed the release `released_seq`. The last two fields describe that release."""

    seq: int
    actor: str
    reason: str
    released_seq: int
    release: ReleaseRecord
    dated_release: Released | None

    def to_plain(self) -> Plain:
        return (*self[:-1], self.dated_release and stored_fields(self.dated_release))

    @classmethod
    def from_plain(cls, plain: Any) -> Reinstatement:
        seq, actor, reason, released_seq, release, dated_release = plain
        released = Released(*dated_release) if dated_release else None
        return cls(seq, actor, reason, released_seq, ReleaseRecord(*release), released)


class OccupiedRoom(NamedTuple):
    """An occupied room's catalog position, and the occupying request's index (`row`) in `RequestHistory`.

    `waits` is true for a pending proposal, and `mobile` for a classroom that serves as a lab.
    """

    position: int
    row: int
    waits: bool
    mobile: bool


class MoveRecord(NamedTuple):
    """A correction that moved a request from `room` to `to` (catalog positions), or released `room` if `to` is None.

    `room` is None if the request had no room. The move may apply to only some meetings; see `AllocationVersion`.
    """

    seq: int
    row: int
    room: int | None
    to: int | None


class AllocationVersion(NamedTuple):
    """The parameters (an index in `RequestHistory.wishes`) and placements of a request from event `seq` on."""

    seq: int
    wish: int
    placements: Placements


class ClosureChange(NamedTuple):
    """An event that closed or reopened a single room during `scope`, after which the room is closed at `times`.

    `room` is a position in the catalog of that time; see `TermRoomHistory.latest_id`.
    """

    seq: int
    room: int
    times: Times
    scope: Times
    closes: bool


class ClosureLink(NamedTuple):
    """Event `seq` lifted or restored the closure `closure_seq` of a single room at `times`."""

    seq: int
    room: int
    closure_seq: int
    times: Times
    restores: bool


class InternedValues[Value: Hashable]:
    """A table that stores each distinct value once and identifies it by its index."""

    def __init__(self) -> None:
        self.values: list[Value] = []
        self._index_by_value: dict[Value, int] = {}

    def intern(self, value: Value) -> int:
        """Return the index of a value in `values`, adding the value if it is new."""
        number = self._index_by_value.setdefault(value, len(self.values))
        if number == len(self.values):
            self.values.append(value)
        return number

    def intern_fields(self, make: Callable[..., Value], fields: Any) -> int:
        """Return the index in `values` of the named tuple `make(*fields)`, creating it only if it is new."""
        number = self._index_by_value.get(fields)
        return self.intern(make(*fields)) if number is None else number

    def restore(self, values: Iterable[Value]) -> None:
        """Replace the table's content with values from a snapshot."""
        self.values = list(values)
        self._index_by_value = {value: number for number, value in enumerate(self.values)}


class RoomReassignment(NamedTuple):
    """A correction that gave a room to a request or took it away.

    `mark` is twice the request's index in `RequestHistory`, plus one if the room is a classroom used as a lab.
    """

    seq: int
    mark: int
    is_given: bool


class TermRoomHistory:
    """The history of a term's rooms, which are identified by their position in the catalog.

    `opened_seq` and `closed_seq` are event numbers; `closed_seq` is None while the term is open.

    given    for each position, the requests that the room was proposed to, in order. Each is encoded as a "mark": twice
             the request's row, plus one if the room serves as a mobile lab
    moved    for each position, the corrections that affected the room, in order
    shared   the positions of rooms that were ever allocated by the hour
    former   the positions that rooms had when they were renamed, by former name
    vacated  the event and position of each single room that was emptied for a closure, possibly another term's
    refills  the events that moved displaced sections back after another event had reopened their rooms

    A term without requests or closed rooms takes a new list in that list's order. The positions in `closure_changes`
    and `former` may therefore belong to other rooms by now. Resolve them with `latest_id` and `position_of`.
    """

    __slots__ = (
        "_calendars", "_catalogs", "_closed_mask_history", "_rename_seqs", "_stored_rename_seqs", "closed_seq",
        "closure_changes", "closure_links", "former", "given", "moved", "name", "opened_seq", "refills", "shared",
        "vacated",
    )  # fmt: skip

    def __init__(self, name: str, catalog: Catalog, opened_seq: int) -> None:
        self.name = name
        self._catalogs = [(opened_seq, catalog)]
        self.opened_seq = opened_seq
        self.closed_seq: int | None = None
        self.given: dict[int, array[int]] = {}
        self.moved: dict[int, list[RoomReassignment]] = {}
        self.shared: set[int] = set()
        self.former: dict[str, int] = {}
        self._rename_seqs: list[int] = []
        """The catalog changes that renamed rooms. They keep all positions."""
        self._stored_rename_seqs: list[int] = []
        """The renames that a snapshot stores, because `restore_renames` could mistake them for another order."""
        self._closed_mask_history = [(opened_seq, 0)]
        self.closure_changes: list[ClosureChange] = []
        self.closure_links: list[ClosureLink] = []
        self.vacated: list[tuple[int, int]] = []
        self.refills: list[int] = []
        self._calendars: list[tuple[int, TermCalendar]] = []

    def to_plain(self) -> Plain:
        """Return the term as plain data for `from_plain`. Catalogs are referenced by id."""
        links = tuple(
            (link.seq, link.room, link.closure_seq, link.times.spans, link.restores) for link in self.closure_links
        )
        link_fields = links, tuple(self.vacated), tuple(self.refills)
        return (
            self.name,
            self.opened_seq,
            self.closed_seq,
            tuple(self.former.items()),
            tuple(sorted(self.shared)),
            tuple((seq, catalog.catalog_id) for seq, catalog in self._catalogs),
            tuple(
                (seq, closed_mask.to_bytes((closed_mask.bit_length() + 7) // 8, "big"))
                for seq, closed_mask in self._closed_mask_history
            ),
            tuple((position, marks.tobytes()) for position, marks in self.given.items()),
            tuple((position, tuple(reassignments)) for position, reassignments in self.moved.items()),
            tuple(
                (change.seq, change.room, change.times.spans, change.scope.spans, change.closes)
                for change in self.closure_changes
            ),
            tuple((seq, calendar.to_plain()) for seq, calendar in self._calendars),
            *self._stored_rename_seqs,
            *([link_fields] if any(link_fields) else ()),  # older logs keep their digests
        )

    @classmethod
    def from_plain(cls, plain: Any, catalogs: Mapping[str, Catalog]) -> TermRoomHistory:
        """Rebuild a term from the output of `to_plain`. `catalogs` maps catalog ids to catalogs."""
        (
            name,
            opened_seq,
            closed_seq,
            former_names,
            shared_positions,
            catalog_ids,
            closings,
            proposal_marks,
            saved_reassignments,
            closures,
            calendars,
            *stored_rename_seqs,
        ) = plain
        has_links = stored_rename_seqs and not isinstance(stored_rename_seqs[-1], int)
        links, vacated, refills = stored_rename_seqs.pop() if has_links else ((), (), ())
        term = cls(name, catalogs[catalog_ids[0][1]], opened_seq)
        term.closed_seq = closed_seq
        term.former = dict(former_names)
        term._stored_rename_seqs = stored_rename_seqs
        term.shared = set(shared_positions)
        term._catalogs = [(seq, catalogs[catalog_id]) for seq, catalog_id in catalog_ids]
        term._closed_mask_history = [(seq, int.from_bytes(closed_mask, "big")) for seq, closed_mask in closings]
        term.given = {position: array("I", marks) for position, marks in proposal_marks}
        term.moved = {
            position: [RoomReassignment(*fields) for fields in reassignments]
            for position, reassignments in saved_reassignments
        }
        term.closure_changes = [
            ClosureChange(seq, room, Times(times), Times(scope), is_closing)
            for seq, room, times, scope, is_closing in closures
        ]
        term.closure_links = [
            ClosureLink(seq, room, closure_seq, Times(times), restores)
            for seq, room, closure_seq, times, restores in links
        ]
        term.vacated = [(seq, room) for seq, room in vacated]
        term.refills = list(refills)
        term._calendars = [(seq, TermCalendar.from_plain(*calendar)) for seq, calendar in calendars]
        return term

    def restore_renames(self, first_request_seq: int | None) -> None:
        """Find the catalog changes that renamed rooms. In an unused term, other ids mean another order instead."""
        for seq in self.catalog_change_seqs:
            has_requests = first_request_seq is not None and first_request_seq < seq
            if has_requests or self.closures_at(seq - 1) or seq in self._stored_rename_seqs:
                self._record_renames(seq)

    def renames_at(self, seq: int) -> Mapping[str, str]:
        """Return the new names, by old name, of the rooms that event `seq` renamed."""
        if seq not in self._rename_seqs:
            return {}
        old = self.catalog_at(seq - 1)
        # A removed room that had the new name takes the old one in exchange, which is not a rename.
        removed_ids = {old.ids[position] for position in old.missing}
        new_ids = _new_ids(old, self.catalog_at(seq))
        return {old_id: new_id for old_id, new_id in new_ids.items() if old_id not in removed_ids}

    def _record_renames(self, seq: int) -> None:
        if _new_ids(self.catalog_at(seq - 1), self.catalog_at(seq)):
            self._rename_seqs.append(seq)

    def used_positions(self, row_count: int | None = None) -> list[int]:
        """Return the positions of the rooms that any request has had.

        With `row_count`, later requests are ignored, so that they do not change the order in a view of the past.
        """
        given = [room for room, marks in self.given.items() if row_count is None or marks[0] < 2 * row_count]
        return [*given, *sorted(self.moved.keys() - set(given))]

    def calendar_at(self, seq: int) -> TermCalendar | None:
        """Return the term's dates after event `seq`, or None if it had none."""
        return next((calendar for since_seq, calendar in reversed(self._calendars) if since_seq <= seq), None)

    def set_calendar(self, seq: int, calendar: TermCalendar) -> None:
        self._calendars.append((seq, calendar))

    def closures_at(self, seq: int) -> dict[int, Times]:
        """Return the times at which each closed single room was closed after event `seq`, by position."""
        latest_times = {change.room: change.times for change in self.closure_changes if change.seq <= seq}
        return {room: times for room, times in latest_times.items() if times}

    def change_closures(
        self, seq: int, closures: Mapping[int, Times], scopes: Mapping[int, Times], covered_rooms: int = 0
    ) -> None:
        """Record the new closures of single rooms after a correction that closed or reopened them at `scopes`.

        In the bit set `covered_rooms`, it records a closure within others.
        """
        old_closures = self.closures_at(seq)
        self.closure_changes += [
            ClosureChange(seq, room, times, scopes[room], closes=times.overlaps(scopes[room]))
            for room, times in closures.items()
            if times != old_closures.get(room, NEVER) or covered_rooms >> room & 1
        ]
        closed_mask = sum(1 << room for room, times in closures.items() if times == ALWAYS)
        self.close(seq, closed_mask, sum(1 << room for room in closures) ^ closed_mask)

    def link_closures(self, seq: int, correction: Corrected) -> None:
        self.vacated += [(seq, room) for room in correction.vacates]
        if correction.refills:
            self.refills.append(seq)
        for parts, restores in ((correction.lifts, False), (correction.restores, True)):
            for closure_seq, rooms, hours, weeks in parts:
                times = Times.during([(hours, weeks)])
                self.closure_links += [ClosureLink(seq, room, closure_seq, times, restores) for room in rooms]

    @property
    def closure_records(self) -> list[ClosureChange | ClosureLink]:
        return [*self.closure_changes, *self.closure_links]

    def changes_closures(self, seq: int) -> bool:
        """Return whether event `seq` recorded, lifted or restored a closure."""
        return any(each.seq == seq for each in self.closure_records)

    @property
    def catalog(self) -> Catalog:
        """The newest catalog. It contains every room that a request has had, at the same position."""
        return self._catalogs[-1][1]

    @property
    def last_seq(self) -> int | None:
        """The sequence number of the last event before the term was closed; None while it is open."""
        return None if self.closed_seq is None else self.closed_seq - 1

    @property
    def catalog_change_seqs(self) -> list[int]:
        """The sequence numbers of the events that replaced the term's catalog."""
        return [seq for seq, _ in self._catalogs[1:]]

    @property
    def date_change_seqs(self) -> list[int]:
        """The sequence numbers of the events that set the term's dates."""
        return [seq for seq, _ in self._calendars]

    def position_of(self, room: str) -> int | None:
        """Return the catalog position of the room with this current or former name, or None if there is none."""
        ids = self.catalog.ids
        name = room if room in ids else self.find_latest_id(room)
        return ids.index(name) if name in ids else None

    def latest_id(self, position: int, seq: int) -> str:
        """Return the latest name of the room that had a position after event `seq`. It may no longer be listed."""
        name = self.catalog_at(seq).ids[position]
        for rename_seq in self._rename_seqs:
            if rename_seq > seq:
                name = _new_ids(self.catalog_at(rename_seq - 1), self.catalog_at(rename_seq)).get(name, name)
        return name

    def find_latest_id(self, room: str) -> str | None:
        """Return the latest name of a room in any of the term's catalogs, or None if none has a room of this name."""
        listing = self._find_last_listing(room)
        return None if listing is None else self.latest_id(*listing)

    def latest_part_ids(self, position: int, seq: int) -> set[str]:
        """Like `latest_id`, for the parts of a joined room. A single room is its own part."""
        return {self.latest_id(part, seq) for part in positions_in(self.catalog_at(seq).bits[position])}

    def find_latest_part_ids(self, room: str) -> set[str]:
        """Like `find_latest_id`, for the parts of a room. An unknown room has none."""
        listing = self._find_last_listing(room)
        return set() if listing is None else self.latest_part_ids(*listing)

    def _find_last_listing(self, room: str) -> tuple[int, int] | None:
        """Return a room's position in the last catalog that has this name, and the event that adopted that catalog."""
        for seq, catalog in reversed(self._catalogs):
            if room in catalog.ids:
                return catalog.ids.index(room), seq
        return None

    def catalog_at(self, seq: int) -> Catalog:
        """Return the catalog in effect after event `seq`, or the first catalog if the term was not yet open."""
        return self._catalogs[max(bisect_right(self._catalogs, seq, key=itemgetter(0)) - 1, 0)][1]

    def replace_catalog(self, seq: int, catalog: Catalog, renamed: Iterable[int] = (), format_level: int = 0) -> None:
        """Replace the catalog at event `seq`. `renamed` holds the positions of renamed rooms.

        A closed room that the new catalog does not offer no longer counts as closed.
        """
        former_positions = {self.catalog.ids[position]: position for position in renamed}
        self.former |= former_positions
        self._catalogs.append((seq, catalog))
        if former_positions:
            self._record_renames(seq)
            # Lower levels record no rename in an unused term, and their snapshots must keep their digests.
            if format_level >= SEVENTH_LEVEL and not self.given:
                self._stored_rename_seqs.append(seq)
        removed_rooms = [room for room in self.closures_at(seq) if not catalog.every >> room & 1]
        self.change_closures(seq, dict.fromkeys(removed_rooms, NEVER), dict.fromkeys(removed_rooms, ALWAYS))

    def closed_rooms_at(self, seq: int) -> int:
        """Return the bit set of the rooms that were closed for the whole term as of event `seq`."""
        return self._closed_mask_history[max(bisect_right(self._closed_mask_history, seq, key=itemgetter(0)) - 1, 0)][1]

    def closed_rooms_during(self, seq: int, hours: Hours) -> int:
        """Return the bit set of the rooms whose closure kept a request for `hours` from getting them after `seq`."""
        closures = self.closures_at(seq)
        wanted_times = requested_times(self.calendar_at(seq), hours)
        blocked_rooms = sum(1 << room for room, times in closures.items() if not hours or times.overlaps(wanted_times))
        return blocked_rooms | self.closed_rooms_at(seq)

    def closed_since(self, position: int) -> int | None:
        """Return the sequence number of the event that closed a room, or None if the room is not closed now."""
        since_seq = None
        for seq, closed_mask in self._closed_mask_history:
            since_seq = (since_seq or seq) if closed_mask >> position & 1 else None
        return since_seq

    def close(self, seq: int, closed: int, reopened: int) -> None:
        """Close and reopen rooms, given as bit sets, at event `seq`."""
        self._closed_mask_history.append((seq, (self._closed_mask_history[-1][1] | closed) & ~reopened))

    def reassignment_marks(self, position: int) -> Iterator[tuple[int, int]]:
        """Yield (sequence number, mark) for each correction that moved a request into the room at `position`.

        A mark is twice the request's index in `RequestHistory`, plus one if the room is a classroom used as a lab.
        """
        return ((seq, mark) for seq, mark, is_given in self.moved.get(position, ()) if is_given)


@lru_cache(maxsize=256)  # every closure change of a term asks again
def _new_ids(old: Catalog, new: Catalog) -> dict[str, str]:
    """Return the new ids of the renamed rooms by old id, for two catalogs with the same positions."""
    return {old_id: new_id for old_id, new_id in zip(old.ids, new.ids, strict=False) if old_id != new_id}
