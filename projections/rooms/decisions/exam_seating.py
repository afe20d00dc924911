"""Give enough seats to the bookings with a headcount that a correction displaces or amends."""

from collections.abc import Iterator, Sequence
from typing import Final

from projections.rooms import commands
from projections.rooms.decisions.requested_changes import AffectedAllocation, CorrectionRefused, Step
from projections.rooms.decisions.scratch_occupancy import FreeRooms
from projections.rooms.domain.catalog import LAB, Catalog
from projections.rooms.domain.headcount import seats_in, times_without_enough_seats
from projections.rooms.domain.meeting_times import each_week, spans_of
from projections.rooms.domain.periods import WHOLE_DAYS, Times, union
from projections.rooms.domain.placement_differences import divide_times, moves_between
from projections.rooms.domain.placements import Move, Placements, apply_moves
from projections.rooms.policies.fewest_rooms import rooms_for_headcount

EFFORT_MAX: Final = 500_000
"""Maximum work for one correction, in rooms compared. It blocks all other requests while it runs."""

_EFFORT_PER_CHOSEN_ROOM: Final = 100
_EFFORT_PER_BUILDING: Final = 25


class ExamSeating:
    """Runs after `ReplacementSearch`, and rewrites the results of the steps of each exam that lacks seats.

    `scratch` holds the `decided_placements` of every section of the correction.
    """

    def __init__(self, catalog: Catalog, scratch: FreeRooms, steps: Sequence[Step], closed_rooms: int) -> None:
        self._catalog = catalog
        self._scratch = scratch
        self._steps = steps
        # A room that is vacated may be defective. If it is closed only in part, its other parts are fine.
        vacated = (step.move.room for step in steps if step.is_open and not step.section.is_amended)
        self._excluded_rooms = catalog.mask(
            room for room in vacated if room is not None and not catalog.bits[room] & closed_rooms
        )
        self._effort = 0

    def run(self, failed_steps: Sequence[Step], allow_shortage: bool) -> list[Step]:
        """Seat the largest exam first. With `allow_shortage`, those that do not fit then take what is left.

        Return the steps that have failed, given those that `ReplacementSearch` could not fill.
        """
        sections = dict.fromkeys(step.section for step in self._steps if step.section.counts_seats)
        exams = waiting = sorted(filter(self._unseated_times, sections), key=lambda exam: -exam.headcount)
        # An exam that is seated may give up rooms that an earlier one needs.
        while len(unseated := [exam for exam in waiting if not self._seat(exam)]) < len(waiting):
            waiting = unseated
        for exam in waiting if allow_shortage else ():
            self._seat(exam, allow_shortage=True)
        remaining = []
        for step in failed_steps:
            step.is_for_seats = step.section in exams
            if not step.is_for_seats:
                remaining.append(step)
        for exam in waiting:
            times = self._unseated_times(exam)
            needed = (step for step in exam.steps if step.is_open and step.is_for_seats and not step.is_optional)
            remaining += (step for step in needed if step.move.times.overlaps(times))
        return remaining

    def _unseated_times(self, exam: AffectedAllocation) -> Times:
        """Return the meetings that the correction leaves to the server, and for which it has found too few seats."""
        return self._scratch.effective_times(self._open_times(exam), exam.fit.times)

    def _open_times(self, exam: AffectedAllocation) -> Times:
        times = union(step.move.times for step in exam.steps if step.is_open)
        return times_without_enough_seats(exam.headcount, self._catalog, exam.decided_placements(), times)

    def _seat(self, exam: AffectedAllocation, *, allow_shortage: bool = False) -> bool:
        """Return whether everyone has a seat afterwards."""
        placements = exam.decided_placements()
        hours = exam.fit.times
        for room, times, _ in placements:
            self._scratch.vacate_during(self._catalog.bits[room], times, hours)
        sets = [placement.times for placement in placements] + [step.move.times for step in exam.steps]
        parts = divide_times(self._open_times(exam), sets)
        moves = [move for part in parts for move in self._find_moves(exam, placements, part, allow_shortage)]
        if moves:
            for step in exam.steps:
                step.result = []
            exam.steps[0].result = moves_between(exam.placements, apply_moves(placements, moves))
        for room, times, _ in exam.decided_placements():
            self._scratch.take_during(self._catalog.bits[room], times, hours)
        return not self._unseated_times(exam)

    def _find_moves(
        self, exam: AffectedAllocation, placements: Placements, times: Times, allow_shortage: bool
    ) -> Iterator[Move]:
        """Try the same rooms for all of `times`, then for each weekly meeting, then for each date."""
        if not (dates := self._scratch.effective_times(times, exam.fit.times)):
            return
        old_rooms = [placement.room for placement in placements if placement.times.overlaps(times)]
        rooms = self._choose_rooms(exam, old_rooms, times)
        if seats_in(self._catalog, rooms) < exam.headcount:
            overlaps = (times & Times((span,)) for span in spans_of(exam.fit.times or WHOLE_DAYS))
            parts = [part for part in overlaps if part]
            if len(parts) == 1:
                weeks = dates.weeks_during(times.spans[0][0], times.spans[-1][1])
                parts = [times.on_days((week,) * 7) for week in each_week(weeks)]
            if len(parts) > 1:
                for part in parts:
                    yield from self._find_moves(exam, placements, part, allow_shortage)
                return
            if not allow_shortage:
                return
        yield from (Move(room, None, times) for room in old_rooms if room not in rooms)
        for room in rooms:
            if room not in old_rooms:
                yield Move(None, room, times, self._catalog.rooms[room].kind == LAB or not exam.stored.classrooms)

    def _choose_rooms(self, exam: AffectedAllocation, old_rooms: Sequence[int], times: Times) -> list[int]:
        if self._effort > EFFORT_MAX:
            message = "too many meetings need several rooms; correct fewer rooms, sections or dates at a time"
            raise CorrectionRefused(commands.BAD_FIELD, message)
        catalog = self._catalog
        steps = [step for step in exam.steps if step.move.times.overlaps(times)]
        named = [step.move.to for step in steps if step.move.to is not None]
        kept = [room for room in old_rooms if room not in named]
        given_up = [step.move.room for step in steps if step.move.room is not None and not step.is_open]
        unavailable = self._excluded_rooms | catalog.mask((*given_up, *named))
        free = self._scratch.free_during(times, exam.fit.times) & ~unavailable
        for room in (step.preferred for step in steps if step.preferred is not None):
            is_free = not catalog.bits[room] & (~free | catalog.mask(kept))
            if is_free and not exam.rooms_without_new_features(catalog) >> room & 1:
                kept.append(room)
        rooms = rooms_for_headcount(
            catalog,
            free & catalog.rooms_open_to(exam.key[0]),
            exam.fit._replace(seats=exam.seats_during(times)),
            exam.headcount - seats_in(catalog, named),
            kept,
            (exam.stored.asked_classrooms, exam.stored.asked_labs),
        )
        self._effort += len(catalog.rooms) + _EFFORT_PER_CHOSEN_ROOM * (len(rooms) + 1)
        self._effort += _EFFORT_PER_BUILDING * len(catalog.buildings) if rooms[1:] else 0
        return named + rooms
