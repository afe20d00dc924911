"""Security middleware: host name and cross-site request checks, security headers and size limits."""

import asyncio
import re
from collections.abc import Callable, Iterable
from contextlib import suppress
from ipaddress import ip_address
from typing import Final
from urllib.parse import urlsplit

from starlette.datastructures import Headers, MutableHeaders
from starlette.exceptions import HTTPException
from starlette.middleware.trustedhost import TrustedHostMiddleware
from starlette.responses import PlainTextResponse
from starlette.types import ASGIApp, Message, Receive, Scope, Send

HOSTS: Final = ("localhost",)
"""Host names that are always accepted, besides IP addresses. Unknown names are rejected to prevent DNS rebinding."""

API_PATH: Final = "/api"
BODY_BYTES_MAX: Final = 16_000_000
RESPONSE_HEADER_BYTES_MAX: Final = 64_000
"""Below the proxy's buffer of 64 KiB. A proxy takes larger headers for a failure, and moves all users elsewhere."""

_EXTERNAL_REDIRECT: Final = "aulario.external_redirect"
_DISCARD_WITHIN_S: Final = 10
_IP_HOST: Final = re.compile(r"(?:(?P<ipv4>[0-9.]+)|\[(?P<ipv6>[0-9a-f]*:[0-9a-f:.]+)\])(?::(?P<port>[0-9]{1,5}))?")
_PORT_MAX: Final = 65_535
_SAFE_METHODS: Final = ("GET", "HEAD", "OPTIONS")
_SAME_ORIGIN_SOURCES: Final = ("script", "style", "font", "img", "connect")
_POLICY: Final = "; ".join(
    [
        "default-src 'none'",
        *(f"{kind}-src 'self'" for kind in _SAME_ORIGIN_SOURCES),
        "form-action 'self'",
        "base-uri 'none'",
        "frame-ancestors 'none'",
    ]
)
_HEADERS: Final = {
    "Content-Security-Policy": _POLICY,
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "same-origin",
    "X-Content-Type-Options": "nosniff",
}


def add_security_middleware(
    app: ASGIApp, hosts: Iterable[str], get_certificate_names: Callable[[], list[str]]
) -> ASGIApp:
    """Wrap an ASGI application in this module's middleware. `hosts` lists additional accepted host names."""
    fixed_hosts = [*HOSTS, *hosts]

    async def check_host(scope: Scope, receive: Receive, send: Send) -> None:
        # A renewed certificate may have other names.
        by_name = TrustedHostMiddleware(app, fixed_hosts + get_certificate_names(), www_redirect=False)
        await (app if _is_addressed_by_ip(scope) else by_name)(scope, receive, send)

    return _SecurityMiddleware(check_host)


def allow_external_redirect(scope: Scope) -> None:
    """Let the response to this request redirect to another site."""
    scope[_EXTERNAL_REDIRECT] = True


def _is_addressed_by_ip(scope: Scope) -> bool:
    """Return whether the Host header is an IP address with an optional port, which DNS rebinding cannot produce.

    It need not be an address of this machine: behind a published port, browsers use that of the container's host.
    """
    match = _IP_HOST.fullmatch(Headers(raw=scope.get("headers", [])).get("host", ""))
    if match is None or int(match["port"] or 0) > _PORT_MAX:
        return False
    try:
        ip_address(match["ipv4"] or match["ipv6"])
    except ValueError:
        return False
    return True


class _SecurityMiddleware:
    """Middleware that rejects cross-site requests, limits body size and adds security headers to responses."""

    def __init__(self, app: ASGIApp) -> None:
        self._app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "lifespan":
            await self._app(scope, receive, send)
            return

        # Starlette splits every address with this function, whose cache would keep 128 of them at any length.
        urlsplit.cache_clear()  # type: ignore[attr-defined]
        if scope["type"] == "http" and is_from_proxy(scope):
            receive, send = _discard_unread_body(receive, send)

        async def send_with_security_headers(message: Message) -> None:
            # After a 304, the client keeps the headers of its cached response.
            if message["type"] in ("http.response.start", "websocket.http.response.start") and message["status"] != 304:
                headers = MutableHeaders(scope=message)
                for name, value in _HEADERS.items():
                    headers.setdefault(name, value)
                headers.setdefault("Cache-Control", "no-store")
                # Make absolute redirects (Starlette's and some of ours) relative.
                if "Location" in headers and _EXTERNAL_REDIRECT not in scope:
                    headers["Location"] = urlsplit(headers["Location"])._replace(scheme="", netloc="").geturl()
            await send(message)

        if not is_api_call(scope) and _is_cross_site(scope):
            await PlainTextResponse("cross-site request refused", 403)(scope, receive, send_with_security_headers)
        elif scope["type"] == "websocket":
            await self._app(scope, receive, send)
        else:
            send_bounded = _limit_header_size(scope, receive, send_with_security_headers)
            await self._app(scope, limit_body_size(receive, BODY_BYTES_MAX), send_bounded)


