"""Move assigned sections into their departments' rooms, and the occupants of those rooms into others.

No section loses its room or gets one of a lower rank. At busy hours hardly a room is free, so an occupant may displace
a further section in turn, which simple exchanges do not try.
"""

from collections.abc import Callable
from itertools import islice
from typing import Final

from projections.rooms.domain.catalog import positions_in
from projections.rooms.planning.solver.partial_assignment import NO_ROOM, Assignment

CHAIN_LENGTH_MAX: Final = 3
"""The number of times that one move may displace sections in turn."""

OCCUPIED_ROOMS_TRIED: Final = 24
"""The number of rooms, smallest first, that a displaced section tries to take from others."""


def move_into_department_rooms(assignment: Assignment, goes_on: Callable[[], bool]) -> None:
    """Try each section once, until `goes_on` returns false."""
    problem = assignment.problem
    moves = _DepartmentMoves(assignment)
    sections = [section for section, room in enumerate(assignment.rooms) if room != NO_ROOM]
    # Short sections with little choice go first, so that as many as possible fit into a department's rooms.
    sections.sort(key=lambda section: (problem.duration[section], moves.own_rooms(section).bit_count()))
    for section in sections:
        if not goes_on():
            return
        moves.move_to_own_room(section)


class _DepartmentMoves:
    def __init__(self, assignment: Assignment) -> None:
        self._assignment = assignment
        self._problem = assignment.problem
        self._settled_sections = assignment.unmoved_allocations()
        self._tried_sections = 0
        self._acceptable_rooms = [self._rooms_no_worse(section, room) for section, room in enumerate(assignment.rooms)]

    def _rooms_no_worse(self, section: int, room: int) -> int:
        rooms = 0
        for rank in self._problem.ranks[section] if room != NO_ROOM else ():
            rooms |= rank
            if rank >> room & 1:
                break
        return rooms & self._problem.candidates[section]  # a class must not return to a room that it has outgrown

    def own_rooms(self, section: int) -> int:
        return self._problem.department_rooms[section] & self._acceptable_rooms[section]

    def move_to_own_room(self, section: int) -> None:
        assignment = self._assignment
        own_rooms = self.own_rooms(section)
        if not own_rooms or self._settled_sections >> section & 1:
            return
        if not own_rooms >> assignment.rooms[section] & 1:
            assignment.commit()
            assignment.put(section, NO_ROOM)
            self._tried_sections = self._settled_sections
            if not self._place(section, own_rooms, CHAIN_LENGTH_MAX):
                assignment.rollback()
                return
            assignment.commit()
        self._settled_sections |= 1 << section

    def _place(self, section: int, rooms: int, chain_length: int) -> bool:
        """Give an unplaced section one of `rooms`, or change nothing. One move displaces no section twice."""
        assignment = self._assignment
        self._tried_sections |= 1 << section
        if free_rooms := assignment.free_rooms(section) & rooms:
            assignment.put(section, self._problem.best_room(section, free_rooms))
            return True
        if not chain_length:
            return False
        for room in islice(positions_in(rooms), OCCUPIED_ROOMS_TRIED):
            blockers = assignment.blockers(section, room)
            if blockers & self._tried_sections or blockers.bit_count() > chain_length:
                continue
            # The last link needs a free room. Testing that first spares most changes that would be undone.
            if chain_length == 1 and not assignment.free_rooms(blockers.bit_length() - 1):
                self._tried_sections |= blockers
                continue
            savepoint = assignment.savepoint()
            displaced = assignment.displace(section, room)
            if all(self._place(each, self._acceptable_rooms[each], chain_length - 1) for each in displaced):
                return True
            assignment.rollback(savepoint)
        return False
