"""Count the meetings and requests that closing a term would drop. The primary and the previews share this rule."""

from collections import Counter
from collections.abc import Iterable
from typing import NamedTuple

from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.moment import Moment, meetings_after
from projections.rooms.domain.term_calendar import TermCalendar


class TermLosses(NamedTuple):
    """What closing a term would drop.

    - `meetings`: the confirmed meetings that have not begun
    - `undated_bookings`: all bookings of a term without dates, because any of them may still meet
    - `requests`: the pending requests and proposals, except those whose meetings have all begun
    """

    meetings: int = 0
    undated_bookings: int = 0
    requests: int = 0


def count_term_losses(
    calendar: TermCalendar | None, moment: Moment, confirmed: Iterable[Hours], pending: Iterable[Hours]
) -> TermLosses:
    """Return the losses at `moment`, given the meeting times of each confirmed and each pending request."""
    if calendar is None:
        return TermLosses(undated_bookings=len(list(confirmed)), requests=len(list(pending)))
    if calendar.last < moment.day:
        return TermLosses()
    meetings = 0
    for hours, booking_count in Counter(confirmed).items():  # many bookings share their times
        coming_times = DatedTimes(meetings_after(moment, hours, calendar), hours, calendar)
        meetings += booking_count * len(coming_times.occurrences())
    requests = sum(1 for hours in pending if meetings_after(moment, hours, calendar))
    return TermLosses(meetings=meetings, requests=requests)
