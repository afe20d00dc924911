"""The local date and time of an event, on the clock by which meetings begin and end."""

from collections.abc import Callable
from datetime import UTC, date, datetime, timedelta, tzinfo
from functools import lru_cache
from typing import NamedTuple

from projections.rooms.domain.meeting_times import SLOT_MINUTES, Hours, format_time_of_day
from projections.rooms.domain.periods import NEVER, WHOLE_DAYS, Times
from projections.rooms.domain.placements import whole_meetings
from projections.rooms.domain.requested_dates import span_on_date
from projections.rooms.domain.term_calendar import TermCalendar, requested_times


class Moment(NamedTuple):
    """A local date and the minutes since its midnight. Moments compare chronologically."""

    day: date
    minute: int

    @classmethod
    def of(cls, time: datetime) -> Moment:
        return cls(time.date(), time.hour * 60 + time.minute)

    def __str__(self) -> str:
        return f"{self.day} {format_time_of_day(self.minute)}"


@lru_cache(maxsize=4_096)  # a term has few distinct meeting times
def meetings_after(moment: Moment, hours: Hours, calendar: TermCalendar) -> Times:
    """Return the meetings of `hours` that begin after a moment, or NEVER if none of them is within the term.

    Without hours, each day is one meeting.
    """
    later = Times.of(hours) - whole_meetings(hours or WHOLE_DAYS, elapsed_times(moment, calendar))
    return later if later.overlaps(requested_times(calendar, hours)) else NEVER


def elapsed_times(moment: Moment, calendar: TermCalendar) -> Times:
    """Return the times up to a moment, including the slot that contains it."""
    elapsed = calendar.days(None, moment.day - timedelta(days=1))
    if moment.day in calendar:
        end_of_slot = (moment.minute // SLOT_MINUTES + 1) * SLOT_MINUTES
        elapsed |= Times((span_on_date(moment.day, 0, end_of_slot, calendar),))
    return elapsed


def clock_change_minutes(local_time: Callable[[int], datetime], now_us: int, minutes_ahead: int) -> int:
    """Return how far the clocks go forward before they show `minutes_ahead` more. Negative if they go back."""
    now = local_time(now_us)
    # A machine's own zone is a fixed offset, so the zone of the later time may differ from that of `now`.
    later_zone = local_time(now_us + minutes_ahead * 60_000_000).tzinfo
    later = (now + timedelta(minutes=minutes_ahead)).replace(tzinfo=later_zone)
    return ((later.utcoffset() or timedelta()) - (now.utcoffset() or timedelta())) // timedelta(minutes=1)


def log_time_in(zone: tzinfo | None, ts_us: int) -> datetime:
    """Convert a log time to `zone`, or to this machine's zone for None."""
    return datetime.fromtimestamp(ts_us // 1_000_000, UTC).astimezone(zone)


def date_of(local_time: Callable[[int], datetime], ts_us: int) -> date:
    return local_time(ts_us).date()


def zone_name_of(time: datetime) -> str:
    """Return the IANA name of a time's zone, or "" for a machine's own zone, which is only an offset."""
    return getattr(time.tzinfo, "key", "UTC" if time.tzname() == "UTC" else "")
