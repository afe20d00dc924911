"""Query the state and occupants of a term's rooms as of any event."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence, Set
from datetime import date
from functools import lru_cache
from typing import Final, NamedTuple

from projections.rooms.domain.catalog import CLASSROOM, KINDS, Catalog, Room, positions_in
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.meeting_times import Hours, has_weeks_per_meeting, weeks_in
from projections.rooms.domain.name_matching import name_sort_key
from projections.rooms.domain.periods import ALWAYS, Times
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.term_calendar import requested_times
from projections.rooms.history.records import OccupiedRoom, TermRoomHistory
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.room_changes import RoomChanges
from projections.rooms.queries.room_lookup import find_room
from projections.rooms.queries.room_uses import occupant_times, occupants, past_uses, uses_in_other_terms
from projections.rooms.queries.upcoming import searched_hours, today_if_running, upcoming_times

FREE: Final = "free"
HELD: Final = "held"
TAKEN: Final = "taken"
SHARED: Final = "shared"
CLOSED: Final = "closed"
"""Room states.

free     available for requests
held     held for a pending proposal
taken    allocated for the whole week
shared   allocated, held or closed for some hours or dates, in this term or one that overlaps it
closed   closed by an operator, or part of a closed term
"""

STATES: Final = (FREE, HELD, TAKEN, SHARED, CLOSED)
_CACHED_MAX: Final = 8


class RoomState(NamedTuple):
    """A room and its state.

    `request` is the number of the occupying request (see `RequestQuery.lifecycle_of`); None for a free, shared or
    closed room. `mobile` is true for a classroom that serves as a lab.
    """

    room: Room
    state: str
    request: int | None = None
    mobile: bool = False


@lru_cache(maxsize=_CACHED_MAX)
def _all_rooms_in_state(catalog: Catalog, state: str) -> Mapping[str, RoomState]:
    """Return every single room in one state, by id, in natural order of building and id."""
    rooms = sorted(catalog.single_rooms, key=lambda room: (name_sort_key(room.building), name_sort_key(room.id)))
    return {room.id: RoomState(room, state) for room in rooms}


def _closed_rooms(term: TermRoomHistory, seq: int, hours: Hours, today: date | None) -> Iterator[tuple[int, str]]:
    """Yield the position of each room that a closure affects, and its state unless it is occupied."""
    if hours:
        yield from ((position, CLOSED) for position in positions_in(term.closed_rooms_during(seq, hours)))
        return
    for position, times in term.closures_at(seq).items():
        if dated_times := upcoming_times(DatedTimes(times, (), term.calendar_at(seq)), ANY, today):
            yield position, CLOSED if dated_times.stored == ALWAYS else SHARED


class RoomAssignment(NamedTuple):
    """An entry in a room's history: a request that the room was proposed to, whether or not it accepted."""

    term: str
    request: int
    mobile: bool


class RoomOccupant(NamedTuple):
    """A request that occupies a room during `hours` (empty: all week). `waits` is true for a pending proposal."""

    hours: Hours
    request: int
    waits: bool


class TermSpan(NamedTuple):
    """A term's catalog and the events that opened and closed it. `closed_seq` is None while it is open."""

    name: str
    catalog: Catalog
    opened_seq: int
    closed_seq: int | None


class RoomCounts(NamedTuple):
    """The number of classrooms or labs in each state. `mobile` counts the held and taken classrooms used as labs."""

    free: int
    held: int
    taken: int
    closed: int
    mobile: int
    shared: int = 0


