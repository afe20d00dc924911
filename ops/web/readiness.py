"""Confirm that the read model is current before a request is served, and serve the readiness route.

An interface that is behind may not know a booking or a new grant, or that a grant was revoked. A 503 makes a proxy try
another. Until the log has been read once, pages are refused even if there is no other interface.

The public timetable needs no grant, so it is refused only if a primary has newer events. If no primary responds, every
interface would refuse, and the last known timetable is better than none.

With NATS, the primary is not asked, and a ready interface may be a few seconds behind the one
that served a browser's previous page. So each page leaves its log position in a cookie, and the next page waits for
that position. Otherwise a booking could vanish between its form and the redirect to its page.
"""

import asyncio
from email.utils import formatdate
from typing import Final

from starlette.datastructures import MutableHeaders
from starlette.requests import HTTPConnection, Request
from starlette.responses import PlainTextResponse, Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send
from starlette.websockets import WebSocketClose

from nodes.config.cluster import CHAT, ClusterConfig
from nodes.config.oidc import CALLBACK_PATH
from nodes.process.loop import read_clock
from ops.cluster.grants.model import FEED_PATH
from ops.text.translations import get_translations
from ops.web import sessions
from ops.web.api.dispatcher import wants_event_stream
from ops.web.api.problems import unavailable_error
from ops.web.authentication import UserSessions
from ops.web.authentication.proxy import proxy_user_name
from ops.web.chat import landing_page
from ops.web.live.log_follower import LogFollower
from ops.web.outages import Outage, outage_to_report, with_outage
from ops.web.rooms.pages.administration import access, log, system_status
from ops.web.rooms.pages.bookings import new_request
from ops.web.rooms.pages.schedules import calendars, public_timetable
from ops.web.security_middleware import API_PATH, is_api_call, is_from_proxy
from ops.web.shared_refreshes import REFRESH_HEADER
from ops.web.views.links import BOOKING_PATH
from projections.rooms.domain.attribution import CONSOLE

READY_PATH: Final = "/readyz"
POSITION_COOKIE_S: Final = 30
"""Longer than a ready interface can be behind. The cookie must expire, because a restored log may be shorter."""

POSITION_HEADER: Final = "Aulario-Position"
UNCONFIRMED_HEADER: Final = "Aulario-Unconfirmed-Since"
UNCONFIRMED_REASON_HEADER: Final = "Aulario-Unconfirmed-Reason"

_POLLED_PATHS: Final = (READY_PATH, f"{API_PATH}/day", f"{API_PATH}/days", public_timetable.PATH)
_POLLED_PREFIXES: Final = (FEED_PATH, f"{public_timetable.PATH}/", f"/{CHAT}/")
_UNPLANNED_FORMS: Final = (
    sessions.SIGN_IN, sessions.SIGN_OUT, sessions.LANGUAGE, access.PATH, access.TOKENS_PATH, calendars.PATH,
    f"{log.PATH}/comprobar", new_request.PATH, new_request.HOLD_PATH, BOOKING_PATH, landing_page.PATH,
)  # fmt: skip
"""The forms that need no primary, or that leave the whole decision to it. All others need a current read model."""


