"""Query confirmed allocations by term, each room's history, and the changes since an event (requirement A17)."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from itertools import pairwise
from operator import attrgetter
from typing import Any, Final, NamedTuple

from projections.rooms.domain.catalog import CLASSROOM, LAB
from projections.rooms.domain.dated_times import DatedTimes, RoomPlacement
from projections.rooms.domain.meeting_times import hour_texts, week_texts
from projections.rooms.domain.periods import NEVER, Times, union
from projections.rooms.domain.placements import Placements, selection_of
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.events import faculty_actor
from projections.rooms.history import store
from projections.rooms.history.records import MoveRecord, TermRoomHistory
from projections.rooms.history.store import RESULTS, RequestHistory
from projections.rooms.policies.base import RoomSelection
from projections.rooms.queries.people import person_of_event
from projections.rooms.queries.request_schedules import schedule_of
from projections.rooms.queries.upcoming import today_if_running, upcoming_times

CONFIRMED: Final = "confirmed"
RELEASED: Final = "released"
CLOSED: Final = "closed"
"""Allocation states: active, released or with all meetings cancelled, or ended by closing the term."""
MOVED: Final = "moved"
"""The state of a period in a room's history that ended when the allocation was moved to another room."""

ADDED: Final = "added"
RENAMED: Final = "renamed"
AMENDED: Final = "amended"
_NO_ROOMS: Final = RoomSelection((), (), ())


@dataclass(slots=True)
class Allocation:
    """The rooms allocated to a program, by room id. Times are log times in µs.

    classrooms, labs, mobile   disjoint lists of the rooms after corrections
    epoch, seq, hash           the confirmation's receipt; the hash is that of its batch, in hex
    ended, ended_by            None while the allocation is active
    reason                     the reason for a release, otherwise None
    program                    the registered name
    asked_as                   the name used in the request, or None if it is the same
    hours                      the meeting times; empty for the whole week
    weeks                      the weeks of the term; empty for all
    group                      the section, or None if the request named none
    corrected                  the time of the last correction, or None
    moved_from, moved_to       only in a room's history: the previous and next room of a moved allocation
    also                       the further names of cross-listed sections
    placements                 each room with its times, if it has any room for only some of its times; else empty
    request                    the request's number (see `RequestQuery.lifecycle_of`); 0 if read from an export
    requirements               the current requirements with their dates and details; None if read from an export
    person, ended_by_person    who requested it (in a room's history, who began the period) and who ended it, if logged
    """

    term: str
    faculty_id: int
    faculty: str
    program_id: int
    program: str
    transaction_id: str
    classrooms: list[str]
    labs: list[str]
    mobile: list[str]
    confirmed: int
    epoch: int
    seq: int
    hash: str
    state: str = CONFIRMED
    ended: int | None = None
    ended_by: str | None = None
    reason: str | None = None
    asked_as: str | None = None
    hours: Sequence[str] = ()
    group: str | None = None
    weeks: Sequence[str] = ()
    corrected: int | None = None
    moved_from: str | None = None
    moved_to: str | None = None
    also: Sequence[str] = ()
    placements: Sequence[RoomPlacement] = ()
    request: int = field(default=0, compare=False)
    requirements: Requirements | None = field(default=None, compare=False, repr=False)
    person: str | None = field(default=None, compare=False)
    ended_by_person: str | None = field(default=None, compare=False)

    def move(self, changes: Mapping[str, Mapping[str, Any]]) -> None:
        """Apply a room correction to this allocation, replacing or removing some of its rooms.

        `changes` maps an old room id to a dict with the new room's id (`to`) and kind (`to_kind`), both None if the
        room is removed. A classroom that replaces a lab is listed under `mobile`.
        """
        as_labs = [changes.get(room, {"to": room, "to_kind": LAB}) for room in self.labs]
        as_labs += [changes.get(room, {"to": room, "to_kind": CLASSROOM}) for room in self.mobile]
        classrooms = [changes[room]["to"] if room in changes else room for room in self.classrooms]
        self.classrooms = [room for room in classrooms if room is not None]
        self.labs = [change["to"] for change in as_labs if change["to_kind"] == LAB]
        self.mobile = [change["to"] for change in as_labs if change["to_kind"] == CLASSROOM]

    def rename(self, names: Mapping[str, str]) -> None:
        """Rename rooms, given a mapping from old to new names."""
        self.classrooms, self.labs, self.mobile = (
            [names.get(room, room) for room in rooms] for rooms in (self.classrooms, self.labs, self.mobile)
        )
        self.placements = tuple(
            RoomPlacement(names.get(room, room), dated_times) for room, dated_times in self.placements
        )

    def has_room(self, room: str) -> bool:
        """Return whether the allocation includes `room`."""
        return room in self.classrooms or room in self.labs or room in self.mobile


