"""Find the nearly free rooms of a series."""

from collections.abc import Callable
from functools import cache

from projections.rooms.domain.catalog import Catalog, positions_in
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.taken_dates import meetings_by_weekly_time, nearly_free_rooms
from projections.rooms.domain.term_calendar import Occurrence, TermCalendar
from projections.rooms.policies.best_fit import available_rooms


def taken_meetings_by_room(
    catalog: Catalog, calendar: TermCalendar, hours: Hours, rooms: int, free_during: Callable[[Times], int]
) -> dict[int, list[Occurrence]]:
    """Return the taken meetings of each nearly free one of `rooms`, by position, beginning with the fewest.

    `hours` is the request's `Requirements.times`, and `free_during` returns single rooms. Free rooms are left out.
    """

    @cache
    def free_rooms_for(meeting: Times) -> int:
        return available_rooms(catalog, free_during(meeting), ANY)

    groups = meetings_by_weekly_time(hours, calendar)
    meetings = {calendar.occurrences(times)[0]: times for group in groups for times in group}
    taken_meetings = {}
    for level in nearly_free_rooms(groups, rooms, free_rooms_for)[1:]:
        for position in positions_in(level):
            taken = (meeting for meeting, times in meetings.items() if not free_rooms_for(times) >> position & 1)
            taken_meetings[position] = sorted(taken)
    return taken_meetings
