"""Serve the readiness route, and refuse grant holders while the interface is behind the primary.

An interface that is behind may not know a new grant, or that a grant was revoked. A 503 makes a proxy try another.

Even a ready interface may be a few seconds behind the one that served a browser's previous page. So each page leaves
its log position in a cookie, and the next page waits for that position. Otherwise a booking could vanish between its
form and the redirect to its page.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from starlette.datastructures import MutableHeaders
from starlette.requests import HTTPConnection, Request
from starlette.responses import PlainTextResponse, Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send
from starlette.websockets import WebSocketClose

from nodes.process.loop import read_clock
from ops.cluster.grants.model import FEED_PATH
from ops.text.translations import get_translations
from ops.web import sessions
from ops.web.api.problems import RETRY_AFTER_S, unavailable_error
from ops.web.authentication import UserSessions
from ops.web.live.log_follower import LogFollower
from ops.web.security_middleware import is_api_call, is_from_proxy

READY_PATH: Final = "/readyz"
POSITION_COOKIE_S: Final = 30
"""Longer than a ready interface can be behind. The cookie must expire, because a restored log may be shorter."""


class ReadinessMiddleware:
    """ASGI middleware. While `refuses` returns False, it only serves READY_PATH."""

    def __init__(self, app: ASGIApp, people: UserSessions, follower: LogFollower, refuses: Callable[[], bool]) -> None:
        self._app, self._user_sessions = app, people
        self._follower, self._should_refuse = follower, refuses

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        respond = self._app
        if scope["type"] == "http" and scope["path"] == READY_PATH:
            reason = self._follower.why_not_ready()
            respond = PlainTextResponse("ok\n") if reason is None else PlainTextResponse("no\n", 503)
        elif scope["type"] != "lifespan" and self._should_refuse():
            needs_grant = self._needs_grant(scope)
            if needs_grant and not await self._can_answer(scope):
                reason = "this web interface is not level with a primary"
                respond = (
                    unavailable_response(scope, reason, "follower.behind")
                    if scope["type"] == "http"
                    else WebSocketClose()
                )
            elif _is_page_request(scope) and (needs_grant or scope["method"] == "POST"):  # signing in is a write too
                send = self._with_position_cookie(Request(scope), send)
        await respond(scope, receive, send)

    async def _can_answer(self, scope: Scope) -> bool:
        """Return whether the interface is ready and has the events that the browser has seen, after a short wait."""
        if self._follower.why_not_ready() is not None:
            return False
        seen_seq = _seen_seq(Request(scope)) if _is_page_request(scope) else 0
        arrived_us = read_clock().boot_us
        await self._follower.wait_for_seq(seen_seq)
        # A cookie may be forged, or from before a restore. A 503 for it would move all users to another machine.
        return self._follower.history.seq >= seen_seq or self._follower.primary.lacks_event(seen_seq, arrived_us)

    def _with_position_cookie(self, request: Request, send: Send) -> Send:
        async def send_with_cookie(message: Message) -> None:
            if message["type"] == "http.response.start" and self._follower.history.seq >= _seen_seq(request):
                response, position = Response(), str(self._follower.history.seq)
                sessions.set_cookie(request, response, _position_cookie_name(request), position, POSITION_COOKIE_S)
                MutableHeaders(scope=message).append("Set-Cookie", response.headers["Set-Cookie"])
            await send(message)

        return send_with_cookie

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


def _is_page_request(scope: Scope) -> bool:
    return scope["type"] == "http" and not is_api_call(scope) and not scope["path"].startswith(FEED_PATH)


def _position_cookie_name(request: Request) -> str:
    return f"{sessions.cookie_name(request)}.seq"  # with a hyphen, it could be a chat user's session cookie


def _seen_seq(request: Request) -> int:
    """Return the log position of the browser's previous page, or 0 if it is unknown."""
    try:
        return int(request.cookies.get(_position_cookie_name(request), ""))
    except ValueError:
        return 0


def unavailable_response(scope: Scope, api_reason: str, page_text_key: str) -> Response:
    """Return a 503 that asks for the same request again."""
    if is_api_call(scope):
        return unavailable_error(api_reason).to_response()
    translate = get_translations(sessions.preferred_language(HTTPConnection(scope)))
    return PlainTextResponse(translate(page_text_key), 503, {"Retry-After": str(RETRY_AFTER_S)})
