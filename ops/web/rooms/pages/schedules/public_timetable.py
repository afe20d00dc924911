"""/horario: the day grid, week, search, corridor screens and guide for visitors, if `[web] public_timetable` is set.

Everything that these pages need is under the same path, so that a proxy opens only that one.
"""

from collections.abc import Callable, Hashable, Sequence
from functools import partial
from mimetypes import guess_type
from pathlib import Path
from typing import Any, Final
from zlib import crc32

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from ops.config import time_zone
from ops.web import server
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages import manual
from ops.web.rooms.pages.schedules.calendars import refusal_until_log_is_read
from ops.web.rooms.pages.schedules.corridor_screen import CorridorScreens
from ops.web.rooms.pages.schedules.dated_week import render_week_page
from ops.web.rooms.pages.schedules.day import render_day_page
from ops.web.rooms.pages.schedules.public_calendar import render_calendar_file
from ops.web.rooms.pages.schedules.search import render_search_page
from ops.web.rooms.pages.schedules.timetable_cookie import read_timetable_cookie, write_timetable_cookie
from ops.web.routes import Access, PageRoute
from ops.web.sessions import preferred_language, set_language_cookie
from ops.web.views.links import SECTION, absolute_url
from ops.web.views.room_map import RoomMapBuilder
from ops.web.views.schedule_blocks import Audience
from ops.web.views.versioned_cache import VersionedCache
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.visibility import VISITOR

PATH: Final = "/horario"
VISITORS: Final = Audience(PATH, f"{PATH}/semana", VISITOR, layout="rooms/public.html", static_path=f"{PATH}/static")
SCREEN_PATH: Final = f"{PATH}/pantalla"
SCREEN_RETRY_S: Final = 20

_ROOMS_STATIC: Final = Path(__file__).parents[2] / "static"
_FILES: Final = {
    "icon.svg": server.HERE / "static/icon.svg",
    "style.css": server.HERE / "static/style.css",
    "rooms/copy.js": _ROOMS_STATIC / "copy.js",
    "rooms/manual.css": _ROOMS_STATIC / "manual.css",
    "rooms/schedule.css": _ROOMS_STATIC / "schedule.css",
    "rooms/schedule.js": _ROOMS_STATIC / "schedule.js",
    "rooms/screen.css": _ROOMS_STATIC / "screen.css",
    "rooms/screen.js": _ROOMS_STATIC / "screen.js",
    "rooms/timetable.js": _ROOMS_STATIC / "timetable.js",
}

ScheduleView = Callable[[Request, RequestHistory, RoomMapBuilder, Audience], Response]

PAGES_BYTES_MAX: Final = 32_000_000
PARTS_BYTES_MAX: Final = 64_000_000


def build_routes(follower: LogFollower, map_builder: RoomMapBuilder) -> Sequence[PageRoute]:
    """Return the routes of the public timetable."""

    def data_version() -> Hashable:
        return follower.history.seq, time_zone.now().replace(second=0, microsecond=0)

    def page_version() -> Hashable:
        return data_version(), follower.freshness().is_live, follower.is_unconfirmed()

    parts = VersionedCache(data_version, PARTS_BYTES_MAX)
    pages = VersionedCache(page_version, PAGES_BYTES_MAX)
    files = {name: _read_static_file(path) for name, path in _FILES.items()}
    screen_version = crc32(files["rooms/screen.js"].body, crc32(files["rooms/screen.css"].body))
    screens = CorridorScreens(follower, map_builder, VISITORS, str(screen_version))

    def build_page_route(path: str, view: ScheduleView, shared_sections_max: int = 0) -> PageRoute:
        """Cache a whole page unless it has more sections, and so is one student's own."""

        async def serve_page(request: Request) -> Response:
            render = partial(view, request, follower.history, map_builder, VISITORS)
            if len(request.query_params.getlist(SECTION)) <= shared_sections_max:
                # A week names the absolute address of its calendar.
                key = absolute_url(request, path), request.scope["query_string"], preferred_language(request)
                page: Response | None = pages.find(key)
                if page is not None:
                    return page
                # An earlier request in the queue may render it in the meantime.
                render = partial(pages.get, key, render, lambda response: len(response.body))
            return await _render_in_turn(request, render)

        return PageRoute(path, serve_page, Access.PUBLIC)

    async def serve_calendar(request: Request) -> Response:
        render = partial(render_calendar_file, request, follower.history, map_builder, VISITORS, parts)
        return refusal_until_log_is_read(follower) or await _render_in_turn(request, render)

    async def serve_screen(request: Request) -> Response:
        return await _render_in_turn(request, partial(screens.render, request))

    async def serve_guide(request: Request) -> Response:
        return await _render_in_turn(request, partial(manual.render_student_guide, request, VISITORS))

    async def serve_static_or_404(request: Request) -> Response:
        folder, _, name = request.path_params["rest"].partition("/")
        if folder != "static" or name not in files:
            raise HTTPException(404)
        return files[name]

    return [
        build_page_route(VISITORS.day_path, render_day_page),
        build_page_route(f"{VISITORS.day_path}/", render_day_page),
        build_page_route(VISITORS.week_path, partial(render_week_page, cache=parts), shared_sections_max=1),
        PageRoute(f"{VISITORS.week_path}.ics", serve_calendar, Access.PUBLIC),
        build_page_route(f"{PATH}/buscar", partial(render_search_page, cache=parts)),
        PageRoute(SCREEN_PATH, serve_screen, Access.PUBLIC),
        PageRoute(PATH + manual.PATH, serve_guide, Access.PUBLIC),
        PageRoute(PATH + manual.PATH + "/{name:path}", serve_guide, Access.PUBLIC),
        PageRoute(f"{PATH}/idioma", set_language_cookie, Access.PUBLIC, methods=["POST"]),
        PageRoute(f"{PATH}/guardado", read_timetable_cookie, Access.PUBLIC),
        PageRoute(f"{PATH}/guardado", write_timetable_cookie, Access.PUBLIC, methods=["POST"]),
        PageRoute(PATH + "/{rest:path}", serve_static_or_404, Access.PUBLIC),
    ]


async def _render_in_turn(request: Request, render: Callable[[], Response]) -> Response:
    return await server.get_site_context(request).render_throttle.run(render, request.is_disconnected)


def _read_static_file(path: Path) -> Response:
    return Response(path.read_bytes(), headers={"Cache-Control": "max-age=300"}, media_type=guess_type(path)[0])


def render_error(request: Request, **values: Any) -> Response:
    response = server.render_template(request, "rooms/public_error.html", audience=VISITORS, **values)
    # A screen that is switched on during an outage has not loaded the script that would retry.
    if request.scope["path"] == SCREEN_PATH and response.status_code >= 500:
        response.headers["Refresh"] = str(SCREEN_RETRY_S)
    return response
