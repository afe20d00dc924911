"""The checker's view of one proposal or allocation: when it meets, and in which rooms."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import date

from projections.rooms.audit.checked_calendar import (
    ALL_WEEKS,
    EVERYTHING,
    WEEK,
    WEEKS,
    times_of,
    times_of_periods,
    times_of_schedule,
)
from projections.rooms.domain.requirements import ANY, Requirements


@dataclass(slots=True)
class CheckedBooking:
    """A proposal or allocation. `rooms` has the times of each room, and `as_labs` the rooms that serve as labs.

    The checker reads only the stored fields of `request`, and never calls its methods. A booking that `is_released`
    has only the meetings from before its release.
    """

    hours: tuple[int, ...]
    weeks: int
    granted: int
    """The number of rooms granted, which is the most that it may have at one time unless it has a headcount."""
    rooms: dict[str, int]
    as_labs: set[str]
    request: Requirements = ANY
    is_released: bool = False
    is_for_one_room: bool = True
    times: int = field(init=False)
    skips_breaks: bool = field(init=False)

    def __post_init__(self) -> None:
        self._derive_times()

    def _derive_times(self) -> None:
        schedule = self.request.schedule
        self.times = times_of_schedule(schedule) if schedule else times_of(self.hours, self.weeks)
        self.skips_breaks = self.request.skips_breaks if schedule or self.weeks else bool(self.hours)

    def meetings(self) -> set[tuple[int, int]]:
        return set(self._weeks_by_meeting())

    def meeting_starts(self) -> int:
        """Return the first slot of each meeting."""
        meetings = self._weeks_by_meeting().items()
        return times_of_schedule(tuple((start, start + 1, weeks) for (start, _), weeks in meetings))

    def times_of_instructor(self, account: str) -> int:
        """Return the times at which the meetings that an account teaches may begin."""
        periods = [(hours, weeks) for instructor, hours, weeks in self.request.assignments if instructor == account]
        return EVERYTHING if account in self.request.accounts and not periods else times_of_periods(periods)

    def seats_on(self, day: date) -> int:
        for end_date, seats in self.request.earlier_seats:
            if day.isoformat() < end_date:
                return seats
        return self.request.seats

    def meetings_overlapping(self, scope: int) -> int:
        """Return the whole meetings that overlap `scope`, or `scope` itself for a request without meetings."""
        meetings = [((1 << end) - (1 << start), weeks) for (start, end), weeks in self._weeks_by_meeting().items()]
        if not meetings:
            return scope
        if scope == EVERYTHING:
            return self.times
        touched_times = 0
        for week in range(WEEKS):
            in_week = scope >> week * WEEK & (1 << WEEK) - 1
            touched = sum(slots for slots, weeks in meetings if slots & in_week and weeks >> week & 1)
            touched_times |= touched << week * WEEK
        return touched_times

    def amend(self, request: Requirements) -> None:
        """Replace the request. A room that the booking had only for some meetings keeps those that did not change."""
        old_times = self.times
        old_meetings = self._weeks_by_meeting()
        self.request, self.hours, self.weeks = request, request.hours, request.weeks
        self._derive_times()
        meetings = self._weeks_by_meeting()
        if meetings == old_meetings:
            return
        unchanged_times = times_of_schedule(
            tuple((*meeting, weeks & old_meetings.get(meeting, 0)) for meeting, weeks in meetings.items())
        )
        self.set_rooms(
            {room: self.times if times == old_times else times & unchanged_times for room, times in self.rooms.items()}
        )

    def rename(self, names: Mapping[str, str]) -> None:
        """Rename rooms, given a mapping from old to new names."""
        self.rooms = {names.get(room, room): times for room, times in self.rooms.items()}
        self.as_labs = {names.get(room, room) for room in self.as_labs}

    def set_rooms(self, rooms: dict[str, int]) -> None:
        """Replace the rooms, leaving out those without times."""
        self.rooms = {room: times for room, times in rooms.items() if times}
        self.as_labs = self.as_labs & self.rooms.keys()

    def _weeks_by_meeting(self) -> dict[tuple[int, int], int]:
        if self.request.schedule:
            return {(start, end): weeks for start, end, weeks in self.request.schedule}
        return dict.fromkeys(zip(self.hours[::2], self.hours[1::2], strict=True), self.weeks or ALL_WEEKS)
