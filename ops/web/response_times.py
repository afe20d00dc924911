"""Internal: time HTTP responses by route pattern."""

from __future__ import annotations

import time
from http import HTTPMethod

from starlette.types import ASGIApp, Message, Receive, Scope, Send

from nodes.process.labeled_latencies import LabeledLatencies
from ops.web.security_middleware import API_PATH, is_api_call


class ResponseTimeMiddleware:
    """ASGI middleware that measures until the response begins, so that streams and slow readers do not count."""

    def __init__(self, app: ASGIApp) -> None:
        self._app = app
        self.latencies = LabeledLatencies(
            "aulario_http_response_seconds",
            "Time at a web interface from a request's headers to those of its response, by method, route pattern and "
            "status (2xx, 3xx, 4xx or 5xx). The route is other if the request reached none.",
            ("method", "route", "status"),
        )

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        began_ns = time.monotonic_ns()

        async def send_and_measure(message: Message) -> None:
            if message["type"] == "http.response.start":
                series = self.latencies.series(*_method_and_route(scope), f"{message['status'] // 100}xx")
                series.observe((time.monotonic_ns() - began_ns) // 1_000)
            await send(message)

        await self._app(scope, receive, send_and_measure if scope["type"] == "http" else send)


def _method_and_route(scope: Scope) -> tuple[str, str]:
    """Return labels that contain nothing of a client's choosing: a path may hold a name or a feed's secret."""
    method = scope["method"] if scope["method"] in HTTPMethod.__members__ else "other"
    pattern = getattr(scope.get("route"), "path", None)
    if pattern is None:
        return method, "other"
    return method, API_PATH + pattern if is_api_call(scope) else pattern
