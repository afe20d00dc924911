"""Build the ASGI application from each application's pages (a `WebApp`), and render templates."""

import asyncio
import os
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Sequence
from contextlib import AbstractAsyncContextManager, AsyncExitStack, aclosing, asynccontextmanager, suppress
from dataclasses import dataclass, field
from functools import cache, partial
from pathlib import Path
from typing import Any, Final
from uuid import uuid4

from jinja2 import ChoiceLoader, Environment, FileSystemLoader, PrefixLoader, StrictUndefined
from starlette.applications import Starlette
from starlette.middleware import Middleware
from starlette.requests import HTTPConnection, Request
from starlette.responses import HTMLResponse, JSONResponse, RedirectResponse, Response
from starlette.routing import Mount
from starlette.staticfiles import StaticFiles
from starlette.types import ASGIApp, Receive, Scope, Send
from starlette.websockets import WebSocket, WebSocketDisconnect

from nodes.process.version import version
from ops.config.time_zone import is_zone_unknown, zone_name
from ops.text.class_links import labelled_name
from ops.text.dates import date_range_with_year_in_words, timestamp_in_words
from ops.text.term_labels import term_label
from ops.text.translations import (
    LANGUAGES,
    format_date_and_time,
    format_local_date,
    format_time_of_day,
)
from ops.web import sessions
from ops.web.authentication import SignedInUser, UserSessions
from ops.web.authentication.middleware import LoginRequiredMiddleware
from ops.web.authentication.routes import build_routes as build_sign_in_routes
from ops.web.error_pages import ErrorPages
from ops.web.forked_workers import ForkedWorkerPool
from ops.web.grant_forwarding import forward_grants_to_primary
from ops.web.live_updates import Freshness, LiveUpdateHub, UpdatesMissed, freshness_to_dict
from ops.web.navigation import NavigationEntry
from ops.web.page_contexts import PageContext, render_and_free
from ops.web.render_throttle import RenderThrottle
from ops.web.request_limits import RequestLimitMiddleware
from ops.web.requester_routes import RequesterRoutes
from ops.web.routes import Access, PageRoute, StreamRoute, check_access_declared
from ops.web.security_middleware import add_security_middleware, is_api_call
from ops.web.sessions import LOAD_ANEW, Page, current_user, is_requester
from ops.web.sessions import translations_for as translations_for
from ops.web.shared_refreshes import SharedRefreshMiddleware
from ops.web.template_cache import TemplateCache
from projections.rooms.domain.real_week import is_weekend, weekday_code

HERE: Final = Path(__file__).parent
LIVE: Final = Freshness("live")
_WORST_FIRST: Final = ("silent", "reading", "live")
_TEMPLATE_OPTIONS: Final[dict[str, Any]] = {
    "autoescape": True,
    "undefined": StrictUndefined,
    "trim_blocks": True,
    "lstrip_blocks": True,
}


@dataclass(frozen=True, slots=True)
class WebApp:
    """The pages of one application.

    folder                   contains `templates/`, loaded as `NAME/…`, and `static/`, served at `/static/NAME/`
    lifespan                 context manager entered before the first request is served and exited after the last
    search_path              path of a search page that takes `?q=`, for the field in the header
    help_path                path of the signed-in person's guide, for the link in the header
    read_seq                 returns the sequence number of the last event that the pages reflect
    own_authentication_path  path prefix under which this application does its own authentication
    public_path              path under which its pages need no sign-in
    render_public_error      renders the error page of those pages
    api                      serves everything under /api, without sessions
    university               the university's name, which the pages of all applications show

    Requesters get `requester_navigation` instead of `navigation`. `navigation_without_role` returns the pages that a
    person without a role can still open.
    """

    name: str
    folder: Path
    routes: Sequence[PageRoute | StreamRoute]
    navigation: Sequence[NavigationEntry] = ()
    lifespan: Callable[[LiveUpdateHub], AbstractAsyncContextManager[None]] | None = None
    freshness: Callable[[], Freshness] | None = None
    read_seq: Callable[[], int] | None = None
    search_path: str | None = None
    own_authentication_path: str | None = None
    api: ASGIApp | None = None
    public_path: str | None = None
    render_public_error: Page | None = None
    requester_navigation: Sequence[NavigationEntry] = ()
    navigation_without_role: Callable[[SignedInUser], Sequence[NavigationEntry]] = lambda _person: ()
    university: str = ""
    help_path: str | None = None


