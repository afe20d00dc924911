"""Prove that some sections must remain without a room.

Within one slot, assigning rooms is bipartite matching. By Hall's theorem, a slot is full if some n of its sections can
use only m < n rooms between them, and every plan then leaves at least n - m of those sections unassigned.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from projections.rooms.domain.catalog import positions_in
from projections.rooms.planning.solver.partial_assignment import NO_ROOM, Assignment, lowest_set_bit


class HallSet(NamedTuple):
    """Sections of one slot that outnumber all the single rooms that they can use. Both are bitmasks."""

    slot: int
    sections: int
    rooms: int

    @property
    def shortage(self) -> int:
        """The number of these sections that cannot have a room."""
        return self.sections.bit_count() - self.rooms.bit_count()


def hall_sets(assignment: Assignment, slot: int, among: int = -1) -> Sequence[HallSet]:
    """Return the disjoint Hall sets that account for a slot's whole shortage, considering only the sections `among`.

    The assignment only serves as the initial matching; the result does not depend on it.
    """
    sections = assignment.problem.in_slot[slot] & among
    if not sections & assignment.unassigned:
        return []
    matching = _SlotMatching(assignment, sections)
    disjoint_sets: list[HallSet] = []
    for section in positions_in(sections & assignment.unassigned):
        if (search_result := matching.add(section)) is not None:
            competitors, contested_rooms = search_result
            for other in [other for other in disjoint_sets if other.rooms & contested_rooms]:
                disjoint_sets.remove(other)
                competitors, contested_rooms = competitors | other.sections, contested_rooms | other.rooms
            disjoint_sets.append(HallSet(slot, competitors, contested_rooms))
    return disjoint_sets


class _SlotMatching:
    """A single room for each of some sections of one slot. It begins with the rooms that they have in an assignment.

    `exhausted_rooms` are those that a failed search has reached. Their sections can use no other rooms, so no later
    search needs to enter them.
    """

    def __init__(self, assignment: Assignment, sections: int, exhausted_rooms: int = 0) -> None:
        self._assignment = assignment
        self._sections = sections
        self.exhausted_rooms = exhausted_rooms
        self._reassigned_rooms: dict[int, int] = {}

    def _section_in(self, room: int) -> int | None:
        """Return the section that has a single room. A section in a joined room has only its first part."""
        if room in self._reassigned_rooms:
            return self._reassigned_rooms[room]
        assignment = self._assignment
        # Most searches visit few rooms, so listing all occupants first would take longer than the search.
        section = (assignment.users[room] & self._sections).bit_length() - 1
        if section < 0 or lowest_set_bit(assignment.problem.parts[assignment.rooms[section]]) != room:
            return None
        return section

    def add(self, section: int) -> tuple[int, int] | None:
        """Give a section a room along an alternating path.

        If there is no such path, return the sections that the search reached, and all the rooms that they can use.
        """
        problem, reached_rooms = self._assignment.problem, 0
        previous: dict[int, tuple[int, int]] = {}
        queue = [(section, NO_ROOM)]
        for current_section, current_room in queue:
            new_rooms = problem.single_rooms(problem.candidates[current_section]) & ~reached_rooms
            reached_rooms |= new_rooms
            for room in positions_in(new_rooms & ~self.exhausted_rooms):
                previous[room] = current_section, current_room
                if (occupant := self._section_in(room)) is None:
                    while room != NO_ROOM:
                        self._reassigned_rooms[room], room = previous[room]
                    return None
                queue.append((occupant, room))
        self.exhausted_rooms |= reached_rooms
        return sum(1 << member for member, _ in queue), reached_rooms


class ShortageProver:
    """Proves that unassigned sections cannot have a room while certain others keep one.

    It remembers the rooms that those others exhaust, so each call must keep all the sections that earlier calls kept.
    """

    def __init__(self, assignment: Assignment) -> None:
        self._assignment = assignment
        self._exhausted_rooms = [0] * len(assignment.problem.in_slot)

    def is_unassignable(self, section: int, kept: int) -> bool:
        """Return whether it is proven that a section cannot have a room. The sections `kept` must have theirs."""
        problem = self._assignment.problem
        rooms = problem.single_rooms(problem.candidates[section])
        if any(not rooms & ~self._exhausted_rooms[slot] for slot in problem.slots[section]):
            return True
        for slot in problem.slots[section]:
            matching = _SlotMatching(self._assignment, problem.in_slot[slot] & kept, self._exhausted_rooms[slot])
            if matching.add(section) is not None:
                self._exhausted_rooms[slot] = matching.exhausted_rooms
                return True
        return False


def unassignable_sections(assignment: Assignment, required: int) -> int:
    """Return the sections that provably have no room in any plan that serves the `required` sections."""
    prover = ShortageProver(assignment)
    unassigned = positions_in(assignment.unassigned)
    return sum(1 << section for section in unassigned if prover.is_unassignable(section, required))


def unassigned_lower_bound(assignment: Assignment, required: int, excluded: int) -> int:
    """Return a lower bound on the sections with candidates that stay unassigned if all `required` sections are served.

    `excluded` is the result of `unassignable_sections`.
    """
    slots = range(len(assignment.problem.in_slot))
    full_sets = [hall_set for slot in slots for hall_set in hall_sets(assignment, slot, ~excluded)]
    orders = (
        sorted(full_sets, key=lambda hall_set: -hall_set.shortage),
        sorted(full_sets, key=lambda hall_set: (hall_set.sections & ~required).bit_count() / hall_set.shortage),
    )
    return excluded.bit_count() + max(_total_shortage(assignment, order, required) for order in orders)


def _total_shortage(assignment: Assignment, full_sets: Iterable[HallSet], required_sections: int) -> int:
    """Add up shortages without counting any section twice.

    Sets may share required sections, because those are never the ones left out.
    """
    total = counted_sections = 0
    for full_set in full_sets:
        for hall_set in hall_sets(assignment, full_set.slot, full_set.sections & ~counted_sections):
            total += hall_set.shortage
            counted_sections |= hall_set.sections & ~required_sections
    return total
