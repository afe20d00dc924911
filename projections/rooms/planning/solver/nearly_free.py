"""Continue a plan with the rooms that are taken on a few of a section's dates.

A section that has a room keeps one, but may lose a date. Planning only the remaining sections would leave several times
as many out, because the nearly free rooms are often too small for them.
"""

from collections.abc import Callable, Sequence

from projections.rooms.planning.solver.lower_bound import unassignable_sections, unassigned_lower_bound
from projections.rooms.planning.solver.partial_assignment import NO_ROOM, Assignment
from projections.rooms.planning.solver.plan_types import Section
from projections.rooms.planning.solver.problem_encoding import PlanningProblem
from projections.rooms.planning.solver.search import Search
from projections.rooms.planning.solver.term_rooms import TermRooms


def problem_with_nearly_free_rooms(rooms: TermRooms, sections: Sequence[Section], since: str) -> PlanningProblem | None:
    """Return the problem in which nearly free rooms are candidates too, or None if no section has any."""
    nearly_free = [rooms.nearly_free_rooms(section, since) for section in sections]
    return PlanningProblem(rooms, sections, (), nearly_free) if any(nearly_free) else None


def assign_remaining_sections(
    problem: PlanningProblem, rooms: Sequence[int], order: Sequence[int], goes_on: Callable[[int], bool]
) -> Assignment:
    """Return the assignment of these `rooms` with as many further sections as possible, preferably early in `order`."""
    assignment = Assignment(problem, enumerate(rooms))
    placed = sum(1 << section for section, room in enumerate(rooms) if room != NO_ROOM)
    # These need no search, so they get their rooms even if the time is up.
    for section in order:
        if assignment.rooms[section] == NO_ROOM and (free_rooms := assignment.free_rooms(section)):
            assignment.put(section, problem.best_room(section, free_rooms))
    assignment.commit()
    excluded = unassignable_sections(assignment, placed)
    search = Search(assignment, placed, goes_on)
    search.maximize_assigned(unassigned_lower_bound(assignment, placed, excluded), excluded)
    search.assign_by_priority(order)
    return assignment
