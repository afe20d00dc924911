"""Give the assigned sections better rooms, without taking a room from any of them.

In order of importance, an assignment is better if it moves fewer existing allocations, has fewer taken dates, uses
rooms of a higher rank (labs, preferences), gives more sections their departments' rooms, spreads courses less over
buildings, and leaves fewer seats empty.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import islice
from random import Random
from typing import Final

from projections.rooms.domain.catalog import positions_in
from projections.rooms.planning.solver.department_moves import move_into_department_rooms
from projections.rooms.planning.solver.partial_assignment import NO_ROOM, Assignment, lowest_set_bit
from projections.rooms.planning.solver.term_rooms import MovableAllocation

BUILDING_COST: Final = 10**12
DEPARTMENT_COST: Final = 10**14
RANK_COST: Final = 10**16
TAKEN_DATE_COST: Final = 10**18
MOVE_COST: Final = 10**19
"""Costs in units of one seat that is empty for five minutes. Each outweighs all lesser costs of an exchange."""

ROOMS_TRIED: Final = 16
"""The number of rooms, best first, that are tried for one section in one pass."""

BUILDINGS_TRIED: Final = 4
"""The number of buildings that are tried for one split course in one pass."""

DISPLACED_MAX: Final = 2
PASSES_MAX: Final = 6


def improve_assignment(assignment: Assignment, fixed: Sequence[MovableAllocation], goes_on: Callable[[], bool]) -> None:
    """Exchange rooms until a pass gains nothing, or `goes_on` returns false.

    `fixed` holds the existing allocations outside the problem, whose buildings attract their courses' other sections.
    """
    exchanges = _Exchanges(assignment, fixed)
    sections = [section for section, room in enumerate(assignment.rooms) if room != NO_ROOM]
    # The search ignores preferences, so this quick pass runs even if the time is up.
    for section in sections:
        exchanges.improve_section(section, displaced_max=0)
    if any(assignment.problem.department_rooms):
        move_into_department_rooms(assignment, goes_on)
        exchanges = _Exchanges(assignment, fixed)  # the moves have changed the courses' buildings
    exchanges.changed.update(section for section in sections if not _has_best_department_room(assignment, section))
    for _ in range(PASSES_MAX):
        # Displacing others is costly to try, and rarely succeeds for a section that the last pass left in place.
        recently_moved = exchanges.changed
        exchanges.changed = set()
        exchanges.random.shuffle(sections)
        for section in sections:
            if not goes_on():
                return
            exchanges.improve_section(section, DISPLACED_MAX if section in recently_moved else 0)
        for course in exchanges.courses:
            if not goes_on():
                return
            exchanges.move_course_together(course)
        if not exchanges.changed:
            return


def _has_best_department_room(assignment: Assignment, section: int) -> bool:
    """Such a section can gain too little to be worth displacing others."""
    problem = assignment.problem
    best_rank = next(filter(None, problem.ranks[section]), 0)
    return bool((best_rank & problem.department_rooms[section]) >> assignment.rooms[section] & 1)


class _Course:
    """A course's sections in the problem, and the number of its sections in each building, including fixed ones."""

    def __init__(self) -> None:
        self.sections: list[int] = []
        self.in_building: dict[int, int] = {}
        self.pair_cost = 0

    def adjust_building_count(self, building: int, change: int) -> None:
        self.in_building[building] = self.in_building.get(building, 0) + change
        if not self.in_building[building]:
            del self.in_building[building]