class TermSummary(NamedTuple):
    """A term and the totals of its allocations, without released ones.

    `opened` and `closed` are log times in µs. `classrooms` and `labs` count the allocated rooms, a joined room as its
    parts; `totals` counts all individual rooms of the term, in the order of `catalog.KINDS`.
    """

    opened: int
    closed: int | None
    closed_by: str | None
    allocations: int
    classrooms: int
    labs: int
    totals: tuple[int, int]


class AllocationChange(NamedTuple):
    """The difference in one allocation's rooms between two events.

    change          added or released (some or all rooms), moved, amended, renamed or closed (with its term)
    before, after   room ids, as the rooms were named at the time
    changed, ...    the log time in µs, sequence number, actor and reason of the last event that changed them
    since_seq       the last event after which it had the rooms `before`
    """

    allocation: Allocation
    change: str
    before: Sequence[str]
    after: Sequence[str]
    changed: int
    changed_seq: int
    changed_by: str | None
    change_reason: str | None
    since_seq: int = 0


class _AllocationVersion(NamedTuple):
    """The rooms that an allocation has from event `seq` until they next change."""

    seq: int
    rooms: RoomSelection
    placements: Placements = ()
    fit: Requirements | None = None
    """The placements and requirements are set only for allocations that were corrected."""

    @property
    def positions(self) -> tuple[int, ...]:
        return self.rooms.classrooms + self.rooms.labs + self.rooms.mobile

    @property
    def is_cancelled(self) -> bool:
        return self.fit is not None and self.fit.is_cancelled

    def times(self) -> Mapping[int, Times]:
        return {placement.room: placement.times for placement in self.placements}

    def covers(self, other: _AllocationVersion) -> bool:
        """Return whether this version has each room of `other` at all of its times there."""
        own_times = self.times()
        return not any(times - own_times.get(room, NEVER) for room, times in other.times().items())

    def names(self, term: TermRoomHistory) -> tuple[str, ...]:
        return term.catalog_at(self.seq).names(self.positions)

    def overlapping(self, term: TermRoomHistory, room: int) -> set[int]:
        """Return the catalog positions of this version's rooms that are `room` or share physical space with it."""
        bits, room_mask = term.catalog_at(self.seq).bits, term.catalog.bits[room]
        return {position for position in self.positions if position == room or bits[position] & room_mask}


