"""The dates to which a change applies. In a running term, the default is from today on."""

from __future__ import annotations

from datetime import date
from typing import Final, NamedTuple

from projections.rooms.domain.periods import ALWAYS, Times
from projections.rooms.domain.requested_dates import has_met, stated_range
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar, parse_date


class DateScope(NamedTuple):
    """The times to which a change applies, and their first and last day if they have one.

    `is_default` means that `first` is merely today, rather than a day that the user chose.
    """

    times: Times = ALWAYS
    first: date | None = None
    last: date | None = None
    is_default: bool = False

    def for_request(self, requirements: Requirements, calendar: TermCalendar | None) -> DateScope:
        """Return the scope for one allocation. The default does not divide one without meeting times or a past."""
        if not self.is_default or calendar is None or self.first is None:
            return self
        if requirements.hours and has_met(requirements.times, calendar, self.first):
            return self
        return WHOLE if self.last is None else DateScope(calendar.days(None, self.last), None, self.last)


WHOLE: Final = DateScope()


def date_scope(calendar: TermCalendar | None, since: str = "", first: str = "", last: str = "") -> DateScope:
    """Convert the days of a message, as in `commands.CorrectPlacements`. Raises InvalidDates."""
    today = parse_date(since) if since else None
    if calendar is None:
        if first or last:
            raise InvalidDates("the term has no dates yet; set them first, or leave out the days")
        return WHOLE
    start, end = stated_range(first, last, calendar)
    if start is None and today is not None and calendar.has_past(today):
        if end is not None and end < today:
            raise InvalidDates(f"the last day, {end}, is over; give a first day too")
        return DateScope(calendar.days(today, end), today, end, is_default=True)
    if start == calendar.first and end is None:
        return WHOLE
    return DateScope(calendar.days(start, end), start, end)
