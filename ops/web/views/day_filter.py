"""Read the filters of the day grid from a query string, and apply them to rooms."""

import re
from collections.abc import Mapping
from datetime import datetime
from typing import Final, NamedTuple

from starlette.datastructures import QueryParams

from es.name_validation import TEXT_CHARS_MAX
from ops.text.translations import Translations
from ops.web.views.schedule_blocks import BOOKING_MINUTES, SLOT_MINUTES_MIN, is_free_during
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.limits import LABELS_MAX
from projections.rooms.domain.meeting_times import SLOT_MINUTES
from projections.rooms.domain.name_matching import distinct_names
from projections.rooms.queries.dated_schedule import RoomDay
from projections.rooms.queries.room_search import has_feature
from projections.rooms.queries.timetable import DAY_MINUTES

_PARAMETERS: Final = ("q", "aula", "edificio", "puestos", "necesita", "desde", "hasta")
NOW: Final = "ahora"
"""The value of `desde` for the current time, so that a bookmark or an old page still finds what is free now."""

_TIME: Final = re.compile(r"([0-9]{1,2})(?:[:.]([0-5][0-9])(?::00)?)?")


class DayFilter(NamedTuple):
    """The filters of the day grid. `errors` has a message for each parameter that is invalid and therefore ignored."""

    text: str
    building: str
    seats: int
    features: tuple[str, ...]
    free_interval: tuple[int, int] | None
    errors: Mapping[str, str]
    is_for_now: bool = False

    @property
    def is_set(self) -> bool:
        return bool(self.text or self.building or self.seats or self.features or self.free_interval or self.errors)

    def matches_room(self, room: Room) -> bool:
        """Return whether a room has the building, seats and features."""
        if self.building not in ("", room.building) or room.seats < self.seats:
            return False
        return all(has_feature(feature, room.id, room.building, room.labels) for feature in self.features)

    def is_free(self, room_day: RoomDay) -> bool:
        return self.free_interval is None or is_free_during(room_day.busy_times(), *self.free_interval)


def day_filter(params: QueryParams, translate: Translations, now: datetime) -> DayFilter:
    errors: dict[str, str] = {}
    seats = params.get("puestos", "").strip()
    if seats and not re.fullmatch("[0-9]{1,5}", seats):
        errors["puestos"] = translate("schedule.errors.seats")
        seats = ""
    is_for_now = params.get("desde") == NOW
    return DayFilter(
        text=" ".join((params.get("q") or params.get("aula", ""))[:TEXT_CHARS_MAX].split()),
        building=params.get("edificio", ""),
        seats=int(seats or 0),
        features=tuple(distinct_names(filter(None, params.getlist("necesita")))),
        free_interval=_interval_from(now) if is_for_now else _parse_free_interval(params, translate, errors),
        errors=errors,
        is_for_now=is_for_now,
    )


def filters_for_links(params: QueryParams) -> list[tuple[str, str]]:
    """Return the filters that a page repeats in dozens of links, without more text than any room could match."""
    filters = []
    for name in _PARAMETERS:
        values = params.getlist(name)[:LABELS_MAX] if name == "necesita" else [params.get(name, "")]
        filters += [(name, value[:TEXT_CHARS_MAX]) for value in values if value]
    return filters


def _interval_from(now: datetime) -> tuple[int, int]:
    """Return the next half hour. A room that is free only in the break between two classes is of no use."""
    start = 60 * now.hour + now.minute // SLOT_MINUTES * SLOT_MINUTES
    return start, min(start + SLOT_MINUTES_MIN, DAY_MINUTES)


def _parse_free_interval(
    params: QueryParams, translate: Translations, errors: dict[str, str]
) -> tuple[int, int] | None:
    """Return the free interval, rounded outwards to bookable times, or add to `errors`. It defaults to one hour."""
    minutes = {}
    for name in ("desde", "hasta"):
        if text := params.get(name, "").strip():
            match = _TIME.fullmatch(text)
            value = 60 * int(match[1]) + int(match[2] or 0) if match else None
            if value is None or value > DAY_MINUTES:
                errors[name] = translate("schedule.errors.time", text=text[:20])
                return None
            minutes[name] = value
    if "desde" not in minutes:
        if minutes:
            errors["desde"] = translate("schedule.errors.no_start")
        return None
    start = minutes["desde"]
    end = minutes.get("hasta", min(start + BOOKING_MINUTES, DAY_MINUTES)) or DAY_MINUTES
    if end <= start:
        errors["hasta"] = translate("schedule.errors.order")
        return None
    return start - start % SLOT_MINUTES, end + -end % SLOT_MINUTES