class AllocationHistory:
    """Query the allocations in a request history. Create a new query after more events have been applied.

    With `today`, the allocations of running terms are described from that day on (see `queries.upcoming`).
    """

    def __init__(self, past: RequestHistory, today: date | None = None) -> None:
        self._history, self._today = past, today
        self._moves: defaultdict[int, list[MoveRecord]] = defaultdict(list)
        for move in past.moves:
            self._moves[move.row].append(move)

    def all(self) -> Iterator[Allocation]:
        """Yield all allocations, term by term, in the order in which they were confirmed."""
        for term_name in self._history.terms:
            yield from self.allocations_in(term_name)

    def allocations_in(self, term: str, room: str | None = None) -> Iterator[Allocation]:
        """Yield a term's allocations in the order in which they were confirmed, each with its latest rooms.

        With `room`, yield only those whose latest rooms include it, a part of it, or a joined room that contains it.
        """
        rows = self._confirmed_rows(term)
        if room is not None:
            term_history = self._history.terms[term]
            if (position := term_history.position_of(room)) is None:
                return iter(())
            rows = [row for row in rows if self._current_version(row).overlapping(term_history, position)]
        return map(self._build_allocation, rows)

    def room_history(self, term: str, room: str) -> Sequence[Allocation]:
        """Return one entry for each period in which an allocation had a room, in the order in which they began.

        `confirmed`, `epoch`, `seq` and `hash` identify the event that began the period. For an allocation that was
        corrected, the entry lists only the requested room, because its other rooms may have been held for different
        periods. Periods in a part of the room, or in a joined room that contains it, are included.
        """
        term_history = self._history.terms[term]
        if (position := term_history.position_of(room)) is None:
            return []
        periods: list[Allocation] = []
        for row in self._confirmed_rows(term):
            versions_of_rooms = self._room_versions(row)
            if len(versions_of_rooms) == 1:
                periods += (
                    [self._build_allocation(row)] if versions_of_rooms[0].overlapping(term_history, position) else []
                )
                continue
            start_versions: dict[int, _AllocationVersion] = {}
            once_upcoming: set[int] = set()
            for version in versions_of_rooms:
                # A move from today ends the period, although the past meetings keep the room.
                upcoming = set(self._without_past_rooms(row, version, self._today).positions)
                once_upcoming |= upcoming
                held_positions = version.overlapping(term_history, position) - (once_upcoming - upcoming)
                periods += [
                    self._build_room_history_entry(row, held_position, start_versions.pop(held_position), version.seq)
                    for held_position in sorted(start_versions.keys() - held_positions)
                ]
                start_versions = dict.fromkeys(sorted(held_positions), version) | start_versions
            periods += [
                self._build_room_history_entry(row, held_position, start, None)
                for held_position, start in start_versions.items()
            ]
        return sorted(periods, key=attrgetter("seq"))

    def changes(
        self, term: str, since_seq: int, room: str | None = None, *, every_step: bool = False
    ) -> Sequence[AllocationChange]:
        """Return the net change of each allocation of a term after the event `since_seq`, in the order of events.

        With `every_step`, return each change separately, including those that were undone later. With `room`, return
        only changes that affect that room.
        """
        term_history = self._history.terms[term]
        position = None if room is None else term_history.position_of(room)
        if room is not None and position is None:
            return []
        changes = []
        for row in self._confirmed_rows(term):
            timeline = self._versions_with_renames(row, term_history)
            later_versions = timeline[sum(version.seq <= since_seq for version in timeline) - 1 :]
            steps = [step for step in pairwise(later_versions) if _versions_differ(*step, term_history, position)]
            if every_step:
                changes += [self._net_change(row, term_history, [step]) for step in steps]
            elif _versions_differ(later_versions[0], later_versions[-1], term_history, position):
                changes.append(self._net_change(row, term_history, steps))
        return sorted(changes, key=attrgetter("changed_seq"))

    def rooms_in_use(self, term: str) -> tuple[int, int]:
        """Count a term's classrooms and labs that have an allocation.

        Unlike `term_summaries`, a shared room counts once.
        """
        catalog, selections = self._history.terms[term].catalog, self._allocated_rooms(term)

        def count_single_rooms(positions: set[int]) -> int:
            rooms = [catalog.rooms[position] for position in positions]
            return len({part for room in rooms for part in room.parts or (room.id,)})

        return (
            count_single_rooms({position for rooms in selections for position in rooms.classrooms + rooms.mobile}),
            count_single_rooms({position for rooms in selections for position in rooms.labs}),
        )

    def _allocated_rooms(self, term: str) -> list[RoomSelection]:
        rows = (row for row in self._confirmed_rows(term) if self._history.result_of(row) != store.RELEASED)
        return [self._current_version(row).rooms for row in rows]

    def term_summaries(self) -> Mapping[str, TermSummary]:
        """Return the totals of all terms by name, in the order in which they were opened."""
        history = self._history
        totals = {}
        for term_name, term in history.terms.items():
            catalog, closed_seq = term.catalog, term.closed_seq
            selections = self._allocated_rooms(term_name)
            totals[term_name] = TermSummary(
                opened=history.ts_us(term.opened_seq),
                closed=None if closed_seq is None else history.ts_us(closed_seq),
                closed_by=None if closed_seq is None else self._actor_and_reason(closed_seq)[0],
                allocations=len(selections),
                classrooms=sum(catalog.count_single_rooms(rooms.classrooms + rooms.mobile) for rooms in selections),
                labs=sum(catalog.count_single_rooms(rooms.labs) for rooms in selections),
                totals=(catalog.total - catalog.labs_total, catalog.labs_total),
            )
        return totals

    def _confirmed_rows(self, term: str) -> Sequence[int]:
        """Return the row indexes of a term's requests that were ever confirmed, in order of confirmation."""
        history, rows = self._history, []
        confirmed_code, released_code, closed_code = map(RESULTS.index, (store.CONFIRMED, store.RELEASED, store.CLOSED))
        for row in history.rows_of_term(term):
            result = history.result[row]
            was_confirmed_until_closing = result == closed_code and history.answered[row] != history.ended[row]
            if result in (confirmed_code, released_code) or was_confirmed_until_closing:
                rows.append(row)
        return sorted(rows, key=history.answered.__getitem__)

    def _room_versions(self, row: int) -> Sequence[_AllocationVersion]:
        """Return an allocation's rooms at its confirmation and after each correction, reversed release and reversal."""
        history, versions = self._history, self._history.versions.get(row, ())
        original = versions[0].placements if versions else ()
        original_requirements = history.parameters_at(row, 0).fit if versions else None
        versions_of_rooms = [
            _AllocationVersion(history.answered[row], history.proposed_rooms(row), original, original_requirements)
        ]
        for seq, _, placements in versions[1:]:
            catalog = history.terms[history.term_of(row)].catalog_at(seq)
            rooms = RoomSelection(*selection_of(catalog, placements))
            versions_of_rooms.append(_AllocationVersion(seq, rooms, placements, history.parameters_at(row, seq).fit))
        for reinstatement in history.reinstatements.get(row, ()):
            index = sum(version.seq < reinstatement.seq for version in versions_of_rooms)
            reinstated = versions_of_rooms[index - 1]._replace(seq=reinstatement.seq)
            versions_of_rooms[index:index] = _AllocationVersion(reinstatement.released_seq, _NO_ROOMS), reinstated
        return versions_of_rooms

    def _current_version(self, row: int) -> _AllocationVersion:
        return self._without_past_rooms(row, self._room_versions(row)[-1], self._today)

    def _without_past_rooms(self, row: int, version: _AllocationVersion, day: date | None) -> _AllocationVersion:
        """Return a version without the rooms that it has only before `day`, unless all of its meetings are earlier."""
        if day is None or not version.placements:
            return version
        term, requirements = self._history.terms[self._history.term_of(row)], version.fit or ANY
        dated_times = DatedTimes(Times.of(requirements.times), requirements.times, term.calendar_at(self._history.seq))
        if (
            today_if_running(dated_times.calendar, day) is None
            or upcoming_times(dated_times, requirements, day) is None
        ):
            return version
        placements = tuple(
            placement._replace(times=upcoming.stored)
            for placement in version.placements
            if (upcoming := upcoming_times(dated_times._replace(stored=placement.times), requirements, day))
        )
        rooms = RoomSelection(*selection_of(term.catalog_at(version.seq), placements))
        return version._replace(rooms=rooms, placements=placements)

    def _first_affected_day(
        self, term: TermRoomHistory, old_version: _AllocationVersion, new_version: _AllocationVersion
    ) -> date | None:
        """Return the day from which to compare two versions: today, or the first earlier day on which they differ."""
        calendar = term.calendar_at(self._history.seq)
        if self._today is None or calendar is None:
            return None
        old, new = old_version.times(), new_version.times()
        pairs = [(old.get(room, NEVER), new.get(room, NEVER)) for room in old.keys() | new.keys()]
        differences = calendar.occurrences(union((left - right) | (right - left) for left, right in pairs))
        return min([self._today, *(occurrence.day for occurrence in differences[:1])])

    def _versions_with_renames(self, row: int, term: TermRoomHistory) -> Sequence[_AllocationVersion]:
        """Return every version of an allocation's rooms, including renames.

        The first version is empty, and so is the last if the allocation has ended.
        """
        versions_of_rooms = [_AllocationVersion(0, _NO_ROOMS), *self._room_versions(row)]
        if ended_seq := self._history.ended[row]:
            versions_of_rooms.append(_AllocationVersion(ended_seq, _NO_ROOMS))
        for seq in term.catalog_change_seqs:
            index = sum(version.seq < seq for version in versions_of_rooms)
            relisted_version = versions_of_rooms[index - 1]._replace(seq=seq)
            if relisted_version.names(term) != versions_of_rooms[index - 1].names(term):
                versions_of_rooms.insert(index, relisted_version)
        return versions_of_rooms

    def _actor_and_reason(self, seq: int) -> tuple[str, str | None]:
        """Return the actor and the reason of an event that began, changed or ended allocations."""
        history = self._history
        if (note := history.event_summary(seq)) is not None:
            return note.actor, dict(note.body).get("reason")
        row = history.subjects[seq - 1]
        return (
            history.release_record(row, seq)
            if seq > history.answered[row]
            else (faculty_actor(history.requester_of(row)[0]), None)
        )

    def _build_allocation(self, row: int) -> Allocation:
        history = self._history
        request, requester, seq = history.parameters_of(row), history.requester_of(row), history.answered[row]
        program, ids = history.programs[requester[:2]], history.terms[request.term].catalog.ids
        is_corrected = row in history.versions
        classrooms, labs, mobile_labs = (
            self._current_version(row).rooms if is_corrected else history.proposed_rooms(row)
        )
        allocation = Allocation(
            term=request.term,
            faculty_id=requester.faculty_id,
            faculty=history.faculties[requester.faculty_id],
            program_id=requester.program_id,
            program=program,
            transaction_id=history.transaction_id(row),
            classrooms=[ids[room] for room in classrooms],
            labs=[ids[room] for room in labs] if labs else [],
            mobile=[ids[room] for room in mobile_labs] if mobile_labs else [],
            confirmed=history.ts_us(seq),
            epoch=history.epoch(seq),
            seq=seq,
            hash=history.hash_of(seq).hex(),
            request=history.decided[row],
            requirements=request.fit,
            person=person_of_event(history, history.decided[row]),
        )
        if requester.program != program:
            allocation.asked_as = requester.program
        if request.fit:
            allocation.hours, allocation.weeks = (
                hour_texts(request.fit.hours) or (),
                week_texts(request.fit.weeks) if request.fit.weeks else (),
            )
            allocation.group, allocation.also = request.fit.group or None, request.fit.also
        if is_corrected:
            allocation.corrected = history.ts_us(history.versions[row][-1].seq)
            placements = schedule_of(history, allocation.request, today=self._today).placements
            if any(dated_times.stored != Times.of(dated_times.hours) for _, dated_times in placements):
                allocation.placements = tuple(placements)
        if ended_seq := (is_corrected and history.cancelled_seq(row)) or history.ended[row]:
            allocation.state = RELEASED if history.result_of(row) == store.RELEASED else CLOSED
            allocation.ended = history.ts_us(ended_seq)
            allocation.ended_by, allocation.reason = self._actor_and_reason(ended_seq)
            allocation.ended_by_person = person_of_event(history, ended_seq)
        return allocation

    def _partial_placements(self, row: int, placements: Placements, seq: int) -> tuple[RoomPlacement, ...]:
        """Return placements as of event `seq` with their dates, or nothing if each covers all the request's times."""
        parameters = self._history.parameters_at(row, seq)
        term, hours = self._history.terms[parameters.term], parameters.fit.times if parameters.fit else ()
        if all(placement.times == Times.of(hours) for placement in placements):
            return ()
        ids, calendar = term.catalog.ids, term.calendar_at(seq)
        return tuple(RoomPlacement(ids[room], DatedTimes(times, hours, calendar)) for room, times, _ in placements)

    def _build_room_history_entry(
        self, row: int, position: int, start: _AllocationVersion, end_seq: int | None
    ) -> Allocation:
        """Return the room-history entry for one period in which an allocation had the room at `position`.

        `end_seq` is the correction that ended the period, or None if no correction did.
        """
        history, seq = self._history, start.seq
        catalog = history.terms[history.term_of(row)].catalog
        classrooms, labs, mobile_labs = ([catalog.ids[position]] if position in kind else [] for kind in start.rooms)
        period = replace(
            self._build_allocation(row),
            classrooms=classrooms,
            labs=labs,
            mobile=mobile_labs,
            corrected=None,
            confirmed=history.ts_us(seq),
            epoch=history.epoch(seq),
            seq=seq,
            hash=history.hash_of(seq).hex(),
        )
        if seq != history.answered[row]:
            period.person = person_of_event(history, seq)
        last_seq = history.seq if end_seq is None else end_seq
        if not history.placed_times(row, position, last_seq):
            last_seq -= 1
        room_placements = tuple(
            placement for placement in history.placements(row, last_seq) if placement.room == position
        )
        period.placements = self._partial_placements(row, room_placements, last_seq)
        if end_seq is not None:  # an amendment can end the period without a move
            period.state, period.ended = RELEASED, history.ts_us(end_seq)
            period.ended_by, period.reason = self._actor_and_reason(end_seq)
            period.ended_by_person = person_of_event(history, end_seq)
        for move in self._moves.get(row, ()):
            if (move.seq, move.to) == (seq, position):
                period.moved_from = None if move.room is None else catalog.ids[move.room]
            elif (move.seq, move.room) == (end_seq, position) and move.to is not None:
                period.state, period.moved_to = MOVED, catalog.ids[move.to]
        return period

    def _net_change(
        self, row: int, term: TermRoomHistory, steps: Sequence[tuple[_AllocationVersion, _AllocationVersion]]
    ) -> AllocationChange:
        """Combine consecutive (before, after) versions of an allocation into one net change.

        The change is attributed to the last step that did more than rename rooms.
        """
        old_version, new_version = steps[0][0], steps[-1][1]
        if self._today is not None and (old_version.placements or new_version.placements):
            is_added_or_ended = old_version.rooms is _NO_ROOMS or new_version.rooms is _NO_ROOMS
            day = self._today if is_added_or_ended else self._first_affected_day(term, old_version, new_version)
            old_version, new_version = (
                self._without_past_rooms(row, old_version, day),
                self._without_past_rooms(row, new_version, day),
            )
        moves = [later.seq for earlier, later in steps if earlier[1:] != later[1:]]
        seq = moves[-1] if moves else new_version.seq
        actor, reason = self._actor_and_reason(seq)
        return AllocationChange(
            allocation=self._build_allocation(row),
            change=_classify_change(old_version, new_version, term),
            before=old_version.names(term),
            after=new_version.names(term),
            changed=self._history.ts_us(seq),
            changed_seq=seq,
            changed_by=actor,
            change_reason=reason,
            since_seq=steps[0][1].seq - 1,
        )


