"""Time HTTP responses by route pattern, and those to writes separately."""

import time
from collections.abc import Iterator
from contextvars import ContextVar
from dataclasses import dataclass
from http import HTTPMethod

from prometheus_client.core import HistogramMetricFamily, Metric
from prometheus_client.registry import Collector
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from nodes.process.histogram import LEG_BOUNDS_US, Histogram
from nodes.process.labeled_latencies import LabeledLatencies
from ops.web.security_middleware import API_PATH, is_api_call


@dataclass
class _TimedRequest:
    is_write: bool = False


# The value is mutable because a handler's threads and tasks get only a copy of the context.
_current_request: ContextVar[_TimedRequest] = ContextVar("current_request")


def mark_request_as_write() -> None:
    """Count the current request as a write. Its method is no guide: previews and some reads use POST or PUT."""
    if request := _current_request.get(None):
        request.is_write = True


class ResponseTimeMiddleware(Collector):
    """ASGI middleware that measures until the response begins, so that streams and slow readers do not count."""

    def __init__(self, app: ASGIApp) -> None:
        self._app = app
        self._by_route = LabeledLatencies(
            "aulario_http_response_seconds",
            "Time at a web interface from a request's headers to those of its response, by method, route pattern and "
            "status (2xx, 3xx, 4xx or 5xx). The route is other if the request reached none.",
            ("method", "route", "status"),
        )
        self._writes = Histogram(LEG_BOUNDS_US)

    def collect(self) -> Iterator[Metric]:
        yield from self._by_route.collect()
        yield HistogramMetricFamily(
            "aulario_web_write_seconds",
            "Time at a web interface to answer a form or API call that makes a change, without 4xx responses.",
            buckets=self._writes.buckets(),
            sum_value=self._writes.sum,
        )

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        request = _TimedRequest()
        began_ns = time.monotonic_ns()
        _current_request.set(request)

        async def send_and_measure(message: Message) -> None:
            if message["type"] == "http.response.start":
                status = f"{message['status'] // 100}xx"
                latency_us = (time.monotonic_ns() - began_ns) // 1_000
                self._by_route.series(*_method_and_route(scope), status).observe(latency_us)
                # A sign-in with OpenID Connect ends with a GET, which mostly waits for the provider.
                if request.is_write and status != "4xx" and scope["method"] != "GET":
                    self._writes.observe(latency_us)
            await send(message)

        await self._app(scope, receive, send_and_measure if scope["type"] == "http" else send)


def _method_and_route(scope: Scope) -> tuple[str, str]:
    """Return labels that contain nothing of a client's choosing: a path may hold a name or a feed's secret."""
    method = scope["method"] if scope["method"] in HTTPMethod.__members__ else "other"
    pattern = getattr(scope.get("route"), "path", None)
    if pattern is None:
        return method, "other"
    return method, API_PATH + pattern if is_api_call(scope) else pattern
