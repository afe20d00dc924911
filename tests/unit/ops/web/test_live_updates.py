"""The live updates that open pages receive over their WebSocket."""

import asyncio
import json
import socket

import pytest

from ops.cluster.listen_address import open_listeners
from ops.web import live_updates
from ops.web.live_updates import CHANGES_MAX, PAGES_PER_TURN, Freshness, LiveUpdateHub
from tests.waiting import WITHIN_S


@pytest.fixture(autouse=True)
def _without_pauses(monkeypatch):
    for name, seconds in {"GATHERED_S": 0, "REST_S": 0, "SILENT_S": 3_600}.items():
        monkeypatch.setattr(live_updates, name, seconds)


async def frames_after(hub, pages, count):
    """Open some pages, and return the first frames of one of them."""
    streams = [hub.frames_after(hub.current_cursor) for _ in range(pages)]
    first = asyncio.gather(*map(anext, streams))
    running = asyncio.create_task(hub.run())
    async with asyncio.timeout(WITHIN_S):
        frames = [(await first)[0], *[await anext(streams[0]) for _ in range(count - 1)]]
    running.cancel()
    for stream in streams:
        await stream.aclose()
    return [json.loads(frame) for frame in frames]


def test_one_change_notifies_all_open_pages_in_staggered_groups():
    async def main():
        hub = LiveUpdateHub(lambda: Freshness("live"))
        hub.publish({"about": "log/"})
        frames = await frames_after(hub, 2 * PAGES_PER_TURN + 1, 3)
        assert sorted((frame["turn"], frame["turns"]) for frame in frames) == [(0, 3), (1, 3), (2, 3)]
        hub.publish({"about": "log/"})
        [frame] = await frames_after(hub, 1, 1)
        assert (frame["turn"], frame["turns"]) == (0, 1), "closed pages do not count"

    asyncio.run(main())


def test_live_update_deduplicates_changes_and_summarizes_many_requests_as_a_range():
    calls = []

    def describe():
        calls.append(1)
        return {"about": "campus/A"}

    async def main():
        hub = LiveUpdateHub(lambda: Freshness("live"))
        for number in range(90, 91 + CHANGES_MAX):
            hub.publish({"about": f"request/{number}"})
            hub.publish_lazily("campus/A", describe)
        return await frames_after(hub, 1, 1)

    [frame] = asyncio.run(main())
    many = {"about": "request/", "many": True, "range": [90, 90 + CHANGES_MAX]}
    assert (frame["changes"], calls) == ([many, {"about": "campus/A"}], [1])


def test_accepted_connections_have_tcp_nodelay_set():
    with (
        open_listeners("web", None, 0) as [listener],
        socket.create_connection(listener.getsockname()),
        listener.accept()[0] as accepted,
    ):
        assert accepted.getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY)