class _Exchanges:
    """Changes an assignment, and records the change of its cost in `total` and the moved sections in `changed`.

    Each pair of a course's sections that share a building earns a bonus, so a section's cost can be computed locally.
    """

    def __init__(self, assignment: Assignment, fixed: Iterable[MovableAllocation]) -> None:
        self._assignment = assignment
        self._problem = assignment.problem
        problem = assignment.problem
        self.random = Random(0)
        self.total = 0
        self.changed: set[int] = set()
        self._undo_log: list[tuple[int, int]] = []
        self._pinned_sections = assignment.unmoved_allocations()
        self._room_mask_by_building = Counter[int]()
        for room, building in enumerate(problem.building):
            self._room_mask_by_building[building] |= 1 << room
        courses = defaultdict[tuple[int, int], _Course](_Course)
        self._course_by_section = [courses[section.faculty_id, section.program_id] for section in problem.sections]
        self.courses = list(courses.values())
        for (faculty_id, program_id, *_), _, position, *_ in fixed:
            courses[faculty_id, program_id].adjust_building_count(problem.building[problem.numbers[position]], 1)
        for section, room in enumerate(assignment.rooms):
            if room != NO_ROOM:
                self._course_by_section[section].sections.append(section)
                self._course_by_section[section].adjust_building_count(problem.building[room], 1)
        for course in self.courses:
            course.pair_cost = BUILDING_COST // max(1, sum(course.in_building.values()) - 1)

    def improve_section(self, section: int, displaced_max: int) -> None:
        """Move a section to a better room if that lowers the total cost."""
        if self._pinned_sections >> section & 1:
            return
        cost_before, room = self.total, self._assignment.rooms[section]
        self._put(section, NO_ROOM)
        cost = self._cost(section, room)
        free_rooms = self._assignment.free_rooms(section)
        better_rooms: list[int] = []
        for other in self._rooms_by_cost(section, -1 if displaced_max else free_rooms):
            if self._cost(section, other) >= cost:
                break
            if len(better_rooms) == ROOMS_TRIED:
                better_rooms.append(next(self._rooms_by_cost(section, free_rooms)))
                break
            better_rooms.append(other)
        self._commit_if(self._place(section, better_rooms, displaced_max, cost) and self.total < cost_before)

    def move_course_together(self, course: _Course) -> None:
        """Move all sections of a split course into one building if that lowers the total cost."""
        if len(course.in_building) < 2:
            return
        candidates, rooms = self._problem.candidates, self._assignment.rooms
        # A shared building is not worth a department's room, so those who have one can only move to another.
        own_rooms = self._problem.department_rooms
        choices = [
            own_rooms[each] if own_rooms[each] >> rooms[each] & 1 else candidates[each] for each in course.sections
        ]
        candidate_buildings = []
        for building_rooms in self._room_mask_by_building.values():
            if all(choice & building_rooms for choice in choices):
                candidate_buildings.append(building_rooms)
        for building_rooms in self.random.sample(candidate_buildings, min(BUILDINGS_TRIED, len(candidate_buildings))):
            cost_before = self.total
            sections_elsewhere = [section for section in course.sections if not building_rooms >> rooms[section] & 1]
            is_placed = all(self._move_into(section, building_rooms) for section in sections_elsewhere)
            if self._commit_if(is_placed and self.total < cost_before):
                return

    def _move_into(self, section: int, room_mask: int) -> bool:
        if self._pinned_sections >> section & 1:
            return False
        self._put(section, NO_ROOM)
        return self._place(
            section, list(islice(self._rooms_by_cost(section, room_mask), ROOMS_TRIED)), DISPLACED_MAX, None
        )

    def _place(self, section: int, rooms: Sequence[int], displaced_max: int, limit: int | None) -> bool:
        """Put an unplaced section into the cheapest of `rooms`, and those that it displaces into their best free ones.

        `rooms` are in order of cost. Return false if that fails or no room costs less than `limit`; the caller must
        then undo the changes.
        """
        assignment, best_room = self._assignment, NO_ROOM
        for room in rooms:
            blockers = assignment.blockers(section, room)
            if blockers.bit_count() > displaced_max or blockers & self._pinned_sections:
                continue
            cost = self._cost(section, room)
            if limit is not None and cost >= limit:
                break
            for other in positions_in(blockers):
                if not (free_rooms := assignment.free_rooms(other)):
                    break
                cost += self._cost_of_leaving(other, next(self._rooms_by_cost(other, free_rooms)))
            else:
                if limit is None or cost < limit:
                    best_room, limit = room, cost
        if best_room == NO_ROOM:
            return False
        displaced_sections = list(positions_in(assignment.blockers(section, best_room)))
        for other in displaced_sections:
            self._put(other, NO_ROOM)
        self._put(section, best_room)
        for other in displaced_sections:
            if not (free_rooms := assignment.free_rooms(other)):
                return False
            self._put(other, next(self._rooms_by_cost(other, free_rooms)))
        return True

    def _rooms_by_cost(self, section: int, room_mask: int) -> Iterator[int]:
        """Yield the rooms in `room_mask` that are candidates of the section, cheapest first."""
        room_mask &= self._problem.candidates[section]  # a class must not return to a room that it has outgrown
        home_room = self._problem.homes.get(section)
        if home_room is not None and room_mask >> home_room & 1:
            yield home_room
        by_count: dict[int, int] = {}
        for building, count in self._course_by_section[section].in_building.items():
            by_count[count] = by_count.get(count, 0) | self._room_mask_by_building[building]
        areas = [by_count[count] for count in sorted(by_count, reverse=True)]
        for level in self._problem.levels[section]:
            remaining_rooms = level & room_mask
            for area in (*areas, -1) if remaining_rooms else ():
                area_rooms = remaining_rooms & area
                remaining_rooms ^= area_rooms
                while area_rooms:
                    yield lowest_set_bit(area_rooms)
                    area_rooms &= area_rooms - 1

    def _cost(self, section: int, room: int) -> int:
        """Return the cost of putting an unplaced section into a room."""
        problem, course = self._problem, self._course_by_section[section]
        if problem.homes.get(section) == room:
            cost = -MOVE_COST
        else:
            cost = problem.seats[room] * problem.duration[section]
            for rank in problem.ranks[section]:
                if rank >> room & 1:
                    break
                cost += RANK_COST
            if problem.department_rooms[section] >> room & 1:
                cost -= DEPARTMENT_COST
            if problem.nearly_free[section]:
                cost += TAKEN_DATE_COST * problem.taken_date_count(section, room)
        return cost - course.in_building.get(problem.building[room], 0) * course.pair_cost

    def _cost_of_leaving(self, section: int, destination: int) -> int:
        """Return the cost of moving a placed section to another room."""
        room, building = self._assignment.rooms[section], self._problem.building
        # `_cost` takes the section itself for a neighbor in its present building.
        self_bonus = self._course_by_section[section].pair_cost if building[room] != building[destination] else 0
        return self._cost(section, destination) - self._cost(section, room) - self_bonus

    def _put(self, section: int, room: int) -> None:
        course, building, old_room = (
            self._course_by_section[section],
            self._problem.building,
            self._assignment.rooms[section],
        )
        self._undo_log.append((section, old_room))
        if old_room != NO_ROOM:
            course.adjust_building_count(building[old_room], -1)
            self.total -= self._cost(section, old_room)
        if room != NO_ROOM:
            self.total += self._cost(section, room)
            course.adjust_building_count(building[room], 1)
        self._assignment.put(section, room)

    def _commit_if(self, is_better: bool) -> bool:
        """Commit or undo the changes since the last call."""
        if is_better:
            self.changed.update(section for section, _ in self._undo_log)
        else:
            for section, room in self._undo_log[::-1]:
                self._put(section, room)
        self._undo_log.clear()
        self._assignment.commit()
        return is_better
