"""Times together with a term's calendar, for showing them as dates."""

from datetime import date
from functools import lru_cache
from itertools import groupby
from typing import NamedTuple

from projections.rooms.domain.meeting_times import (
    ALL_WEEKS,
    SLOT_MINUTES,
    SLOTS_A_DAY,
    Hours,
    Span,
    is_weekly,
    spans_of,
    week_mask,
)
from projections.rooms.domain.periods import WHOLE_DAYS, Period, Times
from projections.rooms.domain.placements import meeting_periods
from projections.rooms.domain.real_week import real_weekday
from projections.rooms.domain.term_calendar import Occurrence, TermCalendar, times_within_term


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
        return times_within_term(self.calendar, self.stored, is_weekly(self.hours))

    @property
    def covers_all_times(self) -> bool:
        """Whether these are all of the request's times or, for a closure, the whole term."""
        return self.times == self._replace(stored=Times.of(self.hours)).times

    @property
    def periods(self) -> tuple[Period, ...]:
        return meeting_periods(self.hours, self.times)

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


def whole_day_span(day: date, calendar: TermCalendar | None) -> Span:
    """Return the stored times of a date of the term. Without a calendar, those of its weekday in every week."""
    midnight = (real_weekday(day) if calendar is None else calendar.stored_weekday(day)) * SLOTS_A_DAY
    weeks = ALL_WEEKS if calendar is None else week_mask([calendar.stored_week(day)])
    return midnight, midnight + SLOTS_A_DAY, weeks


@lru_cache(maxsize=16_384)  # a term has few distinct meeting times
def times_on(times: Times, hours: Hours, calendar: TermCalendar | None, day: date) -> tuple[tuple[int, int], ...]:
    """Return the start and end of each meeting of `hours` that `times` contains on a date, in minutes.

    Without a calendar, a date stands for its weekday in any week.
    """
    if calendar is not None and day not in calendar:
        return ()
    whole_day = whole_day_span(day, calendar)
    midnight = whole_day[0]
    on_day = times_within_term(calendar, times, is_weekly(hours)) & Times((whole_day,))
    spans = (span for meeting in spans_of(hours or WHOLE_DAYS) for span in (on_day & Times((meeting,))).spans)
    return tuple(((start - midnight) * SLOT_MINUTES, (end - midnight) * SLOT_MINUTES) for start, end, _ in spans)
