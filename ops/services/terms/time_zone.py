"""Choose the cluster's time zone."""

from functools import cache
from typing import Final
from zoneinfo import available_timezones

from ops.config.time_zone import is_zone_unknown
from ops.errors import REFUSED
from ops.services.errors import InvalidInput
from ops.services.plans import Actor, CommandPlan
from projections.rooms.directory.events import TimeZoneChosen
from projections.rooms.domain.name_matching import search_key

_CITY_OF_ABBREVIATION: Final = {"EST": "America/New_York", "MST": "America/Denver", "GMT": "Europe/London"}
"""Zones with a fixed offset that people type for a place with daylight saving time. Feeds would be an hour off."""


@cache
def list_zone_names() -> list[str]:
    return sorted(available_timezones() - {"localtime", "Factory", *_CITY_OF_ABBREVIATION})


def plan_time_zone(actor: Actor, name: str) -> CommandPlan[TimeZoneChosen]:
    """Raises InvalidInput or Forbidden."""
    role = actor.operator_role()
    return CommandPlan(TimeZoneChosen(parse_zone(name)), role)


def require_known_zone() -> None:
    """Raise InvalidInput if times are in UTC only because no zone was chosen."""
    if is_zone_unknown():
        raise InvalidInput("", "time_zone.missing", kind=REFUSED)


def parse_zone(name: str) -> str:
    """Return the IANA name of a zone that is typed in any case. Raises InvalidInput."""
    wanted = name.strip().replace(" ", "_").lower()
    if example := _CITY_OF_ABBREVIATION.get(wanted.upper()):
        raise InvalidInput("zone", "time_zone.fixed_offset", {"name": wanted.upper(), "example": example})
    zone = next((zone for zone in list_zone_names() if zone.lower() == wanted), None)
    if zone is None:
        city = search_key(name.rpartition("/")[2])
        same_city = [zone for zone in list_zone_names() if search_key(zone.rpartition("/")[2]) == city]
        example = same_city[0] if same_city else "America/Bogota"
        raise InvalidInput("zone", "time_zone.unknown", {"name": repr(name[:60]), "example": example})
    return zone
