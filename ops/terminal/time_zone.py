"""The time zone used to display times in pages, tables, explanations and spreadsheets.

It is the configured `time_zone`, or else this machine's zone. JSON and CSV always use UTC.
"""

from __future__ import annotations

import os
import time
from datetime import UTC, datetime
from typing import Final
from zoneinfo import ZoneInfo

_LOCALTIME_PATH: Final = "/etc/localtime"
_configured: ZoneInfo | None = None


def show_times_in(zone: str | None) -> None:
    """Set the time zone in which this process displays times. None means this machine's zone."""
    global _configured
    _configured = None if zone is None else ZoneInfo(zone)


def local(ts_us: int) -> datetime:
    """Convert a log timestamp (microseconds since the Unix epoch) to the display zone."""
    return datetime.fromtimestamp(ts_us / 1_000_000, UTC).astimezone(_configured)


def with_zone(time: datetime) -> datetime:
    """Interpret a naive time in the display zone. Return an aware time unchanged."""
    if time.tzinfo is not None:
        return time
    return time.astimezone() if _configured is None else time.replace(tzinfo=_configured)


def zone_name() -> str:
    """Return the display zone's name, such as `America/Bogota`, or `-05` if the machine has no named zone."""
    if _configured is not None:
        return _configured.key
    place = os.environ.get("TZ") or os.path.realpath(_LOCALTIME_PATH).partition("/zoneinfo/")[2]
    return place.removeprefix("Etc/") or "/".join(dict.fromkeys(time.tzname))
