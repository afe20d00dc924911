"""Serve the readiness route, and refuse grant holders while the interface is behind the primary.

An interface that is behind may not know a new grant, or that a grant was revoked. A 503 makes a proxy try another.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from starlette.requests import HTTPConnection
from starlette.responses import PlainTextResponse, Response
from starlette.types import ASGIApp, Receive, Scope, Send
from starlette.websockets import WebSocketClose

from ops.cluster.grants.model import FEED_PATH
from ops.text.translations import get_translations
from ops.web import sessions
from ops.web.api.problems import RETRY_AFTER_S, unavailable_error
from ops.web.authentication import UserSessions
from ops.web.security_middleware import is_api_call, is_from_proxy

READY_PATH: Final = "/readyz"


class ReadinessMiddleware:
    """ASGI middleware. While `refuses` returns False, it only serves READY_PATH."""

    def __init__(
        self, app: ASGIApp, people: UserSessions, why_not_ready: Callable[[], str | None], refuses: Callable[[], bool]
    ) -> None:
        self._app, self._user_sessions = app, people
        self._why_not_ready, self._should_refuse = why_not_ready, refuses

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        respond = self._app
        if scope["type"] == "http" and scope["path"] == READY_PATH:
            reason = self._why_not_ready()
            respond = PlainTextResponse("ok\n") if reason is None else PlainTextResponse("no\n", 503)
        elif scope["type"] != "lifespan" and self._should_refuse():
            reason = self._why_not_ready()
            if reason is not None and self._needs_grant(scope):
                respond = _not_ready_response(scope) if scope["type"] == "http" else WebSocketClose()
        await respond(scope, receive, send)

    def _needs_grant(self, scope: Scope) -> bool:
        path = scope["path"]
        if is_api_call(scope) or path.startswith(FEED_PATH):
            return True
        if path in (sessions.SIGN_IN, sessions.STATUS) or path.startswith("/static/"):
            return False  # the console's link must work without a primary
        connection = HTTPConnection(scope)
        if is_from_proxy(scope) and connection.headers.get(sessions.USER_HEADER):
            return True  # otherwise the proxy's users would stay here, and never see their bookings
        cookie = connection.cookies.get(sessions.cookie_name(connection))
        if not cookie:
            return False
        person = self._user_sessions.user_for_cookie(cookie)
        # Signing out needs no primary, but only an interface that knows the session can end it.
        return person is None or (person.grant_id is not None and path != sessions.SIGN_OUT)


def _not_ready_response(scope: Scope) -> Response:
    if is_api_call(scope):
        return unavailable_error("this web interface is not level with a primary").to_response()
    translate = get_translations(sessions.preferred_language(HTTPConnection(scope)))
    return PlainTextResponse(translate("follower.behind"), 503, {"Retry-After": str(RETRY_AFTER_S)})
