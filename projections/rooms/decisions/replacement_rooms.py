"""Choose rooms for the steps of a correction that name none."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache
from math import ceil
from typing import Final

from projections.rooms import commands
from projections.rooms.decisions.requested_changes import CorrectionRefused, Step
from projections.rooms.decisions.scratch_occupancy import FreeRooms
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.enrollments import meetings_by_enrollment
from projections.rooms.domain.headcount import seats_in
from projections.rooms.domain.meeting_times import Span, each_week, spans_of
from projections.rooms.domain.periods import WHOLE_DAYS, Times, union
from projections.rooms.domain.placements import Move, unchanged_meetings
from projections.rooms.domain.requirements import Requirements
from projections.rooms.policies.best_fit import available_rooms, best_fit
from projections.rooms.policies.departments import has_departments, preferred_department_rooms

DATE_SEARCHES_MAX: Final = 5_000
"""Maximum number of single dates for which one correction seeks a room.

The primary answers nobody else while it decides.
"""


def find_replacements(
    catalog: Catalog, scratch: FreeRooms, steps: Sequence[Step], *, may_split: bool
) -> tuple[list[Step], FreeRooms]:
    """Set the result of each open step. Return the steps that lack a room for some meeting, and the new occupancy.

    Rooms are chosen one by one, so a class may take its department's room although another class has no alternative.
    The preference is dropped if more classes then get a room.
    """
    untouched = scratch.copy() if has_departments(catalog) else None
    failed_steps = _ReplacementSearch(catalog, scratch, steps, may_split=may_split, prefers_departments=True).run()
    if untouched is None or not failed_steps:
        return failed_steps, scratch
    results = [step.result for step in steps]
    other_failures = _ReplacementSearch(catalog, untouched, steps, may_split=may_split, prefers_departments=False).run()
    if len(other_failures) < len(failed_steps):
        return other_failures, untouched
    for step, result in zip(steps, results, strict=True):
        step.result = result
    return failed_steps, scratch


class _ReplacementSearch:
    """Find rooms for open steps, and take them in `scratch`.

    A room that another such change vacates is not chosen, because it may have the same defect as the room being
    replaced. Rooms reserved for other faculties are not chosen either.
    """

    def __init__(
        self, catalog: Catalog, scratch: FreeRooms, steps: Sequence[Step], *, may_split: bool, prefers_departments: bool
    ) -> None:
        self._catalog = catalog
        self._scratch_occupancy = scratch
        self._may_split_rooms = may_split
        self._prefers_departments = prefers_departments
        self._date_search_count = 0
        self._unresolved_steps = [step for step in steps if step.is_open]
        vacated_rooms = (step.move.room for step in self._unresolved_steps if not step.section.is_amended)
        self._excluded_rooms = catalog.mask(room for room in vacated_rooms if room is not None)

    def run(self) -> list[Step]:
        """Set the result of each step, starting with the one that has the fewest candidates.

        Return the steps that found no room for some meeting. Their result moves those meetings to None.
        """
        failed_steps = []
        for step in self._sorted_steps():
            if step.is_for_seats:
                step.result = [step.move]
                continue
            if step.is_optional and step.move.room is not None:
                self._move_to_larger_room(step)
                continue
            step.result = list(self._find_rooms_for(step))
            if not step.is_optional and any(move.to is None for move in step.result):
                failed_steps.append(step)
        return failed_steps

    def _sorted_steps(self) -> list[Step]:
        free_during = cache(self._scratch_occupancy.free_during)  # no room is taken while sorting

        def sort_key(step: Step) -> tuple[bool, int]:
            free_rooms = self._allowed_rooms(step, free_during(step.move.times, step.section.fit.times))
            candidates = available_rooms(self._catalog, free_rooms, replacement_requirements(self._catalog, step))
            return step.is_optional, candidates.bit_count()

        return sorted(self._unresolved_steps, key=sort_key)

    def _move_to_larger_room(self, step: Step) -> None:
        """Move the meetings of each enrollment out of a room that is too small for it, if a larger room is free."""
        room, _, times, _ = step.move
        assert room is not None
        section = step.section
        step.result = []
        rooms = self._catalog.bits[room]
        # The larger room may be a joined room that contains this one.
        self._scratch_occupancy.vacate_during(rooms, times, section.fit.times)
        for seats, part in meetings_by_enrollment(section.fit, times, section.calendar).items():
            if self._catalog.rooms[room].seats < seats:
                step.result += self._find_larger_rooms(replace(step, move=step.move._replace(times=part)))
        if staying_times := times - union(move.times for move in step.result):
            self._scratch_occupancy.take_during(rooms, staying_times, section.fit.times)

    def _find_larger_rooms(self, step: Step) -> Iterator[Move]:
        """Try one room for all meetings, then one for the new meetings of each weekly time."""
        move = step.move
        if (new_room := self._take_best_room(step, move.times, None)) is not None:
            yield move._replace(to=new_room)
            return
        hours = step.section.fit.times
        new_meetings = move.times - unchanged_meetings(step.section.stored.hours, hours)
        for span in spans_of(hours):
            times = new_meetings & Times((span,))
            if not self._scratch_occupancy.effective_times(times, hours):
                continue
            if (new_room := self._take_best_room(step, times, new_room)) is not None:
                yield move._replace(to=new_room, times=times)

    def _find_rooms_for(self, step: Step) -> Iterator[Move]:
        """Try one room for all meetings, then one for each weekly meeting, then one for each date."""
        move = step.move
        new_room = self._take_best_room(step, move.times, step.preferred)
        if new_room is not None or not self._may_split_rooms:
            yield move._replace(to=new_room)
            return
        preferred_room = step.preferred
        for span in spans_of(step.section.fit.times or WHOLE_DAYS):
            meeting = move.times & Times((span,))
            if not meeting:
                continue
            if (new_room := self._take_best_room(step, meeting, preferred_room)) is None:
                yield from self._place_by_date(step, meeting)
            else:
                preferred_room = new_room if step.preferred is None else preferred_room
                yield move._replace(to=new_room, times=meeting)

    def _place_by_date(self, step: Step, meeting: Times) -> Iterator[Move]:
        dates = self._scratch_occupancy.effective_times(meeting, step.section.fit.times)
        if len(dates.spans) == 1 and not self._has_candidates(step, dates.spans[0]):
            yield step.move._replace(to=None, times=meeting)
            return
        weeks = dates.weeks_during(meeting.spans[0][0], meeting.spans[-1][1])
        self._date_search_count += weeks.bit_count()
        if self._date_search_count > DATE_SEARCHES_MAX:
            advice = "correct fewer rooms, sections or dates at a time"
            raise CorrectionRefused(commands.BAD_FIELD, f"too many meetings need a room date by date; {advice}")
        preferred_room, new_room, remaining_times = step.preferred, None, meeting
        for week in each_week(weeks):
            times = meeting.on_days((week,) * 7)
            new_room = self._take_best_room(step, times, preferred_room)
            remaining_times = remaining_times - times
            preferred_room = new_room if step.preferred is None and new_room is not None else preferred_room
            yield step.move._replace(to=new_room, times=times)
        if remaining_times:  # breaks and weeks outside the term, which matter only if the calendar changes
            yield step.move._replace(to=new_room, times=remaining_times)

    def _has_candidates(self, step: Step, dates: Span) -> bool:
        """Return whether a room might be free on one of these dates. This is much cheaper than trying each."""
        catalog, timetable = self._catalog, self._scratch_occupancy.timetable
        free_rooms = self._allowed_rooms(
            step, (self._scratch_occupancy.free | timetable.rooms) & ~timetable.taken_throughout(dates)
        )
        is_preferred_free = step.preferred is not None and not catalog.bits[step.preferred] & ~free_rooms
        return is_preferred_free or bool(available_rooms(catalog, free_rooms, replacement_requirements(catalog, step)))

    def _free_rooms(self, step: Step, times: Times) -> int:
        return self._allowed_rooms(step, self._scratch_occupancy.free_during(times, step.section.fit.times))

    def _allowed_rooms(self, step: Step, room_mask: int) -> int:
        free_rooms = room_mask & ~self._excluded_rooms
        allowed_rooms = self._catalog.rooms_open_to(step.section.key[0])
        return free_rooms & (
            allowed_rooms if step.preferred is None else allowed_rooms | self._catalog.bits[step.preferred]
        )

    def _take_best_room(self, step: Step, times: Times, preferred_room: int | None) -> int | None:
        """Take the preferred room if it is free, unless it is too small and a larger one is free; else the best."""
        catalog = self._catalog
        free_rooms = self._free_rooms(step, times)
        as_lab = step.move.as_lab
        requirements = replacement_requirements(catalog, step)
        new_room = (
            preferred_room if preferred_room is not None and not catalog.bits[preferred_room] & ~free_rooms else None
        )
        if new_room is not None and step.section.rooms_without_new_features(catalog) >> new_room & 1:
            new_room = None
        if new_room is None or catalog.rooms[new_room].seats < requirements.seats:
            free_rooms &= catalog.rooms_open_to(step.section.key[0])
            own_rooms = 0
            if self._prefers_departments:
                own_rooms = preferred_department_rooms(catalog, step.section.course, requirements)
            selection = best_fit(catalog, free_rooms, int(not as_lab), int(as_lab), False, requirements, own_rooms)
            if selection is not None:
                [new_room] = (position for rooms in selection for position in rooms)
        if new_room is not None:
            self._scratch_occupancy.take_during(catalog.bits[new_room], times, step.section.fit.times)
        return new_room


def replacement_requirements(catalog: Catalog, step: Step) -> Requirements:
    """Return the requirements for a replacement room. If the request had none, require the old room's capacity."""
    requirements, room = step.section.fit, step.preferred if step.move.room is None else step.move.room
    if requirements.earlier_seats:
        requirements = requirements._replace(seats=step.section.seats_during(step.move.times))
    if step.section.is_spread:
        return requirements._replace(seats=max(_unseated_without(catalog, step), 0))
    if step.section.headcount:  # a smaller room would leave some of the people without a seat
        seats = _unseated_per_missing_room(catalog, step) if room is None else catalog.rooms[room].seats
        return requirements._replace(seats=max(seats, requirements.seats))
    if requirements.seats or requirements.needs or requirements.wishes or room is None:
        return requirements
    return requirements._replace(seats=catalog.rooms[room].seats)


def _unseated_without(catalog: Catalog, step: Step) -> int:
    """Return the number of people whom a booking's other rooms do not seat."""
    move, section = step.move, step.section
    others = (room for room, times, _ in section.placements if room != move.room and not move.times - times)
    return section.headcount - seats_in(catalog, others)


def _unseated_per_missing_room(catalog: Catalog, step: Step) -> int:
    """Return the capacity that replaces a room which was lost earlier, and whose size is therefore unknown."""
    section = step.section
    kept_count = sum(not step.move.times - placement.times for placement in section.placements)
    missing_count = section.stored.asked_classrooms + section.stored.asked_labs - kept_count
    return ceil(_unseated_without(catalog, step) / max(missing_count, 1))
