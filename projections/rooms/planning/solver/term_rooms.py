"""Read a term's rooms and allocations for the planner. No other module of the planner knows the write model.

Rooms are catalog positions, and sets of rooms are bitmasks.
"""

from collections.abc import Collection, Iterable, Sequence
from itertools import chain
from typing import NamedTuple

from projections.rooms.decisions.scratch_occupancy import FreeRooms
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.headcount import uses_headcount
from projections.rooms.domain.meeting_times import Hours, is_weekly, spans_of
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import merged_spans, seats_during, spans_overlapping
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.taken_dates import (
    may_have_taken_dates,
    meetings_by_weekly_time,
    nearly_free_rooms_in_term,
)
from projections.rooms.domain.term_calendar import requested_times
from projections.rooms.domain.transaction_ids import transaction_id_of
from projections.rooms.planning.solver.plan_types import Section
from projections.rooms.policies.best_fit import (
    available_rooms,
    best_fit,
    catalog_index,
    preference_levels,
    rooms_suitable_for,
)
from projections.rooms.policies.departments import preferred_department_rooms
from projections.rooms.state.outcomes import TransactionOutcome
from projections.rooms.state.term import Term, TransactionKey
from projections.rooms.state.write_model import WriteModel


class MovableAllocation(NamedTuple):
    """A confirmed allocation of one room with meeting times, which is the only kind that a plan may move.

    If `section` has only the meetings from today on, `all_meetings` has the request's. `placed_at` is set if the
    allocation had other rooms before, and says when it has this one. `is_chosen` means that a person chose the room, so
    the allocation stays there.
    """

    section: Section
    transaction_id: str
    room: int
    all_meetings: Hours = ()
    placed_at: Times | None = None
    is_chosen: bool = False


def movable_allocations(
    state: WriteModel, term: Term, since: str, chosen_rooms: Collection[tuple[int, str, str]]
) -> Sequence[MovableAllocation]:
    """Return the term's confirmed allocations that have one room for all their meetings from `since` on.

    In a running term, each is limited to those meetings, because a move leaves the earlier ones where they are.
    """
    allocations = []
    scope = date_scope(term.calendar, since)
    for key, outcome in state.confirmed_outcomes(term):
        if uses_headcount(outcome.asked_classrooms + outcome.asked_labs):  # its next room must seat everyone too
            outcome = outcome._replace(fit=outcome.fit._replace(seats=max(outcome.fit.seats, outcome.fit.headcount)))
        if scope.is_default:
            allocation = _allocation_from_today(term, key, outcome, scope.times)
        elif outcome.hours and len(outcome.positions) == 1 and key not in term.split:
            section = Section(key[0], outcome.program_id, outcome.fit, is_lab=not outcome.rooms.classrooms)
            allocation = MovableAllocation(section, transaction_id_of(key[1]), outcome.positions[0])
        else:
            continue
        if allocation is not None and requested_times(term.calendar, allocation.section.fit.times):
            course = state.course_names(key[0], outcome.program_id)
            if own_rooms := preferred_department_rooms(term.catalog, course, allocation.section.fit):
                allocation = allocation._replace(section=allocation.section._replace(department_rooms=own_rooms))
            is_chosen = (key[0], allocation.transaction_id, term.catalog.ids[allocation.room]) in chosen_rooms
            allocations.append(allocation._replace(is_chosen=True) if is_chosen else allocation)
    return allocations


def _allocation_from_today(
    term: Term, key: TransactionKey, outcome: TransactionOutcome, days: Times
) -> MovableAllocation | None:
    spans = spans_overlapping(spans_of(outcome.hours), days)
    if not outcome.fit.hours or not spans:
        return None
    requirements = outcome.fit._replace(schedule=spans, skips_breaks=is_weekly(outcome.hours))
    times = requested_times(term.calendar, requirements.times)
    if requirements.earlier_seats:
        requirements = requirements._replace(seats=seats_during(requirements, times, term.calendar))
    if key in term.split:
        placements = [placement for placement in term.split[key].placements if placement[1].overlaps(times)]
        if outcome.asked_classrooms + outcome.asked_labs != 1 or len(placements) != 1 or times - placements[0][1]:
            return None
        room, placed_at, is_lab = placements[0]
    elif len(outcome.positions) == 1:
        room, placed_at, is_lab = outcome.positions[0], None, not outcome.rooms.classrooms
    else:
        return None
    section = Section(key[0], outcome.program_id, requirements, is_lab)
    return MovableAllocation(section, transaction_id_of(key[1]), room, outcome.hours, placed_at)


