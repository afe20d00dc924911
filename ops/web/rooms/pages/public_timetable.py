"""/horario: the day grid and the dated week for visitors who have not signed in, if `[web] public_timetable` is set.

Everything that these pages need is under the same path, so that a proxy opens only that one.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Final

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import FileResponse, Response
from starlette.routing import BaseRoute, Route

from ops.terminal import time_zone
from ops.web import server
from ops.web.page_cache import ThrottledPageCache
from ops.web.rooms.live.log_follower import LogFollower
from ops.web.rooms.pages.dated_week import week_page
from ops.web.rooms.pages.day import day_page
from ops.web.rooms.views.room_map import RoomMapBuilder
from ops.web.rooms.views.schedule_blocks import Audience
from ops.web.sessions import choose_language, language_of
from projections.rooms.history.store import RequestHistory

PATH: Final = "/horario"
VISITORS: Final = Audience(PATH, f"{PATH}/semana", is_public=True, layout="rooms/public.html", static=f"{PATH}/static")

_ROOMS_STATIC: Final = Path(__file__).parents[1] / "static"
_FILES: Final = {
    "icon.svg": server.HERE / "static/icon.svg",
    "style.css": server.HERE / "static/style.css",
    "rooms/schedule.css": _ROOMS_STATIC / "schedule.css",
    "rooms/schedule.js": _ROOMS_STATIC / "schedule.js",
}

_View = Callable[[Request, RequestHistory, RoomMapBuilder, Audience], Response]


def routes(follower: LogFollower, map_builder: RoomMapBuilder) -> Sequence[BaseRoute]:
    """Return the routes of the public timetable."""
    cache = ThrottledPageCache()

    def view_route(path: str, view: _View) -> Route:
        async def endpoint(request: Request) -> Response:
            status = follower.freshness()
            version = status.seq, status.is_live, time_zone.now().strftime("%F %R")
            key = path, request.scope["query_string"], language_of(request)
            try:
                return await cache.get(version, key, lambda: view(request, follower.history, map_builder, VISITORS))
            except HTTPException as error:
                return _error_page(request, error)

        return Route(path, endpoint)

    async def other(request: Request) -> Response:
        folder, _, name = request.path_params["rest"].partition("/")
        if folder == "static" and name in _FILES:
            return FileResponse(_FILES[name], headers={"Cache-Control": "max-age=300"})
        return _error_page(request, HTTPException(404))

    return [
        view_route(VISITORS.day_path, day_page),
        view_route(f"{VISITORS.day_path}/", day_page),
        view_route(VISITORS.week_path, week_page),
        Route(f"{PATH}/idioma", choose_language, methods=["POST"]),
        Route(PATH + "/{rest:path}", other),
    ]


def _error_page(request: Request, error: HTTPException) -> Response:
    return server.error_page(request, error, "rooms/public_error.html", audience=VISITORS)
