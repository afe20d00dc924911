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
from ops.web.rooms.pages.dated_week import render_week_page
from ops.web.rooms.pages.day import render_day_page
from ops.web.rooms.views.room_map import RoomMapBuilder
from ops.web.rooms.views.schedule_blocks import Audience
from ops.web.sessions import preferred_language, set_language_cookie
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


def build_routes(follower: LogFollower, map_builder: RoomMapBuilder) -> Sequence[BaseRoute]:
    """Return the routes of the public timetable."""
    cache = ThrottledPageCache()

    def build_cached_route(path: str, view: _View) -> Route:
        async def serve_cached_view(request: Request) -> Response:
            status = follower.freshness()
            version = status.seq, status.is_live, time_zone.now().strftime("%F %R")
            key = path, request.scope["query_string"], preferred_language(request)
            try:
                return await cache.get(version, key, lambda: view(request, follower.history, map_builder, VISITORS))
            except HTTPException as error:
                return _error_page(request, error)

        return Route(path, serve_cached_view)

    async def serve_static_or_404(request: Request) -> Response:
        folder, _, name = request.path_params["rest"].partition("/")
        if folder == "static" and name in _FILES:
            return FileResponse(_FILES[name], headers={"Cache-Control": "max-age=300"})
        return _error_page(request, HTTPException(404))

    return [
        build_cached_route(VISITORS.day_path, render_day_page),
        build_cached_route(f"{VISITORS.day_path}/", render_day_page),
        build_cached_route(VISITORS.week_path, render_week_page),
        Route(f"{PATH}/idioma", set_language_cookie, methods=["POST"]),
        Route(PATH + "/{rest:path}", serve_static_or_404),
    ]


def _error_page(request: Request, error: HTTPException) -> Response:
    return server.render_error_page(request, error, "rooms/public_error.html", audience=VISITORS)
