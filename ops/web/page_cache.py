"""Limit the processor time that visitors who have not signed in can take from everyone else."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Hashable
from typing import Final

from starlette.exceptions import HTTPException
from starlette.responses import Response

PAGES_MAX: Final = 128
WAITING_MAX: Final = 256


class ThrottledPageCache:
    """Reuse pages until their data changes, and render new ones in at most half of the event loop's time."""

    def __init__(self) -> None:
        self._cached_pages: dict[tuple[Hashable, Hashable], Response] = {}
        self._render_lock = asyncio.Lock()
        self._waiting_count = 0
        self._next_render_s = 0.0

    async def get(self, version: Hashable, key: Hashable, render: Callable[[], Response]) -> Response:
        """Return the page `key` for this version of the data. Raises a 503 if too many requests are waiting."""
        if (page := self._cached_pages.get((version, key))) is not None:
            return page
        if self._waiting_count >= WAITING_MAX:
            raise HTTPException(503)
        self._waiting_count += 1
        try:
            async with self._render_lock:
                if (version, key) not in self._cached_pages:  # an earlier request in the queue may have rendered it
                    self._cached_pages[version, key] = await self._render_throttled(render)
                if len(self._cached_pages) > PAGES_MAX:
                    del self._cached_pages[next(iter(self._cached_pages))]
                return self._cached_pages[version, key]
        finally:
            self._waiting_count -= 1

    async def _render_throttled(self, render: Callable[[], Response]) -> Response:
        await asyncio.sleep(max(self._next_render_s - time.monotonic(), 0))
        start_s = time.monotonic()
        try:
            return render()
        finally:
            end_s = time.monotonic()
            self._next_render_s = end_s + (end_s - start_s)
