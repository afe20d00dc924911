"""Identify the person behind each request, and require one outside the public paths."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Final
from urllib.parse import quote

from starlette.concurrency import run_in_threadpool
from starlette.requests import HTTPConnection, Request
from starlette.responses import RedirectResponse, Response
from starlette.types import ASGIApp, Receive, Scope, Send
from starlette.websockets import WebSocket, WebSocketClose

from nodes.config.oidc import CALLBACK_PATH
from nodes.keys.key_file import KeysError
from nodes.rooms.principals import REQUESTER
from ops.cluster.grants.model import GrantRefused, NoPrimary
from ops.web.authentication import SignedInUser, UserSessions
from ops.web.authentication.oidc.sessions import COOKIE_PREFIX
from ops.web.authentication.proxy import proxy_user_name
from ops.web.outages import Outage, outage_to_report
from ops.web.request_limits import PARAMETER_CHARS_MAX
from ops.web.sessions import (
    LOAD_ANEW,
    SIGN_IN,
    UNSENT,
    address_to_return_to,
    cookie_name,
    needs_session,
    reject_websocket,
)
from projections.rooms.domain.accounts import account_of

_STARTING: Final = Outage("session.starting", reloads=True)


class LoginRequiredMiddleware:
    """ASGI middleware that identifies the person, and redirects unauthenticated requests to the sign-in page."""

    def __init__(
        self,
        app: ASGIApp,
        people: UserSessions,
        render_outage: Callable[[Request, Outage], Response],
        exempt_prefixes: Sequence[str] = (),
    ) -> None:
        """Wrap `app`. `exempt_prefixes` lists path prefixes under which an application does its own authentication."""
        self._app = app
        self._user_sessions = people
        self._render_outage = render_outage
        self._exempt_prefixes = tuple(exempt_prefixes)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "lifespan":
            await self._app(scope, receive, send)
            return
        connection = HTTPConnection(scope)
        connection.state.sessions = self._user_sessions
        if (outage := outage_to_report(scope)) is not None:
            await self._report(connection, outage)(scope, receive, send)
            return
        if self._roles_depend_on_unread_log(connection):
            await self._report(connection, _STARTING)(scope, receive, send)
            return
        person = self._authenticate(connection)
        try:
            if person is not None and not await self._bind_if_needed(scope, person):
                person = None
        except NoPrimary:
            text_key = (
                "follower.too_few_copies" if self._user_sessions.grants.log.copy_shortage else "session.no_primary"
            )
            await self._report(connection, Outage(text_key, reloads=True))(scope, receive, send)
            return
        connection.state.identified_user = person
        if person is not None and person.refusal:
            person = None  # routes see a visitor
        connection.state.person = person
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
            await self._report(connection, _STARTING)(scope, receive, send)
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

    def _report(self, connection: HTTPConnection, outage: Outage) -> ASGIApp:
        """Return the page of an outage. The person is identified only to choose its menu and details."""
        if connection.scope["type"] == "websocket":
            return WebSocketClose()  # the page connects again
        with suppress(OSError, KeysError):  # the outage may be a failure of the disk
            person = self._authenticate(connection)
            connection.state.person = None if person is None or person.refusal else person
        return self._render_outage(Request(connection.scope), outage)

    async def _bind_if_needed(self, scope: Scope, person: SignedInUser) -> bool:
        """Bind an account before its first change or privileged page. Return False if refused. Raises NoPrimary."""
        oidc, session = self._user_sessions.oidc, person.oidc_session
        if session is None or not person.identities or oidc.bound_subject(session):
            return True
        if person.identities == (REQUESTER,):
            is_needed = scope.get("method") == "POST" and needs_session(scope["path"], self._exempt_prefixes)
        else:
            is_needed = needs_session(scope["path"], ())  # includes the chat
        return not is_needed or await run_in_threadpool(oidc.bind_subject, session)

    def _roles_depend_on_unread_log(self, connection: HTTPConnection) -> bool:
        """Return whether the part of the log that has not been read since startup may block the request's account."""
        if self._user_sessions.grants.log.is_complete():
            return False
        if not needs_session(connection.scope["path"], ()):
            return bool(connection.scope["path"] == CALLBACK_PATH)
        cookie = connection.cookies.get(cookie_name(connection), "")
        return bool(account_of(proxy_user_name(connection))) or cookie.startswith(COOKIE_PREFIX)

    def _session_depends_on_unread_log(self, connection: HTTPConnection, person: SignedInUser | None) -> bool:
        """Return whether the part of the log that has not been read since startup may begin or end the session."""
        log = self._user_sessions.grants.log
        if log.is_complete() or (person is not None and (person.grant is None or not log.is_active)):
            return False
        return self._user_sessions.links.is_link_cookie(connection.cookies.get(cookie_name(connection), ""))

    def _authenticate(self, connection: HTTPConnection) -> SignedInUser | None:
        if name := proxy_user_name(connection):
            return self._user_sessions.user_for_proxy_name(name)
        if not connection.cookies:  # most visitors; the cookie's name is slow to derive
            return None
        return self._user_sessions.user_for_cookie(connection.cookies.get(cookie_name(connection), ""))


def _redirect_to_sign_in(connection: HTTPConnection) -> Response:
    is_form = connection.scope["method"] == "POST"
    target = address_to_return_to(connection)
    if len(target) > PARAMETER_CHARS_MAX:  # the sign-in page would refuse it
        target = "/"
    return RedirectResponse(f"{SIGN_IN}?to={quote(target, safe='/')}{'&' + UNSENT if is_form else ''}", 303)
