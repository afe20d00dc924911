"""/aulas for requesters: the public timetable, with links to ask for its free times."""

from collections.abc import Sequence

from starlette.requests import Request
from starlette.responses import Response

from nodes.config.cluster import ClusterConfig
from ops.web.rooms.pages.schedules.dated_week import render_week_page
from ops.web.rooms.pages.schedules.day import render_day_page, signed_in_audience
from ops.web.rooms.pages.schedules.public_calendar import render_calendar_file
from ops.web.rooms.pages.schedules.public_timetable import ScheduleView
from ops.web.rooms.pages.schedules.search import render_search_page
from ops.web.routes import Access, PageRoute
from ops.web.views.links import SEARCH_PATH
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.history.store import RequestHistory


def build_routes(config: ClusterConfig, history: RequestHistory, map_builder: RoomMapBuilder) -> Sequence[PageRoute]:
    def build_route(path: str, view: ScheduleView) -> PageRoute:
        async def serve_view(request: Request) -> Response:
            return view(request, history, map_builder, signed_in_audience(request, config))

        return PageRoute(path, serve_view, Access.REQUESTERS)

    return [
        build_route("/aulas", render_day_page),
        build_route("/aulas/semana", render_week_page),
        build_route("/aulas/semana.ics", render_calendar_file),
        build_route(SEARCH_PATH, render_search_page),
    ]
