"""Select the meetings of a booking that one line of a list stands for. Several lines may share a booking."""

from datetime import date
from typing import NamedTuple

from projections.rooms.domain.dated_times import DatedTimes, RoomPlacement
from projections.rooms.domain.periods import ALWAYS, NEVER, Times, union
from projections.rooms.domain.placements import whole_meetings
from projections.rooms.queries.placements import PlacedSection
from projections.rooms.queries.upcoming import today_if_running


class LineMeetings(NamedTuple):
    """A section with only the placements that concern one line.

    - `times`: the meetings whose room the line shows; the coming ones, if it has any. Empty if none is booked
    - `is_cancelled`: whether the line states coming meetings, and none of them is booked any more
    - `is_rescheduled`: whether all of `times` are at other hours than those of the line
    """

    section: PlacedSection
    times: Times
    is_cancelled: bool = False
    is_rescheduled: bool = False


def select_line_meetings(
    section: PlacedSection, row_times: Times, line_times: Times | None, today: date | None
) -> LineMeetings:
    """Describe a line from `today` on. `line_times` is its part of `row_times`, or None if it states all of them."""
    calendar = section.calendar
    hours = section.meeting_times.hours
    parts = [when for _, when in section.placements] + ([section.unplaced] if section.unplaced else [])
    booked = union(when.times for when in parts)
    own, moved = ALWAYS, NEVER
    if line_times is not None:
        own = whole_meetings(hours, line_times)
        # The log does not record the line from which a meeting was moved, so it concerns each of them.
        moved = Times.of(hours) - whole_meetings(hours, row_times)
    stated = DatedTimes(row_times if line_times is None else line_times, hours, calendar).times
    period = ALWAYS
    if calendar is not None and today_if_running(calendar, today):
        coming = calendar.days(today)
        if (stated | (booked & own)).overlaps(coming):
            period = coming
            section = section.from_day(today)
    if line_times is not None:
        section = _limited_to(section, own | moved)
    if times := booked & own & period:
        return LineMeetings(section, times)
    if times := booked & moved & period:
        return LineMeetings(section, times, is_rescheduled=True)
    return LineMeetings(section, NEVER, is_cancelled=period != ALWAYS)


def _limited_to(section: PlacedSection, times: Times) -> PlacedSection:
    def limit(when: DatedTimes) -> DatedTimes:
        return when._replace(stored=when.stored & times)

    placements = [RoomPlacement(room, limit(when)) for room, when in section.placements if when.times.overlaps(times)]
    unplaced = limit(section.unplaced) if section.unplaced and section.unplaced.times.overlaps(times) else None
    return section._replace(placements=placements, unplaced=unplaced)
