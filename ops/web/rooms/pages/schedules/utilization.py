"""/reparto: a term's room utilization, and the number of rooms per faculty."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from operator import itemgetter
from typing import Final
from urllib.parse import urlencode

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from ops.services.timetable import UnknownName
from ops.services.utilization import (
    BUILDING,
    FACULTY,
    ROOM,
    SIZE,
    HourGrid,
    UtilizationFigures,
    report_rooms,
    resolve_building,
    utilization_groups,
)
from ops.text.translations import Translations
from ops.text.workbook import NamedSheet
from ops.web.live.log_follower import LogFollower
from ops.web.routes import Access, PageRoute
from ops.web.server import render_page_in_worker, render_template, run_download_in_worker, translations_for
from ops.web.views.downloads import EXPORTS, table_download_response
from ops.web.views.room_map import MOBILE, RoomMap, RoomMapBuilder, room_map_for_request, term_query_prefix
from ops.web.views.time_input import TimeInput, parse_hours_input
from projections.rooms.domain.catalog import CLASSROOM, LAB
from projections.rooms.domain.meeting_times import DAYS
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.room_status import SHARED
from projections.rooms.queries.room_uses import overlapping_terms
from projections.rooms.queries.utilization import RoomUsage, UtilizationQuery

PATH: Final = "/reparto"
KINDS: Final = (CLASSROOM, LAB, MOBILE, SHARED)
"""The columns of the faculty table. Mobile labs and rooms allocated by the hour are counted separately."""

BY: Final = {"edificio": BUILDING, "capacidad": SIZE, "facultad": FACULTY, "aula": ROOM}
"""The ways to group utilization, keyed by their value in the URL."""

BY_HOUR: Final = "hora"
"""The value that downloads only the grid, because a CSV file holds one table."""

USED: Final = ("hours", "used", "percent", "seats", "unknown", "enrolled", "enrolled_known")
_PAGE_FIGURES: Final = ("hours", "used", "percent", "requested", "unknown", "enrolled", "enrolled_known")
"""Downloads keep the titles in `USED`, because spreadsheets refer to them."""


def build_routes(follower: LogFollower, map_builder: RoomMapBuilder) -> Sequence[PageRoute]:
    """Return the routes of the utilization page and its downloads."""

    def selected_building(request: Request, room_map: RoomMap) -> str | None:
        if not room_map.has_begun:
            return None
        try:
            return resolve_building(follower.history, room_map.term, request.query_params.get("edificio"))
        except UnknownName as error:
            raise HTTPException(404, translations_for(request)("shares.no_building", building=error.name)) from None

    def utilization_calculator(room_map: RoomMap, when: TimeInput, building: str | None) -> UtilizationQuery | None:
        """Return the room utilization calculator for the term, or None if the term has not been opened yet."""
        return UtilizationQuery(follower.history, room_map.term, when.hours, building) if room_map.has_begun else None

    @render_page_in_worker
    def show_utilization_page(request: Request) -> Response:
        room_map = room_map_for_request(request, map_builder)
        translate = translations_for(request)
        opening_hours = _parse_opening_hours(request)
        building = selected_building(request, room_map)
        utilization = utilization_calculator(room_map, opening_hours, building)
        rooms = report_rooms(follower.history, room_map.term) if utilization else ()
        address = term_query_prefix(room_map, map_builder)
        if building:
            address += f"{urlencode({'edificio': building})}&"
        group_by = request.query_params.get("por", "")
        group_by = group_by if group_by in BY else next(iter(BY))
        return render_template(
            request,
            "rooms/shares.html",
            room_map=room_map,
            rows=_count_rooms_by_faculty(utilization) if utilization else (),
            heads=_faculty_share_headings(translate),
            address=address,
            building=building,
            buildings=list(dict.fromkeys(room.building for room in rooms)),
            by=group_by,
            all_by=BY,
            opening_hours=opening_hours,
            when=urlencode({"cuando": opening_hours.text}),
            whole=UtilizationFigures.of(utilization.overall()) if utilization else None,
            use=list(_utilization_rows(utilization, BY[group_by])) if utilization else (),
            use_heads=_utilization_headings(translate, BY[group_by], _PAGE_FIGURES),
            grid=HourGrid.of(utilization) if utilization else None,
            day_codes=DAYS,
            has_overlap=room_map.has_begun and _shares_rooms(follower.history, room_map.term),
        )

    @run_download_in_worker
    def download_utilization(request: Request) -> Response:
        room_map = room_map_for_request(request, map_builder)
        translate = translations_for(request)
        opening_hours = _parse_opening_hours(request)
        if opening_hours.problem:
            raise HTTPException(400, opening_hours.problem)
        building = selected_building(request, room_map)
        utilization = utilization_calculator(room_map, opening_hours, building)
        scope = f"{room_map.term} {building}" if building else room_map.term
        grid = _grid_sheet(HourGrid.of(utilization) if utilization else HourGrid((), {}), translate)
        if request.query_params.get("por") == BY_HOUR:
            name = f"{translate('shares.use_by_hour')} {scope}"
            return table_download_response(name, request.url.path, grid.columns, grid.rows)
        group_by = BY.get(request.query_params.get("por", ""))
        if group_by is None:
            name = f"{translate('shares.faculties')} {scope}"
            return table_download_response(
                name,
                request.url.path,
                _faculty_share_headings(translate),
                _count_rooms_by_faculty(utilization) if utilization else (),
            )
        name = f"{translate('shares.use')} {scope}"
        return table_download_response(
            name,
            request.url.path,
            _utilization_headings(translate, group_by),
            _utilization_rows(utilization, group_by) if utilization else (),
            [grid],
        )

    return [
        PageRoute(PATH, show_utilization_page, Access.STAFF),
        *(PageRoute(f"{PATH}.{kind}", download_utilization, Access.STAFF) for kind in EXPORTS),
    ]


def _shares_rooms(history: RequestHistory, name: str) -> bool:
    term = history.terms[name]
    return bool(overlapping_terms(history, term, term.last_seq or history.seq))


def _parse_opening_hours(request: Request) -> TimeInput:
    """Parse the opening hours against which utilization is measured, defaulting to working hours."""
    translate = translations_for(request)
    return parse_hours_input(request.query_params.get("cuando", "").strip() or translate("shares.working"), translate)


def _grid_sheet(grid: HourGrid, translate: Translations) -> NamedSheet:
    days = [translate(f"short_days.{DAYS[weekday]}") for weekday in grid.weekdays]
    return NamedSheet(translate("shares.heat"), [translate("shares.hour"), *days], grid.table_rows())


def _faculty_share_headings(translate: Translations) -> Sequence[str]:
    return [translate("request.faculty"), translate("terms.rooms"), *(translate(f"shares.{kind}") for kind in KINDS)]


def _count_rooms_by_faculty(utilization_of: UtilizationQuery) -> Sequence[Sequence[str | int]]:
    """Count each faculty's rooms, in total and by room type, with the largest total first."""
    rooms = {
        (usage.faculty, usage.room.id, _room_usage_kind(usage))
        for usage in utilization_of.stays
        if usage.faculty is not None
    }
    counts: defaultdict[str, Counter[str]] = defaultdict(Counter)
    for faculty, _, kind in rooms:
        counts[faculty][kind] += 1
    most_first = sorted(counts.items(), key=lambda item: (-item[1].total(), item[0]))
    counts_by_kind = itemgetter(*KINDS)
    return [(faculty, count.total(), *counts_by_kind(count)) for faculty, count in most_first]


def _room_usage_kind(usage: RoomUsage) -> str:
    if usage.shared:
        return SHARED
    return MOBILE if usage.mobile else usage.room.kind


def _utilization_headings(translate: Translations, group_by: str, figures: Sequence[str] = USED) -> Sequence[str]:
    column_keys = ("rooms.building", "rooms.seats") if group_by == ROOM else ("terms.rooms",)
    group_keys = {ROOM: "rooms.room", BUILDING: "rooms.building", FACULTY: "request.faculty", SIZE: "rooms.seats"}
    return [
        translate(group_keys[group_by]),
        *map(translate, column_keys),
        *(translate(f"shares.{name}") for name in figures),
    ]


def _utilization_rows(utilization_of: UtilizationQuery, group_by: str) -> Iterator[Sequence[str | float | None]]:
    if group_by == ROOM:
        for room, use in utilization_of.by_room().items():
            yield room.id, room.building, room.seats or None, *UtilizationFigures.of(use)
        return
    for name, use in utilization_groups(utilization_of, group_by).items():
        yield name, use.rooms, *UtilizationFigures.of(use)
