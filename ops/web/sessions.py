"""Routes that need no session (sign-in, sign-out, language), and middleware that requires one for all other routes."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any, Final
from urllib.parse import quote

from starlette.concurrency import run_in_threadpool
from starlette.datastructures import URL
from starlette.requests import HTTPConnection, Request
from starlette.responses import PlainTextResponse, RedirectResponse, Response
from starlette.types import ASGIApp, Receive, Scope, Send
from starlette.websockets import WebSocket

from ops.cluster.grants.model import LINK, SESSION_DAYS, GrantRefused, NoPrimary
from ops.cluster.sign_in_codes import hash_sign_in_code
from ops.text.translations import LANGUAGES, get_translations, negotiate_language
from ops.web.authentication import SESSION_S, SignedInUser, UserSessions
from ops.web.forms import read_form
from ops.web.routes import Access, PageRoute
from ops.web.security_middleware import RESPONSE_HEADER_BYTES_MAX, is_from_proxy

SIGN_IN: Final = "/entrar"
SIGN_OUT: Final = "/salir"
LOAD_ANEW: Final = 4000
"""WebSocket close code that tells the page to reload, because it has fallen behind or its session has ended."""

UNSENT: Final = "enviado=no"
"""Query parameter of SIGN_IN: a form was not submitted because the session had ended."""

LOCAL_ONLY: Final = "pendiente=si"
"""Query parameter of a page after a revocation that no primary confirmed."""

LASTS: Final = "/sesion"
"""Session check: responds with 204 if the person is signed in, and redirects to SIGN_IN otherwise."""

STATUS: Final = "/status"
USER_HEADER: Final = "X-Remote-User"
"""Header in which the university's proxy passes the authenticated user name."""

LANGUAGE: Final = "/idioma"
_LANGUAGE_COOKIE: Final = "aulario-language"
_DAY_S: Final = 24 * 3600
_YEAR_S: Final = 365 * _DAY_S
_REDIRECT_BYTES_MAX: Final = RESPONSE_HEADER_BYTES_MAX - 2_000
"""Leaves room for the cookie. A sign-in link is used up even if its response is refused."""

Page = Callable[..., Response]


class LoginRequiredMiddleware:
    """ASGI middleware that identifies the person, and redirects unauthenticated requests to the sign-in page."""

    def __init__(self, app: ASGIApp, people: UserSessions, exempt_prefixes: Sequence[str] = ()) -> None:
        """Wrap `app`. `exempt_prefixes` lists path prefixes under which an application does its own authentication."""
        self._app = app
        self._user_sessions = people
        self._exempt_prefixes = tuple(exempt_prefixes)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "lifespan":
            await self._app(scope, receive, send)
            return
        connection = HTTPConnection(scope)
        connection.state.sessions = self._user_sessions
        connection.state.person = person = self._authenticate(connection)
        path = scope["path"]  # what the router matches; `connection.url` also depends on the Host header
        if not needs_session(path, self._exempt_prefixes):
            await self._app(scope, receive, send)
        elif scope["type"] == "websocket":
            await (
                self._app(scope, receive, send)
                if person
                else reject_websocket(WebSocket(scope, receive, send), LOAD_ANEW)
            )
        elif self._session_depends_on_unread_log(connection, person):
            text = get_translations(preferred_language(connection))("session.starting")
            await PlainTextResponse(text, 503, {"Retry-After": "2", "Refresh": "2"})(scope, receive, send)
        elif person is None:
            await _redirect_to_sign_in(connection)(scope, receive, send)
        else:
            grants = self._user_sessions.grants
            if scope["method"] == "POST" and person.grant is not None and grants.is_unlogged(person.grant):
                await run_in_threadpool(grants.copy_to_log, person.grant)
            try:
                await self._app(scope, receive, send)
            except GrantRefused:
                response = _redirect_to_sign_in(connection)
                response.delete_cookie(cookie_name(connection))
                await response(scope, receive, send)

    def _session_depends_on_unread_log(self, connection: HTTPConnection, person: SignedInUser | None) -> bool:
        """Return whether the part of the log that has not been read since startup may begin or end the session."""
        log = self._user_sessions.grants.log
        if log.is_complete() or (person is not None and (person.grant is None or not log.is_active)):
            return False
        return self._user_sessions.links.is_link_cookie(connection.cookies.get(cookie_name(connection), ""))

    def _authenticate(self, connection: HTTPConnection) -> SignedInUser | None:
        name = connection.headers.get(USER_HEADER)
        if name and is_from_proxy(connection.scope):
            return self._user_sessions.user_for_proxy_name(_decode_header(name))
        return self._user_sessions.user_for_cookie(connection.cookies.get(cookie_name(connection), ""))


def _redirect_to_sign_in(connection: HTTPConnection) -> Response:
    is_form = connection.scope["method"] == "POST"
    return_url = URL(connection.headers.get("referer", "/")) if is_form else connection.url
    return RedirectResponse(
        f"{SIGN_IN}?to={quote(path_and_query(return_url), safe='/')}{'&' + UNSENT if is_form else ''}", 303
    )


def _decode_header(value: str) -> str:
    """Decode a header value as UTF-8 if possible. Starlette assumes Latin-1, but most proxies send UTF-8."""
    try:
        return value.encode("latin-1").decode()
    except UnicodeDecodeError:
        return value


def current_user(connection: HTTPConnection) -> SignedInUser | None:
    """Return the signed-in person, or None for a visitor of a public route."""
    person: SignedInUser | None = getattr(connection.state, "person", None)
    return person


