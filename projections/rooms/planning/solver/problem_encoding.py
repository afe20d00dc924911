"""The planning problem as numbers and bitmasks.

Sections are numbered in list order, followed by the existing allocations that may move. Rooms are renumbered by
capacity, so that the lowest bit of any set of rooms is its smallest room.
"""

from collections.abc import Sequence
from functools import cache, reduce
from operator import or_

from projections.rooms.domain.catalog import Catalog, positions_in
from projections.rooms.domain.meeting_times import meetings
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.planning.solver.plan_types import Section
from projections.rooms.planning.solver.term_rooms import MovableAllocation, TermRooms
from projections.rooms.planning.solver.time_slots import time_slots
from projections.rooms.policies.best_fit import with_department_rooms_first


class PlanningProblem:
    """The sections, the rooms that each can get, and the conflicts between them.

    By room:

    - `positions`: its position in the catalog; `numbers` is the inverse
    - `seats`, `building`
    - `parts`: the single rooms that it occupies
    - `overlapping`: the rooms that share space with it, including itself

    By section:

    - `candidates`: the suitable rooms that nothing outside the problem occupies
    - `nearly_free`: the further candidates that are taken on a few dates, each set with its number of such dates
    - `ranks`: the candidates grouped by rank, best first
    - `department_rooms`: the rooms that it prefers among those of one rank
    - `levels`: the candidates grouped by both, best first
    - `slots`: the slots that it covers
    - `neighbors`: the sections that share a slot with it, including itself
    - `duration`: its weekly meeting time, in five-minute steps

    `in_slot` and `slot_times` give each slot's sections and time. `homes` maps each movable allocation to its room.
    """

    def __init__(
        self,
        rooms: TermRooms,
        new: Sequence[Section],
        movable: Sequence[MovableAllocation],
        nearly_free: Sequence[Sequence[tuple[int, int]]] = (),
    ) -> None:
        self._encode_rooms(rooms.catalog)
        self._encode_sections(rooms, new, movable)
        self._encode_nearly_free_rooms(rooms, nearly_free)
        renumbered = cache(self._renumber_rooms)
        self.department_rooms = [renumbered(section.department_rooms) for section in self.sections]
        self.levels = list(map(with_department_rooms_first, self.ranks, self.department_rooms))
        self.calendar = rooms.calendar
        self._encode_conflicts(rooms.calendar)

    def _encode_rooms(self, catalog: Catalog) -> None:
        self.positions = sorted(range(len(catalog.rooms)), key=lambda position: catalog.rooms[position].seats)
        self.numbers = {position: number for number, position in enumerate(self.positions)}
        self.seats = [catalog.rooms[position].seats for position in self.positions]
        self.building = [catalog.building_at[position] for position in self.positions]
        self.parts = [self._renumber_rooms(catalog.bits[position]) for position in self.positions]
        self.joined = sum(1 << room for room, parts in enumerate(self.parts) if parts != 1 << room)
        self.overlapping = [self._rooms_sharing(parts) for parts in self.parts]

    def _rooms_sharing(self, parts: int) -> list[int]:
        return [room for room in positions_in(parts | self.joined) if self.parts[room] & parts]

    def _encode_sections(
        self, rooms: TermRooms, new_sections: Sequence[Section], movable: Sequence[MovableAllocation]
    ) -> None:
        renumbered = cache(self._renumber_rooms)
        self.sections = [*new_sections, *(allocation.section for allocation in movable)]
        self.homes = {
            index: self.numbers[allocation.room] for index, allocation in enumerate(movable, len(new_sections))
        }
        choices = [
            *map(rooms.available_rooms, new_sections),
            *(_possible_rooms(rooms, allocation) for allocation in movable),
        ]
        self.candidates = [renumbered(choice) for choice in choices]
        self.ranks: list[list[int]] = []
        for section, choice in zip(self.sections, choices, strict=True):
            self.ranks.append([renumbered(level) for level in rooms.rank_rooms(section, choice)])

    def _encode_nearly_free_rooms(self, rooms: TermRooms, nearly_free: Sequence[Sequence[tuple[int, int]]]) -> None:
        renumbered = cache(self._renumber_rooms)
        self.nearly_free: list[Sequence[tuple[int, int]]] = [()] * len(self.sections)
        for index, by_count in enumerate(nearly_free):
            self.nearly_free[index] = [(count, renumbered(choice)) for count, choice in by_count]
            for _, choice in by_count:
                self.candidates[index] |= renumbered(choice)
                self.ranks[index] += map(renumbered, filter(None, rooms.rank_rooms(self.sections[index], choice)))

    def _encode_conflicts(self, calendar: TermCalendar | None) -> None:
        times = [section.fit.times for section in self.sections]
        slots_by_hours, self.slot_times = time_slots(dict.fromkeys(times), calendar)
        self.slots = [slots_by_hours[hours] for hours in times]
        self.duration: list[int] = []
        for hours in times:
            self.duration.append(sum(end - start for start, end in meetings(hours)))
        self.in_slot = [0] * len(self.slot_times)
        for section, slots in enumerate(self.slots):
            for slot in slots:
                self.in_slot[slot] |= 1 << section
        neighbors = {}
        for hours, slots in slots_by_hours.items():
            neighbors[hours] = reduce(or_, (self.in_slot[slot] for slot in slots))
        self.neighbors = [neighbors[hours] for hours in times]

    def _renumber_rooms(self, room_mask: int) -> int:
        flags = f"{room_mask:0{len(self.positions)}b}"[::-1]
        return int("0" + "".join([flags[position] for position in reversed(self.positions)]), 2)

    def best_room(self, section: int, rooms: int) -> int:
        """Return the smallest room of the best rank among some of a section's candidates."""
        best_rooms = next(level & rooms for level in self.levels[section] if level & rooms)
        return (best_rooms & -best_rooms).bit_length() - 1

    def taken_date_count(self, section: int, room: int) -> int:
        """Return the number of a section's meetings for which one of its candidates is taken."""
        for count, rooms in self.nearly_free[section]:
            if rooms >> room & 1:
                return count
        return 0

    def single_rooms(self, rooms: int) -> int:
        """Replace the joined rooms in a set by their parts."""
        return reduce(or_, (self.parts[room] for room in positions_in(rooms & self.joined)), rooms & ~self.joined)


def _possible_rooms(rooms: TermRooms, allocation: MovableAllocation) -> int:
    """Return the rooms in which an allocation may end up, including its own even if that is not suitable.

    As in a correction, a request that states no requirements needs as many seats as its present room has.
    """
    if allocation.is_chosen:
        return 1 << allocation.room
    section, requirements = allocation.section, allocation.section.fit
    if not (requirements.seats or requirements.needs or requirements.wishes):
        section = section._replace(fit=requirements._replace(seats=rooms.catalog.rooms[allocation.room].seats))
    return rooms.available_rooms(section) | 1 << allocation.room