def _discard_unread_body(receive: Receive, send: Send) -> tuple[Receive, Send]:
    """Wrap `receive` and `send` so that a refusal waits for the end of the request's body.

    If the connection closed earlier, the proxy would report a failure, and move all users to another machine.
    """
    has_more_body = True

    async def receive_tracked() -> Message:
        nonlocal has_more_body
        message = await receive()
        has_more_body = message.get("more_body", False)
        return message

    async def send_after_body(message: Message) -> None:
        if message["type"] == "http.response.start" and message["status"] >= 300:
            with suppress(TimeoutError):
                async with asyncio.timeout(_DISCARD_WITHIN_S):
                    while has_more_body:
                        await receive_tracked()
        await send(message)

    return receive_tracked, send_after_body


def _limit_header_size(scope: Scope, receive: Receive, send: Send) -> Send:
    """Wrap an ASGI `send` so that a 414 replaces a response with oversized headers, such as a long redirect."""
    is_replaced = False

    async def send_bounded(message: Message) -> None:
        nonlocal is_replaced
        header_bytes = sum(len(name) + len(value) for name, value in message.get("headers", ()))
        if header_bytes > RESPONSE_HEADER_BYTES_MAX:
            is_replaced = True
            await PlainTextResponse("the address is too long; go back and shorten it", 414)(scope, receive, send)
        elif not is_replaced:
            await send(message)

    return send_bounded


def with_proxy_scheme(app: ASGIApp) -> ASGIApp:
    """Give requests the scheme that the proxy reports. Apply this last: the session cookie's name depends on it."""

    async def set_scheme(scope: Scope, receive: Receive, send: Send) -> None:
        is_proxied = scope["type"] != "lifespan" and is_from_proxy(scope)
        if is_proxied and Headers(scope=scope).get("x-forwarded-proto") == "https":
            scope["scheme"] = "https" if scope["type"] == "http" else "wss"
        await app(scope, receive, send)

    return set_scheme


def is_from_proxy(scope: Scope) -> bool:
    """Return whether a request came through the Unix socket, which only the university's proxy can use.

    Proxy headers on requests to the TCP port cannot be trusted.
    """
    return scope["server"][1] is None


def is_api_call(scope: Scope) -> bool:
    """Return whether a request goes to the API. It ignores cookies, so other sites cannot forge its requests."""
    return bool(scope["type"] == "http" and f"{scope['path']}/".startswith(f"{API_PATH}/"))


def _is_cross_site(scope: Scope) -> bool:
    """Return whether a state-changing request or WebSocket handshake comes from another site."""
    headers = Headers(scope=scope)
    is_own_origin = headers.get("origin") in [f"{scheme}://{headers.get('host')}" for scheme in ("http", "https")]
    if scope["type"] == "websocket":
        return not is_own_origin
    if scope["method"] in _SAFE_METHODS:
        return False
    site = headers.get("sec-fetch-site")
    return not is_own_origin if site is None else site != "same-origin"


def limit_body_size(receive: Receive, bytes_max: int) -> Receive:
    """Wrap an ASGI `receive` so that it raises a 413 as soon as the body exceeds `bytes_max`."""
    received_bytes = 0

    async def receive_bounded() -> Message:
        nonlocal received_bytes
        message = await receive()
        received_bytes += len(message.get("body", b""))
        if received_bytes > bytes_max:
            raise HTTPException(413)
        return message

    return receive_bounded
