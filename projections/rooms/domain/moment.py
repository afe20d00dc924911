"""Internal: the local date and time of an event, on the clock by which meetings begin and end."""

from __future__ import annotations

from datetime import UTC, date, datetime, tzinfo
from typing import NamedTuple

from projections.rooms.domain.meeting_times import format_time_of_day


class Moment(NamedTuple):
    """A local date and the minutes since its midnight. Moments compare chronologically."""

    day: date
    minute: int

    @classmethod
    def of(cls, time: datetime) -> Moment:
        return cls(time.date(), time.hour * 60 + time.minute)

    def __str__(self) -> str:
        return f"{self.day} {format_time_of_day(self.minute)}"


def log_time_in(zone: tzinfo | None, ts_us: int) -> datetime:
    """Convert a log time to `zone`, or to this machine's zone for None."""
    return datetime.fromtimestamp(ts_us // 1_000_000, UTC).astimezone(zone)