class TermRooms:
    """A scratch copy of a term's occupancy, without the `vacated` allocations."""

    def __init__(self, term: Term, vacated: Iterable[MovableAllocation] = ()) -> None:
        self.catalog = term.catalog
        self.calendar = term.calendar
        self._catalog_index = catalog_index(term.catalog)
        self._occupancy = FreeRooms(term)
        self._free_rooms_cache: dict[Hours, int] = {}
        self._nearly_free_cache: dict[tuple[Hours, str], Sequence[int]] = {}
        self._free_for_meeting_cache: dict[Times, int] = {}
        for allocation in vacated:
            self._vacate(allocation)

    def _vacate(self, allocation: MovableAllocation) -> None:
        section, rooms = allocation.section, self.catalog.bits[allocation.room]
        hours = allocation.all_meetings or section.fit.times
        if allocation.placed_at is None:
            self._occupancy.vacate_rooms((section.faculty_id, allocation.transaction_id), rooms, hours)
        else:
            self._occupancy.vacate_during(rooms, allocation.placed_at, hours)
        if past_times := (allocation.placed_at or Times.of(hours)) - Times.of(section.fit.times):
            self._occupancy.take_during(rooms, past_times, hours)

    def suitable_rooms(self, section: Section) -> int:
        """Return the rooms that the server would give to the section if they were free."""
        return rooms_suitable_for(self.catalog, section.fit) & self._allowed_rooms(section)

    def available_rooms(self, section: Section) -> int:
        """Return the suitable rooms that are free for all meetings of the section."""
        return available_rooms(self.catalog, self._free_rooms(section), section.fit) & self._allowed_rooms(section)

    def nearly_free_rooms(self, section: Section, since: str) -> Sequence[tuple[int, int]]:
        """Return each number of taken dates, in ascending order, with the suitable rooms that have that many."""
        hours = section.fit.times
        if self.calendar is None or not may_have_taken_dates(section.fit, room_count=1):
            return []
        suitable = self.suitable_rooms(section)
        if suitable == self.available_rooms(section):
            return []
        if (hours, since) not in self._nearly_free_cache:
            taken = self._catalog_index.everywhere.rooms & ~self._usable(self._occupancy.free_at(hours))
            levels = nearly_free_rooms_in_term(hours, self.calendar, since, taken, self._free_for_meeting)
            self._nearly_free_cache[hours, since] = levels
        by_count = enumerate(self._nearly_free_cache[hours, since])
        return [(count, rooms & suitable) for count, rooms in by_count if count and rooms & suitable]

    def _free_for_meeting(self, meeting: Times) -> int:
        if meeting not in self._free_for_meeting_cache:
            self._free_for_meeting_cache[meeting] = self._usable(self._occupancy.free_during(meeting, ()))
        return self._free_for_meeting_cache[meeting]

    def _usable(self, single_rooms: int) -> int:
        """Add the joined rooms to a set that has all their parts."""
        return available_rooms(self.catalog, single_rooms, ANY)

    def rank_rooms(self, section: Section, rooms: int) -> Sequence[int]:
        """Split `rooms` into groups, best first, as `best_fit` ranks them. Groups may be empty."""
        kinds = (rooms & self._catalog_index.labs, rooms & ~self._catalog_index.labs) if section.is_lab else (rooms,)
        return [level for kind in kinds for level in preference_levels(self._catalog_index, kind, section.fit.wishes)]

    def best_fit(self, section: Section) -> int | None:
        """Return the room that the server would choose for the section without a plan, or None for a denial.

        Departments are left out, so that the same sections get a room with and without them.
        """
        labs = int(section.is_lab)
        selection = best_fit(self.catalog, self._free_rooms(section), 1 - labs, labs, False, section.fit)
        return None if selection is None else (*selection.classrooms, *selection.labs, *selection.mobile)[0]

    def take(self, section: Section, room: int) -> None:
        """Occupy a free room during the section's meetings."""
        self._occupancy.take(self.catalog.bits[room], section.fit.times)
        self._forget_free_rooms()

    def take_nearly_free(self, section: Section, room: int) -> None:
        """Occupy a room during those of the section's meetings for which it is free."""
        assert self.calendar is not None
        hours = section.fit.times
        meetings = chain.from_iterable(meetings_by_weekly_time(hours, self.calendar))
        free_spans = (meeting.spans[0] for meeting in meetings if self._free_for_meeting(meeting) >> room & 1)
        self._occupancy.take_during(self.catalog.bits[room], Times.of_spans(merged_spans(free_spans)), hours)
        self._forget_free_rooms()

    def _forget_free_rooms(self) -> None:
        self._free_rooms_cache.clear()
        self._nearly_free_cache.clear()
        self._free_for_meeting_cache.clear()

    def _free_rooms(self, section: Section) -> int:
        times = section.fit.times
        if times not in self._free_rooms_cache:
            self._free_rooms_cache[times] = self._occupancy.free_at(times)
        return self._free_rooms_cache[times] & self.catalog.rooms_open_to(section.faculty_id)

    def _allowed_rooms(self, section: Section) -> int:
        return self.catalog.rooms_open_to(section.faculty_id) & (-1 if section.is_lab else ~self._catalog_index.labs)
