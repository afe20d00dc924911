"""/horario: the day grid, the dated week and the search for visitors, if `[web] public_timetable` is set.

Everything that these pages need is under the same path, so that a proxy opens only that one.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Hashable, Sequence
from pathlib import Path
from typing import Final

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import FileResponse, Response

from ops.config import time_zone
from ops.web import server
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.schedules.calendars import refusal_until_log_is_read
from ops.web.rooms.pages.schedules.dated_week import render_week_page
from ops.web.rooms.pages.schedules.day import render_day_page
from ops.web.rooms.pages.schedules.public_calendar import render_calendar_file
from ops.web.rooms.pages.schedules.search import render_search_page
from ops.web.routes import Access, PageRoute
from ops.web.sessions import preferred_language, set_language_cookie
from ops.web.views.room_map import RoomMapBuilder
from ops.web.views.schedule_blocks import Audience
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.visibility import VISITOR

PATH: Final = "/horario"
VISITORS: Final = Audience(PATH, f"{PATH}/semana", VISITOR, layout="rooms/public.html", static_path=f"{PATH}/static")

_ROOMS_STATIC: Final = Path(__file__).parents[2] / "static"
_FILES: Final = {
    "icon.svg": server.HERE / "static/icon.svg",
    "style.css": server.HERE / "static/style.css",
    "rooms/schedule.css": _ROOMS_STATIC / "schedule.css",
    "rooms/schedule.js": _ROOMS_STATIC / "schedule.js",
}

ScheduleView = Callable[[Request, RequestHistory, RoomMapBuilder, Audience], Response]

PAGES_MAX: Final = 128
WAITING_MAX: Final = 256


def build_routes(follower: LogFollower, map_builder: RoomMapBuilder) -> Sequence[PageRoute]:
    """Return the routes of the public timetable."""
    cache = ThrottledPageCache()

    def build_cached_route(path: str, view: ScheduleView, *, is_feed: bool = False) -> PageRoute:
        async def serve_cached_view(request: Request) -> Response:
            if is_feed and (refusal := refusal_until_log_is_read(follower)) is not None:
                return refusal
            status = follower.freshness()
            version = status.seq, status.is_live, follower.positions.failure, time_zone.now().strftime("%F %R")
            key = path, request.scope["query_string"], preferred_language(request)
            try:
                return await cache.get(version, key, lambda: view(request, follower.history, map_builder, VISITORS))
            except HTTPException as error:
                return _error_page(request, error)

        return PageRoute(path, serve_cached_view, Access.PUBLIC)

    async def serve_static_or_404(request: Request) -> Response:
        folder, _, name = request.path_params["rest"].partition("/")
        if folder == "static" and name in _FILES:
            return FileResponse(_FILES[name], headers={"Cache-Control": "max-age=300"})
        return _error_page(request, HTTPException(404))

    return [
        build_cached_route(VISITORS.day_path, render_day_page),
        build_cached_route(f"{VISITORS.day_path}/", render_day_page),
        build_cached_route(VISITORS.week_path, render_week_page),
        build_cached_route(f"{VISITORS.week_path}.ics", render_calendar_file, is_feed=True),
        build_cached_route(f"{PATH}/buscar", render_search_page),
        PageRoute(f"{PATH}/idioma", set_language_cookie, Access.PUBLIC, methods=["POST"]),
        PageRoute(PATH + "/{rest:path}", serve_static_or_404, Access.PUBLIC),
    ]


def _error_page(request: Request, error: HTTPException) -> Response:
    return server.render_error_page(request, error, "rooms/public_error.html", audience=VISITORS)


class ThrottledPageCache:
    """Reuse pages until their data changes, and render new ones in at most half of the event loop's time."""

    def __init__(self) -> None:
        self._cached_pages: dict[tuple[Hashable, Hashable], Response] = {}
        self._render_lock = asyncio.Lock()
        self._waiting_count = 0
        self._next_render_s = 0.0

    async def get(self, version: Hashable, key: Hashable, render: Callable[[], Response]) -> Response:
        """Return the page `key` for this version of the data. Raises a 503 if too many requests are waiting."""
        if (page := self._cached_pages.get((version, key))) is not None:
            return page
        if self._waiting_count >= WAITING_MAX:
            raise HTTPException(503)
        self._waiting_count += 1
        try:
            async with self._render_lock:
                if (version, key) not in self._cached_pages:  # an earlier request in the queue may have rendered it
                    self._cached_pages[version, key] = await self._render_throttled(render)
                if len(self._cached_pages) > PAGES_MAX:
                    del self._cached_pages[next(iter(self._cached_pages))]
                return self._cached_pages[version, key]
        finally:
            self._waiting_count -= 1

    async def _render_throttled(self, render: Callable[[], Response]) -> Response:
        await asyncio.sleep(max(self._next_render_s - time.monotonic(), 0))
        start_s = time.monotonic()
        try:
            return render()
        finally:
            end_s = time.monotonic()
            self._next_render_s = end_s + (end_s - start_s)
