"""Assign as many sections as possible by local search.

An unassigned section takes a room that few others occupy, and the evicted sections look for free rooms. Most steps
only exchange one unassigned section for another; they are repeated until an evicted section finds a free room.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cache
from random import Random
from typing import Final

from projections.rooms.domain.catalog import positions_in
from projections.rooms.planning.lower_bound import is_provably_unassignable
from projections.rooms.planning.partial_assignment import NO_ROOM, Assignment, lowest_set_bit
from projections.rooms.planning.problem_encoding import PlanningProblem

ROOMS_SAMPLED: Final = 8
"""The number of random candidates that a step compares."""

SETBACK_CHANCE: Final = 0.002
"""The chance of accepting a step that leaves one more section unassigned, which gets the search out of dead ends."""

CHAIN_STEPS_MAX: Final = 30
"""The number of steps within which evicted sections that must keep a room have to find one."""

CHAIN_SETBACK_CHANCE: Final = 0.1
"""SETBACK_CHANCE within such a chain. It can be higher, because a failed chain is undone."""

PROMOTION_STEPS: Final = 300
"""The number of steps spent on exchanging an unassigned section for one of lower priority."""

STALE_STEPS_MIN: Final = 3_000
STALE_STEPS_PER_SECTION: Final = 45
STALE_STEPS_MAX: Final = 100_000
"""The search ends after a number of steps without a gain that grows with the list, within these limits."""

_STEPS_PER_CHECK: Final = 200


def greedy_assignment(problem: PlanningProblem) -> Assignment:
    """Give each section its smallest free room, starting with those that have the fewest candidates."""
    assignment = Assignment(problem)
    for section in sorted(
        positions_in(assignment.unassigned),
        key=lambda section: (problem.candidates[section].bit_count(), -problem.duration[section]),
    ):
        assignment.put(section, lowest_set_bit(assignment.free_rooms(section)))
    assignment.commit()
    return assignment


class Search:
    """Improves an assignment in place. The `required` sections have a room in it, and keep one.

    `goes_on` is called regularly with the number of sections that have a room; false ends the search.
    """

    def __init__(self, assignment: Assignment, required: int, goes_on: Callable[[int], bool]) -> None:
        self._assignment, self._required_sections, self._should_continue = assignment, required, goes_on
        self._random = Random(0).random
        self._cached_room_positions = cache(lambda rooms: list(positions_in(rooms)))
        self._placeable_count = sum(map(bool, assignment.problem.candidates))
        self._step_count = 0

    def maximize_assigned(self, fewest_unassigned: int, excluded: int = 0) -> None:
        """Search until only `fewest_unassigned` sections are left, or nothing is gained for long.

        The sections in `excluded` are known to be hopeless, and are not tried.
        """
        assignment = self._assignment
        stale_steps_max = min(STALE_STEPS_MIN + STALE_STEPS_PER_SECTION * self._placeable_count, STALE_STEPS_MAX)
        pending_sections = list(positions_in(assignment.unassigned & ~excluded))
        fewest_pending, best_rooms = len(pending_sections), list(assignment.rooms)
        last_gain_step = next_check = self._step_count
        while (
            fewest_pending + excluded.bit_count() > fewest_unassigned
            and self._step_count - last_gain_step < stale_steps_max
        ):
            if self._step_count >= next_check:
                next_check = self._step_count + _STEPS_PER_CHECK
                if not self._should_continue(self._placeable_count - fewest_pending - excluded.bit_count()):
                    break
            index = int(self._random() * len(pending_sections))
            dropped_sections = self._insert_and_reassign(pending_sections[index], self._required_sections)
            if dropped_sections is None or (
                len(dropped_sections) > 1 and self._random() > SETBACK_CHANCE ** (len(dropped_sections) - 1)
            ):
                assignment.rollback()
                continue
            assignment.commit()
            pending_sections[index : index + 1] = dropped_sections
            if len(pending_sections) < fewest_pending:
                fewest_pending, best_rooms, last_gain_step = (
                    len(pending_sections),
                    list(assignment.rooms),
                    self._step_count,
                )
        assignment.restore(best_rooms)

    def assign_by_priority(self, order: Sequence[int]) -> None:
        """Try to add each unassigned section in `order`, if need be in exchange for one that comes later in it."""
        assignment, protected = self._assignment, self._required_sections
        for section in order:
            if assignment.unassigned >> section & 1:
                if not self._should_continue(self._placeable_count - assignment.unassigned.bit_count()):
                    return
                self._assign_by_eviction(section, protected)
            if assignment.rooms[section] != NO_ROOM:
                protected |= 1 << section

    def _assign_by_eviction(self, section: int, protected: int) -> None:
        """Give a section a room at the expense of at most one section that is not protected, if a way is found."""
        assignment, last_step = self._assignment, self._step_count + PROMOTION_STEPS
        if is_provably_unassignable(assignment, section, protected):
            return
        while self._step_count < last_step:
            dropped_sections = self._insert_and_reassign(section, protected | 1 << section)
            if dropped_sections is not None and len(dropped_sections) <= 1:
                assignment.commit()
                return
            assignment.rollback()

    def _insert_and_reassign(self, section: int, protected: int) -> list[int] | None:
        """Give a section a room, and find other rooms for the `protected` sections that this evicts.

        Return the other sections that lost their rooms, or None if a protected one did. The caller commits or undoes.
        """
        assignment, pending_sections = self._assignment, [section]
        dropped_sections: list[int] = []
        for step in range(CHAIN_STEPS_MAX):
            savepoint, index = assignment.savepoint(), int(self._random() * len(pending_sections))
            evicted_sections = self._place_and_evict(pending_sections[index])
            if (
                step
                and len(evicted_sections) > 1
                and self._random() > CHAIN_SETBACK_CHANCE ** (len(evicted_sections) - 1)
            ):
                assignment.rollback(savepoint)
                continue
            del pending_sections[index]
            for other in evicted_sections:
                (pending_sections if protected >> other & 1 else dropped_sections).append(other)
            if not pending_sections:
                return dropped_sections
        return None

    def _place_and_evict(self, section: int) -> list[int]:
        """Give a section a free or little used room, and return the evicted sections that find no free room."""
        assignment, evicted_sections = self._assignment, []
        self._step_count += 1
        free_rooms = assignment.free_rooms(section)
        for other in assignment.displace(
            section, lowest_set_bit(free_rooms) if free_rooms else self._least_contested_room(section)
        ):
            if free_rooms := assignment.free_rooms(other):
                assignment.put(other, lowest_set_bit(free_rooms))
            else:
                evicted_sections.append(other)
        return evicted_sections

    def _least_contested_room(self, section: int) -> int:
        assignment = self._assignment
        rooms = self._cached_room_positions(assignment.problem.candidates[section])
        best_room, fewest_blockers = NO_ROOM, len(assignment.rooms)
        for _ in range(ROOMS_SAMPLED):
            room = rooms[int(self._random() * len(rooms))]
            count = assignment.blockers(section, room).bit_count()
            if count == 1:
                return room
            if count < fewest_blockers:
                best_room, fewest_blockers = room, count
        return best_room