class RoomStatusQuery:
    """Room status queries on a `RequestHistory`. Methods report the state after event `seq`, by default the newest.

    With `today`, they describe a running term from that day on (see `queries.upcoming`).
    """

    def __init__(self, chronicle: RequestHistory) -> None:
        self._history = chronicle
        self._cached_rooms = lru_cache(_CACHED_MAX)(self._compute_rooms)
        self.changes = RoomChanges(chronicle)
        self._last_computation: tuple[tuple[str, Hours, date | None, bool], int, Mapping[str, RoomState]] | None = None
        """The arguments, the event and the rooms of the last computation, which the next one can update."""

    def terms(self) -> Sequence[TermSpan]:
        """Return all terms, including closed ones, in opening order."""
        return [
            TermSpan(term.name, term.catalog, term.opened_seq, term.closed_seq) for term in self._history.terms.values()
        ]

    def rooms(
        self,
        term: str,
        seq: int | None = None,
        hours: Hours = (),
        today: date | None = None,
        *,
        with_past: bool = False,
    ) -> Sequence[RoomState]:
        """Return the state of each individual room of a term, in natural order of building and id.

        The result is empty before the term was opened. Occupying a joined room occupies its parts. With `hours`, no
        room is SHARED: a room is taken or held if it is occupied at any of those hours, and otherwise closed if it is
        closed at any of them. The occupant may then belong to an overlapping term. The past meetings of released
        requests count with `with_past`, or if `hours` names weeks or dates. Raise KeyError for an unknown term.
        """
        # The state after an event never changes, but an event beyond the newest may still arrive.
        seq = self._history.seq if seq is None else min(seq, self._history.seq)
        calendar = self._history.terms[term].calendar_at(seq)
        if hours:
            return list(
                self._cached_rooms(
                    term, seq, searched_hours(hours, calendar, today), None, with_past or bool(weeks_in(hours))
                )
            )
        return list(self._cached_rooms(term, seq, hours, today_if_running(calendar, today), with_past))

    def _compute_rooms(
        self, term: str, seq: int, hours: Hours, today: date | None, with_past: bool
    ) -> Sequence[RoomState]:
        term_history = self._history.terms[term]
        if seq < term_history.opened_seq:
            return []
        catalog = term_history.catalog_at(seq)
        if term_history.closed_seq is not None and seq >= term_history.closed_seq:
            return list(_all_rooms_in_state(catalog, CLOSED).values())
        rooms = dict(_all_rooms_in_state(catalog, FREE))
        for position, state in _closed_rooms(term_history, seq, hours, today):
            rooms[catalog.ids[position]] = RoomState(catalog.rooms[position], state)
        changed_rooms = None
        if self._last_computation is not None and self._last_computation[0] == (term, hours, today, with_past):
            _, latest_seq, latest_rooms = self._last_computation
            if (changed_rooms := self.changes.changed_since(min(seq, latest_seq), term)) is not None:
                rooms = {**latest_rooms, **{room: rooms[room] for room in changed_rooms}}
        rooms.update(self._occupied_rooms(term_history, seq, hours, changed_rooms, today))
        for state_elsewhere in self._other_term_and_past_uses(term_history, seq, hours, today, with_past):
            if rooms[state_elsewhere.room.id].state == FREE:
                rooms[state_elsewhere.room.id] = state_elsewhere
        self._last_computation = (term, hours, today, with_past), seq, rooms
        return list(rooms.values())

    def _other_term_and_past_uses(
        self, term: TermRoomHistory, seq: int, hours: Hours, today: date | None, with_past: bool
    ) -> Iterator[RoomState]:
        """Yield the state of each room that another term uses, or with `with_past` that a released request used."""
        history = self._history
        catalog = term.catalog_at(seq)
        calendar = term.calendar_at(seq)
        if calendar is None:
            return
        searched_times = requested_times(calendar, searched_hours(hours, calendar, today))
        earlier_uses = past_uses(history, term, seq) if with_past else []
        for _, holder, rooms, times in (*earlier_uses, *uses_in_other_terms(history, term, seq)):
            for position in positions_in(rooms & catalog.every) if times.overlaps(searched_times) else ():
                room = catalog.rooms[position]
                if hours and holder is not None:
                    yield self._occupied_state(room, holder)
                else:
                    yield RoomState(room, CLOSED if hours else SHARED)

    def _occupied_rooms(
        self, term: TermRoomHistory, seq: int, hours: Hours, room_ids: Set[str] | None, today: date | None
    ) -> Iterator[tuple[str, RoomState]]:
        """Yield the id and state of each occupied room, or of those in `room_ids`."""
        history = self._history
        catalog = term.catalog_at(seq)
        shared_states = _all_rooms_in_state(catalog, SHARED)
        find_conflicts = history.conflict_finder(term, seq, hours)
        calendar = term.calendar_at(seq)
        for position in (position for position in history.used_positions(term, seq) if position < len(catalog.rooms)):
            assigned_room = catalog.rooms[position]
            rooms = assigned_room.parts or (assigned_room.id,)
            if room_ids is not None and room_ids.isdisjoint(rooms):
                continue
            # The newest conflicting occupant determines the state.
            for holder in find_conflicts(position):
                if hours:
                    is_shared = False
                    break
                if dated_times := occupant_times(history, holder, seq, calendar, today):
                    is_shared = bool(dated_times.hours) or dated_times.stored != ALWAYS
                    break
            else:
                continue
            for room in (room for room in rooms if room_ids is None or room in room_ids):
                yield room, shared_states[room] if is_shared else self._occupied_state(shared_states[room].room, holder)

    def _occupied_state(self, room: Room, holder: OccupiedRoom) -> RoomState:
        return RoomState(room, HELD if holder.waits else TAKEN, self._history.booking(holder.row).number, holder.mobile)

    def occupants_by_room(
        self, term: str, seq: int | None = None, rooms: Collection[str] | None = None, today: date | None = None
    ) -> Mapping[str, Sequence[RoomOccupant]]:
        """Return the occupants of each occupied room, or of those among `rooms`, ordered by meeting time.

        Occupying a joined (combined) room occupies its parts. A request that has a room for only some of its meetings
        may have several entries, with the weeks in which it does. Raise KeyError for an unknown term.
        """
        history, term_history = self._history, self._history.terms[term]
        occupants_by_room: defaultdict[str, list[RoomOccupant]] = defaultdict(list)
        seq = history.seq if seq is None else seq
        catalog = term_history.catalog_at(seq)
        for holder, dated_times in occupants(history, term_history, seq, rooms, today=today):
            assigned_room = catalog.rooms[holder.position]
            number = history.booking(holder.row).number
            is_plain = dated_times.stored == Times.of(dated_times.hours) and not has_weeks_per_meeting(
                dated_times.hours
            )
            for hours in [dated_times.hours] if is_plain else [period.times for period in dated_times.periods]:
                for room in assigned_room.parts or (assigned_room.id,):
                    occupants_by_room[room].append(RoomOccupant(hours, number, holder.waits))
        return {room: sorted(tenants) for room, tenants in occupants_by_room.items() if rooms is None or room in rooms}

    def timed_requests(self, term: str) -> Collection[int]:
        """Return the numbers of a term's confirmed requests with meeting times. Raise KeyError for an unknown term."""
        return {
            occupant.request
            for tenants in self.occupants_by_room(term).values()
            for occupant in tenants
            if occupant.hours and not occupant.waits
        }

    def counts(self, term: str, seq: int | None = None, today: date | None = None) -> Mapping[str, RoomCounts]:
        """Count a term's classrooms and labs by state, without joined rooms. Raise KeyError for an unknown term."""
        rooms = self.rooms(term, seq, today=today)
        states = Counter((state.room.kind, state.state) for state in rooms)
        mobile_count = sum(state.mobile for state in rooms)
        return {
            kind: RoomCounts(
                states[kind, FREE],
                states[kind, HELD],
                states[kind, TAKEN],
                states[kind, CLOSED],
                mobile_count if kind == CLASSROOM else 0,
                states[kind, SHARED],
            )
            for kind in KINDS
        }

    def closing_event(self, term: str, room: str) -> int | None:
        """Return the event that closed a room, or None if it is not closed. Raise KeyError for an unknown term."""
        term_history = self._history.terms[term]
        return (
            term_history.closed_since(term_history.catalog.ids.index(room))
            if room in term_history.catalog.ids
            else None
        )

    def history(self, room: str, named_in: str | None = None) -> Sequence[RoomAssignment]:
        """Return every request that was assigned this room, a part of it or a joined room containing it, in log order.

        The room may be named by a former name, or by its name in the term `named_in`.
        """
        history = self._history
        assignments = set[tuple[int, RoomAssignment]]()
        found = find_room(history, room, named_in)
        for term in history.terms.values():
            if found is None or (room_position := found.position_in(term)) is None:
                continue
            for position, bits in enumerate(term.catalog.bits):
                if bits & term.catalog.bits[room_position]:
                    for seq, holder in history.room_assignments(term, position):
                        number = history.booking(holder.row).number
                        assignments.add((seq, RoomAssignment(term.name, number, holder.mobile)))
        return [assignment for _, assignment in sorted(assignments)]