@dataclass(frozen=True, slots=True)
class SiteContext:
    """State shared by all pages, available as `request.app.state.site`."""

    apps: Sequence[WebApp]
    sessions: UserSessions
    render_throttle: RenderThrottle = field(default_factory=RenderThrottle)
    hub: LiveUpdateHub = field(init=False)
    templates: Environment = field(init=False)
    # Separate pools, so that no page waits for a download.
    download_workers: ForkedWorkerPool = field(default_factory=ForkedWorkerPool)
    page_workers: ForkedWorkerPool = field(default_factory=ForkedWorkerPool)

    def __post_init__(self) -> None:
        object.__setattr__(self, "hub", LiveUpdateHub(self.freshness))
        object.__setattr__(self, "templates", _templates_of(self.apps))

    @property
    def university(self) -> str:
        """The university's name, or "" if it is not set."""
        return next((part.university for part in self.apps if part.university), "")

    def freshness(self) -> Freshness:
        """Return how current the pages' data is: the state of the most outdated application, with all warnings."""
        states = [part.freshness() for part in self.apps if part.freshness is not None]
        worst = min(states, key=lambda freshness: _WORST_FIRST.index(freshness.state), default=LIVE)
        return worst._replace(warnings=tuple(warning for state in states for warning in state.warnings))


def build_asgi_app(
    parts: Sequence[WebApp],
    people: UserSessions,
    hosts: Iterable[str] = (),
    get_certificate_names: Callable[[], list[str]] = list,
    render_throttle: RenderThrottle | None = None,
) -> tuple[ASGIApp, LiveUpdateHub]:
    """Return the ASGI application and its live update hub. It accepts the local and the given host names."""
    site = SiteContext(parts, people, render_throttle or RenderThrottle())
    exempt_prefixes = [part.own_authentication_path for part in parts if part.own_authentication_path]
    exempt_prefixes += [f"{part.public_path}/" for part in parts if part.public_path]
    timetable_path = next((part.public_path for part in parts if part.public_path), None)
    routes: list[PageRoute | StreamRoute] = [
        PageRoute("/", _redirect_home, Access.SIGNED_IN),
        PageRoute(sessions.STATUS, _serve_status, Access.PUBLIC),
        StreamRoute("/vivo", _stream_live_updates, Access.STAFF),
        *build_sign_in_routes(render_template, timetable_path, partial(_navigation_without_role, parts)),
        *(route for part in parts for route in part.routes),
    ]
    check_access_declared(routes, partial(sessions.needs_session, exempt_prefixes=tuple(exempt_prefixes)))
    error_pages = ErrorPages(_render_error_template)
    app = Starlette(
        routes=[
            RequesterRoutes([route for route in routes if route.access.includes_requesters], exempt_prefixes),
            *(route for route in routes if route.access is not Access.REQUESTERS),
            *(_mount_static_files(f"/static/{part.name}", part.folder) for part in parts),
            _mount_static_files("/static", HERE),
        ],
        middleware=[
            Middleware(RequestLimitMiddleware, error_pages.render_overlong),
            Middleware(LoginRequiredMiddleware, people, error_pages.render_outage, exempt_prefixes),
            Middleware(SharedRefreshMiddleware, hub=site.hub, exempt_prefixes=exempt_prefixes),
        ],
        exception_handlers=error_pages.exception_handlers(),
        lifespan=_lifespan,
    )
    app.state.site = site
    api = next((part.api for part in parts if part.api), None)

    async def route_to_pages_or_api(scope: Scope, receive: Receive, send: Send) -> None:
        await (api if api and is_api_call(scope) else app)(scope, receive, send)

    return add_security_middleware(route_to_pages_or_api, hosts, get_certificate_names), site.hub


