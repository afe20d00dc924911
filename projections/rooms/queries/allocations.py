"""Query confirmed allocations by term, each room's history, and the changes since an event (requirement A17)."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from itertools import pairwise
from operator import attrgetter
from typing import Any, Final, NamedTuple

from projections.rooms.domain.catalog import CLASSROOM, LAB
from projections.rooms.domain.dated_times import RoomPlacement
from projections.rooms.domain.displayed_times import exported_hours
from projections.rooms.domain.meeting_times import hour_texts, week_texts
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import ANY, Requirements, section_name
from projections.rooms.history import columns
from projections.rooms.history.booking import Booking, BookingStep
from projections.rooms.history.records import TermRoomHistory
from projections.rooms.history.store import RequestHistory
from projections.rooms.policies.base import RoomSelection
from projections.rooms.queries.request_schedules import schedule_of_booking
from projections.rooms.queries.room_versions import (
    NO_ROOMS,
    RoomVersion,
    first_affected_day,
    room_versions,
    without_undone_steps,
)

CONFIRMED: Final = "confirmed"
RELEASED: Final = "released"
CLOSED: Final = "closed"
"""Allocation states: active, released or with all meetings cancelled, or ended by closing the term."""
MOVED: Final = "moved"
"""The state of a period in a room's history that ended when the allocation was moved to another room."""

ADDED: Final = "added"
RENAMED: Final = "renamed"
AMENDED: Final = "amended"
_UNPLACED: Final = "unplaced"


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
    """The time of the confirmation."""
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
        self.classrooms = [names.get(room, room) for room in self.classrooms]
        self.labs = [names.get(room, room) for room in self.labs]
        self.mobile = [names.get(room, room) for room in self.mobile]
        self.placements = tuple(
            RoomPlacement(names.get(room, room), dated_times) for room, dated_times in self.placements
        )

    @property
    def display_name(self) -> str:
        """The name for people, which differs from the program and group after a rename."""
        return (self.requirements or ANY).name or section_name(self.program, self.group)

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

    change          added or released (some or all rooms), unplaced (some meetings lost a room that it keeps for later
                    ones), moved, amended, renamed or closed (with its term)
    before, after   room ids, as the rooms were named at the time
    changed, ...    the log time in µs, sequence number, actor and reason of the event that caused `change`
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


