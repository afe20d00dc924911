"""Serve the metrics of all of a cluster's processes on one port, for a Prometheus on another host or container.

    /targets                     the processes, in the format of Prometheus's HTTP service discovery
    /metrics/CLUSTER/PROCESS     the response of that process's own /metrics, or 502 if it does not respond

The processes keep listening on 127.0.0.1, and each remains a separate target with its own `up` series.
"""

import asyncio
import socket
from contextlib import closing, suppress
from pathlib import Path
from typing import Final

import uvicorn
from prometheus_client.exposition import CONTENT_TYPE_LATEST
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import JSONResponse, PlainTextResponse, Response
from starlette.routing import Route

from nodes.config.cluster import CHAT, http_address
from nodes.process.interrupts import interrupt_on_signals
from ops.cluster.prometheus.configuration import ScrapeTarget, list_scrape_targets
from ops.config.directory import config_in_force

FETCH_TIMEOUT_S: Final = 4
"""Shorter than the usual scrape interval of 5 s, so that requests to a frozen process do not pile up."""

CONNECTIONS_MAX: Final = 512


class MetricsGateway:
    """The gateway's routes. Raises ConfigError if the cluster's configuration cannot be loaded."""

    def __init__(self, directory: Path, *, chat: bool) -> None:
        self._cluster_directories = [directory, *([directory / CHAT] if chat else [])]
        self._scrape_targets = self._load_targets()
        self.app = Starlette(
            routes=[Route("/targets", self._serve_target_discovery), Route("/metrics/{name:path}", self._proxy_scrape)]
        )

    def _load_targets(self) -> dict[str, ScrapeTarget]:
        clusters = [config_in_force(directory) for directory in self._cluster_directories]
        return {f"{target.cluster}/{target.instance}": target for target in list_scrape_targets(clusters)}

    def _serve_target_discovery(self, request: Request) -> Response:
        self._scrape_targets = self._load_targets()  # the configuration may have changed
        groups = [
            {
                "targets": [request.url.netloc],  # the address at which this Prometheus reaches the gateway
                "labels": {**target.labels, "job": target.job, "__metrics_path__": f"/metrics/{name}"},
            }
            for name, target in self._scrape_targets.items()
        ]
        return JSONResponse(groups)

    async def _proxy_scrape(self, request: Request) -> Response:
        target = self._scrape_targets.get(request.path_params["name"])
        if target is None:
            return PlainTextResponse("no such process; /targets lists them\n", 404)
        metrics = await _fetch_metrics(target.url)
        if metrics is None:
            return PlainTextResponse(f"{target.instance} does not respond\n", 502)
        return Response(metrics, media_type=CONTENT_TYPE_LATEST)


async def _fetch_metrics(url: str) -> bytes | None:
    """Return a process's metrics, or None unless it sends a complete, successful response in time."""
    with suppress(OSError):  # includes TimeoutError
        async with asyncio.timeout(FETCH_TIMEOUT_S):
            reader, writer = await asyncio.open_connection(*http_address(url))
            with closing(writer):
                writer.write(b"GET /metrics HTTP/1.0\r\n\r\n")
                head, _, body = (await reader.read()).partition(b"\r\n\r\n")
        lines = head.split(b"\r\n")
        if lines[0].endswith(b" 200 OK") and b"Content-Length: %d" % len(body) in lines:
            return body
    return None


def serve(gateway: MetricsGateway, listeners: list[socket.socket]) -> None:
    """Serve requests until SIGTERM or Ctrl-C."""
    interrupt_on_signals()  # uvicorn re-raises the signal that stopped it
    settings = uvicorn.Config(
        gateway.app,
        log_config=None,
        access_log=False,
        server_header=False,
        proxy_headers=False,
        ws="none",
        lifespan="off",
        limit_concurrency=CONNECTIONS_MAX,
        timeout_graceful_shutdown=FETCH_TIMEOUT_S,
    )
    with suppress(KeyboardInterrupt):
        uvicorn.Server(settings).run(listeners)
