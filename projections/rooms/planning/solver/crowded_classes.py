"""Move classes that have outgrown their rooms, and return others to the rooms that their rows name."""

from collections.abc import Callable

from projections.rooms.domain.limits import CHANGES_MAX
from projections.rooms.planning.solver.ejection_chains import assign_by_ejection_chains
from projections.rooms.planning.solver.partial_assignment import NO_ROOM, Assignment


def seat_crowded_classes(assignment: Assignment, pinned: int, moves_max: int, has_time: Callable[[], bool]) -> bool:
    """Try a chain for each allocation that lacks seats, worst first, and return whether any succeeded.

    The `pinned` allocations stay. A class that has left a room with too few seats loses it as a candidate.
    """
    problem, has_gained = assignment.problem, False
    spare_seats = {each: problem.seats[home] - problem.sections[each].fit.seats for each, home in problem.homes.items()}
    for section, home in sorted(problem.homes.items(), key=lambda item: spare_seats[item[0]]):
        is_crowded = problem.seats[home] > 0 and spare_seats[section] < 0
        if not is_crowded or pinned >> section & 1 or problem.candidates[section] == 1 << home:
            continue
        if not has_time():
            break
        problem.candidates[section] &= ~(1 << home)
        if assignment.rooms[section] != home:
            continue
        assignment.put(section, NO_ROOM)
        assign_by_ejection_chains(assignment, [section], lambda _: has_time(), pinned, moves_max)
        if assignment.rooms[section] == NO_ROOM:
            problem.candidates[section] |= 1 << home
            assignment.put(section, home)
        has_gained |= assignment.rooms[section] != home
    return has_gained


def move_to_named_rooms(assignment: Assignment, named_rooms: dict[int, int]) -> None:
    """Give sections the named rooms that the plan has freed, because the next import would move them there."""
    problem, waiting = assignment.problem, {}
    for section, room in (problem.homes | named_rooms).items():
        if assignment.rooms[section] not in (room, NO_ROOM) and problem.candidates[section] >> room & 1:
            waiting[section] = room
    # They move together, so that they can swap rooms. One that must stay may block further ones.
    while waiting:
        savepoint = assignment.savepoint()
        for section in waiting:
            assignment.put(section, NO_ROOM)
        blocked = {section for section, room in waiting.items() if assignment.blockers(section, room)}
        for section, room in () if blocked else waiting.items():
            if assignment.blockers(section, room):
                blocked.add(section)
            else:
                assignment.put(section, room)
        if not blocked and len(problem.homes) - assignment.unmoved_allocations().bit_count() <= CHANGES_MAX:
            return
        assignment.rollback(savepoint)
        waiting = {section: room for section, room in waiting.items() if blocked and section not in blocked}
