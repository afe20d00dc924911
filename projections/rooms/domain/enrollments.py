"""Internal: the enrollments of a booking, which are stored by day but belong to its meetings."""

from __future__ import annotations

from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.requested_dates import times_by_enrollment
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar, requested_times


def meetings_by_enrollment(requirements: Requirements, times: Times, calendar: TermCalendar | None) -> dict[int, Times]:
    """Divide `times` into one part for each enrollment that a meeting has.

    Times without a meeting, such as breaks, join the lowest one. On their own they would get a room that nobody uses.
    """
    if not requirements.earlier_seats:
        return {requirements.seats: times}
    all_parts: dict[int, Times] = {}
    for seats, part in times_by_enrollment(requirements, times, calendar):
        all_parts[seats] = all_parts.get(seats, NEVER) | part
    meetings = requested_times(calendar, requirements.times)
    parts = {seats: part for seats, part in all_parts.items() if part.overlaps(meetings)}
    lowest = min(parts, default=requirements.seats)
    for seats in all_parts.keys() - parts.keys():
        parts[lowest] = parts.get(lowest, NEVER) | all_parts[seats]
    return parts
