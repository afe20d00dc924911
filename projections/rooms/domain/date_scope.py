"""The dates to which a change applies. In a running term, the default is from today on."""

from datetime import date
from typing import Final, NamedTuple

from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.meeting_times import SLOT_MINUTES
from projections.rooms.domain.periods import ALWAYS, Times
from projections.rooms.domain.requested_dates import has_past_meeting, span_on_date, stated_range
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import InvalidDates, Occurrence, TermCalendar, parse_date, requested_times


class DateScope(NamedTuple):
    """The times to which a change applies, and their first and last day if they have one.

    `is_default` means that `first` is merely today, rather than a day that the user chose. `now` is the part of
    today that is over, if the user chose no first day.
    """

    times: Times = ALWAYS
    first: date | None = None
    last: date | None = None
    is_default: bool = False
    now: Occurrence | None = None

    def for_request(self, requirements: Requirements, calendar: TermCalendar | None) -> DateScope:
        """Return the scope for one allocation. The default does not divide one without meeting times or a past."""
        if calendar is not None and self.now is not None and requirements.hours:
            # Meetings that have ended today are past too. One that is in progress is not.
            today, _, minute = self.now
            times = requested_times(calendar, requirements.times) & calendar.days(today, today)
            meetings = DatedTimes(times, requirements.times, calendar).occurrences()
            if ends := [meeting.end for meeting in meetings if meeting.end <= minute]:
                return self.from_minute(max(ends), calendar)
        if not self.is_default or calendar is None or self.first is None:
            return self
        if requirements.hours and has_past_meeting(requirements.times, calendar, self.first):
            return self
        return WHOLE if self.last is None else DateScope(calendar.days(None, self.last), None, self.last)

    def from_minute(self, minute: int, calendar: TermCalendar) -> DateScope:
        """Return the scope from this time of today on."""
        assert self.now is not None
        today = self.now.day
        times = (self.times & calendar.days(today)) - Times((span_on_date(today, 0, minute, calendar),))
        return self._replace(times=times, first=today, is_default=self.is_default or self.first is None)


WHOLE: Final = DateScope()


def date_scope(
    calendar: TermCalendar | None, since: str = "", first: str = "", last: str = "", since_minute: int = 0
) -> DateScope:
    """Convert the days of a message, as in `commands.CorrectPlacements`. Raises InvalidDates."""
    today = parse_date(since) if since else None
    if calendar is None:
        if first or last:
            raise InvalidDates("the term has no dates yet; set them first, or leave out the days")
        return WHOLE
    start, end = stated_range(first, last, calendar)
    is_today_partly_over = start is None and today is not None and today in calendar and since_minute >= SLOT_MINUTES
    now = Occurrence(today, 0, since_minute) if today and is_today_partly_over else None
    if start is None and today is not None and calendar.has_past_days(today):
        if end is not None and end < today:
            raise InvalidDates(f"the last day, {end}, is over; give a first day too")
        return DateScope(calendar.days(today, end), today, end, is_default=True, now=now)
    if start == calendar.first and end is None:
        return WHOLE
    return DateScope(calendar.days(start, end), start, end, now=now)
