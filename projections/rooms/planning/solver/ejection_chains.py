"""Make room for late sections by moving as few existing allocations as possible.

A section may displace others, which may displace others in turn. The search is depth-first with iterative deepening,
so that the chain that moves the fewest existing allocations is found first.
"""

from collections.abc import Callable, Hashable, Sequence
from itertools import islice
from typing import Final

from projections.rooms.domain.catalog import positions_in
from projections.rooms.domain.limits import CHANGES_MAX
from projections.rooms.planning.solver.lower_bound import ShortageProver
from projections.rooms.planning.solver.partial_assignment import Assignment

MOVES_MAX: Final = 3
"""The number of existing allocations that one chain may move."""

DISPLACED_MAX: Final = 4
"""The number of sections, existing or new, that one chain may displace."""

ATTEMPTS_MAX: Final = 5_000
"""The number of rooms tried for one section and one number of moves."""

FREE_ROOMS_TRIED: Final = 2


def assign_by_ejection_chains(
    assignment: Assignment,
    order: Sequence[int],
    goes_on: Callable[[int], bool],
    pinned: int = 0,
    moves_max: int = MOVES_MAX,
) -> None:
    """Try a chain for each unassigned section in `order`. No section loses its room, and the `pinned` ones stay.

    `goes_on` is called with the number of new sections that have a room; false ends the search.
    """
    problem = assignment.problem
    placeable_count = sum(map(bool, problem.candidates)) - len(problem.homes)
    prover = ShortageProver(assignment)
    for section in order:
        if not assignment.unassigned >> section & 1 or prover.is_unassignable(section, ~assignment.unassigned):
            continue
        unmoved_sections = assignment.unmoved_allocations()
        # All moves must fit into one correction.
        moves_left = CHANGES_MAX - (len(problem.homes) - unmoved_sections.bit_count())
        for moves in range(min(moves_max, moves_left) + 1):
            if not goes_on(placeable_count - assignment.unassigned.bit_count()):
                return
            chain = _Chain(assignment, unmoved_sections)
            if any(
                chain.place([section], pinned, moves, displaced_count)
                for displaced_count in range(moves, DISPLACED_MAX - (MOVES_MAX - moves_max) + 1)
            ):
                assignment.commit()
                break


class _Chain:
    """One search, limited to ATTEMPTS_MAX. `unmoved` holds the existing allocations that are in their own rooms."""

    def __init__(self, assignment: Assignment, unmoved_sections: int) -> None:
        self._assignment = assignment
        self._unmoved_sections = unmoved_sections
        self._attempt_count = 0
        self._examined_rooms: dict[Hashable, int] = {}

    def place(self, pending: Sequence[int], placed_sections: int, moves: int, displaced: int) -> bool:
        """Find rooms for all `pending` sections, or change nothing and return False.

        At most `displaced` further sections may be displaced, of which `moves` may be unmoved allocations. The
        `placed_sections`, which the chain has already placed, stay where they are.
        """
        if not pending:
            return True
        assignment = self._assignment
        section, *other_sections = sorted(pending, key=lambda candidate: assignment.free_rooms(candidate).bit_count())
        options = self._next_rooms_to_try(section, other_sections, placed_sections, moves, displaced)
        for moved_count, displaced_count, room in options:
            if self._attempt_count >= ATTEMPTS_MAX:
                break
            self._attempt_count += 1
            savepoint = assignment.savepoint()
            evicted_sections = assignment.displace(section, room)
            if self.place(
                [*other_sections, *evicted_sections],
                placed_sections | 1 << section,
                moves - moved_count,
                displaced - displaced_count,
            ):
                return True
            assignment.rollback(savepoint)
        return False

    def _next_rooms_to_try(
        self, section: int, waiting: Sequence[int], placed_sections: int, moves: int, displaced: int
    ) -> list[tuple[int, int, int]]:
        """Return (allocations moved, sections displaced, room) for each room within the limits, cheapest first.

        An occupied room is returned only once for the same slots, limits and `waiting` sections.
        """
        assignment = self._assignment
        free_rooms = assignment.free_rooms(section)
        options = [(0, 0, room) for room in islice(positions_in(free_rooms), FREE_ROOMS_TRIED)]
        if not displaced:
            return options
        # Sections with the same slots displace the same occupants from a room. If ten classes of Monday at 8 could all
        # take the hall, one search for its occupant's next room is enough. That ignores which rooms the path has
        # vacated, and so may miss a chain, but repeating the search would use up ATTEMPTS_MAX.
        subproblem = tuple(assignment.problem.slots[section]), moves, displaced, frozenset(waiting)
        examined_rooms = self._examined_rooms.get(subproblem, 0)
        for room in positions_in(assignment.problem.candidates[section] & ~free_rooms & ~examined_rooms):
            blockers = assignment.blockers(section, room)
            if blockers & placed_sections:  # another path may still use the room
                continue
            examined_rooms |= 1 << room
            moved_count = (blockers & self._unmoved_sections).bit_count()
            displaced_count = blockers.bit_count()
            if moved_count <= moves and displaced_count <= displaced:
                options.append((moved_count, displaced_count, room))
        self._examined_rooms[subproblem] = examined_rooms
        return sorted(options)