class AllocationHistory:
    """Query the allocations in a request history. Create a new query after more events have been applied.

    With `today`, the allocations of running terms are described from that day on (see `queries.upcoming`).
    """

    def __init__(self, past: RequestHistory, today: date | None = None) -> None:
        self._history = past
        self._today = today

    def all(self) -> Iterator[Allocation]:
        """Yield all allocations, term by term, in the order in which they were confirmed."""
        for term_name in self._history.terms:
            yield from self.allocations_in(term_name)

    def allocations_in(self, term: str, room: str | None = None) -> Iterator[Allocation]:
        """Yield a term's allocations in the order in which they were confirmed, each with its latest rooms.

        With `room`, yield only those whose latest rooms include it, a part of it, or a joined room that contains it.
        """
        if room is None:
            return map(self._build_allocation, _in_order_of_confirmation(self._history.bookings(term)))
        term_history = self._history.terms[term]
        if (position := term_history.position_of(room)) is None:
            return iter(())
        bookings = self._bookings_near(term_history, position)
        return (self._build_allocation(each) for each in bookings if self._last_version(each).overlapping(position))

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
        for booking in self._bookings_near(term_history, position):
            versions = room_versions(booking)
            if len(versions) == 1 and not booking.revision_seqs:
                periods += [self._build_allocation(booking)] if versions[0].overlapping(position) else []
                continue
            start_versions: dict[int, RoomVersion] = {}
            once_upcoming: set[int] = set()
            for version in versions:
                # A move from today ends the period, although the past meetings keep the room.
                upcoming = set(version.from_day(self._today).positions)
                once_upcoming |= upcoming
                held_positions = version.overlapping(position) - (once_upcoming - upcoming)
                for left in sorted(start_versions.keys() - held_positions):
                    periods.append(self._build_period(booking, left, start_versions.pop(left), version.step))
                start_versions = dict.fromkeys(sorted(held_positions), version) | start_versions
            periods += [self._build_period(booking, held, start, None) for held, start in start_versions.items()]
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
        for booking in _in_order_of_confirmation(self._history.bookings(term)):
            versions = room_versions(booking, is_complete=True)
            later_versions = versions[max(sum(version.seq <= since_seq for version in versions) - 1, 0) :]
            steps = [(old, new) for old, new in pairwise(later_versions) if old.differs_from(new, position)]
            if every_step:
                changes += [self._net_change(booking, [step]) for step in steps]
            elif steps and later_versions[0].differs_from(later_versions[-1], position):
                changes.append(self._net_change(booking, steps))
        return sorted(changes, key=attrgetter("changed_seq"))

    def rooms_in_use(self, term: str) -> tuple[int, int]:
        """Count a term's classrooms and labs that have an allocation.

        Unlike `term_summaries`, a shared room counts once.
        """
        catalog = self._history.terms[term].catalog
        selections = self._allocated_rooms(term)

        def count_single_rooms(positions: set[int]) -> int:
            rooms = [catalog.rooms[position] for position in positions]
            return len({part for room in rooms for part in room.parts or (room.id,)})

        return (
            count_single_rooms({position for rooms in selections for position in rooms.classrooms + rooms.mobile}),
            count_single_rooms({position for rooms in selections for position in rooms.labs}),
        )

    def _allocated_rooms(self, term: str) -> list[RoomSelection]:
        bookings = self._history.bookings(term, (columns.CONFIRMED, columns.CLOSED))
        return [self._last_rooms(each) for each in bookings if each.confirmed_seq and not each.cancelled_seq]

    def term_summaries(self) -> Mapping[str, TermSummary]:
        """Return the totals of all terms by name, in the order in which they were opened."""
        history = self._history
        totals = {}
        for term_name, term in history.terms.items():
            catalog, closed_seq = term.catalog, term.closed_seq
            selections = self._allocated_rooms(term_name)
            closing = closed_seq and history.event_summary(closed_seq)
            totals[term_name] = TermSummary(
                opened=history.ts_us(term.opened_seq),
                closed=None if closed_seq is None else history.ts_us(closed_seq),
                closed_by=closing.actor if closing else None,
                allocations=len(selections),
                classrooms=sum(catalog.count_single_rooms(rooms.classrooms + rooms.mobile) for rooms in selections),
                labs=sum(catalog.count_single_rooms(rooms.labs) for rooms in selections),
                totals=(catalog.total - catalog.labs_total, catalog.labs_total),
            )
        return totals

    def _bookings_near(self, term: TermRoomHistory, room: int) -> list[Booking]:
        """Return the allocations that ever had a room which shared space with `room` in any of the term's lists."""
        positions = {room}
        for catalog in map(term.catalog_at, (term.opened_seq, *term.catalog_change_seqs)):
            positions.update(position for position, bits in enumerate(catalog.bits) if bits & term.catalog.bits[room])
        return _in_order_of_confirmation(self._history.bookings_in_rooms(term, positions))

    def _last_version(self, booking: Booking) -> RoomVersion:
        return room_versions(booking)[-1].from_day(self._today)

    def _last_rooms(self, booking: Booking) -> RoomSelection:
        return self._last_version(booking).rooms if booking.revision_seqs else booking.proposed_rooms

    def _build_allocation(self, booking: Booking) -> Allocation:
        history, seq, term, program = self._history, booking.answered_seq, booking.term, booking.program
        requirements, ids = booking.parameters.fit, term.catalog.ids
        classrooms, labs, mobile_labs = self._last_rooms(booking)
        allocation = Allocation(
            term=term.name,
            faculty_id=booking.faculty_id,
            faculty=booking.faculty,
            program_id=booking.program_id,
            program=program,
            transaction_id=booking.transaction_id,
            classrooms=[ids[room] for room in classrooms],
            labs=[ids[room] for room in labs] if labs else [],
            mobile=[ids[room] for room in mobile_labs] if mobile_labs else [],
            confirmed=history.ts_us(seq),
            epoch=history.epoch(seq),
            seq=seq,
            hash=history.hash_of(seq).hex(),
            asked_as=None if booking.sent_program == program else booking.sent_program,
            request=booking.number,
            requirements=requirements,
            person=booking.author,
        )
        if requirements:
            allocation.hours = hour_texts(exported_hours(requirements, booking.calendar)) or ()
            allocation.weeks = week_texts(requirements.weeks) if requirements.weeks else ()
            allocation.group, allocation.also = requirements.group or None, requirements.also
        if revision_seqs := booking.revision_seqs:
            for step in map(booking.step_at, reversed(booking.correction_seqs)):
                if not step.changes_only_list_notes:
                    allocation.corrected = step.ts_us
                    break
            placements = schedule_of_booking(booking.at(history.seq), self._today).placements
            if any(dated_times.stored != Times.of(dated_times.hours) for _, dated_times in placements):
                allocation.placements = tuple(placements)
        if ended_seq := (revision_seqs and booking.cancelled_seq) or booking.ended_seq:
            _mark_ended(allocation, booking.reported_state, booking.step_at(ended_seq))
        return allocation

    def _build_period(self, booking: Booking, position: int, start: RoomVersion, end: BookingStep | None) -> Allocation:
        """Return the entry of a room's history for one period in which an allocation had the room at `position`.

        `end` is the step that ended the period, or None if it lasted as long as the allocation.
        """
        history, seq, ids = self._history, start.seq, booking.term.catalog.ids
        classrooms, labs, mobile_labs = ([ids[position]] if position in kind else [] for kind in start.rooms)
        period = replace(
            self._build_allocation(booking),
            classrooms=classrooms,
            labs=labs,
            mobile=mobile_labs,
            corrected=None,
            confirmed=history.ts_us(seq),
            epoch=history.epoch(seq),
            seq=seq,
            hash=history.hash_of(seq).hex(),
            person=booking.author if seq == booking.answered_seq else start.step.person,
        )
        last = booking if end is None else end.after
        if not last.times_in(position):
            last = last.at(last.seq - 1)
        times = last.times_in(position)
        is_partial = times and times != Times.of(last.hours)
        period.placements = (RoomPlacement(ids[position], last.dated_times(times)),) if is_partial else ()
        for move in start.step.moves:
            if move.to == position:
                period.moved_from = None if move.room is None else ids[move.room]
        if end is not None:  # an amendment can end the period without a move
            _mark_ended(period, RELEASED, end)
            for move in end.moves:
                if move.room == position and move.to is not None:
                    period.state, period.moved_to = MOVED, ids[move.to]
        return period

    def _net_change(self, booking: Booking, steps: Sequence[tuple[RoomVersion, RoomVersion]]) -> AllocationChange:
        """Combine consecutive (before, after) versions of an allocation into one net change."""
        old_version, new_version, day = steps[0][0], steps[-1][1], self._today
        # During a gap at the end of the term, no later meeting shows that the class keeps its room.
        is_unplaced = _classify_change(old_version, new_version) == _UNPLACED
        if day is not None and (old_version.placements or new_version.placements):
            if old_version.rooms is not NO_ROOMS and new_version.rooms is not NO_ROOMS:
                day = first_affected_day(old_version, new_version, day)
            old_version = old_version.from_day(day)
            new_version = new_version.from_day(day)
        change = _UNPLACED if is_unplaced else _classify_change(old_version, new_version)
        step = new_version.step if len(steps) == 1 else _find_causing_step(change, steps)
        return AllocationChange(
            allocation=self._build_allocation(booking),
            change=change,
            before=old_version.names(),
            after=new_version.names(),
            changed=step.ts_us,
            changed_seq=step.seq,
            changed_by=step.actor,
            change_reason=step.reason,
            since_seq=steps[0][1].seq - 1,
        )


