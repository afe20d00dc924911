"""Assign as many sections as possible by local search.

An unassigned section takes a room that few others occupy, and the evicted sections look for free rooms. Most steps
only exchange one unassigned section for another; they are repeated until an evicted section finds a free room.

A term of 1,400 sections takes tens of thousands of steps, so their code avoids repeated work and attribute lookups.
"""

from collections.abc import Callable, Sequence
from functools import cache
from math import floor
from random import Random
from typing import Final

from projections.rooms.domain.catalog import positions_in
from projections.rooms.planning.solver.lower_bound import ShortageProver
from projections.rooms.planning.solver.partial_assignment import NO_ROOM, Assignment, lowest_set_bit
from projections.rooms.planning.solver.problem_encoding import PlanningProblem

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
        self._assignment = assignment
        self._required_sections = required
        self._should_continue = goes_on
        self._random = Random(0).random
        self._cached_room_positions = cache(lambda rooms: list(positions_in(rooms)))
        self._placeable_count = sum(map(bool, assignment.problem.candidates))
        self._step_count = 0

    def maximize_assigned(self, fewest_unassigned: int, excluded: int = 0) -> None:
        """Search until only `fewest_unassigned` sections are left, or nothing is gained for long.

        The sections in `excluded` are known to be hopeless, and are not tried.
        """
        assignment, random = self._assignment, self._random
        stale_steps_max = min(STALE_STEPS_MIN + STALE_STEPS_PER_SECTION * self._placeable_count, STALE_STEPS_MAX)
        excluded_count = excluded.bit_count()
        pending_sections = list(positions_in(assignment.unassigned & ~excluded))
        fewest_pending = len(pending_sections)
        best_rooms = list(assignment.rooms)
        next_check, last_step = self._step_count, self._step_count + stale_steps_max
        while fewest_pending + excluded_count > fewest_unassigned and self._step_count < last_step:
            if self._step_count >= next_check:
                next_check = self._step_count + _STEPS_PER_CHECK
                if not self._should_continue(self._placeable_count - fewest_pending - excluded_count):
                    break
            index = floor(random() * len(pending_sections))
            dropped_sections = self._insert_and_reassign(pending_sections[index], self._required_sections)
            if dropped_sections is None or (
                len(dropped_sections) > 1 and random() > SETBACK_CHANCE ** (len(dropped_sections) - 1)
            ):
                assignment.rollback()
                continue
            assignment.commit()
            pending_sections[index : index + 1] = dropped_sections
            if len(pending_sections) < fewest_pending:
                fewest_pending = len(pending_sections)
                best_rooms = list(assignment.rooms)
                last_step = self._step_count + stale_steps_max
        assignment.restore(best_rooms)

    def assign_by_priority(self, order: Sequence[int]) -> None:
        """Try to add each unassigned section in `order`, if need be in exchange for one that comes later in it."""
        assignment, protected = self._assignment, self._required_sections
        prover = ShortageProver(assignment)
        for section in order:
            if assignment.unassigned >> section & 1:
                if not self._should_continue(self._placeable_count - assignment.unassigned.bit_count()):
                    return
                if not prover.is_unassignable(section, protected):
                    self._assign_by_eviction(section, protected)
            if assignment.rooms[section] != NO_ROOM:
                protected |= 1 << section

    def _assign_by_eviction(self, section: int, protected: int) -> None:
        """Give a section a room at the expense of at most one section that is not protected, if a way is found."""
        assignment, last_step = self._assignment, self._step_count + PROMOTION_STEPS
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
        random, pending_sections = self._random, [section]
        dropped_sections: list[int] = []
        last_evicted: Sequence[int] = ()
        for step in range(CHAIN_STEPS_MAX):
            index = floor(random() * len(pending_sections))
            section = pending_sections[index]
            # The last step found no free room for the sections that it evicted, and nothing has changed since.
            evicted_sections = self._place_and_evict(section, protected, step > 0, section not in last_evicted)
            if evicted_sections is None:
                continue
            last_evicted = evicted_sections
            del pending_sections[index]
            for other in evicted_sections:
                (pending_sections if protected >> other & 1 else dropped_sections).append(other)
            if not pending_sections:
                return dropped_sections
        return None

    def _place_and_evict(
        self, section: int, protected: int, may_reject: bool, may_have_free_room: bool
    ) -> Sequence[int] | None:
        """Give a section a free or little used room, and return the evicted sections that find no free room.

        With `may_reject`, a step that leaves several sections without a room is usually undone, and None is returned.
        """
        assignment = self._assignment
        self._step_count += 1
        if may_have_free_room and (free_rooms := assignment.free_rooms(section)):
            assignment.put(section, lowest_set_bit(free_rooms))
            return ()

        room, only_blocker = self._least_contested_room(section, protected)
        # Nearly all steps evict one section from this very room, rather than from a room that shares space with it.
        # Such a step is never rejected, so it needs no savepoint.
        if only_blocker is not None and assignment.rooms[only_blocker] == room:
            assignment.replace(only_blocker, section)
            if free_rooms := assignment.free_rooms(only_blocker):
                assignment.put(only_blocker, lowest_set_bit(free_rooms))
                return ()
            return (only_blocker,)

        savepoint = assignment.savepoint()
        evicted_sections = []
        for other in assignment.displace(section, room):
            if free_rooms := assignment.free_rooms(other):
                assignment.put(other, lowest_set_bit(free_rooms))
            else:
                evicted_sections.append(other)
        setback = len(evicted_sections) - 1
        if may_reject and setback > 0 and self._random() > CHAIN_SETBACK_CHANCE**setback:
            assignment.rollback(savepoint)
            return None
        return evicted_sections

    def _least_contested_room(self, section: int, protected: int) -> tuple[int, int | None]:
        """Return the sampled room with the fewest blockers, and its blocker if it has only one.

        A blocker with the same times and no additional candidate room would be just as hard to place. Its room is the
        last resort, unless the exchange serves a `protected` section at the expense of an unprotected one.
        """
        assignment, problem, random = self._assignment, self._assignment.problem, self._random
        slots, candidates = problem.slots, problem.candidates
        rooms = self._cached_room_positions(candidates[section])
        best_room = NO_ROOM
        only_blocker = None
        fewest_blockers = len(assignment.rooms)
        neighbors = problem.neighbors[section]
        users = assignment.users
        room_count = len(rooms)
        for _ in range(ROOMS_SAMPLED):
            room = rooms[floor(random() * room_count)]
            blockers = neighbors & users[room]
            count = blockers.bit_count()
            if count == 1:
                blocker = blockers.bit_length() - 1
                has_other_options = slots[blocker] != slots[section] or candidates[blocker] & ~candidates[section]
                if has_other_options or (not protected & blockers and protected >> section & 1):
                    return room, blocker
                if best_room == NO_ROOM:
                    best_room, only_blocker = room, blocker
            elif count < fewest_blockers:
                best_room, only_blocker, fewest_blockers = room, None, count
        return best_room, only_blocker
