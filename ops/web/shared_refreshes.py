"""Render a page once for all its viewers when a live update makes them refetch it.

Only requests with REFRESH_HEADER are shared, so a page that a user opens always reflects that user's last action. A
shared page is rendered from its `_RenderingKey` alone: the application sees neither the viewer's name nor their
cookies, so the result cannot contain either.
"""

import asyncio
from collections.abc import Sequence
from typing import Final, NamedTuple

from starlette.datastructures import Headers
from starlette.requests import HTTPConnection
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from nodes.rooms.principals import Principal
from ops.web.authentication import SignedInUser
from ops.web.live_updates import LiveUpdateHub
from ops.web.sessions import current_user, preferred_language

REFRESH_HEADER: Final = "Aulario-Refresh"
"""Sent by live.js, which uses only the live elements of the response."""

KEPT_S: Final = 1.0
"""How long a rendering is reused, since pages also show things that change without a live update."""

VIEWS_MAX: Final = 512


class _RenderingKey(NamedTuple):
    """Everything that a shared page may depend on. `version` is `LiveUpdateHub.version`."""

    version: int
    scheme: str
    host: str
    path: str
    query: bytes
    language: str
    principals: tuple[Principal, ...]


class SharedRefreshMiddleware:
    """ASGI middleware that shares refreshes. It must run after the person has been identified."""

    def __init__(self, app: ASGIApp, hub: LiveUpdateHub, exempt_prefixes: Sequence[str] = ()) -> None:
        """Wrap `app`. `exempt_prefixes` lists path prefixes with their own authentication, which are never shared."""
        self._app = app
        self._live_update_hub = hub
        self._exempt_prefixes = tuple(exempt_prefixes)
        self._render_tasks: dict[_RenderingKey, asyncio.Task[list[Message]]] = {}

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        view = self._shareable_view_key(scope)
        if view is None or (view not in self._render_tasks and len(self._render_tasks) >= VIEWS_MAX):
            await self._app(scope, receive, send)
            return
        if view not in self._render_tasks:
            task = self._render_tasks[view] = asyncio.create_task(self._render_view(scope, view))
            task.add_done_callback(lambda _: task.get_loop().call_later(KEPT_S, self._render_tasks.pop, view))
        for message in await asyncio.shield(self._render_tasks[view]):
            await send(dict(message))  # outer middleware replaces the headers

    def _shareable_view_key(self, scope: Scope) -> _RenderingKey | None:
        """Return what a request shows, or None if it must not be shared."""
        if scope["type"] != "http" or scope["method"] != "GET" or REFRESH_HEADER not in Headers(scope=scope):
            return None
        request = HTTPConnection(scope)
        if (person := current_user(request)) is None or scope["path"].startswith(self._exempt_prefixes):
            return None
        if person.is_requester:  # their pages depend on their name
            return None
        return _RenderingKey(
            self._live_update_hub.version,
            scope["scheme"],
            request.headers.get("host", ""),
            scope["path"],
            scope["query_string"],
            preferred_language(request),
            person.identities,
        )

    async def _render_view(self, scope: Scope, view: _RenderingKey) -> list[Message]:
        headers = Headers({"host": view.host, "accept-language": view.language, REFRESH_HEADER: "1"}).raw
        state = {"sessions": scope["state"]["sessions"], "person": SignedInUser(None, "", view.principals, "-")}
        messages: list[Message] = []

        async def collect_message(message: Message) -> None:
            messages.append(message)

        # A rendering outlives the viewer who started it, so it never receives a disconnect.
        await self._app({**scope, "headers": headers, "state": state}, asyncio.Queue[Message]().get, collect_message)
        return messages
