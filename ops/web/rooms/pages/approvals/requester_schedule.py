"""/aulas and /aulas/semana for requesters: the public timetable, with links to ask for its free times."""

from __future__ import annotations

from collections.abc import Sequence

from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route

from nodes.config.cluster import ClusterConfig
from ops.web.rooms.pages.schedules.dated_week import render_week_page
from ops.web.rooms.pages.schedules.day import render_day_page, signed_in_audience
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.history.store import RequestHistory


def build_routes(config: ClusterConfig, history: RequestHistory, map_builder: RoomMapBuilder) -> Sequence[BaseRoute]:
    async def show_day(request: Request) -> Response:
        return render_day_page(request, history, map_builder, signed_in_audience(request, config))

    async def show_week(request: Request) -> Response:
        return render_week_page(request, history, map_builder, signed_in_audience(request, config))

    return [Route("/aulas", show_day), Route("/aulas/semana", show_week)]