def _in_order_of_confirmation(bookings: Iterable[Booking]) -> list[Booking]:
    """Return those bookings that were ever confirmed."""
    return sorted((booking for booking in bookings if booking.confirmed_seq), key=attrgetter("answered_seq"))


def _mark_ended(allocation: Allocation, state: str, end: BookingStep) -> None:
    allocation.state, allocation.ended = state, end.ts_us
    allocation.ended_by, allocation.reason, allocation.ended_by_person = end.actor, end.reason, end.person


def _find_causing_step(change: str, steps: Sequence[tuple[RoomVersion, RoomVersion]]) -> BookingStep:
    """Return the step that best explains the net `change` of several steps; among equals, the last."""
    first, last = steps[0][0], steps[-1][1]
    new_rooms = set(last.positions) - set(first.positions)
    amended_fields = first.changed_requirements(last)

    def relevance(step: tuple[RoomVersion, RoomVersion]) -> tuple[int, ...]:
        before, after = step
        if change == AMENDED:
            return bool(amended_fields & before.changed_requirements(after)), after.seq
        kind = _classify_change(before, after)
        creates_booking = before.rooms is NO_ROOMS and change == ADDED
        # A move may consist of a release and an addition, neither of which is a move by itself.
        assigns_new_room = bool(new_rooms.intersection(after.positions).difference(before.positions))
        return creates_booking, assigns_new_room, kind == change, kind not in (AMENDED, RENAMED), after.seq

    _, version = max(without_undone_steps(steps, rooms_only=change not in (ADDED, AMENDED)) or steps, key=relevance)
    return version.step


def _classify_change(old_version: RoomVersion, new_version: RoomVersion) -> str:
    old_positions = set(old_version.positions)
    new_positions = set(new_version.positions)
    if old_version.rooms is NO_ROOMS or (old_version.fit.is_cancelled and new_positions):
        return ADDED
    if new_version.step.kind == "TermClosed":
        return CLOSED
    if new_version.fit.is_cancelled:
        return RELEASED
    if new_positions == old_positions and old_version.fit != new_version.fit:
        return AMENDED
    if new_positions == old_positions and old_version.times() == new_version.times():
        return RENAMED
    if old_version.covers(new_version):
        keeps_rooms = new_positions == old_positions and new_version.last_weeks() == old_version.last_weeks()
        return _UNPLACED if keeps_rooms else RELEASED
    if new_version.covers(old_version) and old_version.fit == new_version.fit:
        return ADDED
    return MOVED
