"""Limit the length of everything that a route may read from a request's address, headers and cookies.

The pages and the API refuse a request before they route it, so no handler needs a limit of its own.
"""

import gc
from collections.abc import Callable, Iterator
from typing import Final, NamedTuple

from starlette.datastructures import QueryParams
from starlette.requests import Request, cookie_parser
from starlette.responses import Response
from starlette.types import ASGIApp, Receive, Scope, Send
from starlette.websockets import WebSocketClose

from ops.web.security_middleware import is_api_call

PARAMETER_CHARS_MAX: Final = 10_000
"""The longest parameters in use carry another address, a provider's sign-in code, or a form's rooms or dates."""

ADDRESS_BYTES_MAX: Final = 64_000
"""Bounds the number of parameters. An address may name every room of a term."""

_LARGE_REQUEST_BYTES: Final = 5_000
_NAME_SHOWN_MAX: Final = 40
_COOKIE_PREFIX: Final = "aulario"
_READ_HEADERS: Final = frozenset({
    "accept", "accept-language", "content-length", "content-type", "host", "if-none-match", "last-event-id", "origin",
    "referer", "sec-fetch-site", "x-forwarded-proto", "x-remote-user",
})  # fmt: skip
"""A proxy may add longer headers and cookies, such as a Kerberos ticket or a list of groups. They are ignored."""


class OverlongPart(NamedTuple):
    """The part of a request that exceeds its limit. `kind` is address, parameter, header or cookie."""

    kind: str
    name: str = ""
    limit: int = PARAMETER_CHARS_MAX

    @property
    def status(self) -> int:
        return 414 if self.kind in ("address", "parameter") else 431


def find_overlong_part(scope: Scope) -> OverlongPart | None:
    """Return the first part of a request that is too long, or None."""
    if len(scope["path"]) > PARAMETER_CHARS_MAX:
        return OverlongPart("address")
    if len(scope["raw_path"]) + len(scope["query_string"]) > ADDRESS_BYTES_MAX:
        return OverlongPart("address", limit=ADDRESS_BYTES_MAX)
    for kind, name, value in _possibly_overlong_parts(scope):
        if max(len(name), len(value)) > PARAMETER_CHARS_MAX:
            return OverlongPart(kind, name[:_NAME_SHOWN_MAX])
    return None


def _possibly_overlong_parts(scope: Scope) -> Iterator[tuple[str, str, str]]:
    """Yield kinds, names and values. Decoding never lengthens a text, so an ordinary request needs no parsing."""
    if len(scope["query_string"]) > PARAMETER_CHARS_MAX:
        for name, value in QueryParams(scope["query_string"]).multi_items():
            yield "parameter", name, value
    for raw_name, raw_value in scope["headers"]:
        if len(raw_value) <= PARAMETER_CHARS_MAX:
            continue
        header = raw_name.decode("latin-1")
        text = raw_value.decode("latin-1")
        if header == "cookie":
            for name, value in cookie_parser(text).items():
                if name.startswith(_COOKIE_PREFIX):
                    yield "cookie", name, value
        elif header in _READ_HEADERS or (header == "authorization" and is_api_call(scope)):
            yield "header", header, text


class RequestLimitMiddleware:
    """ASGI middleware that answers an overlong request to the pages with `render_refusal`."""

    def __init__(self, app: ASGIApp, render_refusal: Callable[[Request, OverlongPart], Response]) -> None:
        self._app = app
        self._render_refusal = render_refusal

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "lifespan":
            await self._app(scope, receive, send)
            return
        if (part := find_overlong_part(scope)) is None:
            await self._app(scope, receive, send)
        elif scope["type"] == "websocket":
            await WebSocketClose()(scope, receive, send)
        else:
            await self._render_refusal(Request(_without_long_parts(scope)), part)(scope, receive, send)
        # Reference cycles can hold a request, such as the traceback that itsdangerous keeps for an invalid cookie.
        # The collector counts objects, not bytes, so hundreds of large requests would pile up before it runs.
        if _size_of_head(scope) > _LARGE_REQUEST_BYTES:
            gc.collect(1)


def _size_of_head(scope: Scope) -> int:
    header_bytes = sum(len(value) for _, value in scope["headers"])
    return len(scope["raw_path"]) + len(scope["query_string"]) + header_bytes


def _without_long_parts(scope: Scope) -> Scope:
    """Return a request for the error page, which would otherwise repeat the long text in its links and forms."""
    headers = [(name, value) for name, value in scope["headers"] if len(value) <= PARAMETER_CHARS_MAX]
    path = scope["path"]
    if len(path) > PARAMETER_CHARS_MAX:
        path = path[:PARAMETER_CHARS_MAX].rpartition("/")[0] or "/"  # its beginning selects the page's layout
    return {**scope, "path": path, "query_string": b"", "headers": headers}
