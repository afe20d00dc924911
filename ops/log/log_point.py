"""A point in the log as users name it in `--at` and `--since`: a sequence number or a time."""

import re
from bisect import bisect_left
from datetime import UTC, datetime, timedelta
from typing import Final, NamedTuple
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from es.errors import LogDamaged
from es.log.base import EventLog
from ops.config.time_zone import assume_display_zone, zone_name
from ops.errors import USAGE, OperationError

_TIME: Final = re.compile(
    r"(?P<date>\d{4}-\d\d-\d\d)"
    r"(?:[Tt ]\s*(?P<minutes>\d\d?:\d\d)(?P<seconds>:\d\d(?P<fraction>[.,]\d+)?)?\s*(?P<offset>[Zz]|[+-][\d:]{2,5})?)?"
    r"(?:\s+(?P<zone>UTC|\w+/[\w/+-]+))?"
)
_EXPECTED: Final = "expected an event's sequence number, or a time such as 2026-08-03 or '2026-08-03 14:30'"
_UNIX_EPOCH: Final = datetime.fromtimestamp(0, UTC)
_DAY: Final = timedelta(days=1)
_MICROSECOND: Final = timedelta(microseconds=1)


class SequencePoint(NamedTuple):
    """The point right after the event `seq`; 0 is the point before the first event."""

    seq: int

    def resolve_seq(self, log: EventLog, commit_seq: int, *, start: bool = False) -> int:
        if self.seq > commit_seq:
            raise OperationError(f"there is no event {self.seq}: the log is committed up to seq {commit_seq}", USAGE)
        return self.seq


class TimePoint(NamedTuple):
    """A point in the log, given as a time that covers the whole day, minute or second that the user typed.

    A naive `time` is in the display zone.
    """

    time: datetime
    length: timedelta

    def boundary_us(self, *, start: bool = False) -> int:
        """Return the log timestamp at which this day, minute or second ends or, with `start`, begins."""
        time = assume_display_zone(self.time)
        if self.length == _DAY:  # a day on which the clocks change does not have 24 hours
            limit = time if start else assume_display_zone(self.time + _DAY)
        elif time.utcoffset() != assume_display_zone(self.time.replace(fold=1)).utcoffset():
            zone = self.time.tzinfo or zone_name()
            raise OperationError(
                f"{self.time:%Y-%m-%d %H:%M} is skipped or repeated by a clock change in {zone}; "
                f"add a UTC offset, as in {time.isoformat(timespec='minutes')}",
                USAGE,
            )
        else:
            limit = time if start else time.astimezone(UTC) + self.length
        return (limit - _UNIX_EPOCH) // _MICROSECOND

    def resolve_seq(self, log: EventLog, commit_seq: int, *, start: bool = False) -> int:
        """Return the sequence number of the last committed event up to the end of this day, minute or second.

        With `start`, return that of the last event before it begins.
        """
        limit_us = self.boundary_us(start=start)

        def is_after_boundary(seq: int) -> bool:
            try:
                batch = log.batch_at(seq)
            except LogDamaged:
                return True  # damage after the point must not matter
            return batch is None or batch.ts_us >= limit_us

        seq = bisect_left(range(1, commit_seq + 1), True, key=is_after_boundary)
        if seq < commit_seq and log.batch_at(seq + 1) is None:  # raises if the search stopped at damage
            raise LogDamaged(f"the log is damaged: the event at seq {seq + 1} is missing")
        return seq


LogPoint = SequencePoint | TimePoint


def parse_log_point(value: str) -> LogPoint:
    """Parse a sequence number or a time. Raise ValueError."""
    text = value.strip()
    if re.fullmatch(r"[0-9]{1,20}", text):
        return SequencePoint(int(text))
    match = _TIME.fullmatch(text)
    if match is None or (match["offset"] and match["zone"]):
        raise ValueError(f"{_EXPECTED}, not {value!r}")
    clock = f"{match['minutes'] or '00:00':0>5}{match['seconds'] or ''}{(match['offset'] or '').upper()}"
    try:
        time = datetime.fromisoformat(f"{match['date']}T{clock}")
        if match["zone"]:
            time = time.replace(tzinfo=ZoneInfo(match["zone"]))
    except ZoneInfoNotFoundError:
        raise ValueError(f"unknown time zone {match['zone']!r}") from None
    except ValueError as error:
        raise ValueError(f"{value!r} is not a valid time: {error}") from None
    if not 1970 <= time.year < 9999:
        raise ValueError(f"the year {time.year} is out of range")
    units = {"fraction": _MICROSECOND, "seconds": timedelta(seconds=1), "minutes": timedelta(minutes=1)}
    return TimePoint(time, next((length for unit, length in units.items() if match[unit]), _DAY))
