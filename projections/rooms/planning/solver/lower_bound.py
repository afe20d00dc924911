"""Prove that some sections must remain without a room.

Within one slot, assigning rooms is bipartite matching. By Hall's theorem, a slot is full if some n of its sections can
use only m < n rooms between them, and every plan then leaves at least n - m of those sections unassigned.
"""

from collections.abc import Iterable, Iterator, Sequence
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
    problem = assignment.problem
    sections = problem.in_slot[slot] & among
    if not sections & assignment.unassigned:
        return []
    rooms = assignment.rooms
    matching = {
        lowest_set_bit(problem.parts[rooms[member]]): member
        for member in _members_of_large_set(sections)
        if rooms[member] != NO_ROOM
    }
    disjoint_sets: list[HallSet] = []
    for section in positions_in(sections & assignment.unassigned):
        if (search_result := _augment_matching(assignment, matching, section)) is not None:
            competitors, contested_rooms = search_result
            for other in [other for other in disjoint_sets if other.rooms & contested_rooms]:
                disjoint_sets.remove(other)
                competitors, contested_rooms = competitors | other.sections, contested_rooms | other.rooms
            disjoint_sets.append(HallSet(slot, competitors, contested_rooms))
    return disjoint_sets


def _members_of_large_set(sections: int) -> Iterator[int]:
    """Yield what `positions_in` does, without copying a bitmask of thousands of sections for each of its members."""
    digits = f"{sections:b}"[::-1]
    member = digits.find("1")
    while member >= 0:
        yield member
        member = digits.find("1", member + 1)


def _augment_matching(assignment: Assignment, matching: dict[int, int], section: int) -> tuple[int, int] | None:
    """Add a section to a matching (room to section) along an alternating path.

    If there is no such path, return the sections and the rooms that the search reached.
    """
    problem, reached_rooms = assignment.problem, 0
    previous: dict[int, int] = {}
    queue = [(section, NO_ROOM)]
    for current_section, current_room in queue:
        new_rooms = problem.single_rooms(problem.candidates[current_section]) & ~reached_rooms
        reached_rooms |= new_rooms
        for room in positions_in(new_rooms):
            previous[room] = current_room
            if room not in matching:
                while room != NO_ROOM:
                    matching[room] = matching.get(previous[room], section)
                    room = previous[room]
                return None
            queue.append((matching[room], room))
    return sum(1 << member for member, _ in queue), reached_rooms


def is_provably_unassignable(assignment: Assignment, section: int, kept: int) -> bool:
    """Return whether it is proven that an unassigned section cannot have a room while the sections `kept` have one."""
    return any(hall_sets(assignment, slot, kept | 1 << section) for slot in assignment.problem.slots[section])


def unassignable_sections(assignment: Assignment, required: int) -> int:
    """Return the sections that provably have no room in any plan that serves the `required` sections."""
    return sum(
        1 << section
        for section in positions_in(assignment.unassigned)
        if is_provably_unassignable(assignment, section, required)
    )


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
