"""The time zone used to display times in pages, tables, explanations and spreadsheets.

It is the zone in the log, or else the configured `time_zone`, or else this machine's. JSON and CSV always use UTC.
"""

import time
from datetime import UTC, date, datetime, timedelta
from zoneinfo import ZoneInfo

from nodes.config.today import current_time, machine_uses_utc
from ops.config.machine_zone import machine_zone_name
from projections.rooms.domain.moment import Moment

_configured: ZoneInfo | None = None
_initial: ZoneInfo | None = None
_logged: ZoneInfo | None = None


def set_display_zone(zone: str | None) -> None:
    """Set the zone in which this process displays times unless the log has one. None means this machine's zone."""
    global _configured, _initial
    _initial = None if zone is None else ZoneInfo(zone)
    _configured = _logged or _initial


def set_logged_zone(zone: str | None) -> None:
    """Display times in the log's zone, even if the configuration is loaded again. None means that it has none."""
    global _configured, _logged
    _logged = None if zone is None else ZoneInfo(zone)
    _configured = _logged or _initial


def initial_zone() -> ZoneInfo | None:
    """Return the zone in which the cluster ran before the log had one. None means this machine's zone."""
    return _initial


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
    start = assume_display_zone(midnight + timedelta(minutes=start_minute)).astimezone(UTC)
    end = assume_display_zone(midnight + timedelta(minutes=end_minute)).astimezone(UTC)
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
