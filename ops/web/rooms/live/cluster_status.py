"""Cache the status of the cluster's processes for the system page."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from nodes.config.cluster import ClusterConfig
from ops.cluster.status_polling import label, observe, processes_in

EVERY_S: Final = 1.0


class ClusterStatusCache:
    """Poll all processes on demand, at most once per second. Use it only from the event loop's thread."""

    def __init__(self, config: ClusterConfig) -> None:
        self._config = config
        self._lock = asyncio.Lock()
        self._polled_s = float("-inf")
        self._answers: Mapping[str, Any] = {}
        self._seen_us: dict[str, int] = {}

    async def observed(self) -> ClusterStatus:
        """Return the status of all processes, refreshing it if it is more than a second old."""
        async with self._lock:
            if time.monotonic() - self._polled_s >= EVERY_S:
                self._answers = await asyncio.to_thread(observe, self._config)
                self._polled_s, now_us = time.monotonic(), time.time_ns() // 1_000
                self._seen_us |= {label(process): now_us for process in processes_in(self._answers) if process["alive"]}
        return ClusterStatus(self._answers, dict(self._seen_us))


class ClusterStatus(NamedTuple):
    """The status of the cluster's processes.

    `answers` holds their responses (see `ops.cluster.status_polling`). `seen_us` maps each process label to the time of
    its last response.
    """

    answers: Mapping[str, Any]
    seen_us: Mapping[str, int]
