"""Build the state machine from a cluster's configuration."""

from functools import partial
from zoneinfo import ZoneInfo

from nodes.config.cluster import ClusterConfig, ConfigError
from nodes.config.today import current_time, machine_uses_utc
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar
lazy from projections.rooms.domain.moment import date_of
lazy from projections.rooms.machine import RoomsMachine


def create_machine(config: ClusterConfig, catalog: Catalog) -> RoomsMachine:
    """Return an empty state machine whose new terms start with `catalog`. Raises ConfigError."""
    zone = None if config.time_zone is None else ZoneInfo(config.time_zone)
    current_time(zone)  # report an invalid AULARIO_NOW at startup, not in the middle of a decision
    local_time = partial(current_time, zone)  # not a lambda: the machine is pickled for the snapshot process
    return RoomsMachine(
        catalog,
        hold_ms=config.timing.ack_timeout_ms,
        terms=None if config.terms is None else frozenset(config.terms),
        calendars=configured_calendars(config),
        allows_sample_rooms=config.sample_rooms,
        today=partial(date_of, local_time),
        local_time=local_time,
        time_in_zone=current_time,
        is_zone_unknown=zone is None and machine_uses_utc(),
    )


def configured_calendars(config: ClusterConfig) -> dict[str, TermCalendar]:
    """Return the dates that terms get when they are opened, by term. Raises ConfigError."""
    calendars = {}
    for term, dates in config.dates.items():
        try:
            calendars[term] = TermCalendar.from_plain(*dates)
        except InvalidDates as error:
            raise ConfigError(f"dates.{term}", str(error)) from None
    return calendars
