"""The route table of requesters, which replaces the site's. Some of their pages have the paths of staff pages."""

from collections.abc import Sequence
from typing import NoReturn

from starlette.exceptions import HTTPException
from starlette.requests import HTTPConnection
from starlette.routing import BaseRoute, Match, NoMatchFound, Router
from starlette.types import Receive, Scope, Send
from starlette.websockets import WebSocketClose

from ops.web.sessions import is_requester, needs_session


class RequesterRoutes(BaseRoute):
    """A route that takes every request of a requester, except for the paths that need no session."""

    def __init__(self, routes: Sequence[BaseRoute], exempt_prefixes: Sequence[str]) -> None:
        self._router = Router(routes, default=_refuse)
        self._exempt_prefixes = tuple(exempt_prefixes)

    def matches(self, scope: Scope) -> tuple[Match, Scope]:
        if is_requester(HTTPConnection(scope)) and needs_session(scope["path"], self._exempt_prefixes):
            return Match.FULL, {}
        return Match.NONE, {}

    def url_path_for(self, name: str, /, **path_params: object) -> NoReturn:
        raise NoMatchFound(name, path_params)

    async def handle(self, scope: Scope, receive: Receive, send: Send) -> None:
        await self._router(scope, receive, send)


async def _refuse(scope: Scope, receive: Receive, send: Send) -> None:
    if scope["type"] != "websocket":
        raise HTTPException(403)
    await WebSocketClose()(scope, receive, send)
