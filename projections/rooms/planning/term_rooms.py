"""Read a term's rooms and allocations for the planner. No other module of the planner knows the write model.

Rooms are catalog positions, and sets of rooms are bitmasks.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from projections.rooms.decisions.corrections import FreeRooms
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.term_calendar import requested_times
from projections.rooms.domain.transaction_ids import transaction_id_of
from projections.rooms.planning.plan_types import Section
from projections.rooms.policies.best_fit import available, best_fit, index_of, preference_levels, suited
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import WriteModel


class MovableAllocation(NamedTuple):
    """A confirmed allocation of one room with meeting times, which is the only kind that a plan may move."""

    section: Section
    transaction_id: str
    room: int


def allocations_of(state: WriteModel, term: Term) -> Sequence[MovableAllocation]:
    """Return the term's confirmed allocations that have one room for all their meetings."""
    return [
        MovableAllocation(
            Section(faculty_id, outcome.program_id, outcome.fit, is_lab=not outcome.rooms.classrooms),
            transaction_id_of(request_id),
            outcome.positions[0],
        )
        for (faculty_id, request_id), outcome in state.confirmed(term)
        if outcome.hours and len(outcome.positions) == 1 and (faculty_id, request_id) not in term.split
        and requested_times(term.calendar, outcome.hours)
    ]  # fmt: skip


class TermRooms:
    """A scratch copy of a term's occupancy, without the `vacated` allocations."""

    def __init__(self, term: Term, vacated: Iterable[MovableAllocation] = ()) -> None:
        self.catalog, self.calendar = term.catalog, term.calendar
        self._index = index_of(term.catalog)
        self._occupancy = FreeRooms(term)
        self._free_at: dict[Hours, int] = {}
        for section, transaction_id, room in vacated:
            self._occupancy.leave((section.faculty_id, transaction_id), self.catalog.bits[room], section.fit.times)

    def suitable(self, section: Section) -> int:
        """Return the rooms that the server would give to the section if they were free."""
        return suited(self.catalog, section.fit) & self._allowed_rooms(section)

    def available(self, section: Section) -> int:
        """Return the suitable rooms that are free for all meetings of the section."""
        return available(self.catalog, self._free_rooms(section), section.fit) & self._allowed_rooms(section)

    def ranked(self, section: Section, rooms: int) -> Sequence[int]:
        """Split `rooms` into groups, best first, as `best_fit` ranks them. Groups may be empty."""
        kinds = (rooms & self._index.labs, rooms & ~self._index.labs) if section.is_lab else (rooms,)
        return [level for kind in kinds for level in preference_levels(self._index, kind, section.fit.wishes)]

    def best_fit(self, section: Section) -> int | None:
        """Return the room that the server would choose for the section without a plan, or None for a denial."""
        labs = int(section.is_lab)
        selection = best_fit(self.catalog, self._free_rooms(section), 1 - labs, labs, False, section.fit)
        return None if selection is None else (*selection.classrooms, *selection.labs, *selection.mobile)[0]

    def take(self, section: Section, room: int) -> None:
        """Occupy a free room during the section's meetings."""
        self._occupancy.take(self.catalog.bits[room], section.fit.times)
        self._free_at.clear()

    def _free_rooms(self, section: Section) -> int:
        times = section.fit.times
        if times not in self._free_at:
            self._free_at[times] = self._occupancy.free_at(times)
        return self._free_at[times] & self.catalog.open_to(section.faculty_id)

    def _allowed_rooms(self, section: Section) -> int:
        return self.catalog.open_to(section.faculty_id) & (-1 if section.is_lab else ~self._index.labs)
