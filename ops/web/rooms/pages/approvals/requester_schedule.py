"""/aulas and /aulas/semana for requesters: the public timetable."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route

from ops.web.rooms.pages.schedules.dated_week import render_week_page
from ops.web.rooms.pages.schedules.day import render_day_page
from ops.web.rooms.views.schedule_blocks import Audience
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.history.store import RequestHistory

_AUDIENCE: Final = Audience("/aulas", "/aulas/semana", is_public=True)


def build_routes(history: RequestHistory, map_builder: RoomMapBuilder) -> Sequence[BaseRoute]:
    async def show_day(request: Request) -> Response:
        return render_day_page(request, history, map_builder, _AUDIENCE)

    async def show_week(request: Request) -> Response:
        return render_week_page(request, history, map_builder, _AUDIENCE)

    return [Route(_AUDIENCE.day_path, show_day), Route(_AUDIENCE.week_path, show_week)]