def _classify_change(old_version: _AllocationVersion, new_version: _AllocationVersion, term: TermRoomHistory) -> str:
    old_positions, new_positions = set(old_version.positions), set(new_version.positions)
    if old_version.rooms is _NO_ROOMS or (old_version.is_cancelled and new_positions):
        return ADDED
    if new_version.seq == term.closed_seq:
        return CLOSED
    if new_version.is_cancelled:
        return RELEASED
    if new_positions == old_positions and old_version.fit != new_version.fit:
        return AMENDED
    if new_positions == old_positions and old_version.times() == new_version.times():
        return RENAMED
    if old_version.covers(new_version):
        return RELEASED
    if new_version.covers(old_version) and old_version.fit == new_version.fit:
        return ADDED
    return MOVED


def _versions_differ(
    old_version: _AllocationVersion, new_version: _AllocationVersion, term: TermRoomHistory, room: int | None
) -> bool:
    """Return whether two versions of an allocation differ in rooms, names, times or requirements.

    With `room`, only that room counts.
    """

    def names(version: _AllocationVersion) -> Mapping[int, tuple[str, Times | None, Requirements | None]]:
        ids, times = term.catalog_at(version.seq).ids, version.times()
        positions = version.positions if room is None else version.overlapping(term, room)
        return {position: (ids[position], times.get(position), version.fit) for position in positions}

    return names(old_version) != names(new_version)