class ReadinessMiddleware:
    """ASGI middleware. `has_peers` is whether other machines have an interface too."""

    def __init__(
        self, app: ASGIApp, people: UserSessions, follower: LogFollower, config: ClusterConfig, has_peers: bool
    ) -> None:
        self._app = app
        self._user_sessions = people
        self._follower = follower
        self._config = config
        self._has_peers = has_peers
        self._log_wait: asyncio.Task[None] | None = None

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "lifespan" or not _needs_read_model(scope):
            await self._app(scope, receive, send)
            return
        if self._is_log_unread() and (_is_made_from_log(scope) or _plans_change(scope)):
            if not self._has_peers:  # no other interface can answer, and most logs are read in a moment
                await self._wait_for_log()
            if self._is_log_unread():
                await self._refusal_while_starting(scope)(scope, receive, send)
                return
        is_unconfirmed = is_refused = False
        if self._is_for_public_timetable(scope):
            is_refused = await self._should_refuse_visitor(scope)
        elif self._follower.positions.is_started:
            is_unconfirmed = not await self._confirm(scope)
            if is_unconfirmed:
                is_refused = _plans_change(scope) or (self._should_refuse() and self._needs_grant(scope))
        elif self._should_refuse():
            needs_grant = self._needs_grant(scope)
            is_refused = needs_grant and not await self._can_answer(scope)
            # Signing in is a write too.
            if not is_refused and _is_page_request(scope) and (needs_grant or scope["method"] == "POST"):
                send = self._with_position_cookie(Request(scope), send)
        if is_api_call(scope):
            send = self._with_position_headers(scope, send, is_unconfirmed)
        await self._choose_responder(scope, is_refused)(scope, receive, send)

    def _is_log_unread(self) -> bool:
        """Return whether the read model may lack any booking, room or term, because it is still being built."""
        # A lone machine without a log has no bookings yet, whereas a new machine of a cluster has yet to fetch them.
        return not self._follower.has_caught_up() if self._has_peers else self._follower.is_starting()

    async def _wait_for_log(self) -> None:
        """Wait briefly. Requests share one wait, because many that poll would slow the reading down."""
        if self._log_wait is None or self._log_wait.done():
            self._log_wait = asyncio.create_task(self._follower.wait_until(lambda: not self._is_log_unread()))
        await asyncio.shield(self._log_wait)

    def _refusal_while_starting(self, scope: Scope) -> ASGIApp:
        if scope["type"] != "http":
            return WebSocketClose()  # the page connects again
        if self._follower.freshness().errors_by_server:
            text_key = "follower.unreadable"
        else:
            text_key = "follower.form_too_early" if _is_write(scope) else "session.starting"
        return outage_responder(self._app, Outage(text_key, "the web server is still reading the log", reloads=True))

    def _should_refuse(self) -> bool:
        """Return whether grant holders have another interface to try. If not, outdated pages are better than none."""
        return self._has_peers and self._config.logged.is_known

    def _is_for_public_timetable(self, scope: Scope) -> bool:
        """Return whether a request is under /horario, where a signed-in user counts as a visitor."""
        return self._config.web.public_timetable and f"{scope['path']}/".startswith(f"{public_timetable.PATH}/")

    async def _should_refuse_visitor(self, scope: Scope) -> bool:
        """Return whether another machine should serve the public timetable, after a short wait for the log."""
        if _is_write(scope) or scope["path"].startswith(f"{public_timetable.VISITORS.static_path}/"):
            return False  # neither the choice of a language nor a static file depends on the log
        if self._follower.positions.is_started and await self._confirm(scope):
            return False
        return self._should_refuse() and self._follower.is_behind_primary()

    def _choose_responder(self, scope: Scope, is_refused: bool) -> ASGIApp:
        if scope["type"] != "http":
            return WebSocketClose() if is_refused else self._app
        if scope["path"] == READY_PATH:
            is_ready = self._follower.why_not_ready() is None
            return PlainTextResponse("ok\n") if is_ready else PlainTextResponse("no\n", 503)
        if is_refused and (shortage := self._follower.primary.copy_shortage):
            return outage_responder(self._app, Outage("follower.too_few_copies", shortage))
        if is_refused:
            outage = Outage("follower.behind", "this web interface is not level with a primary")
            return outage_responder(self._app, outage)
        return self._app

    async def _confirm(self, scope: Scope) -> bool:
        """Return whether the read model is current or, for a poller, was so a few seconds ago."""
        positions = self._follower.positions
        if _is_poller(scope) and positions.why_not_recent() is None:
            return True
        stop_timing = self._follower.primary.start_timing()
        is_current = await positions.confirm()
        stop_timing()
        return is_current

    def _with_position_headers(self, scope: Scope, send: Send, is_unconfirmed: bool) -> Send:
        history = self._follower.history
        seq_before = history.seq
        current_until_us = self._follower.current_until_us() if is_unconfirmed else None

        async def send_with_headers(message: Message) -> None:
            if message["type"] == "http.response.start":
                headers = MutableHeaders(scope=message)
                # A read may lack the events that arrived while it was rendered, whereas a write waits for its own.
                headers[POSITION_HEADER] = str(history.seq if _is_write(scope) else seq_before)
                if current_until_us is not None:
                    headers[UNCONFIRMED_HEADER] = formatdate(current_until_us / 1e6, usegmt=True)
                    if shortage := self._follower.primary.copy_shortage:
                        headers[UNCONFIRMED_REASON_HEADER] = shortage
            await send(message)

        return send_with_headers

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
                response = Response()
                position = str(self._follower.history.seq)
                sessions.set_cookie(request, response, _position_cookie_name(request), position, POSITION_COOKIE_S)
                MutableHeaders(scope=message).append("Set-Cookie", response.headers["Set-Cookie"])
            await send(message)

        return send_with_cookie

    def _needs_grant(self, scope: Scope) -> bool:
        path = scope["path"]
        if is_api_call(scope) or path.startswith(FEED_PATH) or path == CALLBACK_PATH:
            return True
        if path in (sessions.SIGN_IN, READY_PATH):
            return False  # the console's link must work without a primary
        connection = HTTPConnection(scope)
        if proxy_user_name(connection):
            return True  # otherwise the proxy's users would stay here, and never see their bookings
        cookie = connection.cookies.get(sessions.cookie_name(connection))
        if not cookie:
            return False
        person = self._user_sessions.user_for_cookie(cookie)
        # Signing out needs no primary, but only an interface that knows the session can end it.
        return person is None or (person.attribution.via != CONSOLE and path != sessions.SIGN_OUT)


