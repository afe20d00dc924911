"""Serve staff before the visitors of the public timetable, so that a rush of students does not slow them down."""

import asyncio
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Final

from starlette.exceptions import HTTPException
from starlette.responses import Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

WAITING_MAX: Final = 256
PAUSE_MAX_S: Final = 0.05
LONG_WAIT_S: Final = 1


class RenderThrottle:
    """Render visitors' pages one at a time, and pause while other work has priority.

    The pauses never add up to more than the time spent rendering, so visitors keep half of the event loop's time.
    """

    def __init__(self) -> None:
        self._render_lock = asyncio.Lock()
        self._waiting_count = 0
        self._pause_allowance_s = 0.0
        self._priority_holders: set[object] = set()
        self._priority_ended = asyncio.Event()

    def begin_priority(self) -> Callable[[], None]:
        """Pause visitors' pages until the returned function is called. Further calls of it have no effect."""
        holder = object()
        self._priority_holders.add(holder)

        def end_priority() -> None:
            self._priority_holders.discard(holder)
            if not self._priority_holders:
                self._priority_ended.set()

        return end_priority

    async def run(self, render: Callable[[], Response], is_disconnected: Callable[[], Awaitable[bool]]) -> Response:
        """Render a page in its turn, unless its client has left. Raises a 503 if too many requests are waiting."""
        if self._waiting_count >= WAITING_MAX:
            raise HTTPException(503)
        self._waiting_count += 1
        arrived_s = time.monotonic()
        try:
            async with self._render_lock:
                await self._pause_for_priority()
                # nginx repeats a request that has waited too long. Rendering both would double an overload.
                if time.monotonic() - arrived_s > LONG_WAIT_S and await is_disconnected():
                    return Response(status_code=503)
                start_s = time.monotonic()
                try:
                    return render()
                finally:
                    render_s = time.monotonic() - start_s
                    self._pause_allowance_s = min(self._pause_allowance_s + render_s, PAUSE_MAX_S)
        finally:
            self._waiting_count -= 1

    async def _pause_for_priority(self) -> None:
        await _let_requests_begin()
        if not self._priority_holders:
            return
        start_s = time.monotonic()
        with suppress(TimeoutError):
            async with asyncio.timeout(self._pause_allowance_s):
                while self._priority_holders:
                    self._priority_ended.clear()
                    await self._priority_ended.wait()
                    await _let_requests_begin()  # a request follows its handshake
        self._pause_allowance_s = max(self._pause_allowance_s - (time.monotonic() - start_s), 0)


async def _let_requests_begin() -> None:
    """Yield twice, because the event loop reads a request in one iteration and starts its task in the next."""
    await asyncio.sleep(0)
    await asyncio.sleep(0)


class StaffPriorityMiddleware:
    """ASGI middleware that gives priority to every request outside `public_path`.

    Priority ends when the response begins, so that streams and slow readers do not hold it.
    """

    def __init__(self, app: ASGIApp, throttle: RenderThrottle, public_path: str) -> None:
        self._app = app
        self._throttle = throttle
        self._public_prefix = f"{public_path}/"

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http" or f"{scope['path']}/".startswith(self._public_prefix):
            await self._app(scope, receive, send)
            return
        end_priority = self._throttle.begin_priority()

        async def end_priority_and_send(message: Message) -> None:
            end_priority()
            await send(message)

        try:
            await self._app(scope, receive, end_priority_and_send)
        finally:
            end_priority()