def render_template(request: Request, template: str, status: int = 200, **values: Any) -> HTMLResponse:
    """Render a template as an HTML response.

    In addition to `values`, the template can use:

        translate(key, ...)  a text in the reader's language, with its fields filled in
        words(key)           a table of such texts, for a script
        for_operators(text)  an internal message, or "" unless the reader is an operator
        number(n)            a number formatted for the reader's language
        clock(us), day(us)   the time of day and the date of a timestamp
        moment(us)           the time of day, with the date unless it is today
        date_and_minute(us)  the date in words, with the hour and minute
        dated_range(a, b)    a range of dates in words, with the year
        term_label(name)     a term's name, or "Between terms" for a year
        new_form_id()        a value for the field `id` (see ops.web.forms.submission_id)
        zone                 the name of the time zone; `is_zone_unknown` if it is UTC only by default
        person               the signed-in person (ops.web.authentication.SignedInUser), or None
        university           the university's name, or "" if it is not set
        asked_for            the query parameters
        navigation, state, place, language, here, search_path, help_path     used by base.html
    """
    site: SiteContext = request.app.state.site
    texts = translations_for(request)
    person = current_user(request)
    entries = _navigation_entries(request)
    current_entry = _current_entry(entries, request)
    freshness = site.freshness()
    common_values = {
        "translate": texts.translate_html,
        "words": texts.table,
        "for_operators": texts.for_operators,
        "number": texts.format_number,
        "clock": format_time_of_day,
        "day": format_local_date,
        "moment": format_date_and_time,
        "date_and_minute": partial(timestamp_in_words, translate=texts),
        "dated_range": partial(date_range_with_year_in_words, translate=texts),
        "labelled_name": partial(labelled_name, translate=texts),
        "term_label": partial(term_label, translate=texts),
        "zone": zone_name(),
        "new_form_id": uuid4,
        "is_zone_unknown": is_zone_unknown(),
        "person": person,
        "university": site.university,
        "asked_for": request.query_params,
        "state": {**freshness_to_dict(freshness), "as_of_us": freshness.as_of_us or 0},
        "place": site.hub.current_cursor,
        "navigation": [(entry, entry == current_entry) for entry in entries],
        "language": texts.language,
        "languages": LANGUAGES,
        "here": sessions.path_and_query(request.url),
        "search_path": next((part.search_path for part in site.apps if part.search_path), None),
        "help_path": next((part.help_path for part in site.apps if part.help_path), None),
    }
    return HTMLResponse(render_and_free(site.templates.get_template(template), common_values | values), status)


def _navigation_entries(request: Request) -> list[NavigationEntry]:
    parts = get_site_context(request).apps
    person = current_user(request)
    if is_requester(request):
        return [entry for part in parts for entry in part.requester_navigation]
    entries = [entry for part in parts for entry in part.navigation if person and entry.is_visible_to(person)]
    return sorted(entries, key=lambda entry: entry.is_button)


def _navigation_without_role(parts: Sequence[WebApp], person: SignedInUser) -> list[NavigationEntry]:
    return [entry for part in parts for entry in part.navigation_without_role(person)]


def _current_entry(entries: Sequence[NavigationEntry], request: Request) -> NavigationEntry | None:
    """Return the entry with the longest path that contains the request's. Of several, the last one that matches."""
    path = request.url.path
    parameters = set(request.query_params.items())
    matching = [entry for entry in entries if parameters.issuperset(entry.query)]
    entries_by_path = {prefix: entry for entry in matching for prefix in (entry.path, *entry.other_paths)}
    enclosing_paths = [prefix for prefix in entries_by_path if f"{path}/".startswith(f"{prefix}/")]
    return entries_by_path[max(enclosing_paths, key=len)] if enclosing_paths else None


def run_download_in_worker(endpoint: Callable[[Request], Response]) -> Callable[[Request], Awaitable[Response]]:
    """Decorate an endpoint that writes a file, so that it runs in a worker process (see `ops.web.forked_workers`)."""

    async def run_in_worker(request: Request) -> Response:
        return await get_site_context(request).download_workers.render_in_worker(partial(endpoint, request))

    return run_in_worker


