"""/reparto: the number of rooms per faculty in a term, and room utilization."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from typing import Final
from urllib.parse import urlencode

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route

from ops.rooms.services.export_rows import BUILDING, FACULTY, ROOM, figures
from ops.text.translations import Translations
from ops.web.rooms.live.log_follower import LogFollower
from ops.web.rooms.views.downloads import EXPORTS, file_of
from ops.web.rooms.views.room_map import MOBILE, RoomMap, RoomMapBuilder, address_of, map_for_request
from ops.web.rooms.views.time_input import TimeInput, hours_typed
from ops.web.server import download, long_page, page, texts_in
from projections.rooms.domain.catalog import CLASSROOM, LAB
from projections.rooms.queries.room_status import SHARED
from projections.rooms.queries.utilization import RoomUsage, UtilizationQuery

PATH: Final = "/reparto"
KINDS: Final = (CLASSROOM, LAB, MOBILE, SHARED)
"""The columns of the faculty table. Mobile labs and rooms allocated by the hour are counted separately."""

BY: Final = {"edificio": BUILDING, "facultad": FACULTY, "aula": ROOM}
"""The ways to group utilization, keyed by their value in the URL."""

USED: Final = ("hours", "used", "percent", "seats", "unknown")


def routes(follower: LogFollower, map_builder: RoomMapBuilder) -> Sequence[BaseRoute]:
    """Return the routes of the utilization page and its downloads."""

    def utilization_of(room_map: RoomMap, opening_hours: TimeInput) -> UtilizationQuery | None:
        """Return the room utilization calculator for the term, or None if the term has not been opened yet."""
        return UtilizationQuery(follower.history, room_map.term, opening_hours.hours) if room_map.has_begun else None

    @long_page
    def shares(request: Request) -> Response:
        room_map, translate, opening_hours = map_for_request(request, map_builder), texts_in(request), _when(request)
        utilization, group_by = utilization_of(room_map, opening_hours), request.query_params.get("por", "")
        group_by = group_by if group_by in BY else next(iter(BY))
        return page(
            request,
            "rooms/shares.html",
            room_map=room_map,
            rows=_shares(utilization) if utilization else (),
            heads=_heads(translate),
            address=address_of(room_map, map_builder),
            by=group_by,
            all_by=BY,
            opening_hours=opening_hours,
            when=urlencode({"cuando": opening_hours.text}),
            whole=figures(utilization.whole()) if utilization else None,
            use=list(_use(utilization, BY[group_by])) if utilization else (),
            use_heads=_use_heads(translate, BY[group_by]),
        )

    @download
    def exported(request: Request) -> Response:
        room_map, translate, opening_hours = map_for_request(request, map_builder), texts_in(request), _when(request)
        if opening_hours.problem:
            raise HTTPException(400, opening_hours.problem)
        utilization, group_by = utilization_of(room_map, opening_hours), BY.get(request.query_params.get("por", ""))
        if group_by is None:
            name = f"{translate('shares.title')} {room_map.term}"
            return file_of(name, request.url.path, _heads(translate), _shares(utilization) if utilization else ())
        name = f"{translate('shares.use')} {room_map.term}"
        return file_of(
            name, request.url.path, _use_heads(translate, group_by), _use(utilization, group_by) if utilization else ()
        )

    return [Route(PATH, shares), *(Route(f"{PATH}.{kind}", exported) for kind in EXPORTS)]


def _when(request: Request) -> TimeInput:
    """Parse the opening hours against which utilization is measured, defaulting to working hours."""
    translate = texts_in(request)
    return hours_typed(request.query_params.get("cuando", "").strip() or translate("shares.working"), translate)


def _heads(translate: Translations) -> Sequence[str]:
    return [translate("request.faculty"), translate("terms.rooms"), *(translate(f"shares.{kind}") for kind in KINDS)]


def _shares(utilization_of: UtilizationQuery) -> Sequence[Sequence[str | int]]:
    """Count each faculty's rooms, in total and by room type, with the largest total first."""
    rooms = {
        (usage.faculty, usage.room.id, _kind(usage)) for usage in utilization_of.stays if usage.faculty is not None
    }
    counts: defaultdict[str, Counter[str]] = defaultdict(Counter)
    for faculty, _, kind in rooms:
        counts[faculty][kind] += 1
    most_first = sorted(counts.items(), key=lambda item: (-item[1].total(), item[0]))
    return [(faculty, count.total(), *(count[kind] for kind in KINDS)) for faculty, count in most_first]


def _kind(usage: RoomUsage) -> str:
    if usage.shared:
        return SHARED
    return MOBILE if usage.mobile else usage.room.kind


def _use_heads(translate: Translations, group_by: str) -> Sequence[str]:
    column_keys = ("rooms.building", "rooms.seats") if group_by == ROOM else ("terms.rooms",)
    return [
        translate({ROOM: "rooms.room", BUILDING: "rooms.building", FACULTY: "request.faculty"}[group_by]),
        *map(translate, column_keys),
        *(translate(f"shares.{name}") for name in USED),
    ]


def _use(utilization_of: UtilizationQuery, group_by: str) -> Iterator[Sequence[str | float | None]]:
    if group_by == ROOM:
        for room, use in utilization_of.by_room().items():
            yield room.id, room.building, room.seats or None, *figures(use)
        return
    for name, use in (utilization_of.by_building() if group_by == BUILDING else utilization_of.by_faculty()).items():
        yield name, use.rooms, *figures(use)
