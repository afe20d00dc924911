"""Times together with a term's calendar, for showing them as dates."""

from __future__ import annotations

from datetime import date
from itertools import groupby
from typing import NamedTuple

from projections.rooms.domain.meeting_times import Hours, spans_of
from projections.rooms.domain.periods import WHOLE_DAYS, Period, Times
from projections.rooms.domain.term_calendar import Occurrence, TermCalendar, is_weekly, occupied


class DatedTimes(NamedTuple):
    """Some of a request's times, or the times of a closure, together with the term's calendar.

    `stored` does not depend on the calendar. `hours` is the request's `Requirements.times`, and empty for a closure.
    Without a calendar there are no dates, and only `periods` describes the times.
    """

    stored: Times
    hours: Hours
    calendar: TermCalendar | None

    @property
    def times(self) -> Times:
        """The times that take effect: within the term and, for weekly meetings, outside its breaks."""
        return occupied(self.calendar, self.stored, is_weekly(self.hours))

    @property
    def is_whole(self) -> bool:
        """Whether these are all of the request's times or, for a closure, the whole term."""
        return self.times == self._replace(stored=Times.of(self.hours)).times

    @property
    def periods(self) -> tuple[Period, ...]:
        return self.times.periods()

    def occurrences(self) -> list[Occurrence]:
        """Return the date and hours of each meeting, in chronological order."""
        if (calendar := self.calendar) is None:
            return []
        times = self.times
        times_by_meeting = (times & Times((span,)) for span in spans_of(self.hours or WHOLE_DAYS))
        return sorted(occurrence for meeting in times_by_meeting for occurrence in calendar.occurrences(meeting))

    def date_ranges(self) -> list[tuple[date, date]]:
        """Return the first and last date of each run that none of the request's other dates interrupts."""
        selected_days = {occurrence.day for occurrence in self.occurrences()}
        all_days = sorted({occurrence.day for occurrence in self._replace(stored=Times.of(self.hours)).occurrences()})
        runs = (list(days) for is_selected, days in groupby(all_days, key=selected_days.__contains__) if is_selected)
        return [(days[0], days[-1]) for days in runs]


class RoomPlacement(NamedTuple):
    """A room, and when an allocation has it."""

    room: str
    when: DatedTimes
