"""The route table of the API."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import cache
from pathlib import Path
from typing import Final

import msgspec
from starlette.responses import Response

from nodes.config.cluster import ClusterConfig
from ops.web.api import python_client
from ops.web.api.dispatcher import Dispatcher
from ops.web.api.endpoints import Endpoint
from ops.web.api.handler_context import ApiContext
from ops.web.api.openapi import openapi_document
from ops.web.api.reading import door_sign, events, meetings, questions, requests, rooms, utilization, why_not
from ops.web.api.writing import routes as writing
from ops.web.live.log_follower import LogFollower
from ops.web.live_updates import LiveUpdateHub
from ops.web.server import WebApp


async def get_openapi() -> Response:
    """Return this document."""
    return Response(_encoded_openapi_document(), media_type="application/json")


ENDPOINTS: Final = (
    *rooms.ENDPOINTS,
    *door_sign.ENDPOINTS,
    *meetings.ENDPOINTS,
    *requests.ENDPOINTS,
    *questions.ENDPOINTS,
    *why_not.ENDPOINTS,
    *utilization.ENDPOINTS,
    *events.ENDPOINTS,
    Endpoint("GET", "/openapi.json", get_openapi, media_types=["application/json"], is_public=True),
    *writing.ENDPOINTS,
    *python_client.ENDPOINTS,
)


@cache
def _encoded_openapi_document() -> bytes:
    return msgspec.json.encode(openapi_document(ENDPOINTS))


def build_app(config: ClusterConfig, directory: Path, follower: LogFollower) -> WebApp:
    """Build the API of the cluster in `directory`. The room pages start and stop `follower`."""
    api = ApiContext(config, directory, follower)
    api.get_service(events.EventReaders)  # it must see the follower's first batch

    @asynccontextmanager
    async def lifespan(hub: LiveUpdateHub) -> AsyncIterator[None]:
        api.is_stopping = lambda: hub.is_closed
        yield

    return WebApp(
        name="api", folder=Path(__file__).parent, routes=(), lifespan=lifespan, api=Dispatcher(api, ENDPOINTS)
    )
