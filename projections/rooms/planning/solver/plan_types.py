"""The input and the result of the room planner. Import them from `planner`."""

from collections.abc import Callable, Mapping, Sequence
from enum import StrEnum
from typing import NamedTuple, TypeAlias

from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.requirements import Requirements
from projections.rooms.policies.other_times import OtherTime


class Section(NamedTuple):
    """A new request for one room at the meeting times in `fit`.

    Sections with the same `faculty_id` and `program_id` belong to one course, as do the term's existing allocations
    with those ids. `is_lab` is true for a request for a lab, which may get a classroom as a mobile lab.
    `department_rooms` are its `preferred_department_rooms`, which affect only which room it gets, and never whether.
    """

    faculty_id: int
    program_id: int
    fit: Requirements
    is_lab: bool = False
    department_rooms: int = 0


class Move(NamedTuple):
    """A move of an existing allocation from `room` to `to`. The first four fields are those of `commands.Change`."""

    faculty_id: int
    transaction_id: str
    room: str
    to: str
    program_id: int
    fit: Requirements


class FullSlot(NamedTuple):
    """A time at which more sections compete for a set of rooms than it has rooms.

    - `hours`: one meeting time, with its weeks if it is not full in every week
    - `rooms`: all the rooms that the competitors could get, counting a joined room as its parts
    - `sections`: the indexes of the competing sections, with or without a room in the plan
    - `allocated`: the number of existing allocations that also compete; 0 unless they may move
    - `seats`, `needs`: the smallest enrollment of the competitors, and the features that all of them require
    """

    hours: Hours
    rooms: Sequence[str]
    sections: Sequence[int]
    allocated: int
    seats: int
    needs: Sequence[str]

    @property
    def shortage(self) -> int:
        """The number of these sections that every plan leaves without a room."""
        return len(self.sections) + self.allocated - len(self.rooms)


class Cause(StrEnum):
    """Why a section has no room in a plan."""

    NO_SUITABLE_ROOM = "no_suitable_room"
    """No room that its faculty may use has the seats and features."""
    ROOMS_TAKEN = "rooms_taken"
    """Every suitable room is closed or already allocated during one of its meetings."""
    FULL_SLOT = "full_slot"
    """It is one of the sections of a `FullSlot`."""
    NO_SINGLE_ROOM = "no_single_room"
    """No full slot was found, but in this plan no one room is free for all its meetings."""


class Unassigned(NamedTuple):
    """Why a section has no room, and up to three other times at which one is free once the plan is sent.

    The nearest time comes first. Two sections may be offered the same room at the same time.
    """

    cause: Cause
    other_times: Sequence[OtherTime]


class Plan(NamedTuple):
    """The rooms for a list of sections. Sections are identified by their index in that list.

    - `rooms`: each section's room id, or None
    - `moves`: the moves to apply, in one correction, before the sections are sent
    - `upper_bound`: no plan with the same options assigns more sections
    - `assigned_in_order`: the number of sections that get a room if they are decided one by one, without a plan
    - `assigned_ignoring_order`: the number that `ignore_order` assigns; never less than `assigned_count`
    - `full_slots`: in order of time; they may share sections, so their shortages do not add up
    - `unassigned`: the details for each section without a room
    - `timed_out`: whether the time limit ended the search, so that planning again may give another result
    - `has_bound`: False if `upper_bound` is merely the number of sections, because no better one is known
    """

    rooms: Sequence[str | None]
    moves: Sequence[Move]
    upper_bound: int
    assigned_in_order: int
    assigned_ignoring_order: int
    full_slots: Sequence[FullSlot]
    unassigned: Mapping[int, Unassigned]
    timed_out: bool
    has_bound: bool = True

    @property
    def assigned_count(self) -> int:
        """The number of sections that get a room."""
        return len(self.rooms) - len(self.unassigned)

    @property
    def is_optimal(self) -> bool:
        """Whether it is proven that no plan with the same options assigns more sections."""
        return self.assigned_count == self.upper_bound


class Phase(StrEnum):
    """The phases of planning, in order."""

    SEARCH = "search"
    MOVE = "move"
    IMPROVE = "improve"


Progress: TypeAlias = Callable[[Phase, int], None]
"""Receives the current phase and the number of sections that have a room so far. May be called many times a second."""
