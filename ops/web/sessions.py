"""Read a request's user, language and cookies. ops.web.authentication identifies the user."""

from collections.abc import Callable
from typing import Final
from urllib.parse import quote

from starlette.datastructures import URL
from starlette.requests import HTTPConnection, Request
from starlette.responses import RedirectResponse, Response
from starlette.websockets import WebSocket

from nodes.config.oidc import CALLBACK_PATH
from ops.text.page_translations import get_page_translations
from ops.text.translations import LANGUAGES, Translations, negotiate_language
from ops.web.authentication import SignedInUser
from ops.web.forms import read_form
from ops.web.security_middleware import RESPONSE_HEADER_BYTES_MAX

SIGN_IN: Final = "/entrar"
OIDC_SIGN_IN: Final = f"{SIGN_IN}/oidc"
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
LANGUAGE: Final = "/idioma"
_LANGUAGE_COOKIE: Final = "aulario-language"
_YEAR_S: Final = 365 * 24 * 3600
_REDIRECT_BYTES_MAX: Final = RESPONSE_HEADER_BYTES_MAX - 2_000
"""Leaves room for the cookie. A sign-in link is used up even if its response is refused."""

Page = Callable[..., Response]


def current_user(connection: HTTPConnection) -> SignedInUser | None:
    """Return the signed-in person, or None for a visitor of a public route."""
    person: SignedInUser | None = getattr(connection.state, "person", None)
    return person


def identified_user(connection: HTTPConnection) -> SignedInUser | None:
    """Like `current_user`, but also return a person who is refused the room pages."""
    person: SignedInUser | None = getattr(connection.state, "identified_user", None)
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


def translations_for(request: HTTPConnection) -> Translations:
    """Return the translations for the language that the reader selected, or else the browser's preferred one."""
    person = current_user(request)
    is_operator = person is not None and person.operator is not None
    return get_page_translations(preferred_language(request), is_operator=is_operator)


def record_started_change(request: HTTPConnection) -> None:
    """Note that the request is about to change something, so that an error page does not deny it."""
    request.state.has_started_change = True


def has_started_change(request: HTTPConnection) -> bool:
    return getattr(request.state, "has_started_change", False)


async def check_session(_request: Request) -> Response:
    return Response(status_code=204)


async def set_language_cookie(request: Request) -> Response:
    form = await read_form(request)
    response = RedirectResponse(safe_redirect_target(str(form.get("to", "/"))), 303)
    language = str(form.get("language", ""))
    if language in LANGUAGES:
        set_cookie(request, response, _LANGUAGE_COOKIE, language, _YEAR_S)
    return response


def needs_session(path: str, exempt_prefixes: tuple[str, ...]) -> bool:
    is_public = path in (SIGN_IN, OIDC_SIGN_IN, CALLBACK_PATH, SIGN_OUT, LANGUAGE, STATUS) or path.startswith(
        "/static/"
    )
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


def address_to_return_to(connection: HTTPConnection) -> str:
    """Return the path and query of a page. A form's address may accept only POST, so use the page that had the form."""
    if connection.scope["method"] != "POST":
        return path_and_query(connection.url)
    try:
        return path_and_query(URL(connection.headers.get("referer", "/")))
    except ValueError:
        return "/"


def safe_redirect_target(path: str, bytes_max: int = _REDIRECT_BYTES_MAX) -> str:
    """Return `path` if it is a local redirect target, or else `/`. `//host` and `/\\host` would leave this site."""
    is_local = path.startswith("/") and path[1:2] not in ("/", "\\") and path.isprintable()
    return path if is_local and len(quote(path, safe="/%&=")) <= bytes_max else "/"
