"""The time zone used to display times in pages, tables, explanations and spreadsheets.

It is the configured `time_zone`, or else this machine's zone. JSON and CSV always use UTC.
"""

from __future__ import annotations

import time
from datetime import UTC, date, datetime, timedelta
from zoneinfo import ZoneInfo

from nodes.config.today import current_time
from ops.config.machine_zone import machine_uses_utc, machine_zone_name
from ops.terminal.wrapping import echo
from projections.rooms.domain.moment import Moment

_configured: ZoneInfo | None = None


def set_display_zone(zone: str | None) -> None:
    """Set the time zone in which this process displays times. None means this machine's zone."""
    global _configured
    _configured = None if zone is None else ZoneInfo(zone)


def display_zone() -> ZoneInfo | None:
    return _configured


def utc_datetime(ts_us: int) -> datetime:
    """Convert a log timestamp (microseconds since the Unix epoch) to UTC."""
    return datetime.fromtimestamp(ts_us / 1_000_000, UTC)


def local_datetime(ts_us: int) -> datetime:
    """Convert a log timestamp to the display zone."""
    return utc_datetime(ts_us).astimezone(_configured)


def now() -> datetime:
    """Return the current time in the display zone, which is the cluster's. Raises ConfigError."""
    return current_time(_configured)


def today() -> date:
    return now().date()


def current_moment() -> Moment:
    return Moment.of(now())


def assume_display_zone(time: datetime) -> datetime:
    """Interpret a naive time in the display zone. Return an aware time unchanged."""
    if time.tzinfo is not None:
        return time
    return time.astimezone() if _configured is None else time.replace(tzinfo=_configured)


def local_interval(day: date, start_minute: int, end_minute: int) -> tuple[datetime, datetime]:
    """Return the start and end of a meeting in the display zone. The end is always later than the start."""
    midnight = datetime(day.year, day.month, day.day)  # noqa: DTZ001 - local time
    start, end = (
        assume_display_zone(midnight + timedelta(minutes=minute)).astimezone(UTC)
        for minute in (start_minute, end_minute)
    )
    if end <= start:  # the start lies in the hour that is skipped when clocks go forward, and so is an hour later
        end = start + timedelta(minutes=end_minute - start_minute)
    return start.astimezone(_configured), end.astimezone(_configured)


def zone_name() -> str:
    """Return the display zone's name, such as `America/Bogota`, or `-05` if the machine has no named zone."""
    if _configured is not None:
        return _configured.key
    return machine_zone_name().removeprefix("Etc/") or "/".join(dict.fromkeys(time.tzname))


def configured_zone() -> str | None:
    return None if _configured is None else _configured.key


def is_zone_unknown() -> bool:
    """Return whether times are in UTC only because no zone is configured."""
    return _configured is None and machine_uses_utc()


def warn_if_zone_is_unknown() -> None:
    if is_zone_unknown():
        echo(
            "warning: no time_zone is configured and this machine uses UTC, so deadlines, past meetings and calendars "
            'use UTC; set it at the top of aulario.toml, such as time_zone = "America/Bogota", and restart the cluster',
            err=True,
        )