def signed_in_user(connection: HTTPConnection) -> SignedInUser:
    person = current_user(connection)
    assert person is not None, "only a public route has no user"
    return person


def is_requester(connection: HTTPConnection) -> bool:
    person = current_user(connection)
    return person is not None and person.is_requester


async def reject_websocket(websocket: WebSocket, code: int) -> None:
    """Accept a WebSocket and close it with `code`. Browsers do not see the code unless it is accepted first."""
    await websocket.accept()
    await websocket.close(code)


def preferred_language(request: HTTPConnection) -> str:
    """Return the language that the reader selected, or else the browser's preferred one among LANGUAGES."""
    language = request.cookies.get(_LANGUAGE_COOKIE)
    return language if language in LANGUAGES else negotiate_language(request.headers.get("accept-language", ""))


def build_routes(page: Page) -> Sequence[PageRoute]:
    """Return this module's routes. `page` is the template renderer of ops.web.server."""

    def render_form(request: Request, status: int, next_url: str, code: str = "", **values: Any) -> Response:
        sessions: UserSessions = request.state.sessions
        values = {"error": None, "link_command": sessions.sign_in_link_command} | values
        return page(request, "sign_in.html", status, to=next_url, typed=code, **values)

    async def show_form(request: Request) -> Response:
        return render_form(request, 200, request.query_params.get("to", "/"))

    async def sign_in(request: Request) -> Response:
        form = await read_form(request)
        sessions: UserSessions = request.state.sessions
        next_url = str(form.get("to", "/"))
        code = str(form.get("code", ""))
        response = RedirectResponse(_safe_redirect_target(next_url), 303)
        if (person := current_user(request)) is not None and person.code_hash == hash_sign_in_code(code):
            return response  # the link is the only address that some people have
        link = sessions.grants.find(LINK, hash_sign_in_code(code))
        if link is not None and link.used_us is None and "automatico" in form:
            # Mail scanners run a page's scripts, but press no buttons.
            return render_form(request, 200, next_url, code, invited=link.name)
        try:
            cookie = await run_in_threadpool(sessions.sign_in, code)
        except NoPrimary:
            return render_form(request, 503, next_url, code, error="session.no_primary")
        if cookie is None and link is None and sessions.grants.log.is_behind():
            # The link may be newer than this interface's log. A 503 makes a proxy try another interface.
            return render_form(request, 503, next_url, code, error="session.unknown_code")
        if cookie is None:
            return render_form(request, 403, next_url, code, error="session.wrong_code")
        set_cookie(request, response, cookie_name(request), cookie, SESSION_DAYS * _DAY_S if link else SESSION_S)
        return response

    async def sign_out(request: Request) -> Response:
        sessions: UserSessions = request.state.sessions
        cookie, is_shared = request.cookies.get(cookie_name(request), ""), True
        if (person := sessions.user_for_cookie(cookie)) is not None:
            with suppress(GrantRefused):  # the session has ended already
                is_shared = await run_in_threadpool(sessions.sign_out, person, cookie)
        response = RedirectResponse(SIGN_IN if is_shared else f"{SIGN_IN}?{LOCAL_ONLY}", 303)
        response.delete_cookie(cookie_name(request))
        return response

    return [
        PageRoute(SIGN_IN, show_form, Access.PUBLIC),
        PageRoute(LASTS, check_session, Access.SIGNED_IN),
        PageRoute(SIGN_IN, sign_in, Access.PUBLIC, methods=["POST"]),
        PageRoute(SIGN_OUT, sign_out, Access.PUBLIC, methods=["POST"]),
        PageRoute(LANGUAGE, set_language_cookie, Access.PUBLIC, methods=["POST"]),
    ]


async def check_session(_request: Request) -> Response:
    return Response(status_code=204)


async def set_language_cookie(request: Request) -> Response:
    form = await read_form(request)
    response = RedirectResponse(_safe_redirect_target(str(form.get("to", "/"))), 303)
    language = str(form.get("language", ""))
    if language in LANGUAGES:
        set_cookie(request, response, _LANGUAGE_COOKIE, language, _YEAR_S)
    return response


def needs_session(path: str, exempt_prefixes: tuple[str, ...]) -> bool:
    is_public = path in (SIGN_IN, SIGN_OUT, LANGUAGE, STATUS) or path.startswith("/static/")
    return not is_public and not f"{path}/".startswith(exempt_prefixes)


def cookie_name(connection: HTTPConnection) -> str:
    """Return the name of this cluster's session cookie, which is the same for pages and their WebSockets.

    The name includes the port, because browsers share cookies across all ports of a host.
    """
    return f"aulario-{connection.url.port or connection.url.scheme.replace('ws', 'http')}"


def set_cookie(request: Request, response: Response, name: str, value: str, max_age_s: int, path: str = "/") -> None:
    """Set an HttpOnly, SameSite=Lax cookie, marked Secure if the request used HTTPS."""
    is_secure = request.url.scheme == "https"
    response.set_cookie(name, value, max_age=max_age_s, path=path, httponly=True, samesite="lax", secure=is_secure)


def path_and_query(url: URL) -> str:
    """Return the path and query of a URL."""
    return f"{url.path}?{url.query}" if url.query else url.path


def _safe_redirect_target(path: str) -> str:
    """Return `path` if it is a local redirect target, or else `/`. `//host` and `/\\host` would leave this site."""
    is_local = path.startswith("/") and path[1:2] not in ("/", "\\") and path.isprintable()
    return path if is_local and len(quote(path, safe="/%&=")) <= _REDIRECT_BYTES_MAX else "/"
