"""Visitors' pages pause for the staff's requests, but for no longer than they take to render."""

import asyncio
from functools import partial
from types import SimpleNamespace

import pytest
from starlette.exceptions import HTTPException
from starlette.responses import Response

from ops.web import render_throttle
from ops.web.render_throttle import RenderThrottle, StaffPriorityMiddleware
from tests.waiting import WITHIN_S

HOUR_S = 3_600
ITERATIONS = 50
"""More iterations of the event loop than a page needs unless it pauses."""


@pytest.fixture
def clock(monkeypatch):
    """A clock that only the test advances. Pauses may last for an hour, so that none ends by chance."""
    clock = SimpleNamespace(now_s=0)
    monkeypatch.setattr(render_throttle, "time", SimpleNamespace(monotonic=lambda: clock.now_s))
    monkeypatch.setattr(render_throttle, "PAUSE_MAX_S", HOUR_S)
    return clock


async def stays_connected():
    return False


async def render_for(throttle, clock, seconds):
    def render():
        clock.now_s += seconds
        return Response()

    await asyncio.wait_for(throttle.run(render, stays_connected), WITHIN_S)


async def is_paused(page):
    for _ in range(ITERATIONS):
        await asyncio.sleep(0)
    return not page.done()


@pytest.mark.parametrize(("path", "has_priority"), [("/hoy", True), ("/horarios", True), ("/horario", False)])
def test_page_pauses_until_the_response_to_staff_begins(clock, path, has_priority):
    async def scenario():
        throttle = RenderThrottle()
        may_respond = asyncio.Event()

        async def stream(_scope, _receive, send):
            await may_respond.wait()
            await send({"type": "http.response.start"})
            await asyncio.Event().wait()

        await render_for(throttle, clock, HOUR_S)
        page = asyncio.create_task(throttle.run(Response, stays_connected))
        app = StaffPriorityMiddleware(stream, throttle, "/horario")
        request = asyncio.create_task(app({"type": "http", "path": path}, None, asyncio.Queue().put))
        assert await is_paused(page) == has_priority
        may_respond.set()
        assert not await is_paused(page)
        assert not request.done()

    asyncio.run(scenario())


def test_pauses_use_up_the_time_that_rendering_has_earned(clock):
    async def scenario():
        throttle = RenderThrottle()
        await render_for(throttle, clock, 5 * HOUR_S)  # earns only the maximum
        end_priority = throttle.begin_priority()
        page = asyncio.create_task(throttle.run(Response, stays_connected))
        assert await is_paused(page)
        clock.now_s += HOUR_S
        end_priority()
        await page

        throttle.begin_priority()
        assert not await is_paused(asyncio.create_task(throttle.run(Response, stays_connected)))

    asyncio.run(scenario())


def test_page_is_not_rendered_if_its_client_has_left_the_queue(clock):
    async def has_left():
        return True

    async def scenario():
        throttle = RenderThrottle()
        slow_page = asyncio.create_task(render_for(throttle, clock, HOUR_S))
        await asyncio.sleep(0)
        pages = await asyncio.gather(throttle.run(Response, has_left), throttle.run(Response, stays_connected))
        await slow_page
        assert [page.status_code for page in pages] == [503, 200]

    asyncio.run(scenario())


def test_visitors_beyond_the_queue_are_refused(monkeypatch):
    monkeypatch.setattr(render_throttle, "WAITING_MAX", 3)
    throttle = RenderThrottle()

    async def get(*texts):
        pages = (throttle.run(partial(Response, text), stays_connected) for text in texts)
        return await asyncio.gather(*pages, return_exceptions=True)

    async def scenario():
        *served, refused = await get("a", "b", "c", "d")
        assert [page.body for page in served] == [b"a", b"b", b"c"]
        assert isinstance(refused, HTTPException) and refused.status_code == 503
        assert (await get("d"))[0].body == b"d"

    asyncio.run(scenario())