def render_page_in_worker(endpoint: Callable[[Request], Response]) -> Callable[[Request], Awaitable[Response]]:
    """Like `run_download_in_worker`, for a page that lists or adds up a whole term."""

    async def run_in_worker(request: Request) -> Response:
        return await get_site_context(request).page_workers.render_in_worker(partial(endpoint, request))

    return run_in_worker


def get_site_context(request: HTTPConnection) -> SiteContext:
    site: SiteContext = request.app.state.site
    return site


def _mount_static_files(path: str, folder: Path) -> Mount:
    return Mount(path, StaticFiles(directory=folder / "static", check_dir=False))


def use_template_cache(parts: Sequence[WebApp], directory: Path) -> None:
    """Keep compiled templates in a cluster's directory. Otherwise each forked worker would compile its page again."""
    _templates_of(parts).bytecode_cache = TemplateCache(directory, _TEMPLATE_OPTIONS)


def compile_templates(parts: Sequence[WebApp]) -> None:
    """Load every template now, instead of when a page first needs it."""
    templates = _templates_of(parts)
    for name in templates.list_templates(extensions=["html"]):
        templates.get_template(name)


def _templates_of(parts: Sequence[WebApp]) -> Environment:
    return _template_environment(tuple((part.name, part.folder) for part in parts))


@cache
def _template_environment(app_folders: tuple[tuple[str, Path], ...]) -> Environment:
    """Return the template environment for these applications. It is shared, because compiling templates is slow."""
    app_loader = PrefixLoader({name: FileSystemLoader(folder / "templates") for name, folder in app_folders})
    loader = ChoiceLoader([FileSystemLoader(HERE / "templates"), app_loader])
    environment = Environment(loader=loader, auto_reload=False, **_TEMPLATE_OPTIONS)
    environment.context_class = PageContext
    environment.filters["weekday_code"] = weekday_code
    environment.tests["weekend"] = is_weekend
    environment.filters["upper_first"] = lambda text: text[:1].upper() + text[1:]
    return environment


@asynccontextmanager
async def _lifespan(app: Starlette) -> AsyncIterator[None]:
    site: SiteContext = app.state.site
    tasks = [asyncio.create_task(site.hub.run()), asyncio.create_task(forward_grants_to_primary(site.sessions))]
    async with AsyncExitStack() as stack:
        for part in site.apps:
            if part.lifespan is not None:
                await stack.enter_async_context(part.lifespan(site.hub))
        yield
    for task in tasks:
        task.cancel()
        with suppress(asyncio.CancelledError):
            await task


async def _serve_status(request: Request) -> Response:
    """Serve this process's status, in the format shared by all cluster processes."""
    site: SiteContext = request.app.state.site
    read_seqs = {app.name: app.read_seq() for app in site.apps if app.read_seq is not None}
    return JSONResponse({"kind": "web", "pid": os.getpid(), "read": read_seqs, "version": version()})


async def _redirect_home(request: Request) -> Response:
    return RedirectResponse(_navigation_entries(request)[0].path, 303)


async def _stream_live_updates(websocket: WebSocket) -> None:
    """Stream live updates to a page, resuming from the stream position in its `from` query parameter."""
    site: SiteContext = websocket.app.state.site
    person = current_user(websocket)
    await websocket.accept()
    try:
        with suppress(UpdatesMissed):
            async with aclosing(site.hub.frames_after(websocket.query_params.get("from", ""))) as frames:
                async for frame in frames:
                    if person is None or not site.sessions.is_session_valid(person):
                        break
                    await websocket.send_text(frame)
        await websocket.close(LOAD_ANEW)
    except WebSocketDisconnect:
        pass


def _render_error_template(request: Request, status: int, **values: Any) -> Response:
    """Render an error in the layout of the failed page. A proxy may pass on nothing but the public pages."""
    for part in get_site_context(request).apps:
        if part.render_public_error and f"{request.scope['path']}/".startswith(f"{part.public_path}/"):
            return part.render_public_error(request, status=status, **values)
    return render_template(request, "refusal.html", status, **values)