def _needs_read_model(scope: Scope) -> bool:
    is_static = scope["path"] == sessions.STATUS or scope["path"].startswith("/static/")
    return not is_static and outage_to_report(scope) is None


def _is_write(scope: Scope) -> bool:
    return scope["type"] == "http" and scope["method"] not in ("GET", "HEAD")


def _plans_change(scope: Scope) -> bool:
    return _is_write(scope) and scope["path"] not in _UNPLANNED_FORMS and not scope["path"].startswith(_POLLED_PREFIXES)


def _is_made_from_log(scope: Scope) -> bool:
    """Return whether a request is for a page or its live updates. The API and feeds refuse early calls themselves."""
    path = scope["path"]
    # An operator needs the System page most if the log cannot be read at all.
    if is_api_call(scope) or path in (READY_PATH, system_status.PATH):
        return False
    return sessions.needs_session(path, exempt_prefixes=(FEED_PATH,))


def _is_poller(scope: Scope) -> bool:
    """Return whether a request is a visitor's or is repeated automatically. Those must not load the primary."""
    if scope["type"] != "http" or scope["path"] in _POLLED_PATHS or scope["path"].startswith(_POLLED_PREFIXES):
        return True
    if _is_write(scope) or scope["path"] == CALLBACK_PATH:
        return False
    request = Request(scope)
    if is_api_call(scope):
        is_stream = scope["path"] == f"{API_PATH}/events" and wants_event_stream(request)
        return is_stream or "authorization" not in request.headers
    is_visitor = not request.cookies.get(sessions.cookie_name(request)) and not is_from_proxy(scope)
    return is_visitor or REFRESH_HEADER in request.headers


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


def outage_responder(site: ASGIApp, outage: Outage) -> ASGIApp:
    """Return an application that reports the outage. `site` renders the page, because it knows the user's menu."""

    async def respond(scope: Scope, receive: Receive, send: Send) -> None:
        if is_api_call(scope):
            response = unavailable_error(outage.reason).to_response()
            response.headers.update(outage.headers(scope["method"]))
            await response(scope, receive, send)
        elif scope["path"].startswith(FEED_PATH):
            text = get_translations(sessions.preferred_language(HTTPConnection(scope)))(outage.text_key)
            await PlainTextResponse(text, 503, outage.headers(scope["method"]))(scope, receive, send)
        else:
            await site(with_outage(scope, outage), _receive_no_body if outage.has_begun else receive, send)

    return respond


async def _receive_no_body() -> Message:
    """Replace the `receive` of an interrupted request, which would block if its body has been read."""
    return {"type": "http.request"}
