"""A conflict-free assignment of rooms to some of a problem's sections, with undo."""

from collections.abc import Iterable, Sequence
from typing import Final

from projections.rooms.domain.catalog import positions_in
from projections.rooms.planning.solver.problem_encoding import PlanningProblem

NO_ROOM: Final = -1


def lowest_set_bit(members: int) -> int:
    """Return the lowest member of a bitmask, or NO_ROOM if it is empty."""
    return (members & -members).bit_length() - 1


class Assignment:
    """The room of each section, or NO_ROOM.

    `unassigned` is the bitmask of the sections that have candidate rooms but no room. `users` has, for each room, the
    bitmask of the sections in it or in a room that shares space with it.
    """

    def __init__(self, problem: PlanningProblem, rooms: Iterable[tuple[int, int]] = ()) -> None:
        self.problem = problem
        self.rooms = [NO_ROOM] * len(problem.sections)
        self.unassigned = sum(1 << section for section, candidates in enumerate(problem.candidates) if candidates)
        self.users = [0] * len(problem.parts)
        self._occupied_rooms_by_slot = [0] * len(problem.in_slot)
        self._undo_log: list[tuple[int, int]] = []
        for section, room in rooms:
            self._set(section, room)

    def free_rooms(self, section: int) -> int:
        """Return the section's candidates that are free. Its own room counts as occupied."""
        problem, occupied_by_slot = self.problem, self._occupied_rooms_by_slot
        occupied = 0
        for slot in problem.slots[section]:
            occupied |= occupied_by_slot[slot]
        free_rooms = problem.candidates[section] & ~occupied
        if free_rooms & problem.joined:
            free_rooms -= sum(
                1 << room for room in positions_in(free_rooms & problem.joined) if problem.parts[room] & occupied
            )
        return free_rooms

    def blockers(self, section: int, room: int) -> int:
        """Return the sections that occupy the room during the section's meetings."""
        return self.problem.neighbors[section] & self.users[room]

    def unmoved_allocations(self) -> int:
        """Return the existing allocations that are in their own rooms."""
        homes, rooms = self.problem.homes, self.rooms
        allocations = (1 << len(rooms)) - (1 << len(rooms) - len(homes))  # they follow the new sections
        return allocations - sum(1 << section for section, home_room in homes.items() if rooms[section] != home_room)

    def put(self, section: int, room: int) -> None:
        """Give a section a free room, or NO_ROOM."""
        self._undo_log.append((section, self.rooms[section]))
        self._set(section, room)

    def displace(self, section: int, room: int) -> Sequence[int]:
        """Give a section a room, and return the other sections that lose theirs as a result."""
        evicted_sections = [other for other in positions_in(self.blockers(section, room)) if other != section]
        for other in evicted_sections:
            self.put(other, NO_ROOM)
        self.put(section, room)
        return evicted_sections

    def replace(self, occupant: int, section: int) -> None:
        """Give the room of `occupant` to an unassigned section that has no other blocker there.

        This is a faster `displace`, which updates each bitmask once for both sections.
        """
        problem, rooms = self.problem, self.rooms
        room = rooms[occupant]
        self._undo_log += (occupant, room), (section, NO_ROOM)
        rooms[occupant], rooms[section] = NO_ROOM, room
        both_sections = 1 << occupant | 1 << section
        self.unassigned ^= both_sections
        for overlapping_room in problem.overlapping[room]:
            self.users[overlapping_room] ^= both_sections
        # Most sections follow a common grid. If both have the same slots, the room stays occupied as it is.
        if problem.slots[occupant] != problem.slots[section]:
            parts, occupied = problem.parts[room], self._occupied_rooms_by_slot
            for slot in problem.slots[occupant]:
                occupied[slot] ^= parts
            for slot in problem.slots[section]:
                occupied[slot] ^= parts

    def savepoint(self) -> int:
        """Return a value with which `rollback` restores the current rooms, until the next `commit`."""
        return len(self._undo_log)

    def rollback(self, savepoint: int = 0) -> None:
        """Undo the changes since a savepoint, by default since the last `commit`."""
        # A chain moves the same few sections many times. Reading the log backwards keeps the earliest room of each.
        earlier_rooms = dict(reversed(self._undo_log[savepoint:]))
        del self._undo_log[savepoint:]
        for section, room in earlier_rooms.items():
            if room != self.rooms[section]:
                self._set(section, room)

    def commit(self) -> None:
        """Keep the changes made so far."""
        self._undo_log.clear()

    def restore(self, rooms: Sequence[int]) -> None:
        """Return to an earlier copy of `rooms`, and commit."""
        for section, room in enumerate(rooms):
            if room != self.rooms[section]:
                self._set(section, room)
        self.commit()

    def _set(self, section: int, room: int) -> None:
        # Bits are toggled, so several changes give the same result in any order, even if they conflict on the way.
        problem, occupied, bit = self.problem, self._occupied_rooms_by_slot, 1 << section
        for changed_room in (self.rooms[section], room):
            if changed_room == NO_ROOM:
                self.unassigned ^= bit if problem.candidates[section] else 0
                continue
            parts = problem.parts[changed_room]
            for slot in problem.slots[section]:
                occupied[slot] ^= parts
            for other in problem.overlapping[changed_room]:
                self.users[other] ^= bit
        self.rooms[section] = room
