"""The time zone of this machine, which a new cluster adopts."""

import os
from typing import Final
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from nodes.config.today import machine_uses_utc

_LOCALTIME_PATH: Final = "/etc/localtime"


def machine_zone() -> str | None:
    """Return the IANA name of this machine's zone, or None if it has none or uses UTC, as most servers do anywhere."""
    try:
        return None if machine_uses_utc() else ZoneInfo(machine_zone_name()).key
    except ValueError, OSError, ZoneInfoNotFoundError:
        return None


def machine_zone_name() -> str:
    return os.environ.get("TZ", "").removeprefix(":") or os.path.realpath(_LOCALTIME_PATH).partition("/zoneinfo/")[2]
