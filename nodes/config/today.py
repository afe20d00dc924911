"""The current date, which decides which meetings are over.

`AULARIO_NOW` replaces the clock for this purpose alone, so that examples and tests give the same result on any day.
Timestamps in the log, leases and deadlines always use the real clock.
"""

import os
import time
from datetime import UTC, datetime, tzinfo
from functools import lru_cache
from typing import Final

from nodes.config.cluster import ConfigError

NOW_VARIABLE: Final = "AULARIO_NOW"


def wall_clock_us() -> int:
    """Return the real time. Previews of a change read it only here, so that a test can give them its log's time."""
    return time.time_ns() // 1_000


@lru_cache(maxsize=1)  # all requests of a batch have the same time
def machine_uses_utc() -> bool:
    return set(time.tzname) == {"UTC"}


def _time_in_zone(zone: tzinfo | None, now_us: int) -> datetime:
    return datetime.fromtimestamp(now_us / 1_000_000, UTC).astimezone(zone)


def current_time(zone: tzinfo | None, now_us: int | None = None) -> datetime:
    """Return the time in `zone`, or in this machine's zone for None. Raises ConfigError if `AULARIO_NOW` is invalid.

    `now_us` is the clock's reading, for callers that already have one.
    """
    if not (text := os.environ.get(NOW_VARIABLE)):
        return datetime.now(UTC).astimezone(zone) if now_us is None else _time_in_zone(zone, now_us)
    try:
        now = datetime.fromisoformat(text)
    except ValueError:
        raise ConfigError(NOW_VARIABLE, f"must be a date or a time such as 2026-10-14 09:30, not {text!r}") from None
    return now.replace(tzinfo=zone) if now.tzinfo is None and zone is not None else now.astimezone(zone)
